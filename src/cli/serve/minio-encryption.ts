/** Decides whether MINIO_KMS_SECRET_KEY encrypts the directories of `qdfs server`. It never applies to existing plain ones. */
import { existsSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { QdfsError } from "../../core/base/errors.ts";
import { KEY_IN_VARIABLE, KMS_VARIABLE, kmsKeyNameIn, requireKmsKey } from "../../core/base/minio-kms-key.ts";
import { HOW_TO_ENCRYPT } from "../../core/cluster/levels/encryption.ts";
import { type Environment, secretOfVariable } from "../../host/local/small-file.ts";
import { isSwitchedOff } from "../../host/minio/setting-words.ts";
import type { Directory } from "../../host/supervisor/machines/directories.ts";
import { asDataDirFailure, clusterRootOf, isServerDirectory } from "../../host/supervisor/up-directory.ts";
import { type EncryptionFlags, keyFilesOf } from "../flags/encryption-flags.ts";
import type { Output } from "../output/output.ts";
import { minioSecretFile, withoutImageDefaults } from "./s3-access.ts";

export const KMS_VARIABLES = [KMS_VARIABLE, "MINIO_KMS_SECRET_KEY_FILE", "MINIO_KMS_AUTO_ENCRYPTION"] as const;
const [, FILE_VARIABLE, AUTO_VARIABLE] = KMS_VARIABLES;

export interface MinioKms {
  readonly variable: string;
  readonly key: Uint8Array;
  readonly keyName: string;
  /** The value for --key-file. */
  readonly keyFile: string;
  /** MINIO_KMS_AUTO_ENCRYPTION demands that every object is encrypted. */
  readonly isRequired: boolean;
}

export interface Encryption {
  readonly flags: EncryptionFlags;
  readonly warning?: string;
}

/** @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function minioKmsOf(all: Environment): MinioKms | undefined {
  const env = withoutImageDefaults(all);
  const [value, fileName, auto] = KMS_VARIABLES.map((name) => (isSwitchedOff(env[name]) ? undefined : env[name] || undefined));
  const file = minioSecretFile(fileName);
  const text = secretOfVariable(KMS_VARIABLE, { [KMS_VARIABLE]: value, [FILE_VARIABLE]: file });
  const isRequired = auto !== undefined;
  if (text === undefined && isRequired) throw new QdfsError("BAD_USAGE", `${AUTO_VARIABLE} needs ${KMS_VARIABLE}`);
  if (text === undefined) return undefined;
  const source = file
    ? { variable: FILE_VARIABLE, keyFile: resolve(file) }
    : { variable: KMS_VARIABLE, keyFile: KEY_IN_VARIABLE };
  return { ...source, key: requireKmsKey(text, file ?? KMS_VARIABLE), keyName: kmsKeyNameIn(text), isRequired };
}

/** `isPlain`: servers have run in the directories without encryption. @throws QdfsError BAD_USAGE */
function encryptionOf(
  { encrypt, keyFile, oldKeyFile }: EncryptionFlags,
  kms: MinioKms | undefined,
  isPlain: boolean,
): Encryption {
  const flags = { encrypt, keyFile, oldKeyFile };
  if (kms === undefined || keyFile !== undefined) return { flags };
  if (encrypt || !isPlain) {
    const warning = `${kms.variable} encrypts this machine's data. If you lose that key, you lose the data, so keep a copy`;
    return { flags: { encrypt: true, keyFile: kms.keyFile, oldKeyFile }, warning };
  }
  const why = `the data is NOT encrypted, because this cluster was created without ${kms.variable}`;
  if (kms.isRequired)
    throw new QdfsError("BAD_USAGE", `${AUTO_VARIABLE} cannot be honoured: ${why}. Unset it to start without. ${HOW_TO_ENCRYPT}`);
  return { flags, warning: `${why}. Requests for AES256 are refused. ${HOW_TO_ENCRYPT}` };
}

/**
 * Decides for a single directory, and checks the key against it without writing anything.
 * @throws QdfsError WRONG_KEY, BAD_USAGE, LOCAL_FILE
 */
export async function encryptionOfDirectory(
  given: EncryptionFlags,
  kms: MinioKms | undefined,
  dataDir: string | undefined,
): Promise<Encryption> {
  const servers = dataDir === undefined ? [] : await serversIn(clusterRootOf(dataDir));
  const encrypted = servers.find(({ isEncrypted }) => isEncrypted);
  const encryption = encryptionOf(given, kms, servers.length > 0 && encrypted === undefined);
  if (encrypted !== undefined)
    (await import("../../adapters/storage/data-dir.ts")).keyOf(encrypted.path, keyFilesOf(encryption.flags));
  return encryption;
}

/** Decides for the listed directories of a machine. `inspect` reads them without a key. @throws QdfsError BAD_USAGE */
export async function encryptionOfDisks(
  given: EncryptionFlags,
  kms: MinioKms | undefined,
  inspect: () => Promise<readonly Directory[]>,
): Promise<Encryption> {
  const directories = kms === undefined ? [] : await inspect();
  const isPlain =
    directories.every(({ failure }) => failure?.code !== "WRONG_KEY") &&
    directories.some(({ record, superNode, dataNodes }) => record || [superNode, ...dataNodes].some(({ identity }) => identity));
  return encryptionOf(given, kms, isPlain);
}

export function warnAboutEncryption(output: Output, { flags, warning }: Encryption): void {
  if (warning !== undefined) output.warning(warning, { encrypted: flags.encrypt, message: warning });
}

/** The server directories that have an identity, beginning with the SuperNodes. @throws QdfsError LOCAL_FILE */
async function serversIn(root: string): Promise<readonly { readonly path: string; readonly isEncrypted: boolean }[]> {
  const { readIdentity } = await import("../../adapters/storage/files/identity.ts");
  (await import("../../host/supervisor/server-directories.ts")).refusePartlyEncrypted(root);
  try {
    const names = existsSync(root) ? readdirSync(root).filter(isServerDirectory).sort().reverse() : [];
    return names.flatMap((name) => {
      const path = join(root, name);
      try {
        const identity = readIdentity(path);
        return identity === undefined ? [] : [{ path, isEncrypted: identity.dataKey !== undefined }];
      } catch {
        return []; // The server of this directory reports the failure, and the others may run without it.
      }
    });
  } catch (error) {
    throw asDataDirFailure(error, root);
  }
}
