/** Reads MinIO's variables for `qdfs import DIR` and its dry run in the same way as `qdfs server` does. */
import type { QdfsError } from "../../core/base/errors.ts";
import type { Environment } from "../../host/local/small-file.ts";
import type { ServerSetup } from "../../host/minio/server-setup.ts";
import { checkMinioVariables, setupOf } from "../serve/minio-check.ts";
import { readMinioEnvFile } from "../serve/minio-env-file.ts";
import { attempt } from "../serve/minio-problems.ts";
import { withoutImageDefaults } from "../serve/s3-access.ts";

export interface ImportVariables {
  readonly setup: ServerSetup & { readonly rootUser: string | undefined };
  /** Why `qdfs server` would not start with these variables. */
  readonly problems: readonly QdfsError[];
  /** What it would say about them at its start. */
  readonly notices: readonly string[];
}

export function readImportVariables(given: Environment): ImportVariables {
  const ofFile: QdfsError[] = [];
  const fromFile = attempt(
    (problem) => void ofFile.push(problem),
    () => readMinioEnvFile(given),
  );
  const env = withoutImageDefaults({ ...given, ...fromFile });
  // An import needs only the root user's name. MinIO does not run without the password, so it was left out on purpose.
  const hasPassword = env.MINIO_ROOT_PASSWORD || env.MINIO_ROOT_PASSWORD_FILE;
  const { problems, minio, key } = checkMinioVariables({}, hasPassword ? env : { ...env, MINIO_ROOT_USER: "" });
  const { targets, providers, ldap, kms, notices } = minio;
  const services = { targets, providers, ldap, kmsKey: kms?.key, canEncrypt: kms !== undefined };
  const rootUser = env.MINIO_ROOT_USER || key?.accessKey;
  return { setup: { ...setupOf({}, env), ...services, rootUser }, problems: [...ofFile, ...problems], notices };
}
