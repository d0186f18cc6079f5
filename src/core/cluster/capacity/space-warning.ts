/** When `status`, `doctor` and the events warn that a disk has little space left. */
import { FREE_BYTES_MIN, LOW_SPACE_BYTES } from "../../limits.ts";
import type { Policy } from "../../wire/generated/messages.ts";

interface DiskUse {
  readonly usedBytes: number;
  readonly freeBytes: number;
}

/** Automatic purging keeps only a quarter of a small disk free (P60). That is normal, so the warning begins at half of it. */
export function hasLittleSpace({ autoPurge }: Policy, { usedBytes, freeBytes }: DiskUse): boolean {
  const spareBytes = freeBytes - FREE_BYTES_MIN;
  return freeBytes < LOW_SPACE_BYTES && (!autoPurge || spareBytes < (usedBytes + spareBytes) / 8);
}
