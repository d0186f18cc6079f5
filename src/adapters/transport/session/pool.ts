import type { NodeNumber } from "../../../core/base/ids.ts";
import type { Session, SessionDialer } from "../../../core/ports.ts";
import { BatchedSession } from "./batched-session.ts";
import type { SessionOptions } from "./connection.ts";

/** Keeps one session per address and expected node. It is created on first use. */
export class SessionPool implements SessionDialer {
  readonly #options: SessionOptions;
  /** By address, then by node (undefined: any node). Two levels avoid building a combined key for each look-up. */
  readonly #sessions = new Map<string, Map<NodeNumber | undefined, BatchedSession>>();
  #isClosed = false;

  constructor(options: SessionOptions) {
    this.#options = options;
  }

  session(address: string, node?: NodeNumber): Session {
    const session = this.#sessions.get(address)?.get(node) ?? this.#begin(address, node);
    session.used = true;
    return session;
  }

  #begin(address: string, node: NodeNumber | undefined): BatchedSession {
    const there = this.#sessions.get(address) ?? new Map<NodeNumber | undefined, BatchedSession>();
    this.#sessions.set(address, there);
    const session = new BatchedSession(address, node, this.#options, () => {
      if (there.get(node) !== session) return;
      there.delete(node);
      if (there.size === 0 && this.#sessions.get(address) === there) this.#sessions.delete(address);
    });
    there.set(node, session);
    if (this.#isClosed) session.close();
    return session;
  }

  /** Closes all sessions. Sessions created afterwards are closed immediately, so operations in progress fail. */
  close(): void {
    this.#isClosed = true;
    for (const there of this.#sessions.values()) for (const session of there.values()) session.close();
  }
}
