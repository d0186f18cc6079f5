/** Finds the endpoint, region and keys for the URL of a bucket, as the AWS CLI does. */
import { lookup } from "node:dns/promises";
import { QdfsError } from "../../core/base/errors.ts";
import { loadAwsProfile } from "./aws-profile.ts";
import { type BucketUrl, parseBucketUrl, parseEndpoint, shownUrl } from "./bucket-url.ts";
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

/** Sends no request. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export async function locateBucket(url: string, flags: BucketFlags, options: LocateOptions): Promise<LocatedBucket> {
  const { env, mayLackBucket = false, onWarning, isKnownHost = (name) => lookup(name).then(Boolean, () => false) } = options;
  const {
    endpointUrl: usualEndpoint,
    region = REGION_DEFAULT,
    amazonVariant,
    warnings,
    ...keys
  } = loadAwsProfile(env, flags.profile);
  const context = { chosenEndpoint: flags.endpointUrl, usualEndpoint, region, amazonVariant, isKnownHost, mayLackBucket };
  const found = await parseBucketUrl(url, context);
  for (const warning of warnings) onWarning?.(warning);
  const prefersPath = found.hasHost && parseEndpoint(usualEndpoint ?? "")?.href !== found.endpoint.href;
  // The AWS CLI has no URLs with a host. It would take the host after s3:// for a bucket at its endpoint.
  if (prefersPath && usualEndpoint !== undefined && /^s3:\/\/[^/:]*(\/|$)/i.test(url))
    onWarning?.(
      `${found.endpoint.host} is taken for a host, not for a bucket at ${shownUrl(usualEndpoint)}. Write https:// before a host, or add --endpoint-url for a bucket`,
    );
  return { ...found, ...keys, region, prefersPath, checksEtags: checksEtags(env), onWarning };
}

/** @throws QdfsError BAD_USAGE */
function checksEtags(env: Environment): boolean {
  const text = env.QDFS_CHECK_ETAGS?.trim().toLowerCase() || "on";
  if (/^(on|true|1|off|false|0)$/.test(text)) return /^(on|true|1)$/.test(text);
  throw new QdfsError("BAD_USAGE", `QDFS_CHECK_ETAGS takes on or off, not ${JSON.stringify(text)}`);
}
