/**
 * Checks signatures of version 2 in headers, presigned URLs and forms. git-annex makes them by default, and so do boto3 and the
 * AWS command line for URLs. They cover the method, the date, the path, some headers, and of the query only the *subresources*.
 */
import { createHmac } from "node:crypto";
import { isSameSecret } from "../../core/base/same-secret.ts";
import { uriEncoded } from "../../core/base/uri.ts";
import { hasSignatureHeader, isHeaderInUrl, type S3Request, uriDecoded } from "./request.ts";
import { S3Error } from "./s3-error.ts";
import {
  checkSkew,
  SESSION_TOKEN,
  type Secret,
  type Secrets,
  secretOf,
  type VerifiedSignature,
  wrongSignature,
} from "./secrets.ts";

const OF_S3CMD = `acl cors delete lifecycle location logging notification partNumber policy requestPayment restore torrent
  uploadId uploads versionId versioning versions website`;
const OF_BOTO = `${OF_S3CMD} accelerate analytics inventory metrics object-lock replication select select-type tagging
  response-cache-control response-content-disposition response-content-encoding response-content-language
  response-content-type response-expires`;
const OF_ALL = `${OF_BOTO} attributes encryption legal-hold ownershipControls policyStatus publicAccessBlock retention`;

/** The parameters that select an operation, a version or a part, or change the headers of an answer. */
export const SUBRESOURCES: ReadonlySet<string> = new Set(OF_ALL.split(/\s+/));
/** A client signs only the subresources that it knows. */
const KNOWN_TO_CLIENTS = [SUBRESOURCES, ...[OF_BOTO, OF_S3CMD].map((names) => new Set(names.split(/\s+/)))];
/** The headers that are signed. They may also be in the query. */
const HEADER = /^(?:x-amz-.+|content-md5|content-type)$/i;
/** SDKs name the operation in `x-id`. */
const OWN = ["AWSAccessKeyId", "Expires", "Signature", "x-id"];

/** A signature as the client sent it. */
interface PresentedSignatureV2 {
  readonly accessKey: string;
  /** In base64. */
  readonly signature: string;
  readonly authType: VerifiedSignature["authType"];
  /** What the client may have signed as the date, the usual one first. */
  readonly dates: readonly string[];
}

export function isSignedWithV2({ headers, query }: S3Request): boolean {
  return hasSignatureHeader(headers) ? /^AWS /.test(headers.get("authorization") ?? "") : query.has("AWSAccessKeyId");
}

/** @throws S3Error if the signature is wrong, malformed or expired, or leaves out a parameter that it must cover */
export function verifySignatureV2(request: S3Request, secrets: Secrets, nowMs: number): VerifiedSignature {
  const headers = signedHeadersOf(request);
  const { accessKey, signature, authType, dates } = hasSignatureHeader(request.headers)
    ? claimOfHeaders(request.headers, nowMs)
    : claimOfQuery(request.query, nowMs);
  const token = headers.get(SESSION_TOKEN);
  const secret = secretOf(accessKey, secrets, token);
  const amzNames = [...headers.keys()].filter((name) => name.startsWith("x-amz-")).sort();
  const amzLines = amzNames.map((name) => `${name}:${headers.get(name)}`);
  // Some clients sort whole lines, which puts x-amz-copy-source-range before x-amz-copy-source.
  const orders = [amzLines, amzLines.toSorted()];
  const first = [request.method, headers.get("content-md5") ?? "", headers.get("content-type") ?? ""];
  const heads = new Set(dates.flatMap((date) => orders.map((lines) => [...first, date, ...lines].join("\n"))));
  let usual: string | undefined;
  for (const known of KNOWN_TO_CLIENTS) {
    const texts = resourcesOf(request, known).flatMap((resource) => [...heads].map((head) => `${head}\n${resource}`));
    usual ??= texts[0];
    if (!texts.some((text) => isSameSecret(signature, signV2(secret, text)))) continue;
    requireCovered(request, known, authType);
    return { accessKey, token, algorithm: "AWS", authType };
  }
  throw wrongSignature({ StringToSign: usual ?? "" });
}

/** Returns the signature in base64. @throws S3Error AccessDenied: the gateway does not know the secret itself */
export function signV2(secret: Secret, text: string): string {
  if (typeof secret === "string") return createHmac("sha1", secret).update(text).digest("base64");
  const client = "Tell the client to use them (aws configure set default.s3.signature_version s3v4)";
  const key = "give it a key that allows version 2 (qdfs key create --signature-v2)";
  throw new S3Error("AccessDenied", `This access key needs signatures of version 4. ${client}, or ${key}.`);
}

