/** What a gateway without the LDAP settings tells `qdfs doctor`, because it refuses the keys of the directory's people. Pure. */
import { formatMany } from "../../../core/base/units.ts";
import { LDAP_REPORT_NAME } from "../../../core/doctor/providers.ts";
import type { ProviderReport } from "../../../core/wire/generated/messages.ts";
import { expiredAmong, type Users } from "../users/model.ts";

/** Undefined: no further key would work if the gateway had the directory. */
export function missingDirectoryReport({ ldap, serviceAccounts }: Users, nowMs: number): ProviderReport | undefined {
  if (ldap === undefined) return undefined;
  const keys = [...serviceAccounts.values()].filter(({ user, isEnabled }) => {
    const person = ldap.people.get(user);
    // After a move or a restore, people stay unchecked until a gateway has the directory.
    return isEnabled && person !== undefined && (person.suspension ?? "unchecked") === "unchecked";
  });
  const count = keys.length - expiredAmong(keys, nowMs).length;
  return count === 0
    ? undefined
    : { name: LDAP_REPORT_NAME, fingerprint: "", problem: `It refuses ${formatMany(count, "key")}.` };
}
