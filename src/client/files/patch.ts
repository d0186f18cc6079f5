/**
 * Changes some bytes of a file. The new version keeps the chunks that no edit touches. It is put on condition of the version that
 * it was made from, so the edits of two writers never undo each other: the slower one begins again.
 */

import { codeOf, QdfsError } from "../../base/errors.ts";
import type { Path } from "../../base/ids.ts";
import { inParallel } from "../../base/parallel.ts";
import { isMarker } from "../../base/register-name.ts";
import { again, backoff, deadline, retry } from "../../base/retry.ts";
import { hasFeature } from "../../cluster/features.ts";
import { CHUNKS_IN_FLIGHT, CHUNKS_MAX, RETRY_BASE_MS, RETRY_MAX_MS, TRANSFER_BUFFER_BYTES_MAX } from "../../limits.ts";
import { lastingHeaders } from "../../register/file-attributes.ts";
import { fileIdOf } from "../../register/file-id.ts";
import { chunksOf, type NamedChunk } from "../../wire/extents.ts";
import { Kind, type Version } from "../../wire/messages.ts";
import { readChunk } from "../chunks/download.ts";
import { chunkSizeFor } from "../chunks/upload.ts";
import type { ObjectPutOptions } from "../objects.ts";
import type { Edit, PatchOptions, PutResult } from "../types.ts";
import { ChunkUpload, type ChunkUploadPorts, tooManyChunks } from "./chunk-upload.ts";
import { find, isStillKept } from "./get.ts";
import { checkPrecondition, ifUnchanged, preconditionOf } from "./preconditions.ts";
import { put, timeLimit } from "./put.ts";

/** The version that is patched. `bytes`: its content, if that is inline. */
interface Base {
  readonly version: Version;
  readonly bytes: Uint8Array | undefined;
}

