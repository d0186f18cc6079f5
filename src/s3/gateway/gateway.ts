/** Authenticates S3 requests, carries them out, and turns failures into S3 errors. The HTTP server is in serve.ts. */

import { QdfsError } from "../../base/errors.ts";
import { LineLimit } from "../../base/line-limit.ts";
import { parseTraceContext } from "../../base/trace-context.ts";
import type { Client } from "../../client/client.ts";
import type { Runtime } from "../../ports.ts";
import type { Algorithm } from "../checksums.ts";
import { payloadOf } from "../payload.ts";
import { formAnswer, parsePostForm } from "../post-form.ts";
import { parseRequest, type S3Request, withHeadersOfUrl } from "../request.ts";
import { asS3Error, errorXml, S3Error } from "../s3-error.ts";
import { verifySignature } from "../signature.ts";
import { currentTraceparent } from "../tracing.ts";
import type { AccessKeys } from "./access-keys.ts";
import type { S3Response } from "./call.ts";
import { corsHeaders, preflight } from "./cors.ts";
import { carryOut, isSelective } from "./operations.ts";
import { Owners } from "./owners.ts";

export interface GatewayParts {
  readonly client: Client;
  readonly runtime: Runtime;
  readonly keys: AccessKeys;
  readonly region: string;
  /** Clients must sign their requests for this region. Undefined: any region. */
  readonly requiredRegion?: string | undefined;
  /** The names of the webhooks that buckets may notify. */
  readonly webhooks: ReadonlySet<string>;
  /** The host may also name the bucket, as in `photos.DOMAIN`. */
  readonly domain?: string | undefined;
  /** Web pages from these origins may use buckets that have no CORS rules. */
  readonly corsOrigins?: readonly string[] | undefined;
  /** The gateway speaks HTTPS. */
  readonly isSecure?: boolean;
}

/** A request as the HTTP server received it. */
export interface Incoming {
  readonly method: string;
  readonly target: string;
  /** Alternating names and values. */
  readonly rawHeaders: readonly string[];
  /** A client may hold back the body until the gateway requests the first piece. */
  readonly body: AsyncIterable<Uint8Array>;
}

export type Answer = S3Response & Required<Pick<S3Response, "status" | "headers">>;

const REQUEST_ID_DIGITS = 16;
/** From this status up, the fault lies with the gateway or the cluster, not the client. */
const FAULT_STATUS = 500;
/** The exception: qdfs does not support what the client wants. */
const NOT_IMPLEMENTED = 501;

export class Gateway {
  readonly #parts: GatewayParts;
  readonly #owners: Owners;
  readonly #limit = new LineLimit(10, 1_000);

  constructor(parts: GatewayParts) {
    this.#parts = parts;
    this.#owners = new Owners(parts.client, parts.runtime, parts.keys);
  }

  /** Never rejects: failures become answers. */
  async answer({ method, target, rawHeaders, body }: Incoming): Promise<Answer> {
    const requestId = parseTraceContext(currentTraceparent())?.traceId ?? this.#parts.runtime.random.hex(REQUEST_ID_DIGITS);
    const refuse = (thrown: unknown) => this.#refusal(thrown, method, target, requestId);
    let answer: S3Response;
    let cors: S3Response["headers"] = {};
    try {
      const request = parseRequest(method, target, rawHeaders, this.#parts.domain);
      // Errors need the CORS headers, too, or a web page cannot read them. Afterwards, the bucket may be gone.
      if (method !== "OPTIONS") cors = await corsHeaders(this.#owners.nobody.buckets, request, this.#parts.corsOrigins);
      answer = await this.#carryOut(request, body).catch(refuse);
    } catch (error) {
      answer = refuse(error);
    }
    const { status = 200, headers, body: content } = answer;
    const type = typeof content === "string" ? { "content-type": "application/xml" } : undefined;
    // A cache must not give an answer without CORS headers to a web page that needs them.
    return { ...answer, status, headers: { "x-amz-request-id": requestId, vary: "Origin", ...type, ...cors, ...headers } };
  }

  #refusal(thrown: unknown, method: string, target: string, requestId: string): S3Response {
    const error = asS3Error(thrown);
    const { status } = error;
    const path = target.split("?", 1)[0] ?? "";
    // The DataNodes log the id of the trace, or that of a failed change. So one id is enough to find the request in all logs.
    const { operation, trace } = thrown instanceof QdfsError ? thrown.details : {};
    const id = trace === undefined && typeof operation === "string" ? operation : requestId;
    const headers = { ...error.headers, "x-amz-request-id": id };
    if (status >= FAULT_STATUS && status !== NOT_IMPLEMENTED) this.#log(error, { method, path, status, request: id });
    if (method === "HEAD" || status === 304) return { status, headers };
    return { status, headers, body: errorXml(error, path, id) };
  }

  #log({ message, cause }: S3Error, request: Readonly<Record<string, unknown>>): void {
    const { clock, log } = this.#parts.runtime;
    if (cause !== undefined) {
      log.warn("a request failed because of a bug", { ...request, error: cause });
      return;
    }
    const more = this.#limit.next(clock.monotonicMs());
    if (more !== undefined) log.warn("a request failed", { ...request, why: message, ...more });
  }

