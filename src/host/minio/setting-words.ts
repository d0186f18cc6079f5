/** The words that MinIO's variables and stored settings share. */
import { stripQuotes } from "../../core/base/text.ts";

/** MinIO's name for the target whose variables have no suffix. */
export const DEFAULT_TARGET = "_";

export function isSwitchedOn(value: string = ""): boolean {
  return /^(on|true|t|1|enabled)$/i.test(stripQuotes(value));
}

/** Bitnami's images also write "no". */
export function isSwitchedOff(value: string = ""): boolean {
  return /^(off|false|f|no|0|disabled)$/i.test(stripQuotes(value));
}
