/** The delays and rates of erasure coding in the background. `qdfs datanode --stripes-speed` scales all of them. */

export interface StripeTiming {
  /** How long a new chunk stays a whole copy before it is encoded. Many chunks are moved or deleted right after their upload. */
  readonly encodeDelayMs: number;
  /** The delay before encoding while clients are active. */
  readonly busyEncodeDelayMs: number;
  /** Clients count as active for this long after a chunk was uploaded or downloaded. */
  readonly transferBusyMs: number;
  /** How long the other replicas wait, so that the first replica alone sends the shards. */
  readonly headStartMs: number;
  /** The stripe keeper alternates between scanning the index and working in slices of this length. */
  readonly sliceMs: number;
  /** While nothing changes, it works or rests for up to this long before it chooses its tasks again. */
  readonly workMsMax: number;
  /** The interval between two surveys of all chunks, while the map and the states of the nodes stay the same. */
  readonly surveyIntervalMs: number;
  /** The bounds of the exponential backoff after a failed step of the stripe keeper. */
  readonly retryMsMin: number;
  readonly retryMsMax: number;
  /** The interval between two audits of all stripes. */
  readonly auditIntervalMs: number;
  /** The delay before an audit or a shard collection is repeated because a DataNode did not answer. */
  readonly recheckMs: number;
  /** A scan for unneeded shards leaves a writer this long to have its stripe recorded. */
  readonly writerGraceMs: number;
  readonly auditedStripesPerSec: number;
  readonly collectedShardsPerSec: number;
  /** The factor by which these delays are shorter than their defaults. Delays that are defined elsewhere are divided by it. */
  readonly speed: number;
}

/** `speed` divides all delays and multiplies all rates. */
export function stripeTiming(speed = 1): StripeTiming {
  return {
    encodeDelayMs: 2_000 / speed,
    busyEncodeDelayMs: 60_000 / speed,
    transferBusyMs: 2_000 / speed,
    headStartMs: 3_000 / speed,
    sliceMs: 1_000 / speed,
    workMsMax: 10_000 / speed,
    surveyIntervalMs: 86_400_000 / speed,
    retryMsMin: 1_000 / speed,
    retryMsMax: 60_000 / speed,
    auditIntervalMs: 3_600_000 / speed,
    recheckMs: 10_000 / speed,
    writerGraceMs: 20_000 / speed,
    auditedStripesPerSec: 1_000 * speed,
    collectedShardsPerSec: 2_000 * speed,
    speed,
  };
}
