/** Refuses a target that would be lost together with the store, or that each run would save into itself. */
import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, isAbsolute, join } from "node:path";
import type { Client } from "../../../client/client.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { isRegisterName } from "../../../core/base/register-name.ts";
import { clusterRootOf, MACHINE_FILE, SUPER } from "../../supervisor/up-directory.ts";
import type { Target } from "../target/target.ts";
import type { BackupLock } from "./lock.ts";

const HINT = "choose another disk, or a bucket of another service";
/** A directory with all files of one of these sets belongs to a server. */
const SIGNS_OF_DATA = [["identity.json", "node.db"], ["identity.json", "map.db"], [`${SUPER}/identity.json`], [MACHINE_FILE]];

export function insideStore(): QdfsError {
  return new QdfsError("BAD_USAGE", "the target is inside the store that it should back up", { hint: HINT });
}

/** @throws QdfsError BAD_USAGE */
export function requireOutsideDataDirectory({ address }: Target): void {
  if (!isAbsolute(address)) return;
  for (let directory = realPathOf(address); directory !== dirname(directory); directory = dirname(directory)) {
    const root = clusterRootOf(directory);
    if (SIGNS_OF_DATA.some((names) => names.every((name) => existsSync(join(root, name)))))
      throw new QdfsError("BAD_USAGE", `${address} is inside the data directory ${directory}`, { hint: HINT });
  }
}

/** The lock has a random name, so it is in the store only if the target is one of the store's buckets or mounts. */
export async function requireOutsideStore(client: Client, { address }: Target, lock: BackupLock): Promise<void> {
  const path = isAbsolute(address) ? realPathOf(address) : decodeURIComponent(new URL(address).pathname);
  const segments = path.split("/");
  const candidates = segments.map((_, index) => ["", ...segments.slice(index + 1), lock.name].join("/"));
  for (const name of candidates.filter(isRegisterName)) if ((await client.names(name)).entries.length > 0) throw insideStore();
}

/** Resolves the links in the part of an absolute path that exists. */
export function realPathOf(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path === dirname(path) ? path : join(realPathOf(dirname(path)), basename(path));
  }
}
