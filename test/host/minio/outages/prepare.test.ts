/**
 * qdfs prepares beside a real MinIO that takes seeded writes, deletions, locks and changes of users. The preparation and the move
 * are killed on the way. Then qdfs must have exactly what MinIO has acknowledged. QDFS_SEED chooses the requests and kills.
 */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { seededRandom } from "../../../../src/adapters/runtime/seeded-random.ts";
import { MIB } from "../../../../src/core/limits.ts";
import { readMoveRecord } from "../../../../src/host/minio/migration-record.ts";
import { freePort } from "../../../../src/tools/free-port.ts";
import { startMinio } from "../../../frontends/s3/minio/server.ts";
import { useFewPartitions } from "../../../support/few-partitions.ts";
import { builtBinary, bytesOf, until } from "../../../support/harness.ts";
import { LONG } from "../../../support/long.ts";
import { RELEASE_0_9_0, releaseOf } from "../../../support/old-release.ts";
import { launch, ROOT_KEY } from "../../../support/qdfs-server.ts";
import { SEED } from "../../../support/seed.ts";
import { type SpawnedServer, spawnServer } from "../../../support/spawn-server.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { answersOf, ok, versionsIn } from "../answers.ts";
import { Deployment } from "../deployment.ts";
import type { Access } from "../requests.ts";
import { hashesIn } from "../writer.ts";
import { findDifferences, History } from "./history.ts";

useFewPartitions();

const newDir = temporaryDirs();
const KEY = { MINIO_KMS_SECRET_KEY: `my-key:${Buffer.alloc(32, 1).toString("base64")}` };
const COMPRESSION = { MINIO_COMPRESSION_ENABLE: "on", MINIO_COMPRESSION_ALLOW_ENCRYPTION: "on" };
const CHANGES_PER_PHASE = 60;
/** These bound the size of the store on a slow machine. */
const LIVE_CHANGES = { countMax: 200, pauseMs: 50 };
/** At the lowest rate, the objects of the bucket `aside` take this many seconds, so a kill finds the preparation running. */
const ASIDE_MIB = 48;
const SLOWLY = ["--prepare", "--prepare-rate", "1MiB"];

const countChunks = (directory: string): number =>
  [...new Bun.Glob("**/chunks/*/*").scanSync({ cwd: directory, dot: true })].length;

class Trial {
  readonly random = seededRandom(SEED);
  readonly history = new History(seededRandom(SEED + 1));
  readonly drives: string[];
  readonly volume: string;
  readonly variables = { ...KEY, HOME: newDir(), MINIO_ROOT_USER: ROOT_KEY.accessKey };
  readonly #home = newDir();
  readonly #deployment: Deployment | undefined;
  #expected: { ids: object; answers: object; hashes: object[] };

  constructor(driveCount: number) {
    this.#deployment = driveCount > 1 ? new Deployment(this.#home, { pools: [driveCount] }) : undefined;
    this.drives = this.#deployment?.drives ?? [join(this.#home, "drive")];
    this.volume = this.#deployment?.volumes[0] ?? this.drives[0];
  }

  /** Runs MinIO, with changes before and after `prepare`. */
  async runMinio(prepare: (minio: Access) => Promise<void>): Promise<void> {
    const options = { ...ROOT_KEY, variables: { ...KEY, ...COMPRESSION } };
    {
      await using minio = await (this.#deployment?.start(options) ?? startMinio(this.#home, options));
      await this.#fill(minio);
      await prepare(minio);
      await this.history.makeChanges(minio, CHANGES_PER_PHASE, []);
      const ids = { aside: await versionsIn(minio, "aside") };
      this.#expected = { ids, answers: { ...(await answersOf(minio, ids)), buckets: undefined } };
    }
    this.#expected.hashes = this.drives.map(hashesIn);
  }

  /** The bucket `aside` has each combination of compression and encryption, and `locked` encrypts everything. */
  async #fill(minio: Access): Promise<void> {
    await this.history.createBuckets(minio);
    const rule = "<ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>";
    const body = `<ServerSideEncryptionConfiguration><Rule>${rule}</Rule></ServerSideEncryptionConfiguration>`;
    await ok(minio, "PUT", "locked", { query: "encryption", body });
    await ok(minio, "PUT", "aside");
    for (const [index, key] of ["open.txt", "open.jpg", "sealed.txt", "sealed.jpg"].entries()) {
      const headers = key.startsWith("sealed") ? { "x-amz-server-side-encryption": "AES256" } : {};
      await ok(minio, "PUT", `aside/${key}`, { body: Buffer.alloc((ASIDE_MIB * MIB) / 4, bytesOf(100_001, index)), headers });
      const metadata = await Bun.file(join(this.drives[0], "aside", key, "xl.meta")).text();
      expect([/compression/i.test(metadata), /Sealed-Key/i.test(metadata)]).toEqual([key.endsWith("txt"), index > 1]);
    }
    await this.history.makeChanges(minio, CHANGES_PER_PHASE, []);
  }

