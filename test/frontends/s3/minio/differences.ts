/**
 * Where qdfs deliberately answers differently from the release of MinIO in install.sh, and why. qdfs never follows MinIO where
 * that grants more, checks less, or contradicts Amazon S3 or docs/reference/s3-compatibility.md.
 */
import type { Facts } from "./peer.ts";

interface Known {
  readonly reason: string;
  /** Matches `OPERATION FACT: VALUE OF QDFS | VALUE OF MINIO`. A missing value is `none`. */
  readonly difference: RegExp;
  /** `request` has the versioning of the bucket, the parameters and headers as JSON, and the body. */
  readonly when?: (request: string, qdfs: Facts, minio: Facts) => boolean;
  /** The two buckets differ from then on, so the sequence ends. So it does if only one server carries out a change. */
  readonly diverges?: true;
}

const has = (pattern: RegExp) => (request: string) => pattern.test(request);
const hasFailed = (_: string, qdfs: Facts) => !qdfs.get("outcome").startsWith("2");
const isAboutMarker = (_: string, qdfs: Facts) => qdfs.has("header x-amz-delete-marker");

const IDENTITY_AND_LIMITS: readonly Known[] = [
  {
    reason: "Each server has its own owner. MinIO names none in lists of uploads.",
    difference: /^List\w+ (\w+\/)?(Owner|Initiator)\/(ID|DisplayName): qdfs \|/,
  },
  {
    reason: "A page has at most 1,000 entries in S3, and 10,000 in MinIO.",
    difference: / (ObjectParts\/)?Max(Uploads|Parts): 1000 \| 10000$/,
  },
];

const MISSING_IN_MINIO: readonly Known[] = [
  {
    reason: "S3 gives a CRC64NVME to an object that is uploaded without a checksum. This MinIO does not.",
    difference: /(ChecksumCRC64NVME|x-amz-checksum-crc64nvme): \S+ \| none$/,
  },
  {
    reason: "S3 names the algorithm and the type of a checksum, also in listings. This MinIO mostly does not.",
    difference: /(ChecksumType|ChecksumAlgorithm|x-amz-checksum-type): \w+ \| none$/,
  },
  {
    reason: "A copy keeps the checksum of its source in S3, and a read of one part shows that part's. MinIO drops both.",
    difference: /^(CopyObject|(Get|Head)Object\w*) (\w+\/)*(Checksum|header x-amz-checksum-)\w+: \S+ \| none$/,
  },
  {
    reason: "S3 names the version that was copied, also if the request has not.",
    difference: /^(CopyObject|UploadPartCopy) header x-amz-copy-source-version-id: @\w+@ \| none$/,
  },
  {
    reason: "S3 says that a request has met a delete marker, and which one. MinIO does so only for some operations.",
    difference: /^\w+ header (x-amz-delete-marker|x-amz-version-id|allow|last-modified): .+ \| none$/,
    when: (request, qdfs) => hasFailed(request, qdfs) && isAboutMarker(request, qdfs),
  },
  {
    reason: "S3 names the version in every answer about an object of a bucket that has had versioning, also the version null.",
    difference:
      /^(\w+ObjectTagging|GetObjectAttributes) header x-amz-version-id: \S+ \| none$|header x-amz-version-id: null \| none$/,
  },
  {
    reason: "S3 shows the storage class of an upload.",
    difference: /^(ListMultipartUploads Upload\/|ListParts )StorageClass: \w+ \| (none|STANDARD)$/,
  },
  {
    reason: "S3 repeats the id of a version that is deleted, even if there is no such version any more.",
    difference: /^DeleteObject header x-amz-version-id: \S+ \| none$/,
    when: has(/versionId/),
  },
  {
    reason: "S3 names every delete marker that a batch makes or removes. MinIO leaves out some, such as the marker null.",
    difference: /^DeleteObjects Deleted\/DeleteMarker(: true|VersionId: \S+) \| none$/,
    when: has(/<VersionId>|versioning Suspended/),
  },
  {
    reason: "A copy keeps the Expires header of its source in S3. MinIO loses it.",
    difference: /^(Get|Head)Object header expires: .+ \| none$/,
  },
  { reason: "S3 names the last part also on the last page.", difference: /^ListParts NextPartNumberMarker: \d+ \| 0$/ },
  { reason: "MinIO leaves out a size of 0.", difference: /^GetObjectAttributes ObjectSize: 0 \| none$/ },
];

