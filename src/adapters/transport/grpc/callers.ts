/** Identifies the caller of a gRPC call. In a secure cluster, callers authenticate with the `authorization` metadata. */
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import type { ServerDuplexStream, ServerUnaryCall } from "@grpc/grpc-js";
import { bearerIn } from "../../../core/access/file-credential.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import type { Caller, Gate } from "../../../core/ports.ts";
import { authenticateCaller } from "../callers.ts";
import { isOwnSocket, type Owner } from "../owner/owner.ts";
import type { Endpoint } from "../owner/socket-users.ts";
import { OWNER_TOKEN_HEADER } from "../owner/tokens.ts";
import { statusOf } from "./status.ts";

const PORT = /:\d+$/;

export type Call = Pick<ServerUnaryCall<unknown, unknown>, "getPeer" | "metadata">;

/** @throws QdfsError ACCESS_DENIED */
export type CallerOf = (call: Call) => Caller;

interface Peer {
  readonly socket: Socket;
  /** The kernel is asked once, at the first call that needs it. */
  isOwn?: boolean;
}

/** The open connections of a gRPC port, by the name that `getPeer` of their calls returns. */
export class Peers {
  readonly #owner: Owner | undefined;
  readonly #peers = new Map<string, Peer>();
  #server: Endpoint = { address: "", port: 0 };

  constructor(owner: Owner | undefined) {
    this.#owner = owner;
  }

  /** @throws QdfsError LOCAL_FILE */
  listensAt(server: Endpoint): void {
    this.#server = server;
    this.#owner?.listensAt(server);
  }

  add(socket: Socket): void {
    const [name, peer] = [`${socket.remoteAddress}:${socket.remotePort}`, { socket }];
    this.#peers.set(name, peer);
    socket.once("close", () => this.#peers.get(name) === peer && this.#peers.delete(name));
  }

  hasTls(call: Pick<Call, "getPeer">): boolean {
    return this.#peers.get(call.getPeer())?.socket instanceof TLSSocket;
  }

  /** Refuses other users of this machine, unless they have a proof for the gate. @throws QdfsError ACCESS_DENIED */
  admit(call: Call): void {
    const isOwn = (): boolean => {
      const peer = this.#peers.get(call.getPeer());
      if (peer !== undefined) peer.isOwn ??= isOwnSocket(peer.socket);
      return peer?.isOwn === true;
    };
    const token = (): string | undefined => call.metadata.get(OWNER_TOKEN_HEADER)[0]?.toString();
    this.#owner?.admit(authorizationIn(call) !== undefined, this.#server, isOwn, token);
  }
}

export function callersBehind(gate: Gate | undefined, peers: Peers): CallerOf {
  return (call) => {
    peers.admit(call);
    return authenticateCaller(gate, authorizationIn(call) ?? null, addressOf(call));
  };
}

/** Like `callersBehind`, but also lets in the holders of file credentials. It is for reflection, which grpcurl needs. */
export function callersOrBearers(gate: Gate | undefined, peers: Peers): CallerOf {
  const callerOf = callersBehind(gate, peers);
  return (call) => {
    const credential = peers.hasTls(call) ? bearerIn(authorizationIn(call)) : undefined;
    return credential !== undefined && gate?.bearerOf ? gate.bearerOf(credential, addressOf(call)) : callerOf(call);
  };
}

/** The address from which the call came, without its port. */
export function addressOf(call: Pick<Call, "getPeer">): string {
  return call.getPeer().replace(PORT, "");
}

export function authorizationIn({ metadata }: Pick<Call, "metadata">): string | undefined {
  const [proof] = metadata.get("authorization");
  return typeof proof === "string" ? proof : undefined;
}

/** Returns a handler that authenticates the caller of a stream before `serve`. A refusal ends the stream with its error. */
export function admitting<Q, A>(
  gate: Gate | undefined,
  callerOf: CallerOf,
  serve: (stream: ServerDuplexStream<Q, A>, caller: Caller) => void,
): (stream: ServerDuplexStream<Q, A>) => Promise<void> {
  return async (stream) => {
    stream.on("error", () => {});
    try {
      const catchingUp = gate?.catchUpFor?.(authorizationIn(stream) ?? null);
      if (catchingUp !== undefined) await catchingUp;
      if (!stream.cancelled) serve(stream, callerOf(stream));
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      stream.emit("error", statusOf(error));
    }
  };
}
