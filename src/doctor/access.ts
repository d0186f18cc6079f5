/** Findings about the tokens of a secure cluster: those that expire soon or have expired, and those that nobody uses. */
import { shellCommand } from "../base/shell.ts";
import { formatDuration, formatMany } from "../base/units.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { KnownAccount, Observations } from "./observations.ts";

/** Tokens that nobody has used for this long are reported, and those in use that expire within this time. */
const DOCTOR_TOKEN_UNUSED_MS = 90 * 24 * 3_600_000;
const DOCTOR_TOKEN_ENDS_MS = 14 * 24 * 3_600_000;

export function accessFindings({ accounts = [] }: Observations): readonly DoctorFinding[] {
  // Tokens for new DataNodes always expire soon. DataNodes that are down have findings of their own.
  const tokens = accounts.filter(({ role }) => role !== "newcomer" && role !== "datanode");
  const expired = tokens.filter(({ leftMs = 1 }) => leftMs <= 0);
  const valid = tokens.filter((token) => !expired.includes(token));
  const unused = valid.filter(({ unusedMs }) => unusedMs >= DOCTOR_TOKEN_UNUSED_MS);
  const ending = valid.filter((token) => !unused.includes(token) && endsSoon(token));
  const unusedFor = formatDuration(DOCTOR_TOKEN_UNUSED_MS);
  return [
    ...ending.map(endingFinding),
    ...revocable("token-expired", expired, "expired, and can be removed from the list"),
    ...revocable("token-unused", unused, `not used for ${unusedFor}. Whoever finds such a token has access`),
  ];
}

/** In the last tenth of its life. So a token that was made for a day does not "end soon" all day. */
function endsSoon({ leftMs, untilMs, madeAtMs }: KnownAccount): boolean {
  return leftMs !== undefined && leftMs < Math.min(DOCTOR_TOKEN_ENDS_MS, (untilMs - madeAtMs) / 10);
}

function endingFinding({ name, role, prefixes, s3, leftMs = 0 }: KnownAccount): DoctorFinding {
  const scope = role === "admin" ? [] : prefixes.flatMap((prefix) => ["--prefix", prefix]);
  return finding("token-ends", "warning", `the token ${name} expires in ${formatDuration(leftMs)}`, {
    fix: [
      shellCommand`qdfs token create ${s3 ? "--s3" : []} --role ${role} ${scope}   # then replace the old one where it is used`,
    ],
  });
}

function revocable(kind: string, tokens: readonly KnownAccount[], what: string): readonly DoctorFinding[] {
  if (tokens.length === 0) return [];
  const names = tokens.map(({ name }) => name);
  const fix = names.length === 1 ? names : ["NAME"];
  return [
    finding(kind, "note", `${formatMany(tokens.length, "token")}: ${what}`, {
      examples: names,
      fix: fix.map((name) => shellCommand`qdfs token revoke ${name}`),
    }),
  ];
}
