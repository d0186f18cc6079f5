/** Parses the URL of a bucket. After `s3://` comes a bucket, as for Amazon's tools, or the host of a service with TLS. */
import { QdfsError } from "../../core/base/errors.ts";

export interface BucketUrl {
  readonly endpoint: URL;
  readonly bucket: string;
  readonly prefix: string;
}

export interface BucketUrlContext {
  /** From --endpoint-url. With it, `s3://` is always followed by a bucket. */
  readonly chosenEndpoint?: string | undefined;
  /** From the environment or a profile. */
  readonly usualEndpoint?: string | undefined;
  readonly region: string;
  /** The URL may name a whole service. Its bucket is then "". */
  readonly mayLackBucket?: boolean;
  /** Whether this name is a known host name. */
  isKnownHost(name: string): Promise<boolean>;
}

/** @throws QdfsError BAD_USAGE */
export async function parseBucketUrl(text: string, context: BucketUrlContext): Promise<BucketUrl> {
  const [, scheme = "", first = "", rest = ""] = /^(s3|https?):\/\/([^/]+)\/?(.*)$/is.exec(text) ?? [];
  if (first === "" || first.includes("@") || /^[^:[]*:\d*\D/.test(first)) throw badUrl(text);
  const { chosenEndpoint, usualEndpoint, region } = context;
  const isS3 = scheme.toLowerCase() === "s3";
  if (isS3 && (await isBucket(first, rest, context))) {
    const endpoint = chosenEndpoint ?? usualEndpoint ?? amazonEndpoint(region);
    return { endpoint: parseEndpoint(endpoint), bucket: first, prefix: rest };
  }
  if (chosenEndpoint !== undefined) throw new QdfsError("BAD_USAGE", "with --endpoint-url, write the bucket as s3://BUCKET");
  if (/[?#]/.test(rest) || !isEncoded(rest))
    throw new QdfsError("BAD_USAGE", "in the prefix of this URL, write ? as %3F, # as %23 and % as %25");
  const [bucket = "", ...prefix] = decodeURIComponent(rest).split("/");
  if (bucket === "" && !(context.mayLackBucket && rest === "")) throw badUrl(text);
  return { endpoint: parseEndpoint(`${isS3 ? "https" : scheme}://${first}`), bucket, prefix: prefix.join("/") };
}

async function isBucket(first: string, rest: string, context: BucketUrlContext): Promise<boolean> {
  const { chosenEndpoint, usualEndpoint } = context;
  if (first.includes(":")) return false;
  if (chosenEndpoint !== undefined) return true;
  if (first.includes(".") || first === "localhost") return false;
  if (rest === "") return true;
  return usualEndpoint === undefined ? !(await context.isKnownHost(first)) : URL.parse(usualEndpoint)?.hostname !== first;
}

function amazonEndpoint(region: string): string {
  if (/^[a-z]{2}(-[a-z]+)+-\d+$/.test(region))
    return `https://s3.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
  throw new QdfsError("BAD_USAGE", `Amazon has no region ${JSON.stringify(region)}: name the service with --endpoint-url`);
}

function parseEndpoint(text: string): URL {
  const url = URL.parse(text);
  if (url !== null && ["http:", "https:"].includes(url.protocol) && url.href === `${url.origin}/`) return url;
  throw new QdfsError("BAD_USAGE", `${shown(text)} is not an endpoint; write https://HOST[:PORT], or http://… without TLS`);
}

function badUrl(text: string): QdfsError {
  const forms = "https://HOST[:PORT]/BUCKET, the same with http://, or s3://BUCKET";
  return new QdfsError("BAD_USAGE", `${shown(text)} is not the URL of a bucket; write ${forms}`);
}

/** The URL for error messages, with any credentials before an `@` removed. */
function shown(url: string): string {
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
