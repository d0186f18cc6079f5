/**
 * Finds keys, region and endpoint where Amazon's tools keep them: in the environment, then in ~/.aws. It runs no program and asks
 * no service, so it never takes the identity of the machine.
 */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { homeDirectory } from "../../core/base/home.ts";
import type { AddressingStyle } from "./addressing.ts";
import { AwsConfig, FILE_BYTES_MAX, type Settings } from "./aws-config.ts";
import { type Environment, namesProxy } from "./proxy-variables.ts";
import { Routes } from "./routes.ts";

export interface AwsProfile {
  readonly accessKey: string;
  readonly secretKey: string;
  readonly sessionToken: string | undefined;
  readonly region: string | undefined;
  readonly endpointUrl: string | undefined;
  /** The file with the certificate authorities for TLS. */
  readonly caBundle: string | undefined;
  /** Follows `s3` in the name of Amazon's host, as in `-fips.dualstack`. */
  readonly amazonVariant: string;
  readonly addressingStyle: AddressingStyle | undefined;
  readonly warnings: readonly string[];
  /** Present if the environment names a proxy. */
  readonly routes?: Routes;
}

type Variable = (name: string) => string | undefined;

/**
 * @param chosen the profile that the user has named. Its keys count instead of those in the environment
 * @throws QdfsError BAD_USAGE, LOCAL_FILE
 */
export function loadAwsProfile(env: Environment, chosen?: string): AwsProfile {
  const variable: Variable = (name) => env[name]?.trim() || undefined;
  const directory = join(homeDirectory(env), ".aws");
  const hasKeys = chosen === undefined && (variable("AWS_ACCESS_KEY_ID") ?? variable("AWS_SECRET_ACCESS_KEY")) !== undefined;
  const configFile = new AwsConfig(variable("AWS_CONFIG_FILE") ?? join(directory, "config"), hasKeys);
  const credentialsFile = new AwsConfig(variable("AWS_SHARED_CREDENTIALS_FILE") ?? join(directory, "credentials"), hasKeys);
  const name = chosen ?? variable("AWS_PROFILE") ?? variable("AWS_DEFAULT_PROFILE") ?? "default";
  const [credentials, config] = [credentialsFile.section(name), configFile.section(`profile ${name}`, name)];
  // Access key, secret and session token all come from the same source.
  const section = credentials.has("aws_access_key_id") ? credentials : config;
  const [accessKey, secretKey, sessionToken] = ["aws_access_key_id", "aws_secret_access_key", "aws_session_token"].map((part) =>
    hasKeys ? variable(part.toUpperCase()) : section.get(part),
  );
  if (accessKey === undefined || secretKey === undefined) {
    const message = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to the keys of the other service";
    if (hasKeys) throw new QdfsError("BAD_USAGE", `${message}: one of them is missing`);
    const hint = "for a profile with a role or with single sign-on, `aws configure export-credentials --format env` prints them";
    if (chosen !== undefined) {
      const cause = `the profile ${JSON.stringify(name)} does not exist, or has no keys`;
      throw new QdfsError("BAD_USAGE", `${cause}. Check its name, or leave --profile out and ${message}`, { hint });
    }
    throw new QdfsError("BAD_USAGE", `${message}: the profile ${JSON.stringify(name)} in ${directory} has none`, { hint });
  }
  const profile = new Map([...config, ...credentials]);
  const isOn = (variableName: string): boolean => {
    const setting = variableName.slice("AWS_".length).toLowerCase();
    return (variable(variableName) ?? profile.get(`s3.${setting}`) ?? profile.get(setting))?.toLowerCase() === "true";
  };
  return {
    accessKey,
    secretKey,
    sessionToken,
    region: variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION") ?? profile.get("region") ?? profile.get("s3.region"),
    endpointUrl: isOn("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS") ? undefined : configuredEndpoint(variable, profile, configFile),
    caBundle: variable("AWS_CA_BUNDLE") ?? profile.get("ca_bundle"),
    amazonVariant: (isOn("AWS_USE_FIPS_ENDPOINT") ? "-fips" : "") + (isOn("AWS_USE_DUALSTACK_ENDPOINT") ? ".dualstack" : ""),
    addressingStyle: (["path", "virtual"] as const).find((style) => style === profile.get("s3.addressing_style")),
    warnings: profileWarnings(profile, configFile),
    ...(namesProxy(env) && { routes: new Routes(env) }),
  };
}

/**
 * The AWS CLI reads an endpoint that is indented below `s3 =` only with a plugin, which several services advise. Without the
 * plugin, it is the last choice here, because whoever has written it does not mean Amazon.
 */
function configuredEndpoint(variable: Variable, profile: Settings, config: AwsConfig): string | undefined {
  const hasPlugin = [...config.section("plugins").values()].includes("awscli_plugin_endpoint");
  const indented = profile.get("s3.endpoint_url");
  return (
    variable("AWS_ENDPOINT_URL_S3") ??
    variable("AWS_ENDPOINT_URL") ??
    servicesOf(profile, config).get("s3.endpoint_url") ??
    (hasPlugin ? indented : undefined) ??
    profile.get("endpoint_url") ??
    indented
  );
}

function servicesOf(profile: Settings, config: AwsConfig): Settings {
  return profile.has("services") ? config.section(`services ${profile.get("services")}`) : new Map();
}

/** The AWS CLI refuses such profiles. */
function profileWarnings(profile: Settings, config: AwsConfig): string[] {
  const warnings: string[] = [];
  const style = profile.get("s3.addressing_style") ?? "auto";
  if (!["auto", "path", "virtual"].includes(style))
    warnings.push(`addressing_style in the AWS profile must be auto, path or virtual, so ${JSON.stringify(style)} is ignored`);
  if (profile.has("services") && servicesOf(profile, config).size === 0)
    warnings.push(`the AWS profile names the section [services ${profile.get("services")}], which is missing or empty`);
  return warnings;
}

/** Returns the certificates as PEM. @throws QdfsError LOCAL_FILE */
export function readCaBundle(file: string): string {
  try {
    const found = statSync(file);
    if (!found.isFile() || found.size > FILE_BYTES_MAX) throw new Error(`it is not a file of at most ${FILE_BYTES_MAX} bytes`);
    const text = readFileSync(file, "utf8");
    if (!text.includes("CERTIFICATE-----")) throw new Error("it has no certificate in PEM format");
    return text;
  } catch (error) {
    const hint = "correct AWS_CA_BUNDLE, or ca_bundle in the profile";
    throw new QdfsError("LOCAL_FILE", `the CA bundle ${file} cannot be used: ${messageOf(error)}`, { file, hint });
  }
}
