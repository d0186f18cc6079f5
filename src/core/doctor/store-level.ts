/** Names the command that raises the store level, if this store would gain from it. */
import { formatRoundSize } from "../base/units.ts";
import { hasFeature, type StoreFeature } from "../cluster/levels/features.ts";
import { NO_WAY_BACK, serversBlockingUpgrade, UPGRADE_COMMAND } from "../cluster/levels/store-level.ts";
import { INLINE_BYTES_MAX, LARGE_INLINE_BYTES_MAX } from "../limits.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

interface Gain {
  readonly feature: StoreFeature;
  readonly helps: (observations: Observations) => boolean;
  readonly what: string;
}

const GAINS: readonly Gain[] = [
  {
    feature: "fingerprintedStripes",
    helps: ({ map }) => map.storage?.directShards === true,
    what: "direct shards would take less CPU time, and their parity would be checked before a put is acknowledged",
  },
  {
    feature: "largeInline",
    helps: ({ map }) => map.nodes.length === 1,
    what: `puts of ${formatRoundSize(INLINE_BYTES_MAX)} to ${formatRoundSize(LARGE_INLINE_BYTES_MAX)} would need one flush instead of four, which makes them faster on a hard disk; copies and renames of such files would take space of their own`,
  },
];

export function storeLevelFindings(observations: Observations): readonly DoctorFinding[] {
  const { map, status } = observations;
  if (status === undefined || serversBlockingUpgrade(map, status).length > 0) return [];
  const gains = GAINS.filter(({ feature, helps }) => !hasFeature(map, feature) && helps(observations));
  if (gains.length === 0) return [];
  return [
    finding("store-upgrade", "note", "this store does not use the newest formats yet", {
      count: 1,
      examples: gains.map(({ what }) => what),
      fix: [`${UPGRADE_COMMAND}   # afterwards, ${NO_WAY_BACK}`],
    }),
  ];
}
