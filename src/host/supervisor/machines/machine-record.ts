/**
 * `machine.json`: the cluster that a machine belongs to, and the machine's credentials. Each of its directories has a copy, which
 * only the owner can read. With --encrypt, the content is sealed with the key file.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import type { KeyFiles } from "../../../adapters/storage/files/key-file.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { HOW_TO_ENCRYPT } from "../../../core/cluster/levels/encryption.ts";
import { keyFileOf, readPrivateFile, writePrivateFile } from "../private-file.ts";
import { MACHINE_FILE } from "../up-directory.ts";

/** Format 1 has the same fields. Programs that know only that one refuse the directories before they start any server. */
const FORMAT = 2;
const Count = v.pipe(v.number(), v.integer(), v.minValue(0));

const StoredRecord = v.object({
  format: v.picklist([1, FORMAT]),
  /** Counts the changes, so that the newest copy is used. */
  revision: Count,
  clusterId: v.string(),
  /** The machine's name in the list. */
  name: v.string(),
  /** The token of the machine's own administrator account. */
  token: v.string(),
  /** See access/cluster-secret.ts. */
  machineKey: v.string(),
  /** The cluster secret, only if qdfs has generated it for a list of plain directories. */
  secret: v.optional(v.string()),
  /** The offset of each DataNode's port, by the DataNode's `place`. A disk that replaces another one gets the same port. */
  slots: v.record(v.string(), Count),
  /** The ID of the disk that was last seen at each place. */
  disks: v.optional(v.record(v.string(), v.string())),
  /** The listed directory that holds this machine's SuperNode. */
  superNodeIn: v.optional(v.string()),
  /** On how many of its disks a single machine runs a SuperNode, at most. Undefined means one. */
  superNodes: v.optional(Count),
  /** True if qdfs has chosen `superNodes`, so that the number may rise when disks are added. */
  hasDefaultSuperNodes: v.optional(v.boolean()),
  /** The ID of the DataNode's disk on which each further SuperNode is, by the offset of its port. */
  furtherOn: v.optional(v.record(v.string(), v.string())),
  /** The --port under which the map has last named several SuperNodes of this machine. With another one, they all move. */
  mappedPort: v.optional(Count),
  /** The default number of copies that the cluster has reached. A list that allows more makes the cluster grow. */
  copies: Count,
  /** True until all machines of a new cluster have joined. */
  isFounding: v.boolean(),
  /** The disks of the machines that `qdfs recover` has given up (given-up.ts). */
  givenUp: v.optional(v.array(v.string())),
  /** The new names that `qdfs renumber` has confirmed, by the old ones (renames.ts). */
  renames: v.optional(v.record(v.string(), v.string())),
});

export type MachineRecord = Readonly<Omit<v.InferOutput<typeof StoredRecord>, "format">> & {
  /** Set if the record was read in an earlier format. */
  readonly isOutdated?: true;
};

/**
 * Undefined: the directory has no record. With "recorded", a sealed record is opened with the key file that the server used.
 * @throws QdfsError LOCAL_FILE, DATA_DIR_UNUSABLE, WRONG_KEY
 */
export function readMachineRecord(root: string, keyFiles: KeyFiles | "recorded" | undefined): MachineRecord | undefined {
  const path = join(root, MACHINE_FILE);
  if (!existsSync(path)) return undefined;
  const stored = readPrivateFile(root, MACHINE_FILE, keyFiles);
  if (!v.is(StoredRecord, stored))
    throw new QdfsError("DATA_DIR_UNUSABLE", `${path} is damaged, or was written by a newer qdfs`, { path });
  if (typeof keyFiles === "object" && !hasSealedRecord(root))
    throw new QdfsError("WRONG_KEY", `data directory ${root} is not encrypted. ${HOW_TO_ENCRYPT}`, { path });
  const { format, ...record } = stored;
  return format === FORMAT ? record : { ...record, isOutdated: true };
}

/** @throws QdfsError LOCAL_FILE */
export function hasSealedRecord(root: string): boolean {
  return keyFileOf(root, MACHINE_FILE) !== undefined;
}

/** Durable and atomic. It creates the directory if that is missing. */
export function writeMachineRecord(root: string, { isOutdated, ...record }: MachineRecord, keyFiles: KeyFiles | undefined): void {
  writePrivateFile(root, MACHINE_FILE, { format: FORMAT, ...record }, keyFiles);
}
