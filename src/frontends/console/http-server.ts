/**
 * The HTTP server of the web console's own port. It uses node:http, because Bun's own server drops the Content-Length of streamed
 * answers. Without that header, a browser behind an HTTP/1.0 proxy takes an interrupted download for a complete one.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { Socket } from "node:net";
import type { Certificate } from "../../adapters/transport/certificate-files.ts";
import { listenFailure } from "../../adapters/transport/listen-failure.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { CHUNK_BYTES_MAX, HTTP_IDLE_MS } from "../../core/limits.ts";
import { connectionLimits } from "../s3/connections.ts";
import { isStreamed } from "./requests/content.ts";
import { keptAlive, type LateOptions } from "./requests/late-answer.ts";

interface ConsolePortOptions extends LateOptions {
  readonly host: string;
  readonly port: number;
  readonly certificate: Certificate | undefined;
  answer(request: Request, address: string, socket: Socket): Promise<Response>;
}

interface ConsolePort {
  readonly port: number;
  renew(certificate: Certificate): void;
  /** Closes the port and all its connections. */
  stop(): Promise<void>;
}

/** @throws QdfsError ADDRESS_IN_USE, BAD_USAGE */
export async function listenForConsole(options: ConsolePortOptions): Promise<ConsolePort> {
  const { host, port, certificate } = options;
  // Once the status has been sent, only a broken connection can report a failure.
  const onRequest = (incoming: IncomingMessage, outgoing: ServerResponse): void =>
    void exchange(options, incoming, outgoing).catch(() => incoming.socket.destroy());
  const limits = connectionLimits(HTTP_IDLE_MS);
  const secure = certificate && createSecureServer({ ...limits, ...certificate }, onRequest);
  const server = secure ?? createServer(limits, onRequest);
  server.setTimeout(HTTP_IDLE_MS);
  try {
    await once(server.listen({ host, port }), "listening");
  } catch (error) {
    throw listenFailure(error, host, port, "the page's port");
  }
  const address = server.address();
  return {
    port: typeof address === "object" && address !== null ? address.port : port,
    renew: (renewed) => secure?.setSecureContext(renewed),
    stop: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

async function exchange(options: ConsolePortOptions, incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
  if (Number(incoming.headers["content-length"]) > CHUNK_BYTES_MAX)
    return void outgoing.writeHead(413, { connection: "close", "content-length": 0 }).end();
  const closed = new AbortController();
  outgoing.once("close", () => closed.abort());
  const body = piecesOf(incoming);
  let response: Response;
  try {
    const request = requestOf(incoming, options.certificate ? "https" : "http", body, closed.signal);
    response = await keptAlive(request, options, options.answer(request, incoming.socket.remoteAddress ?? "", incoming.socket));
  } catch (thrown) {
    response = options.responseTo(thrown);
  }
  await send(response, outgoing, closed.signal);
  // Browsers read a refusal only after they have sent the whole body, so the rest of it is read and dropped.
  for await (const _ of body);
  outgoing.end();
}

async function* piecesOf(incoming: IncomingMessage): AsyncGenerator<Uint8Array, undefined> {
  let sizeBytes = 0;
  for await (const piece of incoming.iterator({ destroyOnReturn: false })) {
    sizeBytes += piece.length;
    if (sizeBytes > CHUNK_BYTES_MAX) {
      incoming.socket.destroy();
      throw new QdfsError("BAD_REQUEST", "the request is too large");
    }
    yield piece;
  }
  if (!incoming.complete) throw new QdfsError("BAD_REQUEST", "the request was interrupted");
}

/** @throws QdfsError BAD_REQUEST */
function requestOf(incoming: IncomingMessage, scheme: string, pieces: AsyncIterator<Uint8Array>, signal: AbortSignal): Request {
  const { method, url = "", headers } = incoming;
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    const { done, value } = await pieces.next();
    if (done) controller.close();
    else controller.enqueue(value);
  };
  try {
    const { origin } = new URL(`${scheme}://${headers.host ?? ""}`);
    return new Request(url.startsWith("/") ? origin + url : url, {
      method,
      signal,
      headers: Object.entries(headers).map(([name, value]): [string, string] => [name, String(value)]),
      body: method === "GET" || method === "HEAD" ? null : new ReadableStream({ pull }, { highWaterMark: 0 }),
    });
  } catch {
    throw new QdfsError("BAD_REQUEST", "the URL or the Host header of the request is malformed");
  }
}

async function send(response: Response, outgoing: ServerResponse, signal: AbortSignal): Promise<void> {
  const whole = isStreamed(response) ? undefined : await response.bytes();
  for (const [name, value] of response.headers) outgoing.appendHeader(name, value);
  if (whole !== undefined) outgoing.setHeader("content-length", whole.length);
  outgoing.writeHead(response.status);
  if (outgoing.req.method === "HEAD") return whole === undefined ? await response.body?.cancel() : undefined;
  for await (const piece of whole === undefined ? (response.body ?? []) : [whole]) {
    signal.throwIfAborted();
    if (!outgoing.write(piece) && whole === undefined) await once(outgoing, "drain", { signal });
  }
}
