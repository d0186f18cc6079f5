/**
 * `keys.json`: the keys of a server of a secure cluster. Only its owner can read the file. Servers of open clusters have none.
 * `old-keys.json`: the SuperNode's keys from before the cluster got a new key. An operator has renamed `keys.json` to this.
 * `admin-token`: the first token of an administrator, in the directory of the first SuperNode. Whoever can read it can read the
 * cluster key, too. In an encrypted directory, these files are sealed (sealing-key.ts).
 */

import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import type { ServerKeys } from "../../../core/access/keys.ts";
import { QdfsError, systemCode } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
import { requireClaim } from "./held-claims.ts";
import { withReserve } from "./reserve.ts";
import type { SealingKey } from "./sealing-key.ts";
import { replaceSmallFile } from "./small-file.ts";

/** The part of a DataDir that is needed here. */
export interface SecretsDir {
  readonly path: string;
  readonly key?: SealingKey | undefined;
}

const FORMAT = 1;
const FILE = "keys.json";
const FORMER_FILE = "old-keys.json";
const ADMIN_FILE = "admin-token";
const RECOVERY_FILE = "unshown-recovery-key";
/** The name under which each of these files is sealed. */
export const SECRET_FILES: ReadonlyMap<string, string> = new Map([
  [FILE, FILE],
  [FORMER_FILE, FILE],
  [ADMIN_FILE, ADMIN_FILE],
  [RECOVERY_FILE, RECOVERY_FILE],
]);

/** @throws QdfsError DATA_DIR_UNUSABLE: damaged, or of a newer format */
export function readServerKeys(dir: SecretsDir): ServerKeys | undefined {
  return readKeys(dir, FILE);
}

/** @throws as readServerKeys */
export function readFormerKeys(dir: SecretsDir): ServerKeys | undefined {
  return readKeys(dir, FORMER_FILE);
}

export function removeFormerKeys({ path }: SecretsDir): void {
  requireClaim(path);
  rmSync(join(path, FORMER_FILE), { force: true });
}

function readKeys(dir: SecretsDir, file: string): ServerKeys | undefined {
  const text = read(dir, file, FILE);
  const keys = text === undefined ? undefined : parsed(text);
  if (keys !== undefined || text === undefined) return keys;
  throw damaged(join(dir.path, file));
}

function damaged(path: string): QdfsError {
  return new QdfsError("DATA_DIR_UNUSABLE", `${path} is damaged, or was written by a newer qdfs`, { path });
}

/** Reads a secret file, and decrypts it if necessary. `sealedAs` is the name that the file had when it was encrypted. */
function read({ path, key }: SecretsDir, name: string, sealedAs = name): string | undefined {
  let bytes: Buffer | undefined;
  try {
    bytes = readFileSync(join(path, name));
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    throw error;
  }
  if (key !== undefined) bytes = key.open(sealedAs, bytes);
  if (bytes === undefined) throw damaged(join(path, name));
  return bytes.toString();
}

function write({ path, key }: SecretsDir, name: string, text: string): void {
  withReserve(path, () => replaceSmallFile(path, name, key?.seal(name, Buffer.from(text)) ?? text, 0o600));
}

const StoredKeys = v.object({
  format: v.literal(FORMAT),
  ...v.entriesFromList(["server", "ca", "certificate", "tlsKey", "key"], v.string()),
  tokens: v.fallback(v.array(v.pipe(v.unknown(), v.transform(String))), []),
});

function parsed(text: string): ServerKeys | undefined {
  const stored = v.safeParse(StoredKeys, parseJson(text));
  if (!stored.success) return undefined;
  const { format: _, ...keys } = stored.output;
  return keys;
}

export function writeServerKeys(dir: SecretsDir, keys: ServerKeys): void {
  write(dir, FILE, `${JSON.stringify({ format: FORMAT, ...keys }, null, 2)}\n`);
}

/** Reads the first administrator token. Undefined if this SuperNode did not create a secure cluster. */
export function readAdminToken(dir: SecretsDir): string | undefined {
  return read(dir, ADMIN_FILE)?.trim();
}

export function writeAdminToken(dir: SecretsDir, token: string): void {
  write(dir, ADMIN_FILE, `${token}\n`);
}

/** The recovery key of a cluster that `--prepare` has founded. It stays only until the first start has shown it. */
export function readUnshownRecoveryKey(dir: SecretsDir): string | undefined {
  return read(dir, RECOVERY_FILE)?.trim();
}

export function writeUnshownRecoveryKey(dir: SecretsDir, recoveryKey: string): void {
  write(dir, RECOVERY_FILE, `${recoveryKey}\n`);
}

export function removeUnshownRecoveryKey({ path }: SecretsDir): void {
  rmSync(join(path, RECOVERY_FILE), { force: true });
}
