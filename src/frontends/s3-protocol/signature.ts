/**
 * Checks signatures of version 4 in headers and presigned URLs. Client and gateway both sign a canonical form of the request,
 * with a key that they derive from the secret key, the date and the region. Version 2 is passed to signature-v2.ts.
 */

import { createHmac } from "node:crypto";
import { dayKeyOf } from "../../core/access/s3-keys.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { isSameSecret } from "../../core/base/same-secret.ts";
import { uriEncoded } from "../../core/base/uri.ts";
import { signingTimeMs, systemTimeMs } from "../../core/cluster/time/running-time.ts";
import { S3_PRESIGNED_SEC_MAX, S3_SKEW_MS_MAX } from "../../core/limits.ts";
import type { Clock } from "../../core/ports.ts";
import { CUSTOMER_ALGORITHM, CUSTOMER_KEY_HEADERS } from "./customer-key.ts";
import { hasSignatureHeader, type S3Request, uriDecoded, withHeadersOfUrl } from "./request.ts";
import { type S3Code, S3Error } from "./s3-error.ts";
import {
  checkSkew,
  SESSION_TOKEN,
  type Secret,
  type Secrets,
  secretOf,
  type VerifiedSignature,
  wrongSignature,
} from "./secrets.ts";
import { isSignedWithV2, verifySignatureV2 } from "./signature-v2.ts";

export const ALGORITHM = "AWS4-HMAC-SHA256";

/**
 * Whitespace that is collapsed in signed headers. Some clients include Unicode spaces, such as U+202F in screenshot names.
 */
const SPACES = /[ \t]+/g;
const UNICODE_SPACES = /\s+/g;

/** A signature as the client sent it, in headers, in a URL or in a form. */
export interface PresentedSignature {
  /** `KEY/20130524/us-east-1/s3/aws4_request` */
  readonly credential: string;
  /** `20130524T000000Z` */
  readonly date: string;
  /** In hex. */
  readonly signature: string;
  /** The error code to use if a field is malformed. */
  readonly fault: S3Code;
  readonly token?: string | undefined;
  /** Default: s3. */
  readonly service?: "s3" | "sts";
}

/** Signs texts with the secret of an access key. */
export interface Signer {
  readonly accessKey: string;
  /** `20130524/us-east-1/s3/aws4_request` */
  readonly scope: string;
  sign(text: string): string;
}

/** A presigned URL is dated in the future. S3 has no error code of its own for that. */
class NotValidYet extends S3Error {
  constructor() {
    super("AccessDenied", "Request is not valid yet");
  }
}

/**
 * Like `verifySignature`, at the signing time (P59). A request may also be dated by the cluster time or by this machine's own
 * clock, because either may be the right one. A link that has expired by the signing time gets no such second chance.
 */
export function verifySignatureNow(
  request: S3Request,
  secrets: Secrets,
  clock: Clock,
  stsBody?: string,
): VerifiedSignature | undefined {
  let firstError: unknown;
  for (const nowMs of [signingTimeMs(clock), clock.wallMs(), systemTimeMs(clock)]) {
    try {
      return verifySignature(request, secrets, nowMs, stsBody);
    } catch (error) {
      if (!isMisdated(error)) throw error;
      firstError ??= error;
    }
  }
  throw firstError; // clients correct their clocks by the time in the error
}

function isMisdated(error: unknown): boolean {
  return error instanceof NotValidYet || (error instanceof S3Error && error.code === "RequestTimeTooSkewed");
}

/**
 * Undefined: the request is anonymous. Every region is accepted, also the empty one, because a cluster has no regions.
 * `stsBody`: the body of a request to STS, whose clients sign its hash without sending that.
 * @throws S3Error if the signature is wrong, malformed or expired
 */
