/**
 * The authorization tables for session requests and chunk transfers; control-calls.ts has those of the control plane. Each server
 * checks every request against them first, and denies whatever they do not list. In an open cluster callers are not
 * authenticated, so everything is allowed.
 */

import { QdfsError } from "../base/errors.ts";
import type { AccessRole, Path } from "../base/ids.ts";
import {
  ACCESS_KEYS,
  fileOf,
  isAboutUsers,
  isAtOrBelow,
  isPolicy,
  isWebhook,
  PROVISIONED,
  RESTORES,
  USERS,
} from "../base/register-name.ts";
import { shellCommand } from "../base/shell.ts";
import { USERS_ACCOUNT } from "../cluster/accounts.ts";
import { authorFor } from "../cluster/user-authors.ts";
import type { Caller, Clock, Grant, OpenedChunk } from "../ports.ts";
import type { Claim, Mutate, RequestBody } from "../wire/generated/messages.ts";
import { fitsTicket, isShardName } from "../wire/stripe.ts";

export const READERS = ["reader", "editor", "writer", "admin", "gateway", "datanode", "supernode"] as const;
export const WRITERS = ["writer", "admin"] as const;
/** The roles that may change files. Only WRITERS may also change settings, and delete versions permanently. */
export const EDITORS = ["editor", ...WRITERS] as const;
export const ADMINS = ["admin"] as const;
const SERVERS = ["datanode", "supernode"] as const;
export const DATANODES = ["datanode"] as const;
export const SUPERNODES = ["supernode"] as const;

/**
 * Requests on sessions, the most frequent first. Some kinds have a second form, which only servers need. Their handlers are in
 * datanode/dispatcher.ts.
 */
const REQUESTS = {
  read: READERS,
  mutate: EDITORS,
  "mutate a webhook": [...WRITERS, "gateway"], // gateways store their delivery progress there
  accept: DATANODES,
  prepare: DATANODES,
  changes: SERVERS,
  fetch: READERS,
  blocks: READERS, // its handler also checks the owners of the chunk
  settle: READERS,
  "settle anew": [...EDITORS, ...SERVERS], // it always writes, also for files that do not exist
  confirm: READERS,
  "confirm and share": DATANODES,
  sequence: SERVERS,
  suspect: READERS,
  map: SERVERS,
  rescan: SUPERNODES,
  scan: DATANODES,
  complete: DATANODES,
  take: DATANODES,
  compare: DATANODES,
  erase: DATANODES,
  remember: DATANODES,
  release: [...EDITORS, ...DATANODES], // it never frees a chunk that a version names (P22)
  reclaim: DATANODES,
  uncache: [...EDITORS, "gateway"],
  rules: EDITORS,
  vouch: READERS, // of shards whose names they know
  checkPieces: DATANODES,
  needs: DATANODES,
  recheck: DATANODES,
  inspect: DATANODES,
  parityKey: DATANODES, // a writer that knew a key or fingerprints could construct wrong parity that passes
  vouchParity: DATANODES,
  record: EDITORS, // as for storing a chunk
  share: EDITORS,
} as const satisfies Readonly<Record<RequestField | Special, readonly AccessRole[]>>;

export type RequestField = Exclude<keyof RequestBody, "trace">;
type Special = "mutate a webhook" | "settle anew" | "confirm and share";
export type RequestKind = keyof typeof REQUESTS;

/** Advice for callers who have no token, or a revoked or invalid one. */
export const LOGIN_ADVICE = "Log in with a token: qdfs login. An administrator gets one from qdfs token create";

/** Requests about a chunk. Its owners are registers of files. */
const CHUNKS = { store: EDITORS, read: READERS } as const;
/**
 * Only replicas store shards without a ticket (P44, P57). A shard has no owners: a replica tells its name to those who may read
 * the chunk.
 */
const SHARDS = { store: DATANODES, read: READERS } as const;

const FIELDS = Object.keys(REQUESTS).filter((kind): kind is RequestField => !kind.includes(" "));

const CHANGES = [
  "put",
  "remove",
  "restore",
  "copy",
  "amend",
  "discard",
  "attributes",
  "claim",
  "lease",
  "leftOut", // it is last, because it may also come with a put or a removal
] as const satisfies readonly (keyof Mutate)[];
export type ChangeKind = (typeof CHANGES)[number] | "unknown";

export function changeIn(mutate: Mutate): ChangeKind {
  for (const kind of CHANGES) if (mutate[kind]) return kind;
  return "unknown"; // a change from a newer version
}

/** The claim that a change writes (P47). */
export function claimIn({ put, copy, claim }: Mutate): Claim | undefined {
  return put?.version.claim ?? copy?.move?.arriving ?? claim?.claim ?? undefined;
}

/** The field that holds what is asked for. Undefined: this version does not know it. */
export function fieldOf(request: RequestBody): RequestField | undefined {
  for (const field of FIELDS) if (request[field]) return field;
  return undefined;
}

