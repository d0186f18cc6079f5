/** The claims that this process holds (claims/claim.ts). All code that writes to a data directory checks them here. */
import { resolve } from "node:path";

/** The keys are the absolute paths of the directories. */
export const heldClaims: Map<string, { require(ageMsMax?: number): void }> = new Map();

/**
 * Call this before a write to a data directory, and again before the write is acknowledged. A lost claim ends the process.
 * @throws QdfsError DATA_DIR_UNUSABLE, STORAGE_FULL
 */
export function requireClaim(directory: string, ageMsMax?: number): void {
  if (heldClaims.size > 0) heldClaims.get(resolve(directory))?.require(ageMsMax);
}
