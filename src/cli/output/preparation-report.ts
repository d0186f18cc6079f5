/** Prints the result of `--prepare`. */
import { QdfsError } from "../../core/base/errors.ts";
import { DAY_MS, formatMany, formatSize } from "../../core/base/units.ts";
import { UPLOAD_KEPT_MS } from "../../core/limits.ts";
import type { PreparationResult } from "../../host/minio/preparation.ts";
import { formatAmount } from "../../host/minio/prepared-content.ts";
import type { Output } from "./output.ts";

/** @throws QdfsError WRONG_STATE: the move would stop, so a script must not go on to stop MinIO */
export function reportPreparation(output: Output, result: PreparationResult, leavesOut: boolean): void {
  const { ready, copied, changed, obstacles } = result;
  output.row(
    { event: "prepared", ...ready, copiedVersions: copied.versions, copiedBytes: copied.sizeBytes, changed, leftOut: obstacles },
    `prepared ${formatAmount(ready)}, of which this run copied ${formatSize(copied.sizeBytes)}`,
  );
  if (changed > 0) output.notice(`MinIO changed ${formatMany(changed, "item")} meanwhile, which the next run or the move copies`);
  if (obstacles > 0 && !leavesOut) {
    const hint =
      "check that this command has MinIO's variables, or correct the items in MinIO, and prepare again. Or add --leave-out to move without it";
    const message = `${formatMany(obstacles, "item")} cannot be copied, so the move would stop. The rest is prepared`;
    throw new QdfsError("WRONG_STATE", message, { hint, obstacles });
  }
  const days = formatMany(UPLOAD_KEPT_MS / DAY_MS, "day");
  output.notice(`to switch, stop MinIO, and run this command without --prepare. Switch or prepare again within ${days}`);
}
