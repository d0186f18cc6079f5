/**
 * Sends the content of stored files to browsers. A stored HTML page or SVG image must never run in the web console's origin,
 * where it would have the rights of the user (XSS). So the content type of an answer always comes from this file, browsers may
 * not guess another one, and a Content Security Policy forbids scripts.
 */

import { ContentReader } from "../../../client/chunks/content-reader.ts";
import { parseRange } from "../../../core/base/byte-range.ts";
import { messageOf, QdfsError } from "../../../core/base/errors.ts";
import { copyOf } from "../../../core/base/memory/buffer-pool.ts";
import { baseName } from "../../../core/base/path.ts";
import { parseCount } from "../../../core/base/units.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { refuseCustomerKey } from "../../../core/register/customer-key.ts";
import type { Version } from "../../../core/wire/generated/messages.ts";
import { type Reservation, requestMemory } from "../../s3/request-memory.ts";
import { contentTypeOf } from "../../s3-protocol/attributes.ts";
import type { FileDetails } from "../models/file-model.ts";
import { LATE_ANSWER_HEADER, PREVIEW_BYTES_MAX } from "../models/model.ts";
import type { ConsoleRequest } from "./call.ts";
import { recordVersion } from "./logged-change.ts";

type Headers = Readonly<Record<string, string>>;

interface Media {
  readonly kind: NonNullable<FileDetails["media"]>;
  readonly type: string;
}

/** The content types that are sent as what they are. Browsers run no script of an SVG image in an `img` element. */
const MEDIA: readonly (readonly [Media["kind"], RegExp])[] = [
  ["image", /^image\/(png|jpeg|gif|webp|avif|bmp|svg\+xml)$/],
  ["video", /^video\/(mp4|webm|ogg|quicktime|x-m4v)$/],
  ["audio", /^audio\/(mpeg|mp4|ogg|flac|x-flac|wav|x-wav|webm)$/],
  ["pdf", /^application\/pdf$/],
];

/** The most bytes in the answer to a range request. They are held in memory, because players need a Content-Length. */
const RANGE_BYTES_MAX = 4 * MIB;
/** A streamed answer is sent in copies of this size. The HTTP server holds about three of them. */
const PIECE_BYTES = 256 * KIB;
const STREAM_BYTES = 3 * PIECE_BYTES;

const SANDBOX = "sandbox; default-src 'none'";

/** Decides by the stored content type, and then by the extension, because many clients store a generic type. */
export function mediaOf(path: string, version: Pick<Version, "contentType">): Media | undefined {
  for (const contentType of [version.contentType, ""]) {
    const type = contentTypeOf(path, { contentType }).replace(/;.*/s, "").trim().toLowerCase();
    const [kind] = MEDIA.find(([, pattern]) => pattern.test(type)) ?? [];
    if (kind !== undefined) return { kind, type };
  }
  return undefined;
}

export async function download(request: ConsoleRequest, path: string, version: number): Promise<Response> {
  const found = await request.client.get(path, { version });
  request.requireJudged(path, found.version);
  refuseCustomerKey(path, found.version);
  if (version !== 0) await recordVersion(request, found.version);
  return await contentAnswer(request, path, found.passingBody, {
    ...attachment(baseName(path)),
    ...lengthOf(found.version.sizeBytes),
  });
}

/** Serves the first bytes of a file, which the web console shows as text. */
export async function preview(request: ConsoleRequest, path: string, version: number, bytes: string): Promise<Response> {
  const end = parseCount(bytes, "bytes", 1, PREVIEW_BYTES_MAX) - 1;
  const whole = await request.client.get(path, { version });
  const found = whole.version.sizeBytes === 0 ? whole : whole.withRange({ start: 0, end });
  request.requireJudged(path, found.version);
  refuseCustomerKey(path, found.version);
  if (version !== 0) await recordVersion(request, found.version);
  return await contentAnswer(request, path, found.passingBody, {
    ...attachment(baseName(path)),
    ...lengthOf(Math.min(end + 1, found.version.sizeBytes)),
  });
}

/**
 * Serves the current version of an image, a video, a sound or a PDF document for a preview. `expected` is its number, so that a
 * player never mixes ranges of two versions. @throws QdfsError NOT_FOUND, VERSION_DIFFERS, BAD_REQUEST
 */
