/** `identity.json`: which server a data directory belongs to. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { QdfsError } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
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

/** Versions that do not support encryption must refuse an encrypted directory. */
const FORMAT_PLAIN = 1;
const FORMAT = 2;
/** Messages carry node numbers in 32 bits. */
const NODE_MAX = 2 ** 32 - 1;
const FILE = "identity.json";
export const TEMPORARY_IDENTITY = "identity.json.new";

/**
 * The identity in a directory, or undefined if there is none.
 * @throws QdfsError DATA_DIR_UNUSABLE: damaged, or of a newer format
 */
export function readIdentity(directory: string): Identity | undefined {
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

export function writeIdentity(directory: string, identity: Identity): void {
  const format = identity.dataKey === undefined ? FORMAT_PLAIN : FORMAT;
  replaceSmallFile(directory, FILE, `${JSON.stringify({ format, ...identity }, null, 2)}\n`, 0o644);
}

const StoredIdentity = v.object({
  format: v.picklist([FORMAT_PLAIN, FORMAT]),
  role: v.picklist(["datanode", "supernode"]),
  clusterId: v.string(),
  node: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(NODE_MAX)),
  diskId: v.pipe(v.string(), v.regex(/^[0-9a-f]{16}$/)),
  dataKey: v.optional(v.string()),
});
const NewerIdentity = v.object({ format: v.pipe(v.number(), v.gtValue(FORMAT)) });

function parseIdentity(path: string, text: string): Identity {
  const damaged = () => new QdfsError("DATA_DIR_UNUSABLE", `${path} is damaged`, { path });
  const parsed = parseJson(text);
  if (v.is(NewerIdentity, parsed)) {
    const { format } = parsed;
    const message = `${path} has format ${format} of a newer qdfs; this version supports formats up to ${FORMAT}`;
    throw new QdfsError("DATA_DIR_UNUSABLE", message, { path, format });
  }
  if (!v.is(StoredIdentity, parsed)) throw damaged();
  const { format, role, clusterId, node, diskId, dataKey } = parsed;
  if ((format === FORMAT_PLAIN) !== (dataKey === undefined)) throw damaged();
  if (role === "datanode" ? (clusterId === "") !== (node === 0) : node !== 0) throw damaged();
  return { role, clusterId, node, diskId, ...(dataKey !== undefined && { dataKey }) };
}
