/** Reads the file of variables that MINIO_CONFIG_ENV_FILE names. deploy/image/minio-variable does so for the image's scripts. */
import { existsSync } from "node:fs";
import { findClosedDirectory } from "../../core/base/container-advice.ts";
import { KMS_VARIABLE } from "../../core/base/minio-kms-key.ts";
import { stripQuotes } from "../../core/base/text.ts";
import { localFailure } from "../../host/local/local-failure.ts";
import { type Environment, readSmallFile } from "../../host/local/small-file.ts";
import { isSwitchedOff } from "../../host/minio/setting-words.ts";
import { MINIO_KEY_VARIABLES, minioSecretFile, withoutImageDefaults } from "./s3-access.ts";

const ASSIGNMENT = /^(?:export\s+)?([\w.-]+)\s*=\s*([^\0]*)$/;

/**
 * Returns the variables that the file sets, which take precedence over the environment. Unlike MinIO, it refuses a missing file,
 * because a start without its directory and keys would look like a loss of data.
 * @throws QdfsError LOCAL_FILE
 */
export function readMinioEnvFile(env: Environment): Record<string, string> {
  const named = stripQuotes(withoutImageDefaults(env).MINIO_CONFIG_ENV_FILE ?? "");
  if (named === "" || isSwitchedOff(named)) return {};
  const file = minioSecretFile(named) ?? named;
  if (!existsSync(file) && findClosedDirectory(file) === undefined)
    throw localFailure(named, "MINIO_CONFIG_ENV_FILE names this file, but it cannot be found", "mount it, or unset the variable");
  const variables = parseAssignments(readSmallFile(file), file);
  const overridden = MINIO_KEY_VARIABLES.flat().filter((name) => variables[name]);
  return { ...Object.fromEntries(overridden.map((name) => [`${name}_FILE`, ""])), ...variables };
}

/** Commands take only the encryption key from the file, unless they were given one. It opens the token of this machine. */
export function readKmsVariable(env: Environment): Record<string, string> {
  if (env[KMS_VARIABLE] || withoutImageDefaults(env).MINIO_KMS_SECRET_KEY_FILE) return {};
  try {
    const key = readMinioEnvFile(env)[KMS_VARIABLE];
    return key ? { [KMS_VARIABLE]: key } : {};
  } catch {
    return {}; // few commands need the key, and those report that it is missing
  }
}

/** As in MinIO, a value loses only its outer quotes. A dotenv parser would change passwords that contain `#`, `$` or `\`. */
function parseAssignments(text: string, file: string): Record<string, string> {
  const entries = text.split("\n").flatMap((line, index): [string, string][] => {
    if (/^\s*(#|$)/.test(line)) return [];
    const [, name, value = ""] = ASSIGNMENT.exec(line.trim()) ?? [];
    // The line may hold a secret, so the error does not show it.
    if (name === undefined) throw localFailure(file, `line ${index + 1} is neither NAME=VALUE nor a comment`);
    return [[name, value.replace(/^(["'])(.*)\1$/s, "$2")]];
  });
  return Object.fromEntries(entries);
}
