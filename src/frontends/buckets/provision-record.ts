/**
 * What the cluster remembers of provisioning files (docs/guides/provisioning.md), so that a restart undoes nothing. It holds
 * salted digests, never values. Each field has a *history*: the values that files have given it, oldest first. Each server has
 * a place in that history, at the value that it declared last. Leaving a field out changes its history only by pruning.
 *
 * A start skips a value that is at the server's place or after it. So it neither repeats its own declarations nor undoes newer
 * ones, but an edit that returns a field to an earlier value is applied.
 */
import { createHmac } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import type { Client } from "../../client/client.ts";
import { ignoreFailure, messageOf } from "../../core/base/errors.ts";
import { canonicalJson } from "../../core/base/json.ts";
import { PROVISIONED } from "../../core/base/register-name.ts";
import type { ProvisionProblem } from "../../core/doctor/observations.ts";
import type { Runtime } from "../../core/ports.ts";
import { json, StoredValue } from "./stored-value.ts";

/** Older values of a field are forgotten, unless they are a server's place. */
const VALUES_MAX = 32;
/** How many fields are remembered beside those of the present file. */
const FIELDS_MAX = 20_000;
const PROBLEM_CHARS_MAX = 1_000;
export const SERVERS_MAX = 1_000;
const DIGEST_CHARS = 12;
export const RECORD_TIMEOUT_MS = 2_000;

/** The history of each field, by the digest of its name. A value is its digest and the indexes of the servers at that place. */
const Histories = v.record(v.string(), v.array(v.tuple([v.string(), v.array(v.number())])));

/** The kind and the name of entries, and the names of some of their fields. The field `absent` stands for the entry itself. */
const StoredOutline = v.array(v.tuple([v.string(), v.string(), v.array(v.string())]));
export type Outline = v.InferOutput<typeof StoredOutline>;

/** What flags, variables and chart values have declared (host/provisioning/start-record.ts). It has no secrets. */
const StoredStarts = v.looseObject({
  clusterId: v.string(),
  sources: v.array(
    v.looseObject({
      name: v.string(),
      topic: v.string(),
      values: v.array(v.tuple([v.string(), v.string()])),
      /** For a single server, the incarnation of its SuperNode at the last recorded start. */
      incarnation: v.optional(v.string()),
    }),
  ),
  /** The buckets that any source has ever declared public, also in a store from which they were restored. */
  published: v.array(v.string()),
});
export type StartRecord = v.InferOutput<typeof StoredStarts>;

/** Old records lack `origin`, and the optional fields after `entries`. */
const Stored = v.looseObject({
  salt: v.string(),
  /** The process that is applying a file (lease.ts). */
  holder: v.string(),
  renewedAtMs: v.number(),
  fields: Histories,
  /** Each server, why its file could not be applied, and a digest of that file's host and path. A single server is named "". */
  servers: v.array(v.looseObject({ name: v.string(), problem: v.optional(v.string()), origin: v.optional(v.string()) })),
  /** The buckets that a run has begun to create. */
  begun: v.array(v.string()),
  /** The last file that was applied completely, or "". `entries` has the kind, the name and the stated fields of its entries. */
  file: v.string(),
  entries: StoredOutline,
  /** What each file states, and the rights and rules that it has dropped and that the store still had at its last run. */
  files: v.optional(
    v.array(
      v.looseObject({
        path: v.string(),
        stated: StoredOutline,
        dropped: StoredOutline,
        /** The digests of where the file was read, and of its version. */
        origin: v.optional(v.string()),
        version: v.optional(v.string()),
      }),
    ),
  ),
  /** What the file with `prune` has adopted, and the dropped rights that had to stay, because they also restrict. */
  main: v.optional(v.looseObject({ adopted: StoredOutline, kept: StoredOutline })),
  /** The access keys that pruning has disabled, each with a stamp that changes when somebody else disables it, too. */
  disabled: v.optional(v.array(v.tuple([v.string(), v.string()]))),
  /** A server has started without a file before any was applied. So the first file is an edit, and no record of it was lost. */
  hasStartedWithoutFile: v.optional(v.boolean()),
  /** The histories of a restored backup, if this store had applied a file before the restore. */
  restored: v.optional(v.looseObject({ salt: v.string(), fields: Histories })),
  /** The servers whose last start has skipped a part of their file, because it counted as an older one. */
  outdated: v.optional(v.array(v.string())),
  /** The salts of the digests in restore-record.ts. */
  restoreSalts: v.optional(v.array(v.string())),
  starts: v.optional(StoredStarts),
  /** A start or `qdfs storage set` has had `--no-direct-shards` (direct-shards-offer.ts). */
  hasDeclinedDirectShards: v.optional(v.boolean()),
});
export type ProvisionRecord = v.InferOutput<typeof Stored>;

export function provisionRegister(client: Client): StoredValue<ProvisionRecord> {
  return new StoredValue(client, PROVISIONED, json(Stored, "the record of the provisioning file"));
}

/** Undefined: no file has been applied, not even in part. */
export async function readAppliedRecord(client: Client): Promise<ProvisionRecord | undefined> {
  const record = (await provisionRegister(client).read())?.value;
  return record && Object.keys(record.fields).length > 0 ? record : undefined;
}

export function isProvisionRecord(value: unknown): value is ProvisionRecord {
  return v.is(Stored, value);
}

export function emptyRecord(salt: string): ProvisionRecord {
  return { salt, holder: "", renewedAtMs: 0, fields: {}, servers: [], begun: [], file: "", entries: [] };
}

/** The digests of a field's name and of a value for it. */
export interface Claim {
  readonly field: string;
  readonly value: string;
}

