/** `--encrypt` and the key files of the servers. `qdfs up` passes them on. */
import { resolve } from "node:path";
import { Option } from "clipanion";
import type { KeyFiles } from "../../adapters/storage/files/key-file.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { KEY_IN_VARIABLE } from "../../core/base/minio-kms-key.ts";

/** The flags themselves, as fields of a command. */
export const encryptionOptions = {
  encrypt: () =>
    Option.Boolean("--encrypt", false, {
      description: "use encryption at rest for a new data directory, or open an encrypted one; needs --key-file",
    }),
  keyFile: () =>
    Option.String("--key-file", {
      description: "FILE key of the data directory, 32 random bytes (see docs/operations/security.md#encryption-at-rest)",
    }),
  oldKeyFile: () => Option.String("--old-key-file", { description: "FILE the previous key, to rotate to the one in --key-file" }),
};

export interface EncryptionFlags {
  readonly encrypt: boolean;
  readonly keyFile: string | undefined;
  readonly oldKeyFile: string | undefined;
}

/** The key files that the flags name, or undefined if the directory is not encrypted. @throws QdfsError BAD_USAGE */
export function keyFilesOf({ encrypt, keyFile, oldKeyFile }: EncryptionFlags): KeyFiles | undefined {
  if (!encrypt && keyFile === undefined && oldKeyFile === undefined) return undefined;
  if (!encrypt || !keyFile)
    throw new QdfsError("BAD_USAGE", "an encrypted data directory needs both --encrypt and --key-file FILE");
  const located = (file: string): string => (file === KEY_IN_VARIABLE ? file : resolve(file));
  return { current: located(keyFile), old: oldKeyFile === undefined ? undefined : located(oldKeyFile) };
}
