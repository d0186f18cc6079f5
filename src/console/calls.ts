/** The web console's API calls, keyed by HTTP method and name. Each row says which rights the call needs (call.ts). */

import { parseCount } from "../base/units.ts";
import { REPLICAS_MAX } from "../limits.ts";
import { changeBucket, createBucket, listBuckets, oneBucket, removeBucket } from "./buckets.ts";
import { type Call, managerCall, operatorCall, perKeyCall, s3Call } from "./call.ts";
import { atStake, copies, download, folder, namesIn, preview, remove, trash, versions } from "./files.ts";
import { events, explain, planQuorum, quorumTimes, responseTimesOf, scrubs } from "./insight.ts";
import { createKey, createLink, listKeys, revokeKey, sharing } from "./keys.ts";
import type { Session } from "./model.ts";
import { type Needs, onBucket, onFolder, onObject, onVersionsOf } from "./needs.ts";
import { bucket, count, own, path, text, version } from "./query.ts";
import { completeUpload, put, putPart } from "./uploads.ts";

type Row = readonly [name: string, call: Call];

const toRead = (query: URLSearchParams): Needs => [onObject("GetObject", path(query), version(query))];
const toWrite = (query: URLSearchParams): Needs => [onObject("PutObject", path(query))];

const FILE_CALLS: readonly Row[] = [
  [
    "GET files",
    s3Call(
      (query) => [onFolder("ListBucket", path(query))],
      ({ client, query }) => folder(client, path(query), query.get("after") ?? ""),
    ),
  ],
  [
    "GET names",
    s3Call(
      (query) => [onFolder("ListBucket", path(query), { begin: text(query, "begin") })],
      ({ client, query }) => namesIn(client, path(query), text(query, "begin")),
    ),
  ],
  [
    "GET trash",
    s3Call(
      (query) => [onFolder("ListBucketVersions", path(query), { isRecursive: true })],
      ({ client, query }) => trash(client, path(query), query.get("after") ?? ""),
    ),
  ],
  ["GET copies", operatorCall(({ client, query }) => copies(client, query.getAll("path").map(own)))],
  [
    "GET versions",
    s3Call(
      (query) => [onVersionsOf(path(query))],
      ({ client, query }) => versions(client, path(query)),
    ),
  ],
  ["GET at-stake", s3Call(toRead, (asked) => atStake(asked, path(asked.query)))],
  ["GET content", s3Call(toRead, ({ client, query }) => download(client, path(query), version(query)))],
  ["GET preview", s3Call(toRead, ({ client, query }) => preview(client, path(query), version(query), text(query, "bytes")))],
  ["PUT content", s3Call(toWrite, (asked) => put(asked, path(asked.query)))],
  ["PUT part", s3Call(toWrite, (asked) => putPart(asked, path(asked.query)))],
  ["POST upload", s3Call(toWrite, (asked) => completeUpload(asked, path(asked.query)))],
  [
    "POST restore",
    s3Call(
      (query) => [onObject("GetObjectVersion", path(query), version(query)), ...toWrite(query)],
      ({ client, query, by }) => client.restore(path(query), version(query), { by }),
    ),
  ],
  [
    "POST remove",
    s3Call(
      (query) => [onObject("DeleteObject", path(query))],
      (asked) => remove(asked, path(asked.query), asked.query.has("toTrash")),
    ),
  ],
  ["GET sharing", perKeyCall(sharing)],
  [
    "POST link",
    s3Call(
      (query) => [onObject("GetObject", path(query))],
      (asked) => createLink(asked, path(asked.query)),
    ),
  ],
];

const BUCKET_CALLS: readonly Row[] = [
  ["GET buckets", perKeyCall(listBuckets)],
  ["GET bucket", managerCall((asked) => oneBucket(asked, bucket(asked.query)))],
  [
    "POST create-bucket",
    s3Call(
      (query) => [onBucket("CreateBucket", bucket(query))],
      (asked) => createBucket(asked, bucket(asked.query)),
    ),
  ],
  ["POST change-bucket", operatorCall((asked) => changeBucket(asked, bucket(asked.query)))],
  [
    "POST remove-bucket",
    s3Call(
      (query) => [onBucket("DeleteBucket", bucket(query))],
      (asked) => removeBucket(asked, bucket(asked.query)),
    ),
  ],
];

const CLUSTER_CALLS: readonly Row[] = [
  [
    "GET history",
    operatorCall(({ client, query }) => client.history({ spanMs: count(query, "spanMs"), nodes: query.has("nodes") })),
  ],
  ["GET events", operatorCall(({ client }) => events(client))],
  ["GET explain", operatorCall(({ client, query }) => explain(client, path(query)))],
  ["GET scrubs", operatorCall(({ client }) => scrubs(client))],
  [
    "GET quorum",
    operatorCall(({ client, query }) => planQuorum(client, count(query, "n"), count(query, "w"), count(query, "r"))),
  ],
  [
    "GET quorum-times",
    operatorCall(({ client, query }) => quorumTimes(client, parseCount(text(query, "n"), "n", 1, REPLICAS_MAX))),
  ],
  ["GET response-times", operatorCall(({ client, query }) => responseTimesOf(client, query.get("node") ?? ""))],
  ["GET keys", operatorCall(listKeys)],
  ["POST create-key", operatorCall((asked) => createKey(asked, text(asked.query, "name"), text(asked.query, "role")))],
  ["POST revoke-key", operatorCall((asked) => revokeKey(asked, text(asked.query, "name")))],
];

const session = perKeyCall(
  async ({ gateway, rights: { isOperator, isManager, mayManageOwnServiceAccounts } }): Promise<Session> => {
    return { user: gateway?.accessKey, isOperator, isManager, mayManageOwnServiceAccounts };
  },
);

/** All calls except `GET status`, whose answer page-server.ts caches. */
export const CALLS: ReadonlyMap<string, Call> = new Map([
  ["GET session", session],
  ...FILE_CALLS,
  ...BUCKET_CALLS,
  ...CLUSTER_CALLS,
]);
