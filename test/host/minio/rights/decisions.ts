/** Asks MinIO or qdfs what each caller may do, and compares their decisions. */
import type { Access } from "../requests.ts";
import { ANONYMOUS, type Difference, EXCEPTIONS } from "./exceptions.ts";
import { type Caller, SECRET } from "./generate.ts";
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

export const PRIVATE = ["plain", LOCKED];
export const WITH_POLICY = ["site-a", "site-b", "site-c", "site-d"];
const PRIVATE_FOLDERS = ["plain/docs", "plain/user-10", `${LOCKED}/docs`];
const FOLDERS = [...PRIVATE_FOLDERS, ...WITH_POLICY.map((bucket) => `${bucket}/docs`)];

interface Decision extends Pick<Difference, "caller" | "operation" | "place" | "refusal"> {
  readonly isAllowed: boolean;
}

export const bucketOf = (place: string): string => place.split("/")[0];
const idOf = ({ accessKey = "anonymous" }: Caller, operation: string, place: string): string =>
  `${accessKey}, ${operation}, ${place}`;

export async function decisionsOf(root: Access, callers: readonly Caller[]): Promise<Map<string, Decision>> {
  const decisions = new Map<string, Decision>();
  const ask = async (probes: readonly Probe[]): Promise<void> => {
    // The first user may do everything in the buckets with a policy, and the second nothing.
    const asking = WITH_POLICY.includes(bucketOf(probes[0].place)) ? callers.slice(0, 2) : callers;
    for (const { operation, place, send } of probes)
      for (const caller of [ANONYMOUS, ...asking]) {
        if (caller.only && !(caller.only.test(operation) && /^plain(\/docs)?$/.test(place))) continue;
        const id = idOf(caller, operation, place);
        try {
          const answer = await send({
            endpoint: root.endpoint,
            accessKey: caller.accessKey,
            secretKey: SECRET,
            ...caller.session,
          });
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

export async function createProbedBuckets(minio: Access): Promise<void> {
  for (const bucket of [...PRIVATE, ...WITH_POLICY])
    await succeed(minio, "PUT", bucket, { headers: { "x-amz-bucket-object-lock-enabled": String(bucket === LOCKED) } });
  for (const folder of FOLDERS) await fillFolder(minio, folder);
}

/** `before` are the decisions of MinIO, and `after` those of qdfs. Known exceptions are left out. */
export function compareDecisions(
  before: Map<string, Decision>,
  after: Map<string, Decision>,
  bucketPolicies: Map<string, unknown>,
) {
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
          (before.get(idOf(other, operation, place)) ?? before.get(idOf(other, operation, bucketOf(place))))?.isAllowed === true,
      });
  }
  const isException = (one: Difference) =>
    EXCEPTIONS.some(({ allowedBy = one.allowedBy, covers }) => allowedBy === one.allowedBy && covers(one));
  return { differences: differences.filter((one) => !isException(one)), allowedByBoth };
}

/** One paragraph for each caller and direction. */
export function describe(differences: readonly Difference[]): string {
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
