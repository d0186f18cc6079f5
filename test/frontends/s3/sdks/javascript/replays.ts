import type { Replay } from "../replay.ts";

const UPLOAD_TO_URL = { method: "PUT", isPresigned: true, body: "hello", stored: "hello" };
const LISTED =
  "<Key>object</Key><VersionId>null</VersionId><ETag>&quot;781e5e245d69b566979b86e28d23f2c7&quot;</ETag><Size>10</Size>";
const DELETION = `<Delete><Object>${LISTED}</Object></Delete>`;

export const JAVASCRIPT_REPLAYS: readonly Replay[] = [
  {
    client: "aws-js-3",
    does: "puts the checksum of an empty body into an upload URL",
    target: "/new?x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-sdk-checksum-algorithm=CRC32&x-id=PutObject",
    ...UPLOAD_TO_URL,
  },
  {
    client: "aws-js-3",
    does: "asks for checksums in a download URL",
    method: "GET",
    target: "/object?x-amz-checksum-mode=ENABLED&x-id=GetObject",
    isPresigned: true,
    answer: "0123456789",
  },
  {
    client: "aws-js-3",
    does: "deletes the entries of a listing with their ETags and sizes",
    method: "POST",
    target: "/?delete=",
    headers: { "content-md5": Bun.MD5.hash(DELETION, "base64") },
    body: DELETION,
    answer: "<Deleted><Key>object</Key>",
  },
  {
    client: "aws-js-2",
    does: "puts the content type into the query of an upload URL",
    target: "/new?Content-Type=text%2Fcsv&x-amz-acl=private&x-amz-meta-colour=red",
    ...UPLOAD_TO_URL,
  },
  {
    client: "minio-js",
    does: "looks for an upload to resume with an empty delimiter",
    method: "GET",
    target: "?uploads&delimiter=&max-uploads=1000&prefix=stream",
    answer: "<ListMultipartUploadsResult",
  },
  {
    client: "bun",
    does: "puts a response type and a capitalized ACL parameter into an upload URL",
    target: "/new?X-Amz-Acl=private&response-content-type=text%2Fcsv",
    ...UPLOAD_TO_URL,
  },
];
