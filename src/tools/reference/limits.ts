/** The limits that users meet, with the values of the source. Most others only bound queues and caches. */

import { CLIENT_PING_TIMEOUT_MS } from "../../adapters/transport/grpc/options.ts";
import { MESSAGE_TIMEOUT_MS } from "../../adapters/transport/grpc/pulled-call.ts";
import { PARTS_MAX as TOML_PARTS_MAX } from "../../cli/config/toml-file.ts";
import { SOURCE_BYTES_MAX } from "../../cli/provisioning/source.ts";
import { DEPTH_MAX } from "../../core/base/json-mistake.ts";
import { formatCount, formatDuration, formatRoundSize } from "../../core/base/units.ts";
import {
  ACCOUNTS_MAX,
  ARCHIVED_RANGES_MAX,
  ATTACHED_POLICIES_MAX,
  CHUNK_BYTES_DEFAULT,
  CHUNK_MEMORY_WAIT_MS,
  CHUNKS_MAX,
  EVENTS_KEPT_MAX,
  FILE_BYTES_MAX,
  FILE_QUEUE_MAX,
  FREE_BYTES_MIN,
  HEADERS_BYTES_MAX,
  HTTP_HEAD_BYTES_MAX,
  INLINE_BYTES_MAX,
  KEEP_VERSIONS_DEFAULT,
  LARGE_INLINE_BYTES_MAX,
  LDAP_PEOPLE_MAX,
  MESSAGE_BYTES_MAX,
  METADATA_BYTES_MAX,
  NODE_WEIGHT_MAX,
  OPERATION_BUDGET_MS,
  PARTITIONS,
  PARTS_MAX,
  PATH_BYTES_MAX,
  RECENT_SIGN_INS_MAX,
  REPLICAS_MAX,
  REQUEST_MEMORY_WAIT_MS,
  S3_IDLE_MS,
  S3_PRESIGNED_SEC_MAX,
  S3_SILENT_MS,
  S3_SKEW_MS_MAX,
  S3_SOLE_REPLICA_MS,
  TYPE_AND_AUTHOR_CHARS_MAX,
  UPLOAD_KEPT_MS,
  USERS_BYTES_MAX,
  USERS_MAX,
  ZONE_CHARS_MAX,
} from "../../core/limits.ts";
import { CREDENTIALS_MAX } from "../../frontends/files-service/clients.ts";
import { UNARY_BYTES_MAX } from "../../frontends/files-service/front-end.ts";
import { TOKEN_LENGTH_MAX } from "../../frontends/iam/oidc/token.ts";
import { S3_HEADERS_MAX } from "../../frontends/s3/connections.ts";
import { type Block, markdownTable, wrap } from "../markdown.ts";

const [count, size] = [formatCount, formatRoundSize];
const time = (ms: number): string => formatDuration(ms).replace(".0 ", " ");

