/**
 * Sends signed requests to another S3 service, and retries transient failures. It uses node:http, because the path must be sent
 * exactly as it was signed. Redirects are never followed.
 */

import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import type { ClientRequest, IncomingMessage } from "node:http";
import { finished } from "node:stream/promises";
import { sign } from "aws4";
import { backoffMs } from "../../core/base/concurrency/backoff.ts";
import { type RetryPolicy, retry } from "../../core/base/concurrency/retry.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { type DetailsOf, detailsOf } from "../../core/base/error-details.ts";
import {
  assert,
  type Details,
  type ErrorCode,
  ignoreFailure,
  isOperatingFailure,
  messageOf,
  QdfsError,
} from "../../core/base/errors.ts";
import { freeBytes } from "../../core/base/memory/free-bytes.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import { ORIGINS } from "../s3-protocol/attributes.ts";
import { parseXml, XmlNode } from "../s3-protocol/parse-xml.ts";
import { readAll } from "../s3-protocol/piece-reader.ts";
import { S3Error } from "../s3-protocol/s3-error.ts";
import { Addressing, type AddressingOptions, type Destination, demandsBucketInHost } from "./addressing.ts";
import { readCaBundle } from "./aws-profile.ts";
import { CacheGuard, type ListedState, NO_CACHE_HEADERS, type Reply } from "./cache-guard.ts";
import { defaultRoute, explainMissingTls, isForeignRefusal, NOT_TLS, type Route, type Routes } from "./routes.ts";

export interface ConnectionOptions extends AddressingOptions {
  readonly accessKey: string;
  readonly secretKey: string;
  /** Only temporary keys have one. */
  readonly sessionToken?: string | undefined;
  readonly region: string;
  /** A file with the certificate authorities that are trusted instead of the usual ones. */
  readonly caBundle?: string | undefined;
  /** Chooses between a direct connection and a proxy. */
  readonly routes?: Routes;
  readonly runtime: Pick<Runtime, "timers" | "random">;
  /** Called before the pause that follows a failed try. */
  readonly onRetry?: (failure: QdfsError, tries: number) => void;
}

export interface GetOptions {
  readonly range?: string | undefined;
  readonly listed?: ListedState;
  /** Some services unpack a gzip object unless this is set. Others then compress an object that is not compressed. */
  readonly acceptsGzip?: boolean | undefined;
}

/** A destination, and the way to it. */
interface Way extends Destination {
  readonly route: Route;
}

interface WholeRequest {
  readonly method: string;
  /** The encoded path and query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly body?: Uint8Array | undefined;
  /** Leaves the body out of the signature, which saves hashing it. */
  readonly unsignedPayload?: boolean;
  /** A longer response is a failure. The default is 128 MiB. */
  readonly responseBytesMax?: number;
  /** With this, the body of a response with the status 200 is discarded. It is called with the size of each piece. */
  readonly onDiscarded?: (sizeBytes: number) => void;
}

interface WholeResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

/** With this retry limit and backoff, the import survives an outage of about 20 seconds. */
const TRIES_MAX = 8;
const PAUSE_BASE_MS = 250;
const PAUSE_MS_MAX = 10_000;
const RETRY_AFTER_MS_MAX = 60_000;
/** A lower retry limit for complete but wrong responses, which seldom improve and may be large. */
export const WRONG_ANSWER_TRIES_MAX = 3;
/** After this many requests in a row exhaust their retries, the service counts as down, and requests are no longer retried. */
const GIVEN_UP_MAX = 16;
const PROBE_TIMEOUT_MS = 20_000;
const SILENT_MS_MAX = 2 * 60_000;
/** The limit of a response that is read whole. It is above the largest object of a benchmark. */
const RESPONSE_BYTES_MAX = 128 * 1024 * 1024;
const SLICE_BYTES = 1024 * 1024;
const DOCUMENT_BYTES_MAX = 16 * 1024 * 1024;

