/** Decides what becomes of the fields that a provisioning file has dropped. Pruning deletes no data and widens no right. Pure. */
import type { ProvisionRecord } from "../../frontends/buckets/provision-record.ts";
import { statementsOf } from "../../frontends/iam/user-directory.ts";
import { ROOT_USER } from "../../frontends/iam/users/changes.ts";
import type { Users } from "../../frontends/iam/users/model.ts";
import { BUILT_IN_POLICIES } from "../../frontends/iam/users/named-policies.ts";
import { effectsIn, howToEnd, isRight } from "./dropped.ts";
import {
  defaultOf,
  type Entry,
  fieldsOf,
  type HolderValues,
  indexOf,
  isHolder,
  type LdapKind,
  merged,
  NOUNS,
  ofKind,
} from "./entries.ts";
import { type FieldName, shownPath } from "./outline.ts";
import type { Declaration } from "./parsed-file.ts";
import { type StoreState, stampOf } from "./stored-entries.ts";
import type { Succession } from "./succession.ts";

type Marks = NonNullable<ProvisionRecord["disabled"]>;

export interface Pruning {
  /** The changes that end what was dropped, and that enable what is declared again. */
  readonly entries: readonly Entry[];
  /** The dropped rights and rules that the store has afterwards. */
  readonly remaining: readonly FieldName[];
  readonly warnings: readonly string[];
  /** The record's `disabled`, once the changes have resulted in these users. */
  marksFor(users: Users): Marks;
}

/** `values` end a right, or a part of it. `reason` says why something of it stays. */
interface Verdict {
  readonly values?: Readonly<Record<string, unknown>>;
  readonly reason?: string;
}

/** `due` are the changes that the file itself makes in this run. */
export function planPruning(
  store: StoreState,
  due: readonly Entry[],
  declaration: Declaration,
  succession: Succession,
  marks: Marks = [],
): Pruning {
  const { withdrawn, abandoned } = succession;
  const validMarks = marks.filter(([accessKey, stamp]) => stampOf(store.users, accessKey) === stamp);
  const returning = returningKeys(store, succession, validMarks);
  // Merging is only worth its time if something was dropped.
  const declared = withdrawn.length + abandoned.length === 0 ? [] : withoutRemoved(merged(store.entries, due, returning.entries));
  const judge = judgeFor(store, declared);
  const effectBefore = effectsIn(declared, store.nowMs);
  const verdicts = new Map(withdrawn.filter((one) => isRight(one) && effectBefore(one)).map((one) => [one, judge(one)]));
  const endings = [...verdicts].flatMap(([{ kind, name }, { values }]) => (values ? ({ kind, name, values } as Entry) : []));

  const effectOf = effectsIn(merged(declared, endings), store.nowMs);
  const staying = withdrawn.filter((one) => (isRight(one) ? verdicts.get(one)?.reason : effectBefore(one)));
  const lead = (field: FieldName): string => `${declaration.source.name} no longer states ${shownPath(field)}, which`;
  const stays = (field: FieldName): string => {
    const reason = verdicts.get(field)?.reason;
    return `${lead(field)} stays${reason === undefined ? "" : `, because ${reason}`}. ${howToEnd(field, store.flags)}`;
  };
  const isInForce = (field: FieldName): string =>
    `${lead(field)} is still in force. ${howToEnd(field, store.flags)}. To keep it without this note, state it again in any file`;
  const disabled = endings.filter((entry) => fieldsOf(entry).has("enabled")).map(({ name }) => name);
  return {
    entries: [...endings, ...returning.entries],
    remaining: [...staying, ...abandoned].filter((one) => effectOf(one) === "right" || effectOf(one) === "dormant"),
    warnings: [
      ...staying.map(stays),
      ...abandoned.filter((one) => effectOf(one) === "right").map(isInForce),
      ...endings.filter((entry) => fieldsOf(entry).has("cors")).map(corsWarning),
      ...returning.warnings,
    ],
    marksFor: (users) => [
      ...validMarks.filter(([accessKey]) => !returning.accessKeys.has(accessKey)),
      ...disabled.map((accessKey): Marks[number] => [accessKey, stampOf(users, accessKey) ?? ""]),
    ],
  };
}

/** The service accounts of a user are removed with it. */
function withoutRemoved(entries: readonly Entry[]): readonly Entry[] {
  const find = indexOf(entries);
  return entries.filter(
    ({ kind, values }) => !values.absent && !(kind === "service-accounts" && find("users", values.user ?? "")?.values.absent),
  );
}

