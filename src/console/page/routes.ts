/** The URL of a view of the web console, such as `#/files/photos`. Each path segment is encoded separately. */

export function routeOf(view: string, path = ""): string {
  return `#/${view}${path.split("/").map(encodeURIComponent).join("/")}`;
}

/** The directory of a file. */
export function directoryOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

/** The last part of a path. */
export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}
