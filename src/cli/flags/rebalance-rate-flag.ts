/** `--rebalance-rate` of `qdfs datanode`, and of `qdfs up`, which passes it on to its DataNodes. */
import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { parseSize } from "../../core/base/units.ts";
import { MIB, MIGRATION_BYTES_PER_SEC } from "../../core/limits.ts";
import { typedSize } from "./typed-values.ts";

export function rebalanceRateOption() {
  return Option.String("--rebalance-rate", {
    description: `SIZE bytes per second that a DataNode may copy to rebalance data or to rebuild missing copies (default: ${typedSize(MIGRATION_BYTES_PER_SEC)} to rebalance, and no limit to rebuild)`,
  });
}

/** @throws QdfsError as `parseRate` */
export function parseRebalanceRate(text: string | undefined): number | undefined {
  return parseRate(text, "--rebalance-rate");
}

/** Bytes per second in `100MiB` or `100MiB/s`, or undefined without the flag. @throws QdfsError BAD_USAGE */
export function parseRate(text: string | undefined, flag: string): number | undefined {
  if (text === undefined) return undefined;
  const bytesPerSec = parseSize(text.replace(/\/s$/, ""));
  if (bytesPerSec >= MIB) return bytesPerSec;
  throw new QdfsError("BAD_USAGE", `${flag} takes at least 1MiB per second, not ${JSON.stringify(text)}`);
}