function claimOfHeaders(headers: S3Request["headers"], nowMs: number): PresentedSignatureV2 {
  const [, accessKey, signature] = /^AWS +(\S+):([^\s:]+)$/.exec(headers.get("authorization") ?? "") ?? [];
  if (accessKey === undefined || signature === undefined)
    throw new S3Error("InvalidArgument", "For signature version 2, the header Authorization must be AWS KEY:SIGNATURE.");
  const date = headers.get("date") ?? "";
  const sent = headers.get("x-amz-date") ?? date;
  const text = sent.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/, "$1-$2-$3T$4:$5:$6Z");
  // Without a zone, the time would depend on where the gateway runs.
  const sentMs = /(?:GMT|UTC?|Z|[+-]\d\d:?\d\d)$/.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(sentMs))
    throw new S3Error(
      "AccessDenied",
      "A signed request needs the header x-amz-date or Date, as in Fri, 24 May 2013 00:00:00 GMT.",
    );
  checkSkew(sent, sentMs, nowMs);
  // With x-amz-date, the Date header should be signed as empty, but boto3 signs its value anyway.
  return { accessKey, signature, authType: "REST-HEADER", dates: headers.has("x-amz-date") ? ["", date] : [date] };
}

function claimOfQuery(query: S3Request["query"], nowMs: number): PresentedSignatureV2 {
  const expires = query.get("Expires") ?? "";
  if (!/^\d{1,11}$/.test(expires)) throw new S3Error("AccessDenied", "Expires must be a Unix time in seconds.");
  if (nowMs > Number(expires) * 1_000) throw new S3Error("AccessDenied", "Request has expired");
  // Base64 has no spaces, so a space is a "+" that the client did not encode.
  const signature = (query.get("Signature") ?? "").replaceAll(" ", "+");
  return { accessKey: query.get("AWSAccessKeyId") ?? "", signature, authType: "REST-QUERY-STRING", dates: [expires] };
}

/** The signed headers, from both headers and query. Of several values, the effective one is used (see withHeadersOfUrl). */
function signedHeadersOf({ headers, query }: S3Request): ReadonlyMap<string, string> {
  const all = [...[...query].reverse(), ...headers].filter(([name]) => HEADER.test(name));
  return new Map(all.map(([name, value]) => [name.toLowerCase(), value.trim()]));
}

/** The forms in which clients sign the path and the subresources, the usual one first. All mean the same. */
function resourcesOf({ path, bucket, key, query }: S3Request, known: ReadonlySet<string>): readonly string[] {
  const names = [...query.keys()].filter((name) => known.has(name)).sort();
  const pairs = names.map((name) => (query.get(name) === "" ? name : `${name}=${query.get(name)}`));
  const isBucketInHost = bucket !== "" && uriDecoded(path) === `/${key}`;
  const sent = isBucketInHost ? `/${bucket}${path}` : path;
  // A proxy may have changed the encoding of a key. boto3 signs a slash behind a bucket, and does not send it.
  const others = key === "" ? [`/${bucket}`, `/${bucket}/`] : [`/${bucket}/${key}`];
  const paths = new Set([sent, ...others.map((other) => uriEncoded(other, "/"))]);
  return [...paths].map((one) => (pairs.length === 0 ? one : `${one}?${pairs.join("&")}`));
}

/**
 * Rejects unsigned query parameters, which anybody who has the request could add. A write must be signed in full. A presigned URL
 * is meant to be shared, so it may have only meaningless extras, like the `?v=2` of a web page. A read that is signed in its
 * headers may have any parameters, because no client signs the prefix of a listing.
 */
function requireCovered(
  { method, key, query }: S3Request,
  covered: ReadonlySet<string>,
  authType: VerifiedSignature["authType"],
): void {
  const isRead = method === "GET" || method === "HEAD";
  if (isRead && authType === "REST-HEADER") return;
  const isExtra = (name: string): boolean => isRead && key !== "" && !SUBRESOURCES.has(name) && !isHeaderInUrl(name);
  const unsigned = [...query.keys()].filter(
    (name) => !covered.has(name) && !HEADER.test(name) && !OWN.includes(name) && !isExtra(name),
  );
  if (unsigned.length === 0) return;
  const ParametersNotSigned = unsigned.join(", ");
  const message = `This signature of version 2 does not cover ${ParametersNotSigned} in the query. Sign with version 4.`;
  throw new S3Error("AccessDenied", message, { ParametersNotSigned });
}
