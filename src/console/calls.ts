/** The web console's API calls, keyed by HTTP method and name. */

import { QdfsError } from "../base/errors.ts";
import { parseCount } from "../base/units.ts";
import { REPLICAS_MAX } from "../limits.ts";
import { changeBucket, createBucket, listBuckets, oneBucket, removeBucket, validateBucket } from "./buckets.ts";
import type { Call } from "./call.ts";
import { atStake, copies, download, folder, namesIn, preview, remove, trash, versions } from "./files.ts";
import { events, explain, planQuorum, quorumTimes, responseTimesOf, scrubs } from "./insight.ts";
import { createKey, createLink, listKeys, revokeKey, sharing } from "./keys.ts";
import { completeUpload, put, putPart } from "./uploads.ts";

export const CALLS: ReadonlyMap<string, Call> = new Map<string, Call>([
  ["GET files", ({ client, query }) => folder(client, path(query), query.get("after") ?? "")],
  ["GET names", ({ client, query }) => namesIn(client, path(query), text(query, "begin"))],
  ["GET trash", ({ client, query }) => trash(client, path(query), query.get("after") ?? "")],
  ["GET copies", ({ client, query }) => copies(client, query.getAll("path").map(own))],
  ["GET versions", ({ client, query }) => versions(client, path(query))],
  ["GET at-stake", (asked) => atStake(asked, path(asked.query))],
  ["GET content", ({ client, query }) => download(client, path(query), version(query))],
  ["GET preview", ({ client, query }) => preview(client, path(query), version(query), text(query, "bytes"))],
  ["PUT content", (asked) => put(asked, path(asked.query))],
  ["PUT part", (asked) => putPart(asked, path(asked.query))],
  ["POST upload", (asked) => completeUpload(asked, path(asked.query))],
  ["GET history", ({ client, query }) => client.history({ spanMs: count(query, "spanMs"), nodes: query.has("nodes") })],
  ["GET events", ({ client }) => events(client)],
  ["GET explain", ({ client, query }) => explain(client, path(query))],
  ["GET scrubs", ({ client }) => scrubs(client)],
  ["GET quorum", ({ client, query }) => planQuorum(client, count(query, "n"), count(query, "w"), count(query, "r"))],
  ["GET quorum-times", ({ client, query }) => quorumTimes(client, parseCount(text(query, "n"), "n", 1, REPLICAS_MAX))],
  ["GET response-times", ({ client, query }) => responseTimesOf(client, query.get("node") ?? "")],
  ["POST restore", ({ client, query, by }) => client.restore(path(query), version(query), { by })],
  ["POST remove", (asked) => remove(asked, path(asked.query), asked.query.has("toTrash"))],
  ["GET buckets", listBuckets],
  ["GET bucket", (asked) => oneBucket(asked, bucket(asked.query))],
  ["POST create-bucket", (asked) => createBucket(asked, bucket(asked.query))],
  ["POST change-bucket", (asked) => changeBucket(asked, bucket(asked.query))],
  ["POST remove-bucket", (asked) => removeBucket(asked, bucket(asked.query))],
  ["GET keys", listKeys],
  ["POST create-key", (asked) => createKey(asked, text(asked.query, "name"), text(asked.query, "role"))],
  ["POST revoke-key", (asked) => revokeKey(asked, text(asked.query, "name"))],
  ["GET sharing", sharing],
  ["POST link", (asked) => createLink(asked, path(asked.query))],
]);

/** Returns a required query parameter. @throws QdfsError BAD_REQUEST */
function text(query: URLSearchParams, name: string): string {
  const value = query.get(name);
  if (value === null) throw new QdfsError("BAD_REQUEST", `the request has no ${name}`);
  return value;
}

/** Only ordinary files: internal names do not begin with "/". @throws QdfsError BAD_REQUEST, BAD_PATH */
function path(query: URLSearchParams): string {
  return own(text(query, "path"));
}

/** @throws QdfsError BAD_REQUEST, BAD_USAGE */
function bucket(query: URLSearchParams): string {
  return validateBucket(text(query, "name"));
}

/** Returns a path, refusing internal names, which do not begin with "/". @throws QdfsError BAD_PATH */
function own(name: string): string {
  if (name.startsWith("/")) return name;
  throw new QdfsError("BAD_PATH", `bad path ${JSON.stringify(name)}: it does not begin with "/"`);
}

/** @throws QdfsError BAD_REQUEST, BAD_USAGE */
function count(query: URLSearchParams, name: string): number {
  return parseCount(text(query, name), name, 0);
}

/** 0 means the current version. @throws QdfsError BAD_USAGE */
function version(query: URLSearchParams): number {
  return query.has("version") ? count(query, "version") : 0;
}
