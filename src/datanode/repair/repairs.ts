/** Builds and connects the parts that keep this node's copies whole and up to date. docs/internals/repair.md explains them. */

import { ContentSource } from "../coordinator/content-source.ts";
import { AntiEntropyRepair } from "../reconciler/anti-entropy-repair.ts";
import { ChunkRepair, type ChunkRepairParts } from "../reconciler/chunk-repair.ts";
import { FileRepair, type FileRepairParts } from "../reconciler/file-repair.ts";
import { Reconciler } from "../reconciler/reconciler.ts";
import { Thinner, type ThinnerParts } from "../thinning/thinner.ts";
import { AntiEntropy } from "./anti-entropy.ts";
import { CatchUp } from "./catch-up.ts";
import { Freshness } from "./freshness.ts";
import { MissedChunks } from "./missed-chunks.ts";
import { RangeDigests } from "./range-digests.ts";
import { Scrub, type ScrubParts } from "./scrub.ts";

export type RepairsParts = Omit<
  ChunkRepairParts & FileRepairParts & ScrubParts & ThinnerParts,
  "chunkRepair" | "reconciler" | "fileRepair" | "thinner"
>;

export class Repairs {
  readonly chunks: ChunkRepair;
  readonly reconciler: Reconciler;
  readonly files: FileRepair;
  readonly freshness: Freshness;
  readonly catchUp: CatchUp;
  readonly ranges: RangeDigests;
  readonly missedChunks: MissedChunks;
  readonly antiEntropy: AntiEntropy;
  readonly thinner: Thinner;
  readonly scrub: Scrub;

  constructor(parts: RepairsParts) {
    const { chunks, maps, peers, replica, runtime } = parts;
    const chunkRepair = new ChunkRepair(parts);
    const reconciler = new Reconciler({ ...parts, chunkRepair, contents: new ContentSource(replica, peers) });
    this.chunks = chunkRepair;
    this.reconciler = reconciler;
    this.files = new FileRepair({ ...parts, chunkRepair, reconciler });
    this.freshness = new Freshness(runtime.clock, maps);
    this.catchUp = new CatchUp({
      ...parts,
      reconciler,
      freshness: this.freshness,
      onFetched: (path) => this.files.checkAfterFetch(path),
    });
    this.ranges = new RangeDigests({ ...parts, isDoomed: (row) => chunks.isDoomed(row) });
    const repair = new AntiEntropyRepair({ ...parts, chunkRepair, reconciler });
    this.missedChunks = new MissedChunks(parts);
    this.antiEntropy = new AntiEntropy({ ...parts, ranges: this.ranges, repair, missedChunks: this.missedChunks });
    this.thinner = new Thinner({ ...parts, reconciler, fileRepair: this.files });
    this.scrub = new Scrub({ ...parts, fileRepair: this.files, thinner: this.thinner });
  }
}
