/** Which part of a backup is restored, and where it goes. Pure. */
import type { Path } from "../../../core/base/ids.ts";

/** Every saved name that begins with `from` gets `to` instead. Both end with "/", unless they name a single file. */
export interface Placement {
  readonly from: Path;
  readonly to: Path;
}

export function placed({ from, to }: Placement, path: Path): Path {
  return to + path.slice(from.length);
}

/** The name of the bucket that a path is in, or "" if it is in none. */
export function bucketIn(path: Path): string {
  return path.slice(1, Math.max(1, path.indexOf("/", 1)));
}
