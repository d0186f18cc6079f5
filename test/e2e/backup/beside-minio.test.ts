/**
 * MinIO and qdfs get the same random users, policies and history. The store then passes through backups in directories and in
 * MinIO, from one machine to three and back, and must still answer as MinIO does. QDFS_FUZZ_SEED selects another history.
 */
import { expect, test } from "bun:test";
import { cpSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type CommandResult, run, runCommand } from "../../../src/tools/run-command.ts";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { pythonWithCryptography } from "../../host/backup/python.ts";
import { answersOf, ok, versionsIn } from "../../host/minio/answers.ts";
import type { Access } from "../../host/minio/requests.ts";
import {
  bucketOf,
  compareDecisions,
  createProbedBuckets,
  decisionsOf,
  describe,
  PRIVATE,
  WITH_POLICY,
} from "../../host/minio/rights/decisions.ts";
import { Generator } from "../../host/minio/rights/generate.ts";
import { builtBinary } from "../../support/harness.ts";
import { launch, ROOT_KEY } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { ROOT_KEY as OTHER_ROOT_KEY, TestNetwork, WITH_MACHINES } from "../machines.ts";
import { BUCKETS, RandomHistory } from "./random-history.ts";

const SEED = Number(process.env.QDFS_FUZZ_SEED ?? 1);
const newDir = temporaryDirs();

function expectSuccess({ exit, stdout, stderr }: CommandResult): void {
  expect(exit, `${stdout}${stderr}`).toBe(0);
}

async function oneMachine(data: string, flags: readonly string[]) {
  const server = await launch(data, flags);
  const keys = { AWS_ACCESS_KEY_ID: ROOT_KEY.accessKey, AWS_SECRET_ACCESS_KEY: ROOT_KEY.secretKey };
  const env = { HOME: newDir(), QDFS_SUPERNODE: (await server.ready).supernode, ...keys };
  return { ...server, qdfs: async (...args: string[]) => expectSuccess(await runCommand(builtBinary(), args, { env })) };
}

async function threeMachines() {
  const network = await TestNetwork.create(3);
  await network.startAll(network.list(3));
  const [first, second] = network.machines;
  const qdfs = async (...args: string[]) => expectSuccess(await first.run(args));
  return { endpoint: second.s3, ...OTHER_ROOT_KEY, qdfs, [Symbol.asyncDispose]: () => network[Symbol.asyncDispose]() };
}

async function addRights(volume: string) {
  await using minio = await startMinio(volume, ROOT_KEY);
  await createProbedBuckets(minio);
  const generator = new Generator(minio, SEED);
  // The first two callers probe the bucket policies. Asking all others four times would take too long.
  const callers = (await generator.addCallers(PRIVATE)).filter((_, index) => index < 2 || (index + SEED) % 2 === 1);
  const bucketPolicies = new Map<string, unknown>();
  for (const bucket of WITH_POLICY) bucketPolicies.set(bucket, await generator.addBucketPolicy(bucket));
  // After a restart, this MinIO refuses some requests that its policies allow, so it is asked now.
  return { callers, bucketPolicies, minioRights: await decisionsOf(minio, callers) };
}

async function idsIn(access: Access) {
  const sorted = async (bucket: string) => (await versionsIn(access, bucket)).sort((a, b) => a.kind.localeCompare(b.kind));
  return Object.fromEntries(await Promise.all(BUCKETS.map(async (bucket) => [bucket, await sorted(bucket)])));
}

/**
 * Two services give the same history different times and version IDs, and only qdfs adds a checksum to every upload. This drops
 * the times and checksums, and numbers the IDs.
 */
function comparable(answers: object, ids): object {
  const drop = (name: string, value: unknown) =>
    ["LastModified", "last-modified", "CreationDate", "checksums"].includes(name) ? undefined : value;
  let text = JSON.stringify(answers, (name, value) => (typeof value === "bigint" ? String(value) : drop(name, value)));
  for (const [index, { VersionId }] of Object.values(ids).flat().entries())
    if (VersionId !== "null") text = text.replace(VersionId, `#${index}`);
  return JSON.parse(text);
}

