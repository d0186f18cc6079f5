/** The main jobs of the web console, in Chromium and in Firefox. Each test builds on what the first one has created. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { forEachConcurrently } from "../../../src/core/base/concurrency/parallel.ts";
import { unzip } from "../../../src/core/base/zip/zip.ts";
import { findBrowser, flawsOf, isTooWide, TestBrowser } from "../../frontends/console/browser.ts";
import { ROOT_KEY, SharedConsole } from "../../frontends/console/shared-console.ts";
import { bytesOf, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

for (const engine of ["Chromium", "Firefox"] as const)
  describe.if(LONG && findBrowser(engine) !== undefined)(`the web console in ${engine}`, () => {
    let served: SharedConsole;
    let browser: TestBrowser;
    let page: Page;

    const put = (path: string) => served.s3.client.put(path, Buffer.from(path));
    const namesBelow = async (prefix: string) =>
      (await served.s3.client.names(prefix)).entries.map(({ name }) => name.slice(prefix.length));
    const button = (name: string) => page.getByRole("button", { name, exact: true });
    const press = (name: string) => button(name).click();
    const follow = (name: string) => page.getByRole("link", { name, exact: true }).click();
    const confirm = (name: string) => page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
    const field = (label: string) => page.getByLabel(label, { exact: true });
    const shows = (text: string) => page.getByText(text).first().waitFor();
    const go = (place: string) => page.evaluate((hash) => location.assign(hash), `#/${place}`);
    const expectUsable = async () => expect([await flawsOf(page), await isTooWide(page)]).toEqual([[], false]);

    async function signIn() {
      await shows("Sign in to qdfs");
      await field("Access key").fill(ROOT_KEY.accessKey);
      await field("Secret key").fill(ROOT_KEY.secretKey);
      await press("Sign in");
      await shows("Sign out");
    }

    async function downloaded(click: () => Promise<void>) {
      const [download] = await Promise.all([page.waitForEvent("download"), click()]);
      return Buffer.from(await Bun.file(await download.path()).bytes());
    }

    beforeAll(async () => {
      served = await SharedConsole.start("open");
      browser = await TestBrowser.start(engine);
      page = await browser.open(new URL(served.link).host, "files", { shows: "form" });
      await signIn();
    });
    afterAll(async () => {
      await browser?.[Symbol.asyncDispose]();
      await served?.[Symbol.asyncDispose]();
    });

    test("leads through the first bucket, upload and client, and downloads what was uploaded", async () => {
      using dir = scratch();
      const large = Buffer.from(bytesOf(9 * 2 ** 20));
      await Bun.write(join(dir.path, "large"), large);
      const isAt = (hasText: string) => page.locator("[aria-current=step]", { hasText }).waitFor();
      await isAt("Create a bucket");
      expect(await button("Upload").count()).toBe(0);
      await expectUsable();
      await press("New bucket");
      await field("Name").fill("My Photos");
      await confirm("Create");
      await shows("3 to 63 lower-case letters");
      await field("Name").fill("work");
      await confirm("Create");
      await isAt("Upload a file");
      await page.locator("h1:focus", { hasText: "work" }).waitFor();
      await field("Upload").setInputFiles(join(dir.path, "large"));
      await isAt("Connect a client");
      await served.buckets.create("empty", "test");
      await go("files/empty");
      await shows("No files yet");
      await follow("Show the configuration");
      await shows(served.s3.gateway.endpoint);
      await go("file/work/large");
      expect((await downloaded(() => follow("Download"))).equals(large)).toBe(true);
      await field("Select large").click();
      expect([...unzip(await downloaded(() => press("Download zip")), 2 ** 24).keys()]).toEqual(["large"]);
    });

    test("shares a file, and copies the link without the Clipboard API, as over plain HTTP", async () => {
      await put("/work/shared.txt");
      await go("file/work/shared.txt");
      await shows("/work/shared.txt");
      await page.evaluate('void Object.defineProperty(navigator, "clipboard", { value: undefined })');
      await press("Share");
      await press("Create link");
      await page.getByRole("button", { name: /^Copy/ }).click();
      await page.getByRole("searchbox").press("Control+v");
      expect(await (await fetch(await page.getByRole("searchbox").inputValue())).text()).toBe("/work/shared.txt");
    });

    test("undoes a deletion from another view, and the notice then fades", async () => {
      for (const name of ["a", "sub/b"]) await put(`/work/undo/${name}`);
      await served.s3.client.makeDirectory("/work/undo/empty");
      await go("files/work/undo");
      await shows("3 items");
      await field("Select all").click();
      await press("Delete");
      await confirm("Move to trash");
      await button("Undo").hover();
      expect(await namesBelow("/work/undo/")).toEqual([]);
      await go("connect");
      await press("Undo");
      await shows("2 files are restored.");
      expect(await namesBelow("/work/undo/")).toEqual(["a", "empty/", "sub/b"]);
      await page.locator("h1").click();
      await page.getByText("are restored").waitFor({ state: "detached" });
    });

    test("moves what lies outside the buckets into one", async () => {
      for (const path of ["/loose.txt", "/My Photos/a.jpg"]) await put(path);
      await served.s3.client.makeDirectory("/My Photos");
      await go("files");
      for (const text of ["Not in a bucket", "Invalid bucket name"]) await shows(text);
      for (const name of ["loose.txt", "My Photos/"]) await field(`Select ${name}`).click();
      await press("Move");
      await field("Destination folder").fill("/work/found");
      await confirm("Move");
      await shows("2 buckets");
      expect(await namesBelow("/work/found/")).toEqual(["My Photos/", "My Photos/a.jpg", "loose.txt"]);
    });

    test("edits tags and the legal hold, and keeps a draft across the end of the session", async () => {
      await served.buckets.create("vault", "test", true);
      await served.s3.send("PUT", "/vault/deed", "deed", { "x-amz-tagging": "old=1&kept=2" });
      await go("file/vault/deed");
      await press("Edit tags");
      await button("Remove").first().click();
      await press("Add a tag");
      await field("Key").nth(1).fill("a=b");
      await page.context().clearCookies();
      await shows("Sign in to qdfs");
      expect(await page.content()).not.toContain("deed");
      await signIn();
      await field("Value").nth(1).fill("é c");
      await expectUsable();
      await confirm("Save");
      await shows("a=b: é c");
      const { text } = await served.s3.send("GET", "/vault/deed?tagging");
      expect(text.match(/(?<=<Key>|<Value>)[^<]*/g)).toEqual(["kept", "2", "a=b", "é c"]);
      for (const [verb, said, status] of [
        ["Place", "is in force", "ON"],
        ["Release", "is released", "OFF"],
      ]) {
        await press(`${verb} legal hold`);
        await confirm(verb);
        await shows(said);
        expect((await served.s3.send("GET", "/vault/deed?legal-hold")).text).toContain(`>${status}<`);
      }
    });

    test("shows the spaces in names, and keeps the column headings in sight", async () => {
      const names = ["a b", "a  b", " a b", "a b ", ...Array.from({ length: 30 }, (_, index) => `z${index}`)];
      await forEachConcurrently(names, 8, async (name) => void (await put(`/work/long/${name}`)));
      await go("files/work/long");
      await shows("34 items");
      expect((await page.locator("a.name").allInnerTexts()).sort()).toEqual(names.sort());
      await page.evaluate("scrollTo(0, 600)");
      expect((await button("Size").boundingBox())?.y).toBeWithin(0, 100);
    });

    test("creates a user who can sign in", async () => {
      await go("users");
      await press("New user");
      await field("Name").fill("anna");
      await press("Create user");
      await shows("It is not shown again");
      const [accessKey, secretKey] = await page.locator(".command code").allTextContents();
      expect((await (await served.signIn(accessKey, secretKey)).call("GET session")).json.user).toBe("anna");
    });

    test("has logged no error but the refusals", () => {
      expect(browser.complaints.filter((one) => !one.includes("Failed to load resource"))).toEqual([]);
    });
  });
