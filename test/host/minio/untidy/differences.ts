/** The differences that untidy.test.ts permits. Each one is a row of a table in docs/reference/s3-compatibility.md. */

interface Permitted {
  /** The words with which the row begins. */
  readonly row: string;
  /** Matches `CALLER ACTION [HABIT] replies FACT: QDFS | MINIO`, or the same with `stores` for the object after the action. */
  readonly difference: RegExp;
}

const WRITE = /\w+ (?:put|copy|delete)\w*/;
const ANY = /\w+ \w+/;

function outcome(row: string, request: RegExp, habit: RegExp, qdfs: string, minio: string): Permitted {
  const start = `^(?:${request.source}) \\[(?:${habit.source})\\]`;
  return { row, difference: new RegExp(`${start} replies outcome: (?:${qdfs})(?: \\w+)? \\| (?:${minio})(?: \\w+)?$`) };
}

/** Only MinIO carries the request out. */
const refused = (row: string, request: RegExp, habit: RegExp, status: string) => outcome(row, request, habit, status, "20\\d");
/** Only qdfs carries the request out. */
const accepted = (row: string, request: RegExp, habit: RegExp, status: string) => outcome(row, request, habit, "20\\d", status);

export const PERMITTED: readonly Permitted[] = [
  refused("A condition or lock", /\w+ (?:putTags|delete\w*)/, /if-none-match:(?: \*)?/, "501"),
  refused("A condition or lock", WRITE, /if-unmodified-since:/, "501"),
  refused("Any other unknown", WRITE, /x-amz-unknown: 1/, "501"),
  refused("An unknown parameter without a value", /\w+ (?:put|copy|delete|list|headBucket)\w*/, /\?download=/, "501"),
  refused("An empty `versionId`", WRITE, /\?versionId=|\w+ with an empty version/, "400|403|501"),
  refused("An empty `versionId`", WRITE, /(?:x-amz-copy-source-)?if-match:/, "404|412|501"),

  refused("An `x-amz-` header that the signature", /(?!anonymous)\w+ \w+/, /unsigned x-amz-.*/, "403"),
  refused("An unsigned link", /anonymous (?:get|head)/, /\?response-(?:expires=0|content-type=text\/html)/, "403"),
  refused("Uploading or copying tags", /anonymous (?:put|putParts|copy)/, /x-amz-tagging: .+/, "403"),
  refused("Uploading or copying tags", /anonymous copyWithTags/, /.+/, "403"),
  refused("An empty checksum", WRITE, /x-amz-checksum-crc32:|content-md5:.*/, "400|501"),
  refused("A URL with unescaped", ANY, /URL with bare UTF-8/, "400"),
  refused("A repeated `x-amz-acl`", WRITE, /(x-amz-(?:acl|storage-class): \w+) \+ \1/, "400|501"),
  { row: "A repeated `x-amz-acl`", difference: / stores tags: a=1,a=1 \| a=1$/ },
  accepted("A key or prefix with", ANY, /key with a (?:double slash|dot segment|parent segment)/, "400"),
  accepted("A key or prefix with", /\w+ list\w*/, /key with two leading slashes/, "400"),
  refused("A key or prefix with", /\w+ \w+Tags/, /key with a double slash/, "404"),
  refused("A key or prefix with", /\w+ deleteMany/, /path with two slashes after the bucket/, "501"),
  accepted("A key or prefix with", /\w+ copy\w*/, /source key with .* leading slash\w*/, "400"),
  accepted("An unsigned form", /anonymous form/, /.+/, "400"),
  accepted("An unsigned form", ANY, /unsigned authorization:.*/, "400"),
  refused("`If-None-Match`", /\w+ copy(?:WithTags)?/, /if-none-match: \*/, "412"),
  accepted("A `+` in the source", /\w+ copy\w*/, /source with plus for space/, "404"),
  accepted("A signed parameter", ANY, /URL with a repeated parameter/, "403 SignatureDoesNotMatch"),
  accepted("An empty `Content-MD5`", ANY, /content-md5:|x-amz-server-side-encryption:|\?continuation-token=/, "400"),
  { row: "An empty `Content-MD5`", difference: /\[\?response-(content-\w+)=\] replies \1: .+ \| none$/ },
  {
    row: "An empty `Content-Type`",
    difference: /\[content-type:\] stores content-type: (?:text\/plain;charset=utf-8|binary\/octet-stream) \|/,
  },
  { row: "An `Expires`", difference: / stores expires: (?:0|2040-01-01T00:00:00Z) \| none$/ },
];
