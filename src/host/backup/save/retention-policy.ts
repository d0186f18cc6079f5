/** Decides what one run must keep: the buckets, the periods and the pins. It also updates what the backup remembers. */

import type { Client } from "../../../client/client.ts";
import { isOperatingFailure, messageOf } from "../../../core/base/errors.ts";
import { formatDuration, formatMany } from "../../../core/base/units.ts";
import type { Runtime } from "../../../core/ports.ts";
import { nameOfRun, readTargets } from "../../../frontends/buckets/backup-runs.ts";
import type { Backup } from "../format/backup.ts";
import { deleteExpiryGuard, writeExpiryGuard } from "../format/expiry-guard.ts";
import { type Generation, numberOf, type Pin } from "../format/records.ts";
import { type Replacement, type Retention, readRetention, writeRetention } from "../format/retention.ts";
import { changeExclusions, type ExclusionRequest } from "./exclusions.ts";
import { readPlan } from "./expire.ts";
import type { BackupLock } from "./lock.ts";
import { describeLosses, type Losses } from "./losses.ts";
import { impliedPeriod } from "./period.ts";
import { judgeLosses } from "./routine.ts";
import { RunCounter } from "./run-counter.ts";
import { NOT_RESTORED, type Unrestored } from "./unrestored.ts";

/** The reason of the pin that `qdfs confirm-restore` ends. It is stored, so it must not change. */
export const UNCONFIRMED_RESTORE = "the store was started from an older copy of its directory after it";
const GONE_BACK = "the whole store has gone back to an earlier state, as after a start from a copy or a snapshot";
const NOT_COMPARED = "the next one has a damaged list, so a loss of files could not be ruled out";

export interface RetentionRequest extends ExclusionRequest {
  /** The target as it was typed, which is how a schedule names it. */
  readonly typed?: string;
  /** The period that a flag has named. It replaces the remembered one. */
  readonly keepMs: number | undefined;
  readonly defaultKeepMs: number;
  /** The number of months that a flag has named. It replaces the remembered one. */
  readonly keepMonthly?: number | undefined;
  /** A shorter period, or fewer months, apply even if that deletes generations at once. */
  readonly yes?: boolean | undefined;
  /** Continue the backup of another cluster. */
  readonly adopts: boolean;
  /** The losses until now were intended, so they pin no generation. */
  readonly accepts: boolean;
  /** The numbers of the generations whose pins end. */
  readonly releases?: readonly number[];
  /** The buckets, as in `/cache/`, whose losses pin nothing from now on, and those whose losses do so again. */
  readonly exempts?: readonly string[];
  readonly unexempts?: readonly string[];
}

interface Options extends RetentionRequest {
  readonly client: Client;
  readonly runtime: Runtime;
  readonly backup: Backup;
  readonly lock: BackupLock;
  readonly warn: (text: string) => void;
}

type Periods = Pick<Retention, "keepMs" | "keepMonthly">;

export class RetentionPolicy {
  /** Until `shorten` has succeeded, it has the longer of the remembered and the requested periods. */
  retention: Retention;
  readonly excluded: ReadonlySet<string>;
  readonly #options: Options;
  readonly #previous: Generation | undefined;
  readonly #counter: RunCounter;
  readonly #requested: Periods;
  #replacements: Replacement[] = [];

  private constructor(options: Options, previous: Generation | undefined, retention: Retention, requested: Periods) {
    this.retention = retention;
    this.#requested = requested;
    this.excluded = new Set(retention.excluded);
    this.#options = options;
    this.#previous = previous;
    this.#counter = new RunCounter(options.client, options.backup.id, retention.counter);
  }

  /** Stores what the flags have changed, except shorter periods, so that it outlasts an interruption. It needs the lock. */
  static async begin(options: Options, previous: Generation | undefined): Promise<RetentionPolicy> {
    const { client, runtime, backup, typed = backup.target.address, exempts = [], unexempts = [], releases = [], warn } = options;
    const stored = await readRetention(backup, previous);
    const records = options.keepMs === undefined ? await readTargets(client) : [];
    const sources = {
      ...options,
      remembered: stored.keepMs,
      target: nameOfRun(records, { target: typed, address: backup.target.address }),
      nowMs: runtime.clock.wallMs(),
    };
    // A new backup has nothing to lose, so the schedules of other targets do not concern it.
    const isRelevant = ({ target }: { target: string }): boolean => previous !== undefined || target === sources.target;
    const keepMs = options.keepMs ?? impliedPeriod({ ...sources, records: records.filter(isRelevant) });
    if (stored.keepMs === "lost" && typeof keepMs === "number")
      warn(
        `the backup's file \`retention\` was lost or damaged, so its period is now ${formatDuration(keepMs)}. Repeat any earlier --exempt`,
      );
    for (const bucket of exempts)
      if (!stored.exempt.includes(bucket) && (await client.usage(bucket)).files === 0)
        warn(`${JSON.stringify(bucket)} is now exempt, but has no files. If the name is wrong, undo that with --unexempt`);
    const exempt = [...new Set([...stored.exempt, ...exempts])].filter((bucket) => !unexempts.includes(bucket));
    for (const bucket of unexempts) if (!stored.exempt.includes(bucket)) warn(`${JSON.stringify(bucket)} was not exempt`);
    for (const number of releases)
      if (!previous?.pins.some(({ generation }) => numberOf(generation) === number)) warn(`generation ${number} was not pinned`);
    const excluded = await changeExclusions(client, stored.excluded ?? [], options, warn);
    const keepMonthly = options.keepMonthly ?? stored.keepMonthly;
    const longer = { keepMs: longerOf(stored.keepMs, keepMs), keepMonthly: longerOf(stored.keepMonthly, keepMonthly) };
    const retention = { ...stored, ...longer, exempt, excluded };
    // In this order, an interruption never leaves monthly generations without their guard.
    if (keepMonthly) await writeExpiryGuard(backup);
    await writeRetention(backup, retention);
    if (retention.keepMonthly === 0) await deleteExpiryGuard(backup);
    return new RetentionPolicy(options, previous, retention, { keepMs, keepMonthly });
  }

