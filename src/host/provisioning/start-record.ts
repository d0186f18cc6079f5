/**
 * Tells an edit of flags, variables or chart values from a mere restart. The store remembers what each source has declared last,
 * in the field `starts` of its provisioning record. A source is a server, or the NAME of `--source`.
 */
import { isDeepStrictEqual } from "node:util";
import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { Runtime } from "../../core/ports.ts";
import {
  emptyRecord,
  type ProvisionRecord,
  provisionRegister,
  RECORD_TIMEOUT_MS,
  SERVERS_MAX,
  type StartRecord,
} from "../../frontends/buckets/provision-record.ts";

/** The name of the server of `qdfs up`, and of `qdfs server` with one directory. */
export const SINGLE_SERVER = "";
/** The value with which a source declares a bucket public. */
export const PUBLIC = "public";
export const POSTPONED = Symbol("postponed");
/** Stands for a value that a source has declared once, and no longer does. */
const DROPPED = "";
/** Stands for a value that may or may not have been applied. */
const UNKNOWN = "?";
/** The oldest names beyond this number are forgotten. */
const NAMES_MAX = 20_000;

export interface StartLog {
  notice(text: string): void;
  warning(text: string, fields: object): void;
}

export interface StartSource {
  readonly name: string;
  /** The source continues the record of this one, as the first machine does that of the single server that it has been. */
  readonly formerName?: string | undefined;
  /** This start has founded the store, so nobody can have decided anything yet. */
  readonly isFounder?: boolean;
}

export interface Starter {
  readonly client: Client;
  readonly runtime: Runtime;
  /** Undefined: a person gives a command, which always takes effect, and is not recorded. */
  readonly source: StartSource | undefined;
  readonly log: StartLog;
}

/**
 * `unknown`: the record does not have the source, has missed a start, or cannot be read or written.
 * `withdrawn`: the source has declared it public before, and no longer does. That is repeated in doubt, because it opens nothing.
 */
export type Standing = "edited" | "withdrawn" | "unchanged" | "unknown";

type Topic = "buckets" | "quorum" | "storage";
/** Resolves with `POSTPONED` if the value was not applied, so that a later call must treat it as this one did. */
type Apply = (name: string, standing: Standing) => Promise<unknown>;
type Values = ReadonlyMap<string, string>;

/**
 * Calls `apply` for each declared name, and records the values. Call it also if nothing is declared, so that a later addition
 * counts as an edit. Returns whether the record is up to date. @throws what `apply` throws
 */
export async function applyOnce(starter: Starter, topic: Topic, declared: Values, apply: Apply): Promise<boolean> {
  const { client, source } = starter;
  const record = source && (await readStartRecord(client, RECORD_TIMEOUT_MS).catch(ignoreFailure));
  if (source !== undefined && record !== undefined)
    return await applyAndRecord({ ...starter, source }, record, topic, declared, apply);
  for (const name of declared.keys()) await apply(name, source === undefined || source.isFounder ? "edited" : "unknown");
  return false;
}

async function applyAndRecord(
  starter: Starter & { readonly source: StartSource },
  record: StartRecord,
  topic: Topic,
  declared: Values,
  apply: Apply,
): Promise<boolean> {
  const { source } = starter;
  const stored = findSource(record, topic, source.name);
  const known = stored ?? findSource(record, topic, source.formerName);
  const incarnations = await readLastIncarnations(starter);
  const incarnation = incarnations.at(-1);
  const hasMissedStart = stored?.incarnation !== undefined && !incarnations.includes(stored.incarnation);
  const recorded = known || source.isFounder ? new Map(known?.values) : undefined;
  const last = recorded && hasMissedStart ? doubtEdits(recorded, declared) : recorded;
  const store = (values: Values): Promise<boolean> => storeValues(starter, source, topic, values, incarnation);
  const standings = judgeValues(declared, last, new Set(record.published));
  const values = new Map<string, string>(last ?? [...declared.keys()].map((name) => [name, UNKNOWN]));
  for (const name of values.keys()) if (!declared.has(name)) values.set(name, DROPPED);

  // Edits are marked before they are applied, so that no crash or failed write can make a start apply one twice.
  const marks = standings.filter(({ standing }) => standing === "edited").map(({ name }) => [name, UNKNOWN] as const);
  const needsMarks = marks.length > 0 && !source.isFounder;
  const mayEdit = !needsMarks || (await store(new Map([...values, ...marks])));
  let isRecorded = false;
  try {
    for (const { name, value, standing } of standings) {
      const isPostponed = standing === "edited" && !mayEdit;
      const outcome = await apply(name, isPostponed ? "unknown" : standing);
      if (!isPostponed && outcome !== POSTPONED) values.set(name, value);
    }
  } finally {
    // An edit that has failed gets its former value back, so that the next attempt is an edit again.
    const isSame =
      stored !== undefined && stored.incarnation === incarnation && isDeepStrictEqual(values, new Map(stored.values));
    isRecorded = (!needsMarks && isSame) || (await store(values));
  }
  return isRecorded && mayEdit;
}

