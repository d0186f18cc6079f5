/** The thread that answers newcomers, even while the main thread checks or rewrites a large database. It ends with the claim. */
import { workerData } from "node:worker_threads";
import { systemCode } from "../../../core/base/errors.ts";
import { ClaimFile, type ClaimLocation } from "./claim-file.ts";
import { CLAIM_WATCH_MS, defend } from "./claim-protocol.ts";

export interface ClaimWatch extends ClaimLocation {
  readonly name: string;
  /** Shared memory. Its only element becomes 1 when the claim is released. */
  readonly released: Int32Array;
}

/** An open file costs the NAS one call for each read. It is reopened now and then, because a mover may have replaced it. */
const READS_PER_OPEN = 20;

function watch({ name, released, ...location }: ClaimWatch): void {
  const isHeldAfterPause = (): boolean => Atomics.wait(released, 0, 0, CLAIM_WATCH_MS) === "timed-out";
  while (Atomics.load(released, 0) === 0) {
    try {
      using file = new ClaimFile(location);
      for (let reads = 0; reads < READS_PER_OPEN; reads += 1) if (!isHeldAfterPause() || defend(file, name) !== name) return;
    } catch (error) {
      if (systemCode(error) === "") throw error;
      isHeldAfterPause(); // the main thread reports a failing volume before its next write
    }
  }
}

watch(workerData);
