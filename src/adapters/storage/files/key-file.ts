/**
 * The key file of an encrypted data directory. Its key wraps the directory's own data key, which is stored in `identity.json` and
 * never changes. Rotating the key file therefore only re-encrypts that one key.
 */

import { randomBytes } from "node:crypto";
import { realpathSync } from "node:fs";
import { relative, sep } from "node:path";
import { withReadAdvice } from "../../../core/base/container-advice.ts";
import { messageOf, QdfsError, systemCode } from "../../../core/base/errors.ts";
import { KEY_IN_VARIABLE, KMS_VARIABLE, kmsKeyIn, requireKmsKey } from "../../../core/base/minio-kms-key.ts";
import { decodeText, readUpTo } from "../../../core/base/saved-file.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { stripQuotes } from "../../../core/base/text.ts";
import { KEY_BYTES, SealingKey } from "./sealing-key.ts";

export interface KeyFiles {
  readonly current: string;
  /** The previous key file. */
  readonly old?: string | undefined;
}

export const HOW_TO_UNLOCK = `add --encrypt --key-file FILE, or give \`qdfs server\` the ${KMS_VARIABLE} that it had`;

const DATA_KEY = "data key";
const FILE_BYTES_MAX = 1024;

/**
 * The file has the bytes of the key, or their text in base64 or hex, as a password manager keeps it. It may also have
 * MinIO's KMS key, from which the key is derived.
 * @param isNew nothing is encrypted with it yet. Only then would a new key help
 * @throws QdfsError LOCAL_FILE
 */
export function readKeyFile(path: string, isNew = false): SealingKey {
  if (path === KEY_IN_VARIABLE) return keyInVariable();
  const unusable = (message: string) => new QdfsError("LOCAL_FILE", message, { path });
  let bytes: Buffer | undefined;
  try {
    bytes = readUpTo(path, FILE_BYTES_MAX);
  } catch (error) {
    const advice = isNew ? howToMake(path) : "Put it back from your copy; a new key opens nothing";
    const failure = unusable(
      `cannot read the key file: ${messageOf(error)}${systemCode(error) === "ENOENT" ? `. ${advice}` : ""}`,
    );
    throw withReadAdvice(failure, error, path);
  }
  const secret = bytes && secretIn(bytes);
  if (secret !== undefined) return new SealingKey(secret);
  const kmsKey = bytes && kmsKeyIn(decodeText(bytes));
  if (kmsKey !== undefined) return derivedFromKms(kmsKey);
  const has = `${path} has ${bytes?.length ?? `more than ${FILE_BYTES_MAX}`} bytes`;
  const isLine = bytes !== undefined && /^\r?\n$/.test(bytes.toString("latin1", KEY_BYTES));
  const or = isLine ? "; it ends with a line break, which an editor may have added" : ", or is their text in base64 or hex";
  throw unusable(`${has}, but a key has ${KEY_BYTES}${or}`);
}

/** Derives the key that wraps the data keys. Stored data depends on this derivation, so it must never change. */
function derivedFromKms(kmsKey: Uint8Array): SealingKey {
  return new SealingKey(new SealingKey(kmsKey).derived("qdfs encryption at rest"));
}

/** @throws QdfsError WRONG_KEY, BAD_USAGE */
function keyInVariable(): SealingKey {
  const text = process.env[KMS_VARIABLE];
  if (!text) throw new QdfsError("WRONG_KEY", `the key of the data directory is in ${KMS_VARIABLE}, which is not set`);
  return derivedFromKms(requireKmsKey(text, KMS_VARIABLE));
}

function secretIn(bytes: Buffer): Buffer | undefined {
  if (bytes.length === KEY_BYTES) return bytes;
  const text = stripQuotes(decodeText(bytes)).replace(/\s/g, "");
  if (/^[\da-f]{64}$/i.test(text)) return Buffer.from(text, "hex");
  return /^[\w+/-]{43}=$/.test(text) ? Buffer.from(text, "base64") : undefined;
}

/**
 * Tells the operator how to create a key file. qdfs never creates one itself, because the key might then never be backed up, or
 * sit unnoticed on a disk that a restart wipes. With `set -C`, the command overwrites nothing.
 */
function howToMake(path: string): string {
  const make = shellCommand`(set -C; umask 077; head -c ${KEY_BYTES} /dev/urandom > ${path})`;
  return `For a new server, make one with \`${make}\`, and keep a copy elsewhere`;
}

/** @throws QdfsError BAD_USAGE: whoever has the disk would have the key, too */
export function requireOutside(directory: string, keyFile: string): void {
  if (keyFile === KEY_IN_VARIABLE || relative(realpathSync(directory), realpathSync(keyFile)).split(sep)[0] === "..") return;
  throw new QdfsError("BAD_USAGE", `the key file ${keyFile} must not be in the data directory ${directory}`);
}

/**
 * Decrypts bytes with the current key file, or else the old one. Returns undefined if neither works.
 * @throws QdfsError LOCAL_FILE
 */
export function openWith({ current, old }: KeyFiles, name: string, bytes: Uint8Array): Buffer | undefined {
  return readKeyFile(current).open(name, bytes) ?? (old === undefined ? undefined : readKeyFile(old).open(name, bytes));
}

/**
 * Generates a data key for a directory, and returns it encrypted with the key file, ready to store.
 * @throws QdfsError LOCAL_FILE
 */
export function newDataKey(files: KeyFiles): string {
  return sealedWith(files, randomBytes(KEY_BYTES));
}

function sealedWith({ current }: KeyFiles, secret: Uint8Array): string {
  return readKeyFile(current).seal(DATA_KEY, secret).toString("base64");
}

/**
 * Decrypts a directory's data key; undefined if neither key file works. The returned `stored` is the form to store from now on,
 * which differs from the given one if the key file was rotated.
 * @throws QdfsError LOCAL_FILE
 */
export function openDataKey(stored: string, files: KeyFiles): { readonly key: SealingKey; readonly stored: string } | undefined {
  const bytes = Buffer.from(stored, "base64");
  const current = openWith({ current: files.current }, DATA_KEY, bytes);
  const secret = current ?? openWith(files, DATA_KEY, bytes);
  return secret && { key: new SealingKey(secret), stored: current ? stored : sealedWith(files, secret) };
}
