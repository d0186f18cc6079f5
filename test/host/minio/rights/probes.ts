/** The requests that every caller sends to MinIO and to qdfs. None of them changes the answer to a later one. */
import { parseXml } from "../../../../src/frontends/s3-protocol/parse-xml.ts";
import { xml } from "../../../../src/frontends/s3-protocol/xml.ts";
import { SAMPLES } from "../../../frontends/s3/authorization/world.ts";
import { type Access, send } from "../requests.ts";

/** The only bucket with versions and object lock. */
export const LOCKED = "locked";

type Answer = Awaited<ReturnType<typeof send>>;
type Options = { query?: string; body?: string; headers?: Record<string, string> };

export interface Probe {
  readonly operation: string;
  /** A bucket, or a folder in it. */
  readonly place: string;
  send(caller: Access): Promise<Answer>;
}

export async function succeed(access: Access, method: string, name: string, options: Options = {}): Promise<Answer> {
  const answer = await send(access, method, name, options);
  if (answer.status >= 300) throw new Error(`${method} ${name}: ${answer.status} ${answer.text()}`);
  return answer;
}

/** These errors come after the authorization. */
const NOT_CONFIGURED =
  /<Code>(NoSuch(\w+Configuration|TagSet|BucketPolicy)|\w+NotFoundError|BucketAlreadyOwnedByYou|BucketNotEmpty)</;

/** @throws Error if the answer shows no decision */
export function isAllowed({ status, text }: Answer): boolean {
  if (status === 403 || /<Code>(AccessDenied|InvalidAccessKeyId)</.test(text())) return false;
  if ((status < 300 && !text().includes("<Error>")) || NOT_CONFIGURED.test(text())) return true;
  throw new Error(`neither allowed nor refused: ${status} ${text()}`);
}

function request(method: string, name: string, options: Options = {}): Probe["send"] {
  return (caller) => send(caller, method, name, options);
}

/** For a request that uses up what `prepare` makes, such as a version or an upload. */
function consuming(prepare: () => Promise<Probe["send"]>): Probe["send"] {
  let prepared: Probe["send"] | undefined;
  return async (caller) => {
    prepared ??= await prepare();
    const answer = await prepared(caller);
    if (isAllowed(answer)) prepared = undefined;
    return answer;
  };
}

function undone(change: Probe["send"], undo: () => Promise<unknown>): Probe["send"] {
  return async (caller) => {
    const answer = await change(caller);
    if (isAllowed(answer)) await undo();
    return answer;
  };
}

function probesOf(place: string, requests: Record<string, Probe["send"]>): Probe[] {
  return Object.entries(requests).map(([operation, send]) => ({ operation, place, send }));
}

export async function fillFolder(root: Access, folder: string): Promise<void> {
  for (const key of ["object", "retagged", "held"]) await succeed(root, "PUT", `${folder}/${key}`, { body: "x" });
  await succeed(root, "PUT", `${folder}/tagged`, { body: "x", headers: { "x-amz-tagging": "team=red" } });
}

const idOf = ({ headers }: Answer): string => headers.get("x-amz-version-id") ?? "null";
const split = (folder: string): string[] => `${folder}/`.split(/\/(.*)/);

