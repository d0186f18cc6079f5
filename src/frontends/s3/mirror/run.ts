/** Runs the mirror of one bucket, or those of all buckets of a source. */

import { pause } from "../../../core/base/concurrency/sleep.ts";
import { codeOf, ignoreFailure, isExpected, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { COPY_LACKS, Mirrors } from "../../buckets/mirrors.ts";
import { ALL_BUCKETS, UnbegunMirrors } from "../../buckets/unbegun-mirrors.ts";
import { OwnCopy, refuseLoop } from "./ancestry.ts";
import { type BeginOptions, beginMirror, isUnmarked } from "./begin.ts";
import { Follower, type FollowOptions } from "./follower.ts";
import { applyKeep } from "./keep.ts";
import { MirrorLease } from "./lease.ts";
import type { MirrorSource } from "./source.ts";
import { MIRROR_AUTHOR, type MirrorParts } from "./target.ts";

/** How long a mirror waits after it could not begin, or could not read its register. */
const RETRY_MS = 5_000;
const RETRY_MS_MAX = 10 * 60_000;
/** How often the source is asked for new buckets. */
const BUCKETS_MS = 60_000;

export type RunOptions = FollowOptions & BeginOptions;

/**
 * Runs the mirror of one bucket until the signal fires or the mirror is ended.
 * @throws QdfsError WRONG_STATE: it cannot begin, or has stopped; and what the source answers to the first requests of a new one
 */
export async function runMirror(parts: MirrorParts, options: RunOptions): Promise<"ended" | "interrupted"> {
  const { client, runtime, source, bucket, signal } = parts;
  const mirrors = new Mirrors(client, runtime);
  const first = await mirrors.state(bucket);
  if (first?.endedAtMs !== undefined && !options.beginsAgain) return "ended";
  if (first === undefined || first.endedAtMs !== undefined) await beginMirror(parts, first, options);
  else if (options.accepts) await mirrors.accept(bucket, MIRROR_AUTHOR, source.address);
  if (options.acceptsUnencrypted) await mirrors.acceptUnencrypted(bucket, MIRROR_AUTHOR);
  while (!signal.aborted) {
    try {
      const state = await mirrors.state(bucket);
      if (state === undefined || state.endedAtMs !== undefined) return "ended";
      if (state.source !== source.address) throw otherSource(bucket, state.source);
      const keepMs = await applyKeep(parts, options);
      if (state.stopped !== undefined) throw stoppedError(bucket, state.stopped);
      await followWithLease(parts, { ...options, keepMs });
    } catch (error) {
      if (signal.aborted && isExpected(error)) break;
      if (!(error instanceof QdfsError) || error.retry === "never") throw error;
      await pause(runtime.timers, RETRY_MS, signal);
    }
  }
  return "interrupted";
}

async function followWithLease(parts: MirrorParts, options: RunOptions): Promise<void> {
  let isWaiting = false;
  const onWait = (): void => {
    if (!isWaiting) options.say("another process runs this mirror, or did until a moment ago; waiting to take over");
    isWaiting = true;
  };
  await MirrorLease.hold(parts, onWait, async (lease) => {
    options.say(`copying from ${parts.source.address}, without ${COPY_LACKS}`);
    // A request to the source can take minutes to fail. Whatever is left of the work can change nothing without the lease.
    const lost = new Promise((resolve) => lease.signal.addEventListener("abort", resolve));
    await Promise.race([new Follower(parts, lease, options).run(), lost]);
  });
}

function otherSource(bucket: string, source: string): QdfsError {
  return new QdfsError("WRONG_STATE", `the bucket ${bucket} is a copy of ${source}`, {
    hint: "if the source has only got another address, add --accept",
  });
}

function stoppedError(bucket: string, why: string): QdfsError {
  return new QdfsError("WRONG_STATE", `the mirror of ${bucket} has stopped, because ${why}`, {
    hint:
      `if the source is right as it is: ${shellCommand`qdfs mirror accept ${bucket}`}. ` +
      `To use the copy instead: ${shellCommand`qdfs mirror end ${bucket}`}`,
  });
}

function endedError({ source, bucket }: MirrorParts): QdfsError {
  return new QdfsError("WRONG_STATE", "the mirror has ended, so changes at the source are no longer copied", {
    hint: `if that is right, stop mirroring this bucket. To begin again: ${shellCommand`qdfs mirror ${source.address} ${bucket}`}`,
  });
}

export interface SourceService {
  /** `https://HOST[:PORT]` */
  readonly address: string;
  buckets(): Promise<readonly string[]>;
  open(bucket: string): MirrorSource;
}

export interface ServiceOptions extends Omit<RunOptions, "say" | "beginsAgain"> {
  readonly say: (bucket: string | undefined, text: string, isTrouble?: boolean) => void;
}

/**
 * Mirrors each bucket of a source into the bucket of its name, including later ones, until the signal fires. A mirror that cannot
 * begin or has stopped is reported and tried again. One that was ended is reported until an operator begins it again.
 */
export async function runMirrors(
  parts: Omit<MirrorParts, "source" | "bucket">,
  service: SourceService,
  options: ServiceOptions,
): Promise<void> {
  const { runtime, signal } = parts;
  const running = new Map<string, Promise<void>>();
  const crashed = Promise.withResolvers<never>();
  const unbegun = new UnbegunMirrors(parts.client, runtime.clock);
  const recorded = new Set<string>();
  let listed: readonly string[] | undefined;
  /** Stores why a bucket has no copy, or removes that record. A mirror that has begun reports in its own register. */
  const report = async (bucket: string | undefined, why?: string): Promise<void> => {
    const own = bucket === undefined ? undefined : { ...parts, source: service.open(bucket), bucket };
    const address = own?.source.address ?? service.address;
    if (why !== undefined && (own ? listed?.includes(own.bucket) && (await isUnmarked(own)) : listed === undefined)) {
      await unbegun.record(bucket ?? ALL_BUCKETS, address, why);
      recorded.add(address);
    } else if (recorded.has(address)) {
      await unbegun.forget([address]);
      recorded.delete(address);
    }
  };
  /** Repeats `work` until it returns true. The same failure is reported only once in a row. */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: this retry loop also reports its failures
  const repeat = async (bucket: string | undefined, pauseMs: number, work: () => Promise<boolean>): Promise<void> => {
    for (let said = "", waitMs = pauseMs; !signal.aborted; await pause(runtime.timers, waitMs, signal)) {
      const beganMs = runtime.clock.monotonicMs();
      try {
        const isDone = await work();
        await report(bucket).catch(ignoreFailure);
        if (isDone) return;
        [said, waitMs] = ["", pauseMs];
      } catch (error) {
        if (!isExpected(error)) throw error;
        const hint = error instanceof QdfsError && typeof error.details.hint === "string" ? `; ${error.details.hint}` : "";
        if (said !== messageOf(error) && codeOf(error) !== "INTERRUPTED") options.say(bucket, messageOf(error) + hint, true);
        // A bucket that cannot become a copy may take a whole listing of the source to find that out.
        const tookMs = said === messageOf(error) ? runtime.clock.monotonicMs() - beganMs : 0;
        [said, waitMs] = [messageOf(error), Math.min(Math.max(RETRY_MS, 10 * tookMs), RETRY_MS_MAX)];
        if (!signal.aborted) await report(bucket, error instanceof OwnCopy ? undefined : said + hint).catch(ignoreFailure);
      }
    }
  };
  const start = (bucket: string): Promise<void> => {
    const own = { ...parts, source: service.open(bucket), bucket };
    const say = (text: string, isTrouble?: boolean): void => options.say(bucket, text, isTrouble);
    let { accepts } = options;
    return repeat(bucket, RETRY_MS, async () => {
      const running = runMirror(own, { ...options, accepts, say });
      accepts = false;
      if ((await running) === "interrupted") return true;
      // After a failback, the source is the copy, and nothing is missing.
      await refuseLoop(own, (await own.source.changes("").catch(ignoreFailure)) ?? undefined);
      throw endedError(own);
    }).catch(crashed.reject);
  };
  const listing = repeat(undefined, BUCKETS_MS, async () => {
    listed = await service.buckets();
    for (const bucket of listed) if (!running.has(bucket) && !signal.aborted) running.set(bucket, start(bucket));
    return false;
  }).catch(crashed.reject);
  const aborted = new Promise((resolve) => signal.addEventListener("abort", resolve));
  await Promise.race([listing, aborted, crashed.promise]);
  await Promise.all(running.values());
  await unbegun.forget([...recorded]).catch(ignoreFailure);
}
