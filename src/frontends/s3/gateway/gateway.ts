/** Authenticates S3 requests, carries them out, and turns failures into S3 errors. The HTTP server is in serve.ts. */

import type { Client } from "../../../client/client.ts";
import { detailsOf } from "../../../core/base/error-details.ts";
import { LineLimit } from "../../../core/base/line-limit.ts";
import { parseTraceContext } from "../../../core/base/trace-context.ts";
import { withSalvageAdvice } from "../../../core/cluster/map/salvage.ts";
import { signingTimeMs, withClusterTime } from "../../../core/cluster/time/running-time.ts";
import { userAuthor } from "../../../core/cluster/user-authors.ts";
import type { Runtime, ZeroCopySource } from "../../../core/ports.ts";
import { refuseIfCopy, WRITE_RULES } from "../../buckets/object-writes.ts";
import type { AccessKeys } from "../../iam/access-keys.ts";
import { Authorizer } from "../../iam/authorize.ts";
import { Callers } from "../../iam/callers.ts";
import type { Arrival } from "../../iam/condition-values.ts";
import { notSigned } from "../../iam/decider.ts";
import { USER_RECHECK_MS } from "../../iam/known-users.ts";
import type { LdapConfig } from "../../iam/ldap/config.ts";
import type { LdapServer } from "../../iam/ldap/connection.ts";
import { assumeRoleWithLdapIdentity, LDAP_IDENTITY } from "../../iam/ldap/ldap-identity.ts";
import { mayAssumeRole } from "../../iam/managing.ts";
import type { ProviderConfig } from "../../iam/oidc/config.ts";
import { assumeRoleWithWebIdentity, WEB_IDENTITY } from "../../iam/oidc/web-identity.ts";
import { type ClusterAccess, Owners } from "../../iam/owners.ts";
import { type Signer, stsResult } from "../../iam/sessions.ts";
import type { Algorithm } from "../../s3-protocol/checksums.ts";
import { withReadableCode } from "../../s3-protocol/client-exceptions.ts";
import { readXml, type XmlNode } from "../../s3-protocol/parse-xml.ts";
import { type Payload, payloadOf } from "../../s3-protocol/payload.ts";
import { readAll } from "../../s3-protocol/piece-reader.ts";
import { explainDenial, formAnswer, parsePostForm, type WithSecrets, withGuessedType } from "../../s3-protocol/post-form.ts";
import { parseRequest, type S3Request, withHeadersOfUrl } from "../../s3-protocol/request.ts";
import { asS3Error, errorXml, S3Error } from "../../s3-protocol/s3-error.ts";
import { verifySignatureNow } from "../../s3-protocol/signature.ts";
import { type Origin, originOf } from "../../s3-protocol/source.ts";
import { stsXml, type XmlElements } from "../../s3-protocol/xml.ts";
import { requireXmlText, validateXml } from "../../s3-protocol/xml-shape.ts";
import type { RequestLog } from "../log/request-log.ts";
import { type RequestRecord, recordFailure, recordingKey, recordSigner } from "../log/request-record.ts";
import type { EventSources } from "../notifications/event-sources.ts";
import type { ReadNotifier } from "../notifications/read-notifier.ts";
import type { Reservation } from "../request-memory.ts";
import { currentTraceparent } from "../tracing.ts";
import { asBlockedAcl, NO_DOCUMENT } from "./acl.ts";
import type { Call, Handler, S3Response } from "./call.ts";
import { chooseCopySource, sourceKeyWithSpaces } from "./copy-source.ts";
import { corsHeaders, preflight } from "./cors.ts";
import { keysIn } from "./customer-keys.ts";
import { ENCRYPTION, honourEncryption, reportEncryption } from "./encryption.ts";
import { type ListenerNews, Listeners } from "./listeners.ts";
import { memoryNeedOf, reserveWhileReading } from "./memory-needs.ts";
import { acceptedRequest, operationOf } from "./operations.ts";
import { isPageRead, servePage } from "./pages.ts";
import { recordDocument, recordExchange } from "./record-exchange.ts";
import { RefusalLog } from "./refusal-log.ts";
import { mayHaveLeadingSlash, resolveKey, resolveKeys } from "./resolve-keys.ts";
import type { Siblings } from "./siblings.ts";
import { resolveUploadPrefix } from "./upload-prefix.ts";
import { headersOfView, mayNameView, Views } from "./views.ts";

