/** How `qdfs user` prints users, groups, named policies and service accounts. */

import type * as Api from "../../client/user-types.ts";
import { parseJson } from "../../core/base/json.ts";
import { shellCommand } from "../../core/base/shell.ts";
import type { Column } from "../../core/base/table.ts";
import { formatMany, isoTime } from "../../core/base/units.ts";
import { type AccessReport, describeAccess } from "../../frontends/iam/gains/report.ts";
import { reportRights } from "../../host/minio/findings.ts";
import { type Output, table } from "./output.ts";

export function printCredentials(output: Output, { accessKey, secretKey }: Api.UserCredentials, isGenerated: boolean): void {
  if (!isGenerated) output.row({ accessKey });
  else
    output.row({ accessKey, secretKey }, shellCommand`export AWS_ACCESS_KEY_ID=${accessKey} AWS_SECRET_ACCESS_KEY=${secretKey}`);
}

export function printUsers(output: Output, users: readonly Api.UserSummary[]): void {
  const rows = users.map(({ name, isEnabled, needsSecret, policies, groups, updatedAtMs }) => {
    return { kind: "user", name, enabled: isEnabled, needsSecret, policies, groups, updated: isoTime(updatedAtMs) };
  });
  printRows(output, rows, [
    { title: "user", cell: (row) => row.name },
    { title: "status", cell: statusOf },
    { title: "policies", cell: (row) => listed(row.policies) },
    { title: "groups", cell: (row) => listed(row.groups) },
  ]);
}

export function printGroups(output: Output, groups: readonly Api.GroupSummary[]): void {
  const rows = groups.map(({ name, isEnabled, members, policies, updatedAtMs }) => {
    return { kind: "group", name, enabled: isEnabled, members, policies, updated: isoTime(updatedAtMs) };
  });
  printRows(output, rows, [
    { title: "group", cell: (row) => row.name },
    { title: "status", cell: statusOf },
    { title: "policies", cell: (row) => listed(row.policies) },
    { title: "members", cell: (row) => listed(row.members) },
  ]);
}

export function policyRow({ name, text, isBuiltIn, updatedAtMs }: Api.PolicySummary) {
  return { kind: "policy", name, builtIn: isBuiltIn, policy: parseJson(text), updated: isoTime(updatedAtMs) };
}

export function printPolicies(output: Output, policies: readonly Api.PolicySummary[]): void {
  printRows(output, policies.map(policyRow), [
    { title: "policy", cell: (row) => row.name },
    { title: "updated", cell: (row) => (row.builtIn ? "built in" : (row.updated ?? "-")) },
  ]);
}

export function printServiceAccounts(output: Output, accounts: readonly Api.ServiceAccountSummary[]): void {
  const rows = accounts.map(({ isEnabled, expiresAtMs, policy, updatedAtMs, ...account }) => ({
    kind: "serviceAccount",
    ...account,
    enabled: isEnabled,
    expired: expiresAtMs !== 0 && expiresAtMs <= Date.now(),
    expires: isoTime(expiresAtMs),
    policy: policy === undefined ? null : (parseJson(policy) ?? policy),
    updated: isoTime(updatedAtMs),
  }));
  printRows(output, rows, [
    { title: "service account", cell: (row) => row.accessKey },
    { title: "user", cell: (row) => row.user },
    { title: "status", cell: (row) => (row.expired ? "expired" : row.suspension ? "suspended" : statusOf(row)) },
    { title: "own policy", cell: (row) => (row.policy === null ? "no" : "yes") },
    { title: "expires", cell: (row) => row.expires ?? "-" },
    { title: "name", cell: (row) => row.name || "-" },
  ]);
}

/** Prints everything that adoption would put in force, including the documents of the policies. */
export function printUnadopted(output: Output, { users, groups, policies, serviceAccounts, code }: Api.UnadoptedUsers): void {
  printUsers(output, users);
  printGroups(output, groups);
  printServiceAccounts(output, serviceAccounts);
  for (const policy of policies.filter(({ isBuiltIn }) => !isBuiltIn)) {
    const row = policyRow(policy);
    output.row(row, `policy ${row.name}: ${JSON.stringify(row.policy)}`);
  }
  const command = shellCommand`qdfs user adopt --confirm ${code}`;
  const why = "these users date from before the cluster got its current keys, so somebody else may have added or changed them";
  output.warning(`${why}. They cannot sign in until you confirm them: ${command}`, { unadoptedUsers: users.length, code });
}

/** `verb` is the beginning of the summary, as in "imported". */
export function printImport(
  output: Output,
  result: Api.UserImportResult & { readonly access?: AccessReport },
  verb: string,
): void {
  const { added, leftOut, access } = result;
  reportRights(output, result);
  for (const reason of leftOut) output.warning(`left out ${reason}`, { leftOut: reason });
  const policies = `${added.policies} ${added.policies === 1 ? "policy" : "policies"}`;
  const counts = `${formatMany(added.users, "user")}, ${formatMany(added.groups, "group")}, ${policies}`;
  if (access && !output.options.json) for (const line of describeAccess(access)) output.notice(line);
  const mappings = added.ldapMappings ? `, ${formatMany(added.ldapMappings, "LDAP mapping")}` : "";
  output.row(
    { added, leftOut, access },
    `${verb} ${counts}${mappings} and ${formatMany(added.serviceAccounts, "service account")}`,
  );
}

function printRows<Row extends object>(output: Output, rows: readonly Row[], columns: readonly Column<Row>[]): void {
  for (const row of rows) output.row(row);
  if (rows.length > 0) output.text(table(rows, columns));
}

function statusOf({ enabled, needsSecret }: { readonly enabled: boolean; readonly needsSecret?: boolean }): string {
  if (!enabled) return "disabled";
  return needsSecret ? "no secret" : "enabled";
}

function listed(names: readonly string[]): string {
  return names.join(", ") || "-";
}
