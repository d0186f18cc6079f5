/**
 * Decides what happens to the headers and parameters that an operation does not support (operations.ts). Real clients send more
 * than Amazon's API model defines, so such input is ignored where that is safe. It is refused if the gateway would otherwise do
 * something that the client does not want, and report success: an append would replace the object.
 */

import { OWNER } from "./attributes.ts";
import { GRANT_HEADERS } from "./canned-acl.ts";
import { isChecksumOfNothing } from "./checksums.ts";
import { CUSTOMER_KEY_HEADERS, SOURCE_KEY_HEADERS } from "./customer-key.ts";
import type { S3Request } from "./request.ts";
import { refused, S3Error } from "./s3-error.ts";

/** The query parameters and headers that an operation supports. */
export interface SupportedOptions {
  readonly query: ReadonlySet<string>;
  /** Names in lower case. */
  readonly headers: ReadonlySet<string>;
}

/** Headers accepted for every operation. They verify the request, its body, and the expected bucket owner. */
export const COMMON_HEADERS: readonly string[] = [
  "content-length",
  "content-md5",
  "x-amz-algorithm",
  "x-amz-content-sha256",
  "x-amz-credential",
  "x-amz-date",
  "x-amz-decoded-content-length",
  "x-amz-expected-bucket-owner",
  "x-amz-sdk-checksum-algorithm",
  "x-amz-security-token",
  "x-amz-signature",
  "x-amz-source-expected-bucket-owner",
  "x-amz-trailer",
];

/** Headers that an operation may ignore, grouped by the reason why that is safe. A trailing `*` is a wildcard. */
export const HARMLESS_HEADERS: Readonly<Record<string, readonly string[]>> = {
  "it describes the client or its way here": ["x-amz-user-agent", "x-amz-api-version", "x-amz-cf-id", "x-amz-bucket-region"],
  "a key that may change a policy is never locked out by one": ["x-amz-confirm-remove-self-bucket-access"],
  "it has a meaning only in a presigned URL, but some signers also send it as a header": ["x-amz-expires", "x-amz-signedheaders"],
  "nobody pays for requests": ["x-amz-request-payer"],
  "it offers something that the answer need not use": ["x-amz-te", "x-amz-checksum-mode", "x-amz-object-attributes"],
  "no object is being restored from an archive, so none has that attribute": ["x-amz-optional-object-attributes"],
  "no object has annotations": ["x-amz-object-annotation-directive"],
  "it concerns transitions, which are refused": ["x-amz-transition-default-minimum-object-size"],
  "it saves calls to a key service, and qdfs makes none": ["x-amz-server-side-encryption-bucket-key-enabled"],
  "the operation neither reads nor writes content with that key": [...CUSTOMER_KEY_HEADERS, ...SOURCE_KEY_HEADERS],
  "no test notification is sent anyway": ["x-amz-skip-destination-validation"],
  "object lock can be turned on without a token": ["x-amz-bucket-object-lock-token"],
  "it permits something that the operation does not need": ["x-amz-bypass-governance-retention"],
  "it describes a new object, and clients repeat it in requests that make none, where S3 passes over it, too": [
    "x-amz-meta-*",
    "x-amz-acl",
    ...GRANT_HEADERS,
    "x-amz-tagging",
    "x-amz-storage-class",
    "x-amz-metadata-directive",
    "x-amz-tagging-directive",
    "x-amz-checksum-algorithm",
    "x-amz-checksum-type",
  ],
  "MinIO's clients send it to create a bucket over the remains of another, and a bucket that exists is still refused": [
    "x-minio-force-create",
  ],
  "it is from an answer, which clients send back when they copy an object": [
    "x-amz-expiration",
    "x-amz-id-2",
    "x-amz-missing-meta",
    "x-amz-mp-parts-count",
    "x-amz-request-id",
    "x-amz-tagging-count",
    "x-amz-version-id",
    "x-minio-deployment-id",
  ],
};

const PASSING = new Set([...COMMON_HEADERS, ...Object.values(HARMLESS_HEADERS).flat()]);
/** The headers that can change what a request does: those of S3 and MinIO, and HTTP's conditions and ranges for writes. */
const INSTRUCTION = /^(?:x-amz-.*|x-minio-.*|if-match|if-none-match|if-unmodified-since|content-range|range)$/;
/** The value of these headers is a name or an ETag, so "off" turns nothing off. */
const NOT_A_SWITCH = /(?:^|-)if-|-source$|range$|-key-id$/;
/** Query parameters that are always accepted: those of signatures, and `x-` names, which S3 ignores (SDKs send `x-id`). */
const OWN_PARAMETER = /^(?:x-.*|AWSAccessKeyId|Expires|Signature)$/i;
const OWNER_HEADERS = ["x-amz-expected-bucket-owner", "x-amz-source-expected-bucket-owner"];

/**
 * Clients send these with an empty value when their caller has set none. An empty condition, copy source, `uploadId`, or
 * `versionId` of a write is probably a caller's mistake, and without it the request would overwrite or delete something else.
 */
const HEADERS_ABSENT_IF_EMPTY = [...OWNER_HEADERS, ...GRANT_HEADERS, "x-amz-checksum-algorithm", "x-amz-sdk-checksum-algorithm"];
/** With an empty value, these ask for nothing. Clients repeat them in requests that do not support them. */
const HEADERS_OFF_IF_EMPTY = ["x-amz-copy-source-range", "x-amz-server-side-encryption", "x-amz-website-redirect-location"];
const READ_PARAMETER_ABSENT_IF_EMPTY =
  /^(?:versionId|partNumber|encoding-type|bucket-region|max-(?:keys|uploads|parts|buckets))$/;

