/** What commands, the doctor, the metrics and the web console show of a mirror. buckets/mirrors.ts reads it. Pure. */

export interface MirrorStatus {
  readonly bucket: string;
  /** `https://HOST[:PORT]/BUCKET` */
  readonly source: string;
  /** "stopped": the source looks emptied, rolled back or replaced, and the mirror waits for `qdfs mirror accept`. */
  readonly state: "running" | "not running" | "stopped" | "ended" | "cannot begin";
  /** The state is "stopped" only because the copy has no free space. The mirror goes on by itself when there is some. */
  readonly isFull: boolean;
  /** Every write that the source acknowledged before this time is at the copy, or a later one of its key. 0: no such time yet. */
  readonly completeAtMs: number;
  /** The time since then. Before the copy is complete for the first time, the time since the mirror began. */
  readonly ageMs: number;
  /** Above this age, the copy counts as behind. */
  readonly ageMsMax: number;
  /** When the last comparison of all objects, tags and locks began. 0: none has ended yet. */
  readonly comparedAtMs: number;
  /** The interval of full passes. Undefined: the source has a change feed. */
  readonly everyMs: number | undefined;
  /** Whether the copy has versioning. */
  readonly hasVersions: boolean;
  /** How long the copy keeps what the source deletes or overwrites. Undefined: `--keep` was never set. */
  readonly keepMs: number | undefined;
  /** What the mirror's key may not read at the source, such as locks. `completeAtMs` says nothing about it. */
  readonly unreadable: readonly string[];
  readonly failedCount: number;
  /** The keys that could not be copied, or some of them. */
  readonly failed: readonly { readonly key: string; readonly why: string }[];
  /** Why the mirror has stopped, or why its last attempt has failed. */
  readonly problem: string | undefined;
}
