/** Passes one HTTP request to the gateway, and sends its answer. */

import type { IncomingMessage, ServerResponse } from "node:http";
import { BodySender, type ZeroCopyResponses } from "../../adapters/same-machine/zero-copy-send.ts";
import { traffic } from "../../adapters/telemetry/traffic.ts";
import { freeBytes } from "../../core/base/memory/free-bytes.ts";
import { S3_SILENT_MS } from "../../core/limits.ts";
import type { Runtime, Timers } from "../../core/ports.ts";
import { withUsualSpelling } from "../s3-protocol/header-spelling.ts";
import type { Answer, Gateway, IncomingRequest } from "./gateway/gateway.ts";
import { newRecord, type RequestRecord } from "./log/request-record.ts";
import { requestMemory } from "./request-memory.ts";
import type { RequestMeter } from "./request-meter.ts";
import { RequestSocket } from "./request-socket.ts";
import { traceRequest } from "./tracing.ts";

/** How long the body of a refused request is read and dropped. Then the connection is closed. */
const LINGER_MS = 120_000;
/** A body up to this size that comes in one piece is sent in the same call as its headers. */
const SMALL_BODY_BYTES = 64 * 1024;

interface RequestEvents {
  /** Called before the body is read. */
  readonly begin: () => void;
  /** Called as soon as the request has turned out to be signed or allowed, perhaps more than once. */
  readonly onAccepted: () => void;
  /** Called when the gateway has dealt with the headers: it reads the body, or has an answer. */
  readonly onChecked: () => void;
}

/** Rejects if the answer cannot be sent completely. */
export async function respond(
  gateway: Gateway,
  meter: RequestMeter,
  zeroCopyResponses: ZeroCopyResponses,
  { timers, clock, tracer }: Runtime,
  request: IncomingMessage,
  response: ServerResponse,
  { begin, onAccepted, onChecked }: RequestEvents,
): Promise<void> {
  const { method = "", url = "", rawHeaders } = request;
  const { expect, traceparent } = request.headers;
  const peer = peerOf(request);
  const record = newRecord("s3", method, peer.address);
  const socket = new RequestSocket(request, requestMemory(), clock);
  let isAsked = expect === undefined;
  async function* body(): AsyncGenerator<Uint8Array> {
    isAsked = true;
    onChecked();
    begin();
    yield* piecesOf(request, socket, timers, record);
  }
  const source = body();
  const memory = requestMemory().reserve(timers, socket);
  response.once("close", memory.release);
  const zeroCopy = zeroCopyResponses.sourceFor(response);
  const beforeEnd = (): Promise<void> => zeroCopyResponses.beforeEnd(response, timers);
  const startMs = clock.monotonicMs();
  const answer = await traceRequest(tracer, method, traceparent?.toString(), () =>
    gateway.answer({ method, target: url, rawHeaders, body: source, memory, record, onAccepted, zeroCopy, ...peer }),
  );
  if (answer.status < 400) onAccepted();
  onChecked();
  const firstByteMs = clock.monotonicMs() - startMs;
  meter.answered(record, firstByteMs);
  const end = (): void => {
    meter.ended(record, startMs);
    const log = gateway.requestLog;
    log?.write(record, startMs);
    if (!log?.hasListeners) return;
    const sent = { responseHeaders: { ...lengthOf(answer, method), ...answer.headers }, responseBody: answer.body, firstByteMs };
    log.announce(record, startMs, { target: url, httpVersion: request.httpVersion, rawHeaders, ...sent });
  };
  const headers = withUsualSpelling({ ...lengthOf(answer, method), ...sendable(answer.headers) });
  if (answer.statusText !== undefined) response.statusMessage = answer.statusText;
  // The client is still waiting to send its body. What it sends next could be the body or a new request, so the connection ends.
  response.writeHead(answer.status, isAsked && socket.liftLimits() ? headers : { ...headers, Connection: "close" });
  // Most clients read the answer only after they have sent the whole body, so the rest of the body is read and dropped.
  // The reader of a refused form has stopped halfway. Once it is closed, the body flows only if somebody listens for it.
  if (isStillSending(request)) {
    void source.return(undefined);
    request.on("data", () => {}).resume();
  }
  // A client that holds back its body must not delay the record of its request.
  if (typeof answer.body !== "object") {
    record.sentBytes = method === "HEAD" ? 0 : Buffer.byteLength(answer.body ?? "");
    end();
  }
  if (typeof answer.body === "object") {
    try {
      await send(response, socket, meter, answer, beforeEnd, record);
    } finally {
      if (record.sentBytes < Number(answer.headers["content-length"])) record.error = "IncompleteResponse";
      end();
    }
  } else if (isAsked && isStillSending(request)) {
    memory.release();
    response.flushHeaders();
    if (answer.body) response.write(answer.body);
    await bodyEnd(request, timers);
    response.end();
  } else await send(response, socket, meter, answer, beforeEnd, record);
}

