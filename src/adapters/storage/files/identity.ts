/** `identity.json`: which server a data directory belongs to. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { QdfsError, systemCode } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
import { KEY_IN_VARIABLE, KMS_VARIABLE } from "../../../core/base/minio-kms-key.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { STORE_LEVEL } from "../../../core/cluster/levels/store-level.ts";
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

/** The field `format` is one of these states, plus 100 times the store level of the program that has written it. */
const [PLAIN, ENCRYPTED, ENCRYPTING] = [1, 2, 3];
const FORMATS_PER_LEVEL = 100;
const LEVEL_MARK = STORE_LEVEL * FORMATS_PER_LEVEL;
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
  return readIdentityFile(directory)?.identity;
}

/** Whether programs of earlier store levels refuse the directory. `writeIdentity` marks it. */
export function isMarked(directory: string): boolean {
  return readIdentityFile(directory)?.isMarked ?? false;
}

interface ParsedIdentity {
  readonly identity: StoredIdentity;
  readonly isMarked: boolean;
}

function readIdentityFile(directory: string): ParsedIdentity | undefined {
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
  const format = LEVEL_MARK + stateOf(identity);
  replaceSmallFile(directory, FILE, `${JSON.stringify({ format, ...identity }, null, 2)}\n`, 0o644);
}

function stateOf({ dataKey, encrypting }: StoredIdentity): number {
  if (dataKey === undefined) return PLAIN;
  return encrypting === undefined ? ENCRYPTED : ENCRYPTING;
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
const NewerIdentity = v.object({ format: v.pipe(v.number(), v.gtValue(LEVEL_MARK + ENCRYPTING)) });

function parseIdentity(path: string, text: string): ParsedIdentity {
  const damaged = () => new QdfsError("DATA_DIR_UNUSABLE", `${path} is damaged`, { path });
  const parsed = parseJson(text);
  if (v.is(NewerIdentity, parsed)) {
    const { format } = parsed;
    const message = `${path} has format ${format} of a newer qdfs; this version supports formats up to ${LEVEL_MARK + ENCRYPTING}`;
    throw new QdfsError("DATA_DIR_UNUSABLE", message, { path, format });
  }
  if (!v.is(IdentityFile, parsed)) throw damaged();
  const { format, role, clusterId, node, diskId, dataKey, encrypting } = parsed;
  if (format % FORMATS_PER_LEVEL !== stateOf(parsed) || (encrypting && dataKey === undefined)) throw damaged();
  if (role === "datanode" ? (clusterId === "") !== (node === 0) : node !== 0) throw damaged();
  const identity = {
    role,
    clusterId,
    node,
    diskId,
    ...(dataKey !== undefined && { dataKey }),
    ...(encrypting && { encrypting }),
  };
  return { identity, isMarked: format > LEVEL_MARK };
}
