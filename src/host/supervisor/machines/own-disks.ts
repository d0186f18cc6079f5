/** Decides at the start of a machine which disks are its own, and whether it can begin without the others. Pure. */

import { machineKeyOf } from "../../../core/access/cluster-secret.ts";
import { detailsOf } from "../../../core/base/error-details.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import type { DiskProblem } from "../../../core/cluster/health/disk-problem.ts";
import { type Directory, hasData, unlessForeign } from "./directories.ts";
import type { MachineList } from "./machine-list.ts";
import type { MachineRecord } from "./machine-record.ts";
import { formerNameOf } from "./renames.ts";

export interface DiskOwner {
  readonly name: string;
  readonly list: MachineList;
  readonly secret: string | undefined;
}

/**
 * Marks foreign directories as unusable. A bad disk must not keep the others from serving, but a mistake in the command stops the
 * start, and so does an unfinished `qdfs encrypt`.
 * @throws QdfsError BAD_USAGE; WRONG_KEY, LOCAL_FILE or DATA_DIR_UNUSABLE, unless other directories belong to a member
 */
export function sortDirectories(directories: readonly Directory[], owner: DiskOwner): readonly Directory[] {
  for (const { failure } of directories) if (detailsOf(failure, "DATA_DIR_UNUSABLE").isPartlyEncrypted) throw failure;
  if (directories.every(({ record }) => record === undefined))
    for (const { failure, fault } of directories) if (failure !== undefined && fault === undefined) throw failure;
  for (const [one, other] of Map.groupBy(directories, ({ realPath }) => realPath).values())
    if (one?.realPath && other) throw new QdfsError("BAD_USAGE", `${one.path} and ${other.path} are the same directory`);
  const own = ownRecord(directories, owner);
  return directories.map((directory) => {
    if (own !== undefined) return unlessForeign(directory, own);
    const { record } = directory;
    const isListed = record !== undefined && owner.list.some(({ name }) => name === record.name);
    return isListed ? unlessForeign(directory, { ...record, name: owner.name, disks: {} }) : directory;
  });
}

/** A record with the machine's name. Between clusters, the secret decides, and then the number of disks. A tie gives none. */
function ownRecord(directories: readonly Directory[], { name, secret }: DiskOwner): MachineRecord | undefined {
  const named = directories.flatMap(({ record }) => (record?.name === name ? [record] : []));
  const fitting = named.filter(({ machineKey }) => secret !== undefined && machineKey === machineKeyOf(secret));
  const clusters = Map.groupBy(fitting.length > 0 ? fitting : named, ({ clusterId }) => clusterId);
  const [most = [], next = []] = [...clusters.values()].sort((a, b) => b.length - a.length);
  return most.length > next.length ? most.sort((a, b) => b.revision - a.revision)[0] : undefined;
}

/**
 * Whether the machine can do nothing until a disk is back. A member starts with the disks that it has. A machine without any data
 * can join the others with the secret, so that its gateway serves. It does not if it has a foreign disk: its name may be wrong.
 */
export function mustAwaitDisks(directories: readonly Directory[], { name, list, secret }: DiskOwner): boolean {
  if (directories.every(({ fault }) => fault === undefined) || directories.some(({ record }) => record?.name === name))
    return false;
  if (formerNameOf(directories, list, name) !== undefined) return false;
  return secret === undefined || list.length === 1 || directories.some((one) => hasData(one) || one.fault === "foreign");
}

/** The problems of the unusable directories, without the addresses of their DataNodes. */
export function problemsOf(machine: string, directories: readonly Directory[]): readonly DiskProblem[] {
  return directories.flatMap(({ path, failure, fault = "failed" }) =>
    failure === undefined ? [] : [{ machine, directory: path, fault, error: failure.message, addresses: [] }],
  );
}
