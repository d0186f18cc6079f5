/** Writes constants as a user would type them, so that the help can state a default that the code defines. */
import { formatRoundSize } from "../../core/base/units.ts";

const UNITS_MS = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 });

/** As in `14d` or `90s`. */
export function typedDuration(ms: number): string {
  const [unit, unitMs] = UNITS_MS.find(([, one]) => ms % one === 0) ?? ["ms", 1];
  return `${ms / unitMs}${unit}`;
}

/** As in `4GiB`. */
export function typedSize(bytes: number): string {
  return formatRoundSize(bytes).replace(" ", "");
}
