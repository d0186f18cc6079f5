/**
 * Tests the suggested commands that add, empty, replace or remove a disk (src/core/doctor/disk-advice.ts).
 *
 * These commands are run as the doctor prints them, though not for every finding that suggests them:
 *   qdfs server DIR|LIST NEW_DIR… [--quorum], qdfs up --nodes, qdfs datanode       here
 *   qdfs drain [--cancel], qdfs remove [--dead], qdfs quorum set, qdfs weights     here
 *   qdfs replace NODE|MACHINE                          ../cluster/replacement.test.ts, ../bad-year/follow-the-doctor.test.ts
 *   qdfs replace --accept-loss, qdfs retire --dead     ../machines/machines-exits.test.ts
 *   qdfs recover --accept-loss                         ../machines/machines-exits.test.ts, ../machines/failed-disk-advice.test.ts
 *
 * These are run, but not in answer to a finding:
 *   qdfs quorum set majority,n=1                       ../machines/machines-full.test.ts
 *   qdfs server URLS                                   ../machines/machines-growth.test.ts
 *   qdfs retire                                        ../machines/machines-exits.test.ts
 *   qdfs token create --node, qdfs supernode --host    ../security/secure.test.ts
 *   qdfs remove --dead --accept-loss                   ../cluster/shrink.test.ts
 *
 * For these ways of adding a disk, test/core/doctor/disk-advice.test.ts checks only the wording:
 *   qdfs server DIR --nodes, systemctl restart, helm upgrade
 */
import { expect, test } from "bun:test";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { WITH_MACHINES } from "../machines.ts";
import { AdvisedStore } from "./advised-store.ts";

useFewPartitions();

const slow = test.if(WITH_MACHINES);
const SMALL_DISK = "mkdir d1; mount -t tmpfs -o size=200m none d1";
const FILL = "head -c $(( ($(df -k --output=avail d1 | tail -1) - 30000) * 1024 )) /dev/zero > d1/OTHER";

slow("one directory gets three copies, then a spare disk, and then gives one up", async () => {
  await using store = await AdvisedStore.create(["qdfs server 'my data'"]);
  await store.follow("exposed", ["qdfs server "]);
  await store.expectCured("exposed");
  store.words.LIST = "'my data' NEW_DIR1 NEW_DIR2";
  await store.follow("no-spare", ["qdfs server "]);
  await store.expectCured("no-spare");
  await store.shell("qdfs drain dn-4");
  await store.follow("node-drained", ["qdfs remove "]);
  store.commands = [`qdfs server ${store.words.LIST}`];
  await store.expectCured("node-drained");
});

slow.each(["d1", "d1 d2"])("a full disk of `qdfs server %s` can be drained after another is added", async (list) => {
  await using store = await AdvisedStore.create([`qdfs server ${list}`], SMALL_DISK);
  // The DataNodes start together, and are numbered as they join.
  const { id } = (await store.machine.rows(["nodes"])).find(({ directory }) => /\/d1(\/|$)/.test(directory));
  Object.assign(store.words, { LIST: list, NODE: id });
  await store.shell(FILL);
  await store.follow("disk-full", ["qdfs server ", "qdfs weights "]);
  await store.follow("disk-full", ["qdfs drain "]);
  await store.follow("node-drained", ["qdfs remove "]);
  store.commands = [store.commands[0].replace(/ \S*d1 /, " ")];
  await store.expectCured("disk-full", "node-drained");
});

slow.each(["", "--secure"])("`qdfs up %s` grows onto a mounted disk, and starts after a removal", async (flags) => {
  await using store = await AdvisedStore.create([`qdfs up --data store ${flags}`]);
  await store.shell("mkdir store/dn4");
  await store.follow("no-spare", ["qdfs up "]);
  store.commands = ["qdfs up --data store"];
  await store.expectCured("no-spare");
  await store.shell("qdfs drain dn-2");
  await store.follow("node-drained", ["qdfs remove "]);
  await store.expectCured("node-drained");
});

slow("`qdfs up` with one DataNode gets three copies", async () => {
  await using store = await AdvisedStore.create(["qdfs up --data store --nodes 1"]);
  await store.follow("exposed", ["qdfs up ", "qdfs quorum "]);
  await store.expectCured("exposed");
});

slow("a DataNode that was added by hand gives its files back", async () => {
  const added = "qdfs datanode --port 0 --data added --supernode 127.0.0.1:7000";
  await using store = await AdvisedStore.create(["qdfs server data", added]);
  await store.untilBalanced();
  await store.follow("one-copy-spread", ["qdfs drain "]);
  await store.follow("node-drained", ["qdfs drain --cancel "]);
  await store.follow("one-copy-spread", ["qdfs drain "]);
  await store.follow("node-drained", ["qdfs remove "]);
  store.commands = ["qdfs server data"];
  await store.expectCured("one-copy-spread", "node-drained");
});

slow("separate servers get a new DataNode in place of a lost one", async () => {
  const nodes = [1, 2, 3].map((number) => `qdfs datanode --port 710${number} --data d${number} --supernode 127.0.0.1:7000`);
  await using store = await AdvisedStore.create(["qdfs supernode --data super", ...nodes]);
  await store.restart(store.commands.slice(0, -1));
  await store.follow("node-down", ["qdfs datanode --port 0 ", "qdfs remove --dead dn-3 "]);
  await store.expectCured("node-down");
});

slow("separate servers replace a DataNode that was put back to an old copy, without a restore", async () => {
  const nodes = [1, 2, 3].map((number) => `qdfs datanode --port 710${number} --data d${number} --supernode 127.0.0.1:7000`);
  await using store = await AdvisedStore.create(["qdfs supernode --data super", ...nodes]);
  await store.stop();
  await store.shell("cp -a d3 old");
  await store.restart();
  await store.shell("qdfs put -r files /later");
  await store.stop();
  await store.shell("rm -r d3; mv old d3");
  await store.restart(store.commands.slice(0, -1));
  expect(await store.shell(`${nodes[2]} 2>&1 || true`)).toContain("DISK_REFUSED");
  await store.follow("disk-refused", ["qdfs datanode --port 0 ", "qdfs remove --dead dn-3 "]);
  await store.expectCured("disk-refused");
  expect(await store.shell("qdfs get -r /later later >&2; diff -r files later")).toBe("");
});

slow("one directory is encrypted in place, as the refused start advises, or by a backup and a restore", async () => {
  await using store = await AdvisedStore.create(["qdfs server plain"], "umask 077; head -c 32 /dev/urandom > key");
  await store.shell("qdfs backup --to backup --init --backup-key backup.key");
  const refusal = await store.restart(["qdfs server plain --encrypt --key-file key"]).catch(String);
  expect(refusal).toContain("stop its server, and run `qdfs encrypt DIR…` with --key-file FILE");
  await store.stop();
  await store.shell("qdfs encrypt plain --key-file key");
  await store.restart(["qdfs server plain --encrypt --key-file key"]);
  await store.expectCured();
  await store.restart(["qdfs server encrypted --encrypt --key-file key"]);
  await store.shell("qdfs restore-backup --from backup --backup-key backup.key");
  await store.expectCured();
});
