/**
 * Parses the URL of a bucket. After `s3://` comes a bucket, as for Amazon's tools, or the host of a service with TLS. After a
 * host comes the bucket. If the endpoint has a path, that stands between two double slashes: `https://HOST//PATH//BUCKET`.
 */
import { QdfsError } from "../../core/base/errors.ts";

export interface BucketUrl {
  readonly endpoint: URL;
  readonly bucket: string;
  readonly prefix: string;
  /** Whether the URL itself names the endpoint. */
  readonly hasHost: boolean;
}

export interface BucketUrlContext {
  /** From --endpoint-url. With it, `s3://` is always followed by a bucket. */
  readonly chosenEndpoint?: string | undefined;
  /** From the environment or a profile. */
  readonly usualEndpoint?: string | undefined;
  readonly region: string;
  /** See AwsProfile. */
  readonly amazonVariant?: string;
  /** The URL may name a whole service. Its bucket is then "". */
  readonly mayLackBucket?: boolean;
  /** Whether this name is a known host name. */
  isKnownHost(name: string): Promise<boolean>;
}

/** @throws QdfsError BAD_USAGE */
export async function parseBucketUrl(text: string, context: BucketUrlContext): Promise<BucketUrl> {
  const [, scheme = "", first = "", rest = ""] = /^(s3|https?):\/\/([^/]+)\/?(.*)$/is.exec(text) ?? [];
  if (first === "" || first.includes("@") || /^[^:[]*:\d*\D/.test(first)) throw badUrl(text);
  const { chosenEndpoint, usualEndpoint, region, amazonVariant } = context;
  const isS3 = scheme.toLowerCase() === "s3";
  if (isS3 && (await isBucket(first, rest, context))) {
    const endpoint = chosenEndpoint ?? usualEndpoint ?? amazonEndpoint(region, amazonVariant);
    if (endpoint === undefined)
      throw new QdfsError("BAD_USAGE", `Amazon has no region ${JSON.stringify(region)}: name the service with --endpoint-url`);
    return { endpoint: requireEndpoint(endpoint), bucket: first, prefix: rest, hasHost: false };
  }
  if (chosenEndpoint !== undefined) throw new QdfsError("BAD_USAGE", "with --endpoint-url, write the bucket as s3://BUCKET");
  if (/[?#]/.test(rest) || !isEncoded(rest))
    throw new QdfsError("BAD_USAGE", "in the prefix of this URL, write ? as %3F, # as %23 and % as %25");
  const [, path = "", inService = rest] = /^((?:\/[^/]+)+)\/(?:\/|$)(.*)$/s.exec(rest) ?? [];
  const [bucket = "", ...prefix] = decodeURIComponent(inService).split("/");
  if (bucket === "" && !(context.mayLackBucket && inService === "")) throw badUrl(text);
  const endpoint = requireEndpoint(`${isS3 ? "https" : scheme}://${first}${path}`);
  return { endpoint, bucket, prefix: prefix.join("/"), hasHost: true };
}

/** The URL of a whole service, as `parseBucketUrl` reads it. That of a bucket is this, a slash, and the bucket's name. */
export function serviceAddress({ origin, pathname }: URL): string {
  return pathname === "/" ? origin : `${origin}/${pathname}/`;
}

async function isBucket(first: string, rest: string, context: BucketUrlContext): Promise<boolean> {
  const { chosenEndpoint, usualEndpoint } = context;
  if (first.includes(":")) return false;
  if (chosenEndpoint !== undefined) return true;
  if (first.includes(".") || first === "localhost") return false;
  if (rest === "") return true;
  return usualEndpoint === undefined ? !(await context.isKnownHost(first)) : URL.parse(usualEndpoint)?.hostname !== first;
}

/** Undefined: Amazon has no region of such a name. */
function amazonEndpoint(region: string, variant = ""): string | undefined {
  if (!/^[a-z]{2}(-[a-z]+)+-\d+$/.test(region)) return undefined;
  return `https://s3${variant}.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
}

/** A path of the result does not end with a slash. Undefined: the text is no endpoint. */
export function parseEndpoint(text: string): URL | undefined {
  const url = URL.parse(text);
  if (url === null || !["http:", "https:"].includes(url.protocol) || url.href !== url.origin + url.pathname) return undefined;
  url.pathname = url.pathname.replace(/\/+$/, "");
  return url.pathname.includes("//") || !isEncoded(url.pathname) ? undefined : url;
}

function requireEndpoint(text: string): URL {
  const url = parseEndpoint(text);
  if (url !== undefined) return url;
  throw new QdfsError(
    "BAD_USAGE",
    `${shownUrl(text)} is not an endpoint; write https://HOST[:PORT][/PATH], or http://… without TLS`,
  );
}

function badUrl(text: string): QdfsError {
  const forms = "https://HOST[:PORT]/BUCKET, the same with http://, or s3://BUCKET";
  return new QdfsError("BAD_USAGE", `${shownUrl(text)} is not the URL of a bucket; write ${forms}`);
}

/** The URL for error messages, with any credentials before an `@` removed. */
export function shownUrl(url: string): string {
  return url.replace(/^(\w+:\/\/)?.*@/s, "$1…@");
}

function isEncoded(path: string): boolean {
  try {
    decodeURIComponent(path);
    return true;
  } catch {
    return false;
  }
}