interface PlacedEdit {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** One chunk of the new version. */
interface Piece {
  readonly startByte: number;
  readonly sizeBytes: number;
  /** The old version's content from `startByte` on. Undefined beyond its end. */
  readonly old: NamedChunk | Uint8Array | undefined;
  /** The edits that overlap this piece, in order. */
  readonly edits: PlacedEdit[];
}

/** See FileClient.patch. */
export async function patch(
  ports: ChunkUploadPorts,
  path: Path,
  edits: readonly Edit[],
  options: PatchOptions,
): Promise<PutResult> {
  const { clock } = ports.runtime;
  const startedMs = clock.monotonicMs();
  const spentMs = () => clock.monotonicMs() - startedMs;
  checkPatch(path, edits, options);
  const precondition = preconditionOf({ ifVersion: options.ifVersion });
  const left = () => (options.timeoutMs === undefined ? {} : { timeoutMs: Math.max(1, options.timeoutMs - spentMs()) });
  const limit = deadline(clock, options.timeoutMs ?? ports.holder.budgetMs);
  const exhausted = () =>
    new QdfsError("CONFLICT", `${path} was changed again and again while it was being patched; nothing was done`, { path });
  return await retry<PutResult>({ limit, exhausted }, async (tries) => {
    const base: Base = await find(ports, path, left());
    if (precondition !== undefined) checkPrecondition(path, base.version, precondition);
    try {
      return { ...(await patchVersion(ports, path, base, edits, { ...options, ...left() })), elapsedMs: spentMs() };
    } catch (error) {
      // The chunks of a version that was replaced and dropped may be gone.
      const isDropped = codeOf(error) === "CORRUPT" && !(await isStillKept(ports, path, base.version));
      if (!isDropped && codeOf(error) !== "VERSION_DIFFERS") throw error;
    }
    // Pause before the deadline is checked, so that no attempt starts without time left.
    await backoff(ports.runtime, RETRY_BASE_MS, RETRY_MAX_MS)(tries);
    return again();
  });
}

function checkPatch(path: Path, edits: readonly Edit[], { sizeBytes }: PatchOptions): void {
  const isOffset = (value: number) => Number.isSafeInteger(value) && value >= 0;
  if (isMarker(path)) throw new QdfsError("BAD_USAGE", `${path} is a directory`, { path });
  if (sizeBytes !== undefined && !isOffset(sizeBytes)) throw new QdfsError("BAD_USAGE", `sizeBytes cannot be ${sizeBytes}`);
  if (!Array.isArray(edits)) throw new QdfsError("BAD_USAGE", "the edits must be an array");
  for (const edit of edits) {
    if (!(edit?.bytes instanceof Uint8Array)) throw new QdfsError("BAD_USAGE", "the bytes of an edit must be a Uint8Array");
    if (edit.offset !== "end" && !isOffset(edit.offset))
      throw new QdfsError("BAD_USAGE", `the offset of an edit must be a whole number from 0 on, or "end", not ${edit.offset}`);
  }
}

async function patchVersion(
  ports: ChunkUploadPorts,
  path: Path,
  base: Base,
  edits: readonly Edit[],
  options: PatchOptions,
): Promise<PutResult> {
  const { clock } = ports.runtime;
  const { chunkSizeBytes, inlineLimitBytes } = ports.holder.map.policy;
  const { version } = base;
  const startedMs = clock.monotonicMs();
  if (version.kind === Kind.LINK) throw new QdfsError("BAD_USAGE", `${path} is a symbolic link`, { path });
  const { placed, sizeBytes } = place(path, edits, version.sizeBytes, options.sizeBytes);
  const pieces = piecesOf(path, base, sizeBytes, chunkSizeFor(sizeBytes, chunkSizeBytes));
  for (const edit of placed) addEdit(pieces, edit);
  const putOptions = (): ObjectPutOptions => {
    const { by, modifiedAtMs, modifiedNs, signal, timeoutMs } = options;
    const leftMs = timeoutMs && Math.max(1, timeoutMs - (clock.monotonicMs() - startedMs));
    return { ...keptAttributes(ports, version), by, modifiedAtMs, modifiedNs, signal, timeoutMs: leftMs };
  };
  if (sizeBytes <= inlineLimitBytes) {
    const content = new Uint8Array(sizeBytes);
    for (const piece of pieces)
      fill(piece, await oldBytes(ports, path, piece), content.subarray(piece.startByte, piece.startByte + piece.sizeBytes));
    return await put(ports, path, content, putOptions());
  }
  const upload = new ChunkUpload(ports, path, {});
  try {
    const chunks = await store(ports, path, upload, pieces, options);
    const isSame = placed.length === 0 && sizeBytes === version.sizeBytes;
    return (await upload.propose(chunks, putOptions(), isSame ? version.checksum : undefined)).result;
  } finally {
    await upload.close();
  }
}

/** The put options that keep the file's identity and attributes, on condition that `version` is still current. */
function keptAttributes({ holder }: ChunkUploadPorts, version: Version): ObjectPutOptions {
  const { mode, owner, contentType, metadata } = version;
  const headers = lastingHeaders(version);
  // File ids matter only to mounts, which raise the store level themselves. A patch therefore never raises it.
  const fileId = version.fileId || hasFeature(holder.map, "fileSystem") ? fileIdOf(version) : undefined;
  return {
    fileId,
    owner: owner ?? undefined,
    mode,
    contentType,
    metadata,
    ...(headers && { headers: () => headers }),
    ...ifUnchanged(version),
  };
}

/**
 * The edits that have bytes, each at its offset, and the new size.
 * @throws QdfsError BAD_USAGE if one ends beyond `wantedBytes`
 */
function place(path: Path, edits: readonly Edit[], oldBytes: number, wantedBytes: number | undefined) {
  const placed: PlacedEdit[] = [];
  let sizeBytes = oldBytes;
  for (const { offset: given, bytes } of edits) {
    if (bytes.length === 0) continue;
    const offset = given === "end" ? sizeBytes : given;
    const endByte = offset + bytes.length;
    if (wantedBytes !== undefined && endByte > wantedBytes)
      throw new QdfsError("BAD_USAGE", `an edit of ${path} needs ${endByte} bytes, but sizeBytes is ${wantedBytes}`, { path });
    placed.push({ offset, bytes });
    sizeBytes = Math.max(sizeBytes, endByte);
  }
  return { placed, sizeBytes: wantedBytes ?? sizeBytes };
}

/** Cuts the new version where the base is cut. A short last chunk grows first, so that appends do not leave many small ones. */
function piecesOf(path: Path, base: Base, sizeBytes: number, chunkSizeBytes: number): readonly Piece[] {
  const pieces: Piece[] = [];
  let startByte = 0;
  const add = (old: Piece["old"], wholeBytes: number) => {
    const piece = { startByte, sizeBytes: Math.min(wholeBytes, sizeBytes - startByte), old, edits: [] };
    pieces.push(piece);
    startByte += piece.sizeBytes;
  };
  for (const old of base.bytes === undefined ? chunksOf(base.version) : [base.bytes]) {
    if (startByte >= sizeBytes) break;
    const oldBytes = old instanceof Uint8Array ? old.length : old.sizeBytes;
    const isLast = startByte + oldBytes === base.version.sizeBytes;
    add(old, isLast ? Math.max(oldBytes, chunkSizeBytes) : oldBytes);
  }
  const count = pieces.length + Math.ceil((sizeBytes - startByte) / chunkSizeBytes);
  if (count > CHUNKS_MAX) throw tooManyChunks(path, count);
  while (startByte < sizeBytes) add(undefined, chunkSizeBytes);
  return pieces;
}

/** Adds an edit to the pieces that it touches. */
function addEdit(pieces: readonly Piece[], edit: PlacedEdit): void {
  let [low, high] = [0, pieces.length - 1];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if ((pieces[middle]?.startByte ?? 0) <= edit.offset) low = middle;
    else high = middle - 1;
  }
  const endByte = edit.offset + edit.bytes.length;
  for (let at = low; (pieces[at]?.startByte ?? endByte) < endByte; at += 1) pieces[at]?.edits.push(edit);
}

