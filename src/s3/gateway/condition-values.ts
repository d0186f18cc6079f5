/** What the condition keys of policies are for a request. buckets/policy/conditions.ts lists the keys. */
import { EXISTING_TAG, HEADER_KEYS, type OTHER_KEYS, REQUEST_TAG } from "../../buckets/policy/conditions.ts";
import type { FileVersion } from "../../client/types.ts";
import { LOCK } from "../../cluster/locks.ts";
import { TAGGING, tagsIn, tagsOf } from "../attributes.ts";
import type { XmlNode } from "../parse-xml.ts";
import type { S3Request } from "../request.ts";
import { parseTime } from "../values.ts";
import { cannedAclIn } from "./canned-acl.ts";
import type { Signer } from "./sessions.ts";
import type { Origin } from "./source.ts";
import { copySource, nameOf, type Target } from "./target.ts";

/** How a request arrived. */
export interface Arrival extends Origin {
  /** The headers of HTTP. In a form, those of the request are its fields instead. */
  readonly httpHeaders: S3Request["headers"];
}

export interface Circumstances extends Arrival {
  readonly request: S3Request;
  /** Its name in Amazon's model. */
  readonly operation: string;
  /** Undefined: the request is not signed. */
  readonly signer: Signer | undefined;
  readonly nowMs: number;
  /** The body of a request that sets tags, a lock or an ACL. */
  readonly document: XmlNode | undefined;
}

type Reader = (circumstances: Circumstances, target: Target) => string | readonly string[] | undefined;

/** These add to an upload, whose object was described and judged when it began. */
const CONTINUING = ["UploadPart", "UploadPartCopy", "CompleteMultipartUpload"];
const CREATING = ["PutObject", "CopyObject", "CompleteMultipartUpload"];
const DESCRIBING = /^s3:(?:x-amz-(?!copy-source|content-sha256)|object-lock-|requestobjecttag)/;

const header =
  (name: string): Reader =>
  ({ request }) =>
    request.headers.get(name);
const parameter =
  (name: string): Reader =>
  ({ request }) =>
    request.query.get(name);
const lock =
  (name: string, element: string): Reader =>
  ({ request, document }) =>
    document?.textOf(element) ?? request.headers.get(name);

const READERS: Readonly<Record<(typeof OTHER_KEYS)[number], Reader>> = {
  "aws:currenttime": ({ nowMs }) => new Date(nowMs).toISOString(),
  "aws:epochtime": ({ nowMs }) => String(Math.floor(nowMs / 1_000)),
  "aws:principaltype": ({ signer }) => (signer === undefined ? "Anonymous" : signer.session ? "AssumedRole" : "User"),
  "aws:referer": ({ httpHeaders }) => httpHeaders.get("referer"),
  "aws:securetransport": ({ isSecure }) => String(isSecure),
  "aws:sourceip": ({ address }) => address,
  "aws:useragent": ({ httpHeaders }) => httpHeaders.get("user-agent"),
  "aws:userid": ({ signer }) => signer?.key.name,
  "aws:username": ({ signer }) => signer?.key.name,
  "s3:authtype": ({ signer }) => signer?.authType,
  "s3:delimiter": parameter("delimiter"),
  "s3:if-match": header("if-match"),
  "s3:if-none-match": header("if-none-match"),
  "s3:max-keys": parameter("max-keys"),
  "s3:object-lock-legal-hold": lock(LOCK.HOLD, "Status"),
  "s3:object-lock-mode": lock(LOCK.MODE, "Mode"),
  // A request can write a time in more ways than a policy.
  "s3:object-lock-retain-until-date": ({ request, document }) => {
    const text = document?.textOf("RetainUntilDate") ?? request.headers.get(LOCK.UNTIL);
    return text ? new Date(parseTime(LOCK.UNTIL, text)).toISOString() : undefined;
  },
  "s3:objectcreationoperation": ({ operation }) => String(CREATING.includes(operation)),
  // A listing without a prefix shows what one with an empty prefix shows.
  "s3:prefix": ({ request, operation }) => request.query.get("prefix") ?? (operation.startsWith("List") ? "" : undefined),
  "s3:requestobjecttagkeys": (circumstances) => [...requestTags(circumstances).keys()],
  "s3:signatureversion": ({ signer }) => signer?.algorithm,
  "s3:versionid": (_, { versionId }) => versionId,
  "s3:x-amz-content-sha256": header("x-amz-content-sha256"),
};
const READER_OF: ReadonlyMap<string, Reader> = new Map([
  ...HEADER_KEYS.map((key) => [key, header(key.slice("s3:".length))] as const),
  ...Object.entries(READERS),
  // Each of these can be said in several ways, and a Deny must meet them all.
  [
    "s3:x-amz-acl",
    ({ request, document }) => (document?.first("AccessControlList") ? cannedAclIn(document) : request.headers.get("x-amz-acl")),
  ],
  ["s3:x-amz-storage-class", ({ request }) => request.headers.get("x-amz-storage-class")?.toUpperCase()],
  ["s3:x-amz-metadata-directive", ({ request }) => request.headers.get("x-amz-metadata-directive")?.trim().toUpperCase()],
  [
    "s3:x-amz-copy-source",
    ({ request }) => (request.headers.has("x-amz-copy-source") ? nameOf(copySource({ request })).slice(1) : undefined),
  ],
]);

/** See Question.valuesOf. `version`: the stored one, if a policy needs its tags. */
export function conditionValues(
  key: string,
  circumstances: Circumstances,
  target: Target,
  version: FileVersion | undefined,
): readonly string[] | undefined {
  if (CONTINUING.includes(circumstances.operation) && DESCRIBING.test(key)) return undefined;
  const read = READER_OF.get(key);
  const value =
    read !== undefined
      ? read(circumstances, target)
      : key.startsWith(EXISTING_TAG)
        ? tagsOf(version?.headers[TAGGING] ?? "").get(key.slice(EXISTING_TAG.length))
        : requestTags(circumstances).get(key.slice(REQUEST_TAG.length));
  return typeof value === "string" ? [value] : (value ?? []);
}

function requestTags({ request, document }: Circumstances): ReadonlyMap<string, string> {
  return document === undefined ? tagsOf(request.headers.get(TAGGING) ?? "") : new Map(tagsIn(document.first("TagSet")));
}