/** Each start of a single server is an incarnation of its SuperNode, in every release. Returns the previous one and this one. */
async function readLastIncarnations({ client, source }: Starter): Promise<readonly string[]> {
  if (source?.name !== SINGLE_SERVER) return [];
  const { lives = [] } = (await client.refreshMap().catch(ignoreFailure)) ?? client.map;
  return lives.slice(-2).map(({ id }) => id);
}

/** A start that has left no record may have had the declared values already. */
function doubtEdits(recorded: Values, declared: Values): Values {
  const edits = [...declared].filter(([name, value]) => ![value, PUBLIC].includes(recorded.get(name) ?? DROPPED));
  return new Map([...recorded, ...edits.map(([name]) => [name, UNKNOWN] as const)]);
}

/** `last` is what the source has declared before. Repeating what another source has declared public is no edit. */
function judgeValues(
  declared: Values,
  last: Values | undefined,
  published: ReadonlySet<string>,
): readonly { readonly name: string; readonly value: string; readonly standing: Standing }[] {
  return [...declared].map(([name, value]) => {
    const before = last?.get(name);
    const isOld = before === undefined ? value === PUBLIC && published.has(name) : before === value;
    if (isOld) return { name, value, standing: "unchanged" };
    if (before === PUBLIC) return { name, value, standing: "withdrawn" };
    return { name, value, standing: last === undefined || before === UNKNOWN ? "unknown" : "edited" };
  });
}

/** Warns that a declaration is not applied, and names the command that applies it. */
export function warnNotApplied(log: StartLog, what: string, standing: Standing, command: string): void {
  const why = standing === "unchanged" ? "a declaration is applied only once" : "the store cannot tell whether that is new";
  log.warning(`${what}, because ${why}. To apply it, run: ${command}`, { notApplied: what, command });
}

/** @throws QdfsError as a read */
export async function readStartRecord(client: Client, timeoutMs?: number): Promise<StartRecord> {
  return extractStarts(client, (await provisionRegister(client).read(timeoutMs))?.value);
}

/** Notes buckets that the starts of a restored store have declared public. @throws QdfsError as a put */
export async function notePublished(client: Client, runtime: Runtime, buckets: readonly string[]): Promise<void> {
  if (buckets.length > 0) await updateStarts({ client, runtime }, (record) => addPublished(record, buckets));
}

/** A restored record may be that of another store, but the sources of another store are not those of this one. */
function extractStarts({ map: { clusterId } }: Client, record: ProvisionRecord | undefined): StartRecord {
  const starts = record?.starts;
  return starts?.clusterId === clusterId ? starts : { clusterId, sources: [], published: starts?.published ?? [] };
}

function findSource(
  { sources }: StartRecord,
  topic: Topic,
  name: string | undefined,
): StartRecord["sources"][number] | undefined {
  return sources.find((source) => source.topic === topic && source.name === name);
}

function addPublished(record: StartRecord, buckets: readonly string[]): StartRecord {
  return { ...record, published: [...new Set([...record.published, ...buckets])].slice(-NAMES_MAX) };
}

/** Returns false if the cluster cannot store them now. */
async function storeValues(
  starter: Starter,
  { name, formerName }: StartSource,
  topic: Topic,
  values: Values,
  incarnation: string | undefined,
): Promise<boolean> {
  const kept = [...values].filter(([, value]) => value !== DROPPED || values.size <= NAMES_MAX);
  const published = kept.filter(([, value]) => value === PUBLIC).map(([bucket]) => bucket);
  const own = { name, topic, values: kept, ...(incarnation !== undefined && { incarnation }) };
  const change = (record: StartRecord): StartRecord => {
    const others = record.sources.filter((other) => other.topic !== topic || ![name, formerName].includes(other.name));
    return { ...addPublished(record, published), sources: [...others, own].slice(-SERVERS_MAX) };
  };
  return (await updateStarts(starter, change, { timeoutMs: RECORD_TIMEOUT_MS }).catch(ignoreFailure)) !== undefined;
}

function updateStarts(
  { client, runtime }: Pick<Starter, "client" | "runtime">,
  change: (record: StartRecord) => StartRecord,
  options: { readonly timeoutMs?: number } = {},
): Promise<ProvisionRecord> {
  return provisionRegister(client).update((record = emptyRecord(runtime.random.hex(32))) => {
    const starts = change(extractStarts(client, record));
    return isDeepStrictEqual(starts, record.starts) ? record : { ...record, starts };
  }, options);
}
