/** test/monitoring/minio-alerts.test.ts checks the same figures with real disks, MinIO and Prometheus. */
import { expect, test } from "bun:test";
import { FREE_BYTES_MIN, MIB } from "../../../src/core/limits.ts";
import { Standing } from "../../../src/core/wire/generated/messages.ts";
import { figuresOf } from "../../../src/frontends/s3/cluster-figures.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";

const GIB = 1024 * MIB;
const { map: BASE } = new MemoryCluster();

/** Three DataNodes with three copies. Each disk has 100 GiB, of which 10 can be written, and other programs use most. */
function figures({ up = [1, 2, 3], hosts = "abc", devices = "123", capacity = 100, canList = true, last = {}, ...more } = {}) {
  const nodes = BASE.nodes.map((node, at) => ({ ...node, grpc: `${hosts[at]}:1`, hostId: hosts[at], ...(at === 2 && last) }));
  const textOf = (device: string): string =>
    `qdfs_stored_bytes ${GIB}\nqdfs_free_bytes ${(more.free?.[device] ?? 10) * GIB + FREE_BYTES_MIN}\nqdfs_capacity_bytes ${capacity * GIB}\n` +
    (device ? `qdfs_file_system_used_bytes{device="${device}"} ${90 * GIB - FREE_BYTES_MIN}\n` : "");
  const metrics = new Map(up.map((number) => [`dn-${number}`, textOf(devices[number - 1])]));
  if (canList) metrics.set("sn-1", "");
  const map = { ...BASE, nodes, members: [{ number: 1, address: "a:2" }], storage: more.storage };
  return figuresOf({ map, answering: new Set(up), metrics }, more.machine);
}

const space = (total: number, free: number) => ({ totalBytes: total * GIB, freeBytes: free * GIB });

test.each([
  ["a whole cluster", {}, { isHealthy: true, nodes: { online: 3, offline: 0 }, raw: space(300, 30), usable: space(100, 10) }],
  ["a failed machine", { up: [1, 2] }, { isHealthy: true, nodes: { offline: 1 }, drives: { offline: 1 }, raw: space(200, 20) }],
  ["a failed disk", { up: [1, 2], hosts: "abb" }, { nodes: { online: 2, offline: 0 }, drives: { online: 2, offline: 1 } }],
  [
    "the gateway's only disk failing",
    { up: [1, 2], machine: "c" },
    { nodes: { offline: 0 }, ownDrives: { offline: 1, total: 1 } },
  ],
  ["a lost quorum", { up: [1] }, { isHealthy: false, isReadable: false, drives: { offline: 2 }, raw: space(100, 10) }],
  ["a lost SuperNode", { canList: false }, { isHealthy: false, drives: { offline: 0 }, usable: space(100, 10) }],
  ["no answer at all", { up: [], canList: false }, { isHealthy: false, nodes: { offline: 3 }, usable: space(0, 0) }],
  ["too few disks with room", { up: [1, 3], last: { full: true } }, { isHealthy: false, isReadable: true }],
  ["a disk whose data was rebuilt", { up: [1, 2], last: { standing: Standing.REPLACED } }, { drives: { offline: 1 } }],
  ["a disk that was given up", { up: [1, 2], last: { standing: Standing.DEAD } }, { drives: { offline: 0, total: 2 } }],
  ["a shared file system", { hosts: "aab", devices: "111" }, { raw: space(200, 20) }],
  ["DataNodes that name no file system", { devices: "" }, { raw: space(300, 30) }],
  ["a limited capacity", { capacity: 4 }, { usable: space(4, 3) }],
  ["two small disks", { free: { 1: 1, 2: 1 } }, { raw: space(282, 12), usable: space(91, 1) }],
  ["an erasure code", { storage: { k: 2, m: 1 } }, { usable: space(200, 20) }],
])("MinIO's figures describe %s", (_, state, expected) => {
  expect(figures(state)).toMatchObject(expected);
});
