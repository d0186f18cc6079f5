/** Remembers whether the last start of a store served HTTPS. A machine with a list of directories has that in its record. */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../core/base/errors.ts";
import type { Reporter } from "../../core/base/reporter.ts";
import { writeDurably } from "../local/replace-file.ts";
import type { Directory } from "./machines/directories.ts";
import { clusterRootOf } from "./up-directory.ts";

/** An empty file. No bucket can have this name. */
export const SERVED_HTTPS = "served_https";

export function hasServedHttps(dataDir: string): boolean {
  return existsSync(join(clusterRootOf(dataDir), SERVED_HTTPS));
}

/** The newest record decides. A store that has had a single directory until now has no record yet. */
export function haveServedHttps(directories: readonly Pick<Directory, "path" | "record" | "failure">[]): boolean {
  const [newest] = directories.flatMap(({ record }) => record ?? []).sort((a, b) => b.revision - a.revision);
  if (newest !== undefined) return newest.servedHttps === true;
  return directories.some(({ path, failure }) => failure === undefined && hasServedHttps(path));
}

/** A failure, as on a full disk, does not stop the server. */
export function noteHttps(output: Pick<Reporter, "notice">, dataDir: string, isHttps: boolean): void {
  if (hasServedHttps(dataDir) === isHttps) return;
  const file = join(clusterRootOf(dataDir), SERVED_HTTPS);
  try {
    if (isHttps) writeDurably(file, new Uint8Array());
    else rmSync(file);
  } catch (error) {
    output.notice(`the store cannot record whether it serves HTTPS: ${messageOf(error)}`);
  }
}
