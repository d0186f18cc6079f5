/** Upper bounds for encoded sizes, which decide where a batch ends. Cheap enough to compute for every operation. */
import { BATCH_BYTES_MAX, DATA_SHARDS_MIN, INLINE_BYTES_MAX } from "../../../core/limits.ts";
import { BLOCK_BYTES_MAX, RANGE_REQUEST_BYTES_MAX } from "../../../core/wire/blocks.ts";
import { type AnswerBody, type Request, type RequestBody, Want } from "../../../core/wire/generated/messages.ts";
import { storedBytes } from "../../../core/wire/stored-bytes.ts";

/** Tags, lengths, ids, ballots, configurations and so on. */
const OVERHEAD_BYTES = 160;
/** Maximum number of UTF-8 bytes per UTF-16 unit. */
const UTF8_BYTES_MAX = 3;
/** A `traceparent` with its tag and length. */
const TRACE_BYTES = 58;
/** The tag and the length, or the value of a number. */
const FIELD_BYTES = 12;

/** The most frequent requests are estimated without looking at all their fields. */
export function requestSizeBytes(body: RequestBody): number {
  const traceBytes = body.trace === undefined ? 0 : TRACE_BYTES;
  const about = body.read ?? body.accept ?? body.prepare;
  if (!about || body.read?.archived?.length) return OVERHEAD_BYTES + sizeBytes(body);
  return OVERHEAD_BYTES + traceBytes + about.path.length * UTF8_BYTES_MAX + (body.accept ? storedBytes(body.accept) : 0);
}

export function answerSizeBytes(body: AnswerBody): number {
  if (body.held) return OVERHEAD_BYTES + body.held.head.length + body.held.content.length;
  if (body.heldArchive) return body.heldArchive.registers.reduce((sum, held) => sum + answerSizeBytes({ held }), OVERHEAD_BYTES);
  if (body.blocks && !body.blocks.stripe) return OVERHEAD_BYTES + body.blocks.content.length + body.blocks.checksums.length;
  if (body.accepted || body.refused) return OVERHEAD_BYTES;
  if (body.promised) return OVERHEAD_BYTES + body.promised.head.length;
  return OVERHEAD_BYTES + sizeBytes(body);
}

/** Works for any value of a message. The names of fields count as if they were keys of a map. */
function sizeBytes(value: unknown): number {
  if (typeof value === "string") return FIELD_BYTES + value.length * UTF8_BYTES_MAX;
  if (typeof value !== "object" || value === null) return FIELD_BYTES;
  if (value instanceof Uint8Array) return FIELD_BYTES + value.length;
  let bytes = FIELD_BYTES;
  if (Array.isArray(value)) for (const item of value) bytes += sizeBytes(item);
  else for (const key in value) bytes += key.length * UTF8_BYTES_MAX + fieldBytes(key, value[key as keyof typeof value]);
  return bytes;
}

/** A version may have so many extents that the names of their fields would make it seem too large to send. */
function fieldBytes(key: string, value: unknown): number {
  return sizeBytes(key === "extents" && Array.isArray(value) ? value.map(Object.values) : value);
}

/**
 * Expected maximum size of the answer to a request. The server reserves this before it starts. Larger inline content counts once
 * it has been read, which is at once unless the read waits for a disk.
 */
export function reservedBytes(request: Request): number {
  if (request.read?.want === Want.CONTENT || request.fetch) return INLINE_BYTES_MAX;
  if (request.read?.want === Want.SHARD) return INLINE_BYTES_MAX / DATA_SHARDS_MIN;
  if (request.blocks)
    return (request.blocks.sizeBytes > RANGE_REQUEST_BYTES_MAX ? 0 : request.blocks.sizeBytes) + 2 * BLOCK_BYTES_MAX;
  if (request.changes || request.scan || request.compare || request.read?.archived?.length) return BATCH_BYTES_MAX;
  return 1024;
}
