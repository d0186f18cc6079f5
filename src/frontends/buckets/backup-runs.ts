/**
 * The outcome of the latest backup to each target. The store keeps it, so that `doctor`, the web console and the metrics can
 * report on backups without access to a target or its key. It holds no secret.
 */
import { resolve } from "node:path";
import * as v from "valibot";
import type { Client } from "../../client/client.ts";
import { redactSecrets } from "../../core/base/redact.ts";
import { BACKUP_RUNS } from "../../core/base/register-name.ts";
import type { BackupFinding } from "../../core/cluster/health/backup-status.ts";
import type { Runtime } from "../../core/ports.ts";
import { json, StoredValue } from "./stored-value.ts";

const TARGETS_MAX = 10;
const TEXT_LENGTH_MAX = 500;
const PINS_LENGTH_MAX = 2_000;
const TIMEOUT_MS = 5_000;
/** A recorded time that is further in the future than this is not believed. */
export const CLOCK_SKEW_MS_MAX = 3_600_000;

const Schedule = v.looseObject({
  /** The value of `--backup-at`. */
  at: v.string(),
  /** When a server first had this target, when one last started with it, and when one last confirmed that it still has it. */
  sinceMs: v.number(),
  startedAtMs: v.number(),
  seenAtMs: v.number(),
  /** This equals `seenAtMs` if a server with the schedule has stopped, and none has confirmed the schedule since. */
  stoppedAfterMs: v.optional(v.number()),
  /** The value of `--backup-keep`, or null without that flag. Old records lack it. */
  keepMs: v.nullish(v.number()),
});

const Findings = v.optional(v.array(v.object({ kind: v.string(), what: v.string() })));

const TargetRecord = v.looseObject({
  target: v.string(),
  /** The URL that an `s3://` name stands for. The same name can mean another bucket at another service. */
  address: v.optional(v.string()),
  targetFlags: v.optional(v.array(v.string())),
  /** When the latest run ended. */
  ranAtMs: v.optional(v.number()),
  /** When the latest successful run began. The backup holds everything that was written before that time. */
  successAtMs: v.optional(v.number()),
  problem: v.optional(v.string()),
  findings: Findings,
  /** The latest generation. The ID tells disks apart that take turns at one mount point. */
  newest: v.optional(v.looseObject({ backupId: v.string(), number: v.number(), excluded: v.optional(v.array(v.string())) })),
  pinned: v.optional(v.string()),
  heldBack: v.optional(v.string()),
  schedule: v.optional(Schedule),
  /** The schedule of a job outside the servers, and when that job last ran. */
  cron: v.optional(v.looseObject({ expression: v.string(), seenAtMs: v.number() })),
  /** The latest run that a schedule has begun. The numbers start again at each scheduled time. */
  attempt: v.optional(v.looseObject({ number: v.number(), atMs: v.number() })),
});
export type TargetRecord = v.InferOutput<typeof TargetRecord>;

/** Old records have some of their findings in `notes`. */
const StoredRecord = v.pipe(
  v.looseObject({ ...TargetRecord.entries, notes: Findings }),
  v.transform(
    ({ notes, ...record }): TargetRecord => (notes ? { ...record, findings: [...(record.findings ?? []), ...notes] } : record),
  ),
);

export interface BackupRun {
  /** The value of `--to`, as it was typed. */
  readonly target: string;
  /** The target's full URL or path, if the run got far enough to know it. */
  readonly address?: string | undefined;
  /** A server's schedule has started the run. It finds its record by the typed name alone. */
  readonly isScheduled?: boolean;
  /** `--endpoint-url` and `--profile` with their values. Those of a failed run do not replace any that have worked. */
  readonly targetFlags?: readonly string[] | undefined;
  readonly startedAtMs: number;
  /** Why the run failed or is incomplete. Undefined means that it succeeded. */
  readonly problem?: string | undefined;
  /** The generation that the run has added, and what it has noticed. Without a generation, the earlier findings stay. */
  readonly newest?: TargetRecord["newest"];
  readonly findings?: readonly BackupFinding[];
  /** One line for each pin, newest first. Null means that there is none, and undefined that the run did not find out. */
  readonly pinned?: string | null | undefined;
  /** Why expiry is held back, with null and undefined as for `pinned`. */
  readonly heldBack?: string | null | undefined;
  /** The cron expression of the job that has started the run. */
  readonly cron?: string | undefined;
}

/** The record that was changed last comes first. */
export function backupRuns(client: Client): StoredValue<TargetRecord[]> {
  return new StoredValue(client, BACKUP_RUNS, json(v.array(StoredRecord), "the record of backups"));
}

/** The name under which a target is recorded: an absolute path, or a URL without credentials. */
export function recordedName(target: string): string {
  const isUrl = /^[a-z][a-z0-9]*:\/\//i.test(target);
  const name = isUrl ? redactSecrets(target).replace(/\/+$/, "") : resolve(target);
  return name.slice(0, TEXT_LENGTH_MAX);
}

/** The name of a run's record. It is the full URL if the typed name belongs to a backup at another service. */
export function nameOfRun(records: readonly TargetRecord[], run: Pick<BackupRun, "target" | "address" | "newest">): string {
  const { target, address, newest, schedule } = recordIn(records, run.target);
  if (run.address === undefined || address === undefined || (newest ?? schedule) === undefined) return target;
  const own = recordIn(records, run.address);
  // One service can have several addresses, as inside and outside of a container.
  const continues = newest && run.newest?.backupId === newest.backupId && run.newest.number > newest.number;
  return own.target === address || (continues && own.newest === undefined) ? target : own.target;
}