function peerOf({ socket }: IncomingMessage): Pick<IncomingRequest, "address" | "tlsVersion"> {
  const protocol: unknown = "getProtocol" in socket && typeof socket.getProtocol === "function" && socket.getProtocol();
  return {
    address: socket.remoteAddress ?? "",
    tlsVersion: typeof protocol === "string" ? protocol.replace("TLSv", "") : undefined,
  };
}

function isStillSending({ headers, readableEnded }: IncomingMessage): boolean {
  return !readableEnded && (headers["transfer-encoding"] !== undefined || (headers["content-length"] ?? "0") !== "0");
}

/**
 * Waits until the client has sent its body or disconnected. Ending the response closes the connection if the client asked for
 * that, as nginx does. With unread request data, that causes a TCP reset, and the client loses the response.
 */
async function bodyEnd(request: IncomingMessage, timers: Timers): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const cancel = timers.after(LINGER_MS, () => {
    request.socket.destroy();
    resolve();
  });
  request.once("end", resolve).once("close", resolve);
  if (!request.destroyed) await promise;
  cancel();
}

/** The body. A piece is freed when the next one is requested. Closes the connection if nothing comes for S3_SILENT_MS. */
async function* piecesOf(
  request: IncomingMessage,
  socket: RequestSocket,
  timers: Timers,
  record: RequestRecord,
): AsyncGenerator<Uint8Array> {
  // If the request were destroyed instead, Bun would answer with status 200.
  const watch = () => timers.after(S3_SILENT_MS, () => request.socket.destroy());
  let cancel = watch();
  try {
    for await (const piece of request.iterator({ destroyOnReturn: false })) {
      cancel();
      socket.received();
      traffic.receivedBytes += piece.length;
      record.receivedBytes += piece.length;
      yield piece;
      freeBytes(piece);
      cancel = watch();
    }
  } finally {
    cancel();
  }
}

/** Some proxies do not support chunked answers. The handlers set the length of streams themselves. */
function lengthOf({ status, body = "" }: Answer, method: string): Record<string, string> {
  const hasNone = method === "HEAD" || status === 204 || status === 304;
  return hasNone || typeof body !== "string" ? {} : { "content-length": String(Buffer.byteLength(body)) };
}

async function send(
  response: ServerResponse,
  socket: RequestSocket,
  meter: RequestMeter,
  { body, headers }: Answer,
  beforeEnd: () => Promise<void>,
  record: RequestRecord,
): Promise<void> {
  if (body === undefined || typeof body === "string") {
    socket.setWriting(true);
    response.end(body);
    return;
  }
  const sizeBytes = Number(headers["content-length"]);
  socket.willSend(sizeBytes);
  const count = (sentBytes: number, isZeroCopy = false): void => {
    traffic.sentBytes += sentBytes;
    if (isZeroCopy) meter.sentWithoutCopy(sentBytes);
    record.sentBytes += sentBytes;
  };
  const sender = new BodySender(response, sizeBytes, count);
  try {
    for await (const piece of body) {
      if (response.destroyed) return;
      socket.setWriting(true);
      // The piece's memory is reused as soon as the loop continues, so it must be copied or sent first.
      if (!(piece instanceof Uint8Array)) await sender.sendPages(piece);
      else if (piece.length === sizeBytes && sizeBytes <= SMALL_BODY_BYTES) {
        count(piece.length);
        response.end(Buffer.from(piece));
      } else await sender.sendCopy(piece);
      socket.setWriting(false);
    }
    socket.liftLimits();
    socket.setWriting(true);
    if (response.writableEnded) return;
    await sender.finish();
  } finally {
    sender.close();
  }
  await beforeEnd();
  response.end();
}

/**
 * Node writes headers as Latin-1, but clients expect UTF-8. Metadata that was not written through S3 may be invalid in HTTP
 * headers. It is left out, and x-amz-missing-meta counts it.
 */
function sendable(headers: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  if (arePlain(headers)) return headers;
  const all = Object.entries(headers).map(([name, value]) => [name, Buffer.from(value).toString("latin1")] as const);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they would end the header
  const sent = all.filter(([name, value]) => /^[\w!#$%&'*+.^`|~-]+$/.test(name) && !/[\x00-\x08\x0a-\x1f\x7f]/.test(value));
  return {
    ...Object.fromEntries(sent),
    ...(sent.length < all.length && { "x-amz-missing-meta": String(all.length - sent.length) }),
  };
}

/** Whether all names and values are printable ASCII, which needs no conversion. */
function arePlain(headers: Readonly<Record<string, string>>): boolean {
  for (const name in headers) if (!/^[\w-]+$/.test(name) || /[^ -~]/.test(headers[name] ?? "")) return false;
  return true;
}