  /** Remembers the shorter periods that flags have named. If that needs --yes, it changes nothing, and returns the reason. */
  async shorten(newest: Generation): Promise<string | undefined> {
    const { backup, yes, warn } = this.#options;
    const [before, after] = [this.retention, this.#requested];
    if (before.keepMs === after.keepMs && before.keepMonthly === after.keepMonthly) return undefined;
    const expiring = async ({ keepMs, keepMonthly }: Periods): Promise<number> =>
      (await readPlan(backup, newest, { keepMs, keepMonthly })).expired.length;
    const count = yes ? 0 : (await expiring(after)) - (await expiring(before));
    if (count > 0)
      return `the backup keeps its periods, because the shorter ones delete ${formatMany(count, "generation")} at once. If you mean that, back up once with them and --yes`;
    if (before.keepMs !== after.keepMs)
      warn(
        `this run shortens the backup's period from ${formatDuration(Number(before.keepMs))} to ${formatDuration(Number(after.keepMs))}`,
      );
    if (before.keepMonthly !== after.keepMonthly)
      warn(`this run lowers the number of monthly generations from ${before.keepMonthly} to ${after.keepMonthly}`);
    await this.#store({ ...before, ...after });
    if (after.keepMonthly === 0) await deleteExpiryGuard(backup);
    return undefined;
  }

  /** The pins of the new generation. `hasGap` says that a list of the previous one could not be compared. */
  async pinsAfter(losses: Losses, hasGap: boolean, unrestored: Unrestored | undefined): Promise<Pin[]> {
    const { client, runtime, backup, adopts, accepts, releases = [], warn } = this.#options;
    const previous = this.#previous;
    if (previous === undefined) return [];
    const isUnconfirmed = (await client.status()).raised.some(({ alarm }) => alarm.kind === "restored");
    const isOfRestore = ({ why }: Pin): boolean => why === UNCONFIRMED_RESTORE;
    // `--adopt --accept` may be repeated, as after an interruption, and must not release the pin that it has set.
    const isReleased = ({ generation, why }: Pin): boolean =>
      (accepts && !(adopts && why.startsWith(NOT_RESTORED))) || releases.includes(numberOf(generation));
    const names = await backup.generationNames();
    const pins: Pin[] = [];
    for (const pin of previous.pins) {
      if (isOfRestore(pin) ? !isUnconfirmed : isReleased(pin)) continue;
      if (names.includes(pin.generation)) pins.push(pin);
      else warn(`generation ${numberOf(pin.generation)} was pinned, but its file is gone, so it can no longer be restored`);
    }
    if (isUnconfirmed && !pins.some(isOfRestore)) pins.push({ generation: previous.name, why: UNCONFIRMED_RESTORE });
    else if (!accepts && (await this.#counter.hasGoneBack())) pins.push({ generation: previous.name, why: GONE_BACK });
    if (unrestored !== undefined) pins.push({ generation: previous.name, why: unrestored.why });

    const watched = losses
      .large()
      .filter(({ bucket }) => !this.excluded.has(bucket))
      .filter(({ bucket }) => !this.retention.exempt.includes(bucket) && !unrestored?.buckets.has(bucket));
    const now = { after: numberOf(previous.name), atMs: runtime.clock.wallMs() };
    const { unusual, replacements } = judgeLosses(watched, this.retention.replacements, pins, now);
    this.#replacements = replacements;
    if (accepts) return pins;
    if (unusual.length > 0) pins.push({ generation: previous.name, why: describeLosses(unusual) });
    const beforeGap = hasGap ? names.findLast((name) => name < previous.name) : undefined;
    return beforeGap === undefined ? pins : [...pins, { generation: beforeGap, why: NOT_COMPARED }];
  }

  /** This must follow the commit of the pins, so that the run after an interrupted one finds the same reasons for them. */
  async finish(): Promise<void> {
    const { warn } = this.#options;
    const onFailure = (error: unknown): undefined => {
      if (!isOperatingFailure(error)) throw error;
      warn(`the next run may not notice if the store goes back to a state before this one: ${messageOf(error)}`);
    };
    const counter = (await this.#counter.raise().catch(onFailure)) ?? this.retention.counter;
    await this.#store({ ...this.retention, counter, replacements: this.#replacements }).catch(onFailure);
  }

  async #store(changed: Retention): Promise<void> {
    const { backup, lock } = this.#options;
    await lock.confirm();
    await writeRetention(backup, changed);
    this.retention = changed;
  }
}

function longerOf(remembered: Periods["keepMs"], requested: Periods["keepMs"]): Periods["keepMs"] {
  return typeof remembered === "number" && typeof requested === "number" ? Math.max(remembered, requested) : requested;
}
