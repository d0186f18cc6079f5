/**
 * Removes secrets from the parts of a request that traces and audit entries show. Proxies and applications put credentials into
 * headers and parameters of any name, so a value is shown only if its name is known to be harmless.
 */

import { headerText } from "../../s3-protocol/request.ts";
import { xml } from "../../s3-protocol/xml.ts";
import { type RequestRecord, truncateText, withoutPolicyValues } from "./request-record.ts";

export const REDACTED = "*REDACTED*";

export type Pairs = readonly (readonly [name: string, value: string])[];

/** Headers and parameters, in lower case. A presigned URL has headers in its query, so one list serves both. */
const HARMLESS: ReadonlySet<string> = new Set(
  `accept accept-encoding accept-language accept-ranges allow amz-sdk-invocation-id amz-sdk-request amz-sdk-retry cache-control
  connection content-disposition content-encoding content-language content-length content-md5 content-range content-type date etag
  expect expires forwarded host if-match if-modified-since if-none-match if-range if-unmodified-since last-modified origin pragma
  range retry-after traceparent transfer-encoding user-agent vary via x-amzn-trace-id x-correlation-id x-forwarded-for
  x-forwarded-host x-forwarded-port x-forwarded-proto x-real-ip x-request-id

  x-amz-acl x-amz-algorithm x-amz-api-version x-amz-bucket-object-lock-enabled x-amz-bucket-region
  x-amz-bypass-governance-retention x-amz-content-sha256 x-amz-copy-source x-amz-copy-source-range x-amz-copy-source-version-id
  x-amz-date x-amz-decoded-content-length x-amz-delete-marker x-amz-expiration x-amz-expires x-amz-max-parts
  x-amz-metadata-directive x-amz-mp-parts-count x-amz-object-attributes x-amz-request-id x-amz-sdk-checksum-algorithm
  x-amz-server-side-encryption x-amz-server-side-encryption-aws-kms-key-id x-amz-server-side-encryption-customer-algorithm
  x-amz-copy-source-server-side-encryption-customer-algorithm x-amz-signedheaders x-amz-storage-class x-amz-tagging-count
  x-amz-tagging-directive x-amz-trailer x-amz-user-agent x-amz-version-id x-minio-force-delete x-qdfs-guarantee

  continuation-token delimiter encoding-type events fetch-owner key-marker list-type marker max-buckets max-keys max-parts
  max-uploads metadata part-number-marker partnumber prefix response-cache-control response-expires start-after suffix upload-id-marker uploadid version-id-marker
  versionid x-id

  accesskey action all bucket durationseconds err group isgroup listtype name path policyname status threshold user userorgroup
  users version`.split(/\s+/),
);
const HARMLESS_FAMILY = /^(?:access-control|sec-fetch|response-content|x-amz-(?:checksum|copy-source-if|grant|object-lock))-/;
const URL_NAMES: readonly string[] = ["referer", "location", "x-amz-website-redirect-location"];
/** A client that encodes a presigned URL once too often sends its query as a part of the key, or of another parameter. */
const MISPLACED_QUERY =
  /((?:[?&;]|%3F|%26|%3B)(?:(?:X-Amz-)?Signature|X-Amz-Security-Token|LDAPPassword|WebIdentityToken)(?:=|%3D)).*/is;
const SIGNATURE_V4 = /^AWS4-HMAC-SHA256 Credential=([^,\s]+), ?SignedHeaders=([\w;.-]+), ?Signature=/;
const SCOPE = /\/\d{8}\/[\w-]{0,32}\/\w{1,16}\/aws4_request$/;
/** The messages of these errors may quote the body of the request. */
const QUOTES_BODY = /Malformed|InvalidPolicyDocument|JSON/;
/** A request cannot make its entry large with many headers or parameters. */
const PAIRS_MAX = 64;

/** A text that a client has chosen, such as a key, with a limited length and without the signature of a URL in it. */
export function cleanText(text: string, max?: number): string {
  return truncateText(text.replace(MISPLACED_QUERY, `$1${REDACTED}`), max) ?? "";
}

/** Headers as node:http has them: alternating names and values, in Latin-1. */
export function pairsOf(rawHeaders: readonly string[]): Pairs {
  const pairs: [string, string][] = [];
  for (let at = 0; at + 1 < rawHeaders.length; at += 2) pairs.push([rawHeaders[at] ?? "", headerText(rawHeaders[at + 1] ?? "")]);
  return pairs;
}

/**
 * Cleans headers or parameters. `accessKey`: the one that the request names, if it exists. Any other may be a mistyped secret.
 */
export function cleanPairs(pairs: Pairs, accessKey: string | undefined): Pairs {
  return pairs.slice(0, PAIRS_MAX).map(([name, value]) => {
    // A parameter without "=" is only a name, so a long or odd name can be a token.
    if (!/^[\w.;-]{1,64}$/.test(name) || /[^\W_]{32}/.test(name)) return [REDACTED, ""];
    return [name, value === "" ? "" : cleanValue(name.toLowerCase(), value, accessKey)];
  });
}

function cleanValue(name: string, value: string, accessKey: string | undefined): string {
  if (name === "x-amz-copy-source") return cleanText(value.replace(/\?(?!versionId=[\w.-]*$).*/s, `?${REDACTED}`));
  if (HARMLESS.has(name) || HARMLESS_FAMILY.test(name)) return cleanText(value);
  if (URL_NAMES.includes(name)) return cleanText(value.replace(/[?#].*/s, `?${REDACTED}`).replace(/^([^/]*\/\/)[^/]*@/, "$1"));
  if (name === "awsaccesskeyid" && value === accessKey) return value;
  if (name === "x-amz-credential") return cleanCredential(value, accessKey);
  const [, credential, signed] = (name === "authorization" && SIGNATURE_V4.exec(value)) || [];
  if (credential === undefined || signed === undefined) return REDACTED;
  const shown = `Credential=${cleanCredential(credential, accessKey)}, SignedHeaders=${cleanText(signed)}`;
  return `AWS4-HMAC-SHA256 ${shown}, Signature=${REDACTED}`;
}

function cleanCredential(credential: string, accessKey: string | undefined): string {
  const scope = SCOPE.exec(credential)?.[0] ?? "";
  return accessKey !== undefined && credential === accessKey + scope ? credential : REDACTED + scope;
}

/**
 * The document of an error with only its code and its message. The other elements repeat the request: for SignatureDoesNotMatch,
 * with its signature and all signed headers. Undefined if the body is not such a document.
 */
export function cleanErrorBody({ api, error, status }: RequestRecord, body: unknown): string | undefined {
  if (status < 400 || error === undefined || typeof body !== "string") return undefined;
  const isJson = api === "admin" && body.startsWith('{"Code":');
  const sent: unknown = isJson ? JSON.parse(body).Message : unescapeXml(/<Message>([^<]*)</.exec(body)?.[1]);
  if (typeof sent !== "string") return undefined;
  const fields = { Code: error, Message: QUOTES_BODY.test(error) ? REDACTED : cleanText(withoutPolicyValues(sent)) };
  return isJson ? JSON.stringify(fields) : xml("Error", fields);
}

const ENTITIES: Readonly<Record<string, string>> = { lt: "<", gt: ">", amp: "&", quot: '"', apos: "'" };

function unescapeXml(text: string | undefined): string | undefined {
  return text?.replace(/&(?:(lt|gt|amp|quot|apos)|#(\d{1,3}));/g, (_, name, code) => ENTITIES[name] ?? String.fromCharCode(code));
}
