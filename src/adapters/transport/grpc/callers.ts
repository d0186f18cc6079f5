/** Identifies the caller of a gRPC call. In a secure cluster, callers authenticate with the `authorization` metadata. */
import type { ServerDuplexStream, ServerUnaryCall } from "@grpc/grpc-js";
import { bearerIn } from "../../../core/access/file-credential.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import type { Caller, Gate } from "../../../core/ports.ts";
import { authenticateCaller } from "../callers.ts";
import { statusOf } from "./status.ts";

const PORT = /:\d+$/;

type Call = Pick<ServerUnaryCall<unknown, unknown>, "getPeer" | "metadata">;

/** @throws QdfsError ACCESS_DENIED */
export type CallerOf = (call: Call) => Caller;

export function callersBehind(gate: Gate | undefined): CallerOf {
  return (call) => authenticateCaller(gate, authorizationIn(call) ?? null, addressOf(call));
}

/** Like `callersBehind`, but also lets in the holders of file credentials. It is for reflection, which grpcurl needs. */
export function callersOrBearers(gate: Gate | undefined, hasTls: (peer: string) => boolean): CallerOf {
  const callerOf = callersBehind(gate);
  return (call) => {
    const credential = hasTls(call.getPeer()) ? bearerIn(authorizationIn(call)) : undefined;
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