export interface InputRules extends SupportedOptions {
  /** The operation changes neither an object nor a setting, so it ignores headers that are meant for other operations. */
  readonly changesNoObject: boolean;
  /** For such an operation, the headers that Amazon's model defines for it and qdfs does not implement. */
  readonly unimplemented?: readonly string[];
}

/** The names of all of S3's query parameters. */
export interface ParameterNames {
  /** The parameters that select an operation, in lower case. */
  readonly selectors: ReadonlySet<string>;
  /** All other parameters, as `looseSpelling` returns them. */
  readonly others: ReadonlySet<string>;
}

/** Makes `versionId`, `version-id` and `version_id` equal. */
export function looseSpelling(name: string): string {
  return name.toLowerCase().replace(/[-_]/g, "");
}

/** An ignored input is removed from the request, so that neither a policy nor a handler can act on it. */
type Verdict = "keep" | "ignore" | "refuse";

function judgeHeader(name: string, value: string, rules: InputRules): Verdict {
  if (value === "" && HEADERS_ABSENT_IF_EMPTY.includes(name)) return "ignore";
  if (value === "" && name === "if-match" && rules.changesNoObject) return "ignore";
  if (rules.headers.has(name) || PASSING.has(name) || name.startsWith("x-amz-meta-") || !INSTRUCTION.test(name)) return "keep";
  if (isTurnedOff(name, value) || isChecksumOfNothing(name, value)) return "ignore";
  // HTTP defines Range only for reads (RFC 9110, 14.2). A partial write would have Content-Range.
  if (name === "range") return "ignore";
  if (name.startsWith("x-amz-copy-source-if-") && !rules.headers.has("x-amz-copy-source")) return "ignore";
  // `x-minio-extract` asks for a file in a ZIP archive, so the client would mistake the answer for that file.
  if (name === "x-minio-extract" || rules.unimplemented?.includes(name)) return "refuse";
  return rules.changesNoObject ? "ignore" : "refuse";
}

function isTurnedOff(name: string, value: string): boolean {
  if (value === "" && HEADERS_OFF_IF_EMPTY.includes(name)) return true;
  if (name.startsWith("x-minio-")) return /^(?:false|off|)$/i.test(value);
  return /^(?:false|off)$/i.test(value) && !NOT_A_SWITCH.test(name);
}

/** Reads ignore unknown parameters, which web pages add for cache busting. */
function judgeReadParameter(name: string, value: string, key: string, rules: InputRules, known: ParameterNames): Verdict {
  if (value === "" && READ_PARAMETER_ABSENT_IF_EMPTY.test(name)) return "ignore";
  if (rules.query.has(name) || OWN_PARAMETER.test(name)) return "keep";
  const lowerCase = name.toLowerCase();
  if (known.selectors.has(lowerCase) || [...rules.query].some((own) => own.toLowerCase() === lowerCase)) return "refuse";
  // On a bucket, an unknown parameter without a value probably selects an operation that is newer than the operations table.
  return key === "" && value === "" && !known.others.has(looseSpelling(name)) ? "refuse" : "keep";
}

function judgeWriteParameter(name: string, value: string, rules: InputRules, known: ParameterNames): Verdict {
  if (rules.query.has(name) || OWN_PARAMETER.test(name)) return "keep";
  if (name.startsWith("response-")) return "ignore";
  const spelling = looseSpelling(name);
  const isSelector = [...known.selectors].some((selector) => looseSpelling(selector) === spelling);
  // A presigned URL can carry a condition or a range as a parameter.
  const isMeaningful = isSelector || known.others.has(spelling) || INSTRUCTION.test(name.toLowerCase());
  return value === "" || isMeaningful ? "refuse" : "ignore";
}

/** Returns the inputs that are kept. The map is copied only if one is ignored. @throws S3Error NotImplemented */
function applyVerdicts(
  inputs: ReadonlyMap<string, string>,
  label: string,
  judge: (name: string, value: string) => Verdict,
): ReadonlyMap<string, string> {
  let kept: Map<string, string> | undefined;
  for (const [name, value] of inputs) {
    const verdict = judge(name, value);
    if (verdict === "keep") continue;
    if (verdict === "refuse") throw refused(`${label}${name} in this request`);
    kept ??= new Map(inputs);
    kept.delete(name);
  }
  return kept ?? inputs;
}

/**
 * Returns the request without the input that is ignored.
 * @throws S3Error NotImplemented, InvalidArgument; AccessDenied: the client expects another owner
 */
export function withoutUnsupportedInput(request: S3Request, rules: InputRules, known: ParameterNames): S3Request {
  const { method, key, repeated } = request;
  const isRead = method === "GET" || method === "HEAD";
  const headers = applyVerdicts(request.headers, "", (name, value) => judgeHeader(name, value, rules));
  const query = applyVerdicts(request.query, "the parameter ", (name, value) =>
    isRead ? judgeReadParameter(name, value, key, rules, known) : judgeWriteParameter(name, value, rules, known),
  );
  const differing = isRead ? undefined : repeated.find(([name, value]) => rules.query.has(name) && query.get(name) !== value);
  if (differing !== undefined) throw new S3Error("InvalidArgument", `The parameter ${differing[0]} has several values.`);
  for (const name of OWNER_HEADERS) {
    if ((headers.get(name) ?? OWNER.ID) !== OWNER.ID)
      throw new S3Error("AccessDenied", `The owner of every bucket is ${OWNER.ID}, but ${name} names another.`);
  }
  return headers === request.headers && query === request.query ? request : { ...request, headers, query };
}
