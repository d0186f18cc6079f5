/**
 * The outcome of the latest backup to each target. The store keeps it, so that `doctor`, the web console and the metrics can
 * report on backups without access to a target or its key. It holds no secret.
 */
import { resolve } from "node:path";
import * as v from "valibot";
import type { Client } from "../../client/client.ts";
import { BACKUP_RUNS } from "../../core/base/register-name.ts";
import type { Runtime } from "../../core/ports.ts";
import { json, StoredValue } from "./stored-value.ts";

const TARGETS_MAX = 10;
const TEXT_LENGTH_MAX = 500;
const WRITE_TIMEOUT_MS = 5_000;

const TargetRecord = v.looseObject({
  target: v.string(),
  /** When the latest run ended. */
  ranAtMs: v.number(),
  /** When the latest successful run began. The backup holds everything that was written before that time. */
  successAtMs: v.optional(v.number()),
  problem: v.optional(v.string()),
  pinned: v.optional(v.string()),
});
export type TargetRecord = v.InferOutput<typeof TargetRecord>;

export interface BackupRun {
  /** The value of `--to`, as it was typed. */
  readonly target: string;
  readonly startedAtMs: number;
  /** Why the run failed or is incomplete. Undefined means that it succeeded. */
  readonly problem?: string | undefined;
  /** Why a generation is pinned until `--accept`. Null means that none is, and undefined that the run did not find out. */
  readonly pinned?: string | null | undefined;
}

/** The target with the latest run comes first. */
export function backupRuns(client: Client): StoredValue<TargetRecord[]> {
  return new StoredValue(client, BACKUP_RUNS, json(v.array(TargetRecord), "the record of backups"));
}

/** The name under which a target is recorded: an absolute path, or a URL without credentials. */
export function recordedName(target: string): string {
  const isUrl = /^[a-z][a-z0-9]*:\/\//i.test(target);
  const name = isUrl ? target.replace(/\/\/.*@/s, "//").replace(/\/+$/, "") : resolve(target);
  return name.slice(0, TEXT_LENGTH_MAX);
}

/** Records how a run has ended. @throws QdfsError as a put */
export async function recordBackupRun(client: Client, { clock }: Pick<Runtime, "clock">, run: BackupRun): Promise<void> {
  const target = recordedName(run.target);
  const withRun = (records: TargetRecord[] = []): TargetRecord[] => {
    const before = records.find((record) => record.target === target);
    const after: TargetRecord = {
      ...before,
      target,
      ranAtMs: clock.wallMs(),
      successAtMs: run.problem === undefined ? run.startedAtMs : before?.successAtMs,
      problem: run.problem?.slice(0, TEXT_LENGTH_MAX),
      pinned: run.pinned === undefined ? before?.pinned : run.pinned?.slice(0, TEXT_LENGTH_MAX),
    };
    const others = records.filter((record) => record !== before);
    if (others.length < TARGETS_MAX) return [after, ...others];
    // Mistyped targets must not displace the record of a real backup.
    const dropped = others.findLast(({ successAtMs }) => successAtMs === undefined) ?? others.at(-1);
    return [after, ...others.filter((record) => record !== dropped)];
  };
  await backupRuns(client).update(withRun, { timeoutMs: WRITE_TIMEOUT_MS });
}
