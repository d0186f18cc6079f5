/** All the ways in which space comes back. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { chunkPath } from "../../../../src/adapters/storage/datanode/chunk-files.ts";
import type { Client } from "../../../../src/client/client.ts";
import { DAY_MS } from "../../../../src/core/base/units.ts";
import type { BucketSettings } from "../../../../src/core/bucket-settings/settings.ts";
import { FREE_BYTES_MIN } from "../../../../src/core/limits.ts";
import { Buckets } from "../../../../src/frontends/buckets/buckets.ts";
import { BUCKET, countKeys } from "../fabricate.ts";
import { chunksOn, type Scenario, type Trial } from "../trial.ts";

/** Waiting periods are short, because an hour of heartbeats would cost the same at both sizes, and flatter the ratios. */
const WAIT_MS = 10_000;

async function changeBucket({ runtime }: Trial, client: Client, change: Partial<BucketSettings>): Promise<void> {
  await new Buckets(client, runtime).changeEverywhere(BUCKET, (settings) => ({ ...settings, ...change }), "benchmark");
}

const orphans: Scenario = {
  rows: ["chunk-collector"],
  policy: { orphanAgeMs: WAIT_MS },
  async run(trial) {
    const { client, disk } = await trial.start();
    await trial.measure("chunk-collector", () => {
      trial.workers.turnOn("chunk-collector");
      return trial.freed(disk, trial.census.orphaned);
    });
    await trial.readSample(client);
  },
};

const tombstones: Scenario = {
  rows: ["tombstone-collector"],
  policy: { tombstoneGraceMs: WAIT_MS },
  async run(trial) {
    const { disk } = await trial.start();
    await trial.measure("tombstone-collector", () => {
      trial.workers.turnOn("tombstone-collector");
      return trial.reach(trial.census.trashed, "files erased", () => trial.shape.keys - disk.store.usage().files);
    });
    equal(disk.store.usage().files, trial.census.current);
  },
};

/** A single stray file makes the collector read every head, so this scenario uses the large stores, which have no other files. */
const strays: Scenario = {
  rows: ["stray-collector"],
  policy: { orphanAgeMs: WAIT_MS },
  async run(trial) {
    const { disk } = await trial.start();
    const stray = chunkPath(disk.directory, "0123456789abcdef-0");
    writeFileSync(stray, "left by a crash");
    await trial.measure("stray-collector", () => {
      trial.workers.turnOn("stray-collector");
      return trial.reach(1, "stray file deleted", () => Number(!existsSync(stray)));
    });
    equal(chunksOn(disk), trial.chunks);
  },
};

const lifecycle: Scenario = {
  rows: ["lifecycle"],
  includes: ["chunk-release"],
  async run(trial) {
    const { client, disk } = await trial.start();
    const rules = [
      { id: "due", prefix: "0/", tags: {}, discardAfterMs: DAY_MS / 2 },
      { id: "not due", prefix: "", tags: {}, expireAfterMs: 30 * DAY_MS },
    ];
    await changeBucket(trial, client, { lifecycle: rules });
    await trial.measure("lifecycle", async () => {
      trial.workers.turnOn("lifecycle");
      await trial.finish("lifecycle");
      return await trial.freed(
        disk,
        countKeys(trial.shape, (_, position) => position === 0),
      );
    });
    await trial.readSample(client);
  },
};

/** This sweep shares its code with `purge`, so it runs on the smaller stores, where it also deletes real files. */
const noTrash: Scenario = {
  rows: ["no-trash"],
  needsFiles: true,
  async run(trial) {
    const { client, disk } = await trial.start();
    const { old, trashed } = trial.census;
    await changeBucket(trial, client, { hasNoTrash: true });
    const { files } = disk.store.usage();
    await trial.measure("no-trash", async () => {
      trial.workers.turnOn("lifecycle"); // it finds the buckets without a trash
      await trial.reach(trashed, "files erased", () => files - disk.store.usage().files);
      return await trial.freed(disk, old + trashed);
    });
    await trial.readSample(client);
  },
};

const purge: Scenario = {
  rows: ["purge"],
  includes: ["wipe"],
  async run(trial) {
    const { client, disk } = await trial.start();
    const { all, current } = trial.census;
    await trial.measure("purge", async () => {
      trial.workers.turnOn("wipe");
      const { absent, causes } = await client.purge("/", { trash: true, versions: true });
      deepEqual([absent, causes, disk.store.usage().files], [[], [], current]);
      ok(trial.workers.done("wipe") > 0, "the database was not wiped");
      return await trial.freed(disk, all - current);
    });
    await trial.readSample(client);
  },
};

/** The disk stays low whatever is freed, as if writers took the space at once. A tenth of the garbage has to go. */
const lowDisk: Scenario = {
  rows: ["trash-index", "first-space", "auto-purge"],
  policy: { autoPurge: true },
  async run(trial) {
    const { client, disk } = await trial.start();
    const { all, current } = trial.census;
    const freed = (): number => trial.chunks - chunksOn(disk);
    await trial.measure("trash-index", async () => {
      trial.workers.turnOn("trash-index");
      await trial.finish("trash-index");
      return await trial.reach(trial.shape.keys, "changes read", () => trial.workers.done("trash-index"));
    });
    await trial.measure("first-space", () => {
      disk.files.freeBytes = () => FREE_BYTES_MIN + Math.floor(disk.store.usage().bytes / 20);
      return trial.reach(1, "chunks freed", freed);
    });
    const goal = Math.ceil(((all - current) * trial.shape.parts) / 10);
    await trial.measure("auto-purge", () => trial.reach(goal, "chunks freed", freed));
    ok(trial.workers.done("auto-purge") > 0, "no version was purged");
    await trial.readSample(client);
  },
};

export const GARBAGE: readonly Scenario[] = [orphans, tombstones, strays, lifecycle, noTrash, purge, lowDisk];
