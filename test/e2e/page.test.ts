/** The page of the servers, in a real browser. */
import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { endWithThisProcess } from "../../src/tools/children.ts";
import type { LocalCluster } from "../../src/tools/local-cluster.ts";
import { BROWSER, flawsOf, isTooWide, type Look, TestBrowser } from "../console/browser.ts";
import { LONG } from "../long.ts";
import { allowedMs, BINARY, bytesOf, putText, scratch, startCluster, textOf, until } from "./harness.ts";

setDefaultTimeout(600_000); // for busy machines; Bun resets it after each file

const VIEWS = [
  "",
  "files/notes",
  "file/notes/a.txt",
  "explain/notes/a.txt",
  "trash",
  "nodes",
  "nodes/dn-1",
  "activity",
  "quorum",
];
/** So it is sent in two parts. */
const LARGE_BYTES = 12 * 1024 * 1024 + 5;

/** What the page gives people to save. */
async function downloaded(page: Page): Promise<Buffer> {
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("link", { name: "Download" }).click()]);
  return readFileSync(await download.path());
}

/** Presses the tab key until a link or button with this text has the focus. */
async function tabTo(page: Page, text: string): Promise<void> {
  for (let pressed = 0; pressed < 50; pressed++) {
    await page.keyboard.press("Tab");
    if ((await page.evaluate("document.activeElement?.textContent")) === text) return;
  }
  throw new Error(`the keyboard does not reach ${text}`);
}

