/**
 * Keeps unauthenticated clients from exhausting a server's file descriptors with connections to its HTTP port. The runtime
 * accepts every connection, and exposes none before its first request. So when descriptors run low, the guard lists the
 * connections through the OS and closes unauthenticated ones, starting with the addresses that have the most. Linux only.
 */

import { untilSharedMs } from "../../core/base/concurrency/rest.ts";
import { untilNextTickMs } from "../../core/base/concurrency/sleep.ts";
import { messageOf } from "../../core/base/errors.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import { type AcceptedSocket, acceptedAt, descriptorLimit, lowestFreeDescriptor } from "./descriptors.ts";
import { OpenLimit } from "./open-limit.ts";

const WARN_MS = 60_000;
/** Descriptors count as scarce at half of the process limit, or at this many, because each connection also costs memory. */
const SCARCE_MAX = 16_384;
/** Until this multiple of the scarce number is in use, a new connection has until the next check to authenticate. */
const URGENT_FACTOR = 2;
/** The runtime does not report closed connections, so they are looked for whenever this many more have authenticated. */
const PRUNE_EVERY = 16_384;
const CHECK_MS = 250;
/**
 * Nothing tells a resting process of new connections, so it goes on checking (P71). Only a private port is checked more rarely,
 * while the process has at least `freeMin` descriptors free and uses fewer than `usedMax`.
 */
const RESTING = { everyMs: 1_000, freeMin: 16_384, usedMax: 512 };

export interface GuardOptions {
  /** Whether the port is only for the servers and commands of this machine, so that no network or proxy leads to it. */
  readonly isPrivate?: boolean;
  readonly limit?: number | undefined;
}

export class ConnectionGuard {
  readonly #runtime: Runtime;
  readonly #port: number;
  readonly #isPrivate: boolean;
  /** The authenticated connections. Undefined if the guard cannot work on this system. */
  #proved: Set<string> | undefined;
  readonly #spared = new Set<string>();
  #pruneAt = PRUNE_EVERY;
  /** The connections that the previous check has listed. */
  #seen: ReadonlySet<string> = new Set();
  #warnedMs = Number.NEGATIVE_INFINITY;
  #cancel: Cancel = () => {};

  constructor(runtime: Runtime, port: number, { isPrivate = false, limit = descriptorLimit() }: GuardOptions = {}) {
    this.#runtime = runtime;
    this.#port = port;
    this.#isPrivate = isPrivate;
    if (limit === undefined) return;
    this.#proved = new Set();
    this.#arm(limit, lowestFreeDescriptor());
  }

  /** Marks the connection from this address and port as authenticated, so that the guard never closes it. */
  proved(address: string, port: number): void {
    this.#proved?.add(keyOf({ address, port }));
  }

  /** Spares a connection while the server checks its request. The caller must end that before it waits for the client. */
  spare(address: string, port: number): Cancel {
    const key = keyOf({ address, port });
    this.#spared.add(key);
    return () => void this.#spared.delete(key);
  }

  stop(): void {
    this.#cancel();
  }

  #arm(limit: number, used: number): void {
    const { clock, timers, rest } = this.#runtime;
    const isRare = this.#isPrivate && limit - used >= RESTING.freeMin && used < RESTING.usedMax;
    const delayMs = rest.isResting
      ? untilSharedMs(clock.wallMs(), isRare ? RESTING.everyMs : CHECK_MS)
      : untilNextTickMs(clock.monotonicMs(), CHECK_MS);
    this.#cancel = timers.after(delayMs, () => {
      try {
        const usedNow = lowestFreeDescriptor();
        this.#check(limit, usedNow);
        this.#arm(limit, usedNow);
      } catch (error) {
        this.#proved = undefined;
        this.#runtime.log.warn("the number of connections cannot be limited on this system", { why: messageOf(error) });
      }
    });
  }

  #check(limit: number, used: number): void {
    const scarce = Math.min(Math.floor(limit / 2), SCARCE_MAX);
    const [proved, older] = [this.#proved, this.#seen];
    if (proved === undefined || (used < scarce && proved.size < this.#pruneAt)) return;
    const accepted = acceptedAt(this.#port, limit);
    this.#seen = new Set(accepted.map(keyOf));
    for (const key of proved) if (!this.#seen.has(key)) proved.delete(key);
    this.#pruneAt = proved.size + PRUNE_EVERY;
    if (used < scarce) return;
    this.#runtime.rest.use("file descriptors are scarce");
    const isOverdue = (key: string): boolean =>
      !proved.has(key) && !this.#spared.has(key) && (older.has(key) || used >= URGENT_FACTOR * scarce);
    const overdue = accepted.filter((connection) => isOverdue(keyOf(connection)));
    this.#shed(overdue, scarce / 2);
  }

  #shed(unproved: readonly AcceptedSocket[], keptMax: number): void {
    const { clock, log } = this.#runtime;
    const byAddress = [...Map.groupBy(unproved, ({ address }) => address).values()].sort((a, b) => a.length - b.length);
    const slots = new OpenLimit("connections", keptMax);
    const ended = byAddress.flat().filter(({ address }) => slots.enter(address) !== undefined);
    for (const connection of ended) connection.end();
    if (ended.length === 0 || clock.monotonicMs() - this.#warnedMs < WARN_MS) return;
    this.#warnedMs = clock.monotonicMs();
    log.warn("file descriptors are scarce: closing unauthenticated connections", {
      count: ended.length,
      from: ended.at(-1)?.address,
    });
  }
}

/** The runtime may append the interface to a link-local address. */
function keyOf({ address, port }: Pick<AcceptedSocket, "address" | "port">): string {
  return `${address.split("%", 1)[0]} ${port}`;
}
