/**
 * The time of a DataNode (P59). The *tracked time* advances with the elapsed time, and is set only by clocks that pass a
 * check. With three or more machines, the clocks of a majority must agree. With one or two, all clocks must agree, and must also
 * match the elapsed time; a larger step forward is recorded as an unconfirmed jump (steps.ts).
 *
 * In doubt, the answers of this class differ, and each errs on the side that keeps data: `nowMs` is the latest time that may be
 * true, and `passedMs` is a time that has certainly passed. datanode/health/clock-check.ts supplies the readings.
 */

import { majorityOf } from "../../base/arithmetic.ts";
import { assert } from "../../base/errors.ts";
import type { NodeNumber } from "../../base/ids.ts";
import { DAY_MS } from "../../base/units.ts";
import { CLOCK_CHECK_MS, CLOCK_JUMP_MS_MAX, CLOCK_OFF_MS_MAX } from "../../limits.ts";
import type { Clock } from "../../ports.ts";
import {
  type ClockReport,
  ClockState,
  type ClockSteps,
  type Configuration,
  type Version,
} from "../../wire/generated/messages.ts";
import { retainedUntilMs } from "../retention/locks.ts";
import { agreedTimeMs, isPossibleTime, middleOf, VOTING_MACHINES_MIN } from "./agreement.ts";
import { elapsedClock, type RunningTime, runningFrom } from "./running-time.ts";
import {
  dateAtMs,
  doubtBeforeMs,
  doubtMs,
  NO_STEPS,
  setbackOver,
  withDoubtUpTo,
  withHistoryOf,
  withJump,
  withStep,
} from "./steps.ts";
import { HAS_JUMPS, recordIn, type StepRecord, type StoredTime } from "./stored-time.ts";

/** A system clock that is this close to the cluster time is used as it is, because NTP is more exact than our readings. */
const EXACT_MS = 1_000;
/** How far `passedMs` advances beyond the last check. The monotonic clock is a single clock, too. */
const UNCHECKED_MS_MAX = 3 * CLOCK_CHECK_MS;
/** The share of the elapsed time by which a working clock may drift. */
const DRIFT_SHARE = 0.001;
/** For this long after a start, NTP may still take back a wrong time with which the machine has booted. */
const BOOT_MS = 3_600_000;
/** How long the DataNodes that start together may take to answer each other. */
const PEERS_START_MS = 60_000;
/** A smaller change of the cluster time is not recorded as a step. */
const STEP_MS_MIN = 2 * EXACT_MS;

/**
 * A DataNode goes through the phases in this order, and may skip the first two.
 * - `new`: it knows no time, so nothing expires, and changes may have to wait (`mayDate`).
 * - `resumed`: it continues from a stored time, which lacks the time for which the machine was off.
 * - `verified`: it has checked the clocks since its start, or has the time from a DataNode that has.
 */
type Phase = { readonly name: "new" } | { readonly name: "resumed" | "verified"; readonly tracked: RunningTime };

type Peer = Pick<ClockReport, "trackedMs" | "verified" | "jumpMs" | "steps">;

/** The result of asking the other DataNodes. All times refer to the present moment. */
export interface Readings {
  /** The number of machines, including this one and those that have not answered. */
  readonly machineCount: number;
  /** The system clock of each other machine that has answered. */
  readonly clocksMs: readonly number[];
  readonly peers: readonly Peer[];
  /** Whether a new disk may begin with its system clock, because no older DataNode could tell it the time. */
  readonly mayBegin: boolean;
  readonly haveAllAnswered: boolean;
  /** Whether the DataNodes that have not answered all lack an address, for example because a new disk has taken it. */
  readonly isNobodyLeftToAsk: boolean;
  /** Whether the DataNodes that have not answered are all gone, and none of them holds data (`areGoneWithoutData`). */
  readonly areOthersGoneWithoutData: boolean;
  /** The DataNodes whose clocks were read, including this one. */
  readonly answered: readonly NodeNumber[];
}

