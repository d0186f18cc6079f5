/** A start, a new catalogue, and the commands that look at the whole store. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { renameSync } from "node:fs";
import { join } from "node:path";
import { SqliteCatalogueStore } from "../../../../src/adapters/storage/supernode/catalogue-store.ts";
import { diagnose } from "../../../../src/core/doctor/diagnose.ts";
import { usageOf } from "../../../../src/frontends/buckets/usage.ts";
import { examineSettings } from "../../../../src/frontends/doctor/examine-settings.ts";
import { initBackup } from "../../../../src/host/backup/save/init.ts";
import { BackupLock } from "../../../../src/host/backup/save/lock.ts";
import { saveStore } from "../../../../src/host/backup/save/save.ts";
import { DirectoryTarget } from "../../../../src/host/backup/target/directory-target.ts";
import { BUCKET, PART_BYTES } from "../fabricate.ts";
import type { Scenario } from "../trial.ts";
import { ROUTINE_WORKERS } from "../worker-switches.ts";

/** The default of `qdfs doctor --limit`. */
const DOCTOR_FILES = 10_000;
/** The work of these workers does not depend on what is stored. */
const PERIODIC_WORKERS = ["housekeeping", "clock-check", "catalogue-checkpoint", "adaptive-quorum"];

/** It leaves its catalogue beside the fabricated disk, where all other scenarios expect it. */
export const NEW_CATALOGUE: Scenario = {
  rows: ["catalogue"],
  includes: ["catalogue-sweep"],
  async run(trial) {
    const { cluster, census, setup } = trial;
    const disk = await trial.replica(1);
    const catalogue = SqliteCatalogueStore.open(join(setup.directory, "catalogue.db"));
    const superNode = await cluster.startSuperNode(catalogue);
    await cluster.startDataNode(disk);
    await trial.measure("catalogue", async () => {
      await trial.reach(trial.shape.keys, "changes read", () => catalogue.cursor(superNode.map.nodes[0].diskId));
      equal(catalogue.usage("/").files, census.current);
      return `${census.current} files listed`;
    });
    superNode.stop();
    catalogue.close();
    renameSync(join(setup.directory, "catalogue.db"), join(setup.original, "catalogue.db"));
  },
};

const start: Scenario = {
  rows: ["start", "all-workers"],
  includes: [...PERIODIC_WORKERS, "file-sample"],
  async run(trial) {
    const { cluster, workers } = trial;
    cluster.copyDisk(1);
    await cluster.startSuperNode(cluster.copyCatalogue());
    await trial.measure("start", async () => {
      await cluster.startDataNode(cluster.openDisk(1));
      await trial.readSample(await cluster.connect());
      return "1 read answered";
    });
    const client = await cluster.connect();
    await trial.measure("all-workers", async () => {
      for (const name of ROUTINE_WORKERS) workers.turnOn(name);
      const seconds = 20;
      for (let second = 0; second < seconds; second += 1) await Promise.all([trial.readSample(client), trial.sleep(1_000)]);
      for (const name of PERIODIC_WORKERS) await trial.reach(1, `steps of ${name}`, () => workers.steps(name));
      return `${seconds} reads answered`;
    });
  },
};

const commands: Scenario = {
  rows: ["du", "doctor"],
  async run(trial) {
    const { census, shape } = trial;
    const { client } = await trial.start();
    await trial.measure("du", async () => {
      const bytes = [census.old, census.trashed].map((versions) => versions * shape.parts * PART_BYTES);
      for (const path of ["/", `/${BUCKET}`]) {
        const { reply, sizes } = await usageOf(client, path);
        deepEqual([reply.files, sizes.oldVersionBytes, sizes.trashBytes], [census.current, ...bytes]);
      }
      return `${census.current} files counted`;
    });
    await trial.measure("doctor", async () => {
      const examined = await client.examine(DOCTOR_FILES);
      diagnose({ ...examined, ...(await examineSettings(client, trial.runtime, examined)) });
      deepEqual(examined.files?.thin, []);
      ok(examined.files.checked >= Math.min(DOCTOR_FILES, census.current), `only ${examined.files.checked} files were checked`);
      return `${examined.files.checked} files checked`;
    });
  },
};

const backups: Scenario = {
  rows: ["backup", "next-backup"],
  needsFiles: true,
  async run(trial) {
    const { runtime, census, shape } = trial;
    const { client } = await trial.start();
    const target = new DirectoryTarget(join(trial.setup.directory, "backup"));
    const backup = await runtime.waitFor(initBackup(client, runtime, target, undefined));
    const ignore = (): void => {};
    const reports = { progress: { advance: ignore, spare: ignore, expect: ignore }, warn: ignore, onProblem: console.error };
    const save = async (changed: number): Promise<string> => {
      const options = { client, runtime, backup, lock: new BackupLock(target, runtime.timers), keepMs: 0 };
      const { generation, changedFiles } = await runtime.waitFor(
        saveStore({ ...options, ...reports, adopts: false, accepts: false }),
      );
      deepEqual([generation.problemCount, generation.files, changedFiles], [0, census.current, changed]);
      equal(generation.sizeBytes, census.current * shape.parts * PART_BYTES);
      return `${changedFiles} of ${generation.files} files saved`;
    };
    await trial.measure("backup", () => save(census.current));
    await trial.measure("next-backup", () => save(0));
  },
};

export const OPERATION: readonly Scenario[] = [NEW_CATALOGUE, start, commands, backups];
