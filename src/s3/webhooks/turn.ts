/**
 * Decides which gateway notifies a webhook, and remembers how far it has got. Both are in one register. Whoever notifies
 * writes it every few seconds. If that stops, another gateway takes over, and resumes at the last position.
 *
 * The clocks need not agree: other gateways check only whether the register has changed, by their own clock. A gateway that
 * was frozen may go on for a moment, although another one has taken over. Then the webhook gets some notifications twice. But it
 * misses none: a gateway replaces only positions that it has read, so they never go back, and none is skipped.
 */

import { codeOf, QdfsError } from "../../base/errors.ts";
import { webhookName } from "../../base/register-name.ts";
import { pause } from "../../base/sleep.ts";
import { lostRace } from "../../buckets/unchanged.ts";
import { storedId } from "../../buckets/versions.ts";
import type { Client } from "../../client/client.ts";
import type { ExpectedVersion } from "../../client/types.ts";
import { withoutBookmarks } from "../../cluster/position.ts";
import type { Runtime } from "../../ports.ts";

/** How often the register is written, and how often others read it. */
export const BEAT_MS = 5_000;
/** If nobody has written it for this long, another gateway takes over. */
const SILENT_MS = 15_000;
const GATEWAY_DIGITS = 16;

/** How far a webhook has been notified of the changes in a bucket. */
export interface Progress {
  /** Where it began, as in the rules. After a change of the rules, it may begin anew. */
  readonly since: string;
  readonly position: string;
}

/** By bucket. */
export type ProgressByBucket = Readonly<Record<string, Progress>>;

interface Stored {
  /** Whose turn it is. Empty: the last gateway has stopped. */
  readonly gateway: string;
  readonly places: ProgressByBucket;
  readonly version: ExpectedVersion;
}

export class Turn {
  readonly #client: Client;
  readonly #runtime: Runtime;
  readonly #register: string;
  readonly #gateway: string;
  /** What this gateway last wrote. */
  #written: ExpectedVersion | undefined;

  constructor(client: Client, runtime: Runtime, webhook: string) {
    this.#client = client;
    this.#runtime = runtime;
    this.#register = webhookName(webhook);
    this.#gateway = runtime.random.hex(GATEWAY_DIGITS);
  }

  /** Waits until it is this gateway's turn. Undefined: the signal came first. */
  async take(signal: AbortSignal): Promise<ProgressByBucket | undefined> {
    const { clock, timers, log } = this.#runtime;
    let seen: string | undefined;
    let seenMs = 0;
    let hasFailed = false;
    while (!signal.aborted) {
      try {
        const stored = await this.#read();
        const operationId = stored?.version.random;
        if (operationId !== seen) [seen, seenMs] = [operationId, clock.monotonicMs()];
        const isFree = stored === undefined || ["", this.#gateway].includes(stored.gateway);
        if (isFree || clock.monotonicMs() - seenMs >= SILENT_MS) {
          const { places = {}, version } = stored ?? {};
          await this.#write(this.#gateway, places, version);
          return places;
        }
      } catch (error) {
        if (codeOf(error) === undefined) throw error;
        if (!hasFailed && !lostRace(error)) log.warn("a webhook cannot be notified now", { register: this.#register, error });
        hasFailed ||= !lostRace(error);
      }
      await pause(timers, BEAT_MS, signal);
    }
    return undefined;
  }

  /** Returns whether it is still this gateway's turn, as far as it knows. */
  async keep(cursors: ProgressByBucket): Promise<boolean> {
    try {
      await this.#write(this.#gateway, cursors, this.#written);
      return true;
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      return !lostRace(error) || (await this.#hasWritten());
    }
  }

  /** Lets another gateway take over at once. */
  async leave(cursors: ProgressByBucket): Promise<void> {
    try {
      await this.#write("", cursors, this.#written);
    } catch (error) {
      if (codeOf(error) === undefined) throw error; // otherwise others wait a little longer
    }
  }

  /** Whether the register has changed only because an earlier write succeeded, although there was no answer. */
  async #hasWritten(): Promise<boolean> {
    try {
      const stored = await this.#read();
      if (stored?.gateway !== this.#gateway) return false;
      this.#written = stored.version;
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
    }
    return true;
  }

  async #read(): Promise<Stored | undefined> {
    try {
      const { bytes, version } = await this.#client.read(this.#register, { timeoutMs: BEAT_MS });
      return { ...parse(bytes), version: storedId(version) };
    } catch (error) {
      if (codeOf(error) === "NOT_FOUND") return undefined;
      throw error;
    }
  }

  async #write(gateway: string, cursors: ProgressByBucket, before: ExpectedVersion | undefined): Promise<void> {
    const bytes = encodeTurn(gateway, cursors, this.#client.map.policy.inlineLimitBytes);
    const condition = before === undefined ? { ifAbsent: true } : { ifVersion: before };
    const { version, random } = await this.#client.put(this.#register, bytes, { ...condition, timeoutMs: BEAT_MS });
    this.#written = { version, random };
  }
}

/**
 * Gateways may not store chunks. If the bookmarks (P31) of very many buckets do not fit, those in `since` go first, because it is
 * only compared. Then those of positions go, as many as necessary. Only their own SuperNode can continue these.
 */
export function encodeTurn(gateway: string, cursors: ProgressByBucket, bytesMax: number): Uint8Array {
  const places = Object.fromEntries(
    Object.entries(cursors).map(([bucket, { since, position }]) => [bucket, { since, position }]),
  );
  const encode = (): Uint8Array => new TextEncoder().encode(JSON.stringify({ gateway, places }));
  let excessBytes = encode().length - bytesMax;
  for (const field of ["since", "position"] as const) {
    for (const progress of Object.values(places)) {
      if (excessBytes <= 0) return encode();
      const shorter = withoutBookmarks(progress[field]);
      excessBytes -= progress[field].length - shorter.length;
      progress[field] = shorter;
    }
  }
  return encode();
}

/** @throws QdfsError CORRUPT */
function parse(bytes: Uint8Array): Pick<Stored, "gateway" | "places"> {
  const stored: unknown = JSON.parse(new TextDecoder().decode(bytes));
  if (typeof stored === "object" && stored !== null && "gateway" in stored && "places" in stored) {
    const { gateway, places } = stored;
    if (typeof gateway === "string" && areCursors(places)) return { gateway, places };
  }
  throw new QdfsError("CORRUPT", "the state of a webhook cannot be read");
}

function areCursors(value: unknown): value is ProgressByBucket {
  if (typeof value !== "object" || value === null) return false;
  return Object.values(value).every(({ since, position }) => typeof since === "string" && typeof position === "string");
}