export class ClusterTime {
  readonly #clock: Clock;
  readonly elapsedMs: () => number;
  readonly #startedMs: number;
  /** The time of the start, as the disk had stored it, or as it follows from a confirmed clock. */
  #storedMs: number | undefined;
  #checkedMs: number;
  #phase: Phase = { name: "new" };
  #state: ClockState = ClockState.UNCHECKED;
  /** 0 before the first check. */
  #machineCount = 0;
  /** The DataNodes that answered the last check, and whether all of them have answered any one check. */
  #answered: readonly NodeNumber[] = [];
  #hasHeardAll = false;
  #isNobodyLeftToAsk = false;
  /** The cluster time until the phase is `verified`. */
  #guess: RunningTime;
  #passedLimitMs = 0;
  /** With one or two machines, the tracked time may not go back behind `#floor`, nor step forward by more than `#leadMs`. */
  #floor = { timeMs: 0, atMs: 0 };
  #leadMs = CLOCK_OFF_MS_MAX;
  /** Whether there was a jump that the record lacks, because the disk is older than its record. Only in the phase `resumed`. */
  #hasUnrecordedJump = false;
  #record: StepRecord;
  /** The last answer of `nowMs`, minus the elapsed time. It changes when the cluster time steps. */
  #offsetMs: number | undefined;

  constructor(clock: Clock, stored: StoredTime) {
    const { writtenAtMs, clockJumpMs } = stored;
    this.#clock = clock;
    this.elapsedMs = elapsedClock(clock);
    this.#startedMs = this.elapsedMs();
    this.#checkedMs = this.#startedMs;
    this.#record = recordIn(stored);
    if (isPossibleTime(writtenAtMs)) {
      this.#storedMs = writtenAtMs;
      this.#resume(writtenAtMs, clockJumpMs);
      this.#offsetMs = writtenAtMs + this.#record.aheadMs - this.#startedMs;
    } else this.#steps = NO_STEPS;
    this.#guess = runningFrom(this.#guessMs([clock.wallMs()], false), this.elapsedMs);
  }

