/** What a field still does in the store after its file has dropped it, and which line ends that. Pure. */
import { shellCommand } from "../../core/base/shell.ts";
import { type Entry, fieldsOf, indexOf, isDefault, isLdapKind } from "./entries.ts";
import { type FieldName, formatKey } from "./outline.ts";

const GRANTS = ["read", "write", "policies"];
/** The settings of a bucket that give nobody access. Only the main file withdraws them. */
const RULES = ["lifecycle", "cors", "notifications"];
/** The rights and rules of each kind of entry. Pruning ends only these. */
const RIGHTS: Readonly<Record<string, readonly string[]>> = {
  buckets: ["public", "public-acls", "policy", ...RULES],
  users: ["absent", ...GRANTS],
  groups: ["members", ...GRANTS],
  "ldap-users": GRANTS,
  "ldap-groups": GRANTS,
  "service-accounts": ["absent"],
};
/** The value that removes a field's effect, unless it is "off". */
const ENDINGS: Readonly<Record<string, string>> = {
  absent: "true",
  public: '"none"',
  "public-acls": '"ignore"',
  strict: '"on"',
  "leading-slashes": '"keep"',
  trash: '"on"',
  enabled: "true",
  expires: '"never"',
  read: "[]",
  write: "[]",
  policies: "[]",
  members: "[]",
};
/** These only describe their entry. */
const DESCRIPTIVE = ["secret-key", "from-minio", "user", "name", "description"];

export function isRight({ kind, field }: FieldName): boolean {
  return RIGHTS[kind]?.includes(field) ?? false;
}

export function givesAccess(name: FieldName): boolean {
  return isRight(name) && !RULES.includes(name.field);
}

/** `right`: a right or a rule is in force. `dormant`: a disabled user has the right. `setting`: any other effect. */
export type Effect = "right" | "dormant" | "setting";

/** Returns a function that tells what a field does in a store with these entries. Undefined: it does nothing. */
export function effectsIn(stored: readonly Entry[], nowMs: number): (field: FieldName) => Effect | undefined {
  const find = indexOf(stored);
  const attached = new Set(stored.flatMap(({ values }) => ("policies" in values ? (values.policies ?? []) : [])));
  return (dropped) => {
    const { kind, name, field } = dropped;
    const entry = find(kind, name);
    if (entry === undefined || !isSet(entry, field)) return undefined;
    if (kind === "policies" && attached.has(name)) return "right";
    if (!isRight(dropped)) return "setting";
    return isShutOut(entry, nowMs) ? "dormant" : "right";
  };
}

function isSet(entry: Entry, field: string): boolean {
  if (field === "absent") return !isLdapKind(entry.kind);
  if (entry.kind === "policies" || DESCRIPTIVE.includes(field)) return false;
  const value = fieldsOf(entry).get(field);
  return field === "public" ? value === "read" : value !== undefined && !isDefault(field, value);
}

/** Whether this is a user or a service account that is disabled or has expired. */
export function isShutOut({ kind, values }: Entry, nowMs: number): boolean {
  if (kind === "users") return !values.enabled;
  return kind === "service-accounts" && (!values.enabled || (values.expires || Number.POSITIVE_INFINITY) <= nowMs);
}

/** A sentence without its full stop. */
export function howToEnd({ kind, name, field }: FieldName, storeFlags: readonly string[]): string {
  if (field === "object-lock") return "Object lock cannot be turned off";
  if (kind === "buckets" && field === "absent")
    return `To remove it, run \`${shellCommand`qdfs bucket rm ${name} ${storeFlags}`}\``;
  return `To end it, write \`${field} = ${ENDINGS[field] ?? '"off"'}\` under [${kind}.${formatKey(name)}]`;
}
