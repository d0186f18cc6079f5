/**
 * What commands such as `qdfs recover` ask of the server on their own machine, because no leader can do it. The machine port
 * takes these requests only from loopback, and only with a recent proof of the machine key.
 */
import * as v from "valibot";

/** The most disk IDs that a machine remembers as given up. A list has no more directories than that. */
export const GIVEN_UP_MAX = 1_000;

const Texts = v.pipe(v.array(v.pipe(v.string(), v.maxLength(300))), v.maxLength(GIVEN_UP_MAX));

export const RepairRequest = v.variant("step", [
  /**
   * Restarts the SuperNode once with --without-others (P32). The SuperNodes at `lost` must have been on disks in `replaced`.
   * Those at `rejoining` still run on this machine. They are stopped first, and later join again as new members.
   */
  v.object({
    step: v.literal("continue-alone"),
    lost: v.optional(Texts),
    replaced: v.optional(Texts),
    rejoining: v.optional(Texts),
  }),
  /** Records the disks of the lost machines (given-up.ts). */
  v.object({ step: v.literal("give-up"), diskIds: Texts }),
  /** Records that N was lowered, so that it rises again once all listed disks have joined. */
  v.object({ step: v.literal("await-copies"), copies: v.pipe(v.number(), v.integer(), v.minValue(1)) }),
  /**
   * Rebuilds a SuperNode from these DataNodes (P17), without waiting for `lostNodes`. With `replaced`, the old one must have been
   * on the disk of one of those addresses.
   */
  v.object({
    step: v.literal("rebuild-supernode"),
    from: Texts,
    replaced: v.optional(Texts),
    lostNodes: v.optional(v.array(v.pipe(v.number(), v.integer(), v.minValue(1)))),
  }),
  /** Moves each SuperNode to another disk, if the DataNode of its own was drained or removed. */
  v.object({ step: v.literal("release-disks") }),
  /** Confirms the new names of the machines that wait for that (renames.ts). */
  v.object({ step: v.literal("renumber"), renames: v.record(v.string(), v.string()) }),
]);

export type RepairRequest = v.InferOutput<typeof RepairRequest>;