  /** The cluster time, which new versions get. Without a vote, it follows a clock that is set forward at once. */
  readonly nowMs = (): number => {
    const systemMs = this.#clock.wallMs();
    if (this.#machineCount === 0) return this.#exact(this.#guess());
    const isVerified = this.#phase.name === "verified";
    const mayBeRight = isPossibleTime(systemMs) && (!this.#hasVote || this.#phase.name === "new");
    if (isVerified && mayBeRight && this.#machineCount === 1) this.#takeBackJumps(systemMs);
    const nowMs = Math.max(this.#exact(isVerified ? this.#expectedMs() : this.#guess()), mayBeRight ? systemMs : 0);
    this.#recordStep(nowMs);
    return nowMs;
  };

  /**
   * The time by which something with the date `sinceMs` is deleted for its age. It leaves out the unconfirmed jumps since that
   * date, by default all of them. Without agreement it stands still, possibly at 0.
   */
  readonly passedMs = (sinceMs = 0): number =>
    Math.min(this.#trackedMs(), this.#passedLimitMs) + doubtBeforeMs(this.#steps, sinceMs);

  /** The latest date that is certainly `ageMs` old. */
  readonly agoMs = (ageMs: number): number => dateAtMs(this.#steps, this.passedMs() - ageMs);

  /**
   * The time by which the lock of a version ends. A lock may have been set by an earlier time than the version's date: after a
   * step back, or by a client whose clock has not jumped.
   */
  readonly lockTimeMs = ({ writtenAtMs, headers }: Pick<Version, "writtenAtMs" | "headers">): number => {
    if (retainedUntilMs(headers) <= writtenAtMs) return this.passedMs();
    return this.passedMs(setbackOver(this.#steps, writtenAtMs)?.fromMs ?? writtenAtMs);
  };

  /**
   * Whether `nowMs` may date a version of a file with these replicas. A disk that knows no time waits for the DataNodes that may
   * know it. They may be down for good, so after PEERS_START_MS, or if they have no address, it waits only for a quorum, which
   * the write needs anyway.
   */
  mayDate({ sets }: Configuration): boolean {
    if (this.#phase.name !== "new" || this.#hasHeardAll) return true;
    if (!this.#isNobodyLeftToAsk && this.elapsedMs() - this.#startedMs < PEERS_START_MS) return false;
    return sets.every(({ nodes, w }) => nodes.filter((node) => this.#answered.includes(node)).length >= w);
  }

  /** The DataNodes that have answered the last check, including this one. */
  get answered(): readonly NodeNumber[] {
    return this.#answered;
  }

  /** Whether the cluster time may have been later than `timeMs`, and have stepped back. Old disks have recorded no steps. */
  mayHaveBeenAfter(timeMs: number): boolean {
    const lacksHistory = (this.#steps.runs[0]?.fromMs ?? this.#record.runFromMs) === 0;
    return (lacksHistory && !this.#hasVote) || (this.#steps.setbacks.at(-1)?.toMs ?? 0) > timeMs;
  }

  /** Whether the time may include downtime that no vote has confirmed. A machine that boots with a wrong clock looks the same. */
  get mayAssumeDowntime(): boolean {
    if (this.#phase.name !== "verified") return true;
    const stoppedMs = this.#storedMs ?? this.#steps.runs.at(-1)?.toMs ?? Number.POSITIVE_INFINITY;
    return !this.#hasVote && this.#trackedMs() - (this.elapsedMs() - this.#startedMs) - stoppedMs > CLOCK_JUMP_MS_MAX;
  }

  get stored(): StoredTime {
    const clockJumpMs = this.#jumpMs > 0 ? HAS_JUMPS : 0;
    return { writtenAtMs: this.#trackedMs(), clockJumpMs, clockSteps: JSON.stringify(this.#record) };
  }

  report(): ClockReport {
    return {
      systemMs: this.#clock.wallMs(),
      trackedMs: this.#trackedMs(),
      passedMs: this.passedMs(),
      verified: this.#phase.name === "verified",
      jumpMs: this.#jumpMs,
      state: this.#state,
      steps: this.#steps,
    };
  }

  /** Sets the time by the machines' clocks, if they pass the check. */
  check(readings: Readings): void {
    const { machineCount } = readings;
    assert(machineCount > readings.clocksMs.length, "each machine has one clock");
    this.#machineCount = machineCount;
    this.#answered = readings.answered;
    this.#hasHeardAll ||= readings.haveAllAnswered;
    this.#isNobodyLeftToAsk = readings.isNobodyLeftToAsk;
    const clocksMs = [this.#clock.wallMs(), ...readings.clocksMs];
    if (this.#phase.name !== "verified") this.#learnFrom(readings.peers);
    // The first time is taken without the DataNodes that have dated nothing, and if need be without their machines.
    const isFirstTime = this.#phase.name === "new" && readings.areOthersGoneWithoutData;
    const hasMajority = clocksMs.length >= majorityOf(machineCount);
    const agreedMs = agreedTimeMs(clocksMs, isFirstTime && !hasMajority ? clocksMs.length : machineCount);
    const isWaiting = !this.#hasVote && this.#awaitsPeers(readings, agreedMs);

    if (isFirstTime && agreedMs !== undefined) this.#trust(agreedMs);
    else if (isWaiting || !hasMajority) this.#state = ClockState.UNCHECKED;
    else if (agreedMs === undefined) this.#state = ClockState.DISAGREED;
    else if (this.#hasVote || this.#phase.name === "new") this.#trust(agreedMs);
    else this.#compareWithElapsed(agreedMs);

    // While no clock shows the downtime, versions get dates that lack it. So a later correction is a jump, or it would age them.
    const isUnset = (timeMs: number): boolean => !isPossibleTime(timeMs) || timeMs < this.#floor.timeMs;
    if (this.#phase.name === "resumed" && !this.#hasVote && hasMajority && clocksMs.every(isUnset))
      this.#leadMs = CLOCK_JUMP_MS_MAX;

    // Without any known time, earlier readings still count, because a clock may have been set back since.
    const candidatesMs = this.#phase.name === "new" ? [...clocksMs, this.#guess()] : clocksMs;
    if (this.#phase.name !== "verified") this.#guess = runningFrom(this.#guessMs(candidatesMs, hasMajority), this.elapsedMs);
    const reachedMs = this.#hasVote ? agreedMs : Math.min(...clocksMs) - doubtMs(this.#steps);
    if (reachedMs !== undefined) this.#passedLimitMs = Math.max(0, reachedMs + UNCHECKED_MS_MAX);
    this.#checkedMs = this.elapsedMs();
    this.nowMs(); // records the step, if there was one
    assert(this.#phase.name !== "new" || this.passedMs(Infinity) === 0, "nothing expires before a time is known");
    const isCertain = this.#phase.name === "verified" && this.#jumpMs === 0;
    assert(this.#state !== ClockState.AGREED || isCertain, "an agreed time is verified, and has no unconfirmed jump");
  }

  /** Accepts the system clock, because an operator says that it is right. */
  confirm(): void {
    assert(this.#state === ClockState.JUMPED, "only a jump is confirmed");
    this.#trust(this.#clock.wallMs());
    this.#storedMs = this.#trackedMs() - (this.elapsedMs() - this.#startedMs);
  }

  get #hasVote(): boolean {
    return this.#machineCount >= VOTING_MACHINES_MIN;
  }

  get #steps(): ClockSteps {
    return this.#record.steps;
  }

  set #steps(steps: ClockSteps) {
    this.#record = { ...this.#record, steps };
  }

  get #jumpMs(): number {
    return this.#hasUnrecordedJump ? HAS_JUMPS : doubtMs(this.#steps);
  }

  #trackedMs(): number {
    return this.#phase.name === "new" ? 0 : this.#exact(this.#phase.tracked());
  }

  /** What the clocks show if they have not stepped since the last check. */
  #expectedMs(): number {
    assert(this.#phase.name !== "new", "a new disk expects no time");
    return this.#phase.tracked() + doubtMs(this.#steps);
  }

  #exact(timeMs: number): number {
    const systemMs = this.#clock.wallMs();
    return Math.abs(systemMs - timeMs) <= EXACT_MS ? systemMs : timeMs;
  }

  #recordStep(nowMs: number): void {
    const elapsedMs = this.elapsedMs();
    if (this.#offsetMs === undefined) this.#record = { ...this.#record, runFromMs: nowMs };
    const toMs = this.#offsetMs === undefined ? nowMs : Math.ceil(this.#offsetMs + elapsedMs);
    this.#offsetMs = nowMs - elapsedMs;
    if (Math.abs(nowMs - toMs) > STEP_MS_MIN) {
      const run = { fromMs: Math.min(this.#record.runFromMs, toMs), toMs };
      this.#record = { ...this.#record, steps: withStep(this.#steps, run, nowMs), runFromMs: nowMs };
    }
    const aheadMs = this.#phase.name === "new" ? 0 : nowMs - this.#phase.tracked();
    if (Math.abs(aheadMs - this.#record.aheadMs) > STEP_MS_MIN) this.#record = { ...this.#record, aheadMs };
  }

  /** Continues from a time that was right before the machine was off. A jump of unknown size cannot be told from downtime. */
  #resume(timeMs: number, jumpMs: number): void {
    assert(this.#phase.name !== "verified", "a stored time never replaces a verified one");
    this.#phase = { name: "resumed", tracked: runningFrom(timeMs, this.elapsedMs) };
    this.#floor = { timeMs, atMs: this.elapsedMs() };
    this.#hasUnrecordedJump = jumpMs > 0 && this.#steps.jumps.length === 0;
    this.#leadMs = this.#hasUnrecordedJump ? CLOCK_JUMP_MS_MAX : CLOCK_OFF_MS_MAX;
  }

  /** What looks like downtime to this disk may be a jump that the other disks have seen while this one was down or full. */
  #awaitsPeers({ mayBegin, haveAllAnswered }: Readings, agreedMs = 0): boolean {
    if (this.#phase.name === "new") return !mayBegin;
    if (this.#phase.name === "verified" || haveAllAnswered || this.elapsedMs() - this.#startedMs >= PEERS_START_MS) return false;
    return agreedMs - this.#expectedMs() > CLOCK_JUMP_MS_MAX;
  }

  /** DataNodes that kept running know how long this one was off. The others know a jump that it has missed, or a first time. */
  #learnFrom(peers: readonly Peer[]): void {
    const knowing = peers.filter(({ trackedMs }) => isPossibleTime(trackedMs));
    const verified = knowing.filter((peer) => peer.verified);
    const middleMs = middleOf(verified.map(({ trackedMs }) => trackedMs));
    const source =
      verified.find(({ trackedMs }) => trackedMs === middleMs) ??
      knowing.find(({ jumpMs, trackedMs }) => jumpMs > this.#jumpMs && trackedMs > this.#trackedMs() - PEERS_START_MS) ??
      (this.#phase.name === "new" ? knowing[0] : undefined);
    if (source === undefined) return;
    const known = source.steps ?? NO_STEPS;
    this.#steps = { ...withHistoryOf(this.#steps, known), jumps: known.jumps };
    if (source.verified) this.#verify(source.trackedMs);
    else this.#resume(source.trackedMs, source.jumpMs);
  }

  /** Whether the elapsed time explains that a clock shows `clockMs`. */
  #isPlausible(clockMs: number): boolean {
    if (this.#phase.name === "new") return isPossibleTime(clockMs);
    // A clock may fall behind the elapsed time by a day, as that of a virtual machine can. That expires nothing early.
    const sinceFloorMs = this.elapsedMs() - this.#floor.atMs;
    const earliestMs = this.#floor.timeMs + Math.max(-CLOCK_JUMP_MS_MAX, sinceFloorMs - DAY_MS);
    return clockMs >= earliestMs && clockMs <= this.#expectedMs() + this.#leadMs;
  }

  /** Takes a time that needs no comparison with the elapsed time, and ends all doubt. */
  #trust(timeMs: number): void {
    this.#state = ClockState.AGREED;
    this.#steps = withDoubtUpTo(this.#steps, 0);
    this.#verify(timeMs);
    this.#raiseFloor(timeMs);
  }

  /** Takes the time of one or two machines as far as the elapsed time explains it. */
  #compareWithElapsed(clockMs: number): void {
    this.#takeBackJumps(clockMs);
    // What remains of a jump after a correction may be small enough to be accepted.
    if (clockMs - this.#trackedMs() <= Math.min(this.#leadMs, CLOCK_JUMP_MS_MAX)) this.#steps = withDoubtUpTo(this.#steps, 0);
    const [isPlausible, expectedMs] = [this.#isPlausible(clockMs), this.#expectedMs()];
    if (isPlausible) this.#accept(clockMs - doubtMs(this.#steps), clockMs - expectedMs);
    else if (clockMs > expectedMs + EXACT_MS) {
      if (this.#phase.name === "resumed") this.#verify(this.#trackedMs());
      this.#steps = withJump(this.#steps, { fromMs: expectedMs, toMs: clockMs });
    }
    this.#state = isPlausible && this.#jumpMs === 0 ? ClockState.AGREED : ClockState.JUMPED;
  }

  /** A clock that goes back first undoes the unconfirmed jumps. */
  #takeBackJumps(clockMs: number): void {
    if (this.#steps.jumps.length > 0 && clockMs < this.#expectedMs() - EXACT_MS)
      this.#steps = withDoubtUpTo(this.#steps, clockMs - this.#trackedMs());
  }

  /** Moves the tracked time by `stepMs`, to `timeMs`. */
  #accept(timeMs: number, stepMs: number): void {
    // Each step uses up some of the lead, which recovers slowly. So many small jumps count as one large jump.
    const leftMs = this.#phase.name === "verified" ? Math.min(DAY_MS, this.#leadMs - stepMs) : CLOCK_JUMP_MS_MAX;
    const driftMs = DRIFT_SHARE * (this.elapsedMs() - this.#checkedMs);
    this.#track(timeMs, Math.max(leftMs - driftMs, Math.min(leftMs + driftMs, CLOCK_JUMP_MS_MAX)));
    this.#raiseFloor(timeMs);
  }

  #raiseFloor(timeMs: number): void {
    const atMs = this.elapsedMs();
    if (atMs - this.#startedMs > BOOT_MS && timeMs > this.#floor.timeMs) this.#floor = { timeMs, atMs };
  }

  #verify(timeMs: number): void {
    if (this.#phase.name === "new" || !this.#isPlausible(timeMs)) this.#floor = { timeMs, atMs: this.elapsedMs() };
    this.#track(timeMs, CLOCK_JUMP_MS_MAX);
  }

  #track(timeMs: number, leadMs: number): void {
    this.#phase = { name: "verified", tracked: runningFrom(timeMs, this.elapsedMs) };
    this.#leadMs = leadMs;
    this.#hasUnrecordedJump = false;
  }

  /**
   * The time for new versions while it is unknown how long the machine was off. The latest time that may be true is the safe one:
   * a version with an earlier time would expire early once the time is known.
   */
  #guessMs(clocksMs: readonly number[], hasMajority: boolean): number {
    const plausibleMs = clocksMs.filter((timeMs) => this.#isPlausible(timeMs));
    if (this.#phase.name === "new") return plausibleMs.length > 0 ? Math.max(...plausibleMs) : this.#clock.wallMs();
    return Math.max(
      this.#expectedMs(),
      ...(plausibleMs.length === 0 && hasMajority ? clocksMs.filter(isPossibleTime) : plausibleMs),
    );
  }
}
