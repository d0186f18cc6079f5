/**
 * The key file of an encrypted data directory. It opens the directory's own key, which is in `identity.json` and never changes.
 * So a new key file only means that this one key is sealed again.
 */
import { randomBytes } from "node:crypto";
import { readFileSync, realpathSync } from "node:fs";
import { relative } from "node:path";
import { messageOf, QdfsError } from "../../base/errors.ts";
import { KEY_BYTES, SealingKey } from "./sealing-key.ts";

export interface KeyFiles {
  readonly current: string;
  /** The previous key file. */
  readonly old?: string | undefined;
}

const DATA_KEY = "data key";

/** @throws QdfsError LOCAL_FILE */
export function readKeyFile(path: string): SealingKey {
  let secret: Buffer;
  try {
    secret = readFileSync(path);
  } catch (error) {
    throw new QdfsError("LOCAL_FILE", `cannot read the key file: ${messageOf(error)}. ${howToMake(path)}`, { path });
  }
  if (secret.length === KEY_BYTES) return new SealingKey(secret);
  throw new QdfsError("LOCAL_FILE", `${path} has ${secret.length} bytes, but a key has ${KEY_BYTES}. ${howToMake(path)}`, {
    path,
  });
}

/** qdfs never makes a key file. Otherwise the key might never be copied, or sit unnoticed on a disk that a restart wipes. */
function howToMake(path: string): string {
  return `For a new server, make one with \`(umask 077; head -c ${KEY_BYTES} /dev/urandom > ${path})\`, and keep a copy elsewhere`;
}

/** @throws QdfsError BAD_USAGE: whoever has the disk would have the key, too */
export function requireOutside(directory: string, keyFile: string): void {
  if (relative(realpathSync(directory), realpathSync(keyFile)).startsWith("..")) return;
  throw new QdfsError("BAD_USAGE", `the key file ${keyFile} must not be in the data directory ${directory}`);
}

/** Opens what was sealed with one of the key files. Undefined: neither file opens it. @throws QdfsError LOCAL_FILE */
export function openWith({ current, old }: KeyFiles, name: string, bytes: Uint8Array): Buffer | undefined {
  return readKeyFile(current).open(name, bytes) ?? (old === undefined ? undefined : readKeyFile(old).open(name, bytes));
}

/** A new key for a directory, as it is stored. @throws QdfsError LOCAL_FILE */
export function newDataKey(files: KeyFiles): string {
  return sealedWith(files, randomBytes(KEY_BYTES));
}

function sealedWith({ current }: KeyFiles, secret: Uint8Array): string {
  return readKeyFile(current).seal(DATA_KEY, secret).toString("base64");
}

/**
 * The key of a directory. `stored`: what to store instead, because the key file was replaced. Undefined: neither file opens it.
 * @throws QdfsError LOCAL_FILE
 */
export function openDataKey(stored: string, files: KeyFiles): { readonly key: SealingKey; readonly stored: string } | undefined {
  const bytes = Buffer.from(stored, "base64");
  const current = openWith({ current: files.current }, DATA_KEY, bytes);
  const secret = current ?? openWith(files, DATA_KEY, bytes);
  return secret && { key: new SealingKey(secret), stored: current ? stored : sealedWith(files, secret) };
}
