/** What a salvage does with the values of `meta` and `erasures`. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { SqliteNodeStore } from "../../../../src/adapters/storage/datanode/node-store.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { ballotOf, writes } from "../../conformance/node-writes.ts";
import { ONLY_DISK, openDisk, putOf, salvaged } from "./stores.ts";

const temporary = temporaryDirs();

test.each([false, true])("a salvage keeps only the values that match their checksums (flipped: %p)", async (isFlipped) => {
  const disk = openDisk(temporary());
  const path = disk.file("node.db");
  const before = SqliteNodeStore.open(path, disk.identity.diskId);
  disk.joinCluster(ONLY_DISK.clusterId, 1);
  const erasures = [{ partition: 3, floor: ballotOf(0x51525354), forgotten: 7 }];
  await before.commit(writes({ accepts: [putOf("/b/a", 1, 9)], map: ONLY_DISK, erasures }));
  before.addIncarnation("0123456789abcdef", 1);
  before.close();
  const bytes = readFileSync(path);
  if (isFlipped) for (const at of [bytes.indexOf("QRST"), bytes.indexOf("runs0123") + 4]) bytes[at] ^= 1;
  writeFileSync(path, bytes);
  expect(await salvaged(disk)).toMatchObject({ changed: true, named: [] });
  const after = SqliteNodeStore.open(path, disk.identity.diskId);
  expect([after.erasures().size, after.diskState.incarnations.length]).toEqual(isFlipped ? [0, 0] : [1, 1]);
  after.close();
  disk.close();
});
