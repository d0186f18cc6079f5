/** `--audit` and `--audit-size` of the servers. `qdfs up` passes them on. */
import { Option } from "clipanion";
import type { AuditOptions } from "../../core/access/audit-log.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { parseSize } from "../../core/base/units.ts";
import { AUDIT_DEFAULTS } from "../../core/limits.ts";
import { typedSize } from "./typed-values.ts";

const NOTED = ["all", "writes", "off"] as const satisfies readonly AuditOptions["noted"][];

/** The minimum size of the audit log. Each of its files must hold several batches. */
const SIZE_BYTES_MIN = 2 ** 20;

/** The flags themselves, as fields of a command. */
export const auditOptions = {
  audit: () =>
    Option.String("--audit", {
      description: `all|writes|off what the audit log of a secure cluster records (default: ${AUDIT_DEFAULTS.noted}; see \`qdfs help audit\`)`,
    }),
  auditSize: () =>
    Option.String("--audit-size", {
      description: `SIZE size beyond which the oldest part of the audit log is removed (default: ${typedSize(AUDIT_DEFAULTS.sizeBytesMax)})`,
    }),
};

/** @throws QdfsError BAD_USAGE */
export function auditOf(flags: {
  readonly audit: string | undefined;
  readonly auditSize: string | undefined;
}): Partial<AuditOptions> {
  const noted = NOTED.find((one) => one === flags.audit);
  if (noted === undefined && flags.audit !== undefined)
    throw new QdfsError("BAD_USAGE", `--audit takes all, writes or off, not ${JSON.stringify(flags.audit)}`);
  const sizeBytesMax = flags.auditSize === undefined ? undefined : parseSize(flags.auditSize);
  if (sizeBytesMax !== undefined && sizeBytesMax < SIZE_BYTES_MIN)
    throw new QdfsError("BAD_USAGE", "--audit-size must be at least 1MiB");
  return { ...(noted && { noted }), ...(sizeBytesMax && { sizeBytesMax }) };
}