/** Undefined: this version does not know what is asked for. */
export function kindOf(request: RequestBody): RequestKind | undefined {
  const kind = fieldOf(request);
  if (kind === "mutate" && isWebhook(request.mutate?.path ?? "")) return "mutate a webhook";
  if (kind === "settle" && request.settle?.anew) return "settle anew";
  if (kind === "confirm" && request.confirm?.from) return "confirm and share";
  return kind;
}

/** Why the caller may not send this request; undefined: it may. */
export function refusalOf(kind: RequestKind, request: RequestBody, { grant }: Caller, clock: Clock): QdfsError | undefined {
  if (grant === undefined) return undefined;
  // Check the expiry on every request, because a session can outlive its token.
  const why =
    validateExpiry(grant, clock) ??
    validateRole(kind, REQUESTS[kind], grant) ??
    outside(request, grant) ??
    settingsRefusal(request, grant) ??
    discardRefusal(request, grant) ??
    policyRefusal(request, grant) ??
    usersRefusal(request);
  if (why === undefined) return undefined;
  // An earlier attempt may have been carried out while the caller still had the right (P13).
  if (request.mutate && request.mutate.attempt > 1)
    return new QdfsError("OUTCOME_UNKNOWN", `${why}. An earlier attempt may have been carried out`);
  return new QdfsError("ACCESS_DENIED", why);
}

/** @throws QdfsError ACCESS_DENIED: the caller may not do this, or not with a chunk of these owners */
export function checkChunk(
  what: keyof typeof CHUNKS,
  owners: readonly Path[],
  { grant, note }: Caller,
  findOwner?: OpenedChunk["findOwner"],
): void {
  if (grant === undefined) return;
  const isCovered = (one: Path): boolean => covers(grant, one);
  const owner = owners.find(isCovered) ?? findOwner?.(isCovered, grant.prefixes);
  const strange = owner === undefined ? `${grant.name} has no access to the file of this chunk` : undefined;
  const why = validateRole(`${what} a chunk`, CHUNKS[what], grant) ?? strange;
  const outcome = why === undefined ? "done" : "ACCESS_DENIED";
  note?.({ what: `${what} chunks`, path: owner ?? owners[0], outcome, isRead: true });
  if (why !== undefined) throw new QdfsError("ACCESS_DENIED", why);
}

/** Undefined: the caller has one of the roles that may do `what`. */
export function roleRefusalOf(what: string, allowed: readonly AccessRole[], { grant }: Caller): QdfsError | undefined {
  const why = grant && validateRole(what, allowed, grant);
  return why === undefined ? undefined : new QdfsError("ACCESS_DENIED", why);
}

/** A client checks this before work of several steps, whose first ones need fewer rights. @throws QdfsError ACCESS_DENIED */
export function requireRole(what: string, allowed: readonly AccessRole[], grant: Grant | undefined): void {
  // A gateway acts with the rights of an S3 key, which only the servers know.
  const why = grant && grant.role !== "gateway" ? validateRole(what, allowed, grant) : undefined;
  if (why !== undefined) throw new QdfsError("ACCESS_DENIED", why);
}

/** @throws QdfsError ACCESS_DENIED: the caller may not do this with a shard */
export function checkShard(what: keyof typeof SHARDS, { grant, note }: Caller): void {
  const why = grant && validateRole(`${what} a shard`, SHARDS[what], grant);
  if (why === undefined) return;
  note?.({ what: `${what} shards`, outcome: "ACCESS_DENIED", isRead: true });
  throw new QdfsError("ACCESS_DENIED", why);
}

/**
 * Checks a request to store a chunk or a shard. A shard that comes with a ticket is a writer's, and needs the same rights as its
 * chunk. The ticket keeps the writer from storing anything under the names of other shards (P57).
 * @throws QdfsError ACCESS_DENIED
 */
export function checkStore(name: string, owner: Path, ticket: string | undefined, caller: Caller): void {
  if (ticket !== undefined && !(isShardName(name) && fitsTicket(name, ticket)))
    throw new QdfsError("ACCESS_DENIED", "the ticket does not fit the name of the shard");
  if (isShardName(name) && ticket === undefined) checkShard("store", caller);
  else checkChunk("store", [owner], caller);
}

/**
 * Whether a writer is believed that its shards are its chunk (P68): a gateway or server that acts for a user, an administrator,
 * or anybody in an open cluster. Each of them could overwrite the file anyway.
 */
export function isTrustedWriter({ grant, proved }: Caller): boolean {
  return grant === undefined || grant.role === "admin" || Boolean(proved?.owner);
}

/** Undefined: the token has not expired. */
export function validateExpiry({ name, untilMs = 0 }: Grant, clock: Clock): string | undefined {
  if (untilMs === 0 || clock.wallMs() <= untilMs) return undefined;
  return `the token of ${name} has expired. An administrator makes a new one: qdfs token create`;
}

/** As in "anna is a reader". */
export function identityOf({ name, role }: Grant): string {
  return `${name} is ${role === "admin" || role === "editor" ? "an" : "a"} ${role}`;
}