export interface GatewayParts {
  readonly client: Client;
  readonly runtime: Runtime;
  readonly keys: AccessKeys;
  readonly region: string;
  /** The region that the operator has set, if any. */
  readonly configuredRegion?: string | undefined;
  /** The IDs of the webhooks and queues that buckets may notify. */
  readonly targets: ReadonlySet<string>;
  readonly providers?: readonly ProviderConfig[] | undefined;
  readonly ldap?: LdapConfig | undefined;
  /** Takes the place of the directory that `ldap` names. */
  readonly ldapServer?: LdapServer | undefined;
  readonly kms?: Call["kms"];
  readonly onNotificationRules?: Call["onNotificationRules"];
  readonly readNotifier?: ReadNotifier | undefined;
  readonly sources?: EventSources | undefined;
  /** The domain for virtual-hosted-style requests, whose host names the bucket, as in `photos.DOMAIN`. */
  readonly domain?: string | undefined;
  /** Web pages from these origins may use buckets that have no CORS rules. */
  readonly corsOrigins?: readonly string[] | undefined;
  /** As on MinIO, a form upload without a content type gets the type that its key suggests. */
  readonly guessesFormTypes?: boolean | undefined;
  /** The gateway speaks HTTPS. */
  readonly isSecure?: boolean;
  /** Whether a reverse proxy at this address is trusted to report the client's address and protocol. */
  readonly isTrustedProxy?: ((address: string) => boolean) | undefined;
  /** The other gateways on the same port. */
  readonly siblings?: Siblings | undefined;
  readonly requestLog?: RequestLog | undefined;
  /** Creates the admin API that shares the gateway's port, callers and clients. */
  readonly adminFor?: (callers: Callers, owners: Owners, runtime: Runtime) => AdminEndpoint;
}

/** MinIO's admin API, as the gateway uses it. */
export interface AdminEndpoint {
  /** Whether a request whose path begins with /minio/admin/ is for this API, and not for an object. */
  claims(request: S3Request): Promise<boolean>;
  answer(
    request: S3Request,
    source: AsyncIterable<Uint8Array>,
    arrival: Arrival,
    record?: RequestRecord,
    onAccepted?: () => void,
  ): Promise<S3Response>;
  /** The response for what `answer` has thrown. `report` logs a failure of the cluster, and returns the ID of the request. */
  refusal(
    thrown: unknown,
    path: string,
    requestId: string,
    record: RequestRecord | undefined,
    report: () => string | undefined,
  ): S3Response;
}

/** What the web console needs in order to identify and authorize users exactly as the gateway does. */
export interface GatewayAuthority {
  readonly callers: Callers;
  readonly owners: Owners;
  readonly requestLog?: RequestLog | undefined;
  /** The name of an S3 key. It needs no answer from the cluster. */
  readonly nameOfKey: (accessKey: string) => string;
  readonly arrivalOf: Gateway["arrivalOf"];
  /** The origins that may use buckets without CORS rules. */
  readonly corsOrigins: readonly string[];
  /** Shows the cluster time (P59). */
  readonly clock: Runtime["clock"];
  /** Makes all gateways on the port forget the settings and policies of buckets that they have cached. */
  readonly settingsChanged: () => Promise<void>;
}

/** A request as the HTTP server received it. */
export interface IncomingRequest {
  readonly method: string;
  readonly target: string;
  /** The IP address at the other end of the connection. */
  readonly address: string;
  /** The TLS version, such as "1.3". Undefined for an unencrypted connection. */
  readonly tlsVersion?: string | undefined;
  /** Alternating names and values. */
  readonly rawHeaders: readonly string[];
  /** A client may hold back the body until the gateway requests the first piece. */
  readonly body: AsyncIterable<Uint8Array>;
  /** The memory of this request. The server releases it when the response has ended. */
  readonly memory?: Reservation | undefined;
  /** If set, the body of the answer may have zero-copy bytes. */
  readonly zeroCopy?: ZeroCopySource | undefined;
  /** The gateway fills in what it finds out about the request. */
  readonly record?: RequestRecord | undefined;
  /** Called when the signature has been verified, or an unsigned request has been authorized. The body may still be unread. */
  readonly onAccepted?: (() => void) | undefined;
}

export type Answer = S3Response & Required<Pick<S3Response, "status" | "headers">>;

