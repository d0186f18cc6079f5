import { codeOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { typedName } from "../../core/base/path.ts";
import { archivedName } from "../../core/base/register-name.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { OPERATION_BUDGET_MS } from "../../core/limits.ts";
import { newestArchived } from "../../core/register/archived.ts";
import { COVERING_VERSIONS_MAX, deletedBeforeMove } from "../../core/register/deleted-file.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import type { ChangeOptions, ChangeResult, RemoveOptions, RestoreResult } from "../types.ts";
import { change } from "./change.ts";
import { copy } from "./copy.ts";
import type { LevelPorts } from "./format.ts";
import type { MutatePorts } from "./mutate.ts";
import { type ReadPorts, readStrong } from "./read.ts";
import { isInArchive, versionsOf } from "./versions.ts";

/** Restores a version by its number. An archived version is not in the file's head, so it is copied from the archive. */
async function restoreKept(
  ports: MutatePorts & ReadPorts & LevelPorts,
  path: Path,
  version: number,
  options: RemoveOptions,
): Promise<ChangeResult> {
  try {
    return await change(ports, path, { restore: version }, options);
  } catch (error) {
    if (codeOf(error) !== "NOT_FOUND" || !(await isInArchive(ports, path, version))) throw error;
    const copied = await copy(ports, archivedName(path, version), path, options).catch((failure: unknown) => {
      throw codeOf(failure) === "NOT_FOUND" ? error : failure; // the first error names the file instead of the register
    });
    const { version: made, random, elapsedMs, node } = copied;
    return { path, version: made, random, elapsedMs, node };
  }
}

/** Writes a kept version again, as a new one. `version` 0 means the last one of a deleted file, or else of a moved one. */
export async function restore(
  ports: MutatePorts & ReadPorts & LevelPorts,
  path: Path,
  version: number,
  options: ChangeOptions,
): Promise<RestoreResult> {
  if (version !== 0) return { ...(await restoreKept(ports, path, version, options)), restored: version };
  const budgetMs = options.timeoutMs ?? OPERATION_BUDGET_MS;
  const { head } = await readStrong(ports, { path, version: 0, want: "head", budgetMs });
  if (head === undefined || head.current.version === 0) throw new QdfsError("NOT_FOUND", `${path} does not exist`, { path });
  if (!head.current.tombstone) {
    const [versions, restore] = [
      shellCommand`qdfs versions ${typedName(path)}`,
      shellCommand`qdfs restore ${`${typedName(path)}@1`}`,
    ];
    const hint = `\`${versions}\` lists the versions, and \`${restore}\` restores the first`;
    throw new QdfsError("BAD_USAGE", `${path} is not deleted: give the number of an earlier version`, { hint });
  }
  const isContent = ({ tombstone }: Version) => !tombstone;
  const recent =
    newestArchived(head) === 0
      ? [head.current, ...head.history]
      : await versionsOf(ports, path, { ...options, limit: COVERING_VERSIONS_MAX });
  const last =
    deletedBeforeMove(recent)?.content ?? recent.find(isContent) ?? (await versionsOf(ports, path, options)).find(isContent);
  if (last === undefined) throw new QdfsError("NOT_FOUND", `no version of ${path} is kept`, { path });
  // If somebody else has restored or written the file meanwhile, their version stays.
  const ifVersion = { version: head.current.version, random: head.current.operation.random };
  return { ...(await restoreKept(ports, path, last.version, { ...options, ifVersion })), restored: last.version };
}
