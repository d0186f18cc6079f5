/** Describes a change of the users for the logs, without secrets. */
import type { Users } from "./model.ts";

const KINDS = [
  ["users", "user"],
  ["groups", "group"],
  ["policies", "policy"],
  ["serviceAccounts", "service account"],
] as const;
const NAMED_MAX = 10;

interface Entry {
  readonly updatedAtMs: number;
  readonly isEnabled?: boolean;
  readonly secretKey?: string;
  readonly policies?: readonly string[];
  readonly members?: readonly string[];
  readonly user?: string;
}

/** As in `changed group team (+policy readonly, -member bob)`. The text is empty if nothing has changed. */
export function describeDifferences({ before, after }: { readonly before: Users; readonly after: Users }): string {
  const all = KINDS.flatMap(([kind, noun]) =>
    [...new Set([...before[kind].keys(), ...after[kind].keys()])].flatMap((name) => {
      const [old, current] = [before[kind].get(name), after[kind].get(name)];
      if (old === current) return [];
      if (current === undefined) return `removed ${noun} ${name}`;
      const details = detailsOf(old, current).join(", ");
      return `${old === undefined ? "added" : "changed"} ${noun} ${name}${details && ` (${details})`}`;
    }),
  );
  all.push(...mappingDifferences(before, after));
  return all.slice(0, NAMED_MAX).join("; ") + (all.length > NAMED_MAX ? `; ${all.length - NAMED_MAX} more` : "");
}

function mappingDifferences(before: Users, after: Users): string[] {
  const [old, current] = [before.ldap?.mappings, after.ldap?.mappings];
  if (before.ldap?.mappings === after.ldap?.mappings) return [];
  return [...new Map([...(old ?? []), ...(current ?? [])])].flatMap(([key, { kind, dn }]) => {
    const details = listDifferences("policy", old?.get(key)?.policies, current?.get(key)?.policies);
    return details.length === 0 ? [] : `changed LDAP ${kind} ${dn} (${details.join(", ")})`;
  });
}

function detailsOf(old: Entry | undefined, { user, isEnabled = true, secretKey, policies, members }: Entry): string[] {
  return [
    ...(user ? [`owner ${user}`] : []),
    ...(isEnabled === (old?.isEnabled ?? true) ? [] : [isEnabled ? "enabled" : "disabled"]),
    ...(old === undefined || old.secretKey === secretKey ? [] : ["new secret"]),
    ...listDifferences("policy", old?.policies, policies),
    ...listDifferences("member", old?.members, members),
  ];
}

function listDifferences(noun: string, before: readonly string[] = [], after: readonly string[] = []): string[] {
  const [old, current] = [new Set(before), new Set(after)];
  return [
    ...after.filter((name) => !old.has(name)).map((name) => `+${noun} ${name}`),
    ...before.filter((name) => !current.has(name)).map((name) => `-${noun} ${name}`),
  ];
}
