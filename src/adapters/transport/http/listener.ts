/**
 * Listens on an HTTP port. A running server with TLS can start or stop accepting unencrypted connections: a new listener binds
 * the same port, and the old one is retired.
 */
import { HTTP_IDLE_MS } from "../../../core/limits.ts";
import type { Cancel, Runtime } from "../../../core/ports.ts";
import type { Endpoint } from "../owner/socket-users.ts";

/** A server that listens. */
export interface ListeningServer {
  readonly port?: number | undefined;
  readonly address?: Endpoint | null;
  /** Requests whose answers have not been sent completely. */
  readonly pendingRequests: number;
  /** Accepts no more connections. Resolves when all have ended. With `atOnce`, ends them. */
  stop(atOnce?: boolean): Promise<void>;
}

/** Starts a listener. With `isShared`, other listeners of this user may listen on the same port. */
type Begin = (port: number, isShared: boolean) => ListeningServer;

export class HttpListener {
  readonly #runtime: Runtime;
  readonly #begin: Begin;
  #current: ListeningServer;
  /** Retired listeners that still have connections, and the timers that stop them. */
  readonly #retired = new Map<ListeningServer, Cancel | undefined>();

  /** Throws what `begin` throws. */
  constructor(runtime: Runtime, port: number, isRenewable: boolean, begin: Begin) {
    this.#runtime = runtime;
    this.#begin = begin;
    this.#current = begin(port, false);
    if (!isRenewable) return;
    // Renewal needs SO_REUSEPORT from the start, but that would hide a port conflict. So the first bind above was exclusive.
    const taken = this.port; // a listener that was stopped does not know it any more
    void this.#current.stop(true);
    this.#current = begin(taken, true);
  }

  get port(): number {
    return this.#current.port ?? 0;
  }

  get openRequests(): number {
    return [this.#current, ...this.#retired.keys()].reduce((sum, { pendingRequests }) => sum + pendingRequests, 0);
  }

  /** Whether this listener has retired. Then each of its answers must end the connection, so that the client opens a new one. */
  isRetired(server: ListeningServer): boolean {
    return this.#retired.size > 0 && this.#retired.has(server);
  }

  /**
   * Starts a new listener. No request fails: the old listener goes on until each connection that a client had kept was either
   * used again, and so ended properly, or idle for too long. WebSockets live on.
   */
  renew(): void {
    const old = this.#replace();
    const cancel = this.#runtime.timers.after(HTTP_IDLE_MS, () => this.#stopRetired(old));
    this.#retired.set(old, cancel);
  }

  /**
   * As renew, but the old listener accepts no more connections, because it would not understand them. It also closes those that
   * clients had kept, so a request that was just on its way may have to be repeated.
   */
  change(): void {
    const old = this.#replace();
    this.#retired.set(old, undefined);
    this.#stopRetired(old); // not in a timer, because the system divides new connections between both listeners until then
  }

  /** Returns the old listener. */
  #replace(): ListeningServer {
    const old = this.#current;
    this.#current = this.#begin(this.port, true);
    return old;
  }

  #stopRetired(old: ListeningServer): void {
    void old.stop().then(() => this.#retired.delete(old));
  }

  /** Resolves when all connections have ended. With `atOnce`, ends them. */
  async stop(atOnce: boolean): Promise<void> {
    for (const cancel of this.#retired.values()) cancel?.();
    await Promise.all([this.#current, ...this.#retired.keys()].map((server) => server.stop(atOnce)));
  }
}
