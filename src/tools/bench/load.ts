/** The loads, which are the same for all stores. */
import { randomBytes } from "node:crypto";
import { type Client, eventually, type StorageNode } from "./store.ts";

/** An upper bound on the objects of one size that a store can write in a run. */
const OBJECTS_MAX = 2 ** 24;
/** An operation that takes longer has failed. */
const OPERATION_MS = 60_000;

/** Generates contents that are random, because some stores compress, and all different, because some deduplicate. */
export function contentsOf(sizeBytes: number): () => Uint8Array {
  const bytes = randomBytes(sizeBytes + OBJECTS_MAX);
  let count = 0;
  return () => {
    const offset = count++ % OBJECTS_MAX;
    return bytes.subarray(offset, offset + sizeBytes);
  };
}

export interface Rate {
  /** Operations that succeeded. Only they count in the other figures. */
  readonly count: number;
  readonly failed: number;
  readonly perSec: number;
  readonly p99Ms: number;
}

/** Keeps so many operations in flight for the given time, as a closed loop. The clock runs until the last answer. */
export async function drive(inFlight: number, durationMs: number, operation: () => Promise<unknown>): Promise<Rate> {
  const answersMs: number[] = [];
  let [failed, running] = [0, inFlight];
  const beganMs = performance.now();
  const loop = async () => {
    for (let sentMs = beganMs; sentMs - beganMs < durationMs; sentMs = performance.now()) {
      try {
        await operation();
        answersMs.push(performance.now() - sentMs);
      } catch {
        failed += 1;
      }
    }
    running -= 1;
  };
  const late = Promise.withResolvers<void>();
  const timer = setTimeout(late.resolve, durationMs + OPERATION_MS);
  await Promise.race([Promise.all(Array.from({ length: inFlight }, loop)), late.promise]);
  clearTimeout(timer);
  const count = answersMs.length;
  const perSec = (count / (performance.now() - beganMs)) * 1000;
  return { count, failed: failed + running, perSec, p99Ms: percentile(answersMs, 0.99) };
}

/** NaN if there are no values. */
export function percentile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.ceil(share * values.length) - 1] ?? Number.NaN;
}

export function median(values: readonly number[]): number {
  return percentile(values, 0.5);
}

export const FAULTS = ["killed", "frozen"] as const;
export type Fault = (typeof FAULTS)[number];

const BEFORE_FAULT_MS = 300;
/** Time for the node to join again. */
const AFTER_FAULT_MS = 1000;
/**
 * An unanswered put is sent again after this time, so that the client's timeout does not affect the result. The first answer
 * counts.
 */
export const AGAIN_MS = 200;

/** Puts one object after the other. Resolves with the longest time without an acknowledged put while the node is away. */
export async function longestWaitMs(client: Client, node: StorageNode, fault: Fault, awayMs: number): Promise<number> {
  const content = contentsOf(4096);
  const acknowledgedMs: number[] = [];
  let done = false;
  const write = async () => {
    for (let index = 0; !done; index++) {
      const acknowledged = Promise.withResolvers<boolean>();
      const bytes = content();
      const attempt = () => {
        if (done) acknowledged.resolve(false);
        else
          client.put(`${fault}/${index}`, bytes).then(
            () => acknowledged.resolve(true),
            () => {},
          );
      };
      const again = setInterval(attempt, AGAIN_MS);
      attempt();
      if (await acknowledged.promise) acknowledgedMs.push(performance.now());
      clearInterval(again);
    }
  };
  await eventually(() => client.put(`${fault}/first`, content()));
  const writing = write();
  await Bun.sleep(BEFORE_FAULT_MS);
  node.signal(fault === "killed" ? "SIGKILL" : "SIGSTOP");
  const fromMs = performance.now();
  await Bun.sleep(awayMs);
  done = true;
  if (fault === "killed") await node.restart();
  else node.signal("SIGCONT");
  await Promise.all([writing, Bun.sleep(AFTER_FAULT_MS)]);
  return longestGapMs(acknowledgedMs, fromMs, fromMs + awayMs);
}

/** The longest stretch between `fromMs` and `toMs` that has none of the sorted times. */
export function longestGapMs(timesMs: readonly number[], fromMs: number, toMs: number): number {
  const ends = [...timesMs.filter((ms) => ms > fromMs && ms < toMs), toMs];
  return ends.reduce((longest, ms, index) => Math.max(longest, ms - (ends[index - 1] ?? fromMs)), 0);
}
