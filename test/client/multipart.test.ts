import { expect, test } from "bun:test";
import { checksumOf, warmUpChecksums } from "../../src/core/base/checksum.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";

test("only a part without an ETag gets a checksum of its own, and both kinds make up a file", async () => {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 3 });
  const client = await cluster.client();
  const { uploads } = client;
  const [first, second] = [new Uint8Array(10_000).fill(1), new Uint8Array(10_000).fill(2)];
  const upload = await cluster.until(uploads.begin("/f", {}, ""));
  const parts = [
    await cluster.until(uploads.put(upload, 1, first, { hasEtag: true, headers: () => ({ etag: "one" }) })),
    await cluster.until(uploads.put(upload, 2, second, { headers: () => ({}) })),
  ];
  expect(parts.map(({ version }) => version.checksum)).toEqual(["", checksumOf(second)]);
  await cluster.until(uploads.complete(upload, parts, {}, {}));
  expect((await cluster.until(client.read("/f"))).bytes).toEqual(new Uint8Array([...first, ...second]));
});
