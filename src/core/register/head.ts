/** The head of a file holds its current version, its history and its recent operations. decide.ts computes the next head. */

import { type Head, Kind, type OperationId, type Version } from "../wire/generated/messages.ts";

/**
 * The head of a file that was never written, or was erased. `forgotten` comes from the answers of replicas without the file
 * (P14).
 */
export function absentHead(forgotten: number): Head {
  return { current: NO_VERSION, history: [], window: [], forgotten };
}

/** Version 0, before version 1. It also carries the recorded refusals of a file that does not exist. */
export const NO_VERSION: Version = {
  version: 0,
  tombstone: true,
  operation: { stamp: 0, random: "" },
  sizeBytes: 0,
  modifiedAtMs: 0,
  writtenAtMs: 0,
  checksum: "",
  contentType: "",
  metadata: {},
  mode: 0,
  by: "",
  extents: [],
  kind: Kind.FILE,
  modifiedNs: 0,
  headers: {},
};

/** A head that names only this version. With it, the bytes of the version can be verified wherever they are stored. */
export function headAlone(version: Version): Head {
  return { current: version, history: [], window: [], forgotten: 0 };
}

/** The newest stamp in the head. When the file is erased, `forgotten` rises to it (P14). */
export function newestStamp({ current, window, forgotten }: Head): number {
  return window.reduce(
    (newest, { operation }) => Math.max(newest, operation.stamp),
    Math.max(forgotten, current.operation.stamp),
  );
}

export function isLive(head: Head | undefined): head is Head {
  return head !== undefined && !head.current.tombstone;
}

/** Whether the bytes of the version are stored inline, in the replica's row. */
export function isInline(version: Version): boolean {
  return !version.tombstone && version.extents.length === 0;
}

export function sameOperation(a: OperationId, b: OperationId): boolean {
  return a.random === b.random && a.stamp === b.stamp;
}

/** Version `number` of the file, if it is kept. 0 is the current version, even if that is a tombstone. */
export function keptVersion(head: Head, number: number): Version | undefined {
  if (number === 0 || number === head.current.version) return head.current;
  return head.history.find((version) => version.version === number);
}