/** Gives the typed name and its schedule to the record of `url`. The former owner of the name continues under its own URL. */
function handOver(records: readonly TargetRecord[], typed: string, url: string): TargetRecord[] {
  const { target, address = target, schedule, attempt, ...former } = recordIn(records, typed);
  return [
    { ...recordIn(records, url), target, address: url, schedule, attempt },
    { ...former, target: address, targetFlags: withoutEndpoint(former.targetFlags ?? []) },
    ...records.filter((record) => ![target, address, url].includes(record.target)),
  ];
}

/** A full URL takes no `--endpoint-url`. */
function withoutEndpoint(flags: readonly string[]): string[] {
  return flags.filter((_, at) => flags[at - (at % 2)] !== "--endpoint-url");
}

/** Records how a run has ended. @throws QdfsError as a put */
export async function recordBackupRun(client: Client, { clock }: Pick<Runtime, "clock">, run: BackupRun): Promise<void> {
  const recorded = (records: TargetRecord[] = []): TargetRecord[] => {
    const change = (before: TargetRecord): Partial<TargetRecord> => outcomeOf(run, before, clock.wallMs());
    const name = nameOfRun(records, run);
    return run.isScheduled && name !== recordedName(run.target)
      ? withChange(handOver(records, run.target, name), run.target, change)
      : withChange(records, name, change);
  };
  await backupRuns(client).update(recorded, { timeoutMs: TIMEOUT_MS });
}

function outcomeOf(run: BackupRun, before: TargetRecord, nowMs: number): Partial<TargetRecord> {
  const { startedAtMs, problem, pinned, targetFlags = [] } = run;
  const isS3Name = /^s3:/i.test(before.target);
  const flags = (isS3Name ? targetFlags : withoutEndpoint(targetFlags)).map((word) =>
    redactSecrets(word).slice(0, TEXT_LENGTH_MAX),
  );
  return {
    ranAtMs: nowMs,
    ...((run.newest || !before.newest) && isS3Name && run.address && { address: recordedName(run.address) }),
    ...((run.newest || !before.newest) && { targetFlags: flags.length > 0 ? flags : undefined }),
    ...(run.newest && { newest: run.newest, ...findingsOf(run, before) }),
    problem: problem && redactSecrets(problem).slice(0, TEXT_LENGTH_MAX),
    ...(problem === undefined && { successAtMs: startedAtMs }),
    ...(pinned !== undefined && { pinned: pinned?.slice(0, PINS_LENGTH_MAX) }),
    ...(run.heldBack !== undefined && { heldBack: run.heldBack ?? undefined }),
    ...(run.cron && { cron: { expression: run.cron.slice(0, TEXT_LENGTH_MAX), seenAtMs: nowMs } }),
  };
}

/** A target that has lost its newest generations looks intact. Only the store notices that a number is used again. */
function findingsOf({ newest, findings = [], startedAtMs }: BackupRun, before: TargetRecord): Partial<TargetRecord> {
  const all = findings.map(({ kind, what }) => ({ kind, what: redactSecrets(what).slice(0, TEXT_LENGTH_MAX) }));
  const last = (before.ranAtMs ?? 0) <= startedAtMs ? before.newest : undefined;
  if (newest !== undefined && last?.backupId === newest.backupId && last.number >= newest.number)
    all.push({
      kind: "backup-damaged",
      what: `the generations from number ${newest.number} on had vanished before the latest run`,
    });
  return { findings: all };
}

/** The record of a target, which is empty if the target is new. @throws QdfsError as a read */
export async function readTarget(client: Client, typed: string): Promise<TargetRecord> {
  return recordIn(await readTargets(client), typed);
}

/** @throws QdfsError as a read */
export async function readTargets(client: Client): Promise<readonly TargetRecord[]> {
  return (await backupRuns(client).read(TIMEOUT_MS))?.value ?? [];
}

/** Replaces the fields that `change` returns. @throws QdfsError as a put */
export async function changeTarget(
  client: Client,
  typed: string,
  change: (before: TargetRecord) => Partial<TargetRecord>,
  timeoutMs: number = TIMEOUT_MS,
): Promise<void> {
  await backupRuns(client).update((records = []) => withChange(records, typed, change), { timeoutMs });
}

function withChange(
  records: readonly TargetRecord[],
  typed: string,
  change: (before: TargetRecord) => Partial<TargetRecord>,
): TargetRecord[] {
  const before = recordIn(records, typed);
  const after = { ...before, ...change(before) };
  const others = records.filter((record) => record !== before);
  if (others.length < TARGETS_MAX) return [after, ...others];
  // Mistyped targets must not displace the record of a real backup.
  const dropped = others.findLast(({ successAtMs }) => successAtMs === undefined) ?? others.at(-1);
  return [after, ...others.filter((record) => record !== dropped)];
}

function recordIn(records: readonly TargetRecord[], typed: string): TargetRecord {
  const target = recordedName(typed);
  return records.find((record) => record.target === target) ?? { target };
}