const EXTRA_IN_MINIO: readonly Known[] = [
  {
    reason: "S3 has the checksum of these operations only in the body, where clients read it.",
    difference: /^(CompleteMultipartUpload|CopyObject) header x-amz-checksum-\w+: none \|/,
  },
  {
    reason: "MinIO describes the existing object when it has checked a condition or a range, even in an error. S3 does not.",
    difference: /^\w+ header (etag|last-modified|expires|cache-control|content-\w+|x-amz-[\w-]+): none \|/,
    when: (_, qdfs) => /^41[26]/.test(qdfs.get("outcome")),
  },
  {
    reason: "MinIO sends the time and the caching headers of another object after a write whose condition held.",
    difference:
      /^(PutObject|CopyObject|UploadPartCopy|CompleteMultipartUpload) header (last-modified|expires|cache-control): none \|/,
  },
  { reason: "MinIO lists how its erasure code has stored an object.", difference: /^ListObjectsV2 Contents\/Internal\// },
  {
    reason: "A delete marker has neither a size nor a storage class in S3.",
    difference: /^ListObjectVersions DeleteMarker\/(Size|StorageClass): none \|/,
  },
  {
    reason: "S3 lists parts only for an object that was uploaded in parts.",
    difference: /^GetObjectAttributes ObjectParts\/[\w/]+: none \|/,
    when: (_, qdfs) => !qdfs.get("ETag").includes("-"),
  },
];

const OTHER_ERRORS: readonly Known[] = [
  { reason: "S3 calls a wrong checksum BadDigest.", difference: /outcome: 400 BadDigest \| 400 XAmzContentChecksumMismatch$/ },
  {
    reason: "Too many tags are an InvalidTag, like every other mistake in tags.",
    difference: /: 400 InvalidTag \| 400 BadRequest$/,
  },
  {
    reason: "S3 calls a completion without parts MalformedXML.",
    difference: /^CompleteMultipartUpload outcome: 400 MalformedXML \| 400 InvalidRequest$/,
  },
  {
    reason: "S3 refuses a type of checksum that the algorithm does not have with InvalidRequest. MinIO accepts one of them.",
    difference: /^CreateMultipartUpload outcome: 400 InvalidRequest \| (200|400 InvalidRequestParameter)$/,
    when: has(/"(SHA\d+","x-amz-checksum-type":"FULL_OBJECT|CRC64NVME","x-amz-checksum-type":"COMPOSITE)/),
  },
  {
    reason: "S3 refuses a delete marker as the source of a copy with InvalidRequest.",
    difference: /^(CopyObject|UploadPartCopy) outcome: 400 InvalidRequest \| 405 MethodNotAllowed$/,
  },
  {
    reason: "As HTTP demands, qdfs checks existence and conditions before the range or the part. MinIO begins with these.",
    difference: /^(Get|Head)Object outcome: (304|404|405|412)( \w+)? \| 416/,
  },
  {
    reason: "As HTTP demands, qdfs checks If-Match and If-Unmodified-Since before the conditions that lead to 304.",
    difference: /^(Get|Head)Object outcome: 412( \w+)? \| 304$/,
    when: has(/if-match|if-unmodified-since/),
  },
  {
    reason: "The request has an invalid value, and also fails for another reason. S3 does not say which error comes first.",
    difference:
      /outcome: (400 InvalidTag \| 400 InvalidStorageClass|400 \w+ \| (404 NoSuchKey|412 \w+)|(404 NoSuch\w+|412 \w+) \| 400 \w+)$/,
    when: has(/NONSENSE|k10=v|a=1&a=2|bytes=5-2|(PutObject|CompleteMultipartUpload) .*"if-/),
  },
];

const CHECKED_ONLY_BY_QDFS: readonly Known[] = [
  {
    reason: "S3 refuses a write with If-Match if there is no object. MinIO ignores the condition.",
    difference: /^(PutObject|CompleteMultipartUpload) outcome: 404 NoSuchKey \| 200$/,
    when: has(/"if-match"/),
  },
  {
    reason: "qdfs refuses invalid tags even if the directive of the copy says to keep those of the source.",
    difference: /^CopyObject outcome: 400 InvalidTag \| 200$/,
    when: has(/k10=v|a=1&a=2/),
  },
  {
    reason: "S3 refuses to abort an upload that has ended.",
    difference: /^AbortMultipartUpload outcome: 404 NoSuchUpload \| 204$/,
  },
  {
    reason: "As HTTP recommends, qdfs states the object's size when it refuses a range.",
    difference: /^(Get|Head)Object header content-range: bytes \*\/\d+ \| none$/,
    when: (_, qdfs) => /^416/.test(qdfs.get("outcome")),
  },
  {
    reason: "For the last bytes of an empty object, MinIO's 206 has no valid Content-Range.",
    difference: /^(Get|Head)Object outcome: (416( InvalidRange)?|200) \| 206$/,
    when: (_, __, minio) => minio.get("header content-length") === "0",
  },
];

const OTHER_BEHAVIOUR: readonly Known[] = [
  {
    reason: "With max-keys=0, S3 lists nothing. MinIO ignores this limit if there is a marker.",
    difference: /^List\w+ (.+: none \||IsTruncated: false|KeyCount: 0)/,
    when: has(/"max-keys":"0".*"(marker|key-marker|start-after)"/),
  },
  {
    reason: "S3 answers a repeated completion like the first one, so that a client can retry it.",
    difference: /^CompleteMultipartUpload outcome: 200 \| 404 NoSuchUpload$/,
  },
  {
    reason: "As HTTP demands, qdfs ignores If-Modified-Since if there is an If-None-Match. MinIO checks both.",
    difference: /outcome: .+ \| (304|412 PreconditionFailed)$/,
    when: has(/if-none-match.*if-modified-since":"Fri/),
  },
  {
    reason: "Every URL decoder reads %20 as a space, but only some read + so.",
    difference: /^List\w+ \w+\/Key: \S*%20\S* \| \S*\+\S*$/,
  },
  {
    reason: "MinIO may announce another page although nothing follows.",
    difference: /^List\w+ (IsTruncated: false \| true|entries on the next page: none \| 0)$/,
    when: (_, __, minio) => minio.get("entries on the next page") === "0",
  },
  {
    reason: "qdfs numbers the parts of a completed object from 1, as partNumber does. MinIO keeps the numbers of the upload.",
    difference: /^GetObjectAttributes ObjectParts\/(IsTruncated|NextPartNumberMarker|Part\/PartNumber):/,
    when: (_, qdfs, minio) => qdfs.get("ObjectParts/NextPartNumberMarker") !== minio.get("ObjectParts/NextPartNumberMarker"),
  },
  {
    reason: "qdfs copies no bytes, so the copy of a multipart object keeps its ETag. MinIO computes an MD5.",
    difference: /^CopyObject (ETag|header etag): "\w+-\d+" \| "\w+"$/,
    diverges: true,
  },
  {
    reason: "With versioning, S3 makes a delete marker even if the key has no object. MinIO makes none.",
    difference: /^DeleteObject header x-amz-(delete-marker|version-id): (?!none)/,
    when: (request) => !/versionId|versioning Off/.test(request),
    diverges: true,
  },
];

export const KNOWN = [
  ...IDENTITY_AND_LIMITS,
  ...MISSING_IN_MINIO,
  ...EXTRA_IN_MINIO,
  ...OTHER_ERRORS,
  ...CHECKED_ONLY_BY_QDFS,
  ...OTHER_BEHAVIOUR,
];
