/** Listing and restoring a folder as it was. `qdfs restore --at` uses the same plan. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { Client } from "../../../src/client/client.ts";
import { PUBLIC_ACL } from "../../../src/frontends/s3-protocol/attributes.ts";
import { LONG } from "../../support/long.ts";
import { BROWSER, flawsOf, isTooWide, TestBrowser } from "./browser.ts";
import { allow, deny, ROOT_KEY, SharedConsole, userWith, type Visitor } from "./shared-console.ts";

let served: SharedConsole;
let client: Client;
let root: Visitor;

const put = (path: string, text = path, options = {}) => client.put(path, Buffer.from(text), options);
const textOf = async (path: string) => Buffer.from((await client.read(path)).bytes).toString();
const pathsIn = (items: readonly { path: string }[]) => items.map(({ path }) => path);
const preview = async (path: string, at: string) => (await root.call("GET rollback", { path, at })).json;

/** A time after all earlier writes, and before all later ones. */
async function moment(): Promise<string> {
  await Bun.sleep(5);
  const atMs = Date.now();
  await Bun.sleep(5);
  return `${atMs}`;
}

beforeAll(async () => {
  served = await SharedConsole.start("open");
  client = served.s3.client;
  await served.buckets.create("docs", "test");
  await served.buckets.create("bare", "test", false, { hasNoTrash: true });
  root = await served.signIn(ROOT_KEY.accessKey);
});
afterAll(() => served?.[Symbol.asyncDispose]());

test("a listing of the past has files that are deleted while it runs, and knows links", async () => {
  const paths = Array.from({ length: 70 }, (_, at) => `/docs/many/${100 + at}`);
  await Promise.all(paths.map((path) => put(path, "target", { kind: "link" })));
  const found: string[] = [];
  for await (const { path, past } of client.past("/docs/many", Number(await moment()))) {
    if (found.length === 0) await client.remove("/docs/many/169");
    if (past?.link) found.push(path);
  }
  expect(found).toEqual(paths);
});

test("a folder is listed page by page, without the deleted files that a user may not delete", async () => {
  const path = "/docs/list";
  for (const name of ["a", "b/deep", "secret/c"]) await put(`${path}/${name}`);
  const at = await moment();
  for (const name of ["a", "b/deep", "secret/c"]) await client.remove(`${path}/${name}`);
  await put(`${path}/later/d`);
  const { json: first } = await root.call("GET past", { path, at, limit: "2" });
  expect([pathsIn(first.entries), first.incomplete]).toEqual([[`${path}/a`, `${path}/b`], ""]);
  expect(pathsIn((await root.call("GET past", { path, at, after: first.next })).json.entries)).toEqual([`${path}/secret`]);
  await served.changeUsers(userWith("anna", allow(["*"], ["docs", "docs/*"]), deny(["DeleteObject"], ["docs/*secret*"])));
  const anna = await served.signIn("anna");
  expect(pathsIn((await anna.call("GET past", { path, at })).json.entries)).toEqual([`${path}/a`, `${path}/b`]);
  const { json, text } = await anna.call("GET rollback", { path, at });
  expect([json.isComplete, json.created, text.includes("secret")]).toEqual([false, [], false]);
});

test("a restore keeps to its preview, revives no public ACL, and can be repeated", async () => {
  await put("/docs/r/public", "old", { headers: () => ({ [PUBLIC_ACL]: "1", etag: "kept" }) });
  await put("/docs/r/busy", "old");
  const at = await moment();
  await client.remove("/docs/r/public");
  for (const name of ["busy", "new"]) await put(`/docs/r/${name}`, "bad");
  const { reverted, undeleted, created } = await preview("/docs/r", at);
  expect([reverted, undeleted, created].map(pathsIn)).toEqual([["/docs/r/busy"], ["/docs/r/public"], ["/docs/r/new"]]);
  for (const name of ["busy", "new"]) await put(`/docs/r/${name}`, "meanwhile");
  await root.call("POST rollback-files", { at }, [...reverted, ...undeleted]);
  await root.call("POST remove-unchanged-files", {}, created);
  expect(await Promise.all(["busy", "new", "public"].map((name) => textOf(`/docs/r/${name}`)))).toEqual([
    "meanwhile",
    "meanwhile",
    "old",
  ]);
  expect((await client.head("/docs/r/public"))?.headers).toEqual({ etag: "kept" });
  expect(pathsIn((await preview("/docs/r", at)).reverted)).toEqual(["/docs/r/busy"]);
});

