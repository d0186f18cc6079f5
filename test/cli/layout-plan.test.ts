/** The plan of `qdfs server` with a list. e2e/machines/layouts.test.ts runs such stores. */
import { expect, test } from "bun:test";
import { planLayout } from "../../src/cli/machines/layout-plan.ts";
import { minioSettingsOf } from "../../src/cli/serve/minio-settings.ts";
import { memoryBytesMin } from "../../src/core/base/memory/memory-budget.ts";
import { formatCode } from "../../src/core/cluster/capacity/storage.ts";
import { validateStorage } from "../../src/core/cluster/capacity/storage-plan.ts";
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
  const usual = { quorum: `majority,n=${Math.min(3, disks)}`, gateways: { count: 8, isChosen: false }, budgetBytes: mib * MIB };
  return planLayout({ list, own: list[0], directories, hasQuorumFlag: "quorum" in facts, ...usual, ...facts });
}

const FIVE = "majority,n=5";

test.each([
  ["nothing is asked", { disks: 12 }, "n=3 copies", ""],
  ["EC:4 is asked on eight disks", { parity: 4 }, "n=5 4+4", ""],
  ["EC:4 is asked on twelve disks", { parity: 4, disks: 12 }, "n=5 8+4", ""],
  ["MinIO would make two sets", { parity: 4, disks: 24 }, "n=5 8+4", ""],
  ["MinIO could make no sets", { parity: 4, disks: 17 }, "n=5 12+4", ""],
  ["EC:3 is asked", { parity: 3, disks: 6 }, "n=4 3+3", ""],
  ["EC:8 is asked", { parity: 8, disks: 16 }, "n=5 12+4", "qdfs allows only 4"],
  ["there are too few disks", { parity: 4, disks: 4 }, "n=3 copies", "needs 6 disks"],
  ["directories share file systems", { parity: 4, fileSystems: 2 }, "n=3 copies", "only 2 file systems"],
  ["there are several machines", { parity: 4, hosts: "http://n{1...3}" }, "n=3 copies", "several machines"],
  ["--quorum asks for less", { parity: 4, quorum: "majority,n=3" }, "n=3 6+2", "allow only 2"],
  ["--quorum asks for more", { parity: 3, quorum: FIVE }, "n=5 copies", ""],
  ["--storage asks for copies", { parity: 4, storage: { k: 0, m: 0 } }, "n=3 copies", "allow only 2"],
  ["the store exists", { parity: 4, used: 8 }, "n=3 copies", ""],
  ["the store grows", { parity: 4, used: 1 }, "n=3 copies", ""],
  ["the first start was interrupted", { parity: 4, used: 3, stored: { isFounding: true } }, "n=5 4+4", ""],
  ["five SuperNodes do not fit", { parity: 4, mib: 800 }, "n=5 4+4", "--supernodes 5 and a --memory of at least 848MiB"],
])("the quorum and the code when %s", (_, facts, layout, warning) => {
  const { quorum, code, warnings } = plan(facts);
  expect(`${quorum} ${formatCode(code)}`).toBe(`majority,${layout}`);
  expect(warnings).toEqual(warning ? [expect.stringContaining(warning)] : []);
});

test.each([
  ["a new store", {}, 3],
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
  ["one of several machines", { hosts: "http://n{1...3}" }, 1],
])("the number of SuperNodes of %s", (_, facts, count) => {
  expect(plan(facts).processes.supernode).toBe(count);
});

test.each([
  [{ disks: 10, mib: 1024 }, 3, 1],
  [{ disks: 24, mib: 2048 }, 3, 1],
  [{ disks: 12, mib: 2048 }, 3, 4],
  [{ disks: 12 }, 3, 8],
  [{ disks: 10, mib: 1024, gateways: { count: 2, isChosen: true } }, 1, 2],
])("%j gets %d SuperNodes and %d gateways", (facts, supernode, gateway) => {
  expect(plan(facts).processes).toMatchObject({ supernode, gateway });
});

test("every plan fits its disks, and any budget in which the store can start at all", () => {
  for (let disks = 2; disks <= 40; disks++)
    for (const parity of [undefined, 3, 4, 8, 99])
      for (const spareMib of [0, 79, 80, 160, 400, 1000]) {
        const mib = memoryBytesMin({ gateway: 1, datanode: disks, supernode: 1 }) / MIB + spareMib;
        const { processes, code = { k: 0, m: 0 } } = plan({ disks, parity, mib });
        validateStorage(code);
        expect(code.k + code.m).toBeLessThanOrEqual(disks);
        expect(memoryBytesMin(processes)).toBeLessThanOrEqual(mib * MIB);
      }
});

test.each([
  ["EC:4", 4],
  ['"EC:3"', 3],
  ["EC:2", undefined],
  ["four", undefined],
])("the storage class %s is applied, or reported as having no effect", (value, parity) => {
  const settings = minioSettingsOf({ MINIO_STORAGE_CLASS_STANDARD: value });
  expect(settings.parity).toBe(parity);
  expect(settings.notices).toHaveLength(parity ? 0 : 1);
});
