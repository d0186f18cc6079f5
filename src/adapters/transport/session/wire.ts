/**
 * Carries the batches of one session: a WebSocket, a gRPC stream, or their in-memory twin. A wire only knows bytes and their
 * order. Their content is handled by batched-session.ts on the client side and served-session.ts on the server side.
 */
import type { QdfsError } from "../../../core/base/errors.ts";
import type { Caller, DiskWitness, LamportCounter, SessionHandler } from "../../../core/ports.ts";
import type { Hello } from "../../../core/wire/generated/messages.ts";
import type { SessionBudget } from "./budget.ts";

/** The client side. */
export interface Wire {
  /** The name of the server that TLS has verified, as in "dn-3". Undefined before that, and in an open cluster. */
  readonly server?: string | undefined;
  /** Takes one encoded batch, even before it is connected. False means: accepted, but write no more before `drained`. */
  write(batch: Buffer): boolean;
  /** Closes the connection. No event follows. */
  close(): void;
}

/** Events on the client side. They are never called from within `dial`, `write` or `close`. */
export interface WireEvents {
  received(batch: Buffer): void;
  drained(): void;
  /** The connection failed or was lost. If the server refused it, the error has the server's code, otherwise NODE_UNREACHABLE. */
  ended(cause: QdfsError): void;
}

export type WireDialer = (address: string, events: WireEvents) => Wire;

/** The server side. */
export interface ServerWire {
  /** The connected client. If its `node` is 0, the node number is taken from its hello. */
  readonly caller: Caller;
  /** The Authorization header with which the caller authenticated. Only in a secure cluster. */
  readonly authorization?: string | undefined;
  /** Like Wire.write. */
  write(batch: Buffer): boolean;
  /** Ends the stream after everything that was written. With an error, the client receives it. */
  end(error?: QdfsError): void;
  /** Stops receiving until `resume`. Batches that are already in transit may still arrive. */
  pause(): void;
  resume(): void;
}

/** What a server needs to serve sessions. */
export interface SessionService {
  readonly handler: SessionHandler;
  /** Sent in the first batch of every stream. */
  readonly hello: () => Hello;
  /** As in Runtime. */
  readonly storeLevel?: number | undefined;
  readonly counter: LamportCounter;
  /** The memory and session limits, shared by all ports of the server. */
  readonly budget: SessionBudget;
  /** Checks the disk identities and commit counts of peers. Only DataNodes have this. */
  readonly disks?: DiskWitness | undefined;
}