const CODES: Readonly<Record<number, ErrorCode>> = { 401: "NOT_ALLOWED", 403: "NOT_ALLOWED", 404: "NOT_FOUND" };
/** With 520 to 524, a proxy reports that the service behind it has failed. */
const TRANSIENT_STATUSES: readonly number[] = [408, 429, 500, 502, 503, 504, 520, 521, 522, 523, 524];
const TRANSIENT_S3_CODES: readonly unknown[] = [
  "RequestTimeout",
  "SlowDown",
  "InternalError",
  "ServiceUnavailable",
  "OperationAborted",
];
/** Amazon and MinIO, and then Ceph, say in these words that an object needs its SSE-C key. They have no error code for it. */
const NEEDS_CUSTOMER_KEY = /stored using a form of Server.Side Encryption|Server.Side Encryption with Customer.provided keys/i;
const NOT_UNDERSTOOD = /^(Invalid(Argument|Request|Parameter|Encoding)|BadRequest|NotImplemented|NotSupported|Unsupported)/;
/** The codes of errors that occur before a request is sent, including those of an untrusted certificate. */
const NOT_CONNECTED = /^ECONNREFUSED$|^ENOTFOUND$|^ERR_PROXY_TUNNEL$|CERT|^UNABLE_TO_VERIFY_LEAF_SIGNATURE$/;
const CUT_OFF: readonly unknown[] = ["ECONNRESET", "EPIPE", "ETIMEDOUT"];

/** A failure that a retry may fix. */
export class TransientError extends QdfsError {
  readonly triesMax: number;

  constructor(code: ErrorCode, message: string, details: Details = {}, triesMax = TRIES_MAX) {
    super(code, message, details);
    this.triesMax = triesMax;
  }
}

function transient(error: unknown): TransientError {
  assert(error instanceof TransientError, "only transient errors are retried");
  return error;
}

/** For an answer with the status 200 that is not what was asked for. */
export function wrongAnswer(message: string, code: ErrorCode = "NODE_UNREACHABLE"): TransientError {
  return new TransientError(code, message, {}, WRONG_ANSWER_TRIES_MAX);
}

/** The HTTP status and S3 error code of a request that the service has refused. */
export function refusalIn(error: unknown): Pick<DetailsOf<"NOT_ALLOWED">, "status" | "s3Code"> {
  return detailsOf(error, "NOT_FOUND", "NOT_ALLOWED", "NODE_UNREACHABLE");
}

/** Whether the service has refused a request because it does not know the operation, or one of its parameters. */
export function isNotUnderstood(error: unknown): boolean {
  const { status, s3Code = "" } = refusalIn(error);
  return status === 501 || (status === 400 && NOT_UNDERSTOOD.test(s3Code));
}

/** `server` is the Server header. It does not identify AWS alone, because rclone also calls itself AmazonS3. */
export function isAwsOrCeph({ hostname }: URL, server: string): boolean {
  if (server === "AmazonS3") return /(^|\.)s3([.-].+)?\.amazonaws\.com(\.cn)?$/.test(hostname);
  return server.startsWith("Ceph Object Gateway");
}

export class Connection {
  readonly #options: ConnectionOptions;
  readonly #tls: { readonly ca?: string };
  readonly #cacheGuard = new CacheGuard();
  readonly #addressing: Addressing;
  #hasAnswered = false;
  #givenUp = 0;
  /** Whether an answer has named MinIO or its fork Silo as its server. A proxy may hide that. */
  isMinio = false;
  /** Whether an answer has come from AWS, Ceph or qdfs. */
  isKnownService = false;
  isQdfs = false;

  constructor(options: ConnectionOptions) {
    this.#options = options;
    this.#addressing = new Addressing(options, (destination) => this.#probe(destination));
    const { endpoint, caBundle } = options;
    this.#tls = endpoint.protocol === "https:" && caBundle !== undefined ? { ca: readCaBundle(caBundle) } : {};
  }

