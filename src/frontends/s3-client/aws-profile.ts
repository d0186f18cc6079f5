/**
 * Finds keys, region and endpoint where Amazon's tools keep them: in the environment, then in ~/.aws. It runs no program and asks
 * no service, so it never takes the identity of the machine.
 */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { homeDirectory } from "../../core/base/home.ts";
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
  /** Present if the environment names a proxy. */
  readonly routes?: Routes;
}

const FILE_BYTES_MAX = 4 * 1024 * 1024;

/**
 * @param chosen the profile that the user has named. Its keys count instead of those in the environment
 * @throws QdfsError BAD_USAGE, LOCAL_FILE
 */
export function loadAwsProfile(env: Environment, chosen?: string): AwsProfile {
  const variable = (name: string) => env[name]?.trim() || undefined;
  const name = chosen ?? variable("AWS_PROFILE") ?? "default";
  const directory = join(homeDirectory(env), ".aws");
  const hasKeys = chosen === undefined && (variable("AWS_ACCESS_KEY_ID") ?? variable("AWS_SECRET_ACCESS_KEY")) !== undefined;
  const config = readSection(variable("AWS_CONFIG_FILE") ?? join(directory, "config"), [`profile ${name}`, name], hasKeys);
  const credentialsFile = variable("AWS_SHARED_CREDENTIALS_FILE") ?? join(directory, "credentials");
  const credentials = hasKeys ? undefined : readSection(credentialsFile, [name], false);
  // Access key, secret and session token all come from the same source.
  const section = credentials?.has("aws_access_key_id") ? credentials : config;
  const [accessKey, secretKey, sessionToken] = ["aws_access_key_id", "aws_secret_access_key", "aws_session_token"].map((part) =>
    hasKeys ? variable(part.toUpperCase()) : section.get(part),
  );
  if (accessKey === undefined || secretKey === undefined) {
    const message = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to the keys of the other service";
    if (hasKeys) throw new QdfsError("BAD_USAGE", `${message}: one of them is missing`);
    const hint = "for a profile with a role or with single sign-on, `aws configure export-credentials --format env` prints them";
    throw new QdfsError("BAD_USAGE", `${message}: the profile ${JSON.stringify(name)} in ${directory} has none`, { hint });
  }
  return {
    accessKey,
    secretKey,
    sessionToken,
    region: variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION") ?? credentials?.get("region") ?? config.get("region"),
    endpointUrl: variable("AWS_ENDPOINT_URL_S3") ?? variable("AWS_ENDPOINT_URL") ?? config.get("endpoint_url"),
    caBundle: variable("AWS_CA_BUNDLE") ?? config.get("ca_bundle"),
    ...(namesProxy(env) && { routes: new Routes(env) }),
  };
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

/** The settings in the sections of these names. `isOptional`: a file that cannot be read has none, like one that is missing. */
function readSection(file: string, names: readonly string[], isOptional: boolean): ReadonlyMap<string, string> {
  try {
    const found = statSync(file, { throwIfNoEntry: false });
    if (found?.isFile() !== true) return new Map();
    if (found.size > FILE_BYTES_MAX) throw new Error(`it has more than ${FILE_BYTES_MAX} bytes`);
    return parseSection(readFileSync(file, "utf8"), names);
  } catch (error) {
    if (isOptional) return new Map();
    throw new QdfsError("LOCAL_FILE", `${file} cannot be read: ${messageOf(error)}`, { file });
  }
}

function parseSection(text: string, names: readonly string[]): ReadonlyMap<string, string> {
  const settings = new Map<string, string>();
  let isInside = false;
  for (const raw of text.split("\n")) {
    const line = raw.replace(/(^|\s)[#;].*/s, "").trim();
    const equals = line.indexOf("=");
    if (line.startsWith("[")) isInside = names.includes(line.slice(1, -1).replaceAll('"', "").trim().replace(/\s+/, " "));
    else if (isInside && equals > 0 && equals < line.length - 1)
      settings.set(line.slice(0, equals).trim().toLowerCase(), line.slice(equals + 1).trim());
  }
  return settings;
}