/** Enables the users and service accounts that the file declares again, if it is pruning that has disabled them. */
function returningKeys(
  { users, find }: StoreState,
  { stated, isOlder }: Succession,
  validMarks: Marks,
): Pick<Pruning, "entries" | "warnings"> & { readonly accessKeys: ReadonlySet<string> } {
  const marked = new Set(validMarks.map(([accessKey]) => accessKey));
  const keys = stated.filter(
    ({ name, standing }) => !isOlder && name.field === "absent" && isRight(name) && standing !== "replaced",
  );
  const disabled = keys.filter(({ entry: { kind, name } }) => find(kind, name) && stampOf(users, name) !== undefined);
  const wanted = disabled.filter(({ entry }) => !entry.values.absent && fieldsOf(entry).get("enabled") !== false);
  const enabledByFile = new Set(
    stated.flatMap((one) => (one.name.field === "enabled" && one.standing === "new" ? one.entry : [])),
  );
  // After a restore, an unchanged file may declare a key that a newer file had pruned in the saved store.
  const accessKeys = new Set(
    disabled.flatMap(({ entry, standing }) => (standing === "new" || enabledByFile.has(entry) ? entry.name : [])),
  );
  const isReturning = ({ name }: Entry): boolean => marked.has(name) && accessKeys.has(name);
  return {
    accessKeys,
    entries: wanted.flatMap(({ entry }) => (isReturning(entry) ? ({ ...entry, values: { enabled: true } } as Entry) : [])),
    warnings: wanted
      .filter(({ entry, isPruned }) => (isPruned || marked.has(entry.name)) && !isReturning(entry))
      .map(({ entry }) => {
        const [key, cause] = [
          `the ${NOUNS[entry.kind]} ${entry.name}`,
          "somebody else or an earlier file has disabled or changed it",
        ];
        if (marked.has(entry.name))
          return `${key} stays disabled, because another file has pruned it. \`qdfs provision FILE\` enables it`;
        return enabledByFile.has(entry)
          ? `${key} is enabled again, although ${cause}. To keep it disabled, state \`enabled = false\``
          : `${key} stays disabled, because ${cause}. To enable it, state \`enabled = true\` and run \`qdfs provision FILE\``;
      }),
  };
}

/** CORS rules both allow and restrict, and only the gateways know which origins they accept without them. */
function corsWarning({ name }: Entry): string {
  return `without its CORS rules, the bucket ${name} accepts the origins of --cors-origin. For \`qdfs server\`, the default is every origin`;
}

/** Returns the function that judges a dropped right. `entries` are those of the store with the file's own changes. */
function judgeFor({ buckets }: StoreState, entries: readonly Entry[]): (right: FieldName) => Verdict {
  const find = indexOf(entries);
  const harmless = new Set(BUILT_IN_POLICIES.keys());
  for (const { name, values } of ofKind(entries, "policies")) {
    if (onlyAllows(values.policy)) harmless.add(name);
    else harmless.delete(name);
  }
  const ofBucket = ({ name, field }: FieldName): Verdict => {
    const bucket = buckets.get(name);
    if (bucket?.settings.copyOf !== undefined) return {};
    if (field === "policy" && bucket?.policy?.denies.length) return { reason: "it has a Deny. What it allows stays, too" };
    if (field !== "public") return { values: { [field]: defaultOf(field) } };
    // What a policy or an ACL grants to everybody does not come from this field.
    return { values: { public: bucket?.settings.publicGrants ? "custom" : "none" } };
  };
  return (right) => {
    const entry = find(right.kind, right.name);
    if (entry !== undefined && isHolder(entry)) return judgeHolder(entry, right.field, harmless);
    if (entry?.kind === "service-accounts") return entry.values.enabled ? { values: { enabled: false } } : {};
    return ofBucket(right);
  };
}

/** `harmless` are the policies that only allow. One that is missing or cannot be read denies everything. */
function judgeHolder(entry: Entry<"users" | "groups" | LdapKind>, field: string, harmless: ReadonlySet<string>): Verdict {
  const { kind, name } = entry;
  const values: Partial<HolderValues> = entry.values;
  if (kind === "users" && name === ROOT_USER) return { reason: "all service accounts of the root key depend on it" };
  if (field === "absent") return values.enabled ? { values: { enabled: false } } : {};
  const policies = values.policies?.filter((policy) => !harmless.has(policy)) ?? [];
  const denial = policies.length === 0 ? undefined : `of the Deny in ${policies.join(", ")}`;
  if (field === "policies" && denial) return { values: { policies }, reason: `${denial}. Policies without a Deny are detached` };
  if (field === "members" && denial) return { reason: denial };
  if (field === "members" && !values.enabled) return { reason: "the disabled group locks its members out" };
  return { values: { [field]: [] } };
}

function onlyAllows(document: object | null | undefined): boolean {
  return statementsOf(JSON.stringify(document ?? null), false)?.every(({ effect }) => effect === "Allow") ?? false;
}
