/** What the page says about files. */

import { expect, test } from "bun:test";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { remove } from "../../../src/frontends/console/files/file-changes.ts";
import { versions } from "../../../src/frontends/console/files/files.ts";
import { decodedText } from "../../../src/frontends/console/page/files/decoded-text.ts";
import { checkOverwrite } from "../../../src/frontends/console/requests/deletion-rules.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";

test("a version has the time when it was written, whatever the time of the file that was stored", async () => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  const beganMs = cluster.runtime.clock.wallMs();
  await cluster.until(client.put("/old.txt", Buffer.from("1"), { modifiedAtMs: 1_000 }));
  const [version] = await cluster.until(versions(client, "/old.txt"));
  expect(version).toMatchObject({ version: 1 });
  expect(version?.writtenAtMs).toBeGreaterThanOrEqual(beganMs);
});

test.each([
  ["a bucket with a trash", 3, undefined, false],
  ["a bucket without a trash", 3, true, true],
  ["a cluster that keeps no versions", 0, undefined, true],
])(
  "in %s, the page knows before and after a deletion whether it is permanent",
  async (_, keepVersions, hasNoTrash, isPermanent) => {
    const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, keepVersions });
    const client = await cluster.client();
    const request = { client, buckets: new Buckets(client, cluster.runtime), runtime: cluster.runtime, by: "anna" };
    await cluster.until(request.buckets.create("cache", "anna"));
    await cluster.until(request.buckets.changeEverywhere("cache", () => ({ hasNoTrash }), "anna"));
    expect(await cluster.until(checkOverwrite(request, "/cache/a"))).toEqual({ version: 0, isLostForGood: false });
    await cluster.until(client.put("/cache/a", Buffer.from("1")));
    expect(await cluster.until(checkOverwrite(request, "/cache/a"))).toEqual({ version: 1, isLostForGood: isPermanent });
    if (isPermanent) await expect(cluster.until(remove(request, "/cache/a", true))).rejects.toThrow("a was not deleted");
    expect(await cluster.until(remove(request, "/cache/a", !isPermanent))).toMatchObject({ isInTrash: !isPermanent });
  },
);

test.each([
  ["UTF-8", Buffer.from("Grüße \ufffd"), false, "Grüße \ufffd"],
  ["UTF-8 that is cut within a character", Buffer.from("café").subarray(0, -1), true, "caf"],
  ["Latin-1", Buffer.from("Grüße\r\n", "latin1"), false, "Grüße\r\n"],
  ["Latin-1 whose only accent is its last byte", Buffer.from("café", "latin1"), false, "café"],
  ["UTF-16", Buffer.from("\ufeffGrüße", "utf16le"), false, "Grüße"],
  ["a compressed file", Buffer.from([0x1f, 0x8b, 0x08, 0xe9, 0x41]), false, undefined],
  ["zeros", Buffer.alloc(4), false, undefined],
])("a preview shows text, and nothing else: %s", (_, bytes, isCut, text) => {
  expect(decodedText(bytes, isCut)?.text).toBe(text);
});
