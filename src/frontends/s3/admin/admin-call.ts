/** The input of the admin API's handlers, and the functions with which they read it. */
import * as v from "valibot";
import type { Random } from "../../../core/ports.ts";
import type { LdapSignOn } from "../../iam/ldap/sign-on.ts";
import type { ClusterAccess } from "../../iam/owners.ts";
import type { Change } from "../../iam/users/changes.ts";
import type { Person, Users } from "../../iam/users/model.ts";
import type { S3Request } from "../../s3-protocol/request.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { AdminError, invalidArgument } from "./admin-error.ts";

export interface AdminCall {
  readonly request: Pick<S3Request, "query" | "repeated">;
  /** The body, already verified and decrypted. */
  readonly text: string;
  /** The access key that has signed the request. */
  readonly accessKey: string;
  /** The user who calls. For an S3 key it is ROOT_USER, which owns the service accounts of such keys. */
  readonly self: string;
  /** Set if the caller is from the LDAP directory. */
  readonly person?: Person | undefined;
  readonly ldap?: LdapSignOn | undefined;
  readonly isManager: boolean;
  readonly nowMs: number;
  readonly random: Random;
  /** The IDs of the webhooks and queues that buckets may notify. */
  readonly targets: ReadonlySet<string>;
  users(): Promise<Users>;
  /** Stores a change if the caller still has its rights. Returns once all gateways apply it. */
  change(change: Change): Promise<{ readonly before: Users; readonly after: Users }>;
  /** Access to the cluster with the rights of the caller, who must be a manager. */
  cluster(): ClusterAccess;
  /** Stores the quota of a bucket. Undefined removes it. */
  setQuota(bucket: string, quotaBytes: number | undefined): Promise<void>;
}

export interface Route {
  /** Resolves to the answer as a JSON value, or to undefined for an answer without a body. */
  readonly handler: (call: AdminCall) => Promise<unknown>;
  /** Users who are not managers may call it too, and the handler limits them to what is their own. */
  readonly openTo?: "users" | "owners of service accounts";
  /** Which bodies are encrypted with the caller's secret key. */
  readonly sealed?: "request" | "answer" | "both";
  /** The status of a success. Default: 200. */
  readonly status?: number;
}

/** By method and path, as in "GET list-users". */
export type Routes = Readonly<Record<string, Route>>;

export function parameter({ request }: AdminCall, name: string): string {
  const value = request.query.get(name) ?? "";
  if (value === "") throw invalidArgument(`The parameter ${name} is missing.`);
  return value;
}

/** The values of a parameter that may be repeated. */
export function parameters({ request }: AdminCall, name: string): string[] {
  const values = [...request.query, ...request.repeated].flatMap(([key, value]) => (key === name && value !== "" ? value : []));
  return [...new Set(values)].sort();
}

/** The messages name the field but not its value, which may be a secret. */
export function bodyOf<Schema extends v.GenericSchema>({ text }: AdminCall, schema: Schema): v.InferOutput<Schema> {
  const result = v.safeParse(v.pipe(v.string(), v.parseJson(), schema), text, { abortEarly: true });
  if (result.success) return result.output;
  const field = v.getDotPath(result.issues[0]);
  const message = field === null ? "The body must be a JSON object." : `The field ${field} is missing, unknown or not valid.`;
  throw new AdminError("XMinioAdminConfigBadJSON", message);
}

export function ldapOf({ ldap }: AdminCall): LdapSignOn {
  if (ldap === undefined)
    throw new AdminError("XMinioLDAPNotEnabled", "This gateway has no LDAP directory. See its flag --ldap.");
  return ldap;
}

export function isEnabledIn(status: string): boolean {
  if (status === "enabled" || status === "on") return true;
  if (status === "disabled" || status === "off") return false;
  throw invalidArgument("The status must be enabled or disabled.");
}

export function statusOf({ isEnabled }: { readonly isEnabled: boolean }): string {
  return isEnabled ? "enabled" : "disabled";
}

/** RFC 3339, without a fraction if it is zero. */
export function timeOf(ms: number): string {
  return new Date(ms).toISOString().replace(".000Z", "Z");
}

export function notManager(): S3Error {
  // mc recognizes this exact text, and then repeats a listing for the caller alone.
  return new S3Error("AccessDenied", "Access Denied.");
}