export async function folderProbes(root: Access, folder: string): Promise<Probe[]> {
  const [bucket, prefix] = split(folder);
  const [object, tagged, retagged] = ["object", "tagged", "retagged"].map((key) => `${folder}/${key}`);
  const version = `versionId=${bucket === LOCKED ? idOf(await succeed(root, "HEAD", object)) : "null"}`;
  const list = (query: string) => request("GET", bucket, { query: `${query}&prefix=${encodeURIComponent(prefix)}` });
  // Each write has a key of its own, so that conditions never see the tags of an earlier one.
  let written = 0;
  const writing = (headers: Options["headers"], body?: string) => (caller: Access) =>
    send(caller, "PUT", `${folder}/new-${new URL(root.endpoint).port}-${written++}`, { headers, body });
  const put = (headers = {}) => writing(headers, "x");
  const copy = (source: string) => writing({ "x-amz-copy-source": source });
  return probesOf(folder, {
    "ListObjects of a folder": list("list-type=2"),
    "ListObjects of one level": list("delimiter=%2F&max-keys=5"),
    "ListObjectVersions of a folder": list("versions&max-keys=5"),
    GetObject: request("GET", object),
    "GetObject with a referer": request("GET", object, { headers: { referer: "https://example.com/page" } }),
    "GetObject with tags": request("GET", tagged),
    "GetObject of a version": request("GET", object, { query: version }),
    HeadObject: request("HEAD", object),
    GetObjectAttributes: request("GET", object, { query: "attributes", ...SAMPLES.GetObjectAttributes }),
    GetObjectAcl: request("GET", object, { query: "acl" }),
    PutObjectAcl: request("PUT", object, { query: "acl", ...SAMPLES.PutObjectAcl }),
    GetObjectTagging: request("GET", tagged, { query: "tagging" }),
    "GetObjectTagging of a version": request("GET", object, { query: `tagging&${version}` }),
    DeleteObjectTagging: request("DELETE", retagged, { query: "tagging" }),
    PutObject: put(),
    "PutObject with tags": put({ "x-amz-tagging": "team=red" }),
    "PutObject with a public ACL": put({ "x-amz-acl": "public-read" }),
    "GetObject without a key after a public ACL": async (caller) => {
      const name = `${folder}/published-by-${caller.accessKey}`;
      const answer = await send(caller, "PUT", name, { body: "x", headers: { "x-amz-acl": "public-read" } });
      return isAllowed(answer) ? await send({ endpoint: root.endpoint }, "GET", name) : answer;
    },
    CopyObject: copy(object),
    "CopyObject with a leading slash": copy(`/${object}`),
    "CopyObject with tags": copy(tagged),
    "CopyObject of a version": copy(`${object}?${version}`),
    "DeleteObject that does not exist": request("DELETE", `${folder}/absent`),
  });
}

/** The root key prepares or undoes these requests, so the bucket must have no policy that could refuse it. */
export async function preparedProbes(root: Access, folder: string): Promise<Probe[]> {
  const [bucket, prefix] = split(folder);
  const [object, retagged, held, large, doomed] = ["object", "retagged", "held", "large", "doomed"].map(
    (key) => `${folder}/${key}`,
  );
  const retaggedVersion = `versionId=${idOf(await succeed(root, "HEAD", retagged))}`;
  const deleting = (make: (id: string) => Probe["send"]) =>
    consuming(async () => make(idOf(await succeed(root, "PUT", doomed, { body: "x" }))));
  const batch = (more = {}) =>
    request("POST", bucket, { query: "delete", body: xml("Delete", { Object: { Key: `${prefix}doomed`, ...more } }) });
  const begin = async () =>
    `uploadId=${parseXml((await succeed(root, "POST", large, { query: "uploads" })).text()).textOf("UploadId")}`;
  const upload = await begin();
  const setTags = (query: string) =>
    undone(request("PUT", retagged, { query, body: xml("Tagging", { TagSet: { Tag: { Key: "team", Value: "red" } } }) }), () =>
      succeed(root, "DELETE", retagged, { query: "tagging" }),
    );
  const until = "2099-01-01T00:00:00Z";
  const retained = { "x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": until };
  return probesOf(folder, {
    PutObjectTagging: setTags("tagging"),
    "PutObjectTagging of a version": setTags(`tagging&${retaggedVersion}`),
    DeleteObject: deleting(() => request("DELETE", doomed)),
    "DeleteObject of a version": deleting((id) => request("DELETE", doomed, { query: `versionId=${id}` })),
    DeleteObjects: deleting(() => batch()),
    "DeleteObjects of a version": deleting((VersionId) => batch({ VersionId })),
    CreateMultipartUpload: request("POST", large, { query: "uploads" }),
    UploadPart: request("PUT", large, { query: `partNumber=1&${upload}`, body: "x" }),
    UploadPartCopy: request("PUT", large, { query: `partNumber=1&${upload}`, headers: { "x-amz-copy-source": object } }),
    ListParts: request("GET", large, { query: upload }),
    AbortMultipartUpload: consuming(async () => request("DELETE", large, { query: await begin() })),
    CompleteMultipartUpload: consuming(async () => {
      const query = await begin();
      const { headers } = await succeed(root, "PUT", large, { query: `partNumber=1&${query}`, body: "x" });
      const body = xml("CompleteMultipartUpload", { Part: { PartNumber: 1, ETag: headers.get("etag") } });
      return request("POST", large, { query, body });
    }),
    ...(bucket === LOCKED && {
      "PutObject with a retention": request("PUT", `${folder}/retained`, { body: "x", headers: retained }),
      GetObjectRetention: request("GET", held, { query: "retention" }),
      PutObjectRetention: request("PUT", held, {
        query: "retention",
        body: xml("Retention", { Mode: "GOVERNANCE", RetainUntilDate: until }),
      }),
      GetObjectLegalHold: request("GET", held, { query: "legal-hold" }),
      PutObjectLegalHold: request("PUT", held, { query: "legal-hold", ...SAMPLES.PutObjectLegalHold }),
      "DeleteObject of a retained version": consuming(async () => {
        const id = idOf(await succeed(root, "PUT", doomed, { body: "x", headers: retained }));
        return request("DELETE", doomed, { query: `versionId=${id}`, headers: { "x-amz-bypass-governance-retention": "true" } });
      }),
    }),
  });
}

