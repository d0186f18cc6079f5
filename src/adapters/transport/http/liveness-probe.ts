/**
 * Distinguishes a slow server from a dead one during a chunk transfer. The transfer cannot show that, because a server says
 * nothing while it waits for its disk. So servers with a slow transfer are probed, with one probe at a time for each.
 */
import type { Cancel, Timers } from "../../../core/ports.ts";
import type { Link } from "../links.ts";

/** The pause before each probe. Most transfers end before the first. */
const PROBE_PAUSE_MS = 1_000;

export class LivenessProbe {
  readonly #timers: Timers;
  readonly #probe: (link: Link) => Promise<unknown>;
  /** The probes in progress, by the server's address. */
  readonly #probes = new Map<string, Promise<unknown>>();

  /** `probe` must reject if the server does not answer in time. */
  constructor(timers: Timers, probe: (link: Link) => Promise<unknown>) {
    this.#timers = timers;
    this.#probe = probe;
  }

  /** Calls `onAlive` whenever the server has answered a probe, until this is cancelled. */
  watch(link: Link, onAlive: () => void): Cancel {
    let isOver = false;
    const ended = (isAlive: boolean): void => {
      if (isOver) return;
      if (isAlive) onAlive();
      cancel = this.#timers.after(PROBE_PAUSE_MS, probe);
    };
    const probe = (): void => {
      const probing = this.#probes.get(link.http) ?? this.#probe(link).finally(() => this.#probes.delete(link.http));
      this.#probes.set(link.http, probing);
      probing.then(
        () => ended(true),
        () => ended(false),
      );
    };
    let cancel = this.#timers.after(PROBE_PAUSE_MS, probe);
    return () => {
      isOver = true;
      cancel();
    };
  }
}
