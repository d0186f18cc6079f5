/** `--if-version`: a version, or a version and the operation that created it, as `qdfs stat` shows it. */
import { QdfsError } from "../../core/base/errors.ts";
import { parseCount } from "../../core/base/units.ts";

export interface VersionCondition {
  readonly version: number;
  /** The operation that created the version. After an erase, versions start at 1 again; this tells them apart (P14). */
  readonly random?: string;
}

/** `3` or `3#0123456789abcdef`. @throws QdfsError BAD_USAGE */
export function parseVersionCondition(text: string | undefined, flag = "--if-version"): VersionCondition | undefined {
  if (text === undefined) return undefined;
  const [version = "", operationId, ...more] = text.split("#");
  if (more.length > 0 || (operationId !== undefined && !/^[0-9a-f]{16}$/.test(operationId))) {
    throw new QdfsError(
      "BAD_USAGE",
      `${flag} takes a version, as in 3 or 3#OPERATION as "qdfs stat" shows it, not ${JSON.stringify(text)}`,
    );
  }
  return { version: parseCount(version, flag, 1), random: operationId };
}
