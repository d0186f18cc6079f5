/**
 * Finds keys, region and endpoint where Amazon's tools keep them: in the environment, then in ~/.aws. It runs no program and asks
 * no service, so it never takes the identity of the machine.
 */
import { readFileSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { homeDirectory } from "../../core/base/home.ts";
import type { AddressingStyle } from "./addressing.ts";
import { FILE_BYTES_MAX, readSections, type Section, type Sections, sectionNamed, settingIn } from "./aws-config.ts";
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

const EXPORT_KEYS =
  "for a profile with a role or with single sign-on, `aws configure export-credentials --format env` prints its keys";

/**
 * @param chosen the profile that the user has named. Its keys count instead of those in the environment
 * @throws QdfsError BAD_USAGE, LOCAL_FILE
 */
export function loadAwsProfile(env: Environment, chosen?: string): AwsProfile {
  const variable: Variable = (name) => env[name]?.trim() || undefined;
  const hasKeys = chosen === undefined && (variable("AWS_ACCESS_KEY_ID") ?? variable("AWS_SECRET_ACCESS_KEY")) !== undefined;
  const config = readSections(expanded(variable("AWS_CONFIG_FILE") ?? "~/.aws/config", env), hasKeys);
  const credentialsFile = expanded(variable("AWS_SHARED_CREDENTIALS_FILE") ?? "~/.aws/credentials", env);
  const name = chosen ?? variable("AWS_PROFILE") ?? variable("AWS_DEFAULT_PROFILE") ?? "default";
  const [credentials, configured] = [readSections(credentialsFile, hasKeys).get(name), sectionNamed(config, "profile", name)];
  const isMisnamed = configured === undefined && config.has(name);
  const misnamed = isMisnamed ? `the section [${name}] of the AWS config file is ignored: call it [profile ${name}]` : undefined;
  // Access key, secret and session token all come from the same source.
  const section = credentials?.has("aws_access_key_id") ? credentials : configured;
  const keyPart = (part: string) => (hasKeys ? variable(part.toUpperCase()) : settingIn(section, part));
  const [accessKey, secretKey] = [keyPart("aws_access_key_id"), keyPart("aws_secret_access_key")];
  if (accessKey === undefined || secretKey === undefined) {
    const message = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to the keys of the other service";
    if (hasKeys) throw new QdfsError("BAD_USAGE", `${message}: one of them is missing`);
    const hint = misnamed ?? EXPORT_KEYS;
    if (chosen !== undefined) {
      const cause = `the profile ${JSON.stringify(name)} does not exist, or has no keys`;
      throw new QdfsError("BAD_USAGE", `${cause}. Check its name, or leave --profile out and ${message}`, { hint });
    }
    const cause = `the profile ${JSON.stringify(name)} in ${dirname(credentialsFile)} has none`;
    throw new QdfsError("BAD_USAGE", `${message}: ${cause}`, { hint });
  }
  // Without its profile, s3://BUCKET would mean a bucket at Amazon.
  if (name !== "default" && credentials === undefined && configured === undefined)
    throw new QdfsError("BAD_USAGE", `the AWS profile ${JSON.stringify(name)} does not exist`, {
      hint: misnamed ?? "correct or unset AWS_PROFILE and AWS_DEFAULT_PROFILE",
    });
  const profile = new Map([...(configured ?? []), ...(credentials ?? [])]);
  const warnings = [...(misnamed ? [misnamed] : []), ...profileWarnings(profile, config, !hasKeys)];
  return {
    accessKey,
    secretKey,
    sessionToken: keyPart("aws_security_token") ?? keyPart("aws_session_token"),
    ...serviceSettings(variable, profile, config),
    warnings,
    ...(namesProxy(env) && { routes: new Routes(env) }),
  };
}

/** Replaces `~` and variables in a path, which a unit file or a quoted assignment leaves as they are. */
function expanded(path: string, env: Environment): string {
  return path
    .replace(/\$(?:(\w+)|\{(\w+)\})/g, (whole, bare?: string, braced?: string) => env[bare ?? braced ?? ""] ?? whole)
    .replace(/^~(?=\/)/, () => homeDirectory(env));
}

function serviceSettings(variable: Variable, profile: Section, config: Sections) {
  const isOn = (variableName: string): boolean => {
    const name = variableName.slice("AWS_".length).toLowerCase();
    return (variable(variableName) ?? settingIn(profile, "s3", name) ?? settingIn(profile, name))?.toLowerCase() === "true";
  };
  const region =
    variable("AWS_REGION") ??
    variable("AWS_DEFAULT_REGION") ??
    settingIn(profile, "region") ??
    settingIn(profile, "s3", "region");
  if (region !== undefined && /[\s"']/.test(region))
    throw new QdfsError("BAD_USAGE", `${JSON.stringify(region)} is not a region`, {
      hint: "in an AWS profile, quotes and comments after a value are a part of it",
    });
  return {
    region,
    endpointUrl: isOn("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS") ? undefined : configuredEndpoint(variable, profile, config),
    caBundle: variable("AWS_CA_BUNDLE") ?? settingIn(profile, "ca_bundle"),
    amazonVariant: (isOn("AWS_USE_FIPS_ENDPOINT") ? "-fips" : "") + (isOn("AWS_USE_DUALSTACK_ENDPOINT") ? ".dualstack" : ""),
    addressingStyle: (["path", "virtual"] as const).find((style) => style === settingIn(profile, "s3", "addressing_style")),
  };
}

/**
 * The AWS CLI reads an endpoint that is indented below `s3 =` only with a plugin, which several services advise. Without the
 * plugin, it is the last choice here, because whoever has written it does not mean Amazon.
 */
function configuredEndpoint(variable: Variable, profile: Section, config: Sections): string | undefined {
  const hasPlugin = [...(config.get("plugins")?.values() ?? [])].flat().includes("awscli_plugin_endpoint");
  const indented = settingIn(profile, "s3", "endpoint_url");
  return (
    variable("AWS_ENDPOINT_URL_S3") ??
    variable("AWS_ENDPOINT_URL") ??
    settingIn(servicesOf(profile, config), "s3", "endpoint_url") ??
    (hasPlugin ? indented : undefined) ??
    settingIn(profile, "endpoint_url") ??
    indented
  );
}

function servicesOf(profile: Section, config: Sections): Section | undefined {
  return sectionNamed(config, "services", settingIn(profile, "services") ?? "");
}

/** The AWS CLI refuses such profiles, or acts as somebody else with them. */
function profileWarnings(profile: Section, config: Sections, usesKeys: boolean): string[] {
  const warnings: string[] = [];
  const style = settingIn(profile, "s3", "addressing_style") ?? "auto";
  if (!["auto", "path", "virtual"].includes(style))
    warnings.push(`addressing_style in the AWS profile must be auto, path or virtual, so ${JSON.stringify(style)} is ignored`);
  if (profile.has("services") && !servicesOf(profile, config)?.size)
    warnings.push(`the AWS profile names the section [services ${settingIn(profile, "services")}], which is missing or empty`);
  if (usesKeys && profile.has("role_arn"))
    warnings.push(`qdfs uses the keys of the AWS profile without its role; ${EXPORT_KEYS}`);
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
