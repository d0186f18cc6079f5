/** What client and server of the bulk plane share: paths, headers, ranges and receipts. */

import { QdfsError } from "../../../core/base/errors.ts";
import type { ChunkId } from "../../../core/base/ids.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import type { Receipt, StagedChunk } from "../../../core/ports.ts";
import { type Codec, codecOf } from "../../../core/wire/codec.ts";
import type { Stripe } from "../../../core/wire/generated/messages.ts";
import { splitLevel, withLevel } from "../level-path.ts";

/** The path of the file that owns the chunk, percent-encoded. */
export const OWNER_HEADER = "x-qdfs-owner";
/** `xxh3:` and 16 hex digits, for the whole chunk. */
export const CHECKSUM_HEADER = "x-qdfs-checksum";
/** The ticket with which a writer stores a shard (P57). */
export const TICKET_HEADER = "x-qdfs-ticket";
/** Present if the client reads shards itself. A replica without a copy then answers with STRIPE_STATUS and the stripe. */
export const ACCEPT_STRIPE_HEADER = "x-qdfs-accept-stripe";
/** The HTTP status (Multiple Choices) of a reply that carries a chunk's shard locations instead of its bytes. */
export const STRIPE_STATUS = 300;
export const stripeCodec: Codec<Stripe> = codecOf("Stripe");
/** Replaces the body of a PUT: the name, size and checksum of a file in the DataNode's staging directory (own-files-route.ts). */
export const STAGED_HEADER = "x-qdfs-staged";
/** Replaces the body of a PUT: `PID DESCRIPTOR SECRET SIZE`, and `START` unless the body begins with the memory file. */
export const SHARED_HEADER = "x-qdfs-shared";
/** Present if the client can read the DataNode's files. The DataNode may then answer with FILE_STATUS and the chunk's size. */
export const ACCEPT_FILE_HEADER = "x-qdfs-accept-file";
/** Present if the client can read the DataNode's page cache. The answer may then be FILE_STATUS with `SIZE START PATH`. */
export const ACCEPT_CACHED_HEADER = "x-qdfs-accept-cached";
/** The HTTP status (See Other) that tells the client to read the chunk's file. For a range, its body is `SIZE START`. */
export const FILE_STATUS = 303;
/** Smaller copies always go through the socket, because opening their file would cost more than the transfer. */
export const LOCAL_BYTES_MIN = 256 * KIB;
/** Larger bodies are not passed through shared memory, because handling one at once would block the event loop for too long. */
export const SHARED_BODY_BYTES_MAX = 16 * MIB;

/** The name of the memory file that a request with SHARED_HEADER may use. */
export function memoryFileName(secret: string): string {
  return `qdfs-${secret}`;
}

/** Parses the value of STAGED_HEADER. @throws QdfsError BAD_REQUEST */
export function parseStaged(header: string): StagedChunk {
  const [, name, size, checksum] = /^([0-9a-f-]{36}) (\d{1,15}) (xxh3:[0-9a-f]{16})$/.exec(header) ?? [];
  if (name === undefined || checksum === undefined)
    throw new QdfsError("BAD_REQUEST", `the header ${STAGED_HEADER} is malformed`);
  return { name, sizeBytes: Number(size), checksum };
}

const CHUNK_PATH = /^\/chunks\/([0-9a-f]{16}-(?:0|[1-9]\d{0,8})(?:-[0-9a-f]{32}-[0-9a-f]{16})?)(\/report|\/sha256)?$/;

type ChunkAspect = "" | "/report" | "/sha256";

/** Parses /chunks/<id>, and what may follow it. The id may be a shard's name. Undefined for any other path. */
export function parseChunkPath(pathname: string): { chunk: ChunkId; about: ChunkAspect; level: number } | undefined {
  const { path, level } = splitLevel(pathname);
  const [, chunk, about = ""] = CHUNK_PATH.exec(path) ?? [];
  return chunk === undefined ? undefined : { chunk, about: about === "/report" || about === "/sha256" ? about : "", level };
}

export function chunkTarget(chunk: ChunkId, about: ChunkAspect = ""): string {
  return withLevel(`/chunks/${chunk}${about}`);
}

/** Undefined if this is not a receipt. */
export function parseReceipt(text: string): Receipt | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof parsed !== "object" || parsed === null) return undefined;
  const { chunk, diskId, sizeBytes, checksum, configuration, voucher } = parsed as Partial<Record<keyof Receipt, unknown>>;
  if (typeof chunk !== "string" || typeof diskId !== "string" || typeof checksum !== "string") return undefined;
  if (typeof sizeBytes !== "number") return undefined;
  return {
    chunk,
    diskId,
    sizeBytes,
    checksum,
    configuration: typeof configuration === "number" ? configuration : undefined,
    ...(typeof voucher === "string" && { voucher }),
  };
}
