/** In a real browser, one gesture does one thing, and a change whose answer is lost is not reported as failed. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { Locator, Page, Route } from "playwright-core";
import { forEachConcurrently } from "../../../src/core/base/concurrency/parallel.ts";
import { BROWSER, TestBrowser } from "../../frontends/console/browser.ts";
import { ROOT_KEY, SharedConsole } from "../../frontends/console/shared-console.ts";
import { LONG } from "../../support/long.ts";

describe.if(LONG && BROWSER !== undefined)("gestures and lost answers in the web console", () => {
  let served: SharedConsole;
  let browser: TestBrowser;
  let page: Page;

  const put = (path: string, text = "old") => served.s3.client.put(path, Buffer.from(text));
  const textOf = async (path: string) => Buffer.from((await served.s3.client.read(path)).bytes).toString();
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const inDialog = (name: string) => page.getByRole("dialog").getByRole("button", { name, exact: true });
  const field = (label: string) => page.getByLabel(label, { exact: true });
  const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const upload = (...names: readonly string[]) =>
    field("Upload").setInputFiles(names.map((name) => ({ name, mimeType: "text/plain", buffer: Buffer.from("new") })));
  const loseAnswer = (route: Route) => route.fetch().then(() => route.fulfill({ status: 504, body: "<html>" }));

  async function open(place: string) {
    await page.unrouteAll();
    await page.evaluate((hash) => location.assign(hash), `#/${place}`);
  }

  /** Unlike Playwright's `dblclick`, it lets the page react between the clicks, as a person does. */
  async function doubleClick(target: Locator, between: () => Promise<unknown>) {
    await target.click();
    await between();
    await page.locator("[data-settling]").waitFor({ state: "detached" });
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
  }

  beforeAll(async () => {
    [served, browser] = await Promise.all([SharedConsole.start("open"), TestBrowser.start()]);
    await Promise.all([
      served.buckets.create("docs", "test"),
      served.buckets.create("bare", "test", false, { hasNoTrash: true }),
    ]);
    page = await browser.open(new URL(served.link).host, "files", { shows: "form" });
    await field("Access key").fill(ROOT_KEY.accessKey);
    await field("Secret key").fill(ROOT_KEY.secretKey);
    await button("Sign in").click();
    await shows("Sign out");
  });
  afterAll(async () => {
    await browser?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
  });

  test("a double click replaces one file, although another row slides under the pointer", async () => {
    const names = ["a", "b", "c"];
    for (const name of names) await put(`/bare/${name}`);
    await open("files/bare");
    await shows("3 items");
    await upload(...names);
    await shows("3 to confirm");
    // The list ends at the bottom of the window, so the row above takes the place of the last one.
    await doubleClick(button("Replace permanently c"), () => shows("1 of 3 files uploaded"));
    expect(await page.evaluate('document.querySelector("button:hover")?.ariaLabel')).toBe("Replace permanently b");
    await button("Replace permanently a").press("Enter");
    await shows("2 of 3 files uploaded, 2 replaced, 1 to confirm.");
    expect(await Promise.all(names.map((name) => textOf(`/bare/${name}`)))).toEqual(["new", "old", "new"]);
    await button("Cancel all").click();
    await button("Close").click();
  });

  test("a button that has just come under the pointer takes no click, and a checkbox takes quick ones", async () => {
    await open("files/bare");
    await field("Select a").dblclick();
    expect(await field("Select a").isChecked()).toBe(false);
    await field("Select a").click();
    await button("Delete").click();
    await inDialog("Delete permanently").hover();
    const box = await inDialog("Delete permanently").boundingBox();
    await page.keyboard.press("Escape");
    // The keyboard opens the dialog again, under the resting pointer. The page itself measures, so that no time passes.
    const hit = page.evaluate(
      ([x, y]) =>
        new Promise((resolve) => {
          const isOpen = () => document.querySelector("dialog[open] .danger") !== null;
          const observer = new MutationObserver(() => isOpen() && resolve(document.elementFromPoint(x, y)?.tagName));
          observer.observe(document.body, { subtree: true, childList: true, attributes: true });
        }),
      [box.x + box.width / 2, box.y + box.height / 2],
    );
    await button("Delete").press("Enter");
    expect(await hit).toBe("DIV");
    await inDialog("Delete permanently").click();
    await shows("a is permanently deleted.");
  });

  test("a question stays as it was asked, and says that somebody has written the file", async () => {
    for (const text of ["one", "two"]) await put("/docs/asked", text);
    await open("file/docs/asked");
    await button("Restore version 1").click();
    await put("/docs/asked", "three");
    await shows("3 versions");
    await inDialog("Restore").click();
    await page.getByRole("dialog").getByText("has changed since it was shown").waitFor();
    await inDialog("Cancel").click();
    expect(await textOf("/docs/asked")).toBe("three");
  });

  test("a change whose answer is lost once is reported as done", async () => {
    await put("/docs/lost/a");
    await open("files/docs/lost");
    await shows("1 item");
    for (const call of [/api\/create-folder/, /api\/content/]) await page.route(call, loseAnswer, { times: 1 });
    await button("New folder").click();
    await field("Name").fill("new");
    await inDialog("Create").click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await upload("b");
    await shows("1 of 1 file uploaded.");
    expect((await served.s3.client.head("/docs/lost/b"))?.version).toBe(1);
  });

  test("a move that never gets an answer is unknown, and its retry succeeds", async () => {
    await put("/docs/moved/a");
    await open("file/docs/moved/a");
    await page.route(/api\/move-files/, loseAnswer);
    await button("Rename").click();
    await field("New name").fill("b");
    await inDialog("Rename").click();
    await shows("Moving may or may not have succeeded for 1 file.");
    await page.unrouteAll();
    await button("Retry").click();
    await shows("a is renamed to b.");
    await open("file/docs/moved/a");
    await shows("This file was moved to /docs/moved/b.");
  });

  test("a search with a slash in a large folder finds the folder, and not its files", async () => {
    const names = [...Array.from({ length: 501 }, (_, index) => `f${index}`), "sub/x.txt", "subject"];
    await forEachConcurrently(names, 32, async (name) => void (await put(`/docs/large/${name}`)));
    await open("files/docs/large");
    await field("Search by prefix").fill("sub/");
    await page.getByText("1 item", { exact: true }).waitFor();
    expect(await page.locator(".name").allTextContents()).toEqual(["sub/"]);
  });
});
