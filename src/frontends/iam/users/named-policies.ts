/** The policies that can be attached to users and groups: the built-in ones, and which documents are accepted. Pure. */
import { parseJson } from "../../../core/base/json.ts";
import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import { parseUserPolicy } from "../policy/user-dialect.ts";
import type { NamedPolicy, Users } from "./model.ts";
import { UsersError } from "./users-error.ts";

function builtIn(name: string, ...statements: readonly object[]): [string, NamedPolicy] {
  const text = JSON.stringify({ Version: "2012-10-17", Statement: statements });
  return [name, { name, text, needsReview: false, createdAtMs: 0, updatedAtMs: 0 }];
}

function allowEverywhere(...actions: readonly string[]): object {
  return { Effect: "Allow", Action: actions, Resource: ["arn:aws:s3:::*"] };
}

/** Like all narrower `admin:` actions, these allow nothing in qdfs. The policy exists so that scripts can attach it. */
const DIAGNOSTICS = "BandwidthMonitor ConsoleLog OBDInfo Profiling Prometheus ServerInfo ServerTrace TopLocksInfo";

/** These have the names and the meaning that they have in MinIO. */
export const BUILT_IN_POLICIES: ReadonlyMap<string, NamedPolicy> = new Map([
  builtIn(
    "consoleAdmin",
    { Effect: "Allow", Action: ["admin:*"] },
    { Effect: "Allow", Action: ["kms:*"] },
    allowEverywhere("s3:*"),
  ),
  builtIn("diagnostics", allowEverywhere(...DIAGNOSTICS.split(" ").map((name) => `admin:${name}`))),
  builtIn("readonly", allowEverywhere("s3:GetBucketLocation", "s3:GetObject")),
  builtIn("readwrite", allowEverywhere("s3:*")),
  builtIn("writeonly", allowEverywhere("s3:PutObject")),
]);

/** A stored policy takes precedence over a built-in one with the same name. */
export function policyNamed({ policies }: Users, name: string): NamedPolicy | undefined {
  return policies.get(name) ?? BUILT_IN_POLICIES.get(name);
}

/** The built-in and the stored policies, sorted by name. */
export function allPolicies({ policies }: Users): readonly NamedPolicy[] {
  return [...new Map([...BUILT_IN_POLICIES, ...policies]).values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Checks that gateways can enforce this document as the policy of a user. @throws UsersError MalformedPolicy */
export function checkPolicy(text: string): void {
  try {
    parseUserPolicy(text);
  } catch (error) {
    throw error instanceof BucketError ? new UsersError("MalformedPolicy", error.message) : error;
  }
}

/** Compares two documents regardless of white space and of the order in lists, which MinIO does not keep. */
export function isSamePolicy(a: string, b: string): boolean {
  const canonical = (value: unknown, depth: number): string => {
    if (typeof value !== "object" || value === null || depth > 8) return JSON.stringify(value) ?? "";
    if (Array.isArray(value)) return `[${value.map((one) => canonical(one, depth + 1)).sort()}]`;
    return `{${Object.entries(value)
      .map(([key, one]) => `${JSON.stringify(key)}:${canonical(one, depth + 1)}`)
      .sort()}}`;
  };
  return a === b || (parseJson(a) !== undefined && canonical(parseJson(a), 0) === canonical(parseJson(b), 0));
}
