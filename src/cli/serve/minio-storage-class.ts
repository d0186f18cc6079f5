/** MinIO's variable for the number of parity drives. machines/layout-plan.ts applies it. */
import { stripQuotes } from "../../core/base/text.ts";
import { REPLICAS_DEFAULT } from "../../core/cluster/quorum/quorum-spec.ts";

export const STORAGE_CLASS_VARIABLE = "MINIO_STORAGE_CLASS_STANDARD";

/** The parity in a value such as `EC:4`. Undefined if the value is malformed, or if the default survives as many disks. */
export function parseParity(value: string | undefined): number | undefined {
  const parity = Number(/^EC:(\d{1,2})$/i.exec(stripQuotes(value ?? "").trim())?.[1]);
  return parity >= REPLICAS_DEFAULT ? parity : undefined;
}

export function formatUnmetParity(parity: number, why: string): string {
  return `${STORAGE_CLASS_VARIABLE} asks for a store that survives the loss of ${parity} disks, but ${why}`;
}
