/** Moves the directory of a stopped SuperNode. The calls are asynchronous, so that a slow disk does not block the machine. */

import { cp, mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { flushFile } from "../../../adapters/runtime/flush.ts";
import { clearDirectory } from "../../../adapters/storage/files/clear-directory.ts";
import { assert } from "../../../core/base/errors.ts";
import { isVolumeEntry } from "../../../core/base/volume-entries.ts";
import { asDataDirFailure, SUPER } from "../up-directory.ts";
import type { Directory, ServerDirectory } from "./directories.ts";

const REMOVED = `${SUPER}.removed-`;

/** Makes room for a new SuperNode. The old directory is kept, because it has an audit log. @throws QdfsError */
export async function setAside({ path, identity }: ServerDirectory): Promise<string> {
  const aside = join(dirname(path), `${REMOVED}${identity?.diskId}`);
  await renameDurably(path, aside).catch((error: unknown) => {
    throw asDataDirFailure(error, path);
  });
  return aside;
}

/** The directory of a removed SuperNode on this disk. A new one can take the cluster key from it. */
export async function findSetAside({ root }: Directory): Promise<string | undefined> {
  const namesIn = (path: string): Promise<string[]> => readdir(path).catch(() => []);
  for (const name of await namesIn(root))
    if (name.startsWith(REMOVED) && (await namesIn(join(root, name))).includes("identity.json")) return join(root, name);
  return undefined;
}

/**
 * Moves a SuperNode to another disk. The original loses its name before the copy gets it, because a second directory that could
 * be started would lack later votes. After a crash in between, the SuperNode counts as lost, and is replaced or rebuilt.
 * @throws QdfsError
 */
export async function moveSuperNode(from: ServerDirectory, to: ServerDirectory): Promise<void> {
  assert(from.path !== to.path, "a SuperNode moves only to another directory, because its old one is deleted");
  const copy = `${to.path}.copy`;
  try {
    if (to.identity !== undefined) await setAside(to);
    await rm(copy, { recursive: true, force: true });
    await mkdir(copy, { mode: (await stat(from.path)).mode });
    await cp(from.path, copy, { recursive: true, filter: (path) => !isVolumeEntry(basename(path)) });
    for (const name of [...(await readdir(copy, { recursive: true })), ""]) await flush(join(copy, name));
    const original = await setAside(from);
    await renameDurably(copy, to.path);
    await rm(original, { recursive: true }).catch(() => clearDirectory(original)); // a NAS may protect its own folders
  } catch (error) {
    await rm(copy, { recursive: true, force: true }).catch(() => {});
    throw asDataDirFailure(error, to.path);
  }
}

async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  await flush(dirname(to));
}

async function flush(path: string): Promise<void> {
  const file = await open(path, "r");
  await flushFile(file.fd).finally(() => file.close());
}
