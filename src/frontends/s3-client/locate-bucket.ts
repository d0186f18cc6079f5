/**
 * Finds the endpoint, region and keys for the URL of a bucket. It follows the AWS CLI, with one exception. Releases up to 0.9.0
 * read less of a profile, and a command that worked with them must keep its destination. It gets a warning instead.
 */
import { lookup } from "node:dns/promises";
import { QdfsError } from "../../core/base/errors.ts";
import { type AwsProfile, loadAwsProfile } from "./aws-profile.ts";
import { amazonEndpoint, type BucketUrl, parseBucketUrl, parseEndpoint, serviceAddress, shownUrl } from "./bucket-url.ts";
import type { Environment } from "./proxy-variables.ts";
import type { RemoteBucketOptions } from "./remote-bucket.ts";

export interface BucketFlags {
  readonly endpointUrl?: string | undefined;
  readonly profile?: string | undefined;
}

export interface LocateOptions {
  readonly env: Environment;
  /** The URL may name a whole service. Its bucket is then "". */
  readonly mayLackBucket?: boolean;
  readonly onWarning?: ((message: string) => void) | undefined;
  readonly isKnownHost?: (name: string) => Promise<boolean>;
}

export type LocatedBucket = BucketUrl & Omit<RemoteBucketOptions, "runtime">;

const REGION_DEFAULT = "us-east-1";
/** Amazon accepts no access key of another form. */
const AMAZON_KEY = /^A[A-Z0-9]{19}$/;

/** Sends no request. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export async function locateBucket(url: string, flags: BucketFlags, options: LocateOptions): Promise<LocatedBucket> {
  const { env, mayLackBucket = false, onWarning, isKnownHost = (name) => lookup(name).then(Boolean, () => false) } = options;
  const profile = loadAwsProfile(env, flags.profile);
  const { endpointUrl: usualEndpoint, region: usualRegion = REGION_DEFAULT, cli, warnings, ...keys } = profile;
  const followsCli = flags.endpointUrl === undefined && cli.endpointUrl !== undefined && !couldHaveWorked(profile);
  const context = { chosenEndpoint: flags.endpointUrl, usualEndpoint, region: usualRegion, isKnownHost, mayLackBucket };
  const found = await parseBucketUrl(url, { ...context, overridingEndpoint: followsCli ? cli.endpointUrl : undefined });
  const isOfCli = followsCli && !found.hasHost;
  const region = isOfCli ? (cli.region ?? usualRegion) : usualRegion;
  const otherEndpoint = flags.endpointUrl === undefined && !isOfCli ? endpointWarning(url, found, profile) : undefined;
  const otherRegion =
    (cli.region ?? region) !== region &&
    `the AWS CLI would use the region ${cli.region}, but qdfs uses ${region}, as its earlier releases did. To choose, set AWS_REGION`;
  for (const warning of [...warnings, otherEndpoint, otherRegion]) if (warning) onWarning?.(warning);
  const caBundle = (isOfCli ? cli.caBundle : undefined) ?? keys.caBundle;
  const prefersPath = found.hasHost && parseEndpoint(cli.endpointUrl ?? "")?.href !== found.endpoint.href;
  return { ...found, ...keys, region, caBundle, prefersPath, checksEtags: checksEtags(env), onWarning };
}

/** Whether `s3://BUCKET` could have reached a service with these settings in release 0.9.0. */
function couldHaveWorked({ endpointUrl, region = REGION_DEFAULT, accessKey }: AwsProfile): boolean {
  if (endpointUrl !== undefined) return parseEndpoint(endpointUrl)?.pathname === "/";
  return AMAZON_KEY.test(accessKey) && amazonEndpoint(region) !== undefined;
}

function endpointWarning(url: string, { endpoint, hasHost }: BucketUrl, { cli, endpointUrl }: AwsProfile): string | undefined {
  // The AWS CLI has no URLs with a host. It would take the host after s3:// for a bucket at its endpoint.
  const mayMeanBucket = /^s3:\/\/[^/:]*(\/|$)/i.test(url) && cli.endpointUrl !== undefined;
  if (hasHost && !mayMeanBucket) return undefined;
  const isAtAmazon = cli.endpointUrl === undefined && endpointUrl === undefined;
  // A difference of regions has its own warning.
  const region = isAtAmazon ? endpoint.hostname.split(".")[1] : cli.region;
  const theirs = cli.endpointUrl ?? amazonEndpoint(region ?? REGION_DEFAULT, cli.amazonVariant) ?? "Amazon";
  if (parseEndpoint(theirs)?.href === endpoint.href) return undefined;
  const choices = `the AWS CLI would use ${shownUrl(theirs)}, but qdfs uses ${serviceAddress(endpoint)}, as its earlier releases did`;
  return hasHost
    ? `${choices}. Write https:// before a host, or add --endpoint-url if ${endpoint.host} is a bucket`
    : `${choices}. To choose, set AWS_ENDPOINT_URL_S3`;
}

/** @throws QdfsError BAD_USAGE */
function checksEtags(env: Environment): boolean {
  const text = env.QDFS_CHECK_ETAGS?.trim().toLowerCase() || "on";
  if (/^(on|true|1|off|false|0)$/.test(text)) return /^(on|true|1)$/.test(text);
  throw new QdfsError("BAD_USAGE", `QDFS_CHECK_ETAGS takes on or off, not ${JSON.stringify(text)}`);
}