describe.if(BROWSER !== undefined)("the page", () => {
  let cluster: LocalCluster;
  let browser: TestBrowser;
  beforeAll(async () => {
    [cluster, browser] = await Promise.all([startCluster(), TestBrowser.start()]);
  });
  afterAll(async () => {
    await browser?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  test("answers HEAD like GET, because monitoring and proxies ask that way", async () => {
    await putText(cluster, "/head/a.txt", "one");
    const origin = `http://${cluster.supernode.ready.http}`;
    const script = /src="([^"]+)"/.exec(await (await fetch(origin)).text())?.[1] ?? "";
    const places = ["/", script, "/api/status", "/api/content?path=/head/a.txt", "/healthz", "/metrics", "/nothing"];
    const seen = await Promise.all(
      places.map(async (place) => {
        const [got, head] = await Promise.all(["GET", "HEAD"].map((method) => fetch(origin + place, { method })));
        expect([place, head?.status, head?.headers.get("content-type")]).toEqual([
          place,
          got?.status,
          got?.headers.get("content-type"),
        ]);
        return got?.status;
      }),
    );
    expect(seen).toEqual([200, 200, 200, 200, 200, 200, 404]);
  });

  const looks: readonly Look[] = [{ width: 390, colours: "dark" }, {}, { colours: "dark" }, { width: 390 }];
  test.each(LONG ? looks : looks.slice(0, 1))("can be used by everybody: %j", async (look) => {
    await putText(cluster, "/notes/a.txt", "one");
    for (const place of VIEWS) {
      const page = await browser.open(cluster.supernode.ready.http, place, look);
      expect([place, await flawsOf(page), await isTooWide(page)]).toEqual([place, [], false]);
      await page.context().close();
    }
    expect(browser.complaints).toEqual([]);
  });

  test("can be used with the keyboard alone, with keys for each view", async () => {
    for (const name of ["a", "b"]) await putText(cluster, `/keys/${name}`, name);
    const page = await browser.open(cluster.supernode.ready.http);
    await page.keyboard.type("gq");
    await page.getByRole("heading", { name: "Quorum" }).waitFor();
    await page.keyboard.type("/");
    await page.getByRole("searchbox").waitFor();
    await page.getByRole("link", { name: "keys/" }).waitFor();
    await tabTo(page, "keys/");
    await page.keyboard.press("Enter");
    await page.getByRole("link", { name: "a", exact: true }).waitFor();
    await tabTo(page, "a");
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("Enter");
    await page.getByRole("complementary", { name: "b" }).getByRole("button", { name: "Delete" }).waitFor();
    await tabTo(page, "Delete");
    await page.keyboard.press("Enter");
    await page.getByRole("status").getByText("b is in the trash").waitFor();
    await page.context().close();
    expect(browser.complaints).toEqual([]);
  });

  test("shows how much there is to do, which node is slow, and what another quorum would cost", async () => {
    const page = await browser.open(cluster.supernode.ready.http);
    const writes = page.getByRole("img", { name: /^Writes: (?!0\/s|none)/ });
    await until(async () => {
      await putText(cluster, "/busy", "so the numbers move");
      return (await writes.count()) > 0;
    }, "the writes on the page");
    await page.goto(page.url().replace(/#.*/, "#/nodes/dn-1"));
    await page.getByRole("row", { name: /^dn-2 .* ms$/ }).waitFor();
    await page.keyboard.type("gq");
    await page.getByText("Stored for good after").waitFor();
    await page.getByRole("button", { name: "Fast reads" }).click();
    await page.getByText("qdfs quorum set n=3,w=3,r=1").waitFor();
    await page.context().close();
    expect(browser.complaints).toEqual([]);
  });

  test("shows a large directory page by page, and finds files in it by their first letters", async () => {
    using dir = scratch();
    for (let index = 100; index < 220; index++) await Bun.write(join(dir.path, `IMG_${index}`), "x");
    await cluster.ok(["put", "-r", dir.path, "/camera"]);
    const page = await browser.open(cluster.supernode.ready.http, "files/camera");
    await page.getByRole("button", { name: "Next page" }).click();
    await page.getByRole("link", { name: "IMG_219" }).waitFor();
    expect(await page.locator(".name").count()).toBe(20);
    await page.getByRole("searchbox").fill("IMG_10");
    await page.getByRole("link", { name: "IMG_109" }).waitFor();
    expect(await page.locator(".name").count()).toBe(10);
    await page.getByRole("searchbox").fill("nothing");
    await page.getByText("No name here begins with “nothing”.").waitFor();
    await page.context().close();
    expect(browser.complaints).toEqual([]);
  });

  test("stores files of any size, and gives back the version that was restored", async () => {
    using dir = scratch();
    const [small, large] = [join(dir.path, "é.txt"), join(dir.path, "large")];
    await Promise.all([Bun.write(small, "first"), Bun.write(large, bytesOf(LARGE_BYTES))]);
    const page = await browser.open(cluster.supernode.ready.http, "files/uploads");
    await page.getByLabel("Upload", { exact: true }).last().setInputFiles([small, large]);
    await page.getByRole("link", { name: "large" }).click();
    expect(await downloaded(page)).toEqual(bytesOf(LARGE_BYTES));
    expect((await cluster.ok(["cat", "/uploads/large"])).stdout).toEqual(bytesOf(LARGE_BYTES));

    await page.getByRole("link", { name: "é.txt" }).click();
    await Bun.write(small, "second");
    await page.getByRole("complementary", { name: "é.txt" }).getByLabel("Replace").last().setInputFiles(small);
    await page.getByText("2 versions").waitFor();
    expect(String(await downloaded(page))).toBe("second");
    await page.getByRole("button", { name: "Restore version 1" }).click();
    await page.getByText("3 versions").waitFor();
    expect(String(await downloaded(page))).toBe("first");
    expect(await textOf(cluster, "/uploads/é.txt")).toBe("first");

    await page.getByRole("button", { name: "Delete" }).click();
    await page.getByRole("status").getByText("é.txt is in the trash").waitFor();
    await page.getByRole("link", { name: "Trash" }).click();
    await page.getByRole("button", { name: "Restore /uploads/é.txt" }).click();
    await page.getByRole("status").getByText("is back").waitFor();
    expect(await textOf(cluster, "/uploads/é.txt")).toBe("first");
    expect(browser.complaints).toEqual([]);
  });

  test("shows what changes, goes on at a DataNode while the SuperNode is down, and shows a killed DataNode within three seconds", async () => {
    const page = await browser.open(cluster.node(0).ready.http);
    await page.getByRole("heading", { name: "All files can be read and written." }).waitFor();
    await page.getByRole("img", { name: /^Writes: .*\/s$/ }).waitFor();
    await putText(cluster, "/news", "so the numbers move");
    await page.locator("small", { hasText: `${(await cluster.status()).files} file` }).waitFor();
    const withinMs = await allowedMs(cluster, 3_000);
    await cluster.node(2).stop("SIGKILL");
    const timeout = { timeout: withinMs };
    await page.getByRole("heading", { name: "All files can be read and written, but dn-3 does not answer." }).waitFor(timeout);
    expect(await page.title()).toBe("All files can be read and written, but dn-3 does not answer.");
    await cluster.node(2).start();
    await page.getByRole("heading", { name: "All files can be read and written." }).waitFor();

    await cluster.supernode.stop("SIGKILL");
    await page
      .getByRole("heading", { name: "All files can be read and written, but not listed: no SuperNode answers." })
      .waitFor();
    await cluster.supernode.start();
    await page.getByRole("heading", { name: "All files can be read and written." }).waitFor();
    // Chromium reports each answer that says that no SuperNode is there.
    expect(browser.complaints.filter((one) => !one.includes("Failed to load resource"))).toEqual([]);
  });

  test("shows a secure cluster with the rights of the person who runs `qdfs console`, until the token is revoked", async () => {
    await using own = await TestBrowser.start(); // it will complain about what is refused
    await using secure = await startCluster({ superFlags: ["--secure"] });
    await putText(secure, "/notes/a.txt", "one");
    const [{ token = "" } = {}] = await secure.rows<{ readonly token: string }>(["token", "create", "--name", "anna"]);
    expect(
      await (await fetch(`https://${secure.supernode.ready.http}`, { tls: { rejectUnauthorized: false } })).text(),
    ).toContain("run: qdfs console");

    const head = await fetch(`https://${secure.supernode.ready.http}`, { method: "HEAD", tls: { rejectUnauthorized: false } });
    expect(head.status).toBe(200);

    const env = { ...secure.env, QDFS_SUPERNODE: token };
    const command = Bun.spawn([BINARY, "console", "--json"], { env, stdout: "pipe", stderr: "ignore" });
    endWithThisProcess(command);
    const { value } = await command.stdout.getReader().read();
    const { link }: { readonly link: string } = JSON.parse(new TextDecoder().decode(value));
    const { host, search } = new URL(link);
    expect((await fetch(`http://${host}/api/status`)).status).toBe(401);

    const page = await own.open(host, "file/notes/a.txt", { search });
    await page.getByText("1 version", { exact: true }).waitFor();
    await page.getByRole("button", { name: "Delete" }).click();
    await page.getByText("anna is a reader, and may not do this").waitFor();
    expect((await fetch(link)).status).toBe(401);
    await secure.ok(["token", "revoke", "anna"]);
    await page.getByText("this cluster does not know the key").first().waitFor();
    command.kill();
    expect(await command.exited).toBe(0);
  });
});
