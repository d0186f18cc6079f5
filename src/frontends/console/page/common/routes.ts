/** The URL of a view of the web console, such as `#/files/photos`. Each path segment is encoded separately. */
import { unmarked } from "../../../../core/base/register-name.ts";

export function routeOf(view: string, path = ""): string {
  return `#/${view}${path.split("/").map(encodeURIComponent).join("/")}`;
}

/** The view of a folder as it was. Without a time, it asks for one. */
export function pastRoute(directory: string, atMs = 0): string {
  return routeOf(`past/${atMs}`, directory);
}

/** The directory that contains a file or a directory. One whose own name is empty, as in `a//b`, keeps its last "/". */
export function directoryOf(path: string): string {
  return unmarked(path.slice(0, path.lastIndexOf("/", path.length - 2) + 1));
}

/** The last part of a path. */
export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

/** What a folder is called in a heading or a link. S3 keys can contain folders whose name is empty. */
export function titleOf(directory: string): string {
  return directory === "/" ? "All files" : nameOf(directory) || "(no name)";
}