export async function view(request: ConsoleRequest, path: string, expected: number): Promise<Response> {
  const { client, headers } = request;
  const found = await client.get(path);
  const current = found.version;
  request.requireJudged(path, current);
  refuseCustomerKey(path, current);
  const { version, sizeBytes } = current;
  if (version !== expected) throw new QdfsError("VERSION_DIFFERS", `${path} has changed`, { path });
  const media = mediaOf(path, current);
  if (media === undefined) throw new QdfsError("BAD_REQUEST", `there is no preview of ${path}`);
  const isPdf = media.kind === "pdf";
  const shown = {
    ...lengthOf(sizeBytes),
    "content-type": media.type,
    // Elements such as `img` ignore `attachment`. It keeps a link from opening the file as a page.
    "content-disposition": isPdf ? "inline" : "attachment",
    // Browsers do not load their PDF viewer into a sandbox. The viewer has an origin of its own.
    "content-security-policy": isPdf ? "script-src 'none'; frame-ancestors 'self'" : SANDBOX,
  };
  const wanted = media.kind === "video" || media.kind === "audio" ? parseRange(headers.get("range"), sizeBytes) : undefined;
  if (wanted === undefined) return await contentAnswer(request, path, found.passingBody, shown);
  if (wanted === "unsatisfiable")
    return new Response(null, { status: 416, headers: { "content-range": `bytes */${sizeBytes}` } });
  const range = { start: wanted.start, end: Math.min(wanted.end, wanted.start + RANGE_BYTES_MAX - 1) };
  const bytes = await gatheredRange(request, found.withRange(range).passingBody, range.end + 1 - range.start);
  const ranged = { "accept-ranges": "bytes", "content-range": `bytes ${range.start}-${range.end}/${sizeBytes}` };
  return new Response(bytes, { status: 206, headers: guarded({ ...shown, ...ranged, ...lengthOf(bytes.length) }) });
}

/** Reads a range into one buffer. @throws QdfsError OVERLOADED */
async function gatheredRange(
  { runtime }: ConsoleRequest,
  body: AsyncIterable<Uint8Array>,
  sizeBytes: number,
): Promise<Uint8Array<ArrayBuffer>> {
  const memory = requestMemory().reserve(runtime.timers);
  try {
    await memory.add(2 * sizeBytes);
    const bytes = new Uint8Array(sizeBytes);
    let filled = 0;
    for await (const piece of body) {
      bytes.set(piece, filled);
      filled += piece.length;
    }
    return bytes;
  } finally {
    memory.release();
  }
}

/** The header that makes a browser save the answer under this name. */
export function attachment(name: string): Headers {
  const encoded = encodeURIComponent(name).replace(/['()*]/g, (letter) => `%${letter.charCodeAt(0).toString(16)}`);
  return { "content-disposition": `attachment; filename*=UTF-8''${encoded}` };
}

/**
 * Streams a body at the speed at which the browser reads it. Its pieces are copied, so it may reuse their memory. A failure is
 * logged, and resets the connection. `memory` is released at the end. @throws QdfsError OVERLOADED
 */
export async function contentAnswer(
  { runtime, signal }: Pick<ConsoleRequest, "runtime" | "signal">,
  path: string,
  body: AsyncIterable<Uint8Array>,
  headers: Headers,
  memory: Reservation = requestMemory().reserve(runtime.timers),
): Promise<Response> {
  const reader = new ContentReader(body);
  const end = async (): Promise<void> => {
    memory.release();
    await reader.close();
  };
  if (signal.aborted) memory.release();
  signal.addEventListener("abort", memory.release);
  await memory.add(STREAM_BYTES);
  let unsentBytes = Number(headers["content-length"] ?? Number.POSITIVE_INFINITY);
  const next = async (): Promise<Uint8Array | undefined> => {
    const piece = await reader.next(PIECE_BYTES);
    if (!piece) return undefined;
    const copy = copyOf(piece);
    unsentBytes -= copy.length;
    // The last piece completes the download for the browser, so it waits for the checks at the end of the body.
    if (unsentBytes === 0) await reader.next(PIECE_BYTES);
    return copy;
  };
  const stream = new ReadableStream<Uint8Array>({
    pull: async (controller) => {
      const piece = await next().catch((error: unknown): null => {
        runtime.log.warn("a download from the web console failed", { path, why: messageOf(error) });
        return null;
      });
      if (piece) return controller.enqueue(piece);
      memory.release();
      // The stream gets no reason for its failure, because Bun would print that with a stack trace, outside the log's format.
      if (piece === null) controller.error();
      else controller.close();
    },
    cancel: end,
  });
  return new Response(stream, { headers: guarded(headers) });
}

/** Whether this is an answer of `contentAnswer`, or a late one. All other answers are complete in memory. */
export function isStreamed({ status, headers }: Response): boolean {
  return status === 200 && (headers.has("content-disposition") || headers.has(LATE_ANSWER_HEADER));
}

function lengthOf(sizeBytes: number): Headers {
  return { "content-length": String(sizeBytes) };
}

function guarded(headers: Headers): Headers {
  return {
    "content-type": "application/octet-stream",
    "content-security-policy": SANDBOX,
    "cross-origin-resource-policy": "same-origin",
    "x-content-type-options": "nosniff",
    "cache-control": "no-store",
    ...headers,
  };
}
