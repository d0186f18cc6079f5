/** The web console's API calls, keyed by HTTP method and name. Each row says which rights the call needs (call.ts). */

import { parseCount } from "../../core/base/units.ts";
import { REPLICAS_MAX } from "../../core/limits.ts";
import { createKey, createLink, createTemporaryKey, listKeys, revokeKey, sharing } from "./access/keys.ts";
import { ADMIN_CALLS } from "./admin-calls.ts";
import { count, path, text } from "./buckets/query.ts";
import {
  events,
  explain,
  nodeFiles,
  previewDrain,
  previewQuorum,
  quorumTimes,
  responseTimesOf,
  scrubs,
} from "./cluster/insight.ts";
import { FILE_CALLS } from "./files/file-calls.ts";
import type { Session } from "./models/model.ts";
import { type Call, operatorCall, perKeyCall, s3Call } from "./requests/call.ts";
import { onObject } from "./requests/needs.ts";

type Row = readonly [name: string, call: Call];

const SHARING_CALLS: readonly Row[] = [
  ["GET sharing", perKeyCall(sharing)],
  ["POST temporary-key", perKeyCall((request) => createTemporaryKey(request, text(request.query, "ttl")))],
  [
    "POST link",
    s3Call(
      (query) => [onObject("GetObject", path(query))],
      (request) => createLink(request, path(request.query)),
    ),
  ],
];

const CLUSTER_CALLS: readonly Row[] = [
  [
    "GET history",
    operatorCall(({ client, query }) => client.history({ spanMs: count(query, "spanMs"), nodes: query.has("nodes") })),
  ],
  ["GET events", operatorCall(({ client }) => events(client))],
  ["GET explain", operatorCall(({ client, query }) => explain(client, query.has("put") ? "put" : "get", path(query)))],
  ["GET node-files", operatorCall(({ client, query }) => nodeFiles(client, text(query, "node"), query.get("after") ?? ""))],
  ["GET scrubs", operatorCall(({ client }) => scrubs(client))],
  ["GET drain", operatorCall(({ client, query }) => previewDrain(client, text(query, "node")))],
  [
    "GET quorum",
    operatorCall(({ client, query }) =>
      previewQuorum(client, { n: count(query, "n"), w: count(query, "w"), r: count(query, "r") }),
    ),
  ],
  [
    "GET quorum-times",
    operatorCall(({ client, query }) => quorumTimes(client, parseCount(text(query, "n"), "n", 1, REPLICAS_MAX))),
  ],
  ["GET response-times", operatorCall(({ client, query }) => responseTimesOf(client, query.get("node") ?? ""))],
  ["GET keys", operatorCall(listKeys)],
  ["POST create-key", operatorCall((request) => createKey(request, text(request.query, "name"), text(request.query, "role")))],
  ["POST revoke-key", operatorCall((request) => revokeKey(request, text(request.query, "name")))],
];

const session = perKeyCall(
  async ({
    gateway,
    hasDirectory,
    rights: { isOperator, isManager, mayManageOwnServiceAccounts, mayChangeOwnSecret, mayCreateBuckets },
  }): Promise<Session> => {
    return {
      user: gateway?.accessKey,
      displayName: gateway?.providerSession?.displayName,
      isOfDirectory: gateway?.providerSession?.isOfDirectory,
      hasDirectory,
      isOperator,
      isManager,
      mayManageOwnServiceAccounts,
      mayChangeOwnSecret,
      mayCreateBuckets,
    };
  },
);

/** All calls except `GET status`, whose answer page-server.ts caches. */
export const CALLS: ReadonlyMap<string, Call> = new Map([
  ["GET session", session],
  ...FILE_CALLS,
  ...SHARING_CALLS,
  ...ADMIN_CALLS,
  ...CLUSTER_CALLS,
]);
