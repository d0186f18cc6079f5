/** In a real browser, what is loading, stale or forbidden never looks current or empty, and dialogs act on what they show. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { Windows } from "../../../src/frontends/buckets/windows.ts";
import { UNASKED_SCAN } from "../../../src/frontends/console/buckets/space.ts";
import { setUserSecret } from "../../../src/frontends/iam/users/changes.ts";
import { BROWSER, flawsOf, isTooWide, TestBrowser } from "../../frontends/console/browser.ts";
import { allow, ROOT_KEY, SharedConsole, secretOf, userWith, Visitor } from "../../frontends/console/shared-console.ts";
import { LONG } from "../../support/long.ts";

/** It has no daylight saving time. */
const [TIME_ZONE, OFFSET_MS] = ["Asia/Tokyo", 9 * 3_600_000];

describe.if(LONG && BROWSER !== undefined)("the states of a page", () => {
  let served: SharedConsole;
  let browser: TestBrowser;
  let page: Page;

  const put = (path: string, content: string | Uint8Array = path) => served.s3.client.put(path, Buffer.from(content));
  const textOf = async (path: string) => Buffer.from((await served.s3.client.read(path)).bytes).toString();
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const confirm = (name: string) => page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
  const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const shownText = () => page.locator("body").innerText();
  const go = (place: string) => page.goto(`${served.link}/#/${place}`);
  const upload = (name: string) =>
    page.getByLabel("Upload", { exact: true }).setInputFiles({ name, mimeType: "", buffer: Buffer.from("uploaded") });
  const expectUsable = async () => expect([await flawsOf(page), await isTooWide(page)]).toEqual([[], false]);

  async function signIn(user: string, secret = secretOf(user)): Promise<void> {
    await page.getByLabel("Access key").fill(user);
    await page.getByLabel("Secret key").fill(secret);
    await press("Sign in");
    await page.getByTitle(`Signed in as ${user}`).waitFor();
  }

  async function open(place: string, user = ROOT_KEY.accessKey): Promise<void> {
    page = await browser.open(new URL(served.link).host, place, { shows: "form", timeZone: TIME_ZONE });
    await signIn(user);
  }

  beforeAll(async () => {
    served = await SharedConsole.start("open");
    browser = await TestBrowser.start();
    for (const name of ["docs", "kept"]) await served.buckets.create(name, "test");
    await new Windows(served.s3.client, served.runtime, served.buckets).setKeep("kept", 86_400_000, "test");
    await served.changeUsers(userWith("anna", allow(["*"])), userWith("reader", allow(["List*", "Get*"])));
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

  test("a listing says that it is loading, that it has failed and that it is stale, and recovers by itself", async () => {
    await put("/docs/states/a.txt");
    await open("connect");
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    await page.route(/api\/files/, (route) => released.then(() => route.abort()));
    await go("files/docs/states");
    await page.locator(".listing").getByText("Loading …").waitFor();
    release();
    await shows("This server does not answer.");
    expect(await shownText()).not.toMatch(/No files|items|data shown/);
    await page.unroute(/api\/files/);
    await shows("a.txt");
    await page.route(/api\/files/, (route) => route.abort());
    await page.locator(".listing").getByText("The data shown is from").waitFor();
    expect(await page.locator(".entries").evaluate((table) => Number(getComputedStyle(table).opacity))).toBeLessThan(1);
    await page.unroute(/api\/files/);
    await page.getByText("The data shown is from").waitFor({ state: "detached" });
  });

  test("the plots say that they are loading, that they have failed and that they are stale", async () => {
    await open("connect");
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    await page.route(/api\/history/, (route) => released.then(() => route.abort()));
    await go("");
    await shows("Loading the plots …");
    release();
    await shows("This server does not answer.");
    await page.unroute(/api\/history/);
    await page.locator(".plots").waitFor();
    await page.route(/api\/history/, (route) => route.abort());
    await shows("The data shown is from");
    expect(await page.locator(".plots").evaluate((plots) => Number(getComputedStyle(plots).opacity))).toBeLessThan(1);
    await expectUsable();
  });

  test("the keys and the access to a folder call the root key by that name", async () => {
    await using secure = await SharedConsole.start("secure");
    await secure.buckets.create("docs", "test");
    page = await browser.open(new URL(secure.link).host, "keys", { shows: "form" });
    await signIn(ROOT_KEY.accessKey);
    await page
      .getByRole("listitem")
      .filter({ hasText: /^Root key/ })
      .waitFor();
    expect(await shownText()).not.toContain("s3-of-up");
    await page.goto(`${secure.link}/#/files/docs`);
    await page
      .getByRole("button")
      .filter({ hasText: /^Access$/ })
      .click();
    await page.locator(".reach").getByText("Root key").waitFor();
    expect(await shownText()).not.toContain("s3-of-up");
    await page.goto("about:blank");
  });

  test("a server that hangs makes the page stale, and the cluster's state unknown", async () => {
    await put("/docs/hang/a.txt");
    await open("file/docs/hang/a.txt");
    await shows("1 version");
    await page.route(/api\/status/, () => undefined);
    await shows("This server has not answered yet.");
    expect(await page.locator(".rail .state").innerText()).toBe("Unknown");
  });

  test("signing out says if the server has not heard of it, and otherwise ends the session", async () => {
    await open("files/docs", "anna");
    const [{ name, value }] = await page.context().cookies();
    const sessionCode = async () => (await new Visitor(served.link, `${name}=${value}`).call("GET session")).code;
    await page.route(/api\/sign-out/, (route) => route.abort(), { times: 1 });
    await press("Sign out");
    await shows("You are still signed in");
    await expectUsable();
    expect(await sessionCode()).toBe("OK");
    await confirm("Try again");
    await page.getByLabel("Secret key").waitFor();
    expect(await sessionCode()).toBe("ACCESS_DENIED");
  });

  test("the end of a session hides everything, and the same user then continues with its open dialog", async () => {
    await served.changeUsers(userWith("boris", allow(["*"])));
    await put("/docs/session/private.txt");
    await open("files/docs/session", "boris");
    await shows("private.txt");
    await press("New folder");
    await page.getByLabel("Name", { exact: true }).fill("draft");
    await served.changeUsers(setUserSecret("boris", "another-secret"));
    await page.getByLabel("Secret key").waitFor();
    expect(await page.content()).not.toMatch(/private|draft/);
    await put("/docs/session/meanwhile.txt");
    await signIn("boris", "another-secret");
    await confirm("Create");
    for (const name of ["draft/", "meanwhile.txt"]) await shows(name);
    expect(await shownText()).not.toContain("The data shown");
  });

  test("the panel follows an overwrite, and a dialog spares the version that it has not shown", async () => {
    const path = "/docs/panel/note.txt";
    await put(path, "first");
    await open(`file${path}`);
    await shows(/^first$/);
    await press("Delete");
    await shows("This deletes 1 file (5 B)");
    await put(path, Buffer.from("Grüße aus Köln", "latin1"));
    for (const text of ["Grüße aus Köln", "shown as Latin-1", "2 versions"]) await shows(text);
    await confirm("Move to trash");
    await shows("has changed since it was shown, and was left alone");
    expect(await page.getByRole("button", { name: "Retry" }).count()).toBe(0);
    await expectUsable();

    await upload("note.txt");
    await shows("This file exists.");
    await put(path, "third");
    await press("Replace note.txt");
    await shows("This file has changed since you were asked.");
    expect(await textOf(path)).toBe("third");
    await press("Replace note.txt");
    await shows(/^uploaded$/);
    await served.s3.client.remove(path);
    await shows("This file is deleted.");
  });

  test("an upload asks before a file and a folder share a name, a search ignores accents' forms, and a move names its place", async () => {
    for (const name of ["report/deep/one.txt", "cafe\u0301.txt"]) await put(`/docs/names/${name}`);
    await open("files/docs/names");
    await upload("report");
    await shows("There is already a folder called report.");
    await expectUsable();
    expect(await served.s3.client.head("/docs/names/report")).toBeUndefined();
    await press("Upload anyway report");
    await shows("1 of 1 file uploaded.");

    await page.getByLabel("Select report/", { exact: true }).click();
    await press("Move");
    await page.getByLabel("Destination folder").fill("docs/archive/");
    await confirm("Move");
    await shows("one.txt is moved to /docs/archive/report/deep.");
    await page.getByRole("searchbox").fill("CAF\u00c9");
    await shows(/^1 item$/);
  });

  test("a missing bucket takes no uploads, and a trash that is hidden is not called empty", async () => {
    await put("/docs/hidden/gone").then(() => served.s3.client.remove("/docs/hidden/gone"));
    await open("files/absent/folder");
    await shows("There is no bucket called absent.");
    expect(await shownText()).not.toMatch(/Upload|New folder|No files/);
    await expectUsable();
    await press("Sign out");
    await signIn("reader");
    await go("trash/docs/hidden");
    await shows("There are no deleted files here that you may see.");
    await expectUsable();
  });

  test("a large store counts its unfinished uploads on request, and an open overview leaves a resting store alone", async () => {
    await put("/docs/stored");
    const { rowsMax } = UNASKED_SCAN;
    UNASKED_SCAN.rowsMax = -1;
    try {
      await open("buckets/docs");
      await shows("not counted");
      await expectUsable();
      await press("Count unfinished uploads");
      await shows(/^Unfinished uploads0 B$/);
    } finally {
      UNASKED_SCAN.rowsMax = rowsMax;
    }
    const asked: string[] = [];
    page.on("request", (request) => asked.push(new URL(request.url()).pathname));
    const countOf = (call: string) => asked.filter((path) => path.endsWith(call)).length;
    await go("");
    await page
      .getByRole("region", { name: "Reclaimable space" })
      .getByText(/^Unfinished uploads0 B$/)
      .waitFor();
    await page.clock.setFixedTime(Date.now() + 600_000);
    await page.waitForRequest(/store-space/);
    const before = countOf("upload-space");
    await page.waitForResponse(/status/);
    await page.clock.setFixedTime(Date.now() + 1_200_000);
    await page.waitForRequest(/store-space/);
    await page.waitForResponse(/status/);
    expect(countOf("upload-space")).toBe(before);
  });

  test("emptying the trash promises nothing that a bucket's history prevents", async () => {
    for (const path of ["/kept/old.txt", "/docs/old.txt"]) await put(path).then(() => served.s3.client.remove(path));
    await open("trash/kept");
    await press("Empty trash");
    await shows("1 file cannot be deleted permanently yet");
    expect(await page.getByRole("button", { name: /^Delete/ }).count()).toBe(0);
    await confirm("Cancel");
    await go("trash");
    await shows("/docs/old.txt");
    await press("Empty trash");
    await shows("1 file cannot be deleted permanently yet");
    await expectUsable();
    await confirm("Delete permanently");
    await shows(/permanently deleted\.$/);
    expect((await Array.fromAsync(served.s3.client.trash("/"))).map(({ path }) => path)).toEqual(["/kept/old.txt"]);
  });

  test("the history shows local times, and restores to the time in its field", async () => {
    const local = (ms: number) => new Date(ms + OFFSET_MS).toISOString().slice(0, 19);
    await put("/docs/past/purged").then(() => served.s3.client.remove("/docs/past/purged"));
    await served.s3.client.purge("/docs/past", { trash: true });
    await put("/docs/past/a.txt", "good");
    const goodMs = Math.ceil(Date.now() / 1_000) * 1_000 + 1_000;
    await Bun.sleep(goodMs + 1_000 - Date.now()); // The field has whole seconds.
    await put("/docs/past/a.txt", "bad");
    await open(`past/${goodMs - 3_600_000}/docs/past`);
    const [, since = ""] = /since (\S+ \S+),/.exec(await page.getByText("is whole only since").innerText()) ?? [];
    expect(Math.abs(Date.parse(`${since}Z`) - OFFSET_MS - goodMs)).toBeLessThan(3_600_000);
    await expectUsable();
    // A browser leaves out seconds that are zero.
    await page.getByLabel("As it was at").fill(local(goodMs).replace(/:00$/, ""));
    await press("Restore this folder");
    await shows(`as it was at ${local(goodMs).replace("T", " ")}?`);
    await confirm("Restore");
    await shows("a.txt is restored.");
    expect(await textOf("/docs/past/a.txt")).toBe("good");
  });
});