export function verifySignature(
  request: S3Request,
  secrets: Secrets,
  nowMs: number,
  stsBody?: string,
): VerifiedSignature | undefined {
  const { headers, query } = request;
  const isPresigned = query.has("X-Amz-Signature") || query.has("X-Amz-Algorithm");
  if ((isPresigned || query.has("AWSAccessKeyId")) && hasSignatureHeader(headers)) {
    throw new S3Error("InvalidArgument", "A request may be signed in its headers or in its URL, not in both.");
  }
  if (isSignedWithV2(request)) {
    if (stsBody === undefined) return verifySignatureV2(request, secrets, nowMs);
    throw new S3Error("AccessDenied", "STS needs signatures of version 4, because those of version 2 do not cover the body.");
  }
  if (!isPresigned && !hasSignatureHeader(headers)) return undefined;

  const claim = isPresigned ? claimOfQuery(query) : claimOfHeaders(headers);
  if (isPresigned) checkExpiry(claim, query, nowMs);
  else checkSkew(claim.date, timeOf(claim), nowMs);
  const token = headers.get(SESSION_TOKEN) ?? query.get("X-Amz-Security-Token");
  const signer = signerOf({ ...claim, token, service: stsBody === undefined ? "s3" : "sts" }, secrets);
  checkSignedHeaders(request, claim.signedHeaders);
  // Some SDKs name a header as signed, but put it only into the URL. The signature must cover the value that will take effect.
  const lacksHeader = isPresigned && claim.signedHeaders.some((name) => !headers.has(name));
  const effective = lacksHeader ? { ...request, headers: withHeadersOfUrl(request).headers } : request;

  const textOf = (kind: string, lines: readonly string[]) => [kind, claim.date, signer.scope, ...lines].join("\n");
  let usual: Readonly<Record<string, string>> | undefined;
  const bodyHash = stsBody === undefined ? contentSha256(request) : sha256Hex(stsBody);
  const isSigned = (canonical: string): boolean => {
    const text = textOf(ALGORITHM, [sha256Hex(canonical)]);
    usual ??= { StringToSign: text, CanonicalRequest: canonical };
    return isSameSecret(claim.signature, signer.sign(text));
  };
  // Most requests need no encoding and no sorting, so their usual form is tried without computing the others.
  const isPlain = query.size === 0 && /^[\w/.~-]*$/.test(request.path);
  const isRight =
    (isPlain && isSigned(canonicalRequest(request, request.path, "", claim.signedHeaders, SPACES, bodyHash))) ||
    canonicalRequests(effective, claim.signedHeaders, bodyHash).some(isSigned);
  if (!isRight) {
    const missing = claim.signedHeaders.filter((name) => !effective.headers.has(name) && !REMOVED_BY_PROXIES.has(name));
    throw wrongSignature(usual, missing);
  }
  return {
    accessKey: signer.accessKey,
    token,
    algorithm: ALGORITHM,
    authType: isPresigned ? "REST-QUERY-STRING" : "REST-HEADER",
    signedAtMs: timeOf(claim),
    chunkSigner: { first: claim.signature, sign: (kind, ...lines) => signer.sign(textOf(`${ALGORITHM}-${kind}`, lines)) },
  };
}

/** The SHA-256 of the body in hex, or a keyword for how the body is signed. @throws S3Error InvalidRequest */
export function contentSha256({ headers, query }: S3Request): string {
  const said = headers.get("x-amz-content-sha256") ?? query.get("X-Amz-Content-Sha256");
  if (said !== undefined) return said;
  if (!headers.get("authorization")?.startsWith(ALGORITHM)) return "UNSIGNED-PAYLOAD";
  // curl 7 omits the header. Without a body, the hash is known anyway.
  if ((headers.get("content-length") ?? "0") === "0" && !headers.has("transfer-encoding")) return sha256Hex("");
  const advice = "Set it to the SHA-256 of the body in hex, or to UNSIGNED-PAYLOAD.";
  throw new S3Error("InvalidRequest", `The header x-amz-content-sha256 is missing. ${advice}`);
}

/** @throws S3Error InvalidAccessKeyId, ServiceUnavailable, or the claim's own fault */
export function signerOf(
  { credential, date, fault, token, service: wanted = "s3" }: PresentedSignature,
  secrets: Secrets,
): Signer {
  // The access key may have slashes, so the scope is counted from the end.
  const fields = credential.split("/");
  const [day = "", region = "", service, end] = fields.splice(-4);
  const accessKey = fields.join("/");
  if (end !== "aws4_request" || fields.length === 0 || !date.startsWith(`${day}T`)) {
    throw new S3Error(fault, `The credential must be KEY/DATE/REGION/${wanted}/aws4_request, with the date of the request.`);
  }
  if (service !== wanted)
    throw new S3Error(fault, `The request is signed for another service. Set the service to ${wanted} in the client.`);
  const scope = [day, region, service, end].join("/");
  const key = signingKey(secretOf(accessKey, secrets, token), scope);
  return { accessKey, scope, sign: (text) => new Bun.CryptoHasher("sha256", key).update(text).digest("hex") };
}

const SIGNING_KEYS_MAX = 2_000;
/** Caches signing keys by scope, and secret or day key. A client uses the same signing key all day. */
const signingKeys = new BoundedCache<string, Buffer>(SIGNING_KEYS_MAX);