test("new files are deleted, unless they may be the only copy of an old one", async () => {
  for (const path of ["/docs/m/a", "/docs/outside"]) await put(path);
  const at = await moment();
  await client.move("/docs/m/a", "/docs/m/renamed");
  await client.move("/docs/outside", "/docs/m/moved-in");
  await put("/docs/m/moved-in", "edited");
  await put("/docs/m/old-photo", "uploaded", { modifiedAtMs: 1_000 });
  for (const name of ["erased", "unknown"]) await put(`/bare/${name}`);
  await client.remove("/bare/erased");
  await client.purge("/bare", { trash: true });
  const { created, exceptions } = await preview("/docs/m", at);
  expect([created, exceptions].map(pathsIn)).toEqual([["/docs/m/old-photo", "/docs/m/renamed"], ["/docs/m/moved-in"]]);
  expect(await preview("/bare", at)).toMatchObject({ created: [], exceptions: [{ path: "/bare/unknown" }] });
});

test("an ambiguous time and an incomplete listing are refused", async () => {
  const [at, clocks] = [await moment(), await client.clocks()];
  const steps = { ...clocks.steps, setbacks: [{ fromMs: 1_000, toMs: 2_000 }] };
  using _clocks = spyOn(Client.prototype, "clocks").mockResolvedValue({ ...clocks, steps });
  expect((await preview("/docs/none", "1500")).message).toContain("ambiguous");
  expect((await preview("/docs/none", at)).isComplete).toBe(true);
  using _names = spyOn(Client.prototype, "names").mockResolvedValue({ entries: [], more: false, incomplete: "dn-1 is silent" });
  expect((await root.call("GET rollback", { path: "/docs/none", at })).code).not.toBe("OK");
});

test("not even the root key can shorten the period for which the past is kept", async () => {
  await served.buckets.create("kept", "test", false, { keep: { forMs: 7_200_000, isOwn: true } });
  for (const keep of ["off", "1h"])
    expect((await root.call("POST bucket-keep", { name: "kept" }, { keep })).text).toContain("shorten");
  expect((await root.call("GET bucket-keep", { name: "kept" })).json.keepMs).toBe(7_200_000);
});

test.if(LONG && BROWSER !== undefined)("the page keeps, shows and restores the past of a bucket", async () => {
  await served.buckets.create("photos", "test");
  for (const name of ["cat.jpg", "notes.txt", "trip/beach.jpg"]) await put(`/photos/${name}`, name);
  await using browser = await TestBrowser.start();
  const page = await browser.open(new URL(served.link).host, "buckets/photos", { shows: "form" });
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const fill = (label: string, text: string) => page.getByLabel(label, { exact: true }).fill(text);
  const shows = async (text: string) => {
    await page.getByText(text).first().waitFor();
    expect([await flawsOf(page), await isTooWide(page)]).toEqual([[], false]);
  };
  await fill("Access key", ROOT_KEY.accessKey);
  await fill("Secret key", ROOT_KEY.secretKey);
  await press("Sign in");
  await press("Edit History");
  await fill("Keep the past for", "30d");
  await press("Save");
  await shows("Only the command qdfs bucket set can shorten");
  await press("Keep the past");
  await shows("The past is exact since");
  await Bun.sleep(1_000); // The field has whole seconds, and begins with the present time.
  await page.getByRole("link", { name: "Browse the past" }).click();
  await page.getByLabel("As it was at").waitFor();
  for (const name of ["notes.txt", "ransom.txt"]) await put(`/photos/${name}`, "bad");
  await client.remove("/photos/trip/beach.jpg");
  await press("Show");
  await shows("This is exactly what");
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByLabel("Download notes.txt").click()]);
  expect(await Bun.file(await download.path()).text()).toBe("notes.txt");
  await press("Restore this folder");
  await page.getByLabel("Also delete").check();
  await page.getByText("Set back to").click();
  await shows("Created since, and deleted: 1 file");
  await press("Restore");
  await page.getByText("ransom.txt is deleted").waitFor();
  expect([await textOf("/photos/notes.txt"), await textOf("/photos/trip/beach.jpg")]).toEqual(["notes.txt", "trip/beach.jpg"]);
  expect(await client.head("/photos/ransom.txt")).toBeUndefined();
});
