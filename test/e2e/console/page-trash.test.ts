/** Folders in the trash of the web console, and moves that need the names they free, in a real browser. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { forEachConcurrently } from "../../../src/core/base/concurrency/parallel.ts";
import { BROWSER, flawsOf, TestBrowser } from "../../frontends/console/browser.ts";
import { allow, SharedConsole, secretOf, userWith } from "../../frontends/console/shared-console.ts";
import { LONG } from "../../support/long.ts";

describe.if(LONG && BROWSER !== undefined)("the trash", () => {
  let served: SharedConsole;
  let browser: TestBrowser;
  let page: Page;

  const namesBelow = async (prefix: string) => (await served.s3.client.names(prefix)).entries.map(({ name }) => name);
  const trashOf = async (path: string) => (await Array.fromAsync(served.s3.client.trash(path))).map((entry) => entry.path);
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const confirm = (name: string) => page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
  const shows = (text: string) => page.getByText(text).first().waitFor();
  const create = (names: readonly string[]) =>
    forEachConcurrently(names, 16, async (name) => {
      await (name.endsWith("/")
        ? served.s3.client.makeDirectory(name.slice(0, -1))
        : served.s3.client.put(name, Buffer.from(name)));
    });
  const remove = (names: readonly string[]) =>
    forEachConcurrently(names, 16, async (name) => void (await served.s3.client.remove(name)));

  async function open(place: string) {
    page = await browser.open(new URL(served.link).host, place, { shows: "form" });
    await page.getByLabel("Access key").fill("anna");
    await page.getByLabel("Secret key").fill(secretOf("anna"));
    await press("Sign in");
    await page.locator(".files").waitFor();
  }

  beforeAll(async () => {
    served = await SharedConsole.start("open");
    browser = await TestBrowser.start();
    await served.buckets.create("docs", "test");
    await served.changeUsers(userWith("anna", allow(["*"])));
  });
  afterEach(() => page?.context().close());
  afterAll(async () => {
    await browser?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
  });

  test("a folder's row restores or deletes all that was in it, also what is not shown, and nothing beside it", async () => {
    const back = ["/docs/back/empty/", ...Array.from({ length: 110 }, (_, index) => `/docs/back/sub/${index}`)];
    const [others, folders] = [
      ["/docs/back-up", "/docs/gone/a", "/docs/gone/sub/b", "/docs/gone.txt"],
      ["/docs/back/", "/docs/gone/"],
    ];
    await create([...back, ...others, ...folders]);
    for (const names of [back, others, folders]) await remove(names);
    await open("trash");
    await page.getByLabel("Select all shown").check();
    await shows("There are more deleted files than the 100 that are shown");
    expect(await flawsOf(page)).toEqual([]);
    await press("Restore /docs/back/");
    await shows("This restores 110 files");
    await confirm("Restore all");
    await shows("110 files are restored.");
    expect(await namesBelow("/docs/back/")).toEqual(["/docs/back/", ...back].sort());

    await press("Delete /docs/gone/");
    await shows("This deletes 2 files");
    await confirm("Delete permanently");
    await shows("2 files are permanently deleted.");
    expect(await trashOf("/docs")).toEqual(["/docs/back-up", "/docs/gone.txt"]);
  });

  test("the row of a deleted file leads to that file, although a later one of its name was renamed", async () => {
    const { client } = served.s3;
    const path = "/docs/covered/report.txt";
    await client.put(path, Buffer.from("deleted")).then(() => client.remove(path));
    await client.put(path, Buffer.from("later")).then(() => client.move(path, "/docs/covered/final.txt"));
    await open("trash/docs/covered");
    await page.getByRole("link", { name: path }).click();
    await shows("This file is deleted. A later file of its name was moved or renamed.");
    await press("Restore");
    await shows("report.txt is restored.");
    expect(String(Buffer.from((await client.read(path)).bytes))).toBe("deleted");
  });

  test("a folder is moved up although its content takes names that the move frees", async () => {
    const inside = ["", "a/", "a/a/", "a/a/a/", "a/f", "a/g/h", "f", "g"];
    await create(inside.map((name) => `/docs/x/a/a/${name}`));
    await open("files/docs/x/a");
    await page.getByLabel("Select a/", { exact: true }).click();
    await press("Move");
    await page.getByLabel("Destination folder").fill("/docs/x");
    await confirm("Move");
    await shows("4 files are moved to /docs/x/a.");
    expect(await namesBelow("/docs/x/")).toEqual(inside.map((name) => `/docs/x/a/${name}`));
    expect(String(Buffer.from((await served.s3.client.read("/docs/x/a/a/f")).bytes))).toBe("/docs/x/a/a/a/f");
  });
});
