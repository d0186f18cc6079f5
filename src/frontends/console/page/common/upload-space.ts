import { formatSize } from "../../../../core/base/units.ts";
import type { UploadSpace } from "../../models/admin-model.ts";
import type { Reading } from "./server.ts";

/** The size of unfinished uploads, for a place beside figures that arrive sooner. */
export function formatUploads({ answer, failure }: Reading<UploadSpace>): string {
  if (answer === undefined && failure === undefined) return "counting …";
  if (answer?.isSkipped) return "not counted";
  return answer === undefined || answer.sizeBytes === null ? "unknown" : formatSize(answer.sizeBytes);
}
