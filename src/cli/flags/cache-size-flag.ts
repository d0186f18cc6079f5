/** `--cache-size` of a mount and of a gateway. */
import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { formatRoundSize, parseSize } from "../../core/base/units.ts";
import { MIB } from "../../core/limits.ts";

const CACHE_SIZE_DEFAULT = "1GiB";
/** The minimum cache size: room for a few chunks. A smaller value probably lacks its unit, and would empty an existing cache. */
const CACHE_BYTES_MIN = 16 * MIB;

export function cacheSizeOption() {
  return Option.String("--cache-size", {
    description: `SIZE maximum size of the disk cache; 0: cache only in memory (default: ${CACHE_SIZE_DEFAULT})`,
  });
}

/** @throws QdfsError BAD_USAGE */
export function parseCacheSize(text: string | undefined): number {
  const bytes = parseSize(text ?? CACHE_SIZE_DEFAULT);
  if (bytes === 0 || bytes >= CACHE_BYTES_MIN) return bytes;
  throw new QdfsError("BAD_USAGE", `--cache-size must be 0 or at least ${formatRoundSize(CACHE_BYTES_MIN)}`, {
    hint: "a number without a unit is bytes; write it as in 10GiB",
  });
}
