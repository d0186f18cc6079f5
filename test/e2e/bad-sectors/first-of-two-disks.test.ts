/** After a reboot, the only voter of two disks waits some seconds for the damaged DataNode beside it. The owner does not wait. */
import { expect, test } from "bun:test";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readIdentity } from "../../../src/adapters/storage/files/identity.ts";
import { RECOVERY_WITHOUT_SPARE } from "../../../src/core/doctor/disk-advice.ts";
import { WITH_FEW_PARTITIONS } from "../../support/few-partitions.ts";
import { scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { KnownStore } from "./store.ts";

test.if(LONG).each([
  ["the whole disk", ""],
  ["only the DataNode's directory", "dn1"],
])("`qdfs replace` works after an early stop, when %s was emptied", async (_, emptied) => {
  using dir = scratch();
  await using store = new KnownStore(dir.path, 2, WITH_FEW_PARTITIONS);
  await store.create();
  await store.reset();
  const name = `dn-${readIdentity(join(store.disks[0], "dn1")).node}`;
  writeFileSync(join(store.disks[0], "dn1", "node.db"), Buffer.alloc(4_096), { flag: "r+" });
  expect(await store.start()).toBeUndefined();
  const { text } = await store.run("doctor");
  expect(text).toContain(`qdfs replace ${name}`);
  // The alternative for an owner without a spare disk has the flag --accept-loss, but loses nothing, and says so.
  expect(text).toContain(RECOVERY_WITHOUT_SPARE);
  expect(text.replace(RECOVERY_WITHOUT_SPARE, "")).not.toMatch(/--recover-from|--accept-loss|cannot be read/);
  await store.stop();

  rmSync(join(store.disks[0], emptied), { recursive: true });
  mkdirSync(join(store.disks[0], emptied));
  expect(await store.start()).toBeUndefined();
  await store.ok("replace", name);
  await until(async () => (await store.run("doctor")).exit === 0, "the store is healthy");
  expect(await store.changed()).toEqual([]);
  await store.expectCompleteListing();
  expect(await store.workingRevokedKeys()).toEqual([]);
  await store.expectWritable();
});
