/** Starts a new backup. Nothing else creates a target or a key, so an unmounted disk is never mistaken for an empty one. */

import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname, isAbsolute, resolve } from "node:path";
import { syncDirectoryNow } from "../../../adapters/storage/files/directory-sync.ts";
import { readKeyFile } from "../../../adapters/storage/files/key-file.ts";
import { KEY_BYTES } from "../../../adapters/storage/files/sealing-key.ts";
import type { Client } from "../../../client/client.ts";
import { ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import { kmsKeyIn } from "../../../core/base/minio-kms-key.ts";
import { canEncrypt } from "../../../core/cluster/levels/encryption.ts";
import type { Runtime } from "../../../core/ports.ts";
import { asLocalFailure } from "../../local/local-failure.ts";
import { writeAndFlush } from "../../local/replace-file.ts";
import { Backup } from "../format/backup.ts";
import { HEADER_FILE, LOCKS } from "../format/records.ts";
import { readStoreSettings } from "../settings/read-settings.ts";
import type { Target } from "../target/target.ts";
import { BackupLock, deleteLock } from "./lock.ts";
import { realPathOf, requireOutsideDataDirectory, requireOutsideStore } from "./outside-store.ts";

/** Creates the key file unless it exists. Without one, the backup is plain. @throws QdfsError ALREADY_EXISTS, BAD_USAGE */
export async function initBackup(client: Client, runtime: Runtime, target: Target, keyFile: string | undefined): Promise<Backup> {
  if (keyFile === undefined) requirePlainAllowed(client);
  else if (isAbsolute(target.address) && realPathOf(resolve(keyFile)).startsWith(`${realPathOf(target.address)}/`))
    throw new QdfsError("BAD_USAGE", `the key ${keyFile} must not be inside the backup that it protects`);
  requireOutsideDataDirectory(target);
  await readStoreSettings(client, runtime); // a caller without the rights for a backup must not create one
  await target.create();
  if (keyFile === undefined && (await target.isPublic?.()))
    throw new QdfsError("WRONG_STATE", `anybody can read ${target.address}, and a plain backup has all files and secret keys`, {
      hint: "choose a private bucket, or use --backup-key FILE instead of --plain",
    });
  // A first run that was interrupted may be repeated with the same flags, as Kubernetes does with a Job.
  const begun = await Backup.open(target, keyFile).catch(ignoreFailure);
  if (begun && (await begun.generationNames()).length === 0) return begun;
  await requireEmpty(target);
  const lock = new BackupLock(target, runtime.timers);
  const backup = await lock.holding(async () => {
    await requireOutsideStore(client, target, lock);
    await requireEmpty(target); // a second header would make the first one's generations unreadable
    if (keyFile !== undefined) prepareKey(keyFile);
    return await Backup.create(target, keyFile);
  });
  // The first run would take a lock that this process could not release for that of another backup.
  await deleteLock(target, lock.name);
  return backup;
}

/** @throws QdfsError BAD_USAGE */
export function requirePlainAllowed({ map }: Client): void {
  if (!canEncrypt(map)) return;
  throw new QdfsError("BAD_USAGE", "the store is encrypted, so its backup must be encrypted, too", {
    hint: "start a new backup with --init --backup-key FILE",
  });
}

async function requireEmpty(target: Target): Promise<void> {
  if ((await target.get(HEADER_FILE)) !== undefined)
    throw new QdfsError("ALREADY_EXISTS", `${target.address} already holds a backup`, { hint: "leave out --init to add to it" });
  for await (const { name } of target.list("")) {
    if (name.startsWith(LOCKS) || name.startsWith(`${HEADER_FILE}.`)) continue; // left by an interrupted --init
    throw new QdfsError("ALREADY_EXISTS", `${target.address} is not empty: it has ${JSON.stringify(name)}`, {
      hint: "a backup needs a directory or a prefix of its own",
    });
  }
}

function prepareKey(file: string): void {
  try {
    if (!existsSync(file)) {
      writeAndFlush(file, Buffer.from(`${randomBytes(KEY_BYTES).toString("hex")}\n`));
      syncDirectoryNow(dirname(file));
    }
    if (statSync(file).isFIFO())
      throw new QdfsError(
        "LOCAL_FILE",
        `${file} is a pipe, but --init needs the key in a file. Later runs can read it from a pipe`,
      );
    readKeyFile(file);
    if (kmsKeyIn(readFileSync(file, "utf8")) !== undefined)
      throw new QdfsError("BAD_USAGE", `${file} is a KMS key of MinIO, but a backup needs a key of its own; name a new file`);
  } catch (error) {
    throw asLocalFailure(error, file);
  }
}
