/** How many files `qdfs doctor` checks at once. */
import { expect, test } from "bun:test";
import { fileHealth } from "../../src/client/admin/file-health.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { KIB, MIB } from "../../src/core/limits.ts";
import { headCodec } from "../../src/core/wire/codec.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { someBytes } from "./fakes.ts";

const FILES = 8;

test.each([
  { sizeBytes: MIB, paddingBytes: 0, reads: FILES, confirms: FILES },
  { sizeBytes: MIB, paddingBytes: 100 * KIB, reads: FILES, confirms: 2 },
  { sizeBytes: 80_000 * MIB, paddingBytes: 0, reads: 1, confirms: 1 },
])("doctor reads $reads heads and checks the chunks of $confirms files at once, by their sizes", async (row) => {
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1 });
  await cluster.until((await cluster.client()).put("/model", someBytes(2_000, 1)));
  const { map, runtime } = cluster;
  const { ballot, head } = cluster.member(1).store.register("/model");
  const padded = headCodec.encode({ ...headCodec.decode(head), leftOut: "x".repeat(row.paddingBytes) });
  const running = { reads: 0, confirms: 0 };
  const most = { ...running };
  const answering = (kind: keyof typeof running, answer: object) => async () => {
    most[kind] = Math.max(most[kind], ++running[kind]);
    await sleep(runtime.timers, 1);
    running[kind] -= 1;
    return answer;
  };
  const session = () => ({ call: answering("confirms", { confirmed: { missing: [] } }) });
  const peers = { call: answering("reads", { held: { ballot, head: padded } }), session };
  const ports = { runtime, peers, holder: { map, configurationOf: () => map.partitions[0] } };
  const listing = Array.from({ length: FILES }, (_, index) => ({ path: `/${index}`, sizeBytes: row.sizeBytes }));
  expect(await cluster.until(fileHealth(ports, listing, FILES, new Set([1])))).toMatchObject({ checked: FILES, thin: [] });
  expect(most).toEqual({ reads: row.reads, confirms: row.confirms });
});
