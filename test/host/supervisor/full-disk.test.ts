/** What the first start with an added disk writes to the old, full disk, and what it says about the new one. */
import { expect, test } from "bun:test";
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { RESERVE_FILE } from "../../../src/adapters/storage/files/reserve.ts";
import { readAdminToken, writeAdminToken } from "../../../src/adapters/storage/files/server-keys.ts";
import { MIB } from "../../../src/core/limits.ts";
import { formatAddedDisks } from "../../../src/host/supervisor/machines/added-disks.ts";
import { visitDirectory } from "../../../src/host/supervisor/machines/directories.ts";
import { readMachineRecord } from "../../../src/host/supervisor/machines/machine-record.ts";
import { onSmallDisk } from "../../support/small-disk.ts";

const RECORD = {
  revision: 1,
  clusterId: "c",
  name: "node1",
  token: "t",
  machineKey: "k",
  slots: {},
  copies: 1,
  isFounding: false,
};

test("the machine's record and a server's secrets are stored on a disk without a free byte", () =>
  onSmallDisk(4 * MIB, async ({ path }) => {
    const server = { path: join(path, "dn1"), key: undefined };
    const fill = () => expect(() => appendFileSync(join(path, ".other"), Buffer.alloc(4 * MIB))).toThrow("ENOSPC");
    mkdirSync(server.path);
    writeFileSync(join(server.path, RESERVE_FILE), Buffer.alloc(2 * MIB));
    fill();
    const { failure, writeFailure } = visitDirectory({ path, keyFiles: undefined, record: RECORD, evenIfEmpty: true });
    expect(failure ?? writeFailure).toBeUndefined();
    expect(readMachineRecord(path, undefined)).toEqual(RECORD);
    fill();
    writeAdminToken(server, "token");
    expect(readAdminToken(server)).toBe("token");
  }));

test.each([
  [1, 1, 2, 1, "for copies, not for room"],
  [1, 2, 3, 1, "qdfs quorum set majority,n=2"],
  [5, 1, 3, 1, "for more copies first, and only then for room"],
  [1, 1, 1, 1, "the loss of any one disk then loses the store"],
  [1, 3, 3, 1, "for room: every file keeps 3 copies"],
  [1, 3, 3, 3, "the smallest machine limits the capacity"],
])(
  "%i added disks, from %i to %i copies on %i machines: the start says %p",
  (count, copiesBefore, copiesAfter, machines, text) => {
    expect(formatAddedDisks({ count, copiesBefore, copiesAfter, machines })).toContain(text);
  },
);
