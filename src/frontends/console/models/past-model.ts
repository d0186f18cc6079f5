/** The answers of the web console's API calls about the past of a bucket. */
import type { BatchItem } from "./file-model.ts";

/** The answer to `GET /api/bucket-keep`. */
export interface KeptPast {
  /** 0 if the bucket does not keep its past. */
  readonly keepMs: number;
  /** The earliest time that is exact, or null if none is. */
  readonly exactFromMs: number | null;
}

/** The answer to `GET /api/rollback`. Each item has the version that is current now, on which its change is conditional. */
export interface RollbackPreview {
  readonly reverted: BatchItem[];
  readonly undeleted: BatchItem[];
  /** The files that were created since, and may be deleted. */
  readonly created: BatchItem[];
  /** The files that will not be as they were, each with the reason. */
  readonly exceptions: { readonly path: string; readonly why: string }[];
  /** Why files of that time may be missing, or empty. */
  readonly doubt: string;
  /** False if something cannot be restored. `created` is empty then. */
  readonly isComplete: boolean;
}