async function expectExtracted(minio: Access, backup: string, key: readonly string[]): Promise<void> {
  const target = newDir();
  run([pythonWithCryptography(), join(backup, "read.py"), backup, target, ...key]);
  for (const bucket of BUCKETS) {
    const current = (await versionsIn(minio, bucket)).filter(({ kind, IsLatest }) => kind === "Version" && IsLatest === "true");
    const found = readdirSync(join(target, bucket), { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
    expect(found).toHaveLength(current.length);
    for (const { Key } of current)
      expect(readFileSync(join(target, bucket, Key)).equals((await ok(minio, "GET", `${bucket}/${Key}`)).bytes), Key).toBe(true);
  }
}

test.if(WITH_MACHINES)(
  `a store that is restored on three machines, and again on one, answers as MinIO does (QDFS_FUZZ_SEED=${SEED})`,
  async () => {
    const [volume, moved, ofOne, ofThree] = [newDir(), newDir(), newDir(), newDir()];
    const key = ["--backup-key", join(newDir(), "key")];
    const { callers, bucketPolicies, minioRights } = await addRights(volume);
    cpSync(join(volume, "drive"), moved, { recursive: true });
    await using minio = await startMinio(volume, ROOT_KEY);
    await using original = await oneMachine(moved, ["--leave-out"]);
    const histories = [minio, original].map((access) => new RandomHistory(access, SEED));
    for (const history of histories) {
      await history.createBuckets();
      await history.advance(120);
    }
    await original.qdfs("backup", "--to", ofOne, "--init", ...key);
    for (const history of histories) {
      await history.suspendVersioning();
      await history.advance(60);
      await history.configure();
    }
    await original.qdfs("backup", "--to", ofOne, ...key);
    await expectExtracted(minio, ofOne, key);

    const [ids, minioIds] = await Promise.all([idsIn(original), idsIn(minio)]);
    const answers = await answersOf(original, ids);
    expect(comparable(answers, ids)).toEqual(comparable(await answersOf(minio, minioIds), minioIds));
    const rights = await decisionsOf(original, callers);
    const { differences, allowedByBoth } = compareDecisions(minioRights, rights, bucketPolicies);
    expect(describe(differences.filter(({ allowedBy }) => allowedBy === "qdfs"))).toBe("");
    expect(allowedByBoth).toBeGreaterThan(rights.size / 10);
    await original[Symbol.asyncDispose]();

    // The original agrees with MinIO, so each restored store must equal it, including its times and its old version IDs.
    const restore = async (store, from: string) => {
      await store.qdfs("restore-backup", "--from", from, ...key);
      await store.qdfs("restore-backup", "--activate");
      expect(await answersOf(store, ids), from).toEqual(answers);
    };
    // The three machines have another root key, and a restore disables the service accounts of the former one.
    const enableKeyOfRoot = (store) => store.qdfs("user", "enable", "key-0");
    const dependsOnAddress = ({ caller, place }) =>
      JSON.stringify([caller.policies, bucketPolicies.get(bucketOf(place))]).includes("aws:SourceIp");
    const expectSameRights = async (store: Access, { isOnLoopback = true } = {}) => {
      const changed = [...(await decisionsOf(store, callers))].filter(
        ([id, decision]) => decision.isAllowed !== rights.get(id).isAllowed && (isOnLoopback || !dependsOnAddress(decision)),
      );
      expect(changed.map(([id, { isAllowed, refusal }]) => `${id}: ${isAllowed ? "allowed" : `refused. ${refusal}`}`)).toEqual(
        [],
      );
    };
    {
      await using three = await threeMachines();
      await restore(three, ofOne);
      await enableKeyOfRoot(three);
      await three.qdfs("backup", "--to", ofThree, "--init", ...key);
      await expectSameRights(three, { isOnLoopback: false });
    }
    // The three machines have a network of their own, from which MinIO cannot be reached.
    const inMinio = `${minio.endpoint}/backups/store`;
    await ok(minio, "PUT", "backups");
    {
      await using one = await oneMachine(newDir(), ["--secure"]);
      await restore(one, ofThree);
      await enableKeyOfRoot(one);
      await one.qdfs("backup", "--to", inMinio, "--init", ...key);
      await one.qdfs("backup", "--verify", inMinio, ...key);
    }
    await using last = await oneMachine(newDir(), ["--secure"]);
    await restore(last, inMinio);
    await expectSameRights(last);
  },
);
