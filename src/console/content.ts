/**
 * Sends the content of stored files to browsers. A stored HTML page or SVG image must never run in the web console's origin,
 * where it would have the rights of the user (XSS). So the content type of an answer always comes from this file, browsers may
 * not guess another one, and a Content Security Policy forbids scripts.
 */
import { messageOf, QdfsError } from "../base/errors.ts";
import { baseName } from "../base/path.ts";
import { parseCount } from "../base/units.ts";
import { MIB } from "../limits.ts";
import { contentTypeOf } from "../s3/attributes.ts";
import type { Version } from "../wire/messages.ts";
import type { ConsoleRequest } from "./call.ts";
import type { FileDetails } from "./file-model.ts";
import { PREVIEW_BYTES_MAX } from "./model.ts";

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

export async function download(asked: ConsoleRequest, path: string, version: number): Promise<Response> {
  const found = await asked.client.get(path, { version });
  asked.requireJudged(path, found.version);
  return contentAnswer(asked, path, found.body, attachment(baseName(path)));
}

/** Serves the first bytes of a file, which the web console shows as text. */
export async function preview(asked: ConsoleRequest, path: string, version: number, bytes: string): Promise<Response> {
  const end = parseCount(bytes, "bytes", 1, PREVIEW_BYTES_MAX) - 1;
  const whole = await asked.client.get(path, { version });
  const found = whole.version.sizeBytes === 0 ? whole : whole.withRange({ start: 0, end });
  asked.requireJudged(path, found.version);
  return contentAnswer(asked, path, found.body, attachment(baseName(path)));
}

/**
 * Serves the current version of an image, a video, a sound or a PDF document for a preview. `expected` is its number, so that a
 * player never mixes ranges of two versions. @throws QdfsError NOT_FOUND, VERSION_DIFFERS, BAD_REQUEST
 */
export async function view(asked: ConsoleRequest, path: string, expected: number): Promise<Response> {
  const { client, headers } = asked;
  const found = await client.get(path);
  const current = found.version;
  asked.requireJudged(path, current);
  const { version, sizeBytes } = current;
  if (version !== expected) throw new QdfsError("VERSION_DIFFERS", `${path} has changed`, { path });
  const media = mediaOf(path, current);
  if (media === undefined) throw new QdfsError("BAD_REQUEST", `there is no preview of ${path}`);
  const isPdf = media.kind === "pdf";
  const shown = {
    "content-type": media.type,
    // Elements such as `img` ignore `attachment`. It keeps a link from opening the file as a page.
    "content-disposition": isPdf ? "inline" : "attachment",
    // Browsers do not load their PDF viewer into a sandbox. The viewer has an origin of its own.
    "content-security-policy": isPdf ? "script-src 'none'; frame-ancestors 'self'" : SANDBOX,
  };
  const wanted = media.kind === "video" || media.kind === "audio" ? rangeIn(headers.get("range") ?? "", sizeBytes) : undefined;
  if (wanted === undefined) return contentAnswer(asked, path, found.body, shown);
  if (wanted.start > wanted.end) return new Response(null, { status: 416, headers: { "content-range": `bytes */${sizeBytes}` } });
  const range = { start: wanted.start, end: Math.min(wanted.end, wanted.start + RANGE_BYTES_MAX - 1) };
  const bytes = Buffer.concat(await Array.fromAsync(found.withRange(range).body));
  const ranged = { "accept-ranges": "bytes", "content-range": `bytes ${range.start}-${range.end}/${sizeBytes}` };
  return new Response(bytes, { status: 206, headers: guarded({ ...shown, ...ranged }) });
}

/** Parses a Range header with one range. Any other header is ignored, as HTTP allows. */
function rangeIn(header: string, sizeBytes: number): { readonly start: number; readonly end: number } | undefined {
  const [, first = "", last = ""] = /^bytes=(\d{0,15})-(\d{0,15})$/.exec(header) ?? [];
  if (first === "")
    return last === "" || sizeBytes === 0 ? undefined : { start: Math.max(0, sizeBytes - Number(last)), end: sizeBytes - 1 };
  return { start: Number(first), end: Math.min(last === "" ? sizeBytes : Number(last), sizeBytes - 1) };
}

/** The header that makes a browser save the answer under this name. */
export function attachment(name: string): Headers {
  const encoded = encodeURIComponent(name).replace(/['()*]/g, (letter) => `%${letter.charCodeAt(0).toString(16)}`);
  return { "content-disposition": `attachment; filename*=UTF-8''${encoded}` };
}

/** Streams a body at the speed at which the browser reads it. A failure is logged, and resets the connection. */
export function contentAnswer(
  { runtime }: Pick<ConsoleRequest, "runtime">,
  path: string,
  body: AsyncIterable<Uint8Array>,
  headers: Headers,
): Response {
  const pieces = body[Symbol.asyncIterator]();
  const stream = new ReadableStream<Uint8Array>({
    pull: async (controller) => {
      const next = await pieces.next().catch((error: unknown): undefined => {
        runtime.log.warn("a download from the web console failed", { path, why: messageOf(error) });
      });
      // The stream gets no reason for its failure, because Bun would print that with a stack trace, outside the log's format.
      if (next === undefined) controller.error();
      else if (next.done) controller.close();
      else controller.enqueue(next.value);
    },
    cancel: async () => void (await pieces.return?.()),
  });
  return new Response(stream, { headers: guarded(headers) });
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
