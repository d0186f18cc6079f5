/**
 * A DataNode's side of shared-memory-route.ts: it maps the memory file that a request names. Clients reuse their files, and
 * mapping the pages again would cost half as much as copying them, so a mapping stays for a few seconds after its last use.
 */
import { closeSync, constants, openSync, readlinkSync } from "node:fs";
import { QdfsError } from "../../../core/base/errors.ts";
import { freeBytes } from "../../../core/base/memory/free-bytes.ts";
import { realTimers } from "../../runtime/runtime.ts";
import { memoryFileName, SHARED_BODY_BYTES_MAX, SHARED_HEADER } from "./bulk-wire.ts";

/** A mapping can keep a client's memory alive, so it ends when it has not been used for between one and two such periods. */
const SWEEP_MS = 3_000;
/** Further mappings end right after their use. */
const KEPT_MAPPINGS_MAX = 256;

interface Mapping {
  readonly bytes: Uint8Array;
  readers: number;
  wasUsed: boolean;
}

/** The mappings by the secrets of their files. A request that knows a secret has the right to its file. */
const kept = new Map<string, Mapping>();
let isSweepDue = false;

export interface SharedBody {
  readonly sizeBytes: number;
  /**
   * Yields the body as one piece, which is valid until the iteration ends. The piece is the client's memory, so it must be
   * verified after it has been used, and must not be changed.
   * @throws QdfsError BAD_REQUEST
   */
  pieces(): Generator<Uint8Array>;
}

/** Undefined if the request carries its own body. @throws QdfsError BAD_REQUEST */
export function sharedBodyOf({ headers }: Request): SharedBody | undefined {
  const header = headers.get(SHARED_HEADER);
  if (header === null) return undefined;
  const [, pid, descriptor, secret, size, start = "0"] =
    /^(\d{1,10}) (\d{1,10}) ([0-9a-f-]{36}) (\d{1,10})(?: (\d{1,10}))?$/.exec(header) ?? [];
  const [startByte, sizeBytes] = [Number(start), Number(size)];
  if (secret === undefined || startByte + sizeBytes > SHARED_BODY_BYTES_MAX || headers.get("content-length") !== "0")
    throw new QdfsError("BAD_REQUEST", `the header ${SHARED_HEADER} is malformed, or the request also has a body`);
  return { sizeBytes, pieces: () => mappedPiece(`/proc/${pid}/fd/${descriptor}`, secret, startByte, startByte + sizeBytes) };
}

function* mappedPiece(path: string, secret: string, startByte: number, endByte: number): Generator<Uint8Array> {
  const known = kept.get(secret);
  // A file into which the client copies its bodies grows with them.
  const mapping = known !== undefined && known.bytes.length >= endByte ? known : newMapping(path, secret);
  mapping.readers += 1;
  try {
    if (mapping.bytes.length < endByte) throw unreadable();
    yield mapping.bytes.subarray(startByte, endByte);
  } finally {
    mapping.readers -= 1;
    mapping.wasUsed = true;
    if (kept.get(secret) !== mapping) unmapIfUnused(mapping);
  }
}

function newMapping(path: string, secret: string): Mapping {
  const mapping = { bytes: mapFile(path, secret), readers: 0, wasUsed: true };
  const shorter = kept.get(secret);
  if (shorter !== undefined || kept.size < KEPT_MAPPINGS_MAX) kept.set(secret, mapping);
  if (shorter !== undefined) unmapIfUnused(shorter);
  sweepLater();
  return mapping;
}

function mapFile(path: string, secret: string): Uint8Array {
  const requireSecret = (link: string): void => {
    if (readlinkSync(link) !== `/memfd:${memoryFileName(secret)} (deleted)`) throw unreadable();
  };
  let file: number | undefined;
  try {
    requireSecret(path);
    file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
    requireSecret(`/proc/self/fd/${file}`); // the client may have closed its descriptor, and reused the number
    return Bun.mmap(`/proc/self/fd/${file}`);
  } catch {
    throw unreadable();
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

function unmapIfUnused({ bytes, readers }: Mapping): void {
  if (readers === 0) freeBytes(bytes);
}

function sweepLater(): void {
  if (kept.size === 0 || isSweepDue) return;
  isSweepDue = true;
  realTimers.after(SWEEP_MS, sweep);
}

function sweep(): void {
  isSweepDue = false;
  for (const [secret, mapping] of kept) {
    if (!mapping.wasUsed) {
      kept.delete(secret);
      unmapIfUnused(mapping);
    }
    mapping.wasUsed = false;
  }
  sweepLater();
}

/** All failures get the same error, so that a caller learns nothing about the processes of this machine. */
function unreadable(): QdfsError {
  return new QdfsError("BAD_REQUEST", "the shared memory that the request names cannot be read");
}