function signingKey(secret: Secret, scope: string): Buffer {
  const [day = "", ...rest] = scope.split("/");
  const source = typeof secret === "string" ? secret : secret.get(day);
  if (source === undefined) {
    const known = "This gateway knows the signing keys of the last seven days, and gets new ones from the SuperNode.";
    throw new S3Error("ServiceUnavailable", `${known} It has no key for ${day}.`);
  }
  const name = `${scope}/${typeof source === "string" ? `secret ${source}` : `day ${Buffer.from(source).toString("latin1")}`}`;
  const known = signingKeys.get(name);
  if (known !== undefined) return known;
  const key = rest.reduce(hmac, typeof source === "string" ? dayKeyOf(source, day) : Buffer.from(source));
  signingKeys.set(name, key);
  return key;
}

function hmac(key: Buffer, text: string): Buffer {
  return createHmac("sha256", key).update(text).digest();
}

export function sha256Hex(text: string): string {
  return Bun.CryptoHasher.hash("sha256", text, "hex");
}

interface RequestClaim extends PresentedSignature {
  /** Names in lower case. */
  readonly signedHeaders: readonly string[];
}

/** The patterns that find the fields of the Authorization header. */
const FIELDS: ReadonlyMap<string, RegExp> = new Map(
  ["Credential", "SignedHeaders", "Signature"].map((name) => [name, new RegExp(`(?:^|[,\\s])${name}=([^,\\s]+)`)]),
);

function claimOfHeaders(headers: ReadonlyMap<string, string>): RequestClaim {
  const [algorithm, fields = ""] = (headers.get("authorization") ?? "").split(/\s(.*)/s);
  if (algorithm !== ALGORITHM) throw new S3Error("InvalidArgument", `The header Authorization must begin with ${ALGORITHM}.`);
  const sent = headers.get("x-amz-date") ?? headers.get("date");
  if (sent === undefined) throw new S3Error("AccessDenied", "A signed request needs the header x-amz-date or Date.");
  const httpDateMs = /^\w{3}, /.test(sent) ? Date.parse(sent) : Number.NaN;
  const date = Number.isNaN(httpDateMs) ? sent : new Date(httpDateMs).toISOString().replace(/[-:]|\.\d+/g, "");
  const field = (name: string) => FIELDS.get(name)?.exec(fields)?.[1];
  return claimOf(field, date, "AuthorizationHeaderMalformed");
}

function claimOfQuery(query: ReadonlyMap<string, string>): RequestClaim {
  const fault = "AuthorizationQueryParametersError";
  if (query.get("X-Amz-Algorithm") !== ALGORITHM) throw new S3Error(fault, `X-Amz-Algorithm must be ${ALGORITHM}.`);
  return claimOf((name) => query.get(`X-Amz-${name}`), query.get("X-Amz-Date") ?? "", fault);
}

function claimOf(field: (name: string) => string | undefined, date: string, fault: S3Code): RequestClaim {
  const [credential, signedHeaders, signature] = ["Credential", "SignedHeaders", "Signature"].map(field);
  if (credential === undefined || signedHeaders === undefined || signature === undefined) {
    throw new S3Error(fault, "Credential, SignedHeaders and Signature are all needed.");
  }
  return { credential, date, signature, fault, signedHeaders: signedHeaders.toLowerCase().split(";") };
}

function checkExpiry(claim: PresentedSignature, query: ReadonlyMap<string, string>, nowMs: number): void {
  const text = query.get("X-Amz-Expires") ?? "";
  const validSec = /^\d{1,9}$/.test(text) ? Number(text) : Number.NaN;
  if (!(validSec <= S3_PRESIGNED_SEC_MAX)) {
    throw new S3Error(claim.fault, `X-Amz-Expires must be a number of seconds, at most ${S3_PRESIGNED_SEC_MAX}.`);
  }
  const fromMs = timeOf(claim);
  if (nowMs < fromMs - S3_SKEW_MS_MAX) throw new NotValidYet();
  if (nowMs <= fromMs + validSec * 1_000) return;
  const Expires = new Date(fromMs + validSec * 1_000).toISOString();
  throw new S3Error("AccessDenied", "Request has expired", { Expires, ServerTime: new Date(nowMs).toISOString() });
}

/** The date that was parsed last. All requests of the same second have the same one. */
let lastParsed = { date: "19700101T000000Z", ms: 0 };

