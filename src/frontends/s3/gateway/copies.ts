/** Copies objects within the cluster. Their bytes are not moved, unless the copy gains or loses a client's key (SSE-C). */

import type { FoundFile } from "../../../client/files/get.ts";
import type { ObjectAttributes } from "../../../client/objects.ts";
import type { FileVersion, PutResult } from "../../../client/types.ts";
import { withoutLock } from "../../../core/cluster/retention/locks.ts";
import { ObjectWrite, WRITE_RULES } from "../../buckets/object-writes.ts";
import { type Condition, ifUnchanged } from "../../buckets/unchanged.ts";
import { idOf, NULL } from "../../buckets/versions.ts";
import {
  attributesIn,
  CHECKSUM_TYPE,
  checksumElements,
  checksumHeaders,
  EARLIER_ORIGINS,
  etagOf,
  IMPORTED,
  MADE_BY,
  modifiedBefore,
  PARTS,
  PUBLIC_ACL,
  REDIRECT,
  STORAGE_CLASS,
  TAGGING,
  UPLOAD,
} from "../../s3-protocol/attributes.ts";
import {
  type Algorithm,
  CHECKSUM_ALGORITHMS,
  checksumStream,
  checksumsOfNothing,
  DEFAULT_ALGORITHM,
  headerOf,
  parseAlgorithm,
} from "../../s3-protocol/checksums.ts";
import { CUSTOMER_KEY, SOURCE_KEY } from "../../s3-protocol/customer-key.ts";
import { envelopeOf, type KeyEnvelope, type ObjectKey } from "../../s3-protocol/customer-key-content.ts";
import { KMS_LABEL } from "../../s3-protocol/kms-label.ts";
import { withinLimit } from "../../s3-protocol/part-checksums.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { copySource, header, nameOf, type Target } from "../../s3-protocol/target.ts";
import { oneOf } from "../../s3-protocol/values.ts";
import { xml } from "../../s3-protocol/xml.ts";
import { sourceOf } from "../notifications/event-sources.ts";
import { aclHeaders } from "./acl.ts";
import type { Call, S3Response } from "./call.ts";
import { checkConditions, conditionally, untilVersionStays } from "./conditions.ts";
import { decrypted, newObjectKey, requireKeyOf, storedForm } from "./customer-keys.ts";
import { ENCRYPTION } from "./encryption.ts";
import { expirationHeaders } from "./expiration.ts";
import { hashedContent } from "./hashed-content.ts";
import { lockOf } from "./locks.ts";
import { doneHeaders } from "./objects.ts";
import { ANY_MD5, checkAttributeSizes } from "./size-limits.ts";
import { openVersion } from "./versions.ts";

interface Source {
  /** As it was before any encryption with a client's key. */
  readonly found: FoundFile;
  readonly headers: Readonly<Record<string, string>>;
  /** Both are undefined unless the source is encrypted with a client's key. */
  readonly key: ObjectKey | undefined;
  readonly envelope: KeyEnvelope | undefined;
}

/**
 * The version to copy, and headers that name it. If a request for a part has only the upload's key, that key must also open an
 * encrypted source, as in MinIO.
 * @throws S3Error as requiredVersion and requireKeyOf; PreconditionFailed, InvalidRequest
 */
export async function sourceVersion(call: Call, source: Target, into: "object" | "part"): Promise<Source> {
  const opening = call.views.reading(source, call.signer, () => openVersion(call, source));
  const stored = await opening.catch((error: unknown) => {
    if (!(error instanceof S3Error) || error.code !== "MethodNotAllowed") throw error;
    throw new S3Error("InvalidRequest", "The source of a copy may not be a delete marker.");
  });
  const envelope = envelopeOf(stored.version);
  const sharesKey = into === "part" && envelope !== undefined && call.sourceKey === undefined;
  const key = requireKeyOf(call, stored.version, sharesKey ? "customerKey" : "sourceKey");
  const found = decrypted(stored, key);
  const opened = { found, key, envelope };
  checkConditions(call, found.version, "x-amz-copy-source-");
  if (source.atMs !== undefined) return { ...opened, headers: {} };
  const id = idOf(await call.buckets.versioned(source.bucket), found.version);
  return { ...opened, headers: id === NULL && source.versionId === undefined ? {} : { "x-amz-copy-source-version-id": id } };
}

