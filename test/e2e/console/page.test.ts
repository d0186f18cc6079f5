/** The page of the servers, in a real browser. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { serveSharedPage } from "../../../src/frontends/console/serve.ts";
import { S3Keys } from "../../../src/frontends/iam/keys/s3-keys.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { BROWSER, flawsOf, isTooWide, type Look, TestBrowser } from "../../frontends/console/browser.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { builtBinary, bytesOf, putText, scratch, startCluster, startSmallCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { spawnServer } from "../../support/spawn-server.ts";

const VIEWS = [
  "",
  "files/notes",
  "file/notes/a.txt",
  "explain/notes/a.txt",
  "trash",
  "buckets",
  "buckets/notes",
  "keys",
  "users",
  "connect",
  "nodes",
  "nodes/dn-1",
  "activity",
  "quorum",
];
/** So it is sent in two parts. */
const LARGE_BYTES = 12 * 1024 * 1024 + 5;

/** What the page gives people to save. */
async function downloaded(page: Page): Promise<Buffer> {
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("link", { name: "Download", exact: true }).click(),
  ]);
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
    [cluster, browser] = await Promise.all([startSmallCluster(), TestBrowser.start()]);
  });
  afterAll(async () => {
    await browser?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  /** The details of a file ask for it again after its deletion, and Chromium reports the answer. */
  const complaintsAfterDeletion = () => browser.complaints.splice(0).filter((one) => !one.includes("status of 404"));

  test("answers HEAD like GET, because monitoring and proxies ask that way", async () => {
    await putText(cluster, "/head/a.txt", "one");
    const origin = `http://${cluster.supernode.ready.http}`;
    const script = /src="([^"]+)"/.exec(await (await fetch(origin)).text())?.[1] ?? "";
    const places = ["/", script, "/api/status", "/api/content?path=/head/a.txt", "/healthz", "/metrics", "/nothing"];
    const seen = await Promise.all(
      places.map(async (place) => {
        const [got, head] = await Promise.all(["GET", "HEAD"].map((method) => fetch(new URL(place, origin), { method })));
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

  const looks: readonly Look[] = [{ width: 390, colours: "dark" }, {}];
  test.each(LONG ? looks : looks.slice(0, 1))("can be used by everybody: %j", async (look) => {
    await putText(cluster, "/notes/a.txt", "one");
    const page = await browser.open(cluster.supernode.ready.http, "", look);
    const pending = new Set();
    page.on("request", (request) => pending.add(request));
    for (const event of ["requestfinished", "requestfailed"]) page.on(event, (request) => pending.delete(request));
    for (const place of LONG ? VIEWS : VIEWS.slice(0, 2)) {
      await page.goto(page.url().replace(/#.*/, `#/${place}`));
      // A view sends its requests after it has been painted.
      await page.evaluate("new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve, 100)))");
      await until(async () => pending.size === 0, "the view has its data");
      expect([place, await flawsOf(page), await isTooWide(page)]).toEqual([place, [], false]);
    }
    await page.context().close();
    expect(browser.complaints).toEqual([]);
  });

  test.if(LONG)("takes a shortcut that is pressed the moment the views appear", async () => {
    const page = await browser.open(cluster.supernode.ready.http);
    await page.addInitScript(() => {
      const observer = new MutationObserver(() => {
        if (document.querySelector("nav") === null) return;
        observer.disconnect();
        for (const key of "gq") dispatchEvent(new KeyboardEvent("keydown", { key }));
      });
      observer.observe(document, { childList: true, subtree: true });
    });
    await page.reload();
    await page.locator("nav").first().waitFor();
    expect(await page.evaluate("location.hash")).toBe("#/quorum");
    await page.getByRole("heading", { name: "Quorum" }).waitFor();
    await page.context().close();
  });

  test.if(LONG)("can be used with the keyboard alone, with keys for each view", async () => {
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
    await page.getByText("You can restore it from the trash for 7 days.").waitFor();
    await tabTo(page, "Move to trash");
    await page.keyboard.press("Enter");
    await page.getByRole("status").getByText("b is in the trash").waitFor();
    await page.context().close();
    expect(complaintsAfterDeletion()).toEqual([]);
  });

  test.if(LONG)("asks before it deletes or replaces a file in a bucket without a trash, and says that it is gone", async () => {
    await cluster.ok(["bucket", "create", "scratch", "--trash", "off"]);
    await putText(cluster, "/scratch/a.txt", "first");
    const page = await browser.open(cluster.supernode.ready.http, "file/scratch/a.txt");
    const other = { name: "a.txt", mimeType: "text/plain", buffer: Buffer.from("second") };
    await page.getByRole("complementary", { name: "a.txt" }).getByLabel("Replace").last().setInputFiles(other);
    await page.getByText("Replacing it cannot be undone.").waitFor();
    await page.getByRole("button", { name: "Cancel a.txt" }).click();
    await page.getByRole("button", { name: "Delete" }).click();
    await page.getByText("This cannot be undone.").waitFor();
    expect(await textOf(cluster, "/scratch/a.txt")).toBe("first");
    await page.getByRole("button", { name: "Delete permanently" }).click();
    await page.getByRole("status").getByText("a.txt is permanently deleted").waitFor();
    await page.context().close();
    await cluster.ok(["bucket", "rm", "scratch"]);
    expect(complaintsAfterDeletion()).toEqual([]);
  });

  test.if(LONG)("shows how much there is to do, which node is slow, and what another quorum would cost", async () => {
    const page = await browser.open(cluster.supernode.ready.http);
    const writes = page.getByRole("img", { name: /^Writes: (?!0\/s|none)/ });
    await until(async () => {
      await putText(cluster, "/busy", "so the numbers move");
      return (await writes.count()) > 0;
    }, "the writes on the page");
    await page.goto(page.url().replace(/#.*/, "#/nodes/dn-1"));
    await page.getByRole("row", { name: /^dn-2 .* ms$/ }).waitFor();
    await page.keyboard.type("gq");
    // The estimate needs writes of the last minute from every coordinator, and the path chooses the coordinator.
    await until(async () => {
      await putText(cluster, `/spread/${crypto.randomUUID()}`, "so each DataNode measures");
      return await page.getByText("Durable after").isVisible();
    }, "the estimate of a write");
    await page.getByRole("button", { name: "read-optimized" }).click();
    await page.getByText("qdfs quorum set n=3,w=3,r=1").waitFor();
    await page.context().close();
    expect(browser.complaints).toEqual([]);
  });

  test.if(LONG)("stores files of any size, and gives back the version that was restored", async () => {
    using dir = scratch();
    const [small, large] = [join(dir.path, "é.txt"), join(dir.path, "large")];
    await Promise.all([Bun.write(small, "first"), Bun.write(large, bytesOf(LARGE_BYTES))]);
    await cluster.ok(["bucket", "create", "uploads"]);
    const page = await browser.open(cluster.supernode.ready.http, "files/uploads");
    await page.getByLabel("Upload", { exact: true }).last().setInputFiles([small, large]);
    await page.getByRole("link", { name: "large" }).click();
    expect(await downloaded(page)).toEqual(bytesOf(LARGE_BYTES));
    expect((await cluster.ok(["cat", "/uploads/large"])).stdout).toEqual(bytesOf(LARGE_BYTES));

    await page.getByRole("link", { name: "é.txt", exact: true }).click();
    await Bun.write(small, "second");
    await page.getByRole("complementary", { name: "é.txt" }).getByLabel("Replace").last().setInputFiles(small);
    await page.getByRole("button", { name: "Replace é.txt" }).click();
    await page.getByText("2 versions").waitFor();
    expect(String(await downloaded(page))).toBe("second");
    await page.getByRole("button", { name: "Restore version 1" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Restore" }).click();
    await page.getByText("3 versions").waitFor();
    expect(String(await downloaded(page))).toBe("first");
    expect(await textOf(cluster, "/uploads/é.txt")).toBe("first");

    await page.getByRole("button", { name: "Delete" }).click();
    await page.getByRole("button", { name: "Move to trash" }).click();
    await page.getByRole("status").getByText("é.txt is in the trash").waitFor();
    await page.getByRole("link", { name: "Trash" }).click();
    await page.getByRole("button", { name: "Restore /uploads/é.txt" }).click();
    await page.getByRole("status").getByText("is restored").waitFor();
    expect(await textOf(cluster, "/uploads/é.txt")).toBe("first");
    await page.context().close();
    expect(complaintsAfterDeletion()).toEqual([]);
  });

  test.if(LONG)(
    "shows what changes, goes on at a DataNode while the SuperNode is down, and shows a killed DataNode",
    async () => {
      const page = await browser.open(cluster.node(0).ready.http);
      await page.getByRole("heading", { name: "All files can be read and written." }).waitFor();
      await page.getByRole("img", { name: /^Writes: .*\/s$/ }).waitFor();
      await putText(cluster, "/news", "so the numbers move");
      await page.locator("small", { hasText: `${(await cluster.status()).files} file` }).waitFor();
      await cluster.node(2).stop("SIGKILL");
      await page.getByRole("heading", { name: /^All files can be read and written, but dn-3 \(.+\) does not answer/ }).waitFor();
      expect(await page.title()).toMatch(/^All files can be read and written, but dn-3 \(.+\) does not answer/);
      await page.locator(".facts dd", { hasText: /^No further failure/ }).waitFor();
      await cluster.node(1).stop("SIGKILL");
      await page.getByRole("heading", { name: /cannot be read or written: dn-2 .* and dn-3 .* do not answer/ }).waitFor();
      for (const index of [1, 2]) await cluster.node(index).start();
      await page.getByRole("heading", { name: "All files can be read and written." }).waitFor();

      await cluster.supernode.stop("SIGKILL");
      await page
        .getByRole("heading", { name: "All files can be read and written, but not listed: no SuperNode answers." })
        .waitFor();
      await cluster.supernode.start();
      await page.getByRole("heading", { name: "All files can be read and written." }).waitFor();
      // Chromium reports each answer that says that no SuperNode is there.
      expect(browser.complaints.filter((one) => !one.includes("Failed to load resource"))).toEqual([]);
    },
  );

  test.if(LONG)(
    "shows a secure cluster with the rights of the person who runs `qdfs console`, until the token is revoked",
    async () => {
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
      const command = spawnServer<{ link: string }>([builtBinary(), "console", "--json"], { env });
      const { link } = await command.ready;
      const { host, search } = new URL(link);
      expect((await fetch(`http://${host}/api/status`)).status).toBe(401);

      const page = await own.open(host, "file/notes/a.txt", { search });
      await page.getByText("1 version", { exact: true }).waitFor();
      await page.getByRole("button", { name: "Delete" }).click();
      await page.getByRole("button", { name: "Move to trash" }).click();
      await page.getByText("anna is a reader, and may not do this").waitFor();
      await page.getByRole("button", { name: "Close", exact: true }).click();
      expect((await fetch(link)).status).toBe(401);
      await page.getByRole("button", { name: "Share" }).click();
      await page.getByLabel("Secret key").waitFor();
      await page.getByRole("link", { name: "S3 keys" }).click();
      await page.getByText("anna is not an admin").waitFor();
      await page.getByRole("link", { name: "Buckets" }).click();
      await page.getByRole("link", { name: "notes", exact: true }).click();
      await page.getByLabel("Public access", { exact: true }).selectOption("read");
      await page.getByRole("button", { name: "Save", exact: true }).click();
      await page.getByRole("button", { name: "Make public" }).click();
      await page.getByText("anna is a reader, and may not do this").waitFor();
      await secure.ok(["token", "revoke", "anna"]);
      await page.getByText("this cluster does not know the key").first().waitFor();
      command.child.kill();
      expect(await command.exited).toBe(0);
    },
  );
});

describe.if(LONG && BROWSER !== undefined)("the page of one machine", () => {
  const runtime = realRuntime("quiet");
  let browser: TestBrowser;
  beforeAll(async () => {
    browser = await TestBrowser.start();
  });
  afterAll(() => browser?.[Symbol.asyncDispose]());

  /** As `qdfs up --host 0.0.0.0` serves it, but on 127.0.0.1 only, and with a browser that has signed in. */
  async function signedIn(isSecure: boolean, place: string, look: Look) {
    let address = "";
    const serve = (admin: string) => {
      address = admin;
      return serveUpS3(runtime, admin, 0);
    };
    const s3 = await ServedS3.start({}, isSecure ? serve : undefined);
    const gateway = { ...s3.gateway, endpoint: s3.gateway.endpoint.replace("127.0.0.1", "0.0.0.0") };
    const addresses = isSecure ? [address] : s3.client.map.supernodes;
    const served = await serveSharedPage({ runtime, addresses, host: "127.0.0.1", port: 0, gateway });
    const page = await browser.open(new URL(served.link).host, place, { ...look, shows: "form" });
    const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
    await page.getByLabel("Access key").fill(gateway.accessKey);
    await page.getByLabel("Secret key").fill(gateway.secretKey);
    await press("Sign in");
    const expectUsable = async () => expect([await flawsOf(page), await isTooWide(page)]).toEqual([[], false]);
    const createKey = async (name: string) => {
      await page.getByLabel("Name").fill(name);
      await press("Create");
      await page.getByText("It is not shown again").waitFor();
      const [accessKeyId, secretAccessKey] = await page.locator(".command code").allTextContents();
      const statusOf = async (method: "GET" | "PUT", bucket: string) => {
        const client = new Bun.S3Client({ endpoint: s3.gateway.endpoint, accessKeyId, secretAccessKey, bucket });
        return (await fetch(client.presign("a", { method }), { method })).status;
      };
      return { secretKey: secretAccessKey ?? "", statusOf };
    };
    const close = async () => {
      await page.context().close();
      await served.drain();
      await s3[Symbol.asyncDispose]();
      // Chromium reports each refusal.
      expect(browser.complaints.filter((one) => !one.includes("Failed to load resource"))).toEqual([]);
    };
    return { s3, page, press, expectUsable, createKey, [Symbol.asyncDispose]: close };
  }

  test.if(LONG)(
    "makes a bucket whose settings are enforced, shares a file, and deletes the bucket only when it is empty",
    async () => {
      await using one = await signedIn(false, "buckets", {});
      const { s3, page, press, expectUsable } = one;
      const save = async () => {
        await press("Save");
        await page.getByText("Saved.").waitFor();
      };
      await press("New bucket");
      await page.getByLabel("Name").fill("<b>Photos");
      await press("Create");
      await page.getByRole("alert").getByText("3 to 63 lower-case letters").waitFor();
      await page.getByLabel("Name").fill(" photos ");
      await press("Create");
      await press("Edit Quota");
      await page.getByLabel("Largest size").fill("much");
      await press("Save");
      await page.getByRole("alert").getByText("is not a size").waitFor();
      await page.getByLabel("Largest size").fill("1234567 B");
      await save();
      await page.getByLabel("Public access", { exact: true }).selectOption("read");
      await page.getByRole("button", { name: "Save", exact: true }).click();
      await page.getByRole("button", { name: "Make public" }).click();
      await page.getByText("Saved.").waitFor();
      await page.getByText("anybody can read all files").waitFor();
      await expectUsable();
      const name = "<img src=x> (1)+é.txt";
      const target = `/photos/${encodeURIComponent(name)}`;
      await s3.client.put(`/photos/${name}`, Buffer.from("meow"));
      const anonymous = async () => (await fetch(s3.gateway.endpoint + target)).status;
      await until(async () => (await anonymous()) === 200, "the bucket is public");

      await page.getByLabel("Public access", { exact: true }).selectOption("none");
      await press("Save");
      await press("Make private");
      await page.getByText("require a key").waitFor();
      await press("Edit Quota");
      await press("Save");
      await press("Edit Versioning");
      await page.getByLabel("Status").selectOption("on");
      await save();
      await until(async () => (await anonymous()) === 403, "the bucket is private");
      expect((await s3.send("GET", "/photos?versioning")).text).toContain("Enabled");
      // The page shows it rounded, and must not have stored that.
      expect((await s3.send("PUT", "/photos/large", "x".repeat(1_234_568))).text).toContain("<QuotaBytes>1234567<");
      await press("Delete photos");
      await press("Delete permanently");
      await page.getByRole("alert").getByText("still has objects").waitFor();
      await press("Cancel");

      await page.getByRole("link", { name: "Browse files" }).click();
      const files = [2_000_000, LARGE_BYTES].map((size) => ({
        name: `${size}`,
        mimeType: "text/plain",
        buffer: Buffer.alloc(size),
      }));
      await page.getByLabel("Upload", { exact: true }).last().setInputFiles(files);
      await page.getByText("The bucket has no room").nth(1).waitFor();
      await page.getByRole("link", { name }).click();
      await press("Share");
      for (const [ttl, seconds] of Object.entries({ "7d": "604800", "10m": "600" })) {
        await page.getByLabel("Valid for").selectOption(ttl);
        expect(await page.getByRole("link", { name: "Open link" }).count()).toBe(0);
        await press("Create link");
        const url = new URL((await page.getByRole("link", { name: "Open link" }).getAttribute("href")) ?? "");
        expect([url.origin, url.searchParams.get("X-Amz-Expires")]).toEqual([s3.gateway.endpoint, seconds]);
        expect(await (await fetch(url)).text()).toBe("meow");
      }
      await expectUsable();

      await s3.send("PUT", "/empty");
      await page.getByRole("link", { name: "Buckets" }).click();
      await page.getByRole("row", { name: /^photos 1 4 B 0 B 0 B 1\.2 MiB Private On / }).waitFor();
      await page.getByRole("link", { name: "empty", exact: true }).click();
      await press("Delete empty");
      await press("Delete permanently");
      await page.getByText("The bucket empty is deleted.").waitFor();
      expect((await s3.send("HEAD", "/empty")).status).toBe(404);
    },
  );

  test.if(LONG)("offers no limits for the keys of an open cluster, shows a secret once, and revokes the key", async () => {
    await using one = await signedIn(false, "keys", { width: 390, colours: "dark" });
    const { s3, page, press, expectUsable, createKey } = one;
    await s3.send("PUT", "/photos");
    await press("New key");
    await page.getByText("may read, change and delete the objects of all buckets").waitFor();
    expect(await page.locator("main select").count()).toBe(0);
    const { secretKey, statusOf } = await createKey("camera");
    await expectUsable();
    await until(async () => (await statusOf("PUT", "photos")) === 200, "the gateway knows the key");
    await press("Done");
    const listed = await (await page.request.get(new URL("/api/keys", page.url()).href)).text();
    expect(listed).toContain("camera");
    for (const secret of [secretKey, s3.gateway.secretKey]) expect(listed + (await page.content())).not.toContain(secret);
    await press("Revoke camera");
    await expectUsable();
    await press("Revoke permanently");
    await until(async () => (await statusOf("GET", "photos")) === 403, "the gateway refuses the key");
  });

  test.if(LONG)("limits the keys of a secure cluster, and does nothing more once its own key is revoked", async () => {
    await using one = await signedIn(true, "", {});
    const { s3, page, press, expectUsable, createKey } = one;
    for (const path of ["/photos/a", "/other/a"]) await s3.client.put(path, Buffer.from("a"));
    await page.getByRole("link", { name: "S3 keys" }).click();
    await press("New key");
    await page.getByLabel("Bucket").selectOption("photos");
    await page.getByLabel("Expires after").selectOption("30d");
    await expectUsable();
    const { statusOf } = await createKey("anna");
    await page.getByText(/^Reads photos\. Expires /).waitFor();
    await until(async () => (await statusOf("GET", "photos")) === 200, "the gateway knows the key");
    expect([await statusOf("PUT", "photos"), await statusOf("GET", "other")]).toEqual([403, 403]);
    const revocable = (name: string) => page.getByRole("button", { name: `Revoke ${name}` }).count();
    expect([await revocable("anna"), await revocable("the root key")]).toEqual([1, 0]);

    await press("Done");
    await press("New key");
    // Once its own poll is refused, the page shows nothing but the reason, so that poll must wait for the dialog.
    await page.route(/api\/(session|status)/, (route) => route.abort());
    await page.getByText("The data shown is from").waitFor();
    await new S3Keys(s3.client, runtime).revoke("s3-of-up");
    await page.getByLabel("Name").fill("late");
    await press("Create");
    await page.getByRole("alert").getByText("has been revoked").waitFor();
    await page.unroute(/api\/(session|status)/);
    await page.getByRole("heading", { name: "has been revoked" }).waitFor();
    const content = new URL("/api/content?path=/photos/a", page.url()).href;
    await until(async () => (await page.request.get(content)).status() === 401, "the page gives no files either");
  });
});
