/** Finds out how much a bucket still knows about a time. */
import type { Client } from "../../client/client.ts";
import { codeOf, isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { tombstoneGraceMs } from "../../core/cluster/retention/retention.ts";
import { isKept } from "../../core/cluster/retention/versioning.ts";
import { exactnessAt, type WindowClocks } from "../../core/cluster/retention/window.ts";
import type { Runtime } from "../../core/ports.ts";
import { bucketOf } from "../buckets/bucket-name.ts";
import type { Buckets } from "../buckets/buckets.ts";
import { Windows } from "../buckets/windows.ts";

export interface PastStore {
  readonly client: Client;
  readonly buckets: Buckets;
  readonly runtime: Pick<Runtime, "clock" | "timers">;
}

export interface Coverage {
  /** Why files of that time may be missing. It is empty inside the bucket's window. */
  readonly doubt: string;
  /** Whether the files that were deleted since are still kept, unless they were purged. */
  readonly keepsDeleted: boolean;
}

/** `name` is a file, or the marker of a directory. */
export async function coverageOf(store: PastStore, name: Path, atMs: number, clocks: WindowClocks): Promise<Coverage> {
  const { client, buckets, runtime } = store;
  const { policy } = client.map;
  const isInTrash = policy.keepVersions > 0 && atMs >= clocks.fastestMs - tombstoneGraceMs(policy);
  const bucket = bucketOf(name);
  if (bucket === undefined) return { doubt: "only a bucket with --keep has an exact past", keepsDeleted: isInTrash };
  try {
    const exactness = exactnessAt(await new Windows(client, runtime, buckets).facts(bucket, clocks), atMs);
    if (exactness.isExact) return { doubt: "", keepsDeleted: true };
    const { hasNoTrash = false, versioned = [] } = (await buckets.settings(bucket)) ?? {};
    const isVersioned = isKept(versioned, atMs) && isKept(versioned, clocks.fastestMs);
    return { doubt: exactness.why, keepsDeleted: isVersioned || (isInTrash && !hasNoTrash) };
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return { doubt: `the settings of the bucket cannot be read (${codeOf(error)})`, keepsDeleted: false };
  }
}

/** Explains why a step of the clock has made a time ambiguous. Returns undefined if none has. */
export function ambiguityOf(clocks: WindowClocks, atMs: number): string | undefined {
  const exactness = exactnessAt({ keep: undefined, clocks }, atMs);
  return !exactness.isExact && exactness.reason === "ambiguous" ? exactness.why : undefined;
}

/** @throws QdfsError WRONG_STATE */
export function refuseAmbiguous(clocks: WindowClocks, atMs: number): void {
  const why = ambiguityOf(clocks, atMs);
  if (why !== undefined) throw new QdfsError("WRONG_STATE", `${why}. Choose an earlier or a later time`);
}
