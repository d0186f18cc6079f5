/**
 * Resolves the host names of servers, and keeps the last good address of each name while DNS fails. The runtime forgets an
 * address after 30 seconds, so without this, an outage of the name server would stop a cluster in which nothing has moved.
 */
import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import type { Clock, Timers } from "../../core/ports.ts";

/** A name is looked up again when it is used this long after its last lookup. */
export const RESOLVED_MS = 5_000;
/** How long a lookup may delay a connection to a known name. A later answer applies to the following connections. */
const LOOKUP_WAIT_MS = 100;
const NAMES_MAX = 4_096;

interface KnownName {
  /** The result of the last successful lookup. */
  addresses: readonly string[];
  /** The address at which a connection last succeeded. */
  reached?: string;
  /** False from the start of a lookup until one succeeds. */
  isConfirmed: boolean;
  nextLookupMs: number;
  /** The time that connections wait for the lookup in progress. */
  wait?: Promise<void>;
}

export class PeerAddresses {
  readonly #lookUp: (name: string) => Promise<readonly string[]>;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #timers: Pick<Timers, "after">;
  readonly #names = new Map<string, KnownName>();

  constructor(
    lookUp: (name: string) => Promise<readonly string[]>,
    clock: Pick<Clock, "monotonicMs">,
    timers: Pick<Timers, "after">,
  ) {
    this.#lookUp = lookUp;
    this.#clock = clock;
    this.#timers = timers;
  }

  /**
   * The host to connect to. It is the name itself if that was never reached, or if DNS gives it several addresses, which the
   * runtime then tries in parallel. It never rejects.
   */
  async resolve(host: string): Promise<string> {
    const known = this.#names.get(host.toLowerCase());
    if (known === undefined) return host;
    if (this.#clock.monotonicMs() >= known.nextLookupMs) this.#refresh(host, known);
    await known.wait;
    const { addresses, reached, isConfirmed } = known;
    if (isConfirmed && addresses.length > 1) return host;
    return addresses.find((address) => address === reached) ?? addresses[0] ?? host;
  }

  /** Records that a connection to `host` has succeeded at this IP address. */
  reached(host: string, address: string | undefined): void {
    // A link-local address is useless without its interface, which sockets do not report.
    if (isIP(host) !== 0 || !address || /^fe80:/i.test(address)) return;
    const name = host.toLowerCase();
    const known = this.#names.get(name) ?? { addresses: [address], isConfirmed: true, nextLookupMs: 0 };
    this.#names.delete(name);
    this.#names.set(name, Object.assign(known, { reached: address }));
    const [oldest = name] = this.#names.keys();
    if (this.#names.size > NAMES_MAX) this.#names.delete(oldest);
  }

  /** "No such name" counts as a failure too, because that is what a fallback name server says about private names. */
  #refresh(host: string, known: KnownName): void {
    known.nextLookupMs = Number.POSITIVE_INFINITY;
    const done = this.#lookUp(host)
      .catch((): readonly string[] => [])
      .then((addresses) => {
        known.isConfirmed = addresses.length > 0;
        if (known.isConfirmed) known.addresses = addresses;
        known.nextLookupMs = this.#clock.monotonicMs() + RESOLVED_MS;
      });
    known.isConfirmed = false;
    known.wait = withTimeout(this.#timers, LOOKUP_WAIT_MS, done);
  }
}

/** The names that this process has reached. */
export const peerAddresses: PeerAddresses = new PeerAddresses(
  async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
  { monotonicMs: () => performance.now() },
  {
    after: (delayMs, run) => {
      const timer = setTimeout(run, delayMs);
      return () => clearTimeout(timer);
    },
  },
);

/** The URL with the address to connect to, and a Host header with the name if that was replaced. */
export async function resolveUrl(url: string): Promise<{ readonly url: string; readonly headers?: { readonly host: string } }> {
  const parsed = new URL(url);
  const { host, hostname } = parsed;
  const address = await peerAddresses.resolve(hostname);
  if (address === hostname) return { url };
  parsed.hostname = isIP(address) === 6 ? `[${address}]` : address;
  return { url: parsed.href, headers: { host } };
}
