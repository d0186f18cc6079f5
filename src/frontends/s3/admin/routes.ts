/** The calls of MinIO's admin API that qdfs answers, and what to use instead of the others. */
import { refused } from "../../s3-protocol/s3-error.ts";
import type { Route } from "./admin-call.ts";
import { CLUSTER_ROUTES } from "./cluster.ts";
import { LDAP_ROUTES } from "./ldap.ts";
import { POLICY_ROUTES } from "./policies.ts";
import { SERVICE_ACCOUNT_ROUTES } from "./service-accounts.ts";
import { USER_ROUTES } from "./users.ts";

export const ROUTES: ReadonlyMap<string, Route> = new Map(
  Object.entries({ ...USER_ROUTES, ...POLICY_ROUTES, ...SERVICE_ACCOUNT_ROUTES, ...LDAP_ROUTES, ...CLUSTER_ROUTES }),
);

/** The names of unsupported calls, and the qdfs command for the same purpose. */
export const ALTERNATIVES: readonly (readonly [names: RegExp, command: string])[] = [
  [/^export-iam/, "qdfs user export"],
  [/^import-iam/, "qdfs user import"],
  [/^(?:background-)?heal(?:\/|$)/, "qdfs repair"],
  [/^pools\/(?:decommission|cancel)/, "qdfs drain"],
  [/^(?:pools\/|rebalance\/|storageinfo)/, "qdfs status"],
  [/^(?:healthinfo|obdinfo)/, "qdfs doctor"],
  [/^accountinfo/, "qdfs du"],
  [/^speedtest/, "qdfs bench"],
  [/^(?:metrics|top\/)/, "qdfs top"],
  [/^log/, "qdfs events"],
];

/** `name`: the path after the version. @throws S3Error NotImplemented */
export function routeOf(method: string, name: string): Route {
  const route = ROUTES.get(`${method} ${name}`);
  if (route !== undefined) return route;
  const command = ALTERNATIVES.find(([names]) => names.test(name))?.[1];
  const supported =
    " It supports `mc admin user`, `group`, `policy`, `accesskey`, `info` and `trace`, `mc idp ldap policy` and `accesskey`, and `mc quota`.";
  throw refused(`the call ${method} ${name} of MinIO's admin API`, command ? ` Use \`${command}\` instead.` : supported);
}