  /** Retries `work` on TransientError. The final error is not transient, so nested calls do not multiply the retries. */
  async retrying<Result>(work: () => Promise<Result>): Promise<Result> {
    const { runtime, onRetry } = this.#options;
    const policy: RetryPolicy = {
      on: (error) => error instanceof TransientError,
      limit: (tries, error) => tries >= transient(error).triesMax || this.#givenUp >= GIVEN_UP_MAX,
      between: (tries, error) => {
        onRetry?.(transient(error), tries);
        const { retryAfterMs = 0 } = detailsOf(error, "NODE_UNREACHABLE");
        return sleep(runtime.timers, Math.max(backoffMs(runtime.random, PAUSE_BASE_MS, tries - 1, PAUSE_MS_MAX), retryAfterMs));
      },
      exhausted: (error, tries) => {
        this.#givenUp += 1;
        const { code, message, details } = transient(error);
        const { retryAfterMs: _, ...shown } = details;
        return new QdfsError(code, tries === 1 ? message : `${message} (tried ${tries} times)`, shown);
      },
    };
    const result = await retry<Result>(policy, work);
    this.#givenUp = 0;
    return result;
  }

  /**
   * One try of a GET that no cache may answer. The caller reads the answer with `piecesOf`, or destroys it.
   * @param what begins the messages of errors
   * @throws QdfsError NOT_FOUND, NOT_ALLOWED, NODE_UNREACHABLE, NODE_SILENT. The details of a refusal have its `status` and,
   * if it is in the words of S3, its `s3Code`
   */
  async get(path: string, what: string, options: GetOptions = {}): Promise<IncomingMessage> {
    const reply = await this.#cacheGuard.fetch(path, (sentPath) => this.#ask(sentPath, what, options), options.listed);
    if (reply === undefined) {
      const { server, route } = await this.#wayTo(await this.#addressing.destinationOf(path));
      const advice = "turn off caching for requests with an Authorization header, or use the service's own address";
      throw wrongAnswer(`${what}: a cache answers in place of ${server.origin}${route.note}; ${advice}`);
    }
    if (reply.refusal !== undefined) throw reply.refusal;
    return reply.answer;
  }

  async #ask(path: string, what: string, options: GetOptions): Promise<Reply> {
    const way = await this.#wayTo(await this.#addressing.destinationOf(path));
    const answer = await this.#send(way, options);
    this.#hasAnswered = true;
    const { statusCode: status = 0, headers } = answer;
    this.isMinio ||= /^(minio|silo\b)/i.test(String(headers.server));
    this.isQdfs ||= "x-qdfs-guarantee" in headers;
    this.isKnownService ||= isAwsOrCeph(this.#options.endpoint, String(headers.server)) || this.isQdfs;
    if (status === 200 || (status === 206 && options.range !== undefined)) return { answer };
    const document = await this.#documentIn(answer);
    if (this.#addressing.switchesAfter(path, way, document)) return await this.#ask(path, what, options);
    return { answer, refusal: refusalOf(status, headers, document, isForeignRefusal(answer) ? what + way.route.note : what) };
  }

  /** One try of a GET whose answer is XML, with a root of one of these names. @throws QdfsError like `get` */
  async getXml(path: string, what: string, roots: readonly string[]): Promise<XmlNode> {
    const answer = await this.get(path, what);
    const document = await this.#documentIn(answer);
    if (document?.name === "Error") throw refusalOf(200, answer.headers, document, what);
    if (document !== undefined && roots.includes(document.name)) return document;
    throw wrongAnswer(`${what}: the answer is not the XML of an S3 service; is ${this.#options.endpoint.origin} its endpoint?`);
  }

  /** One try of a GET whose answer is a short text. @throws QdfsError like `get` */
  async getText(path: string, what: string): Promise<string> {
    const text = await this.#textIn(await this.get(path, what));
    if (text === undefined) throw wrongAnswer(`${what}: the answer is too large, or not text`);
    return text;
  }

  /**
   * Sends any request, and reads the whole response, whatever its status. The request is repeated only if the service has refused
   * it because its bucket was in the path.
   * @throws QdfsError NODE_UNREACHABLE if the request was certainly not sent, and otherwise OUTCOME_UNKNOWN
   */
  async exchange(whole: WholeRequest, timeoutMs: number): Promise<WholeResponse> {
    const destination = await this.#addressing.destinationOf(whole.path);
    const response = await this.#exchangeAt(destination, whole, timeoutMs);
    const isMoved = response.status >= 300 && this.#addressing.switchesAfter(whole.path, destination, documentIn(response.body));
    return isMoved ? await this.exchange(whole, timeoutMs) : response;
  }

  async #probe(destination: Destination): Promise<XmlNode | undefined> {
    const request = { method: "GET", responseBytesMax: DOCUMENT_BYTES_MAX };
    const response = await this.#exchangeAt(destination, request, PROBE_TIMEOUT_MS).catch(ignoreFailure);
    if (response === undefined || TRANSIENT_STATUSES.includes(response.status)) return undefined;
    return documentIn(response.body) ?? new XmlNode("");
  }

