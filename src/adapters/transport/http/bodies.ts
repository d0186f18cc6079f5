/** Receives the bodies of HTTP requests, within limits. A client may leave before it has sent everything. */
import { codeOf, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { freeBytes } from "../../../core/base/memory/free-bytes.ts";
import { limitToBudget } from "../../../core/base/memory/memory-budget.ts";
import { MIB } from "../../../core/limits.ts";
import type { Caller } from "../../../core/ports.ts";
import { OpenLimit } from "../open-limit.ts";
import { sharedBodyOf } from "./shared-memory-body.ts";

/** Chunk bodies that a DataNode receives in one piece at a time. Beyond this limit they arrive in small pieces. */
export const BODIES_WHOLE_BYTES_MAX = 64 * MIB;
/** Maximum number of large bodies that are received at a time. Each takes up to 2 MiB before it is complete. */
export const LARGE_BODIES_MAX = 512;
/** Bodies below this size need no slot, so that slow uploads cannot block heartbeats. */
export const LARGE_BYTES_MIN = 64 * 2 ** 10;
const slots = new OpenLimit("large requests in transit", LARGE_BODIES_MAX);

/** Total size of the bodies that are currently being read in one piece, without those of control calls. */
let takenWholeBytes = 0;

/**
 * A large body. It is read in one piece if the memory limit allows, which takes a quarter of the CPU time of a stream of small
 * pieces. A piece is freed when the next one is requested.
 * @throws QdfsError OVERLOADED, BAD_REQUEST
 */
export async function* receivedPieces(request: Request, { address }: Caller): AsyncGenerator<Uint8Array> {
  const shared = sharedBodyOf(request);
  const sizeBytes = shared?.sizeBytes ?? Number(request.headers.get("content-length") ?? Number.POSITIVE_INFINITY);
  const leave = slotFor(sizeBytes, address);
  // Shared memory belongs to the client, so it needs none of ours.
  const whole = shared === undefined && takenWholeBytes + sizeBytes <= limitToBudget("receivedChunks", BODIES_WHOLE_BYTES_MAX);
  if (whole) takenWholeBytes += sizeBytes;
  try {
    if (shared !== undefined) return yield* shared.pieces();
    // Once `request.body` has been accessed, `bytes()` often returns memory that is not aligned for a direct write.
    for await (const piece of whole ? [request.bytes()] : piecesOf(request.body)) {
      yield piece;
      freeBytes(piece);
    }
  } catch (error) {
    throw interrupted(error);
  } finally {
    if (whole) takenWholeBytes -= sizeBytes;
    leave();
  }
}

/** A small body. @throws QdfsError OVERLOADED, BAD_REQUEST */
export async function receivedBytes(request: Request, { address }: Caller, sizeBytesMax: number): Promise<Uint8Array> {
  if (request.headers.has("transfer-encoding")) throw new QdfsError("BAD_REQUEST", "the request has no Content-Length");
  const sizeBytes = Number(request.headers.get("content-length"));
  if (sizeBytes > sizeBytesMax) throw new QdfsError("BAD_REQUEST", "the request is too large");
  const leave = slotFor(sizeBytes, address);
  try {
    return await request.bytes();
  } catch (error) {
    throw interrupted(error);
  } finally {
    leave();
  }
}

/** Takes a slot if the body is large. Returns a function that releases it. @throws QdfsError OVERLOADED */
function slotFor(sizeBytes: number, address: string): () => void {
  if (sizeBytes < LARGE_BYTES_MIN) return () => {};
  const refusal = slots.enter(address);
  if (refusal !== undefined) throw refusal;
  return () => slots.leave(address);
}

/** Turns the error of an interrupted body into a QdfsError, so that it is not treated as a bug. */
function interrupted(error: unknown): unknown {
  return codeOf(error) ? error : new QdfsError("BAD_REQUEST", `the request was interrupted: ${messageOf(error)}`);
}

async function* piecesOf(body: ReadableStream<Uint8Array> | null): AsyncGenerator<Uint8Array> {
  if (body === null) return;
  const reader = body.getReader();
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    yield value;
  }
}