/** Stores the pieces that differ from the base, and returns all chunks of the new version. */
async function store(
  ports: ChunkUploadPorts,
  path: Path,
  upload: ChunkUpload,
  pieces: readonly Piece[],
  options: PatchOptions,
): Promise<readonly NamedChunk[]> {
  const chunks = pieces.map(keptChunk);
  const changed = [...pieces.entries()].filter(([index]) => chunks[index] === undefined);
  const { signal, clear } = timeLimit(ports, path, options);
  const onAbort = () => void upload.close(signal?.reason instanceof QdfsError ? signal.reason : undefined);
  signal?.addEventListener("abort", onAbort);
  if (signal?.aborted) onAbort();
  try {
    const bounds = { count: CHUNKS_IN_FLIGHT, weight: TRANSFER_BUFFER_BYTES_MAX };
    await inParallel(
      changed,
      bounds,
      ([, piece]) => piece.sizeBytes,
      async ([index, piece]) => {
        const old = await oldBytes(ports, path, piece);
        chunks[index] = await upload.put(index, piece.sizeBytes, (buffer) => fill(piece, old, buffer), { isEarly: false });
      },
    );
  } finally {
    signal?.removeEventListener("abort", onAbort);
    clear();
  }
  return chunks.filter((chunk) => chunk !== undefined);
}

function keptChunk({ old, sizeBytes, edits }: Piece): NamedChunk | undefined {
  return old === undefined || old instanceof Uint8Array || old.sizeBytes !== sizeBytes || edits.length > 0 ? undefined : old;
}

/** What the base has in the place of a piece. A chunk is not fetched if one edit replaces all of it. */
async function oldBytes(ports: ChunkUploadPorts, path: Path, { old, startByte, sizeBytes, edits }: Piece) {
  if (old === undefined || old instanceof Uint8Array) return old;
  const endByte = startByte + Math.min(sizeBytes, old.sizeBytes);
  if (edits.some(({ offset, bytes }) => offset <= startByte && offset + bytes.length >= endByte)) return undefined;
  return await readChunk(ports, path, old);
}

/** Writes every byte of a piece: the old ones, zeros after them, and the edits on top. */
function fill({ startByte, sizeBytes, edits }: Piece, old: Uint8Array | undefined, target: Uint8Array): void {
  if (old !== undefined) target.set(old.subarray(0, sizeBytes));
  target.fill(0, old?.length ?? 0);
  for (const { offset, bytes } of edits)
    target.set(bytes.subarray(Math.max(0, startByte - offset), startByte + sizeBytes - offset), Math.max(0, offset - startByte));
}
