/**
 * A network inside one process. Servers register by address. The test or the simulator decides how long a message takes between
 * two endpoints, and whether it is lost or duplicated. Time and randomness come from a Runtime, so a seeded run can be replayed
 * exactly.
 */
import { QdfsError } from "../../../core/base/errors.ts";
import type { BulkHandler, Caller, Credentials, Grant, Runtime } from "../../../core/ports.ts";
import type { ControlApi } from "../control-methods.ts";
import type { SessionService } from "../session/wire.ts";

/** One direction between two endpoints. It may be changed at any time. A message in transit is lost if the link is cut. */
export interface Link {
  cut: boolean;
  /** Drawn for each message. Different delays reorder messages. */
  delayMs: () => number;
  /** Share of messages that are lost, 0 … 1. */
  dropShare: number;
  duplicateShare: number;
  /** As over TCP, a message that is lost is sent again after this time, while its sender lives. Undefined: it stays lost. */
  resendMs?: number;
}

/** The services of a server, each under its own address. */
export interface MemoryServices {
  readonly sessions?: SessionService;
  readonly control?: ControlApi;
  readonly bulk?: BulkHandler;
  /** As in Runtime. */
  readonly storeLevel?: number | undefined;
}

/** The access control of a simulated cluster. */
export interface MemorySecurity {
  /** What a host is allowed to do. */
  grantOf(host: string): Grant;
  /** See Credentials. */
  readonly checkMap: Credentials["checkMap"];
}

export class MemoryListener {
  readonly address: string;
  readonly services: MemoryServices;
  readonly #onClose = new Set<() => void>();
  open = true;

  constructor(address: string, services: MemoryServices) {
    this.address = address;
    this.services = services;
  }

  /** Calls `run` when the server closes. Returns a function that cancels this. */
  whenClosed(run: () => void): () => void {
    this.#onClose.add(run);
    return () => void this.#onClose.delete(run);
  }

  /** Simulates a power loss: nothing is received or sent any more, but the peers are not told before `close`. */
  vanish(): void {
    this.open = false;
  }

  /** Simulates the end of a process: the address refuses connections, and every connection breaks. */
  close(): void {
    this.open = false;
    for (const run of [...this.#onClose]) run();
    this.#onClose.clear();
  }
}

export class MemoryNetwork {
  readonly #runtime: Runtime;
  readonly #listeners = new Map<string, MemoryListener>();
  readonly #links = new Map<string, Link>();
  /** By endpoint: the link between the two hosts, looked up only once. */
  readonly #between = new Map<string, Map<string, Link>>();
  readonly #dead = new Set<string>();
  readonly #held = new Map<string, (() => void)[]>();
  readonly #delayMs: () => number;
  readonly #hostOf: (endpoint: string) => string;
  readonly #security: MemorySecurity | undefined;

  /**
   * `delayMs` is the initial one-way delay of every link. `hostOf` maps endpoints to hosts; endpoints on one host share its
   * links. Without `security`, callers prove nothing, as in an open cluster.
   */
  constructor(
    runtime: Runtime,
    delayMs: () => number = () => 0.1,
    hostOf: (endpoint: string) => string = (endpoint) => endpoint,
    security?: MemorySecurity,
  ) {
    this.#runtime = runtime;
    this.#delayMs = delayMs;
    this.#hostOf = hostOf;
    this.#security = security;
  }

  get checkMap(): MemorySecurity["checkMap"] | undefined {
    return this.#security?.checkMap;
  }

  /** What a server learns about the process at this endpoint. */
  callerAt(endpoint: string): Caller {
    return { address: endpoint, node: 0, grant: this.#security?.grantOf(this.#hostOf(endpoint)) };
  }

  /** @throws QdfsError ADDRESS_IN_USE */
  listen(address: string, services: MemoryServices): MemoryListener {
    if (this.listener(address) !== undefined) throw new QdfsError("ADDRESS_IN_USE", `${address} is in use`);
    const listener = new MemoryListener(address, services);
    this.#listeners.set(address, listener);
    return listener;
  }

  /** Undefined if connections are refused. */
  listener(address: string): MemoryListener | undefined {
    const listener = this.#listeners.get(address);
    return listener?.open ? listener : undefined;
  }

  /** The link from one endpoint to another. Endpoints are addresses of servers and names of clients. */
  link(from: string, to: string): Link {
    const links = this.#between.get(from) ?? new Map<string, Link>();
    this.#between.set(from, links);
    const link = links.get(to) ?? this.#linkOfHosts(this.#hostOf(from), this.#hostOf(to));
    links.set(to, link);
    return link;
  }

  #linkOfHosts(from: string, to: string): Link {
    const name = `${from} → ${to}`;
    let link = this.#links.get(name);
    if (link === undefined) {
      link = { cut: false, delayMs: this.#delayMs, dropShare: 0, duplicateShare: 0 };
      this.#links.set(name, link);
    }
    return link;
  }

  /** From now on, no message leaves or reaches this endpoint. */
  silence(endpoint: string): void {
    this.#dead.add(endpoint);
  }

  /** Whether packets pass in both directions. They also reach the kernel of a suspended process. */
  isReachable(a: string, b: string): boolean {
    return !this.#dead.has(a) && !this.#dead.has(b) && !this.link(a, b).cut && !this.link(b, a).cut;
  }

  /** Cuts or restores both directions. */
  setCut(a: string, b: string, cut: boolean): void {
    this.link(a, b).cut = cut;
    this.link(b, a).cut = cut;
  }

  /** Simulates a suspended process: messages to this host wait, in order, until `release`. */
  hold(host: string): void {
    if (!this.#held.has(host)) this.#held.set(host, []);
  }

  release(host: string): void {
    const arrivals = this.#held.get(host) ?? [];
    this.#held.delete(host);
    for (const deliver of arrivals) this.#runtime.timers.soon(deliver);
  }

  #arrive(to: string, deliver: () => void): void {
    if (this.#dead.has(to)) return;
    const held = this.#held.size === 0 ? undefined : this.#held.get(this.#hostOf(to));
    if (held === undefined) deliver();
    else held.push(deliver);
  }

  /** Sends one message. `deliver` runs never, once or twice, later. `lost` runs if the message is known not to arrive. */
  carry(from: string, to: string, deliver: () => void, lost: () => void = () => {}): void {
    const { random, timers } = this.#runtime;
    const link = this.link(from, to);
    const { resendMs } = link;
    const isResent = resendMs !== undefined && !this.#dead.has(from) && !this.#dead.has(to);
    const missed = isResent ? () => void timers.after(resendMs, () => this.carry(from, to, deliver, lost)) : lost;
    if (link.cut || this.#dead.has(from) || random.unit() < link.dropShare) {
      timers.soon(missed);
      return;
    }
    timers.after(link.delayMs(), () => (link.cut ? missed() : this.#arrive(to, deliver)));
    if (random.unit() >= link.duplicateShare) return;
    timers.after(link.delayMs(), () => {
      if (!link.cut) this.#arrive(to, deliver);
    });
  }
}
