/** The plan of `qdfs server` with a list. e2e/machines/layouts.test.ts runs such stores. */
import { expect, test } from "bun:test";
import { planLayout } from "../../src/cli/machines/layout-plan.ts";
import { clusterShapeOf } from "../../src/cli/machines/machine-flags.ts";
import { minioSettingsOf } from "../../src/cli/serve/minio-settings.ts";
import { memoryBytesMin } from "../../src/core/base/memory/memory-budget.ts";
import { MIB } from "../../src/core/limits.ts";
import { parseMachineList } from "../../src/host/supervisor/machines/machine-list.ts";

/** The first `used` disks have data. Unless that is a single directory, they also have a record, with the fields of `stored`. */
function plan({ disks = 8, fileSystems = disks, used = 0, stored = {}, mib = 8192, hosts = "", ...facts }) {
  const list = parseMachineList([`${hosts}/d{1...${disks}}`]);
  const paths = list[0].directories;
  const slots = Object.fromEntries(paths.slice(0, used).map((path, slot) => [`${path}/dn1`, slot]));
  const directories = paths.map((path, index) => ({
    path,
    device: index % fileSystems,
    record: index < used && used > 1 ? { slots, copies: Math.min(3, used), isFounding: false, ...stored } : undefined,
    superNode: {},
    dataNodes: [{ place: `${path}/dn1`, identity: index < used ? { clusterId: "c" } : undefined }],
  }));
  const { quorum, grownQuorum } = clusterShapeOf({ port: "7000", quorum: facts.quorum }, list);
  const usual = { gateways: { count: 8, isChosen: false }, budgetBytes: mib * MIB };
  return planLayout({ list, own: list[0], directories, ...usual, ...facts, quorum, grownQuorum });
}

const FIVE = "majority,n=5";

test.each([
  ["nothing is asked", { disks: 6 }, "5 3 3", ""],
  ["nothing is asked on eight disks", {}, "7 4 4", ""],
  ["nothing is asked on twelve disks", { disks: 12 }, "9 5 5", ""],
  ["EC:2 is asked on twelve disks", { parity: 2, disks: 12 }, "5 3 3", ""],
  ["EC:1 is asked", { parity: 1 }, "3 2 2", ""],
  ["EC:4 is asked on eight disks", { parity: 4 }, "8 5 4", ""],
  ["EC:4 is asked on twelve disks", { parity: 4, disks: 12 }, "9 5 5", ""],
  ["EC:3 is asked", { parity: 3, disks: 6 }, "6 4 3", ""],
  ["EC:8 is asked", { parity: 8, disks: 16 }, "9 5 5", "qdfs allows only 4"],
  ["there are too few disks", { parity: 4, disks: 4 }, "4 3 2", "needs 6 disks"],
  ["directories share file systems", { parity: 4, fileSystems: 2 }, "3 2 2", "only 2 file systems"],
  ["there are several machines", { parity: 4, disks: 4, hosts: "http://n{1...3}" }, "9 5 5", ""],
  ["there are two machines", { parity: 4, hosts: "http://n{1...2}" }, "3 2 2", "two machines"],
  ["--quorum asks for less", { parity: 4, quorum: "majority,n=3" }, "3 2 2", "allow only 1"],
  ["--storage asks for copies", { parity: 4, storage: { k: 0, m: 0 } }, "3 2 2", "allow only 1"],
  ["--storage is given alone", { storage: { k: 5, m: 3 } }, "7 4 4", ""],
  ["the first start was interrupted", { parity: 4, used: 3, stored: { isFounding: true } }, "8 5 4", ""],
  ["five SuperNodes do not fit", { parity: 4, mib: 800 }, "8 5 4", "--supernodes 5 and a --memory of at least 848MiB"],
])("the quorum when %s", (_, facts, layout, warning) => {
  const { quorum, warnings } = plan(facts);
  expect([quorum.n, quorum.w, quorum.r].join(" ")).toBe(layout);
  expect(warnings).toEqual(warning ? [expect.stringContaining(warning)] : []);
});

