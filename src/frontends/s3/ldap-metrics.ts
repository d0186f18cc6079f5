/** The metrics of a gateway's checks of its LDAP directory. */
import { metric } from "../../core/base/metrics/exposition.ts";
import type { DirectoryWatch } from "../iam/ldap/watch.ts";

export function ldapMetrics({ problem, checkedAtMs = 0 }: DirectoryWatch): string {
  return (
    metric("qdfs_ldap_check_failed", "1 if the latest check of the people in the LDAP directory was incomplete or too slow.", [
      ["", problem === undefined ? 0 : 1],
    ]) +
    metric("qdfs_ldap_checked_timestamp_seconds", "When the latest complete check of the LDAP directory began; 0 if none has.", [
      ["", Math.floor(checkedAtMs / 1_000)],
    ])
  );
}
