/** How `qdfs token` and `qdfs key` print tokens and S3 access keys. */
import { shellCommand } from "../../core/base/shell.ts";
import { isoTime } from "../../core/base/units.ts";
import type { NewKey, WantedKey } from "../../frontends/iam/keys/s3-keys.ts";
import { type Output, table } from "./output.ts";

export function accountRow({ name, role, prefixes, untilMs, former, policies, objectsOnly, signatureV2 }: WantedKey) {
  return {
    name,
    role,
    prefixes,
    until: untilMs === 0 ? null : isoTime(untilMs),
    old: former || undefined,
    settings: (role === "writer" && !objectsOnly) || undefined,
    policies: policies || undefined,
    signatureV2: signatureV2 || undefined,
  };
}

export function printNewKey(output: Output, { account, accessKey, secretKey }: NewKey): void {
  const use = shellCommand`export AWS_ACCESS_KEY_ID=${accessKey} AWS_SECRET_ACCESS_KEY=${secretKey}`;
  output.row({ ...accountRow(account), accessKey, secretKey }, use);
}

export interface ListedAccount extends WantedKey {
  readonly madeAtMs: number;
  readonly seenAtMs: number;
  readonly accessKey: string | undefined;
}

export function printAccounts(output: Output, accounts: readonly ListedAccount[]): void {
  const rows = accounts.map((account) => ({
    ...accountRow(account),
    made: isoTime(account.madeAtMs),
    used: isoTime(account.seenAtMs),
    accessKey: account.accessKey,
  }));
  if (output.options.json) for (const row of rows) output.row(row);
  else {
    type Row = (typeof rows)[number];
    output.text(
      table(rows, [
        { title: "name", cell: (row: Row) => row.name },
        {
          title: "role",
          cell: (row: Row) =>
            row.role === "newcomer"
              ? "new DataNodes"
              : [row.role, row.settings && "settings", row.policies && "policies"].filter(Boolean).join(", "),
        },
        { title: "for", cell: (row: Row) => row.prefixes.join(" ") },
        { title: "until", cell: (row: Row) => (row.old ? "the old keys end" : (row.until ?? "-")) },
        { title: "made", cell: (row: Row) => row.made ?? "" },
        { title: "last used", cell: (row: Row) => row.used ?? "-" },
        {
          title: "S3 access key",
          cell: (row: Row) => (row.signatureV2 ? `${row.accessKey}, signature v2` : (row.accessKey ?? "-")),
        },
      ]),
    );
  }
}
