/** The sessions that one port of a server has open. They are drained and ended together. */
import { isDeepStrictEqual } from "node:util";
import { QdfsError } from "../../../core/base/errors.ts";
import { CONNECT_MS } from "../../../core/limits.ts";
import type { Gate, Runtime } from "../../../core/ports.ts";
import { ServedSession } from "./served-session.ts";
import type { ServerWire, SessionService } from "./wire.ts";

export class SessionHost {
  readonly #runtime: Runtime;
  readonly #service: SessionService;
  readonly #sessions = new Map<ServedSession, ServerWire>();
  #draining = false;

  constructor(runtime: Runtime, service: SessionService) {
    this.#runtime = runtime;
    this.#service = service;
  }

  begin(wire: ServerWire): ServedSession {
    const session = new ServedSession(this.#runtime, wire, this.#service);
    const refusal = this.#draining
      ? new QdfsError("SHUTTING_DOWN", "the server is stopping")
      : this.#service.budget.slots.enter(wire.caller.address);
    if (refusal !== undefined) {
      session.end(refusal);
      return session;
    }
    this.#sessions.set(session, wire);
    this.#runtime.timers.after(CONNECT_MS, () => session.requireHello());
    return session;
  }

  /** The client is gone. */
  gone(session: ServedSession): void {
    session.gone();
    const wire = this.#sessions.get(session);
    if (wire !== undefined) this.#service.budget.slots.leave(wire.caller.address);
    this.#sessions.delete(session);
  }

  /** Ends the sessions of callers who have lost rights since they connected. */
  recheck(gate: Gate): void {
    for (const [session, wire] of this.#sessions) {
      const change = changeFor(wire, gate);
      if (change !== undefined) session.end(change);
    }
  }

  /** Refuses new requests, answers those in progress, and ends all sessions. */
  async drain(): Promise<void> {
    this.#draining = true;
    await Promise.all([...this.#sessions.keys()].map((session) => session.drain()));
    for (const session of this.#sessions.keys()) session.end();
  }

  /** Drops everything at once. */
  stop(): void {
    for (const session of this.#sessions.keys()) session.gone();
  }
}

function changeFor({ caller, authorization }: ServerWire, gate: Gate): QdfsError | undefined {
  try {
    const { grant } = gate.callerOf(authorization ?? null, caller.address);
    if (isDeepStrictEqual(grant, caller.grant)) return undefined;
    return new QdfsError("NODE_UNREACHABLE", `the access of ${caller.grant?.name} has changed; connect again`);
  } catch (error) {
    if (error instanceof QdfsError) return error;
    throw error;
  }
}
