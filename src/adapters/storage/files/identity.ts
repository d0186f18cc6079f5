/** `identity.json`: which server a data directory belongs to. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { QdfsError } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
import { KEY_IN_VARIABLE, KMS_VARIABLE } from "../../../core/base/minio-kms-key.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { systemCode } from "./file-failure.ts";
import { replaceSmallFile } from "./small-file.ts";

export type ServerRole = "datanode" | "supernode";

export interface Identity {
  readonly role: ServerRole;
  /** Empty until a cluster has admitted the server. */
  readonly clusterId: string;
  /** The DataNode's number; 0 for a SuperNode, and until the server is admitted. */
  readonly node: number;
  /** 16 random hex digits, drawn when the directory is created. So a wiped disk is a new node (I2). */
  readonly diskId: string;
  /** The key of an encrypted directory, sealed with the key in the key file (key-file.ts). */
  readonly dataKey?: string | undefined;
}

/** The arguments of a `qdfs encrypt` that has not finished. */
export interface Encrypting {
  readonly directories: readonly string[];
  readonly keyFile: string;
}

export interface StoredIdentity extends Identity {
  /** Set while only some files of the directory are encrypted. */
  readonly encrypting?: Encrypting | undefined;
}

/** Versions that do not support encryption must refuse an encrypted directory. */
const FORMAT_PLAIN = 1;
const FORMAT_ENCRYPTED = 2;
/** No version may serve a directory that is partly encrypted. */
const FORMAT_ENCRYPTING = 3;
/** Messages carry node numbers in 32 bits. */
const NODE_MAX = 2 ** 32 - 1;
const FILE = "identity.json";
export const TEMPORARY_IDENTITY = "identity.json.new";

/**
 * The identity in a directory, or undefined if there is none.
 * @throws QdfsError DATA_DIR_UNUSABLE: damaged, partly encrypted, or of a newer format
 */
export function readIdentity(directory: string): Identity | undefined {
  const identity = readStoredIdentity(directory);
  if (identity?.encrypting === undefined) return identity;
  const { directories, keyFile } = identity.encrypting;
  const command = shellCommand`qdfs encrypt ${directories} ${keyFile === KEY_IN_VARIABLE ? [] : ["--key-file", keyFile]}`;
  const variable = keyFile === KEY_IN_VARIABLE ? ` with the same ${KMS_VARIABLE}` : "";
  const message = `data directory ${directory} is partly encrypted. To finish that, run \`${command}\`${variable}`;
  throw new QdfsError("DATA_DIR_UNUSABLE", message, { path: directory, isPartlyEncrypted: true });
}

/** Like `readIdentity`, but accepts a partly encrypted directory. */
export function readStoredIdentity(directory: string): StoredIdentity | undefined {
  const path = join(directory, FILE);
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    throw error;
  }
  return parseIdentity(path, text);
}

export function writeIdentity(directory: string, identity: StoredIdentity): void {
  replaceSmallFile(directory, FILE, `${JSON.stringify({ format: formatOf(identity), ...identity }, null, 2)}\n`, 0o644);
}

function formatOf({ dataKey, encrypting }: StoredIdentity): number {
  if (dataKey === undefined) return FORMAT_PLAIN;
  return encrypting === undefined ? FORMAT_ENCRYPTED : FORMAT_ENCRYPTING;
}

const IdentityFile = v.object({
  format: v.number(),
  role: v.picklist(["datanode", "supernode"]),
  clusterId: v.string(),
  node: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(NODE_MAX)),
  diskId: v.pipe(v.string(), v.regex(/^[0-9a-f]{16}$/)),
  dataKey: v.optional(v.string()),
  encrypting: v.optional(v.object({ directories: v.array(v.string()), keyFile: v.string() })),
});
const NewerIdentity = v.object({ format: v.pipe(v.number(), v.gtValue(FORMAT_ENCRYPTING)) });

function parseIdentity(path: string, text: string): StoredIdentity {
  const damaged = () => new QdfsError("DATA_DIR_UNUSABLE", `${path} is damaged`, { path });
  const parsed = parseJson(text);
  if (v.is(NewerIdentity, parsed)) {
    const { format } = parsed;
    const message = `${path} has format ${format} of a newer qdfs; this version supports formats up to ${FORMAT_ENCRYPTING}`;
    throw new QdfsError("DATA_DIR_UNUSABLE", message, { path, format });
  }
  if (!v.is(IdentityFile, parsed)) throw damaged();
  const { format, role, clusterId, node, diskId, dataKey, encrypting } = parsed;
  if (format !== formatOf(parsed) || (encrypting && dataKey === undefined)) throw damaged();
  if (role === "datanode" ? (clusterId === "") !== (node === 0) : node !== 0) throw damaged();
  return { role, clusterId, node, diskId, ...(dataKey !== undefined && { dataKey }), ...(encrypting && { encrypting }) };
}