export function claimOf(
  { salt }: Pick<ProvisionRecord, "salt">,
  kind: string,
  name: string,
  field: string,
  value: unknown,
): Claim {
  const digest = (...more: readonly unknown[]): string =>
    createHmac("sha256", salt)
      .update(canonicalJson([kind, name, field, ...more]))
      .digest("base64")
      .slice(0, DIGEST_CHARS);
  // A record may have the digest of `false` from a time when that value stored nothing. It must not count as applied.
  return { field: digest(), value: digest(field === "strict" && value === false ? "off" : value) };
}

/**
 * `new`: a start of the server must apply the value. `latest`: it is the last one that a file has given the field. `replaced`:
 * another file has given it a newer one. Without a server, only a value that is not in the history is new.
 */
export function standingOf(record: ProvisionRecord, claim: Claim, server?: string): "new" | "latest" | "replaced" {
  const history = record.fields[claim.field] ?? [];
  const own = record.servers.findIndex(({ name }) => name === server);
  const index = history.findLastIndex(([value]) => value === claim.value);
  if (index === -1 || index < history.findIndex(([, servers]) => servers.includes(own))) return "new";
  return index === history.length - 1 ? "latest" : "replaced";
}

/** Where the server is in the history of the claim's field. Undefined: the field has no history. */
export function placeOf(record: ProvisionRecord, { field }: Claim, server: string): "latest" | "earlier" | "unknown" | undefined {
  const history = record.fields[field] ?? [];
  if (history.length === 0) return undefined;
  const own = record.servers.findIndex(({ name }) => name === server);
  const index = history.findIndex(([, servers]) => servers.includes(own));
  if (index === -1) return "unknown";
  return index === history.length - 1 ? "latest" : "earlier";
}

/** Adds the applied values to their histories, and moves the server to its values. Returns `before` if that changes nothing. */
export function withClaims(
  before: ProvisionRecord,
  server: string | undefined,
  claims: readonly (Claim & { readonly isApplied: boolean })[],
): ProvisionRecord {
  const record = server === undefined ? before : withServer(before, server);
  const own = record.servers.findIndex(({ name }) => name === server);
  const stated = new Map(
    claims.map((claim) => {
      const old = record.fields[claim.field] ?? [];
      if (!claim.isApplied && standingOf(record, claim, server) === "new") return [claim.field, old];
      const history: typeof old = claim.isApplied && old.at(-1)?.[0] !== claim.value ? [...old, [claim.value, []]] : old;
      const place = own === -1 ? -1 : history.findLastIndex(([value]) => value === claim.value);
      const moved = history.map(([value, servers], index): (typeof old)[number] => {
        if (index !== place) return [value, servers.filter((other) => other !== own)];
        return [value, servers.includes(own) ? servers : [...servers, own]];
      });
      return [claim.field, moved.filter(([, servers], index) => servers.length > 0 || index >= moved.length - VALUES_MAX)];
    }),
  );
  if ([...stated].every(([field, history]) => isDeepStrictEqual(history, record.fields[field] ?? []))) return record;
  const others = Object.entries(record.fields).filter(([field]) => !stated.has(field));
  return { ...record, fields: Object.fromEntries([...others.slice(-FIELDS_MAX), ...stated]) };
}

/** Adds the server if there is room. Servers keep their indexes, because the histories refer to them. */
function withServer(record: ProvisionRecord, name: string): ProvisionRecord {
  const { servers } = record;
  if (servers.length >= SERVERS_MAX || servers.some((server) => server.name === name)) return record;
  return { ...record, servers: [...servers, { name }] };
}

/** Notes where a server reads its file. */
export function withOrigin(before: ProvisionRecord, name: string, origin: string | undefined): ProvisionRecord {
  const record = withServer(before, name);
  return { ...record, servers: record.servers.map((server) => (server.name === name ? { ...server, origin } : server)) };
}

/** Sets or clears the problem of a server. Returns `before` if that changes nothing. */
export function withProblem(before: ProvisionRecord, name: string, problem: string | undefined): ProvisionRecord {
  if (before.servers.find((server) => server.name === name)?.problem === problem) return before;
  const record = withServer(before, name);
  return { ...record, servers: record.servers.map((server) => (server.name === name ? { ...server, problem } : server)) };
}

/** Notes a start without a file, which also ends the server's problem. Returns `before` if that changes nothing. */
export function withoutFile(before: ProvisionRecord, server: string): ProvisionRecord {
  const record = withProblem(before, server, undefined);
  return record.file !== "" || record.hasStartedWithoutFile ? record : { ...record, hasStartedWithoutFile: true };
}

/** Stores why a file was not applied, for the doctor and the alert, if the cluster can do that now. Returns the reason. */
export async function reportProblem(client: Client, { random }: Runtime, server: string, error: unknown): Promise<string> {
  const problem = messageOf(error).slice(0, PROBLEM_CHARS_MAX);
  await provisionRegister(client)
    .update((record = emptyRecord(random.hex(32))) => withProblem(record, server, problem), { timeoutMs: RECORD_TIMEOUT_MS })
    .catch(ignoreFailure);
  return problem;
}

/** The servers that run without their file. Undefined: the cluster cannot answer now, or the client may not ask. */
export async function provisionProblems(client: Client): Promise<readonly ProvisionProblem[] | undefined> {
  const problemsIn = (record: ProvisionRecord | undefined): readonly ProvisionProblem[] =>
    record?.servers.flatMap(({ name, problem }) => (problem === undefined ? [] : { server: name, problem })) ?? [];
  return await provisionRegister(client)
    .read(RECORD_TIMEOUT_MS)
    .then((found) => problemsIn(found?.value), ignoreFailure);
}
