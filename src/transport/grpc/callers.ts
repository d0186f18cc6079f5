/** Who makes a gRPC call. In a secure cluster, callers prove it in the metadata `authorization`, as in HTTP. */
import type { ServerDuplexStream, ServerUnaryCall } from "@grpc/grpc-js";
import { QdfsError } from "../../base/errors.ts";
import type { Caller, Gate } from "../../ports.ts";
import { callerBehind } from "../callers.ts";
import { statusOf } from "./status.ts";

const PORT = /:\d+$/;

type Call = Pick<ServerUnaryCall<unknown, unknown>, "getPeer" | "metadata">;

/** @throws QdfsError ACCESS_DENIED */
export type CallerOf = (call: Call) => Caller;

export function callersBehind(gate: Gate | undefined): CallerOf {
  return (call) => callerBehind(gate, authorizationIn(call) ?? null, addressOf(call));
}

/** The address from which the call came, without its port. */
export function addressOf(call: Pick<Call, "getPeer">): string {
  return call.getPeer().replace(PORT, "");
}

export function authorizationIn({ metadata }: Call): string | undefined {
  const [proof] = metadata.get("authorization");
  return typeof proof === "string" ? proof : undefined;
}

/** Who opened the stream. Undefined: the caller was refused, and the stream has ended with that error. */
export function admit<Q, A>(stream: ServerDuplexStream<Q, A>, callerOf: CallerOf): Caller | undefined {
  try {
    return callerOf(stream);
  } catch (error) {
    if (!(error instanceof QdfsError)) throw error;
    stream.on("error", () => {});
    stream.emit("error", statusOf(error));
    return undefined;
  }
}
