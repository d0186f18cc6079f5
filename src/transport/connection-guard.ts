/**
 * Keeps unauthenticated clients from exhausting a server's file descriptors with connections to its HTTP port. The runtime
 * accepts every connection, and exposes none before its first request. So when descriptors run low, the guard lists the
 * connections through the OS and closes unauthenticated ones, starting with the addresses that have the most. Linux only.
 */
import { messageOf } from "../base/errors.ts";
import { untilNextTickMs } from "../base/sleep.ts";
import type { Cancel, Runtime } from "../ports.ts";
import { type Accepted, acceptedAt, descriptorLimit, lowestFreeDescriptor } from "./descriptors.ts";
import { OpenLimit } from "./open-limit.ts";

const WARN_MS = 60_000;
/** Descriptors count as scarce at half of the process limit, or at this many, because each connection also costs memory. */
const SCARCE_MAX = 16_384;

export class ConnectionGuard {
  readonly #runtime: Runtime;
  readonly #port: number;
  /**
   * The last authenticated address for each remote port. Keying by port bounds the size, since closed connections are not seen.
   */
  readonly #proved = new Map<number, string>();
  #warnedMs = Number.NEGATIVE_INFINITY;
  #cancel: Cancel = () => {};

  constructor(runtime: Runtime, port: number) {
    this.#runtime = runtime;
    this.#port = port;
    const limit = descriptorLimit();
    if (limit !== undefined) this.#arm(limit);
  }

  /** Marks the connection from this address and port as authenticated, so that the guard never closes it. */
  proved(address: string, port: number): void {
    this.#proved.set(port, address);
  }

  stop(): void {
    this.#cancel();
  }

  #arm(limit: number): void {
    const scarce = Math.min(Math.floor(limit / 2), SCARCE_MAX);
    this.#cancel = this.#runtime.timers.after(untilNextTickMs(this.#runtime.clock.monotonicMs()), () => {
      try {
        if (lowestFreeDescriptor() >= scarce) this.#shed(acceptedAt(this.#port, limit), scarce / 2);
        this.#arm(limit);
      } catch (error) {
        this.#runtime.log.warn("file descriptors are scarce, and connections cannot be limited here", { why: messageOf(error) });
      }
    });
  }

  #shed(accepted: readonly Accepted[], keptMax: number): void {
    const { clock, log } = this.#runtime;
    const unproved = accepted.filter(({ address, port }) => this.#proved.get(port) !== address);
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
