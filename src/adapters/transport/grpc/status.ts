/**
 * Converts between QdfsErrors and gRPC statuses. The complete error travels in the trailing metadata, so that nothing is lost.
 */
import { Metadata, type StatusObject, status } from "@grpc/grpc-js";
import { ERRORS, isOperatingFailure, type QdfsError } from "../../../core/base/errors.ts";
import { codecOf } from "../../../core/wire/codec.ts";
import { errorOf, failureOf } from "../../../core/wire/failure.ts";

export const FAILURE_KEY = "qdfs-failure-bin";
const failureCodec = codecOf("Failure");

/** How a handler of grpc-js reports an error. */
export interface Status {
  readonly code: number;
  readonly details: string;
  readonly metadata: Metadata;
}

export function statusOf(error: QdfsError): Status {
  const metadata = new Metadata();
  metadata.set(FAILURE_KEY, failureCodec.encode(failureOf(error)));
  return { code: ERRORS[error.code].grpc, details: error.message, metadata };
}

/** The QdfsError with which the server ended the call. Undefined if gRPC itself ended it, or a server that is not ours. */
export function errorFromStatus(error: StatusObject): QdfsError | undefined {
  const packed = error.metadata?.get(FAILURE_KEY)[0];
  if (!(packed instanceof Buffer)) return undefined;
  try {
    return errorOf(failureCodec.decode(packed));
  } catch (unreadable) {
    if (!isOperatingFailure(unreadable)) throw unreadable;
    return undefined;
  }
}

/** Says in a few words why gRPC itself ended a call. grpc-js gives the cause only as text. */
export function reasonOf(error: StatusObject): string {
  if (error.code === status.DEADLINE_EXCEEDED) return "timed out";
  if (error.details.includes("ECONNREFUSED")) return "connection refused";
  if (/ENOTFOUND|EAI_AGAIN|Name resolution failed/.test(error.details)) return "unknown host";
  if (/EHOSTUNREACH|ENETUNREACH/.test(error.details)) return "no route to the host";
  if (/ECONNRESET|Connection dropped|Stream removed|RST_STREAM|socket hang up/.test(error.details)) return "connection lost";
  if (error.details.includes("No connection established")) return "could not connect";
  return error.details === "" ? `gRPC status ${error.code}` : error.details;
}
