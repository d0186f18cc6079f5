/** The server's ends of poll sockets (poll-socket.ts). */
import { ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import { Deltas } from "../../../core/wire/delta.ts";
import { errorText } from "./errors.ts";
import { POLL_REQUEST_BYTES_MAX, POLLED_PATHS } from "./poll-socket.ts";

/** Each socket keeps its previous messages. Further callers use HTTP. */
export const POLL_SOCKETS_MAX = 256;

/** Authenticates the caller again, and answers one call. Rejects with QdfsError. */
export type PollHandler = (path: string, request: Uint8Array) => Promise<Uint8Array>;

type Socket = Pick<Bun.ServerWebSocket<unknown>, "send" | "close" | "getBufferedAmount">;

interface Served {
  readonly handle: PollHandler;
  readonly requests: Deltas;
  readonly answers: Deltas;
  isBusy: boolean;
  isEnding: boolean;
}

export class PollHost {
  readonly #served = new Map<Socket, Served>();
  #isDraining = false;

  get hasRoom(): boolean {
    return !this.#isDraining && this.#served.size < POLL_SOCKETS_MAX;
  }

  begin(socket: Socket, handle: PollHandler): void {
    this.#served.set(socket, { handle, requests: new Deltas(), answers: new Deltas(), isBusy: false, isEnding: false });
  }

  gone(socket: Socket): void {
    this.#served.delete(socket);
  }

  /** Closes the socket if the message is malformed, or comes before the last answer was read. Rejects only on a bug. */
  async received(socket: Socket, message: string | Buffer): Promise<void> {
    const served = this.#served.get(socket);
    const call = served && !served.isBusy && socket.getBufferedAmount() === 0 ? callIn(message, served.requests) : undefined;
    if (served === undefined || call === undefined) return socket.close();
    served.isBusy = true;
    try {
      socket.send(served.answers.encode(call.path, await served.handle(call.path, call.request)));
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      socket.send(errorText(error));
      served.isEnding ||= error.code === "ACCESS_DENIED";
    }
    served.isBusy = false;
    if (served.isEnding) socket.close();
  }

  /** Closes every socket as soon as its call has been answered. */
  endAll(): void {
    for (const [socket, served] of this.#served) {
      served.isEnding = true;
      if (!served.isBusy) socket.close();
    }
  }

  /** Like `endAll`, and refuses new sockets. */
  drain(): void {
    this.#isDraining = true;
    this.endAll();
  }
}

function callIn(message: string | Buffer, requests: Deltas): { readonly path: string; readonly request: Buffer } | undefined {
  if (typeof message === "string" || message.length > POLL_REQUEST_BYTES_MAX) return undefined;
  const path = POLLED_PATHS[message[0] ?? -1];
  try {
    return path === undefined ? undefined : { path, request: requests.decode(path, message.subarray(1)) };
  } catch (error) {
    return ignoreFailure(error);
  }
}
