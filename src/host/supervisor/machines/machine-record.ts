/**
 * `machine.json`: the cluster that a machine belongs to, and the machine's credentials. Each of its directories has a copy, which
 * only the owner can read. With --encrypt, the content is sealed with the key file.
 */
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { HOW_TO_UNLOCK, type KeyFiles, openWith, readKeyFile } from "../../../adapters/storage/files/key-file.ts";
import { replaceSmallFile } from "../../../adapters/storage/files/small-file.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
import { HOW_TO_ENCRYPT } from "../../../core/cluster/levels/encryption.ts";
import { readSmallFile } from "../../local/small-file.ts";
import { MACHINE_FILE } from "../up-directory.ts";

const FORMAT = 1;
const Count = v.pipe(v.number(), v.integer(), v.minValue(0));

const StoredRecord = v.object({
  format: v.literal(FORMAT),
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
  /** Whether the last start served S3 over HTTPS. Releases before 0.9.0 ignore this. */
  servedHttps: v.optional(v.boolean()),
  /** The default number of copies that the cluster has reached. A list that allows more makes the cluster grow. */
  copies: Count,
  /** True until all machines of a new cluster have joined. */
  isFounding: v.boolean(),
  /** The disks of the machines that `qdfs recover` has given up (given-up.ts). */
  givenUp: v.optional(v.array(v.string())),
  /** The new names that `qdfs renumber` has confirmed, by the old ones (renames.ts). */
  renames: v.optional(v.record(v.string(), v.string())),
});
const SealedRecord = v.object({ format: v.literal(FORMAT), keyFile: v.string(), sealed: v.string() });

export type MachineRecord = Readonly<Omit<v.InferOutput<typeof StoredRecord>, "format">>;

/**
 * Undefined: the directory has no record. With "recorded", a sealed record is opened with the key file that the server used.
 * @throws QdfsError LOCAL_FILE, DATA_DIR_UNUSABLE, WRONG_KEY
 */
export function readMachineRecord(root: string, keyFiles: KeyFiles | "recorded" | undefined): MachineRecord | undefined {
  const path = join(root, MACHINE_FILE);
  if (!existsSync(path)) return undefined;
  let stored = parseJson(readSmallFile(path));
  if (v.is(SealedRecord, stored)) {
    if (keyFiles === undefined)
      throw new QdfsError("WRONG_KEY", `data directory ${root} is encrypted; ${HOW_TO_UNLOCK}`, { path });
    const files = keyFiles === "recorded" ? { current: stored.keyFile } : keyFiles;
    const opened = openWith(files, MACHINE_FILE, Buffer.from(stored.sealed, "base64"));
    if (opened === undefined) throw new QdfsError("WRONG_KEY", `${files.current} is not the key of ${path}`, { path });
    stored = parseJson(opened.toString());
  } else if (typeof keyFiles === "object" && v.is(StoredRecord, stored)) {
    throw new QdfsError("WRONG_KEY", `data directory ${root} is not encrypted. ${HOW_TO_ENCRYPT}`, { path });
  }
  if (!v.is(StoredRecord, stored))
    throw new QdfsError("DATA_DIR_UNUSABLE", `${path} is damaged, or was written by a newer qdfs`, { path });
  const { format: _, ...record } = stored;
  return record;
}

/** @throws QdfsError LOCAL_FILE */
export function hasSealedRecord(root: string): boolean {
  const path = join(root, MACHINE_FILE);
  return existsSync(path) && v.is(SealedRecord, parseJson(readSmallFile(path)));
}

/** Durable and atomic. It creates the directory if that is missing. */
export function writeMachineRecord(root: string, record: MachineRecord, keyFiles: KeyFiles | undefined): void {
  const plain = { format: FORMAT, ...record };
  const seal = (keyFile: string) => readKeyFile(keyFile, true).seal(MACHINE_FILE, Buffer.from(JSON.stringify(plain)));
  const stored = keyFiles
    ? { format: FORMAT, keyFile: keyFiles.current, sealed: seal(keyFiles.current).toString("base64") }
    : plain;
  mkdirSync(root, { recursive: true });
  replaceSmallFile(root, MACHINE_FILE, `${JSON.stringify(stored, null, 2)}\n`, 0o600);
}
