/** Finds where a key can work, so that the configurations which the web console offers for it need no correction. */
import { ABILITIES, EXTENTS, NO_REACH, type Reach } from "../../../core/views/reach.ts";
import { isListedBucket } from "../../buckets/bucket-name.ts";
import { audienceOf } from "../../iam/bucket-access.ts";
import type { AnyCaller } from "../../iam/effective-grants.ts";
import type { Owners } from "../../iam/owners.ts";
import { mayCreateAnyBucket } from "../../iam/policy/user-rights.ts";
import { ownReachAt, placeAt } from "../../iam/reach/places.ts";
import { Probe } from "../../iam/reach/probe.ts";
import { FULL_ACCESS, type KeyAccess } from "../models/client-configs.ts";
import { type ConsoleRequest, notManager } from "../requests/call.ts";
import { onBucket } from "../requests/needs.ts";
import { bucketsInPolicies, foldersInPolicies } from "../requests/policy-folders.ts";

const CANDIDATES_MAX = 200;

type Caller = NonNullable<AnyCaller>;

/** About the query's `accessKey`, or else about the caller. A user may ask only about its own service accounts. */
export async function keyAccess(request: ConsoleRequest): Promise<KeyAccess> {
  const { client, runtime, rights, query, gateway } = request;
  const asked = query.get("accessKey");
  const accessKey = asked ?? gateway?.accessKey;
  if (asked === null && rights.isOperator) return { ...FULL_ACCESS, accessKey };
  const { owners, subjects } = await audienceOf(client, runtime);
  const [named, other] = subjects.find(([one]) => one.kind !== "group" && (one.accessKey ?? one.name) === asked) ?? [];
  if (asked !== null && !rights.isManager && named?.user !== rights.user) throw notManager();
  const caller = asked === null ? rights.authorizerFor(onBucket("ListBucket", ""))?.context?.signer?.caller : other;
  let best: KeyAccess = { accessKey, folder: null, reach: NO_REACH, mayCreateBuckets: caller !== undefined && mayCreate(caller) };
  if (caller === undefined) return best;
  let count = 0;
  for await (const folder of candidates(request, owners, caller)) {
    // Public access would lead to a folder that is not meant for the key, and may end at any time.
    const reach = await ownReachAt(await placeAt(owners, folder, runtime.clock.wallMs()), caller);
    if (scoreOf(reach) > scoreOf(best.reach)) best = { ...best, folder, reach };
    if (++count === CANDIDATES_MAX || scoreOf(reach) === scoreOf(FULL_ACCESS.reach)) break;
  }
  return best;
}

function mayCreate(caller: Caller): boolean {
  if (caller.kind === "user") return mayCreateAnyBucket(caller.policies);
  return caller.rights === undefined || (caller.rights.role === "writer" && caller.rights.prefixes.includes("/"));
}

function scoreOf(reach: Reach): number {
  return ABILITIES.reduce((sum, ability) => sum + EXTENTS.indexOf(reach[ability]), 0);
}

/** The markers of the folders that are worth a check, with those that the caller's policies name first. */
async function* candidates({ buckets, runtime }: ConsoleRequest, owners: Owners, caller: Caller): AsyncGenerator<string> {
  if (mayCreate(caller)) yield FULL_ACCESS.folder;
  const own = caller.kind === "user" ? [...caller.policies.granting, ...caller.policies.limiting] : [];
  const statementsFor = async (bucket: string) => {
    const { audited } = await placeAt(owners, `/${bucket}/`, runtime.clock.wallMs());
    return audited === undefined ? own.flatMap(({ statements }) => statements) : new Probe(audited, caller).statements;
  };
  const policies = { statementsFor, user: caller.name };
  const ownPolicies = { ...policies, statementsFor: async () => own.flatMap(({ statements }) => statements) };
  const existing = new Set((await buckets.list()).filter(isListedBucket).map(({ name }) => name));
  const named = [...(await bucketsInPolicies(policies)), ...(caller.kind === "user" ? [] : (caller.rights?.prefixes ?? []))];
  for (const bucket of new Set([...named.map((name) => name.replace("/", "")), ...existing]))
    if (existing.has(bucket))
      yield* new Set([
        ...(await foldersInPolicies(ownPolicies, bucket)),
        `/${bucket}/`,
        // The bucket's policy also names public folders. They must not be preferred to a place where the key may do as much.
        ...(await foldersInPolicies(policies, bucket)),
      ]);
}
