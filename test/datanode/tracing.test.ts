import { expect, spyOn, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { batchCodec } from "../../src/core/wire/codec.ts";
import { messageTypes } from "../../src/tools/protos.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const batches = messageTypes().find(({ name }) => name === "Batch");

test("while nothing is traced, no request between clients and replicas has a byte for it", async () => {
  await warmUpChecksums(2);
  const encode = spyOn(batchCodec, "encode");
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  await cluster.until(client.put("/a", new Uint8Array(10)));
  await cluster.until(client.put("/large", new Uint8Array(10_000)));
  await cluster.until(client.read("/a"));
  const sent = encode.mock.results.map(({ value }) => value as Buffer);
  const requests = sent.flatMap((batch) => batches?.decode(batch).toJSON().requests ?? []);
  encode.mockRestore();
  const kinds = ["mutate", "accept", "read", "confirm"];
  expect(kinds.filter((kind) => !requests.some((request: object) => kind in request))).toEqual([]);
  expect(requests.filter((request: object) => "trace" in request)).toEqual([]);
});