  async #exchangeAt(destination: Destination, whole: Omit<WholeRequest, "path">, timeoutMs: number): Promise<WholeResponse> {
    const { runtime } = this.#options;
    const { promise, resolve, reject } = Promise.withResolvers<WholeResponse>();
    const read = async (answer: IncomingMessage): Promise<WholeResponse> => ({
      status: answer.statusCode ?? 0,
      headers: Object.fromEntries(Object.entries(answer.headers).map(([name, value]) => [name, String(value)])),
      body:
        whole.onDiscarded !== undefined && answer.statusCode === 200
          ? await discard(answer, whole.onDiscarded)
          : await readAll(whole.method === "HEAD" ? answer : this.piecesOf(answer), whole.responseBytesMax ?? RESPONSE_BYTES_MAX),
    });
    const way = await this.#wayTo(destination);
    const { server, route } = way;
    const request = this.#open(way, whole);
    request.on("response", (answer) => read(answer).then(resolve, reject)).on("error", reject);
    sendBody(request, whole.body);
    try {
      return await withTimeout(runtime.timers, timeoutMs, promise, () => {
        throw new Error(`timeout after ${timeoutMs / 1000} s`);
      });
    } catch (error) {
      request.destroy();
      if (error instanceof Error && "code" in error && NOT_CONNECTED.test(String(error.code)))
        throw new QdfsError("NODE_UNREACHABLE", `${server.origin}${route.note} cannot be reached: ${messageOf(error)}`);
      throw new QdfsError("OUTCOME_UNKNOWN", `${server.origin}${route.note} did not answer: ${messageOf(error)}`);
    }
  }

  /** @throws TransientError NODE_SILENT */
  async *piecesOf(answer: IncomingMessage): AsyncGenerator<Uint8Array> {
    const cutOff = () => new TransientError("NODE_SILENT", `${this.#options.endpoint.origin} has cut off its answer`);
    // The time that the cluster takes to store a piece does not count.
    let cancel = this.#endIfSilent(answer);
    let sizeBytes = 0;
    try {
      for await (const piece of answer) {
        cancel();
        sizeBytes += piece.length;
        yield piece;
        cancel = this.#endIfSilent(answer);
      }
    } catch (error) {
      throw isOperatingFailure(error) ? error : cutOff();
    } finally {
      cancel();
    }
    if (sizeBytes < Number(answer.headers["content-length"])) throw cutOff();
  }

  /** Undefined: it is not XML, or too large. */
  async #documentIn(answer: IncomingMessage): Promise<XmlNode | undefined> {
    return documentIn((await this.#textIn(answer)) ?? "");
  }

  /** Undefined: it is not UTF-8, or too large. */
  async #textIn(answer: IncomingMessage): Promise<string | undefined> {
    try {
      const bytes = await readAll(this.piecesOf(answer), DOCUMENT_BYTES_MAX);
      return isUtf8(bytes) ? bytes.toString() : undefined;
    } catch (error) {
      if (error instanceof S3Error) return undefined;
      throw error;
    }
  }

  async #wayTo(destination: Destination): Promise<Way> {
    const { routes, endpoint, runtime } = this.#options;
    // Many resolvers do not know the names below localhost, so a bucket there is reached at the address of its endpoint.
    const server = /(^|\.)localhost$/.test(endpoint.hostname) ? endpoint : destination.server;
    return {
      ...destination,
      route: routes === undefined ? defaultRoute(server) : await routes.to(server, this.#tls, runtime.timers),
    };
  }

  /** Signs a request and opens it. The caller sends the body. */
  #open(
    { server, path, route }: Way,
    whole: Omit<WholeRequest, "path">,
    unsigned: Readonly<Record<string, string>> = {},
  ): ClientRequest {
    const { method, headers, body, unsignedPayload } = whole;
    const { accessKey, secretKey, sessionToken, region } = this.#options;
    const content = body && {
      "Content-Length": String(body.byteLength),
      "X-Amz-Content-Sha256": unsignedPayload ? "UNSIGNED-PAYLOAD" : createHash("sha256").update(body).digest("hex"),
    };
    const signed = sign(
      { host: server.host, path, method, service: "s3", region, headers: { ...headers, ...content } },
      { accessKeyId: accessKey, secretAccessKey: secretKey, sessionToken },
    );
    return route.open({ path, method, headers: { ...signed.headers, ...unsigned }, ...this.#tls });
  }

  async #send(way: Way, { range, acceptsGzip }: GetOptions): Promise<IncomingMessage> {
    const { runtime } = this.#options;
    const { server, route } = way;
    // Google Cloud Storage rewrites Accept-Encoding before it checks the signature.
    const encoding = { "accept-encoding": acceptsGzip ? "gzip" : "identity" };
    const unsigned = { ...NO_CACHE_HEADERS, ...encoding, [ORIGINS]: "true", ...(range !== undefined && { range }) };
    let cancel: Cancel = () => {};
    try {
      return await new Promise<IncomingMessage>((resolve, reject) => {
        const request = this.#open(way, { method: "GET" }, unsigned).on("response", resolve).on("error", reject);
        cancel = this.#endIfSilent(request);
        request.end();
      });
    } catch (error) {
      if (isOperatingFailure(error)) throw error;
      const message = `${server.origin}${route.note} cannot be reached: ${messageOf(error)}`;
      if (NOT_TLS.test(message)) throw await explainMissingTls(server, route, runtime.timers);
      // Waiting does not help against a mistyped address or a wrong certificate.
      const isTransient = this.#hasAnswered || (error instanceof Error && "code" in error && CUT_OFF.includes(error.code));
      throw new (isTransient ? TransientError : QdfsError)("NODE_UNREACHABLE", message);
    } finally {
      cancel();
    }
  }

  /** Starts an inactivity timeout. Without it, the connection would hang if the other service freezes or its machine dies. */
  #endIfSilent(connection: { destroy(why: Error): unknown }): Cancel {
    const { runtime, endpoint } = this.#options;
    const why = `${endpoint.origin} has sent nothing for ${SILENT_MS_MAX / 60_000} minutes`;
    return runtime.timers.after(SILENT_MS_MAX, () => connection.destroy(new TransientError("NODE_SILENT", why)));
  }
}

