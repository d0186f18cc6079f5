/** Parses HTTP requests into buckets, keys, queries and headers. */
import { isChecksumOfNothing } from "./checksums.ts";
import { S3Error } from "./s3-error.ts";

export interface S3Request {
  readonly method: string;
  /** Still encoded, exactly as received, because the signature covers it. */
  readonly path: string;
  /** The bucket name, or "" if the request names none. */
  readonly bucket: string;
  /** The object key, decoded but not normalised, or "" if the request names none. */
  readonly key: string;
  /** Decoded. A name without "=" has the value "". If a name is repeated, the first value counts. */
  readonly query: ReadonlyMap<string, string>;
  /** The later values of repeated names. The signature covers them, too. */
  readonly repeated: readonly (readonly [name: string, value: string])[];
  /** The text after "?", exactly as received. */
  readonly rawQuery: string;
  /** Some parameter could not be decoded. It and the later ones are kept as sent. Only a web page may have such a query. */
  readonly hasInvalidQuery: boolean;
  /** Names in lower case. Repeated values are joined with ",". */
  readonly headers: ReadonlyMap<string, string>;
  /** Set by the gateway if the request has named a view: the time at which `bucket` is read. */
  readonly atMs?: number;
  /** The same for the source of a copy. */
  readonly sourceAtMs?: number;
  /** Set by the gateway if it has dropped the leading slashes of the parameter `prefix`: the prefix as the client has sent it. */
  readonly sentPrefix?: string;
}

/**
 * `rawHeaders`: alternating names and values, as in node:http. `domain`: the host may also name the bucket, as in
 * `photos.s3.example.com`. It can be a comma-separated list.
 * @throws S3Error InvalidURI
 */
export function parseRequest(method: string, target: string, rawHeaders: readonly string[], domain?: string): S3Request {
  if (!target.startsWith("/")) throw invalidUri();
  const headers = new Map<string, string>();
  for (let at = 0; at + 1 < rawHeaders.length; at += 2) {
    const name = (rawHeaders[at] ?? "").toLowerCase();
    const value = headerText(rawHeaders[at + 1] ?? "");
    const before = headers.get(name);
    headers.set(name, before === undefined ? value : `${before},${value}`);
  }
  const [path = "", ...behind] = target.split("?");
  const parameters = queryOf(behind.join("?"));
  const mayBePage = (method === "GET" || method === "HEAD") && !hasSignatureHeader(headers);
  if (parameters.hasInvalidQuery && !mayBePage) throw invalidUri();
  const host = (headers.get("host") ?? "").replace(/:\d+$/, "").toLowerCase();
  const ofHost = domain === undefined ? "" : bucketInHost(host, namesIn(domain));
  if (ofHost !== "") return { method, path, bucket: ofHost, key: uriDecoded(path.slice(1)), ...parameters, headers };
  const end = path.indexOf("/", 1);
  const bucket = uriDecoded(path.slice(1, end === -1 ? undefined : end));
  // A signature for the object /a/b is also valid for /a%2Fb, and must not open a bucket of that name.
  if (bucket.includes("/")) throw new S3Error("InvalidBucketName", "The name of a bucket has no slash.", { BucketName: bucket });
  if (bucket === "" && /[^/]/.test(path))
    throw new S3Error("InvalidBucketName", "The path must begin with the name of a bucket.");
  return { method, path, bucket, key: end === -1 ? "" : uriDecoded(path.slice(end + 1)), ...parameters, headers };
}

/**
 * Whether the Authorization header is meant as a signature for S3, even if it is malformed or one of several. Proxies and web
 * pages also pass on an application's own `Basic` or `Bearer` credentials, which neither grant nor prevent anything.
 */
export function hasSignatureHeader(headers: S3Request["headers"]): boolean {
  return /(?:^|, ?)AWS/i.test(headers.get("authorization") ?? "");
}

/** "": the host names no bucket. The longest domain counts, so a host that is itself one of the domains is never a bucket. */
function bucketInHost(host: string, domains: readonly string[]): string {
  const lengths = domains.filter((domain) => `.${host}`.endsWith(`.${domain}`)).map(({ length }) => length);
  return lengths.length === 0 ? "" : host.slice(0, -Math.max(...lengths) - 1);
}

function queryOf(rawQuery: string): Pick<S3Request, "query" | "repeated" | "rawQuery" | "hasInvalidQuery"> {
  const query = new Map<string, string>();
  const repeated: [string, string][] = [];
  let hasInvalidQuery = false;
  const decoded = (text: string): string => {
    try {
      return hasInvalidQuery ? text : decodeURIComponent(text); // each exception is expensive
    } catch {
      hasInvalidQuery = true;
      return text;
    }
  };
  for (const pair of rawQuery.split("&").filter((each) => each !== "")) {
    const [name = "", ...value] = pair.replaceAll("+", " ").split("=").map(decoded);
    if (query.has(name)) repeated.push([name, value.join("=")]);
    else query.set(name, value.join("="));
  }
  return { query, repeated, rawQuery, hasInvalidQuery };
}

/** @throws S3Error InvalidURI, including when the bytes are not UTF-8 */
export function uriDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw invalidUri();
  }
}

/** The names in a comma-separated header, in lower case. */
export function namesIn(list = ""): readonly string[] {
  // A pattern such as /\s*,\s*/ takes a second for a header full of spaces.
  return list.split(",").map((name) => name.trim().toLowerCase());
}

const HEADER_IN_URL =
  /^(?:x-amz-(?!expires$|signedheaders$).+|cache-control|content-(?:type|md5|disposition|encoding|language))$/;

/** Whether a parameter of the query stands for a header. */
export function isHeaderInUrl(name: string): boolean {
  return HEADER_IN_URL.test(name.toLowerCase());
}

/**
 * Moves the headers that a presigned URL has in its query, such as `x-amz-meta-a`, to the others. The checksum of an empty body
 * is dropped: the JavaScript SDK puts it into every URL, because it does not know the real body.
 */
export function withHeadersOfUrl(request: S3Request): S3Request {
  if (request.query.size === 0) return request;
  const headers = new Map(request.headers);
  const query = new Map<string, string>();
  for (const [spelled, value] of request.query) {
    const name = spelled.toLowerCase();
    if (!isHeaderInUrl(name)) query.set(spelled, value);
    else if (!headers.has(name) && !isChecksumOfNothing(name, value)) headers.set(name, value);
  }
  return { ...request, query, headers };
}

/** Node decodes headers as Latin-1, but most clients send UTF-8. */
export function headerText(value: string): string {
  if (!/[^ -~]/.test(value)) return value;
  const text = Buffer.from(value, "latin1").toString();
  return text.includes("\ufffd") ? value : text;
}

export function invalidUri(): S3Error {
  return new S3Error("InvalidURI", "The path or the query of the request cannot be decoded.");
}
