/**
 * Generates users, groups, keys and policies on a real MinIO and records its decisions. Then it starts qdfs on MinIO's volume and
 * sends the same requests. QDFS_FUZZ_SEED selects other policies.
 */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { startMinio } from "../../../frontends/s3/minio/server.ts";
import { LONG } from "../../../support/long.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import type { Access } from "../requests.ts";
import { launch, ROOT_KEY } from "../server.ts";
import { ANONYMOUS, type Difference, EXCEPTIONS } from "./exceptions.ts";
import { type Caller, Generator, SECRET } from "./generate.ts";
import {
  bucketChanges,
  bucketReads,
  fillFolder,
  folderProbes,
  isAllowed,
  LOCKED,
  type Probe,
  preparedProbes,
  serverProbes,
  succeed,
} from "./probes.ts";

const SEED = Number(process.env.QDFS_FUZZ_SEED ?? 1);
const PRIVATE = ["plain", LOCKED];
const WITH_POLICY = ["site-a", "site-b", "site-c", "site-d"];
const PRIVATE_FOLDERS = ["plain/docs", "plain/user-10", `${LOCKED}/docs`];
const FOLDERS = [...PRIVATE_FOLDERS, ...WITH_POLICY.map((bucket) => `${bucket}/docs`)];
const newDir = temporaryDirs();

interface Decision extends Pick<Difference, "caller" | "operation" | "place" | "refusal"> {
  readonly isAllowed: boolean;
}

const bucketOf = (place: string): string => place.split("/")[0];
const idOf = ({ accessKey = "anonymous" }: Caller, operation: string, place: string): string =>
  `${accessKey}, ${operation}, ${place}`;

async function decisionsOf(root: Access, callers: readonly Caller[]): Promise<Map<string, Decision>> {
  const decisions = new Map<string, Decision>();
  const ask = async (probes: readonly Probe[]): Promise<void> => {
    // The first user may do everything in the buckets with a policy, and the second nothing.
    const asking = WITH_POLICY.includes(bucketOf(probes[0].place)) ? callers.slice(0, 2) : callers;
    for (const { operation, place, send } of probes)
      for (const caller of [ANONYMOUS, ...asking]) {
        if (caller.only && !(caller.only.test(operation) && /^plain(\/docs)?$/.test(place))) continue;
        const id = idOf(caller, operation, place);
        try {
          const answer = await send({ endpoint: root.endpoint, accessKey: caller.accessKey, secretKey: SECRET });
          const refusal = /<Message>(.*?)</.exec(answer.text())?.[1] ?? "";
          decisions.set(id, { caller, operation, place, refusal, isAllowed: isAllowed(answer) });
        } catch (cause) {
          throw new Error(id, { cause });
        }
      }
  };
  await Promise.all(FOLDERS.map(async (folder) => await ask(await folderProbes(root, folder))));
  await Promise.all(PRIVATE_FOLDERS.map(async (folder) => await ask(await preparedProbes(root, folder))));
  await Promise.all([...PRIVATE, ...WITH_POLICY].map((bucket) => ask(bucketReads(bucket))));
  await Promise.all([serverProbes(root), ...PRIVATE.map((bucket) => bucketChanges(root, bucket))].map(ask));
  return decisions;
}

async function recordMinio(directory: string) {
  await using minio = await startMinio(directory, ROOT_KEY);
  for (const bucket of [...PRIVATE, ...WITH_POLICY])
    await succeed(minio, "PUT", bucket, { headers: { "x-amz-bucket-object-lock-enabled": String(bucket === LOCKED) } });
  for (const folder of FOLDERS) await fillFolder(minio, folder);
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

/** One paragraph for each caller and direction. */
function describe(differences: readonly Difference[]): string {
  const groups = Map.groupBy(
    differences,
    ({ caller, allowedBy, policies }) => `Only ${allowedBy} allows ${caller.accessKey ?? "anonymous"} with ${policies}`,
  );
  const lines = (group: Difference[]): string[] =>
    [...Map.groupBy(group, ({ place }) => place)].map(
      ([place, all]) => `  ${place}: ${all.map((one) => one.operation).join(", ")}`,
    );
  return [...groups].flatMap(([title, group]) => [title, ...lines(group)]).join("\n");
}

test.if(LONG)(
  `a move allows nothing that MinIO refused, and names every right that it takes away (QDFS_FUZZ_SEED=${SEED})`,
  async () => {
    const directory = newDir();
    const { callers, bucketPolicies, before } = await recordMinio(directory);
    await using qdfs = await launch(join(directory, "drive"), ["--leave-out"]);
    await qdfs.ready;
    const after = await decisionsOf(qdfs, callers);
    const warnings = (qdfs.said().match(/^\{"warning":.*/gm) ?? []).map((line) => JSON.parse(line).warning);

    const differences: Difference[] = [];
    let allowedByBoth = 0;
    for (const [id, decision] of after) {
      const { caller, place } = decision;
      if (decision.isAllowed === before.get(id).isAllowed) allowedByBoth += Number(decision.isAllowed);
      else
        differences.push({
          ...decision,
          allowedBy: decision.isAllowed ? "qdfs" : "MinIO",
          policies: JSON.stringify({ ...caller.policies, bucket: bucketPolicies.get(bucketOf(place)) }),
          minioAllowed: (operation, other) =>
            (before.get(idOf(other, operation, place)) ?? before.get(idOf(other, operation, bucketOf(place))))?.isAllowed ===
            true,
        });
    }
    const unexplained = differences
      .filter((one) => one.allowedBy === "qdfs" || !warnings.some((warning) => names(warning, one)))
      .filter((one) => !EXCEPTIONS.some(({ allowedBy = one.allowedBy, covers }) => allowedBy === one.allowedBy && covers(one)));
    expect(unexplained.length, describe(unexplained)).toBe(0);
    // A move that left everybody out, or requests that nobody may make, would also explain every difference.
    expect(warnings.filter(({ cannotCopy }) => cannotCopy?.kind === "user")).toEqual([]);
    expect(allowedByBoth).toBeGreaterThan(after.size / 10);
  },
  600_000,
);
