/** Findings about a secure cluster: tokens that expire soon, have expired or are not used. */

import { shellCommand } from "../base/shell.ts";
import { formatDuration, formatMany } from "../base/units.ts";
import { isRootAccount, isUsersAccount, SECRET_ACCOUNT } from "../cluster/accounts.ts";
import { labelIn } from "../cluster/membership/machines.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { FindingKind } from "./kinds.ts";
import type { KnownAccount, Observations } from "./observations.ts";

/** Tokens that nobody has used for this long are reported, and those in use that expire within this time. */
const DOCTOR_TOKEN_UNUSED_MS = 90 * 24 * 3_600_000;
const DOCTOR_TOKEN_ENDS_MS = 14 * 24 * 3_600_000;

export function accessFindings({ accounts = [] }: Observations): readonly DoctorFinding[] {
  // Enrollment tokens are skipped, because they always expire soon. DataNodes that are down have separate findings.
  const tokens = accounts.filter(({ role }) => role !== "newcomer" && role !== "datanode");
  const expired = tokens.filter(({ leftMs = 1 }) => leftMs <= 0);
  const valid = tokens.filter((token) => !expired.includes(token));
  const unused = valid.filter((token) => token.unusedMs >= DOCTOR_TOKEN_UNUSED_MS && !isNeeded(token, valid));
  const ending = valid.filter((token) => !unused.includes(token) && endsSoon(token));
  const unusedFor = formatDuration(DOCTOR_TOKEN_UNUSED_MS);
  return [
    ...ending.map(endingFinding),
    ...revocable("token-expired", expired, "expired, and can be removed from the list"),
    ...revocable(
      "token-unused",
      unused,
      `not used for ${unusedFor}. Whoever finds such a token has access`,
      formatRevocation(unused),
    ),
  ];
}

/**
 * Whether the cluster needs this account, however rarely it is used: the root key, the key of the S3 users, the cluster
 * secret, and the last permanent administrator. The accounts of machines have a finding of their own (machines.ts).
 */
function isNeeded(account: KnownAccount, all: readonly KnownAccount[]): boolean {
  const { name, s3 } = account;
  const admins = all.filter(({ role, untilMs }) => role === "admin" && untilMs === 0);
  if (admins.length === 1 && admins[0] === account) return true;
  return isRootAccount(name) || isUsersAccount(name, s3?.accessKey) || name === SECRET_ACCOUNT || labelIn(account) !== undefined;
}

/** A shell comment that says what ends with these tokens. */
function formatRevocation(tokens: readonly KnownAccount[]): string {
  const ofKeys = tokens.some(({ s3 }) => s3)
    ? ". With an S3 key, its links and the Allow statements that it stored end, too"
    : "";
  return `   # only if nobody needs it, not even for a restore: its holders are locked out${ofKeys}`;
}

/** True in the last tenth of a token's lifetime, so that a one-day token is not reported as expiring all day. */
function endsSoon({ leftMs, untilMs, madeAtMs }: KnownAccount): boolean {
  return leftMs !== undefined && leftMs < Math.min(DOCTOR_TOKEN_ENDS_MS, (untilMs - madeAtMs) / 10);
}

function endingFinding({ name, role, prefixes, s3, leftMs = 0 }: KnownAccount): DoctorFinding {
  const scope = role === "admin" ? [] : prefixes.flatMap((prefix) => ["--prefix", prefix]);
  return finding("token-ends", "warning", `the token ${name} expires in ${formatDuration(leftMs)}`, {
    fix: [
      shellCommand`qdfs ${s3 ? "key" : "token"} create --role ${role} ${scope}   # then replace the old one where it is used`,
    ],
  });
}

function revocable(kind: FindingKind, tokens: readonly KnownAccount[], what: string, remark = ""): readonly DoctorFinding[] {
  if (tokens.length === 0) return [];
  const names = tokens.map(({ name }) => name);
  const fix = names.length === 1 ? names : ["NAME"];
  return [
    finding(kind, "note", `${formatMany(tokens.length, "token")}: ${what}`, {
      examples: names,
      fix: fix.map((name) => shellCommand`qdfs token revoke ${name}` + remark),
    }),
  ];
}
