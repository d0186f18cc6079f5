/** The file browser of the web console, in a real browser. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { forEachConcurrently } from "../../../src/core/base/concurrency/parallel.ts";
import { unzip } from "../../../src/core/base/zip/zip.ts";
import { BROWSER, findBrowser, flawsOf, isTooWide, TestBrowser } from "../../frontends/console/browser.ts";
import { allow, deny, ROOT_KEY, SharedConsole, secretOf, userWith } from "../../frontends/console/shared-console.ts";
import { bytesOf, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

const HAS_PDF_VIEWER = LONG && findBrowser("Chromium") !== undefined;
const SCRIPT = '<script>localStorage.setItem("ran", "yes")</script>';
const PDF = `%PDF-1.1
1 0 obj <</Type /Catalog /Pages 2 0 R /OpenAction 4 0 R>> endobj
2 0 obj <</Type /Pages /Kids [3 0 R] /Count 1>> endobj
3 0 obj <</Type /Page /Parent 2 0 R /MediaBox [0 0 200 100]>> endobj
4 0 obj <</S /JavaScript /JS (localStorage.setItem\\("ran", "yes"\\))>> endobj
trailer <</Root 1 0 R>>`;

/** Runs in the browser, and records a short video. */
async function recordVideo(): Promise<number[]> {
  const canvas = document.createElement("canvas");
  const timer = setInterval(() => canvas.getContext("2d")?.fillRect(0, 0, 50, 50), 20);
  const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: "video/webm" });
  const pieces: Blob[] = [];
  await new Promise((resolve) => {
    recorder.ondataavailable = ({ data }) => data.size > 0 && pieces.push(data) === 3 && recorder.stop();
    recorder.onstop = resolve;
    recorder.start(100);
  });
  clearInterval(timer);
  return [...new Uint8Array(await new Blob(pieces).arrayBuffer())];
}