export function timeOf({ date, fault }: Pick<PresentedSignature, "date" | "fault">): number {
  if (date === lastParsed.date) return lastParsed.ms;
  const ms = Date.parse(date.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/, "$1-$2-$3T$4:$5:$6Z"));
  if (!/^\d{8}T\d{6}Z$/.test(date) || Number.isNaN(ms)) throw new S3Error(fault, "The date must look like 20130524T000000Z.");
  lastParsed = { date, ms };
  return ms;
}

/** An unsigned header could be added in transit, and change what the request does. */
function checkSignedHeaders(request: S3Request, signed: readonly string[]): void {
  const unsigned = signed.includes("host") ? [] : ["host"];
  const isSigned = (name: string): boolean => signed.includes(name) || isSignedElsewhere(request, name);
  // A link for SSE-C may sign only the algorithm, so that its signer never sees the key. Its holder adds the key and its MD5.
  const isHoldersKey = (name: string): boolean =>
    CUSTOMER_KEY_HEADERS.includes(name) &&
    request.query.has("X-Amz-Signature") &&
    isSigned(CUSTOMER_ALGORITHM) &&
    valuesInUrl(request, name).length === 0;
  for (const name of request.headers.keys())
    if (name.startsWith("x-amz-") && !isSigned(name) && !isHoldersKey(name)) unsigned.push(name);
  if (unsigned.length === 0) return;
  const HeadersNotSigned = unsigned.join(", ");
  throw new S3Error("AccessDenied", "There were headers present in the request which were not signed", { HeadersNotSigned });
}

/**
 * Whether the signature covers a header's value without naming the header. That is so if the header repeats a parameter of the
 * URL, and for `x-amz-content-sha256`, which is the last line of the canonical request. A header must never replace another value
 * that the signer has put into the URL.
 */
function isSignedElsewhere(request: S3Request, name: string): boolean {
  const inUrl = valuesInUrl(request, name);
  return (inUrl.length > 0 || name === "x-amz-content-sha256") && inUrl.every((value) => value === request.headers.get(name));
}

function valuesInUrl({ query }: S3Request, header: string): string[] {
  return [...query].filter(([parameter]) => parameter.toLowerCase() === header).map(([, value]) => value);
}

/**
 * Hop-by-hop headers that a client may sign and a proxy such as nginx may remove, with the only value that each can have.
 */
const REMOVED_BY_PROXIES: ReadonlyMap<string, string> = new Map([
  ["expect", "100-continue"],
  ["transfer-encoding", "chunked"],
]);

/** The forms of a request that clients sign, the usual one first. All mean the same. */
function* canonicalRequests(
  request: S3Request,
  signedHeaders: readonly string[],
  bodyHash: string,
): Generator<string, undefined> {
  // Most sign the path in its canonical encoding, a few as they send it.
  for (const path of new Set([uriEncoded(uriDecoded(request.path), "/"), request.path])) {
    for (const spaces of [SPACES, UNICODE_SPACES]) {
      for (const query of canonicalQueries(request))
        yield canonicalRequest(request, path, query, signedHeaders, spaces, bodyHash);
    }
  }
}

/** The standard sorts the values of a repeated parameter. Go's clients keep their order, and some others sign only the first. */
function* canonicalQueries({ query, repeated }: S3Request): Generator<string, undefined> {
  type Pair = readonly [name: string, value: string];
  const encode = (pairs: Iterable<Pair>): Pair[] =>
    [...pairs].filter(([name]) => name !== "X-Amz-Signature").map(([name, value]) => [uriEncoded(name), uriEncoded(value)]);
  const compare = (a: string, b: string): number => Number(a > b) - Number(a < b);
  const join = (pairs: readonly Pair[]): string => pairs.map((pair) => pair.join("=")).join("&");
  const all = encode([...query, ...repeated]);
  yield join(all.toSorted((a, b) => compare(a[0], b[0]) || compare(a[1], b[1])));
  if (repeated.length === 0) return;
  for (const pairs of [all, encode(query)]) yield join(pairs.toSorted((a, b) => compare(a[0], b[0])));
}

function canonicalRequest(
  request: S3Request,
  path: string,
  query: string,
  signedHeaders: readonly string[],
  spaces: RegExp,
  bodyHash: string,
): string {
  const headers = signedHeaders.map((name) => {
    const value = request.headers.get(name) ?? REMOVED_BY_PROXIES.get(name) ?? "";
    return `${name}:${/\s/.test(value) ? value.replace(spaces, " ").replace(/^ | $/g, "") : value}`;
  });
  return [request.method, path, query, ...headers, "", signedHeaders.join(";"), bodyHash].join("\n");
}