export async function copyObject(call: Call): Promise<S3Response> {
  return await untilVersionStays(call, () => copyOnce(call));
}

async function copyOnce(call: Call): Promise<S3Response> {
  const { request } = call;
  const write = await ObjectWrite.begin(call, WRITE_RULES.s3, nameOf(request));
  const { settings } = write;
  const source = copySource(call);
  const [from, to] = [nameOf(source), nameOf(request)];
  const opened = await sourceVersion(call, source, "object");
  const { found, headers: ofSource } = opened;
  const { version } = found;
  const isRewritten = (opened.key === undefined) !== (call.customerKey === undefined);
  const replaces = (name: string) => oneOf(name, header(call, name), ["COPY", "REPLACE"]) === "REPLACE";
  const [newAttributes, newTags] = [replaces("x-amz-metadata-directive"), replaces("x-amz-tagging-directive")];
  // Copying an earlier version to the object itself restores it.
  const isSame = from === to && source.versionId === undefined && source.atMs === undefined;
  const changesMore = [
    STORAGE_CLASS,
    REDIRECT,
    ENCRYPTION,
    CUSTOMER_KEY,
    SOURCE_KEY,
    "x-amz-acl",
    "x-amz-checksum-algorithm",
  ].some((name) => header(call, name) !== undefined);
  if (isSame && !newAttributes && !newTags && !changesMore)
    throw new S3Error("InvalidRequest", "A copy of an object to itself must change its metadata or tags.", {
      Reason: "a copy of an object to itself must change its metadata or tags",
    });
  const attributes = attributesIn(call);
  const tagging = newTags ? attributes.headers?.[TAGGING] : version.headers[TAGGING];
  // As in S3, the storage class and the redirect are always those of the request.
  const comesFromRequest = ([name]: readonly [string, string]) => newAttributes || name === STORAGE_CLASS || name === REDIRECT;
  const others = Object.fromEntries(
    [
      ...Object.entries(withoutLock(version.headers)).filter((entry) => !comesFromRequest(entry) && !isOfContent(entry[0])),
      ...Object.entries(attributes.headers ?? {}).filter(comesFromRequest),
      ...Object.entries(isRewritten ? placeholdersFor(checksumAlgorithmOf(call, version)) : await contentHeaders(call, found)),
    ].filter(([name]) => ![TAGGING, PUBLIC_ACL, UPLOAD, EARLIER_ORIGINS, IMPORTED, ...Object.values(KMS_LABEL)].includes(name)),
  );
  if (!isRewritten) found.dropContent(); // the cluster copies it, and this request has reserved no memory for large inline content
  const { contentType, metadata, modifiedAtMs } = newAttributes
    ? attributes
    : { ...version, modifiedAtMs: modifiedBefore(version) };
  const tags = tagging !== undefined && { [TAGGING]: tagging };
  if (!newTags) await call.authorizer.requireInheritedTags(source, tagging ?? "");
  const headers = {
    ...others,
    ...tags,
    ...call.kmsLabel,
    [MADE_BY]: "Copy",
    ...lockOf(call, settings),
    ...(await aclHeaders(call, settings)),
  };
  checkAttributeSizes({ metadata: newAttributes ? metadata : {}, headers: withinLimit(headers) });
  if (!isSame) await write.requireRoom(version.sizeBytes);
  // Clients copy an object to itself to change its metadata. This must not undo a concurrent write.
  const wanted = { contentType, metadata, modifiedAtMs, headers: withinLimit(headers) };
  const { done, written } = await conditionally(call, to, (condition = isSame ? ifUnchanged(version) : undefined) =>
    (isRewritten ? rewrite : share)(call, opened, wanted, condition),
  );
  call.sources?.add(done.random, sourceOf(call));
  await write.confirm(done);
  // The ETag of a file that was not written through S3 contains the version.
  const etag = etagOf({ ...version, headers: written, version: done.version });
  const result = {
    LastModified: new Date(call.runtime.clock.wallMs()).toISOString(),
    ETag: `"${etag}"`,
    ...checksumElements(checksumHeaders(written)),
  };
  const expiration = await expirationHeaders(call, { sizeBytes: version.sizeBytes, headers });
  return {
    // MinIO's library for JavaScript reads the ETag from the header.
    headers: { etag: result.ETag, ...ofSource, ...call.kmsLabel, ...expiration, ...doneHeaders(settings.versioned, done) },
    body: xml("CopyObjectResult", result),
  };
}