const REQUEST_ID_DIGITS = 16;
/** Size limit of an STS request: enough for two tokens, a fully percent-encoded session policy and the other parameters. */
const STS_BODY_BYTES_MAX = 160 * 1024;
/** From this status up, the fault lies with the gateway or the cluster, not the client. */
const FAULT_STATUS = 500;
/** The one 5xx status that is not a server fault: the client asked for a feature that qdfs does not support. */
const NOT_IMPLEMENTED = 501;

export class Gateway {
  readonly callers: Callers;
  readonly requestLog: RequestLog | undefined;
  readonly #parts: GatewayParts;
  readonly #owners: Owners;
  readonly #listeners: Listeners;
  readonly #views: Views;
  readonly #admin: AdminEndpoint | undefined;
  readonly #refusals: RefusalLog;
  readonly #limit = new LineLimit(10, 1_000);

  constructor(given: GatewayParts) {
    const parts = {
      ...given,
      runtime: withClusterTime(
        given.runtime,
        () => given.client.timeMs(),
        () => given.client.signingTimeMs(),
      ),
    };
    this.#parts = parts;
    this.#refusals = new RefusalLog(parts.runtime);
    this.requestLog = parts.requestLog;
    this.#owners = new Owners(parts.client, parts.runtime, parts.keys);
    this.callers = new Callers(parts.keys, this.#owners, parts.runtime, parts.providers, parts.ldap, parts.ldapServer);
    this.#admin = parts.adminFor?.(this.callers, this.#owners, parts.runtime);
    this.#views = new Views(this.#owners.gateway, parts.runtime);
    this.#listeners = new Listeners(parts.runtime.timers, parts.siblings, parts.client.cacheGroup);
  }

  authority(): GatewayAuthority {
    return {
      callers: this.callers,
      owners: this.#owners,
      requestLog: this.requestLog,
      nameOfKey: (accessKey) => this.#parts.keys.get(accessKey)?.name ?? accessKey,
      clock: this.#parts.runtime.clock,
      corsOrigins: this.#parts.corsOrigins ?? [],
      arrivalOf: (request, peer) => this.arrivalOf(request, peer),
      settingsChanged: async () => {
        this.#owners.forgetSettings();
        await this.#parts.siblings?.tell({ kind: "settings" });
      },
    };
  }

  /** Takes the news of another gateway on the same port. */
  hear(news: ListenerNews | { readonly kind: "settings" }): void {
    if (news.kind === "settings") this.#owners.forgetSettings();
    else this.#listeners.hear(news);
  }

  /** Ends the streaming responses of event listeners, which would otherwise block a shutdown. */
  drain(): void {
    this.#listeners.close();
  }

  /** Handles one request. Never rejects: failures become error responses. */
  async answer({
    method,
    target,
    rawHeaders,
    body,
    memory,
    record,
    onAccepted,
    zeroCopy,
    ...peer
  }: IncomingRequest): Promise<Answer> {
    const requestId = parseTraceContext(currentTraceparent())?.traceId ?? this.#parts.runtime.random.hex(REQUEST_ID_DIGITS);
    const refuse = async (error: unknown): Promise<S3Response> => {
      const thrown = await this.#errorFor(error, request);
      recordFailure(record, thrown);
      if (request !== undefined) this.#refusals.note(thrown, request);
      return this.#refusal(thrown, method, target, requestId);
    };
    let answer: S3Response;
    let cors: S3Response["headers"] = {};
    let request: S3Request | undefined;
    let release: (() => void) | undefined;
    const recorded = (sent: Answer): Answer => {
      if (record === undefined) return sent;
      if (this.requestLog?.isUsed) record.client = this.arrivalOf(request ?? parseRequest(method, "/", rawHeaders), peer).address;
      recordExchange(record, request, sent);
      return sent;
    };
    try {
      request = parseRequest(method, target, rawHeaders, this.#parts.domain);
      await this.#parts.client.freshTimeMs();
      if (request.path.startsWith("/minio/admin/") && this.#admin !== undefined && (await this.#admin.claims(request)))
        return recorded(await this.#answerAdmin(this.#admin, request, body, peer, requestId, record, onAccepted));
      // Error responses need CORS headers too, or a web page cannot read them. Look them up first: the request may delete the
      // bucket.
      if (method !== "OPTIONS")
        cors = await corsHeaders(this.#owners.gateway.buckets, this.#views, request, this.#parts.corsOrigins);
      const mayWriteObjects = method !== "GET" && method !== "HEAD" && !changesSettings(request);
      if (mayWriteObjects) release = this.#parts.client.cacheGroup?.hold();
      answer = await (isForSts(request)
        ? this.#answerSts(request, body, peer, requestId, record)
        : this.#carryOut(request, body, peer, { memory, record, onAccepted, zeroCopy })
      ).catch(refuse);
      // The client's next request may reach another gateway, which must not answer it from its cache.
      if (changesSettings(request) && (answer.status ?? 200) < 300) await this.#parts.siblings?.tell({ kind: "settings" });
    } catch (error) {
      answer = await refuse(error);
    } finally {
      release?.();
    }
    const { status = 200, headers, body: content } = answer;
    const type = typeof content === "string" ? { "content-type": "application/xml" } : undefined;
    // A cache must not give an answer without CORS headers to a web page that needs them.
    return recorded({
      ...answer,
      status,
      headers: { "x-amz-request-id": requestId, vary: "Origin", ...type, ...cors, ...headers },
    });
  }

  /** The error as the client is to see it. */
  async #errorFor(error: unknown, request: S3Request | undefined): Promise<unknown> {
    const thrown = await this.#owners.errorFor(error);
    if (request === undefined) return thrown;
    return withReadableCode(request, await asBlockedAcl(thrown, this.#owners.gateway.buckets, request.bucket));
  }

  #withSalvageAdvice(error: S3Error): S3Error {
    const { code, message, details } = error;
    if (code !== "ServiceUnavailable") return error;
    return new S3Error(code, withSalvageAdvice(message, this.#parts.client.map), details, error);
  }

  #refusal(thrown: unknown, method: string, target: string, requestId: string): S3Response {
    const error = this.#withSalvageAdvice(asS3Error(thrown));
    const { status } = error;
    const path = target.split("?", 1)[0] ?? "";
    // The DataNodes log the id of the trace, or that of a failed change. So one id is enough to find the request in all logs.
    const { operation, trace } = detailsOf(thrown);
    const id = trace === undefined && operation !== undefined ? operation : requestId;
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

  async #carryOut(
    request: S3Request,
    source: AsyncIterable<Uint8Array>,
    peer: Omit<Origin, "isSecure">,
    { memory, record, onAccepted, zeroCopy }: Pick<IncomingRequest, "memory" | "record" | "onAccepted" | "zeroCopy">,
  ): Promise<S3Response> {
    const { runtime, region, configuredRegion, targets, isSecure = false } = this.#parts;
    const { callers } = this;
    const owners = this.#owners;
    if (request.method === "OPTIONS")
      return await preflight(owners.gateway.buckets, this.#views, request, this.#parts.corsOrigins);
    const nowMs = signingTimeMs(runtime.clock);
    const { signed, signer } = await callers.authenticate(nowMs, (secrets) =>
      verifySignatureNow(request, recordingKey(record, secrets, callers), runtime.clock),
    );
    recordSigner(record, signer);
    const arrival = this.arrivalOf(request, peer);
    const identifyAgain = async (): Promise<Identified> => {
      const again = await callers.signerOf(signed, USER_RECHECK_MS);
      return { nowMs: signingTimeMs(runtime.clock), signer: again };
    };
    const common = {
      nowMs,
      region,
      configuredRegion,
      targets,
      kms: this.#parts.kms,
      onNotificationRules: this.#parts.onNotificationRules,
      readNotifier: this.#parts.readNotifier,
      sources: this.#parts.sources,
      owners,
      callers,
      listeners: this.#listeners,
      views: this.#views,
      identifyAgain,
      memory,
      onAccepted,
      zeroCopy,
      record,
      runtime,
      random: runtime.random,
      origin: endpointOf(request, isSecure),
    };
    if (signed !== undefined || !isForm(request)) {
      const whole = withHeadersOfUrl(request);
      const payload = (accepted: S3Request, wanted?: Algorithm) => payloadOf(accepted, signed, source, wanted);
      const run = (asked: S3Request) => carryOut({ ...common, signer, request: asked, payload }, arrival);
      if (signed !== undefined || !isPageRead(whole)) return await run(whole);
      const settings = await owners.gateway.buckets.settings(request.bucket).catch(async (error: unknown) => {
        // A generic error hides the gateway's name and readable buckets from anonymous callers.
        throw await owners.errorFor(error, notSigned());
      });
      return await servePage(whole, settings ?? {}, common.origin, run);
    }
    if (record !== undefined) record.operation = "PostObject";
    const withSecrets: WithSecrets = async (verify) =>
      (await callers.authenticate(nowMs, (secrets) => verify(recordingKey(record, secrets, callers)))).signed;
    const form = await parsePostForm(request, source, withSecrets, nowMs);
    const typed = withGuessedType(form.request, this.#parts.guessesFormTypes === true);
    const put = { signer: await callers.signerOf(form.signed), request: typed, payload: () => form.payload, isForm: true };
    recordSigner(record, put.signer);
    if (record !== undefined) record.key = form.request.key;
    // The response names the key under which the object is stored.
    const stored = { ...form.request, key: await resolveKey(owners, form.request) };
    const { headers } = await carryOut({ ...common, ...put }, arrival).catch((error: unknown) => {
      throw explainDenial(form, error);
    });
    const { status, location, body } = formAnswer({ ...form, request: stored }, headers?.etag ?? "", common.origin);
    return { status, headers: { ...headers, location }, body };
  }

  /** Where a request comes from, as policy conditions see it. */
  arrivalOf(request: S3Request, peer: Omit<Origin, "isSecure">): Arrival {
    const { isSecure = false, isTrustedProxy = () => false } = this.#parts;
    return { ...originOf(request, { ...peer, isSecure }, isTrustedProxy), httpHeaders: request.headers };
  }

  /** Handles a request to MinIO's admin API, whose errors are in JSON. */
  async #answerAdmin(
    admin: AdminEndpoint,
    request: S3Request,
    source: AsyncIterable<Uint8Array>,
    peer: Omit<Origin, "isSecure">,
    requestId: string,
    record: RequestRecord | undefined,
    onAccepted: IncomingRequest["onAccepted"],
  ): Promise<Answer> {
    if (record !== undefined) record.api = "admin";
    const { method, path } = request;
    const answer = await admin
      .answer(request, source, this.arrivalOf(request, peer), record, onAccepted)
      .catch(async (error: unknown) => {
        const thrown = await this.#owners.errorFor(error);
        this.#refusals.note(thrown, request, "admin API");
        const report = () => this.#refusal(thrown, method, path, requestId).headers?.["x-amz-request-id"];
        return admin.refusal(thrown, path, requestId, record, report);
      });
    return { status: 200, ...answer, headers: { "x-amz-request-id": requestId, "cache-control": "no-store", ...answer.headers } };
  }

  /** The token is the only proof that this action needs, so a signature is ignored. */
  async #signIn(asked: ReadonlyMap<string, string>, arrival: Arrival, record: RequestRecord | undefined): Promise<XmlElements> {
    if (record !== undefined) record.operation = WEB_IDENTITY;
    const nowMs = signingTimeMs(this.#parts.runtime.clock);
    const { signIn, accessKey, result } = await assumeRoleWithWebIdentity(this.callers.sso, asked, nowMs, arrival);
    const { name, displayName, policies } = signIn;
    const value = `policies=${policies}${displayName === undefined ? "" : ` name=${JSON.stringify(displayName)}`}`;
    if (record !== undefined) Object.assign(record, { who: userAuthor(name), displayName, accessKey, value });
    return result;
  }

  async #signInPerson(
    asked: ReadonlyMap<string, string>,
    arrival: Arrival,
    record: RequestRecord | undefined,
  ): Promise<XmlElements> {
    if (record !== undefined) record.operation = LDAP_IDENTITY;
    const nowMs = signingTimeMs(this.#parts.runtime.clock);
    const { signIn, accessKey, result } = await assumeRoleWithLdapIdentity(this.callers.ldap, asked, nowMs, arrival);
    if (record !== undefined) Object.assign(record, { who: userAuthor(signIn.name), displayName: signIn.displayName, accessKey });
    return result;
  }

  /** Handles an STS request. As in MinIO, STS shares the S3 endpoint, but its errors have their own XML format. */
  async #answerSts(
    request: S3Request,
    source: AsyncIterable<Uint8Array>,
    peer: Omit<Origin, "isSecure">,
    RequestId: string,
    record: RequestRecord | undefined,
  ): Promise<S3Response> {
    if (record !== undefined) record.api = "sts";
    const { runtime } = this.#parts;
    const nowMs = signingTimeMs(runtime.clock);
    const answer = (action: string, result: XmlElements): S3Response => ({
      body: stsXml(`${action}Response`, { [`${action}Result`]: result, ResponseMetadata: { RequestId } }),
    });
    try {
      const body = (await readAll(source, STS_BODY_BYTES_MAX)).toString();
      const asked = new Map([...request.query, ...new URLSearchParams(body)]);
      const arrival = this.arrivalOf(request, peer);
      if (asked.get("Action") === WEB_IDENTITY) return answer(WEB_IDENTITY, await this.#signIn(asked, arrival, record));
      if (asked.get("Action") === LDAP_IDENTITY) return answer(LDAP_IDENTITY, await this.#signInPerson(asked, arrival, record));
      if (record !== undefined) record.operation = asked.get("Action") ?? "";
      const { signer } = await this.callers.authenticate(nowMs, (secrets) =>
        verifySignatureNow(request, recordingKey(record, secrets, this.callers), runtime.clock, body),
      );
      recordSigner(record, signer);
      if (signer === undefined) throw notSigned();
      if (asked.get("Action") === "AssumeRole" && !mayAssumeRole({ ...arrival, signer, nowMs }))
        throw new S3Error("AccessDenied", `A policy of ${signer.caller.name} denies sts:AssumeRole.`);
      const { action, result } = stsResult(signer, asked, nowMs, runtime.random);
      return answer(action, result);
    } catch (thrown) {
      const { status, code, message: Message, cause } = this.#withSalvageAdvice(asS3Error(thrown));
      if (cause !== undefined) throw thrown;
      recordFailure(record, thrown);
      this.#refusals.note(thrown, request, "STS");
      const Code = code === "MalformedPolicy" ? "MalformedPolicyDocument" : code;
      return { status, body: stsXml("ErrorResponse", { Error: { Type: "Sender", Code, Message }, RequestId }) };
    }
  }
}

/** The base URL for addresses in responses. A reverse proxy in front of the gateway may terminate TLS. */
function endpointOf({ headers }: S3Request, isSecure: boolean): string {
  const isHttps = isSecure || headers.get("x-forwarded-proto") === "https";
  return `${isHttps ? "https" : "http"}://${headers.get("host")}`;
}

/** Like MinIO, the gateway answers a form that is signed for STS at any path. */
function isForSts({ method, bucket, query, headers }: S3Request): boolean {
  if (method !== "POST") return false;
  return bucket === "" || (query.size === 0 && /\/sts\/aws4_request[\s,]/.test(headers.get("authorization") ?? ""));
}

/** Whether the request creates or deletes a bucket, or changes its settings. */
function changesSettings({ method, key }: S3Request): boolean {
  return key === "" && (method === "PUT" || method === "DELETE");
}

function changesObjects({ method, key }: S3Request, operation: string): boolean {
  return key === "" ? ["DeleteObjects", "DeleteBucket"].includes(operation) : method !== "GET" && method !== "HEAD";
}

/** An upload from an HTML form. The form is signed, not the request. */
function isForm({ method, key, headers }: S3Request): boolean {
  return method === "POST" && key === "" && (headers.get("content-type") ?? "").startsWith("multipart/form-data");
}

type Identified = Pick<Call, "signer" | "nowMs">;
type Received = Omit<Call, keyof ClusterAccess | "authorizer" | "currentAuthorizer" | "document" | "by" | "payload"> & {
  /** The body, as the headers of the accepted request describe it. */
  payload(accepted: S3Request, wanted?: Algorithm): Payload;
  /** Looks the key or session of the request up again. */
  identifyAgain(): Promise<Identified>;
  readonly memory: Reservation | undefined;
  readonly onAccepted: IncomingRequest["onAccepted"];
};

/** Operations whose body is parsed before authorization, because policy conditions can refer to its content. */
const JUDGED_BY_BODY = ["PutObjectTagging", "PutObjectRetention", "PutObjectLegalHold", "PutObjectAcl", "PutBucketAcl"];

/** Operations whose handlers ask the authorizer about each object or bucket separately. */
const AUTHORIZED_BY_HANDLER = ["DeleteObjects", "ListBuckets"];

/** How versions name the caller. */
function authorOf(signer: Signer | undefined): string {
  if (signer === undefined) return "anybody";
  return signer.caller.kind === "user" ? userAuthor(signer.caller.name) : signer.caller.accessKey;
}

async function readView(call: Call, handler: Handler): Promise<S3Response> {
  let answer: S3Response = {};
  try {
    await call.views.reading(call.request, call.signer, async () => {
      answer = await handler(call);
    });
    return { ...answer, headers: headersOfView(answer.headers ?? {}) };
  } catch (error) {
    // The window has moved during the read. A download that has begun must release its memory.
    if (typeof answer.body === "object") await answer.body[Symbol.asyncIterator]().return?.();
    throw error;
  }
}

/** Carries out a request whose signer is known: finds its operation, has it authorized, and calls its handler. */
async function carryOut(received: Received, arrival: Arrival): Promise<S3Response> {
  const { signer, nowMs, owners, views } = received;
  if (signer !== undefined) received.onAccepted?.();
  const operation = operationOf(received.request);
  const { name, handler, headers, xml, isCached, showsEncryption } = operation;
  if (received.record !== undefined) received.record.operation ||= name;
  const named = { request: acceptedRequest(received.request, operation), operation };
  let request = mayNameView(named) ? await views.resolve(named, received.record) : named.request;
  if (mayHaveLeadingSlash(named)) request = await resolveKeys(owners, { request, operation }, received.record);
  if (name === "ListMultipartUploads") request = await resolveUploadPrefix(owners, request);
  const spacedKey = sourceKeyWithSpaces(named);
  if (spacedKey !== undefined)
    request = await chooseCopySource(owners, { ...arrival, request, operation, signer, nowMs }, spacedKey, received.record);
  const payload: Call["payload"] = (wanted) => received.payload(request, wanted);
  let reading: Promise<XmlNode> | undefined;
  const read = async (ifEmpty?: XmlNode): Promise<XmlNode> => {
    const sent = await readXml(reserveWhileReading(payload(), received.memory), ifEmpty);
    // A user may have been removed or disabled while it held back the body.
    if (signer?.caller.kind === "user") await received.identifyAgain();
    if (xml !== undefined && sent !== ifEmpty) validateXml(sent, xml);
    if (request.method !== "PUT") return sent; // other documents are not stored
    requireXmlText(sent);
    recordDocument(received.record, sent, request);
    return sent;
  };
  const document: Call["document"] = (ifEmpty) => {
    reading ??= read(ifEmpty);
    return reading;
  };
  const judged = JUDGED_BY_BODY.includes(name) ? await document(name.endsWith("Acl") ? NO_DOCUMENT : undefined) : undefined;
  const authorizer = new Authorizer(owners, { ...arrival, request, operation, signer, nowMs, document: judged });
  const caller = signer?.caller;
  const own = (): ClusterAccess => (caller === undefined || caller.kind === "user" ? owners.gateway : owners.storeFor(caller));
  const store = AUTHORIZED_BY_HANDLER.includes(name) ? own() : await authorizer.permit();
  if (signer === undefined && !AUTHORIZED_BY_HANDLER.includes(name)) received.onAccepted?.();
  // The caller of a batch may have its rights only from the bucket's policy, so that it cannot read the settings itself.
  const reader = AUTHORIZED_BY_HANDLER.includes(name) ? owners.gateway : store;
  if (changesObjects(request, name)) await refuseIfCopy(reader, WRITE_RULES.s3, request.bucket);
  const keys = keysIn(request, headers, arrival.isSecure);
  const kmsLabel = headers.has(ENCRYPTION)
    ? await honourEncryption({ ...store, ...keys, request, kms: received.kms })
    : undefined;
  const currentAuthorizer = async () =>
    new Authorizer(owners, { ...arrival, request, operation, document: judged, ...(await received.identifyAgain()) });
  await received.memory?.add(memoryNeedOf(name, request));
  const call = {
    ...received,
    ...store,
    request,
    payload,
    authorizer,
    currentAuthorizer,
    document,
    kmsLabel,
    ...keys,
    by: authorOf(signer),
  };
  const answer = await (request.atMs === undefined ? handler(call) : readView(call, handler));
  const visible = await authorizer.visibleHeaders(answer.headers);
  const shown = showsEncryption || headers.has(ENCRYPTION) ? reportEncryption(call, visible) : visible;
  return { ...answer, headers: { "x-qdfs-guarantee": isCached ? "eventual" : "linearizable", ...shown } };
}
