/**
 * Keeps a mirror target up to date while this process holds the mirror's lease. It follows the source's change feed, or makes a
 * full pass, as next-step.ts decides. docs/internals/mirror.md has the rules.
 */
import { backoffMs } from "../../../core/base/concurrency/backoff.ts";
import { forEachConcurrently, inParallel } from "../../../core/base/concurrency/parallel.ts";
import { pause } from "../../../core/base/concurrency/sleep.ts";
import { codeOf, isExpected, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { HOUR_MS } from "../../../core/base/units.ts";
import { NEVER_RESTORED } from "../../../core/cluster/map/snapshot.ts";
import { DAY_MS } from "../../../core/cluster/retention/lifecycle.ts";
import { COPY_IS_FULL, completeAtMs, type FailedKey, type MirrorState } from "../../buckets/mirrors.ts";
import { storedVersions } from "../../buckets/versions.ts";
import { Windows } from "../../buckets/windows.ts";
import { BOUNDS, weigh } from "../import/copy-bucket.ts";
import { ancestorsOf, refuseLoop } from "./ancestry.ts";
import type { BeginOptions } from "./begin.ts";
import { isUnmarked, markAsTarget } from "./begin.ts";
import { ForeignChanges, type TargetChanges } from "./foreign-changes.ts";
import { applyKeep, type KeepOptions } from "./keep.ts";
import type { MirrorLease } from "./lease.ts";
import { type LossScope, LossWindow, PASS_LOSSES_MIN } from "./losses.ts";
import { IDLE_PAUSE_MS, isBetweenPasses, isRepairRequested, type LoopState, nextStep, pauseMsAfter } from "./next-step.ts";
import { copySettings, hasVersioning } from "./settings.ts";
import type { Changes } from "./source.ts";
import {
  type Depth,
  type Item,
  isSame,
  keepsAllVersions,
  MIRROR_AUTHOR,
  type MirrorParts,
  MirrorTarget,
  throwIfAborted,
  type UpdateOptions,
} from "./target.ts";

export interface FollowOptions extends KeepOptions, Pick<BeginOptions, "beginsAgain"> {
  /** The interval of full passes, if the source has no change feed. */
  readonly everyMs: number;
  /** The share of the objects, from 0 to 1, that one pass may delete or set back. */
  readonly lossMax: number;
}

const ERROR_PAUSE_MS_MAX = 10_000;
const SETTINGS_MS = 60_000;
/** How often the target is checked for changes by others. */
const FOREIGN_MS = 5_000;
/** Failed keys are tried again after this time, or after ten times as long as their last attempt took. */
const RETRY_MS = 5_000;
/** The failed keys that the register lists, and the length of each reason. */
const FAILED_MAX = 20;
const WHY_LENGTH_MAX = 300;
/** How often a page of the feed is repeated if more of its keys fail than the register can list, as during an outage. */
const PAGE_TRIES_MAX = 3;
/** If the daily comparison finds more differences, a full pass repairs them. */
const SUSPECTS_MAX = 1_000;
/** The further failed keys that the log names. */
const LOGGED_MAX = 10_000;

/** The source looks emptied, rolled back or replaced. */
class Stop extends QdfsError {
  constructor(why: string) {
    super("WRONG_STATE", why);
  }
}

/** The outcome of updating some objects. */
class Outcome {
  /** The first failures, by key. */
  readonly failures = new Map<string, string>();
  /** The number of further ones. */
  overflow = 0;
  /** The objects whose update would be a loss. It waits until all of them are counted. */
  readonly withheld = new Map<string, Item>();

  fail(key: string, why: string): void {
    if (this.failures.size < FAILED_MAX || this.failures.has(key)) this.failures.set(key, why.slice(0, WHY_LENGTH_MAX));
    else this.overflow += 1;
  }
}

interface LossOptions {
  /** The page of the feed that was read before the losses were found. */
  readonly page: Changes | undefined;
  readonly window: LossWindow;
  readonly depth: Depth;
  readonly scope: LossScope;
}

export class Follower {
  readonly #parts: MirrorParts;
  readonly #lease: MirrorLease;
  readonly #options: FollowOptions;
  /** When each periodic task is due, by the monotonic clock. */
  readonly #dueMs = { pass: 0, settings: 0, retry: 0, comparison: 0, past: 0, foreign: 0 };
  readonly #foreign: ForeignChanges;
  /** The feed of the target had a gap, so the listings must be compared. */
  #hasTargetGap = false;
  /** Whether the source had versioning when the settings were last copied. */
  #hadVersions: boolean | undefined;
  /** What the key could not read at that time. */
  #unreadable: string[] = [];
  #pageTries = 0;
  /** The failed keys that the log has named, because the register had no room for them. */
  readonly #logged = new Set<string>();
  /** The result of the daily comparison, which runs beside the feed and changes nothing itself. */
  #compared: { readonly suspects: ReadonlySet<string>; readonly atMs: number } | undefined;
  readonly #said = new Set<string>();

  constructor(parts: MirrorParts, lease: MirrorLease, options: FollowOptions) {
    this.#parts = { ...parts, signal: lease.signal };
    this.#foreign = new ForeignChanges(this.#parts);
    this.#lease = lease;
    this.#options = options;
  }

  /** Runs until the lease is lost, or the mirror has stopped. Other failures are shown in the status, and tried again. */
  async run(): Promise<void> {
    const { runtime, signal } = this.#parts;
    for (let failures = 0; !signal.aborted;) {
      try {
        const pauseMs = await this.#step();
        if (failures > 0) this.#options.say("the mirror works again");
        failures = 0;
        if (this.#lease.state.isFull) await this.#lease.save({ isFull: undefined });
        await pause(runtime.timers, pauseMs, signal);
      } catch (error) {
        if (!isExpected(error)) throw error;
        if (signal.aborted) return;
        const why = messageOf(error).slice(0, WHY_LENGTH_MAX);
        if (error instanceof Stop) return this.#lease.note({ stopped: why, problem: undefined });
        const isFull = codeOf(error) === "STORAGE_FULL";
        if (isFull && !this.#lease.state.isFull) this.#options.say(`the mirror has stopped, because ${COPY_IS_FULL}`, true);
        else if (failures === 0) this.#options.say(`${why}; trying again`, true);
        this.#lease.note({ problem: why, isFull });
        this.#dueMs.pass = 0;
        await pause(runtime.timers, backoffMs(runtime.random, IDLE_PAUSE_MS, failures, ERROR_PAUSE_MS_MAX), signal);
        failures += 1;
      }
    }
  }

  #isDue(task: "pass" | "settings" | "retry" | "comparison" | "past" | "foreign"): boolean {
    return this.#parts.runtime.clock.monotonicMs() >= this.#dueMs[task];
  }

  /** Does the next piece of work, and returns how long to pause after it. */
  async #step(): Promise<number> {
    const stored = this.#lease.state;
    const hasComparison = this.#compared !== undefined;
    const foreign = await this.#readTargetFeed();
    const isBetween = isBetweenPasses(stored, { isPassDue: this.#isDue("pass"), hasComparison });
    if (isBetween && foreign === undefined) return IDLE_PAUSE_MS;
    if (this.#isDue("settings") && (await isUnmarked(this.#parts))) await this.#mark();
    // The time is taken before the source is asked, and by our clock, so the clocks of the two sites need not agree.
    const askedAtMs = this.#parts.runtime.clock.wallMs();
    const page = await this.#readFeed();
    const target = await this.#prepareTarget(stored, page);
    const mayReadMore = (this.#lease.state.unreadable?.length ?? 0) > this.#unreadable.length;
    const suspects = await this.#repairSuspects(target, page);
    const step = nextStep({ stored, isPassDue: this.#isDue("pass"), mayReadMore, suspects }, page);
    if (this.#lease.state.reachedAtMs === 0 || isRepairRequested(stored)) await this.#closePast();
    if (step.kind === "follow-feed") await this.#follow(target, step.page, askedAtMs);
    else if (!isBetween || step.kind === "compare-all")
      await this.#pass(target, page, askedAtMs, step.kind === "compare-all" ? "all" : "none");
    if (foreign !== undefined) await this.#repairForeign(target, foreign);
    this.#compareIfDue(target, page);
    if (this.#isDue("past") && completeAtMs(this.#lease.state) > 0) await this.#openPast();
    return pauseMsAfter(page);
  }

  /** Returns the changes of the target if they need a look at the source. Copying goes on while the feed does not answer. */
  async #readTargetFeed(): Promise<TargetChanges | undefined> {
    if (!this.#isDue("foreign")) return undefined;
    const { targetPosition, everyMs } = this.#lease.state;
    const changes = await this.#foreign.read(targetPosition ?? "").catch(ifFailure);
    if (!changes?.hasMore) this.#dueMs.foreign = this.#parts.runtime.clock.monotonicMs() + FOREIGN_MS;
    if (changes === undefined) return undefined;
    if (changes.isGap && targetPosition !== undefined) {
      this.#hasTargetGap = true;
      if (everyMs !== undefined) this.#dueMs.pass = 0;
    }
    if (changes.suspects.size > 0) return changes;
    this.#lease.note({ targetPosition: changes.position });
    return undefined;
  }

  /** Copies again what others have deleted, and reports what they have written. Losses are left to the feed or the next pass. */
  async #repairForeign(target: MirrorTarget, { suspects, position }: TargetChanges): Promise<void> {
    const outcome = new Outcome();
    const items = [...suspects].map((key) => ({ key }));
    await this.#updateAll(target, items, outcome, { depth: "all", losses: "withhold" });
    const wasTried = (key: string): boolean => suspects.has(key) && !outcome.withheld.has(key);
    await this.#lease.save({ ...this.#failuresAfter(outcome, wasTried), targetPosition: position });
  }

  /** A first pass and a repair add versions with old times, so the copy's past is not exact meanwhile (P63). */
  async #closePast(): Promise<void> {
    const { client, runtime, bucket } = this.#parts;
    this.#dueMs.past = 0;
    if (await new Windows(client, runtime).close(bucket, MIRROR_AUTHOR))
      this.#options.say("this pass may change the past of the copy, so its window (--keep) starts again");
  }

  async #openPast(): Promise<void> {
    const { client, runtime, bucket } = this.#parts;
    await new Windows(client, runtime).open(bucket, MIRROR_AUTHOR);
    this.#dueMs.past = runtime.clock.monotonicMs() + SETTINGS_MS;
  }

  /** Returns the next page, or undefined if the source has no change feed. @throws Stop if it is no longer the same source */
  async #readFeed(): Promise<Changes | undefined> {
    const page = await this.#parts.source.changes(this.#lease.state.position ?? "");
    await refuseLoop(this.#parts, page);
    if (page !== undefined) this.#checkIdentity(page);
    this.#lease.note({ ancestors: page && ancestorsOf(this.#parts, page) });
    return page;
  }

  /** Gives the target the settings of the source, and records whether the source must be polled. */
  async #prepareTarget(stored: MirrorState, page: Changes | undefined): Promise<MirrorTarget> {
    const fetchesEarlier = isRepairRequested(stored) && (await keepsAllVersions(this.#parts));
    const hasVersions = page?.hasVersions ?? (await hasVersioning(this.#parts.source));
    await this.#keepSettings(hasVersions, page);
    this.#lease.note({ everyMs: page === undefined ? this.#options.everyMs : undefined });
    return new MirrorTarget(this.#parts, { hasVersions, fetchesEarlier });
  }

  /** A bucket without the mark is new, or was deleted with its settings, so nothing is known about its content. */
  async #mark(): Promise<void> {
    await this.#lease.save({ position: undefined, reachedAtMs: 0 });
    if (this.#options.keepMs !== undefined) await applyKeep(this.#parts, this.#options);
    await markAsTarget(this.#parts);
  }

  #checkIdentity({ identity: now, restoreId, isGap }: Changes): void {
    const { identity, restoreId: known, isAccepted } = this.#lease.state;
    const before = identity ?? now;
    const isSameBucket = before.createdAt === undefined || before.createdAt === now.createdAt;
    if (before.clusterId === now.clusterId && isSameBucket) this.#lease.note({ identity: now });
    else if (isAccepted) this.#lease.note({ identity: now, reachedAtMs: 0 });
    else if (before.clusterId === now.clusterId) throw new Stop("the bucket at the source was deleted and created again");
    else throw new Stop(`the source is now the cluster ${now.clusterId}, and was ${before.clusterId}`);
    if (isAccepted || identity === undefined) this.#lease.note({ restoreId });
    else if (known !== undefined && (restoreId ?? known) !== known) throw new Stop("the source was restored from a snapshot");
    // An old state lacks the ID, so a restore may lie in this gap or long before. #confirmSource decides.
    else if (known === undefined && (!isGap || restoreId === NEVER_RESTORED)) this.#lease.note({ restoreId });
  }

  /** Asks a qdfs source for its identity again before a loss, because it may have been restored since `page` was read. */
  async #confirmSource(page: Changes | undefined): Promise<void> {
    const { identity, restoreId } = this.#lease.state;
    if (identity === undefined) return;
    const now = await this.#parts.source.changes(page?.position ?? "");
    const isUnknown = now === undefined || ((page?.isGap !== false || now.isGap) && now.restoreId !== restoreId);
    if (now !== undefined) this.#checkIdentity(now);
    if (isUnknown) throw new Stop("objects are gone or older at the source, which may have been restored from a snapshot");
  }

  /** Versioning must be on here before the first version of a source that has turned it on is copied. */
  async #keepSettings(hasVersions: boolean, feed: Changes | undefined): Promise<void> {
    if (hasVersions === this.#hadVersions && !this.#isDue("settings")) return;
    const { unreadable, withheld } = await copySettings(this.#parts, { hasVersions, feed }, (what) => {
      if (!this.#said.has(what) && this.#said.size < FAILED_MAX) this.#options.say(what, true);
      if (this.#said.size < FAILED_MAX) this.#said.add(what);
    });
    // What the key may read now is still missing, and is reported until a full pass has copied it.
    this.#unreadable = unreadable;
    this.#lease.note({ withheld, unreadable: [...new Set([...(this.#lease.state.unreadable ?? []), ...unreadable])] });
    this.#hadVersions = hasVersions;
    this.#dueMs.settings = this.#parts.runtime.clock.monotonicMs() + SETTINGS_MS;
  }

  /** `page` was read before the listing begins, so the feed after its position has whatever the listing misses. */
  async #pass(target: MirrorTarget, page: Changes | undefined, beganAtMs: number, depth: Depth): Promise<void> {
    const { clock } = this.#parts.runtime;
    const { everyMs, say } = this.#options;
    const { isAccepted = false, failed, overflow, repairAskedAtMs = 0 } = this.#lease.state;
    if (depth === "all") say("comparing all objects");
    this.#lease.note({ problem: undefined });
    const nextMs = clock.monotonicMs() + everyMs;
    const window = this.#window();
    window.count = await this.#count();
    const outcome = new Outcome();
    const suspects = new Set(failed.map(({ key }) => key));
    await target.visitAll({ isListingTrusted: page !== undefined }, async (item, looksSame) => {
      const own = suspects.has(item.key) ? "all" : depth;
      if (!looksSame || own === "all" || overflow !== undefined)
        await this.#update(target, item, outcome, { depth: own, losses: "withhold" });
    });
    this.#hasTargetGap = false;
    // The listing may be hours old, so these objects are listed again.
    for (const key of outcome.withheld.keys()) outcome.withheld.set(key, { key });
    if (isAccepted) await this.#updateAll(target, [...outcome.withheld.values()], outcome, { depth, losses: "apply" });
    else if (window.count + outcome.withheld.size > 0)
      await this.#applyLosses(target, outcome, { page, window, depth, scope: "pass" });
    this.#dueMs.pass = page === undefined ? nextMs : clock.monotonicMs() + everyMs;
    await this.#lease.save({
      ...this.#failuresAfter(outcome, "all"),
      ...(page !== undefined && { position: page.position }),
      ...(depth === "all" && { comparedAtMs: Math.max(beganAtMs, repairAskedAtMs), unreadable: this.#unreadable }),
      ...(isAccepted && { isAccepted: undefined, baselines: undefined, identity: page?.identity }),
      reachedAtMs: beganAtMs,
    });
    const failedCount = outcome.failures.size + outcome.overflow;
    if (failedCount > 0) return;
    this.#logged.clear();
    const except = this.#unreadable.length > 0 ? ", except for what the key may not read" : "";
    if (depth === "all") say(`the copy is complete${except}`);
  }

  async #follow(target: MirrorTarget, page: Changes, askedAtMs: number): Promise<void> {
    const { clock } = this.#parts.runtime;
    const { failed } = this.#lease.state;
    const failedKeys = new Set(failed.map(({ key }) => key));
    const retried = this.#isDue("retry") ? [...failedKeys].map((key) => ({ key })) : [];
    const outcome = new Outcome();
    const changed = page.keys.filter(({ key }) => !failedKeys.has(key));
    const window = this.#window();
    // The objects are counted before the page adds any, or a renamed one would count twice.
    const hasDeletions = changed.some(({ versions }) => versions.length === 0 || versions.at(-1)?.isDeleteMarker);
    if (hasDeletions || (changed.length > 0 && window.isBaselineDue)) window.count = await this.#count();
    await this.#updateAll(target, changed, outcome, { depth: "changed", losses: "withhold" });
    await this.#applyLosses(target, outcome, { page, window, depth: "changed", scope: "keys" });
    this.#pageTries = outcome.overflow === 0 ? 0 : this.#pageTries + 1;
    if (outcome.overflow > 0 && this.#pageTries < PAGE_TRIES_MAX)
      throw new QdfsError("NODE_UNREACHABLE", `many objects cannot be copied: ${outcome.failures.values().next().value}`);
    const beganMs = clock.monotonicMs();
    await this.#updateAll(target, retried, outcome, { depth: "all", losses: "withhold" });
    await this.#applyLosses(target, outcome, { page, window: this.#window(), depth: "all", scope: "keys" });
    if (retried.length > 0) this.#dueMs.retry = clock.monotonicMs() + Math.max(RETRY_MS, 10 * (clock.monotonicMs() - beganMs));
    const isStuck = !page.isComplete && !page.hasMore;
    this.#lease.note({
      ...this.#failuresAfter(outcome, () => retried.length > 0),
      ...(page.isComplete && { reachedAtMs: askedAtMs }),
      position: page.position,
      problem: isStuck
        ? "the source cannot tell whether it has reported all changes, because too many of its DataNodes are down"
        : undefined,
    });
    if (page.keys.length + retried.length > 0) await this.#lease.save();
  }

  #window(): LossWindow {
    const { baselines = [], everyMs } = this.#lease.state;
    return new LossWindow(baselines, everyMs, this.#parts.runtime.clock.wallMs());
  }

  /** Applies the withheld updates, and records them in the window. @throws Stop before any of them is applied */
  async #applyLosses(target: MirrorTarget, outcome: Outcome, { page, window, depth, scope }: LossOptions): Promise<void> {
    const items = [...outcome.withheld.values()];
    outcome.withheld.clear();
    const arrivalsMs = new Map<string, number>();
    // The number of a target's objects leaves out directory markers, too.
    await forEachConcurrently(items, BOUNDS.count, async ({ key }) => {
      if (!key.endsWith("/")) arrivalsMs.set(key, await this.#arrivalMs(target, key, window.beganAtMs));
    });
    if (items.length > 0) {
      window.count ??= await this.#count();
      await this.#confirmSource(page);
    }
    const why = window.whyStop([...arrivalsMs.values()], this.#options.lossMax, scope);
    if (why !== undefined) throw new Stop(why);
    const appliedMs: number[] = [];
    await inParallel(items, BOUNDS, weightOf, async (item) => {
      const atMs = arrivalsMs.get(item.key);
      if ((await this.#update(target, item, outcome, { depth, losses: "apply" })) && atMs !== undefined) appliedMs.push(atMs);
    }).finally(() => this.#lease.note({ baselines: window.after(appliedMs) }));
  }

  /** Since when the target has had an object of this key, however often it was overwritten. The search ends at `oldestMs`. */
  async #arrivalMs(target: MirrorTarget, key: string, oldestMs: number): Promise<number> {
    throwIfAborted(this.#parts.signal);
    let atMs = 0;
    for await (const version of storedVersions(this.#parts, target.pathOf(key))) {
      if (version.tombstone) break;
      atMs = version.writtenAtMs;
      if (atMs <= oldestMs) break;
    }
    return atMs;
  }

  /** The number of current objects in the target. */
  async #count(): Promise<number> {
    return (await this.#parts.client.usage(`/${this.#parts.bucket}`)).files;
  }

  async #updateAll(target: MirrorTarget, items: readonly Item[], outcome: Outcome, options: UpdateOptions): Promise<void> {
    await inParallel(items, BOUNDS, weightOf, async (item) => void (await this.#update(target, item, outcome, options)));
  }

  /** Returns false if the update has failed. */
  async #update(target: MirrorTarget, item: Item, outcome: Outcome, options: UpdateOptions): Promise<boolean> {
    this.#foreign.expect(item);
    try {
      if ((await target.update(item, options, () => this.#lease.confirm())) === "withheld") outcome.withheld.set(item.key, item);
      return true;
    } catch (error) {
      if (!isExpected(error) || codeOf(error) === "STORAGE_FULL") throw error;
      throwIfAborted(this.#parts.signal);
      outcome.fail(item.key, messageOf(error));
      if (!outcome.failures.has(item.key) && !this.#logged.has(item.key) && this.#logged.size < LOGGED_MAX) {
        this.#logged.add(item.key);
        this.#options.say(`${JSON.stringify(item.key)} cannot be copied: ${messageOf(error)}`, true);
      }
      return false;
    }
  }

  /**
   * The failed keys after some work. Each holds the time back at what was reached before it first failed.
   * `tried` is "all" after a pass. Otherwise it tells whether the work included a key that had failed before.
   */
  #failuresAfter(outcome: Outcome, tried: "all" | ((key: string) => boolean)): Pick<MirrorState, "failed" | "overflow"> {
    const { failed: before, overflow, reachedAtMs } = this.#lease.state;
    const sinceMs = Math.min(reachedAtMs, overflow?.sinceMs ?? reachedAtMs);
    const wasAll = tried === "all";
    const all: FailedKey[] = wasAll ? [] : before.filter(({ key }) => !tried(key) && !outcome.failures.has(key));
    for (const [key, why] of outcome.failures) {
      const known = before.find((one) => one.key === key);
      if (known === undefined) this.#options.say(`${JSON.stringify(key)} cannot be copied: ${why}`, true);
      all.push({ key, why, sinceMs: known?.sinceMs ?? sinceMs });
    }
    const added = outcome.overflow + Math.max(0, all.length - FAILED_MAX);
    if (added === 0) return { failed: all, overflow: wasAll ? undefined : overflow };
    // The keys beyond the list may include some that had failed before.
    const oldestMs = Math.min(sinceMs, ...before.map((one) => one.sinceMs));
    return {
      failed: all.slice(0, FAILED_MAX),
      overflow: { count: added + (wasAll ? 0 : (overflow?.count ?? 0)), sinceMs: oldestMs },
    };
  }

  /** Starts the daily comparison of all headers, or one of the listings after a gap. Neither must hold up the changes. */
  #compareIfDue(target: MirrorTarget, page: Changes | undefined): void {
    const { clock } = this.#parts.runtime;
    const { comparedAtMs } = this.#lease.state;
    const isDaily = clock.wallMs() - comparedAtMs >= DAY_MS;
    const hadGap = this.#hasTargetGap;
    if (!(isDaily || hadGap) || !this.#isDue("comparison")) return;
    const atMs = isDaily ? clock.wallMs() : comparedAtMs;
    this.#hasTargetGap = false;
    this.#dueMs.comparison = Number.POSITIVE_INFINITY;
    const suspects = new Set<string>();
    const look = async (item: Item, looksSame: boolean): Promise<void> => {
      if (suspects.size > SUSPECTS_MAX || (looksSame && !isDaily)) return;
      const difference = await target.compare(item, isDaily ? "all" : "none").catch(ifFailure);
      if (difference === undefined || !isSame(difference)) suspects.add(item.key);
    };
    const compare = async (): Promise<void> => {
      await target.visitAll({ isListingTrusted: page !== undefined }, look);
      this.#compared = { suspects, atMs };
    };
    void compare()
      .catch((error: unknown) => {
        this.#hasTargetGap ||= hadGap;
        ifFailure(error);
      })
      .finally(() => {
        this.#dueMs.comparison = clock.monotonicMs() + (isDaily ? HOUR_MS : SETTINGS_MS);
      });
  }

  /** Updates the objects in which the daily comparison has found a difference, unless they need a full pass. */
  async #repairSuspects(target: MirrorTarget, page: Changes | undefined): Promise<LoopState["suspects"]> {
    if (this.#compared === undefined) return "none";
    const { suspects, atMs } = this.#compared;
    this.#compared = undefined;
    if (suspects.size > SUSPECTS_MAX || page?.isGap || this.#lease.state.isAccepted) return "need-pass";
    const outcome = new Outcome();
    const items = [...suspects].map((key) => ({ key }));
    await this.#updateAll(target, items, outcome, { depth: "all", losses: "withhold" });
    // These may be ordinary deletions that the feed is about to report, so a full pass judges them if they are many.
    if (outcome.withheld.size > PASS_LOSSES_MIN) return "need-pass";
    await this.#applyLosses(target, outcome, { page, window: this.#window(), depth: "all", scope: "keys" });
    const comparedAtMs = Math.max(atMs, this.#lease.state.comparedAtMs);
    await this.#lease.save({ ...this.#failuresAfter(outcome, (key) => suspects.has(key)), comparedAtMs });
    return "handled";
  }
}

function weightOf({ versions = [] }: Item): number {
  return weigh({ versions });
}

function ifFailure(error: unknown): undefined {
  if (!isExpected(error)) throw error;
  return undefined;
}