/** Undefined: the body is not XML. */
export function documentIn(body: Buffer | string): XmlNode | undefined {
  try {
    return parseXml(body.toString());
  } catch (error) {
    if (error instanceof S3Error) return undefined;
    throw error;
  }
}

/** Writes one slice after the other, because the runtime copies whatever the socket does not take at once. */
function sendBody(request: ClientRequest, body: Uint8Array | undefined): void {
  if (body === undefined || body.length <= SLICE_BYTES) request.end(body);
  else request.write(body.subarray(0, SLICE_BYTES), (error) => error || sendBody(request, body.subarray(SLICE_BYTES)));
}

/**
 * Resolves with no bytes, and rejects if the body is cut off. Freeing each piece, and the socket's bytes from which the parser
 * has copied it, halves the CPU time.
 */
async function discard(answer: IncomingMessage, onDiscarded: (sizeBytes: number) => void): Promise<Buffer> {
  const socket = answer.socket.on("data", freeBytes);
  answer.on("data", (piece: Buffer) => {
    onDiscarded(piece.length);
    freeBytes(piece);
  });
  await finished(answer).finally(() => socket.off("data", freeBytes));
  return Buffer.alloc(0);
}

/** The error for a response that refuses a request. `what` begins its message. */
export function refusalOf(
  status: number,
  headers: IncomingMessage["headers"],
  error: XmlNode | undefined,
  what: string,
): QdfsError {
  const s3Code = error?.name === "Error" ? (error.textOf("Code") ?? "") : undefined;
  const why = error?.textOf("Message") || s3Code || `the answer has the status ${status}`;
  const message = `${what}: ${why.slice(0, 500)}`;
  if (TRANSIENT_STATUSES.includes(status) || TRANSIENT_S3_CODES.includes(s3Code)) {
    const retryAfterMs = Math.min(Number(headers["retry-after"]) * 1_000 || 0, RETRY_AFTER_MS_MAX);
    return new TransientError("NODE_UNREACHABLE", message, { status, s3Code, retryAfterMs });
  }
  if (status === 400 && NEEDS_CUSTOMER_KEY.test(why)) {
    const hint = "qdfs cannot send such a key. Copy the object with a client that has it";
    return new QdfsError("NOT_ALLOWED", `${what}: the object is encrypted with a client's key (SSE-C)`, {
      status,
      s3Code,
      hint,
      sealed: true,
    });
  }
  if (demandsBucketInHost(error)) {
    const hint =
      "give an endpoint with a host name instead of an IP address, and no `addressing_style = path` in the AWS profile. The bucket's name must fit into a host name, and with TLS it must have no dot";
    return new QdfsError("NOT_ALLOWED", `${what}: the service accepts a bucket only in the host name`, { status, s3Code, hint });
  }
  const hint = (status >= 300 && status <= 400 && redirectHint(headers, error)) || undefined;
  return new QdfsError(CODES[status] ?? "NODE_UNREACHABLE", message, { status, s3Code, ...(hint && { hint }) });
}

/** Says where a bucket is, or returns "" if the answer does not tell. */
function redirectHint(headers: IncomingMessage["headers"], error: XmlNode | undefined): string {
  const region = String(error?.textOf("Region") ?? headers["x-amz-bucket-region"] ?? "");
  const location = URL.parse(headers.location ?? "");
  const named = error?.textOf("Endpoint") ?? location?.host ?? "";
  // Amazon puts the bucket into the host's name, but these requests have it in their path.
  const bucket = `${error?.textOf("Bucket") ?? ""}.`;
  const host = named.startsWith(bucket) ? named.slice(bucket.length) : named;
  const scheme = location?.protocol === "http:" ? "http" : "https";
  const hints: string[] = [];
  if (/^[\w-]+$/.test(region)) hints.push(`the bucket is in the region ${region}: set AWS_REGION=${region}`);
  if (/^[\w.:[\]-]{1,260}$/.test(host))
    hints.push(`the service redirects to ${scheme}://${host}: if you trust that address, use it in the URL or in --endpoint-url`);
  return hints.join("; ");
}
