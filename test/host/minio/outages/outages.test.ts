/**
 * A real MinIO takes writes, deletions, locks and changes of users while its drives come and go. After a move, qdfs must have
 * exactly what MinIO has acknowledged, or name what it has left out. QDFS_SEED chooses the requests and the outages. MinIO's
 * placement and healing differ from run to run, so a failure prints the history of each subject that differs.
 */
import { beforeAll, describe, expect, test } from "bun:test";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { seededRandom } from "../../../../src/adapters/runtime/seeded-random.ts";
import type { Random } from "../../../../src/core/ports.ts";
import type { Obstacle } from "../../../../src/host/minio/findings.ts";
import { freePort } from "../../../../src/tools/free-port.ts";
import { runCommand } from "../../../../src/tools/run-command.ts";
import { useFewPartitions } from "../../../support/few-partitions.ts";
import { builtBinary } from "../../../support/harness.ts";
import { LONG } from "../../../support/long.ts";
import { launch, ROOT_KEY } from "../../../support/qdfs-server.ts";
import { SEED } from "../../../support/seed.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { Deployment, type Layout } from "../deployment.ts";
import type { Access } from "../requests.ts";
import { TIMEOUT_MS } from "../run-tool.ts";
import { hashesIn } from "../writer.ts";
import { type Entry, findDifferences, History } from "./history.ts";
import { pick } from "./subject.ts";

useFewPartitions();

const newDir = temporaryDirs();
const LAYOUTS: Record<string, Required<Layout>> = {
  "2 drives": { pools: [2], setSize: 2 },
  "4 drives": { pools: [4], setSize: 4 },
  "6 drives": { pools: [6], setSize: 6 },
  "three sets in two pools": { pools: [8, 4], setSize: 4 },
};
/** The phases of each run of MinIO. Every outage hits drives of its own. */
const RUNS = [
  ["healthy", "healthy", "outage", "outage"],
  ["healthy", "outage", "healthy", "outage"],
];
const CHANGES_PER_PHASE = 60;
/** Each refusal leaves a subject in doubt, and most subjects should have a certain state. */
const CHANGES_WITHOUT_MAJORITY = 8;
/** For a second, MinIO trusts its last check of a drive. The changes of an outage begin when it has noticed the loss. */
const NOTICE_MS = 1_200;

/** Each set keeps a majority, except for a set of two, on which MinIO then refuses changes, but applies some of them. */
function chooseOutage(random: Random, drives: readonly string[], setSize: number): string[] {
  const sets = Map.groupBy(drives, (_, index) => Math.floor(index / setSize));
  const length = Math.max(1, setSize / 2 - 1);
  return [...new Set([...sets.values()].flatMap((set) => Array.from({ length }, () => pick(random, set))))];
}

async function runMinio(deployment: Deployment, setSize: number, random: Random): Promise<History> {
  const history = new History(random);
  for (const phases of RUNS) {
    let away: string[] = [];
    {
      await using minio = await deployment.start();
      if (history.entries.length === 0) await history.createBuckets(minio);
      for (const phase of phases) {
        for (const drive of away) deployment.bringBack(drive);
        away = phase === "outage" ? chooseOutage(random, deployment.drives, setSize) : [];
        for (const drive of away) deployment.takeAway(drive);
        if (away.length > 0) await Bun.sleep(NOTICE_MS);
        const names = away.map((drive) => basename(drive));
        const changes = setSize === 2 && phase === "outage" ? CHANGES_WITHOUT_MAJORITY : CHANGES_PER_PHASE;
        await history.makeChanges(minio, changes, names);
      }
    }
    // These drives return after MinIO's end, so it cannot heal them.
    for (const drive of away) deployment.bringBack(drive);
  }
  return history;
}

/** In the copy, a third of the files of objects and records have a wrong byte or are cut off. */
function copyWithDamage(drive: string, random: Random): string {
  const copy = newDir();
  cpSync(drive, copy, { recursive: true });
  for (const file of [...new Bun.Glob("**/{xl.meta,part.*}").scanSync({ cwd: copy, dot: true })].sort()) {
    if (random.unit() > 1 / 3) continue;
    const bytes = readFileSync(join(copy, file));
    const at = Math.floor(random.unit() * bytes.length);
    bytes[at] ^= 0x55;
    writeFileSync(join(copy, file), pick(random, [bytes, bytes.subarray(0, at)]));
  }
  return copy;
}