const GROUPS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Files: {
    "a path, in UTF-8": `${count(PATH_BYTES_MAX)} bytes`,
    "a file whose size is known when its upload begins": size(FILE_BYTES_MAX),
    "a file from a pipe, with the default chunk size": size(CHUNKS_MAX * CHUNK_BYTES_DEFAULT),
    "a small file, which is stored in the database instead of in chunks": size(INLINE_BYTES_MAX),
    "the same with one DataNode or with shards of small files, if its size is known in advance": size(LARGE_INLINE_BYTES_MAX),
    "the metadata of a version, keys and values together": size(METADATA_BYTES_MAX),
    "its content type and author together": `${count(TYPE_AND_AUTHOR_CHARS_MAX)} characters`,
    "the HTTP headers and tags of a version together": size(HEADERS_BYTES_MAX),
    "old versions by default; `qdfs bucket set --keep` or `--versions on` keeps more": `${KEEP_VERSIONS_DEFAULT}; [fewer](../guides/files.md#versions) from about 1,900 parts, and 1 at ${count(PARTS_MAX)}`,
    "queued writes to one file; more are refused with `OVERLOADED`": count(FILE_QUEUE_MAX),
    "how long an unfinished upload is kept": time(UPLOAD_KEPT_MS),
    "the default timeout of an operation": time(OPERATION_BUDGET_MS),
  },
  S3: {
    "an object key, in UTF-8; a longer one is accepted while `/BUCKET/KEY` fits into a path": "1,024 bytes",
    "the URL and the headers of a request together": size(HTTP_HEAD_BYTES_MAX),
    "a token from an OpenID Connect provider": size(TOKEN_LENGTH_MAX),
    "an object that is uploaded in one request": size(FILE_BYTES_MAX),
    // The last chunk of each part is not full. In the worst case, that wastes one chunk in four.
    "an object that is uploaded in parts": `${(FILE_BYTES_MAX * 0.75) / 2 ** 40} TiB`,
    "gaps that deleted versions leave in the history of one key; at the limit, delete versions in order, from the oldest or the newest":
      count(ARCHIVED_RANGES_MAX),
    "parts of a multipart upload": count(PARTS_MAX),
    "how long a presigned URL with signature version 4 is valid; version 2 has no limit": time(S3_PRESIGNED_SEC_MAX * 1000),
    "the difference between the clocks of client and gateway": time(S3_SKEW_MS_MAX),
    "how long an upload may send nothing": time(S3_SILENT_MS),
    "headers of a request; each metadata entry counts as a header": count(S3_HEADERS_MAX),
    "how long a connection may be idle": time(S3_IDLE_MS),
    "how long a request waits for memory before it gets SlowDown": time(REQUEST_MEMORY_WAIT_MS),
    "with N = 1, how long a request waits for a DataNode that does not answer": time(S3_SOLE_REPLICA_MS),
  },
  gRPC: {
    "the content of a `Put` or `Get`; larger files need streams": `${count(UNARY_BYTES_MAX)} bytes`,
    "credentials with calls in progress at one server; calls with further credentials wait": count(CREDENTIALS_MAX),
    "how long a call waits for memory or for other credentials before it gets RESOURCE_EXHAUSTED": time(CHUNK_MEMORY_WAIT_MS),
    "how long a client may take to send or read one message": time(MESSAGE_TIMEOUT_MS),
    "how long a client may take to answer a keepalive ping": time(CLIENT_PING_TIMEOUT_MS),
  },
  Clusters: {
    "copies of a file (N)": count(REPLICAS_MAX),
    "partitions (a fixed number)": count(PARTITIONS),
    "tokens, access keys and revoked keys together": count(ACCOUNTS_MAX),
    "S3 users, groups, named policies and service accounts, each": count(USERS_MAX),
    "people of an LDAP directory who have a key or a recent session": count(LDAP_PEOPLE_MAX),
    "the compressed size of all users, groups, named policies and service accounts": size(USERS_BYTES_MAX),
    "policies attached to one user or group": count(ATTACHED_POLICIES_MAX),
    "a provisioning file": `${size(SOURCE_BYTES_MAX)}, nested ${DEPTH_MAX} levels deep`,
    "tables, lists and parts of dotted keys in a TOML file": count(TOML_PARTS_MAX),
    "subjects in the record of recent sign-ins": count(RECENT_SIGN_INS_MAX),
    "the weight of a DataNode": count(NODE_WEIGHT_MAX),
    "the name of a zone": `${count(ZONE_CHARS_MAX)} characters`,
    "a message to a server": size(MESSAGE_BYTES_MAX),
    "events that the SuperNode keeps": count(EVENTS_KEPT_MAX),
    "the free space below which a DataNode refuses new data": size(FREE_BYTES_MIN),
  },
};

export function limitsPage(): readonly Block[] {
  return [
    ["# Limits"],
    wrap(`These are the fixed limits of qdfs.
      See also the [defaults of flags](commands.md), [what qdfs does not do](../../README.md#what-it-does-not-do), and the
      [known limits of a cluster](failures.md#known-limits). Writes to one key compete: with 200 concurrent writers on three
      machines, up to about 3 % of the requests get the status 500, and must be retried. Every read fetches the object's list of parts,
      so small ranges are slower in objects with thousands of parts.`),
    ...Object.entries(GROUPS).flatMap(([title, limits]) => [
      [`## ${title}`],
      markdownTable(["what", "limit"], Object.entries(limits)),
    ]),
  ];
}
