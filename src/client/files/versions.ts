/** Every version of a file that is kept: in the file's head, or in the archive (datanode/coordinator/archive.ts). */

import { isArchivedVersion } from "../../core/base/error-details.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { nodeName, type Path } from "../../core/base/ids.ts";
import { archivedName } from "../../core/base/register-name.ts";
import { onlyUser } from "../../core/cluster/user-authors.ts";
import { FILES_IN_FLIGHT } from "../../core/limits.ts";
import { archivedBelow, archivedCount, fromArchive, isArchived } from "../../core/register/archived.ts";
import { isLive, keptVersion } from "../../core/register/head.ts";
import type { Head, Version } from "../../core/wire/messages.ts";
import type { LockOptions, VersionId } from "../objects.ts";
import type { ChangeResult, HeadOptions, VersionsOptions } from "../types.ts";
import { type LevelPorts, requireFeature } from "./format.ts";
import { type MutatePorts, mutate } from "./mutate.ts";
import { type ReadPorts, readStrong } from "./read.ts";

/** A sanity limit: a head that lists more archived versions is damaged. Their numbers alone would take 128 MiB. */
const ARCHIVED_MAX = 2 ** 24;

/** The kept versions, newest first, tombstones included. @throws QdfsError NOT_FOUND, QUORUM_UNAVAILABLE */
export async function versionsOf(ports: ReadPorts, path: Path, options: VersionsOptions): Promise<readonly Version[]> {
  const { below = Number.POSITIVE_INFINITY, limit = Number.POSITIVE_INFINITY, timeoutMs = ports.holder.budgetMs } = options;
  const head = await headOf(ports, path, timeoutMs);
  if (head === undefined) throw new QdfsError("NOT_FOUND", `${path} does not exist`, { path });
  const found: Version[] = [head.current, ...head.history].filter(({ version }) => version > 0 && version < below);
  const archived = archivedIn(head, path, below);
  while (archived.length > 0 && found.length < limit) {
    const numbers = archived.splice(0, Math.min(FILES_IN_FLIGHT, limit - found.length));
    const some = await Promise.all(numbers.map((number) => readArchived(ports, path, number, timeoutMs)));
    found.push(...some.filter((version) => version !== undefined));
  }
  return found.sort((a, b) => b.version - a.version).slice(0, limit);
}

/** See FileClient.head. */
export async function findVersion(ports: ReadPorts, path: Path, options: HeadOptions): Promise<Version | undefined> {
  const { version: number = 0, timeoutMs = ports.holder.budgetMs } = options;
  const head = await headOf(ports, path, timeoutMs);
  if (head === undefined) return undefined;
  const found =
    keptVersion(head, number) ?? (isArchived(head, number) ? await readArchived(ports, path, number, timeoutMs) : undefined);
  return found?.tombstone ? undefined : found;
}

/** The newest archived version that was written by then. The times of a file's versions never go back. */
export async function archivedAt(ports: ReadPorts, path: Path, head: Head, atMs: number): Promise<Version | undefined> {
  const numbers = archivedIn(head, path, Number.POSITIVE_INFINITY);
  let found: Version | undefined;
  let [from, to] = [0, numbers.length];
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    const version = await readArchived(ports, path, numbers[middle] ?? 0, ports.holder.budgetMs);
    if (version === undefined) {
      numbers.splice(middle, 1);
      to -= 1;
    } else if (version.writtenAtMs <= atMs) {
      found = version;
      to = middle;
    } else from = middle + 1;
  }
  return found;
}

/** Runs `read` with the register that holds the version, and with the version's number there. */
export async function whereKept<T>(
  path: Path,
  version: number,
  read: (register: Path, version: number) => Promise<T>,
): Promise<T> {
  try {
    return await read(path, version);
  } catch (error) {
    if (!isArchivedVersion(error)) throw error;
    return await read(archivedName(path, version), 0);
  }
}

/** Permanently deletes one version. If it was the current one, the previous version becomes current again. */
export async function removeVersion(
  ports: MutatePorts & LevelPorts,
  path: Path,
  { version, random }: VersionId,
  { timeoutMs: budgetMs = ports.holder.budgetMs, bypass = false, by }: LockOptions,
): Promise<ChangeResult> {
  const { clock } = ports.runtime;
  const startedMs = clock.monotonicMs();
  await requireFeature(ports, "versioning", "single versions can be deleted");
  const done = await mutate(ports, {
    path,
    change: { discard: { version, random, bypass, by: onlyUser(by) } },
    ack: 0,
    budgetMs,
  });
  return { path, version, random, elapsedMs: clock.monotonicMs() - startedMs, node: nodeName(done.coordinator) };
}

/** Whether the file's head lists the version as archived. @throws QdfsError QUORUM_UNAVAILABLE … */
export async function isInArchive(ports: ReadPorts, path: Path, version: number): Promise<boolean> {
  const head = await headOf(ports, path, ports.holder.budgetMs);
  return head !== undefined && isArchived(head, version);
}

/** The numbers of the archived versions below this one, newest first. @throws QdfsError CORRUPT */
function archivedIn(head: Head, path: Path, below: number): number[] {
  const count = archivedCount(head);
  if (count <= ARCHIVED_MAX) return [...archivedBelow(head, below)];
  throw new QdfsError("CORRUPT", `the head of ${path} is damaged: it lists ${count} old versions`, { path });
}

async function readArchived(ports: ReadPorts, path: Path, number: number, budgetMs: number): Promise<Version | undefined> {
  const head = await headOf(ports, archivedName(path, number), budgetMs);
  return isLive(head) ? fromArchive(head.current, number) : undefined;
}

async function headOf(ports: ReadPorts, path: Path, budgetMs: number): Promise<Head | undefined> {
  const { head } = await readStrong(ports, { path, version: 0, want: "head", budgetMs });
  return head !== undefined && head.current.version > 0 ? head : undefined;
}
