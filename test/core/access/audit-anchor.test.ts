/** The hash of the SuperNode's log in a place that its operators cannot change. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { DiskAuditFiles } from "../../../src/adapters/storage/files/audit-files.ts";
import { senderTo } from "../../../src/adapters/transport/anchor-sender.ts";
import { AuditAnchor } from "../../../src/core/access/audit-anchor.ts";
import { Anchors } from "../../../src/core/access/audit-chain.ts";
import { AuditLog } from "../../../src/core/access/audit-log.ts";
import { until } from "../../support/patience.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const SERVER = "sn-1";

function anchorsIn(text: string): ReadonlyMap<number, string> {
  const anchors = new Anchors();
  for (const line of text.split("\n")) anchors.take(line);
  return anchors.of(SERVER);
}

test("the last hash of the log arrives in a file or at a URL, every minute and at the end", async () => {
  let posted = "";
  let status = 500;
  using server = Bun.serve({
    port: 0,
    fetch: async (request) => {
      if (status === 200) posted += await request.text();
      return new Response(null, { status });
    },
  });
  const file = join(newDir(), "anchors");
  for (const place of [file, server.url.href]) {
    const runtime = new FakeRuntime();
    const log = new AuditLog({ runtime, files: DiskAuditFiles.open(newDir(), 2 ** 20), server: SERVER, reads: false });
    const anchor = new AuditAnchor(runtime, SERVER, log, senderTo(place));
    runtime.advance(2_000);
    await until(() => log.sealed.batch === 1);
    runtime.advance(60_000);
    if (place !== file) {
      await until(() => anchor.trouble !== "");
      expect(anchor.trouble).toBe("the hash of the audit log could not be sent (--audit-anchor): the answer was 500");
      status = 200;
    }
    log.anchor("dn-1", { batch: 7, hash: "0".repeat(64) });
    await log.close();
    await anchor.stop();
    expect(anchor.trouble).toBe("");
    const arrived = anchorsIn(place === file ? readFileSync(file, "utf8") : posted);
    expect(arrived.get(log.sealed.batch)).toBe(log.sealed.hash);
  }
});

test.each([301, 302, 303, 307, 308])("a hash that is redirected with %d has not arrived", async (status) => {
  using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) => (url.endsWith("/login") ? new Response("Sign in") : Response.redirect("/login", status)),
  });
  await expect(senderTo(server.url.href)("line")).rejects.toThrow(`the answer was ${status}`);
});