test.each([
  ["a new store", {}, 5],
  ["a new store on four disks", { disks: 4 }, 3],
  ["a new store on one file system", { fileSystems: 1 }, 3],
  ["a new store on two disks", { disks: 2 }, 2],
  ["a new store with one copy", { quorum: "majority,n=1" }, 1],
  ["a new store with five copies", { quorum: FIVE }, 5],
  ["a new store with EC:4", { parity: 4 }, 5],
  ["a new store with memory for three", { parity: 4, mib: 800 }, 3],
  ["a new store with little memory", { disks: 4, mib: 440 }, 1],
  ["a new store that asks for one", { parity: 4, superNodes: 1 }, 1],
  ["an existing store", { used: 8 }, 1],
  ["an existing store with five copies", { used: 8, quorum: FIVE, stored: { superNodes: 3, hasDefaultSuperNodes: true } }, 3],
  ["an existing store that asks for more", { used: 8, superNodes: 5 }, 5],
  ["a store that restarts after a recovery", { used: 8, stored: { copies: 1 } }, 1],
  ["a single directory that gets copies", { used: 1 }, 3],
  ["a single directory that gets room", { used: 1, quorum: "majority,n=1" }, 1],
  ["two disks that get a third copy", { used: 2 }, 3],
  ["two disks that get five copies", { used: 2, quorum: FIVE, stored: { superNodes: 3, hasDefaultSuperNodes: true } }, 5],
  ["a growing store that has chosen one", { used: 2, stored: { superNodes: 1 } }, 1],
  ["a growing store with little memory", { used: 2, mib: 700, stored: { superNodes: 3, hasDefaultSuperNodes: true } }, 3],
  ["three disks that get room", { used: 3 }, 1],
  ["the first of three machines", { hosts: "http://n{1...3}" }, 2],
  ["the first of three machines with little memory", { hosts: "http://n{1...3}", mib: 700 }, 1],
  ["one of five machines", { hosts: "http://n{1...5}" }, 1],
])("the number of SuperNodes of %s", (_, facts, count) => {
  expect(plan(facts).processes.supernode).toBe(count);
});

test.each([
  [{ disks: 10, mib: 960 }, 3, 1],
  [{ disks: 24, mib: 2048 }, 5, 1],
  [{ disks: 12, mib: 2048 }, 5, 4],
  [{ disks: 12 }, 5, 8],
  [{ disks: 10, mib: 1024, gateways: { count: 2, isChosen: true } }, 1, 2],
])("%j gets %d SuperNodes and %d gateways", (facts, supernode, gateway) => {
  expect(plan(facts).processes).toMatchObject({ supernode, gateway });
});

test("every plan fits its disks, and any budget in which the store can start at all", () => {
  for (let disks = 2; disks <= 40; disks++)
    for (const parity of [undefined, 3, 4, 8, 99])
      for (const spareMib of [0, 79, 80, 160, 400, 1000]) {
        const mib = memoryBytesMin({ gateway: 1, datanode: disks, supernode: 1 }) / MIB + spareMib;
        const { processes, quorum, superNodesWithMemory } = plan({ disks, parity, mib });
        expect(quorum.n).toBeLessThanOrEqual(disks);
        expect(memoryBytesMin({ ...processes, supernode: superNodesWithMemory })).toBeLessThanOrEqual(mib * MIB);
      }
});

test.each([
  ["EC:4", 4],
  ['"EC:3"', 3],
  ["EC:2", 2],
  ["EC:0", undefined],
  ["four", undefined],
])("the storage class %s is applied, or reported as having no effect", (value, parity) => {
  const settings = minioSettingsOf({ MINIO_STORAGE_CLASS_STANDARD: value });
  expect(settings.parity).toBe(parity);
  expect(settings.notices).toHaveLength(parity ? 0 : 1);
});
