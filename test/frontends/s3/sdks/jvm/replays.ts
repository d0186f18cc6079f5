import { OWNER } from "../../../../../src/frontends/s3-protocol/attributes.ts";
import type { Replay } from "../replay.ts";

const CONTENT = "0123456789";
const ETAG = "781e5e245d69b566979b86e28d23f2c7";
const READ = { method: "GET", target: "/object", answer: CONTENT };
const WRITE = { method: "PUT", target: "/new", stored: CONTENT };
const READ_OF_SDK_2 = { "x-amz-checksum-crc32": "AAAAAA==", "x-amz-te": "append-md5" };
const EMPTY_MD5 = { "content-md5": "1B2M2Y8AsgTpgAmY7PhCfg==" };

export const JVM_REPLAYS: readonly Replay[] = [
  { client: "aws-java-2-sync", does: "sends the checksum of an empty body with a read", ...READ, headers: READ_OF_SDK_2 },
  {
    client: "aws-java-2-async",
    does: "reads the first part of an object that has no parts",
    ...READ,
    target: "/object?partNumber=1",
    status: 206,
    headers: READ_OF_SDK_2,
  },
  {
    client: "aws-java-2-crt",
    does: "reads a whole object as a range, with the checksum mode in lower case",
    ...READ,
    headers: { range: "bytes=0-9", "if-match": `"${ETAG}"`, "x-amz-checksum-mode": "enabled" },
    status: 206,
  },
  { client: "aws-java-1", does: "needs header names in Amazon's spelling", ...READ, answer: "Content-Length: 10" },
  {
    client: "aws-java-1",
    does: "copies an object with its own ACL and the headers of a response",
    ...WRITE,
    headers: {
      "x-amz-copy-source": "/BUCKET/object",
      "x-amz-metadata-directive": "REPLACE",
      "x-amz-grant-full-control": `id="${OWNER.ID}"`,
      "accept-ranges": "bytes",
      etag: ETAG,
      "last-modified": "Thu Jan 01 00:00:00 UTC 2026",
    },
  },
  {
    client: "minio-java-8",
    does: "asks for the region with the MD5 of an empty body",
    method: "GET",
    target: "?location=",
    headers: EMPTY_MD5,
    answer: "eu-central-1",
  },
  {
    client: "minio-java-8",
    does: "puts the type of a response into an upload URL",
    ...WRITE,
    target: "/new?x-amz-meta-color=blue&response-content-type=application%2Fjson",
    isPresigned: true,
    body: CONTENT,
  },
  {
    client: "minio-java-9",
    does: "names its checksum algorithm in lower case",
    ...WRITE,
    headers: { "x-amz-sdk-checksum-algorithm": "crc32c", "x-amz-checksum-crc32c": "KAwGng==" },
    body: CONTENT,
  },
  {
    client: "minio-java-9",
    does: "copies with an unquoted ETag and the MD5 of an empty body",
    ...WRITE,
    headers: { "x-amz-copy-source": "/BUCKET/object", "x-amz-copy-source-if-match": ETAG, ...EMPTY_MD5 },
  },
  {
    client: "minio-java-9",
    does: "needs the type of a grantee as an element",
    method: "GET",
    target: "/object?acl=",
    answer: "<Type>CanonicalUser</Type>",
  },
  {
    client: "aws-kotlin",
    does: "passes on a copy source whose slashes are encoded",
    ...WRITE,
    target: "/new?x-id=CopyObject",
    headers: { "x-amz-copy-source": "BUCKET%2Fobject", "x-amz-user-agent": "aws-sdk-kotlin/1.8.9" },
  },
];