function validateRole(what: string, allowed: readonly AccessRole[], grant: Grant): string | undefined {
  const { name, role } = grant;
  if (allowed.includes(role)) return undefined;
  if (role === "newcomer") return `the token ${name} is for \`qdfs datanode\`, and for nothing else. ${LOGIN_ADVICE}`;
  const needed = [...WRITERS, ...ADMINS].find((one) => allowed.includes(one));
  // For operations reserved for servers, no token is suggested.
  const way =
    needed === undefined
      ? ` (${what})`
      : `. An administrator makes a token that allows it: ${shellCommand`qdfs token create --role ${needed}`}`;
  return `${identityOf(grant)}, and may not do this${way}`;
}

/** People and services may be limited to some directories. Undefined: the request stays within them. */
function outside(
  { mutate, read, fetch, settle, confirm, suspect, record, release, share, rules }: RequestBody,
  grant: Grant,
): string | undefined {
  if (rules) return writesInBucket(grant, rules.directory) ? undefined : validatePathAccess(grant, rules.directory);
  const about = mutate ?? read ?? fetch ?? settle ?? confirm ?? suspect ?? record ?? release;
  const problem = about ? validatePathAccess(grant, about.path) : undefined;
  if (problem !== undefined || !(mutate || share)) return problem;
  // Check the claim's paths too, because other clients may finish the move with their own permissions.
  const claim = mutate ? claimIn(mutate) : undefined;
  const others = [mutate?.copy?.from, claim?.to, claim?.from, share?.path, share?.from];
  return others.map((other) => (other ? validatePathAccess(grant, other) : undefined)).find((one) => one !== undefined);
}

/** Every register that does not belong to a file or a directory holds settings. */
function settingsRefusal({ mutate }: RequestBody, grant: Grant): string | undefined {
  if (grant.role !== "editor" || !mutate || fileOf(mutate.path).startsWith("/")) return undefined;
  return validateRole("change settings", WRITERS, grant);
}

/** What an editor deletes goes to the trash. The file's home checks what it takes back (register/mutations.ts). */
function discardRefusal({ mutate }: RequestBody, grant: Grant): string | undefined {
  if (grant.role !== "editor" || !mutate) return undefined;
  const { discard, remove } = mutate;
  const isPermanent = discard ? !discard.takesBack : remove?.noTrash && !remove.moved;
  return isPermanent ? validateRole("delete permanently", WRITERS, grant) : undefined;
}

/**
 * Changing a bucket's policy needs a separate permission. A policy grants with its author's permissions, so a caller may only
 * store one under its own name, or remove it. Other changes are denied, because they could restore somebody else's policy.
 */
function policyRefusal({ mutate }: RequestBody, grant: Grant): string | undefined {
  if (!mutate || !isPolicy(mutate.path)) return undefined;
  if (grant.role !== "admin" && !grant.policies) return `${identityOf(grant)}, and may not change policies`;
  const change = changeIn(mutate);
  const by = mutate.put?.version.by;
  const isPermitted = change === "remove" || (change === "put" && by === authorFor(grant, by));
  return isPermitted ? undefined : `${grant.name} may only remove a policy, or put one under that name`;
}

/** Any other change than a put could bring back an earlier version of the users, and with it a removed user. */
function usersRefusal({ mutate }: RequestBody): string | undefined {
  return mutate?.path === USERS && changeIn(mutate) !== "put" ? "only a put may change the stored users" : undefined;
}

/** Whether `directory` is a bucket in a part of which the grant allows writes. */
export function writesInBucket({ role, prefixes }: Grant, directory: Path): boolean {
  const isBucket = /^\/[^/]+$/.test(directory);
  return isBucket && EDITORS.some((one) => one === role) && prefixes.some((prefix) => isAtOrBelow(prefix, directory));
}

/** Why the grant does not apply to this register; undefined: it does. */
export function validatePathAccess(grant: Grant, name: Path): string | undefined {
  return covers(grant, name) ? undefined : `${grant.name} has no access to ${JSON.stringify(guardedPath(name))}`;
}

/** The file or directory to which a register belongs. The registers of a bucket belong to its directory. */
export function guardedPath(name: Path): Path {
  return fileOf(name).replace(/^(?:bucket|policy|mirror|left-out) /, "");
}

/**
 * Whether a grant applies to a register. The registers of webhooks belong to the gateways, not to a directory. The register of
 * the access keys dates from when the cluster was open. If somebody still uses one of those keys, others must not read its
 * secret. The registers about users are for admins, servers, and the account with which gateways act for users.
 */
export function covers({ name: caller, role, prefixes, policies }: Grant, name: Path): boolean {
  // Only S3 keys have the right `policies`, so a token that happens to have the account's name is not let in.
  if (isAboutUsers(name)) return ["admin", ...SERVERS].includes(role) || (caller === USERS_ACCOUNT && policies === true);
  if (role === "gateway" && isWebhook(name)) return true;
  // Their digests would let a reader try out guesses at the secrets of users.
  if (name === PROVISIONED || name === RESTORES) return ["admin", ...SERVERS].includes(role);
  if (name === ACCESS_KEYS) return role === "datanode" || role === "supernode";
  const file = guardedPath(name);
  return prefixes.some((prefix) => prefix === "/" || isAtOrBelow(file, prefix));
}