  async #carryOut(request: S3Request, source: AsyncIterable<Uint8Array>): Promise<S3Response> {
    const { runtime, keys, region, requiredRegion, webhooks, isSecure = false } = this.#parts;
    const { nobody } = this.#owners;
    if (request.method === "OPTIONS") return await preflight(nobody.buckets, request, this.#parts.corsOrigins);
    const nowMs = runtime.clock.wallMs();
    await keys.refresh();
    const secrets = (accessKey: string) => keys.get(accessKey)?.secret;
    const signed = verifySignature(request, secrets, nowMs, requiredRegion);
    const common = { nowMs, region, webhooks, origin: originOf(request, isSecure) };
    const signedBy = (by: string) => ({ ...this.#owners.storeFor(by), by, ...common });
    if (signed !== undefined) {
      const whole = withHeadersOfUrl(request);
      const payload = (wanted?: Algorithm) => payloadOf(whole, signed, source, wanted);
      return await carryOut({ ...signedBy(signed.accessKey), request: whole, payload });
    }
    if (await this.#isPublic(request)) {
      const payload = () => payloadOf(request, undefined, source);
      return await carryOut({ ...nobody, by: "anybody", ...common, request: withIndex(request), payload });
    }
    if (!isForm(request)) throw notSigned();
    const form = await parsePostForm(request, source, secrets, nowMs, requiredRegion);
    if (form.accessKey === undefined) throw notSigned();
    const call = { ...signedBy(form.accessKey), request: form.request, payload: () => form.payload, isForm: true };
    const { headers } = await carryOut(call);
    const { status, location, body } = formAnswer(form, headers?.etag ?? "", common.origin);
    return { status, headers: { ...headers, location }, body };
  }

  async #isPublic(request: S3Request): Promise<boolean> {
    return isPlainRead(request) && (await this.#owners.nobody.buckets.settings(request.bucket))?.publicRead === true;
  }
}

/** A proxy in front of the gateway may speak HTTPS for it. */
function originOf({ headers }: S3Request, isSecure: boolean): string {
  const isHttps = isSecure || headers.get("x-forwarded-proto") === "https";
  return `${isHttps ? "https" : "http"}://${headers.get("host")}`;
}

/** Anybody may read the current objects of a public bucket, but not select versions or change the headers of the answer. */
function isPlainRead(request: S3Request): boolean {
  const { method, path, bucket, key } = request;
  const isObject = bucket !== "" && (key !== "" || path.endsWith("/"));
  return (method === "GET" || method === "HEAD") && isObject && !isSelective(request);
}

/** A public bucket can be a website, so a browser that asks for a folder gets the page in it. */
function withIndex(request: S3Request): S3Request {
  return request.path.endsWith("/") ? { ...request, key: `${request.key}index.html` } : request;
}

/** An upload from an HTML form. The form is signed, not the request. */
function isForm({ method, key, headers }: S3Request): boolean {
  return method === "POST" && key === "" && (headers.get("content-type") ?? "").startsWith("multipart/form-data");
}

function notSigned(): S3Error {
  return new S3Error("AccessDenied", "The request is not signed.");
}