function obstaclesIn(log: string): Obstacle[] {
  return log.split("\n").flatMap((line) => (line.includes('"cannotCopy"') ? JSON.parse(line).warning.cannotCopy : []));
}

const wasRefused = ({ beforeRefusal }: Entry): boolean => beforeRefusal !== undefined;
const sawOutage = (entry: Entry): boolean => entry.sawOutage;

describe.if(LONG).each(Object.entries(LAYOUTS))(`after outages of a MinIO on %s (seed ${SEED})`, (_, layout) => {
  const random = seededRandom(100 * SEED + layout.pools[0]);
  let deployment: Deployment;
  let history: History;
  let hashes: object[];

  beforeAll(async () => {
    deployment = new Deployment(newDir(), layout);
    history = await runMinio(deployment, layout.setSize, random);
    hashes = deployment.drives.map(hashesIn);
    const wanted = ["put", "delete object", "delete version", "legal-hold", "retention", "delete bucket", "set policy"];
    expect([...history.acknowledged]).toEqual(expect.arrayContaining(wanted));
  });

  /** `mayStayBehind` keeps a move from passing by leaving everything out. */
  async function expectMoved(server: Access, log: string, mayStayBehind: (entry: Entry) => boolean): Promise<void> {
    const obstacles = obstaclesIn(log);
    const faults = await findDifferences(server, history.entries, obstacles);
    for (const entry of history.entries.filter((one) => !mayStayBehind(one)))
      for (const { name, why } of obstacles.filter((obstacle) => entry.subject.isNamedBy(obstacle)))
        faults.push(`${name} is left out needlessly: ${why}\n  after: ${entry.log.join("; ")}`);
    const refused = history.entries.filter(wasRefused).length;
    console.info(`${history.entries.length} subjects, ${refused} with a refused change, ${obstacles.length} obstacles`);
    if (faults.length > 0) throw new Error(faults.join("\n"));
    expect(deployment.drives.map(hashesIn)).toEqual(hashes);
  }

  async function expectImported(drives: readonly string[], mayStayBehind: (entry: Entry) => boolean): Promise<void> {
    await using server = await launch(newDir());
    const args = ["import", ...drives, "--leave-out", "--json", "--supernode", (await server.ready).supernode];
    const env = { HOME: newDir(), MINIO_ROOT_USER: ROOT_KEY.accessKey, MINIO_ROOT_PASSWORD: ROOT_KEY.secretKey };
    const { exit, stderr } = await runCommand(builtBinary(), args, { env, timeoutMs: TIMEOUT_MS });
    expect(exit, stderr.slice(-2_000)).toBe(0);
    await expectMoved(server, stderr, mayStayBehind);
  }

  test("an import of all drives has everything that was acknowledged", async () => {
    await expectImported(deployment.drives.toReversed(), wasRefused);
  });

  test("an import without one drive has what was acknowledged, or names it", async () => {
    const lost = pick(random, deployment.drives);
    await expectImported(
      deployment.drives.filter((drive) => drive !== lost),
      sawOutage,
    );
  });

  test("an import with a damaged drive has what was acknowledged, or names it", async () => {
    const damaged = pick(random, deployment.drives);
    await expectImported(
      deployment.drives.map((drive) => (drive === damaged ? copyWithDamage(drive, random) : drive)),
      sawOutage,
    );
  });

  test("a server in place has everything that was acknowledged", async () => {
    const [first, ...others] = deployment.volumes;
    // The SuperNodes, the machine and each DataNode have a port at these offsets, and one for HTTP that is 80 higher.
    const offsets = [1, 2, 3, 4, 100, ...deployment.drives.map((_, index) => 101 + index)];
    const port = await freePort([80, ...offsets.flatMap((offset) => [offset, offset + 80])]);
    await using server = await launch(first, [...others, "--leave-out", "--port", String(port)], builtBinary(), {
      HOME: newDir(),
    });
    await server.ready;
    await expectMoved(server, server.log(), wasRefused);
  });

  test("MinIO still starts on the drives, and serves its data", async () => {
    await using minio = await deployment.start();
    // For the other subjects, MinIO may answer from a stale drive.
    const entries = history.entries.filter((entry) => !sawOutage(entry));
    expect(entries.flatMap(({ subject }) => subject.predict())).not.toBeEmpty();
    expect(await findDifferences(minio, entries, [])).toEqual([]);
  });
});
