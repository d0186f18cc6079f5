/**
 * Generates users, groups, keys and policies on a real MinIO and records its decisions. Then it starts qdfs on MinIO's volume and
 * sends the same requests. QDFS_FUZZ_SEED selects other policies.
 */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { startMinio } from "../../../frontends/s3/minio/server.ts";
import { LONG } from "../../../support/long.ts";
import { launch, ROOT_KEY } from "../../../support/qdfs-server.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { bucketOf, compareDecisions, createProbedBuckets, decisionsOf, describe, PRIVATE, WITH_POLICY } from "./decisions.ts";
import type { Difference } from "./exceptions.ts";
import { Generator } from "./generate.ts";

const SEED = Number(process.env.QDFS_FUZZ_SEED ?? 1);
const newDir = temporaryDirs();

async function recordMinio(directory: string) {
  await using minio = await startMinio(directory, ROOT_KEY);
  await createProbedBuckets(minio);
  const generator = new Generator(minio, SEED);
  const callers = [...(await generator.addCallers(PRIVATE)), ...(await generator.addUsersWithConditions())];
  const bucketPolicies = new Map<string, unknown>();
  for (const bucket of WITH_POLICY) bucketPolicies.set(bucket, await generator.addBucketPolicy(bucket));
  return { callers, bucketPolicies, before: await decisionsOf(minio, callers) };
}

interface Warning {
  readonly narrowed?: { user?: string; accessKey?: string; bucket?: string; actions: string[] };
  readonly policyWarning?: string;
  readonly cannotCopy?: { name: string };
}

/** A warning must name the caller or the bucket's policy. If it lists actions, the refused one must be among them. */
function names({ narrowed, policyWarning, cannotCopy }: Warning, { caller, place, refusal }: Difference): boolean {
  const bucket = WITH_POLICY.find((name) => name === bucketOf(place));
  if (narrowed === undefined)
    return [caller.accessKey, caller.user, bucket].some((name) => name && (policyWarning ?? cannotCopy?.name)?.includes(name));
  // The refusal of a HEAD or of an anonymous request does not tell the action.
  const action = /s3:\w+/.exec(refusal)?.[0];
  const isConcerned = [caller.accessKey, caller.user, bucket].includes(narrowed.accessKey ?? narrowed.user ?? narrowed.bucket);
  return isConcerned && (action === undefined || narrowed.actions.includes(action));
}

test.if(LONG)(
  `a move allows nothing that MinIO refused, and names every right that it takes away (QDFS_FUZZ_SEED=${SEED})`,
  async () => {
    const directory = newDir();
    const { callers, bucketPolicies, before } = await recordMinio(directory);
    await using qdfs = await launch(join(directory, "drive"), ["--leave-out"]);
    await qdfs.ready;
    const after = await decisionsOf(qdfs, callers);
    const warnings = (qdfs.log().match(/^\{"warning":.*/gm) ?? []).map((line) => JSON.parse(line).warning);

    const { differences, allowedByBoth } = compareDecisions(before, after, bucketPolicies);
    const unexplained = differences.filter((one) => one.allowedBy === "qdfs" || !warnings.some((warning) => names(warning, one)));
    expect(unexplained.length, describe(unexplained)).toBe(0);
    // A move that left everybody out, or requests that nobody may make, would also explain every difference.
    expect(warnings.filter(({ cannotCopy }) => cannotCopy?.kind === "user")).toEqual([]);
    expect(allowedByBoth).toBeGreaterThan(after.size / 10);
  },
);