  /** Makes changes until `work` is done. */
  async duringChanges(minio: Access, work: () => Promise<unknown>): Promise<void> {
    let isDone = false;
    const change = async () => {
      for (let count = 0; count < LIVE_CHANGES.countMax && !isDone; count++) {
        await this.history.makeChanges(minio, 1, []);
        await Bun.sleep(LIVE_CHANGES.pauseMs);
      }
    };
    await Promise.all([change(), work().finally(() => (isDone = true))]);
  }

  /** Waits for a moment at which some chunks are stored in `directory`, and others are not. */
  async awaitChunks(minio: Access, run: SpawnedServer, directory: string): Promise<void> {
    await run.says("MinIO's directory");
    await this.duringChanges(minio, async () => {
      while (countChunks(directory) === 0 && run.child.exitCode === null) await Bun.sleep(200);
      await Bun.sleep(this.random.unit() * 3_000);
    });
    expect(run.child.exitCode, run.log()).toBeNull();
  }

  async expectPrepared(minio: Access, run: SpawnedServer): Promise<void> {
    await this.duringChanges(minio, () => run.exited);
    expect(await run.exited, run.log()).toBe(0);
    expect(run.rows).toMatchObject([{ event: "prepared", leftOut: 0 }]);
    expect(run.rows[0].sizeBytes).toBeGreaterThan(ASIDE_MIB * MIB);
  }

  async expectMoved(server: Access): Promise<void> {
    const { ids, answers, hashes } = this.#expected;
    expect(await findDifferences(server, this.history.entries, [])).toEqual([]);
    expect({ ...(await answersOf(server, ids)), buckets: undefined }).toEqual(answers);
    expect(this.drives.map(hashesIn)).toEqual(hashes);
  }

  /** Returns a function that starts `qdfs server` in place, always on the same internal ports. */
  async starter() {
    const port = String(await freePort(Array.from({ length: 199 }, (_, index) => index + 1)));
    return (flags: string[] = [], binary = builtBinary()) =>
      launch(this.volume, ["--port", port, ...flags], binary, this.variables);
  }
}

const addressOf = ({ endpoint }: Access): string[] => ["--address", new URL(endpoint).host];

describe.if(LONG && process.platform === "linux").each([1, 4])(`after preparing on %d drives (seed ${SEED})`, (driveCount) => {
  test("a server in place has everything that MinIO has acknowledged", async () => {
    const trial = new Trial(driveCount);
    const start = await trial.starter();
    const clusterDir = join(trial.drives[0], ".qdfs");
    await trial.runMinio(async (minio) => {
      await using killed = await start([...SLOWLY, ...addressOf(minio)]);
      await trial.awaitChunks(minio, killed, clusterDir);
      await killed.kill();
      await using stopped = await start([...SLOWLY, ...addressOf(minio)]);
      await trial.awaitChunks(minio, stopped, clusterDir);
      stopped.child.kill("SIGTERM");
      expect(await stopped.exited, stopped.log()).toBe(130);
      await using finished = await start(["--prepare", ...addressOf(minio)]);
      await trial.expectPrepared(minio, finished);
    });
    await using killed = await start();
    await killed.says("is prepared already");
    await until(() => !("preparedDirectories" in readMoveRecord(clusterDir)), "the copy has begun");
    await Bun.sleep(trial.random.unit() * 2_000);
    await killed.kill();
    expect(killed.log()).not.toContain("is copied again");
    await using server = await start();
    await server.ready;
    await trial.expectMoved(server);
  });

  test("an import has everything that MinIO has acknowledged", async () => {
    const [trial, directory] = [new Trial(driveCount), newDir()];
    await using server = await launch(directory, [], builtBinary(), trial.variables);
    const command = [builtBinary(), "import", trial.volume, "--json", "--supernode", (await server.ready).supernode];
    const start = (flags: string[]) => spawnServer([...command, ...flags], { env: trial.variables });
    await trial.runMinio(async (minio) => {
      await using killed = start(SLOWLY);
      await trial.awaitChunks(minio, killed, directory);
      killed.child.kill("SIGKILL");
      await killed.exited;
      await using finished = start(["--prepare"]);
      await trial.expectPrepared(minio, finished);
      expect((await ok(server, "GET", "")).text()).not.toContain("<Bucket>");
    });
    await using run = start([]);
    expect(await run.exited, run.log()).toBe(0);
    expect(run.log()).toContain("is prepared already");
    await trial.expectMoved(server);
  });

  test("a preparation of release 0.9.0 is completed", async () => {
    const trial = new Trial(driveCount);
    const start = await trial.starter();
    await trial.runMinio(async (minio) => {
      await using run = await start(["--prepare"], releaseOf(RELEASE_0_9_0.commit));
      await trial.expectPrepared(minio, run);
    });
    await using server = await start();
    await server.ready;
    await trial.expectMoved(server);
  });
});
