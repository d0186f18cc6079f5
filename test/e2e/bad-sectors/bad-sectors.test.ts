/**
 * Damages a sector or a bit in each kind of page of each database, and then follows the runbook for that. QDFS_SEED
 * chooses the disk, the page and the place. QDFS_DAMAGE_TRIALS, a regular expression, selects trials by their names.
 */
import { expect, test } from "bun:test";
import { mkdirSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { HEARTBEAT_MS, MIB } from "../../../src/core/limits.ts";
import type { Random } from "../../../src/core/ports.ts";
import { WITH_FEW_PARTITIONS } from "../../support/few-partitions.ts";
import { scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { SEED } from "../../support/seed.ts";
import { damagePage, type Fault, pick } from "./pages.ts";
import { KnownStore } from "./store.ts";

/** "leaf" is a page of one of the small tables. */
const NODE_PAGES = [
  ...["header", "pointer map", "free list", "accepted internal", "accepted leaf", "accepted overflow"],
  ...["paths internal", "paths leaf", "chunks leaf", "sums leaf", "meta leaf", "leaf"],
];
const SUPERNODE_PAGES = ["header", "internal", "leaf", "overflow"];
/** The start does not check a file of this size. SQLite ignores the added tail. */
const UNCHECKED_BYTES = 257 * MIB;
/** One page of the test's store holds fewer records than this. */
const LOSSES_MAX = 40;
/** On a busy machine, the test needs more than the ten minutes that the runner allows. */
const HUNG_MS = 60 * 60_000;
const SELECTED = new RegExp(process.env.QDFS_DAMAGE_TRIALS ?? "");

interface Trial {
  readonly server: "DataNode" | "SuperNode";
  readonly page: string;
  readonly fault: Fault;
  readonly isChecked: boolean;
}

/** Each kind of page gets both faults, one with the check at the start and one without. The pairing changes with the disks. */
function trialsFor(disks: number): Trial[] {
  const pages = [
    ...NODE_PAGES.map((page) => ({ server: "DataNode", page })),
    ...SUPERNODE_PAGES.map((page) => ({ server: "SuperNode", page })),
  ];
  return pages.flatMap((page, index) =>
    ["sector", "bit"].map((fault, turn) => ({ ...page, fault, isChecked: (SEED + disks + index + turn) % 2 === 0 })),
  );
}

/** Returns the disk that was damaged. */
function damage(store: KnownStore, { server, page, fault, isChecked }: Trial, random: Random): string {
  const directory = server === "DataNode" ? join(pick(random, store.disks), "dn1") : pick(random, store.superNodeDirectories());
  for (const name of server === "DataNode" ? ["node.db"] : ["map.db", "catalogue.db", "events.db"]) {
    const done = damagePage(join(directory, name), page, fault, random);
    if (done === undefined) continue;
    store.transcript.push(done);
    if (!isChecked) truncateSync(join(directory, name), UNCHECKED_BYTES);
  }
  expect(store.transcript, "a database has such a page").not.toBeEmpty();
  return join(directory, "..");
}

/** Runs the checks, and returns what they have printed unless both succeed. */
async function complaints(store: KnownStore): Promise<string | undefined> {
  const scrub = await store.run("scrub", "--until-done");
  if (scrub.exit !== 0) await Bun.sleep(4 * HEARTBEAT_MS); // Alarms reach the doctor with the heartbeats.
  const results = [scrub, await store.run("doctor", "-v")];
  return results.every(({ exit }) => exit === 0) ? undefined : results.map(({ text }) => text).join("\n");
}

/** Waits until the store has repaired itself, or the checks advise one of these steps. */
async function advice(store: KnownStore, steps: RegExp): Promise<string | undefined> {
  const look = async () => {
    const text = await complaints(store);
    return (text === undefined || steps.test(text)) && { text };
  };
  return (await until(look, "the checks succeed or name a step")).text;
}

/** Salvages the only disk, checks that every loss was named, and returns the flags that the restore needs. */
async function salvage(store: KnownStore): Promise<string[]> {
  await store.stop();
  const { needs } = (await store.rows("salvage", store.disks[0], "--dry-run")).at(-1);
  const losses = (await store.rows("salvage", store.disks[0], ...needs)).filter(({ type }) => type === "loss");
  expect(await store.start()).toBeUndefined();
  const lost = (...kinds) => losses.filter(({ kind }) => kinds.includes(kind));
  const named = new Set(losses.map(({ path }) => path));
  expect(named.size).toBeLessThan(LOSSES_MAX);
  if (lost("setting").length === 0) expect((await store.changed()).filter(({ path }) => !named.has(path))).toEqual([]);
  if (lost("users", "keys").length === 0) expect(await store.workingRevokedKeys()).toEqual([]);
  for (const { path, state } of lost("setting", "users")) if (state === "damaged") await store.ok("repair", "--give-up", path);
  return [...(lost("setting").length > 0 ? ["--settings"] : []), ...(lost("users", "keys").length > 0 ? ["--users"] : [])];
}

async function healOnlyDisk(store: KnownStore): Promise<string> {
  const refusal = await store.start();
  if (refusal !== undefined) expect(refusal).toContain("qdfs salvage");
  const text = refusal ?? (await advice(store, /qdfs (salvage|restore-backup)/));
  if (text === undefined) return "no step";
  const changed = refusal === undefined ? await store.changed() : [];
  expect(
    changed.filter(({ status }) => status === 200 || status === 404),
    "damage is not served as the truth",
  ).toEqual([]);
  const needsSalvage = text.includes("qdfs salvage");
  if (!needsSalvage) expect(changed.filter(({ path }) => !text.includes(path))).toEqual([]);
  const flags = needsSalvage ? await salvage(store) : [];
  await store.ok("restore-backup", "--from", ...store.backup, "--replace-damaged", ...flags);
  await store.ok("restore-backup", "--activate");
  if (needsSalvage) await store.ok("confirm-restore");
  return needsSalvage ? "salvage" : "restore";
}

async function healFromReplicas(store: KnownStore, disk: string): Promise<string> {
  const replace = /qdfs replace (dn-\d+)/;
  expect(await store.start()).toBeUndefined();
  const text = await advice(store, replace);
  if (text === undefined) return "no step";
  await store.stop();
  rmSync(disk, { recursive: true });
  mkdirSync(disk);
  expect(await store.start()).toBeUndefined();
  await store.ok("replace", text.match(replace)[1]);
  return "replace";
}

/** Returns the step that was needed. */
async function run(store: KnownStore, trial: Trial, random: Random): Promise<string> {
  await store.reset();
  const disk = damage(store, trial, random);
  const step = store.disks.length === 1 ? await healOnlyDisk(store) : await healFromReplicas(store, disk);
  if (trial.server === "SuperNode") expect(step).toBe("no step");
  if (/^(chunks|paths|sums)/.test(trial.page)) expect(step, "damage of an index needs no backup").not.toBe("restore");
  if (step !== "no step") await until(async () => (await complaints(store)) === undefined, "the store is healthy");
  expect(await store.changed()).toEqual([]);
  await store.expectCompleteListing();
  expect(await store.workingRevokedKeys()).toEqual([]);
  await store.expectWritable();
  expect(store.transcript.filter((line) => line.includes("BUG"))).toEqual([]);
  return step;
}

/** Runs the trials that damage this kind of server. Returns how to repeat those that have failed. */
async function runAll(disks: number, server: Trial["server"]): Promise<string[]> {
  using dir = scratch();
  // A SuperNode needs the usual number of partitions, so that its map has overflow pages.
  await using store = new KnownStore(dir.path, disks, server === "DataNode" ? WITH_FEW_PARTITIONS : {});
  let created: Promise<void> | undefined;
  const failed = [];
  for (const [index, trial] of trialsFor(disks).entries()) {
    const name = `${disks} disks, ${trial.server}, ${trial.page}, ${trial.fault}, ${trial.isChecked ? "checked" : "unchecked"}`;
    if (trial.server !== server || !SELECTED.test(name)) continue;
    created ??= store.create();
    await created;
    try {
      console.log(`${name}: ${await run(store, trial, seededRandom(1_000 * SEED + 100 * disks + index))}`);
    } catch (error) {
      console.log(`${name}: FAILED\n${error.stack}\n${[...new Set(store.transcript)].slice(0, 40).join("\n")}`);
      failed.push(`QDFS_LONG=1 QDFS_SEED=${SEED} QDFS_DAMAGE_TRIALS="${name}"`);
    }
  }
  return failed;
}

test.concurrent.if(LONG).each([1, 2, 3])(
  "with %d disks, the advised steps undo damage in every kind of page",
  async (disks) => expect([...(await runAll(disks, "DataNode")), ...(await runAll(disks, "SuperNode"))]).toEqual([]),
  HUNG_MS,
);
