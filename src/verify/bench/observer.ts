/** One finished operation, as the trace shows it to people and the history records it for a checker. */
import type { ErrorCode } from "../../core/base/errors.ts";
import type { Precondition, RecordedListing, RecordedOperation, Refusal } from "../check/history.ts";
import type { OperationKind } from "./mix.ts";

export interface Operation {
  /** 1 … clients. */
  readonly client: number;
  readonly kind: OperationKind;
  /** For a listing, this is the directory. Null means the whole file system. */
  readonly path: string | null;
  /** The node that coordinated the put or sent the bytes. For a listing of one node, that node. */
  readonly node: string | null;
  readonly version: number | null;
  readonly valueId: string | null;
  /** Nanoseconds since the start of the run. The call began at this time or later. */
  readonly callNs: number;
  readonly returnNs: number;
  readonly outcome: RecordedOperation["outcome"];
  readonly code: ErrorCode | null;
  /** Number of files in a listing. */
  readonly files: number | null;
  /** This field and the next two are as in RecordedOperation. */
  readonly precondition?: Precondition;
  readonly of?: number;
  readonly refusal?: Refusal;
}

export interface Observer {
  /** Called just before a change is sent, with an unknown outcome, because the process may die before the change ends. */
  calling?(change: Operation): void;
  operation(operation: Operation): void;
  /** Receives the run's own files in a listing. If it is undefined, they are not collected. */
  listing?(listing: RecordedListing): void;
}

/** Converts the operation for a checker. Undefined for a listing, because it is not an operation on a file. */
export function recordOf(operation: Operation): RecordedOperation | undefined {
  const { client, path, version, valueId, callNs, outcome, precondition, of, refusal } = operation;
  const kind = recordedKind(operation.kind);
  if (kind === undefined || path === null) return undefined;
  // An operation with an unknown outcome may take effect at any later time, so it stays open.
  const returnNs = outcome === "unknown" ? null : operation.returnNs;
  return {
    ...{ client, kind, path, version, valueId, callNs, returnNs, outcome },
    ...(precondition === undefined ? {} : { precondition }),
    ...(of === undefined ? {} : { of }),
    ...(refusal === undefined ? {} : { refusal }),
  };
}

function recordedKind(kind: OperationKind): RecordedOperation["kind"] | undefined {
  if (kind === "ls") return undefined;
  return kind === "create" || kind === "replace" ? "put" : kind;
}

/** A line of the trace: operation, file, node, version, result. */
export function traceLine(operation: Operation): string {
  const { client, kind, path, node, version, code, files } = operation;
  const subject = path ?? (node === null ? "all files" : "files of");
  const shown = files === null ? (version === null ? "-" : `v${version}`) : `${files} files`;
  const tookMs = ((operation.returnNs - operation.callNs) / 1e6).toFixed(2);
  return `client ${client}  ${kind.padEnd(3)}  ${subject}  ${node ?? "-"}  ${shown}  ${code ?? "ok"}  ${tookMs} ms`;
}
