/**
 * Runs backups on a schedule. Every server with `--backup-to` checks the store's record of backups, and the one that gets the
 * lease runs the backup that is due. The lease only avoids needless runs; the lock in the target is what keeps two runs apart.
 */
import * as v from "valibot";
import type { Client } from "../../client/client.ts";
import { pause } from "../../core/base/concurrency/sleep.ts";
import { ignoreFailure, messageOf } from "../../core/base/errors.ts";
import { BACKUP_SCHEDULE } from "../../core/base/register-name.ts";
import type { Runtime } from "../../core/ports.ts";
import {
  changeTarget,
  readTarget,
  recordBackupRun,
  recordedName,
  type TargetRecord,
} from "../../frontends/buckets/backup-runs.ts";
import { CONFIRM_EVERY_MS, hasRunningSchedule } from "../../frontends/buckets/backup-status.ts";
import { LEASE_RENEW_MS, Lease, type LeaseCodec } from "../../frontends/buckets/lease.ts";
import { json, StoredValue } from "../../frontends/buckets/stored-value.ts";
import { dueAttempt, parseTimesOfDay } from "./due.ts";

const CHECK_EVERY_MS = 60_000;
/** A cluster that is shutting down may no longer take writes, which must not delay the stop for long. */
const STOP_TIMEOUT_MS = 1_000;
/** A machine whose last run has failed lets the others go first, because the target may be mounted on only one of them. */
const DELAY_AFTER_FAILURE_MS = 2 * CHECK_EVERY_MS;

const Holder = v.looseObject({ holder: v.string() });
type Holder = v.InferOutput<typeof Holder>;
const CODEC: LeaseCodec<Holder> = { holderOf: ({ holder }) => holder, withHolder: (value, holder) => ({ ...value, holder }) };

export interface ScheduleOptions {
  readonly target: string;
  /** The value of `--backup-at`. */
  readonly at: string;
  /** The value of `--backup-keep`. */
  readonly keepMs: number | undefined;
  /** Ends the schedule. */
  readonly signal: AbortSignal;
  /** Runs one backup, which must end soon after `stop` fires. Returns why it has failed, or undefined. */
  backUp(stop: AbortSignal): Promise<string | undefined>;
  say(text: string): void;
}

export class BackupSchedule {
  readonly #client: Client;
  readonly #runtime: Runtime;
  readonly #options: ScheduleOptions;
  readonly #times: readonly number[];
  readonly #lease: Lease<Holder>;
  #isAnnounced = false;
  #delayMs = 0;

  constructor(client: Client, runtime: Runtime, options: ScheduleOptions) {
    this.#client = client;
    this.#runtime = runtime;
    this.#options = options;
    this.#times = parseTimesOfDay(options.at);
    const register = new StoredValue(client, BACKUP_SCHEDULE, json(Holder, "the lease of scheduled backups"));
    this.#lease = new Lease(runtime, register, CODEC, { timeoutMs: LEASE_RENEW_MS });
  }

  /** Runs until the signal fires. It never throws, because a problem with backups must not stop the server. */
  async run(): Promise<void> {
    const { target, at, signal, say } = this.#options;
    const { clock, timers } = this.#runtime;
    say(`scheduled daily at ${at}, to ${recordedName(target)}`);
    let isFailing = false;
    while (!signal.aborted) {
      try {
        await this.#check();
        isFailing = false;
      } catch (error) {
        if (!isFailing && !signal.aborted) say(`the schedule cannot use the store, and keeps trying: ${messageOf(error)}`);
        isFailing = true;
      }
      await pause(timers, CHECK_EVERY_MS - (clock.wallMs() % CHECK_EVERY_MS), signal);
    }
    // Any other machine that has this schedule confirms it again at its next check.
    const stopped = ({ schedule }: TargetRecord): Partial<TargetRecord> => ({
      schedule: schedule && { ...schedule, stoppedAfterMs: schedule.seenAtMs },
    });
    await changeTarget(this.#client, target, stopped, STOP_TIMEOUT_MS).catch(ignoreFailure);
  }

  async #check(): Promise<void> {
    if (this.#dueAttempt(await this.#confirmSchedule()) === undefined) return;
    if ((await this.#lease.tryAcquire(await this.#lease.read(), { holder: "" })) === undefined) return;
    const renew = async (): Promise<void> => {
      await this.#lease.renew({});
      await this.#confirmSchedule();
    };
    await this.#lease.whileHeld((lost) => this.#attempt(lost), { renew });
  }

  #dueAttempt(record: TargetRecord): number | undefined {
    return dueAttempt(record, this.#times, this.#runtime.clock.wallMs(), this.#delayMs);
  }

  /** Records that this schedule exists, so that `doctor` notices if it never leads to a backup. Returns the target's record. */
  async #confirmSchedule(): Promise<TargetRecord> {
    const { target, at, keepMs = null } = this.#options;
    const record = await readTarget(this.#client, target);
    const nowMs = this.#runtime.clock.wallMs();
    const isFresh = Math.abs(nowMs - (record.schedule?.seenAtMs ?? 0)) < CONFIRM_EVERY_MS;
    if (this.#isAnnounced && isFresh && hasRunningSchedule(record, nowMs)) return record;
    await changeTarget(this.#client, target, ({ schedule }) => {
      const sinceMs = Math.min(nowMs, schedule?.sinceMs ?? nowMs);
      const startedAtMs = this.#isAnnounced ? Math.min(nowMs, schedule?.startedAtMs ?? nowMs) : nowMs;
      return { schedule: { ...schedule, at, keepMs, sinceMs, startedAtMs, seenAtMs: nowMs, stoppedAfterMs: undefined } };
    });
    this.#isAnnounced = true;
    return record;
  }

  async #attempt(lost: AbortSignal): Promise<void> {
    const { target, signal, say, backUp } = this.#options;
    // Another machine may have finished the backup just before it released the lease.
    const before = await readTarget(this.#client, target);
    const number = this.#dueAttempt(before);
    if (number === undefined || signal.aborted) return;
    const startedAtMs = this.#runtime.clock.wallMs();
    // The attempt is counted first, so that a backup which takes the whole container down does not do so at every start.
    await changeTarget(this.#client, target, () => ({ attempt: { number, atMs: startedAtMs } }));
    say(`backing up to ${recordedName(target)}`);
    const problem = await backUp(AbortSignal.any([signal, lost])).catch(messageOf);
    if (lost.aborted && problem !== undefined) return say("the backup was stopped, because another machine has taken over");
    if (signal.aborted && problem !== undefined) {
      say("the backup was interrupted, and continues at the next start");
      return await changeTarget(this.#client, target, () => ({ attempt: before.attempt }));
    }
    say(problem === undefined ? "the backup has succeeded" : `the backup has failed, and will be tried again: ${problem}`);
    this.#delayMs = problem === undefined ? 0 : DELAY_AFTER_FAILURE_MS;
    // The command records its own outcome, unless it was killed or could not begin.
    if ((await readTarget(this.#client, target)).ranAtMs === before.ranAtMs)
      await recordBackupRun(this.#client, this.#runtime, { target, startedAtMs, problem });
  }
}