describe.if(LONG && BROWSER !== undefined)("the file browser", () => {
  let served: SharedConsole;
  let browser: TestBrowser;
  let page: Page;

  const put = (path: string, content: string | Uint8Array = path, options = {}) =>
    served.s3.client.put(path, Buffer.from(content), options);
  const namesBelow = async (prefix: string) =>
    (await served.s3.client.names(prefix)).entries.map(({ name }) => name.slice(prefix.length));
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const confirm = (name: string) => page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
  const select = (name: string) => page.getByLabel(`Select ${name}`, { exact: true }).click();
  const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const rows = () => page.locator(".name").allTextContents();
  const focused = (text: string) => page.locator(":focus", { hasText: text }).waitFor();
  const expectUsable = async () => expect([await flawsOf(page), await isTooWide(page)]).toEqual([[], false]);

  async function open(place: string, width = 1366, user = "anna", opener = browser) {
    page = await opener.open(new URL(served.link).host, place, {
      width,
      colours: width < 500 ? "dark" : "light",
      shows: "form",
    });
    await page.getByLabel("Access key").fill(user);
    await page.getByLabel("Secret key").fill(secretOf(user));
    await press("Sign in");
    await page.locator(".files").waitFor();
  }

  async function downloaded(click: () => Promise<void>) {
    const [download] = await Promise.all([page.waitForEvent("download"), click()]);
    return { name: download.suggestedFilename(), bytes: readFileSync(await download.path()) };
  }

  beforeAll(async () => {
    served = await SharedConsole.start("open");
    browser = await TestBrowser.start();
    await served.buckets.create("docs", "test");
    await served.buckets.create("vault", "test", true);
    const ownFolder = allow(["ListBucket"], ["docs"], { StringLike: { "s3:prefix": "boris/*" } });
    await served.changeUsers(
      userWith("anna", allow(["*"]), deny(["DeleteObject"], ["docs/*protected*"])),
      userWith("boris", ownFolder, allow(["GetObject"], ["docs/boris/*"])),
    );
  });
  afterEach(async () => {
    await page?.context().close();
    // Chromium reports each refusal.
    expect(browser.complaints.splice(0).filter((one) => !one.includes("Failed to load resource"))).toEqual([]);
  });
  afterAll(async () => {
    await browser?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
  });

  test.each([1366, 390])(
    "creates, sorts, zips, moves, renames and deletes, and reports a partial result, at %d pixels",
    async (width) => {
      const base = `/docs/${width}`;
      for (const name of ["a10.txt", "a9.txt", "old/b.txt", "old/deep/c.txt", "old/protected.txt"])
        await put(`${base}/${name}`, name);
      await open(`files${base}`, width);
      await press("New folder");
      await page.getByLabel("Name", { exact: true }).fill("a/b");
      await confirm("Create");
      await shows("A name cannot be empty");
      await expectUsable();
      await page.getByLabel("Name", { exact: true }).fill("<b>new");
      await confirm("Create");
      await shows("<b>new/");
      expect(await rows()).toEqual(["<b>new/", "old/", "a9.txt", "a10.txt"]);
      await press("Size");
      expect((await rows()).slice(2)).toEqual(["a10.txt", "a9.txt"]);

      for (const name of ["a9.txt", "old/"]) await select(name);
      await expectUsable();
      const { name, bytes } = await downloaded(() => press("Download zip"));
      expect([name, ...unzip(bytes, 1_000).keys()]).toEqual([
        `${width}.zip`,
        "a9.txt",
        "old/b.txt",
        "old/deep/c.txt",
        "old/protected.txt",
      ]);

      await press("Move");
      await confirm("<b>new/");
      await expectUsable();
      await confirm("Move");
      await shows(`3 files are moved to ${base}/<b>new. Moving failed for 1 file.`);
      await page.getByRole("list", { name: "Failures" }).getByText(`${base}/old/protected.txt`).waitFor();
      await expectUsable();
      await press("Close");

      await select("<b>new/");
      await press("Rename");
      await page.getByLabel("New name").fill("renamed");
      await confirm("Rename");
      await shows("3 files are moved to");
      const moved = ["renamed/", "renamed/a9.txt", "renamed/old/b.txt", "renamed/old/deep/c.txt"];
      expect(await namesBelow(`${base}/`)).toEqual(["a10.txt", "old/protected.txt", ...moved]);

      await page.getByRole("link", { name: "renamed/" }).waitFor();
      await select("all");
      await press("Delete");
      await shows("This deletes 5 files");
      await shows("You can restore it from the trash for 7 days.");
      await expectUsable();
      await confirm("Move to trash");
      await shows("4 files are in the trash. Deleting failed for 1 file.");
      expect(await namesBelow(`${base}/`)).toEqual(["old/protected.txt"]);
    },
  );

  test("stays open if a file is dropped on a view that takes none", async () => {
    await open("files", 1366);
    await page.getByRole("navigation").getByRole("link", { name: "Connect" }).click();
    await page.locator(".files").waitFor({ state: "detached" });
    const isLeftToBrowser = await page.evaluate(() => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([""], "dropped"));
      return document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
    });
    expect(isLeftToBrowser).toBe(false);
  });

  test("uploads a dropped folder, asks before it replaces, and resumes a failed upload with its last part", async () => {
    using dir = scratch();
    const large = bytesOf(20 * 2 ** 20);
    for (const [name, content] of Object.entries({ "a.txt": "new", "sub/large": large }))
      await Bun.write(join(dir.path, "tree", name), content);
    mkdirSync(join(dir.path, "tree/empty"));
    await put("/docs/up/tree/a.txt", "old");
    await open("files/docs/up", 390);
    await shows("tree/");
    const parts: string[] = [];
    await page.route(/api\/part/, (route) => {
      parts.push(new URL(route.request().url()).searchParams.get("number") ?? "");
      return parts.length === 2 ? route.abort() : route.continue();
    });
    const session = await page.context().newCDPSession(page);
    const data = { items: [], files: [join(dir.path, "tree")], dragOperationsMask: 1 };
    for (const type of ["dragEnter", "dragOver", "drop"] as const)
      await session.send("Input.dispatchDragEvent", { type, x: 200, y: 400, data });
    await shows("1 of 3 files uploaded, 1 to confirm, 1 failed.");
    await shows("This file exists. If you replace it, you can restore its version");
    await expectUsable();
    expect((await served.s3.client.head("/docs/up/tree/a.txt"))?.version).toBe(1);
    await page.getByRole("link", { name: "tree/" }).click();
    await press("Retry large");
    await press("Replace a.txt");
    await shows("3 of 3 files uploaded, 1 replaced.");
    expect(parts).toEqual(["1", "2", "2", "3"]);
    expect(await namesBelow("/docs/up/tree/")).toEqual(["a.txt", "empty/", "sub/large"]);
    expect(Buffer.from((await served.s3.client.read("/docs/up/tree/sub/large")).bytes).equals(large)).toBe(true);

    await page.getByLabel("Upload folder").setInputFiles(join(dir.path, "tree/sub"));
    await press("Cancel large");
    await shows("0 of 1 file uploaded, 1 cancelled.");
  });

  test("shows waiting uploads, and cancelling one discards its parts and spares the others", async () => {
    await open("files/docs/cancel");
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    await page.route(/api\/(content|part.*number=2)/, (route) => released.then(() => route.continue()).catch(() => undefined));
    const files = ["large", "b", "c", "d"].map((name) => ({
      name,
      mimeType: "",
      buffer: Buffer.alloc(name === "large" ? 9 * 2 ** 20 : 1),
    }));
    const secondPart = page.waitForRequest(/number=2/);
    await page.getByLabel("Upload", { exact: true }).setInputFiles(files);
    await shows("1 B, waiting");
    await secondPart;
    await expectUsable();
    await press("Cancel large");
    release();
    await shows("3 of 4 files uploaded, 1 cancelled.");
    expect(await namesBelow("/docs/cancel/")).toEqual(["b", "c", "d"]);
    await until(async () => (await namesBelow("multipart /docs/cancel/")).length === 0, "the parts are discarded");
  });

  test.each([1366, 390])(
    "shows a file's properties at once, and downloads and restores a version, at %d pixels",
    async (width) => {
      const path = `/vault/report-${width}.csv`;
      await put(path, "first");
      const headers = { "x-amz-tagging": "team=red", "x-amz-object-lock-legal-hold": "ON", "x-amz-meta-camera": "<i>X" };
      const etag = (await served.s3.send("PUT", path, "second", { ...headers, "content-type": "text/csv" })).headers.get("etag");
      await open("files/vault", width);
      await page.getByRole("link", { name: `report-${width}.csv` }).click();
      for (const text of ["text/csv", etag?.slice(1, -1) ?? "?", "team: red", "camera: <i>X", /^On$/, /^second$/])
        await shows(text);
      expect((await page.getByRole("link", { name: "Download", exact: true }).boundingBox())?.y).toBeLessThan(400);
      await expectUsable();
      expect(String((await downloaded(() => page.getByRole("link", { name: "Download version 1" }).click())).bytes)).toBe(
        "first",
      );
      await press("Restore version 1");
      await shows("You can restore the current version");
      await confirm("Restore");
      await shows("3 versions");
      await shows(/^first$/);
    },
  );

  test.if(HAS_PDF_VIEWER)("previews images, videos and PDF documents, and runs no stored script", async () => {
    await using whole = await TestBrowser.start("Chromium");
    await open("files/docs/media", 1366, "anna", whole);
    await put("/docs/media/a.html", SCRIPT, { contentType: "text/html" });
    await put("/docs/media/a.svg", `<svg xmlns="http://www.w3.org/2000/svg" width="70" height="70">${SCRIPT}</svg>`);
    await put("/docs/media/fake.pdf", `<html>${SCRIPT}</html>`, { contentType: "text/html" });
    await put("/docs/media/a.pdf", PDF);
    await put("/docs/media/a.webm", new Uint8Array(await page.evaluate(recordVideo)));
    const show = (name: string) => page.goto(`${served.link}/#/file/docs/media/${name}`);
    await show("a.html");
    await shows(SCRIPT);
    await show("a.svg");
    await until(async () => (await page.evaluate('document.querySelector("img.preview")?.naturalWidth')) === 70, "the image");
    await expectUsable();
    await show("a.webm");
    await until(async () => (await page.evaluate('document.querySelector("video")?.videoWidth')) === 300, "the video");
    for (const name of ["a.pdf", "fake.pdf"]) {
      await show(name);
      await page.getByTitle(`Preview of ${name}`).waitFor();
      const typeOf = (frame) => frame.evaluate("document.contentType").catch(() => "");
      const isShown = async () =>
        (
          await Promise.all(
            page
              .frames()
              .filter((one) => one.url().includes(name))
              .map(typeOf),
          )
        ).includes("application/pdf");
      await until(isShown, "the PDF viewer");
      // The viewer has finished with the document, so its script has had the chance to run.
      const stateOf = (frame) => frame.evaluate('document.querySelector("pdf-viewer")?.loadState_').catch(() => "");
      const state = name === "a.pdf" ? "success" : "failed";
      await until(async () => (await Promise.all(page.frames().map(stateOf))).includes(state), "the document is loaded");
    }
    const [tab] = await Promise.all([page.context().waitForEvent("page"), page.getByText("Open in a new tab").click()]);
    await tab.waitForURL(/api\/view/);
    expect(await tab.evaluate("document.contentType")).toBe("application/pdf");
    for (const call of ["content?path=/docs/media/a.html", "view?path=/docs/media/a.svg&current=1"])
      await downloaded(() => page.evaluate(`location.assign("api/${call}")`));
    expect(await page.evaluate('localStorage.getItem("ran")')).toBeNull();
    expect(whole.complaints.filter((one) => !one.includes("Failed to load resource"))).toEqual([]);
  });

  test("a reader finds its own folder, and sees no deleted content and no button for a change", async () => {
    for (const name of ["a.txt", "a.txt", "gone.txt"]) await put(`/docs/boris/${name}`);
    await served.s3.client.remove("/docs/boris/gone.txt");
    await open("files", 1366, "boris");
    await page.getByRole("link", { name: "docs/" }).click();
    await shows("You have access to these folders");
    await expectUsable();
    await Promise.all([page.waitForResponse(/folder-rights.*boris/), page.getByRole("link", { name: "boris/" }).click()]);
    await select("a.txt");
    await page.getByRole("link", { name: "a.txt" }).click();
    const buttons = () => page.locator(".files :is(button, .button):not(th *)").allInnerTexts();
    for (const text of ["Version 2", "You may not read this"]) await shows(text);
    expect(await buttons()).toEqual(["Download zip", "Close", "Download", "Share"]);
    expect(await page.getByText("Version 1").count()).toBe(0);
  });

  test("an upload that the end of a session has stopped can be retried by the same user, and is hidden from another", async () => {
    await open("files/docs/session");
    const interrupt = async (name: string, user: string) => {
      await page.route(
        /api\/at-stake/,
        (route) =>
          route.fetch().then((response) =>
            page
              .context()
              .clearCookies()
              .then(() => route.fulfill({ response })),
          ),
        { times: 1 },
      );
      const refused = page.waitForResponse(/api\/content/);
      await page.getByLabel("Upload", { exact: true }).setInputFiles({ name, mimeType: "", buffer: Buffer.from(name) });
      await refused;
      await page.getByLabel("Access key").fill(user);
      await page.getByLabel("Secret key").fill(secretOf(user));
      await press("Sign in");
      await page.getByTitle(`Signed in as ${user}`).waitFor();
    };
    await interrupt("first", "anna");
    await press("Retry first");
    await shows("1 of 1 file uploaded.");
    await interrupt("second", "boris");
    expect(await page.locator("main").innerText()).not.toContain("second");
    expect(await namesBelow("/docs/session/")).toEqual(["first"]);
  });

  test("browses and renames keys with an empty segment, and accepts an address that ends with a slash", async () => {
    for (const name of ["outer", "/inner", "/sub/deep"]) await put(`/docs/slashes/${name}`);
    await open("files/docs/slashes/");
    expect(await page.locator("h1").innerText()).toBe("slashes");
    await page.getByRole("link", { name: "/", exact: true }).click();
    await page.getByRole("link", { name: "sub/" }).click();
    await page.getByRole("link", { name: "(no name)" }).click();
    await page.getByRole("link", { name: "inner" }).click();
    await press("Rename");
    expect([await page.locator("h1").innerText(), await rows()]).toEqual(["(no name)", ["sub/", "inner"]]);
    await page.getByLabel("New name").fill("renamed");
    await confirm("Rename");
    await shows("inner is renamed to renamed.");
    expect(await namesBelow("/docs/slashes/")).toEqual(["/renamed", "/sub/deep", "outer"]);
  });

  test("a move neither creates a bucket nor gives a file and a folder the same name", async () => {
    const names = ["file", "folder/a", "other/file/b", "other/folder/a/c", "second"];
    for (const name of names) await put(`/docs/clash/${name}`);
    await open("files/docs/clash", 1366, ROOT_KEY.accessKey);
    const isRefused = async (action: string, label: string, typed: string, message: string) => {
      await press(action);
      await page.getByLabel(label).fill(typed);
      await confirm(action);
      await shows(message);
      await confirm("Cancel");
    };
    await select("file");
    await isRefused("Move", "Destination folder", "archive", "There is no bucket called archive.");
    await isRefused("Move", "Destination folder", "/docs/clash/other", "There is already a folder called file.");
    await isRefused("Move", "Destination folder", "s3://docs/clash/folder/a/new", "There is already a file called a.");
    await isRefused("Rename", "New name", "second", "There is already a file called second.");
    await isRefused("Rename", "New name", "folder", "There is already a folder called folder.");
    for (const name of ["file", "folder/"]) await select(name);
    await isRefused("Rename", "New name", "file", "There is already a file called file.");
    await isRefused("Move", "Destination folder", "/docs/clash/other", "There is already a folder called a.");
    expect(await namesBelow("/docs/clash/")).toEqual(names);
  });

  test("does not call a deletion failed if a proxy has lost its answer", async () => {
    await put("/docs/lost/a");
    await open("files/docs/lost");
    await page.route(/api\/remove-files/, (route) => route.fetch().then(() => route.fulfill({ status: 504, body: "<html>" })));
    await select("a");
    await press("Delete");
    await confirm("Move to trash");
    await shows("Deleting may or may not have succeeded for 1 file.");
    expect(await namesBelow("/docs/lost/")).toEqual([]);
  });

  test("a quota stops an upload, a lock stops emptying the trash, and both say so", async () => {
    await served.buckets.create("limited", "test", true);
    await served.buckets.change("limited", () => ({ quotaBytes: 100 }), "test");
    await served.s3.gateway.authority().settingsChanged();
    const untilDate = new Date(Date.now() + 3_600_000).toISOString();
    const lock = { "x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": untilDate };
    await served.s3.send("PUT", "/limited/locked", "kept", lock);
    await put("/limited/free", "");
    await open("file/limited/locked");
    await shows("Compliance mode, until");
    await page.getByLabel("Upload", { exact: true }).setInputFiles({ name: "large", mimeType: "", buffer: Buffer.alloc(101) });
    await shows("The bucket has no room");
    await press("Cancel all");
    for (const name of ["locked", "free"]) await served.s3.client.remove(`/limited/${name}`);
    await page.getByRole("link", { name: "Trash" }).click();
    await press("Empty trash");
    await page.getByLabel("Also delete the 2 files").check();
    await confirm("Delete permanently");
    await shows("1 file is permanently deleted. Deleting failed for 1 file.");
    await shows(/object lock protects 1 version/i);
    await expectUsable();
    await press("Restore all");
    await confirm("Restore all");
    await shows("locked is restored.");
    expect(await namesBelow("/limited/")).toEqual(["", "locked"]);
  });

  test("scrolls, searches and sorts a large folder by keyboard, and keeps its place when a file is opened", async () => {
    const indexes = Array.from({ length: 1_200 }, (_, index) => 1_000 + index);
    await forEachConcurrently(
      indexes,
      32,
      async (index) => void (await put(`/docs/many/IMG_${index}`, index === 2_100 ? "largest" : "")),
    );
    await open("files/docs/many", 1366, ROOT_KEY.accessKey);
    await shows("More than 500 items");
    await page.getByRole("link", { name: "IMG_1000" }).press("End");
    await focused("IMG_1499");
    await shows("1,200 items");
    expect((await rows()).length).toBeLessThan(100);
    await page.keyboard.press("Space");
    for (const key of ["ArrowDown", "ArrowDown", "Shift+Space"]) await page.keyboard.press(key);
    await shows("3 selected");
    const top = await page.evaluate("scrollY");
    await page.keyboard.press("Enter");
    await page.getByRole("complementary", { name: "IMG_1501" }).getByText("1 version").waitFor();
    expect(await page.evaluate("scrollY")).toBe(top);
    await expectUsable();
    await page.keyboard.press("Escape");
    await page.locator("a:focus", { hasText: "IMG_1501" }).waitFor();
    await press("Size");
    await until(async () => (await rows())[0] === "IMG_2100", "the largest file comes first");
    await page.getByRole("searchbox").fill("IMG_219");
    await shows(/^10 items/);
    await page.getByRole("searchbox").fill("nothing");
    await shows("No name here begins with “nothing”.");
    await page.getByRole("searchbox").fill("");
    await select("all");
    await press("Delete");
    await confirm("Move to trash");
    await shows("1,200 files are in the trash.");
    await shows("No files yet");
  });

  test.each([1366, 390])("shows when deleted files expire, and empties the trash, at %d pixels", async (width) => {
    const paths = ["/docs/trash/a", "/docs/trash/b", "/vault/trash/c"].map((path) => `${path}${width}`);
    for (const path of paths) await put(path).then(() => served.s3.client.remove(path));
    await open("trash/docs/trash", width);
    await shows(/Expires \d+ \w+/);
    await expectUsable();
    await page.getByLabel("Search the trash").fill(`A${width}`);
    await shows("Found 1 file.");
    await page.getByLabel("Select all shown").check();
    await press("Restore selected");
    await shows(`a${width} is restored.`);
    await page.getByLabel("Search the trash").fill("");
    await press("Empty trash");
    await shows("This cannot be undone.");
    await shows("Disk space is freed later");
    await confirm("Delete permanently");
    await shows(`b${width} is permanently deleted.`);
    await shows("There are no deleted files here that you may see.");

    await page.goto(`${served.link}/#/trash/vault/trash`);
    await shows("Kept by versioning");
    await press("Empty trash");
    await shows("This deletes 0 files");
    await page.getByLabel("Also delete the 1 file that versioning keeps").check();
    await expectUsable();
    await confirm("Delete permanently");
    await shows(`c${width} is permanently deleted.`);
    await shows("There are no deleted files here that you may see.");
  });
});
