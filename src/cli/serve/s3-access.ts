/** What people need to use an S3 endpoint: the access key, and a first command for each tool. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { validateS3Key } from "../../core/access/s3-keys.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { type AccessKey, isGeneratedKey } from "../../frontends/iam/keys/open-keys.ts";
import { type Environment, readSecretFile, secretOfVariable } from "../../host/local/small-file.ts";
import { isSwitchedOff } from "../../host/minio/setting-words.ts";
import { localUrl } from "./service-command.ts";
import type { S3Access } from "./serving.ts";

export const REGION_DEFAULT = "us-east-1";
const KEY_ENV = "QDFS_S3_ACCESS_KEY";
export const SECRET_ENV = "QDFS_S3_SECRET_KEY";
export const MINIO_KEY_VARIABLES = [
  ["MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"],
  ["MINIO_ACCESS_KEY", "MINIO_SECRET_KEY"],
] as const;
/** Where Docker puts secrets. MinIO looks for its files there. */
const DOCKER_SECRETS = "/run/secrets";

export interface KeyFlags {
  readonly s3AccessKeyFile?: string | undefined;
  readonly s3SecretKeyFile?: string | undefined;
}

/**
 * The access key from files or the environment. In an argument, other users of the machine could see it.
 * @throws QdfsError BAD_USAGE, LOCAL_FILE
 */
export function givenKey({ s3AccessKeyFile, s3SecretKeyFile }: KeyFlags, env: Environment = process.env): AccessKey | undefined {
  const read = (variable: string, file: string | undefined) =>
    file === undefined || file === env[`${variable}_FILE`] ? secretOfVariable(variable, env) : readSecretFile(file);
  return validKey([KEY_ENV, SECRET_ENV], read(KEY_ENV, s3AccessKeyFile), read(SECRET_ENV, s3SecretKeyFile));
}

/** Defaults that MinIO's image sets, and that remain when a tool recreates the container with another image. */
const IMAGE_FILES: Environment = {
  MINIO_ACCESS_KEY_FILE: "access_key",
  MINIO_SECRET_KEY_FILE: "secret_key",
  MINIO_ROOT_USER_FILE: "access_key",
  MINIO_ROOT_PASSWORD_FILE: "secret_key",
  MINIO_KMS_SECRET_KEY_FILE: "kms_master_key",
  MINIO_CONFIG_ENV_FILE: "config.env",
};

/** Removes the default variables of MinIO's image whose secret files do not exist. */
export function withoutImageDefaults(env: Environment): Environment {
  const isMissing = (file: string) => !existsSync(file) && !existsSync(resolve(DOCKER_SECRETS, file));
  return Object.fromEntries(Object.entries(env).filter(([name, file = ""]) => file !== IMAGE_FILES[name] || !isMissing(file)));
}

/** The path of the file that one of MinIO's `_FILE` variables names. */
export function minioSecretFile(file: string | undefined): string | undefined {
  return file && !existsSync(file) ? resolve(DOCKER_SECRETS, file) : file;
}

/** The access key in MinIO's variables. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function minioKey(all: Environment = process.env): AccessKey | undefined {
  const env = withoutImageDefaults(all);
  const read = (variable: string) => {
    const found = minioSecretFile(env[`${variable}_FILE`]);
    return secretOfVariable(variable, { ...env, [`${variable}_FILE`]: found });
  };
  for (const names of MINIO_KEY_VARIABLES) {
    const key = validKey(names, read(names[0]), read(names[1]));
    if (key === undefined) continue;
    requireRootAccess(env);
    return key;
  }
  return undefined;
}

/** MinIO can turn off its root key, and leave only its other users. @throws QdfsError BAD_USAGE */
export function requireRootAccess(env: Environment): void {
  if (!isSwitchedOff(env.MINIO_API_ROOT_ACCESS)) return;
  const why = "the access key that qdfs starts with always has all rights";
  throw new QdfsError("BAD_USAGE", `MINIO_API_ROOT_ACCESS=off cannot be honoured: ${why}. Unset it, and keep that key secret`);
}

function validKey(names: readonly [string, string], accessKey = "", secretKey = ""): AccessKey | undefined {
  if (accessKey === "" && secretKey === "") return undefined;
  const unset = names[[accessKey, secretKey].indexOf("")];
  const problem = unset === undefined ? validateS3Key(accessKey, secretKey) : `${unset} is not set`;
  if (problem === undefined) return { accessKey, secretKey };
  throw new QdfsError("BAD_USAGE", `${names.join(" and ")} are not an access key and its secret: ${problem}`);
}

export function accessOf({ endpoint, accessKey, secretKey, region }: S3Access): S3Access {
  return { endpoint, accessKey, secretKey, region };
}

/** A URL that people can open, instead of one with a wildcard host such as [::]. */
export function formatListening(url: string): string {
  const local = localUrl(url);
  return local === url ? url : `${local} and this machine's other addresses`;
}

/**
 * `isSecretShown`: false if its owner has it elsewhere. The output of a server often ends up in a log, so a secret that was given
 * to an earlier start is not shown either.
 */
export function formatAccess({ endpoint, accessKey, secretKey, region }: S3Access, isSecretShown: boolean): readonly string[] {
  const local = localUrl(endpoint);
  const secret = isSecretShown && isGeneratedKey({ accessKey, secretKey }) ? secretKey : "...";
  return [
    `For S3 clients, at ${formatListening(endpoint)}:`,
    accessKey === ""
      ? `  qdfs key create --role writer    # prints an access key; the region is ${region}`
      : shellCommand`  export AWS_ACCESS_KEY_ID=${accessKey} AWS_SECRET_ACCESS_KEY=${secret} AWS_REGION=${region}`,
    shellCommand`  aws --endpoint-url ${local} s3 mb s3://photos`,
    shellCommand`  rclone copy . ${`:s3,provider=Other,env_auth,endpoint="${local}":photos`}`,
    shellCommand`  restic -r s3:${local}/backup init`,
    // Scripts that were written for MinIO wait for this line.
    `API: ${local}`,
  ];
}
