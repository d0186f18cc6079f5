/** Paths relative to a directory of the cluster. */
import { QdfsError } from "./errors.ts";
import type { Path } from "./ids.ts";
import { baseName } from "./path.ts";
import { isMarker, markerOf } from "./register-name.ts";

/**
 * The path of a file relative to `directory`; its last segment if both are the same. It can be any text, even "..".
 * @throws QdfsError BAD_PATH if `path` is not below `directory`: the listing is wrong
 */
export function nameBelow(directory: Path, path: Path): string {
  if (path === directory) return baseName(path);
  const prefix = markerOf(directory);
  if (!path.startsWith(prefix)) throw new QdfsError("BAD_PATH", `${JSON.stringify(path)} is not under ${directory}`);
  return path.slice(prefix.length);
}

/** The segments of a path below `directory`. For a marker, the last one is the name of its directory. */
export function segmentsBelow(directory: Path, path: Path): readonly string[] {
  const segments = nameBelow(directory, path).split("/");
  return isMarker(path) ? segments.slice(0, -1) : segments;
}
