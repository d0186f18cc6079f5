/** Direct shards whose parity is checked before the acknowledgement (P68), with four DataNodes as real processes. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { readdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import type { Client } from "../../../src/client/client.ts";
import { connect } from "../../../src/client/connect.ts";
import * as reedSolomon from "../../../src/core/erasure/reed-solomon.ts";
import { MIB } from "../../../src/core/limits.ts";
import { isShardName } from "../../../src/core/wire/stripe.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { bytesOf, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

const NODES = [1, 2, 3, 4];
const written = new Map<string, Buffer>();
let cluster: LocalCluster;
let client: Client;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 4, superFlags: ["--expect", "4"] });
  await cluster.ok(["storage", "set", "2+2", "--direct-shards", "--accept-risk", "--drop-copies-after", "0", "--until-done"]);
  // As in a gateway on the DataNodes' machine, the shards travel through shared memory.
  client = await connect({ addresses: [cluster.address], cacheDir: null, isLocal: () => true });
});
afterAll(async () => {
  await client?.close();
  await cluster?.stop();
});

function filesOf(numbers: readonly number[]): string[] {
  return numbers
    .flatMap((number) => readdirSync(join(cluster.dir, `dn${number}`, "chunks"), { recursive: true, withFileTypes: true }))
    .flatMap((entry) => (entry.isFile() && !entry.parentPath.includes("incoming") ? [join(entry.parentPath, entry.name)] : []));
}
const shardsOf = (numbers = NODES) => filesOf(numbers).filter((file) => isShardName(basename(file)));
const copies = () => filesOf(NODES).length - shardsOf().length;

async function put(sizeBytes: number): Promise<void> {
  const [path, bytes] = [`/f${written.size}`, bytesOf(sizeBytes, written.size + 1)];
  await client.put(path, bytes);
  written.set(path, bytes);
}

async function expectEveryByte(): Promise<void> {
  for (const [path, bytes] of written) expect(bytes.equals((await client.read(path)).bytes)).toBe(true);
}

test("after direct puts, the shards of any two disks can be removed, and are rebuilt", async () => {
  for (const sizeBytes of [MIB, 5 * MIB + 1]) await put(sizeBytes);
  const shards = shardsOf().sort();
  expect([shards.length, copies()]).toEqual([3 * 4, 0]);
  const pairs = NODES.flatMap((first) => NODES.slice(first).map((second) => [first, second]));
  for (const pair of LONG ? pairs : pairs.slice(0, 1)) {
    for (const file of shardsOf(pair)) rmSync(file);
    await expectEveryByte();
    for (const path of written.keys()) await cluster.ok(["repair", path]);
    await until(() => Bun.deepEquals(shardsOf().sort(), shards), `the shards of disks ${pair} are rebuilt`);
  }
  await cluster.ok(["scrub"]);
  expect(copies()).toBe(0);
});

test("a writer that flips one bit of parity notices it, and its file is stored as copies", async () => {
  const { encodeParity } = reedSolomon;
  using fault = spyOn(reedSolomon, "encodeParity").mockImplementation((data, parity) => {
    encodeParity(data, parity);
    parity[1][123_456] ^= 16;
  });
  await put(2 * MIB);
  expect(fault).toHaveBeenCalledTimes(1);
  expect(copies()).toBeGreaterThanOrEqual(2);
  await expectEveryByte();
});
