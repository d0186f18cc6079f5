/** The failure of a listing that may lack recent changes (P20). Every listing ends with it, unless its caller has opted out. */
import { QdfsError } from "../../core/base/errors.ts";

interface Listed {
  /** What may be missing. It is empty if nothing is. */
  readonly incomplete: string;
}

/** Returns undefined if the listing is complete. */
export function listingFailure(path: string, { incomplete }: Listed): QdfsError | undefined {
  if (incomplete === "") return undefined;
  return new QdfsError("LISTING_INCOMPLETE", `the listing of ${path} is incomplete: ${incomplete}`, { path, incomplete });
}

/** @throws QdfsError LISTING_INCOMPLETE */
export function refuseIncomplete(path: string, listed: Listed): void {
  const failure = listingFailure(path, listed);
  if (failure !== undefined) throw failure;
}
