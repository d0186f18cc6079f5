/** The check of MinIO's variables that `qdfs server` and `qdfs import --dry-run` share. It finds all problems in one pass. */
import type { QdfsError } from "../../core/base/errors.ts";
import { homeDirectory } from "../../core/base/home.ts";
import type { AccessKey } from "../../frontends/iam/keys/open-keys.ts";
import type { Environment } from "../../host/local/small-file.ts";
import type { ServerSetup } from "../../host/minio/server-setup.ts";
import { type GatewayFlags, type GatewaySettings, gatewaySettingsOf, parseOrigin } from "./gateway-command.ts";
import { type CertificateFlags, type Certificates, findCertificates } from "./minio-certs.ts";
import { attempt, formatProblem, type OnProblem } from "./minio-problems.ts";
import { chooseListenAddress, type ListenAddress, type MinioSettings, minioSettingsOf } from "./minio-settings.ts";
import { distinctProviders } from "./oidc-file.ts";
import { givenKey, type KeyFlags, minioKey } from "./s3-access.ts";

/** The flags of `qdfs server` that take the place of variables. */
export interface OverridingFlags extends CertificateFlags, KeyFlags {
  readonly address?: string | undefined;
  readonly consoleAddress?: string | undefined;
  readonly host?: string | undefined;
  readonly corsOrigin?: readonly string[] | undefined;
  readonly region?: string | undefined;
  readonly compress?: boolean | undefined;
}

export interface MinioCheck {
  /** If there are any, the other fields are incomplete. */
  readonly problems: readonly QdfsError[];
  readonly minio: MinioSettings;
  readonly s3: ListenAddress;
  readonly page: ListenAddress;
  readonly certificates: Certificates;
  readonly key: AccessKey | undefined;
}

const NO_CERTIFICATES: Certificates = { certificate: undefined, authoritiesDir: "", notices: [] };

export function checkMinioVariables(flags: OverridingFlags, env: Environment): MinioCheck {
  // Some variables have several readers.
  const problems = new Map<string, QdfsError>();
  const onProblem: OnProblem = (problem) => void problems.set(problem.message, problem);
  const minio = minioSettingsOf(env, onProblem);
  const addressOf = (flag: string, typed: string | undefined, ofVariables: string | undefined): ListenAddress =>
    attempt(onProblem, () => chooseListenAddress(flag, typed, ofVariables, flags.host)) ?? {};
  const s3 = addressOf("--address", flags.address, minio.address);
  const page = addressOf("--console-address", flags.consoleAddress, minio.consoleAddress);
  const certificates = attempt(onProblem, () => findCertificates(flags, minio, homeDirectory())) ?? NO_CERTIFICATES;
  const key = attempt(onProblem, () => givenKey(flags, env) ?? minioKey(env));
  for (const origin of flags.corsOrigin === undefined ? minio.corsOrigin.split(",") : [])
    attempt(onProblem, () => parseOrigin(origin, "MINIO_API_CORS_ALLOW_ORIGIN"));
  attempt(onProblem, () => distinctProviders(minio.providers));
  return { problems: [...problems.values()], minio, s3, page, certificates, key };
}

/** Adds the problem of qdfs's own settings for the gateway, such as --queue, and returns those settings if they have none. */
export function checkGatewayFlags(
  flags: GatewayFlags,
  env: Environment,
  known: readonly QdfsError[],
): { readonly own: GatewaySettings | undefined; readonly problems: readonly QdfsError[] } {
  const problems = [...known];
  // The gateway reads MinIO's audit variables again.
  const add: OnProblem = (problem) =>
    void (known.some(({ message }) => problem.message.includes(message)) || problems.push(problem));
  return { own: attempt(add, () => gatewaySettingsOf(flags, env)), problems };
}

/** The targets, providers and directory of both MinIO's variables and qdfs's own settings. */
export function servicesOf(
  minio: MinioSettings,
  own: GatewaySettings | undefined,
): Pick<ServerSetup, "targets" | "providers" | "ldap"> {
  return {
    targets: [...minio.targets, ...(own?.targets ?? [])],
    providers: [...minio.providers, ...(own?.providers ?? [])],
    ldap: own?.ldap ?? minio.ldap,
  };
}

/** What the check of MinIO's stored settings must know about the variables. A flag counts as the variable that it replaces. */
export function setupOf(
  { corsOrigin, region, compress }: Pick<OverridingFlags, "corsOrigin" | "region" | "compress">,
  env: Environment,
): Pick<ServerSetup, "variables" | "problemsOf"> {
  return {
    variables: {
      ...env,
      ...(corsOrigin !== undefined && { MINIO_API_CORS_ALLOW_ORIGIN: corsOrigin.join() }),
      ...(region !== undefined && { MINIO_SITE_REGION: region }),
      ...(compress !== undefined && { MINIO_COMPRESSION_ENABLE: String(compress), MINIO_COMPRESSION_ALLOW_ENCRYPTION: "on" }),
    },
    problemsOf(variables) {
      const problems: string[] = [];
      minioSettingsOf(variables, (problem) => void problems.push(formatProblem(problem)));
      return problems;
    },
  };
}