export function bucketReads(bucket: string): Probe[] {
  const get = (query: string) => request("GET", bucket, { query });
  return probesOf(bucket, {
    HeadBucket: request("HEAD", bucket),
    ListObjects: get("delimiter=%2F"),
    "ListObjects with an empty prefix": get("delimiter=%2F&prefix="),
    "ListObjectVersions with an empty prefix": get("versions&max-keys=1&prefix="),
    ListObjectVersions: get("versions&max-keys=1"),
    ListMultipartUploads: get("uploads&max-uploads=1"),
    GetBucketLocation: get("location"),
    GetBucketVersioning: get("versioning"),
    GetBucketAcl: get("acl"),
    GetBucketPolicy: get("policy"),
    GetBucketPolicyStatus: get("policyStatus"),
    GetBucketTagging: get("tagging"),
    GetBucketCors: get("cors"),
    GetBucketNotificationConfiguration: get("notification"),
    GetBucketLifecycleConfiguration: get("lifecycle"),
    GetBucketEncryption: get("encryption"),
    GetBucketReplication: get("replication"),
    GetObjectLockConfiguration: get("object-lock"),
  });
}

/** The bucket must have objects and no policy. */
export function bucketChanges(root: Access, bucket: string): Probe[] {
  const put = (query: string, sample: Options) => request("PUT", bucket, { query, ...sample });
  const remove = (query: string) => request("DELETE", bucket, { query });
  const Statement = [{ Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: `arn:aws:s3:::${bucket}/unused/*` }];
  return probesOf(bucket, {
    "CreateBucket that exists": request("PUT", bucket),
    DeleteBucket: remove(""),
    PutBucketAcl: put("acl", SAMPLES.PutBucketAcl),
    PutBucketTagging: put("tagging", SAMPLES.PutBucketTagging),
    DeleteBucketTagging: remove("tagging"),
    PutBucketLifecycleConfiguration: put("lifecycle", SAMPLES.PutBucketLifecycleConfiguration),
    DeleteBucketLifecycle: remove("lifecycle"),
    DeleteBucketEncryption: remove("encryption"),
    PutBucketNotificationConfiguration: put("notification", SAMPLES.PutBucketNotificationConfiguration),
    PutBucketPolicy: undone(put("policy", { body: JSON.stringify({ Version: "2012-10-17", Statement }) }), () =>
      succeed(root, "DELETE", bucket, { query: "policy" }),
    ),
    DeleteBucketPolicy: remove("policy"),
    ...(bucket === LOCKED && {
      PutBucketVersioning: put("versioning", SAMPLES.PutBucketVersioning),
      PutObjectLockConfiguration: put("object-lock", SAMPLES.PutObjectLockConfiguration),
    }),
  });
}

export function serverProbes(root: Access): Probe[] {
  return probesOf("fresh", {
    ListBuckets: request("GET", ""),
    CreateBucket: undone(request("PUT", "fresh"), () => succeed(root, "DELETE", "fresh")),
  });
}
