/**
 * What `qdfs recover` and `qdfs replace` ask of the server on their own machine, because the cluster has no leader to do it. The
 * machine port takes these requests only from loopback, and only with a recent proof of the machine key.
 */
import * as v from "valibot";

/** The most disk IDs that a machine remembers as given up. A list has no more directories than that. */
export const GIVEN_UP_MAX = 1_000;

const Texts = v.pipe(v.array(v.pipe(v.string(), v.maxLength(300))), v.maxLength(GIVEN_UP_MAX));

export const RepairRequest = v.variant("step", [
  /** Restarts the SuperNode once with --without-others (P32). */
  v.object({ step: v.literal("continue-alone") }),
  /** Records the disks of the lost machines (given-up.ts). */
  v.object({ step: v.literal("give-up"), diskIds: Texts }),
  /** Records that N was lowered, so that it rises again once all listed disks have joined. */
  v.object({ step: v.literal("await-copies"), copies: v.pipe(v.number(), v.integer(), v.minValue(1)) }),
  /** Rebuilds the only SuperNode from these DataNodes (P17), if it was on the disk of one of the `replaced` addresses. */
  v.object({ step: v.literal("rebuild-supernode"), from: Texts, replaced: Texts }),
]);

export type RepairRequest = v.InferOutput<typeof RepairRequest>;
