/** The calls of MinIO's admin API that qdfs answers, and what to use instead of the others. */
import { refused } from "../s3-error.ts";
import type { Route } from "./admin-call.ts";
import { CLUSTER_ROUTES } from "./cluster.ts";
import { POLICY_ROUTES } from "./policies.ts";
import { SERVICE_ACCOUNT_ROUTES } from "./service-accounts.ts";
import { USER_ROUTES } from "./users.ts";

export const ROUTES: ReadonlyMap<string, Route> = new Map(
  Object.entries({ ...USER_ROUTES, ...POLICY_ROUTES, ...SERVICE_ACCOUNT_ROUTES, ...CLUSTER_ROUTES }),
);

/** The names of unsupported calls, and the qdfs command for the same purpose. */
export const ALTERNATIVES: readonly (readonly [names: RegExp, command: string])[] = [
  [/^export-iam/, "user export"],
  [/^import-iam/, "user import"],
  [/^(?:background-)?heal(?:\/|$)/, "repair"],
  [/^pools\/(?:decommission|cancel)/, "drain"],
  [/^(?:pools\/|rebalance\/|storageinfo)/, "status"],
  [/^(?:healthinfo|obdinfo)/, "doctor"],
  [/^accountinfo/, "du"],
  [/^speedtest/, "bench"],
  [/^(?:metrics|top\/)/, "top"],
  [/^trace/, "audit"],
  [/^log/, "events"],
];

/** `name`: the path after the version. @throws S3Error NotImplemented */
export function routeOf(method: string, name: string): Route {
  const route = ROUTES.get(`${method} ${name}`);
  if (route !== undefined) return route;
  const command = ALTERNATIVES.find(([names]) => names.test(name))?.[1];
  const supported = " It supports `mc admin user`, `group`, `policy`, `accesskey` and `info`, and `mc quota`.";
  throw refused(`the call ${method} ${name} of MinIO's admin API`, command ? ` Use \`qdfs ${command}\` instead.` : supported);
}
