/** MinIO's variable for the number of parity drives. machines/layout-plan.ts applies it. */
import { stripQuotes } from "../../core/base/text.ts";
import { formatMany } from "../../core/base/units.ts";

export const STORAGE_CLASS_VARIABLE = "MINIO_STORAGE_CLASS_STANDARD";

/** The parity in a value such as `EC:4`. Undefined if the value is malformed, or asks for no parity at all. */
export function parseParity(value: string | undefined): number | undefined {
  const parity = Number(/^EC:(\d{1,2})$/i.exec(stripQuotes(value ?? "").trim())?.[1]);
  return parity >= 1 ? parity : undefined;
}

export function formatUnmetParity(parity: number, why: string): string {
  return `${STORAGE_CLASS_VARIABLE} asks for a store that survives the loss of ${formatMany(parity, "disk")}, but ${why}`;
}