type Wanted = ObjectAttributes & Pick<FileVersion, "headers">;

interface Copied {
  readonly done: PutResult;
  /** The headers of the copy, with its real checksums. */
  readonly written: FileVersion["headers"];
}

/** Makes a copy that shares the stored bytes of its source. If they are encrypted, only the object's key is wrapped anew. */
async function share(call: Call, { found, key, envelope }: Source, wanted: Wanted, condition?: Condition): Promise<Copied> {
  const { client, request, customerKey, by } = call;
  const rewrapped = customerKey && key?.wrappedBy(customerKey);
  const written = rewrapped ? { ...wanted.headers, etag: rewrapped.keyedEtag(etagOf(found.version)) } : wanted.headers;
  const attributes = { ...wanted, headers: rewrapped && envelope ? rewrapped.withEnvelope(written, envelope.segments) : written };
  const done = await client.copy(found.path, nameOf(request), { ...condition, by, version: found.version.version, attributes });
  return { done, written };
}

/** Stores the content again, as a put of it would. */
async function rewrite(call: Call, { found }: Source, wanted: Wanted, condition?: Condition): Promise<Copied> {
  const { client, request, by } = call;
  const { sizeBytes } = found.version;
  const { content, digests } = hashedContent(found.passingBody, sizeBytes, checksumAlgorithmOf(call, found.version));
  const key = newObjectKey(call);
  const { body, encryptedHeaders } = storedForm(content, key);
  const headers = () => encryptedHeaders({ ...wanted.headers, ...digests });
  const done = await client.put(nameOf(request), body, { ...wanted, ...condition, sizeHintBytes: sizeBytes, by, headers });
  return { done, written: { ...wanted.headers, ...digests, ...(key && { etag: key.keyedEtag(digests.etag ?? "") }) } };
}

/** The algorithm for a copy whose content is stored again: the one that the request asks for, or else that of the source. */
function checksumAlgorithmOf(call: Call, { headers }: FileVersion): Algorithm {
  const ofSource = CHECKSUM_ALGORITHMS.find((algorithm) => headerOf(algorithm) in headers);
  return parseAlgorithm(header(call, "x-amz-checksum-algorithm")) ?? ofSource ?? DEFAULT_ALGORITHM;
}

/** Headers that are as long as the ETag and the checksum will be. */
function placeholdersFor(algorithm: Algorithm): FileVersion["headers"] {
  return { etag: ANY_MD5, ...checksumsOfNothing([algorithm]) };
}

function isOfContent(name: string): boolean {
  return name === "etag" || name === PARTS || name.startsWith("x-amz-checksum-");
}

/** The content headers (ETag, parts, checksums) for the copy. The data is read only if another checksum is requested. */
async function contentHeaders(call: Call, { version: { headers }, passingBody }: FoundFile): Promise<FileVersion["headers"]> {
  const kept = Object.entries(headers).filter(([name]) => isOfContent(name));
  const algorithm = parseAlgorithm(header(call, "x-amz-checksum-algorithm"));
  if (algorithm === undefined || (headers[headerOf(algorithm)] !== undefined && headers[CHECKSUM_TYPE] !== "COMPOSITE"))
    return Object.fromEntries(kept);
  const checksum = await checksumStream(algorithm);
  for await (const piece of passingBody) checksum.update(piece);
  const others = kept.filter(([name]) => !name.startsWith("x-amz-checksum-"));
  return { ...Object.fromEntries(others), [headerOf(algorithm)]: Buffer.from(checksum.digest()).toString("base64") };
}
