/**
 * Spells the names of response headers as Amazon S3 does: those of HTTP with capitals, and `x-amz-` names in lower case. HTTP
 * ignores the case of a name, but some libraries do not, such as the AWS SDK for Java 1.x.
 */

const STANDARD_NAMES = `Accept-Ranges Allow Cache-Control Content-Disposition Content-Encoding Content-Language Content-Length
  Content-Range Content-Type ETag Expires Last-Modified Location Retry-After Vary Access-Control-Allow-Credentials
  Access-Control-Allow-Headers Access-Control-Allow-Methods Access-Control-Allow-Origin Access-Control-Expose-Headers
  Access-Control-Max-Age`;
const SPELLINGS: ReadonlyMap<string, string> = new Map(STANDARD_NAMES.split(/\s+/).map((name) => [name.toLowerCase(), name]));

/** The names in `headers` must be in lower case. */
export function withUsualSpelling(headers: Readonly<Record<string, string>>): Record<string, string> {
  const spelled: Record<string, string> = {};
  for (const name in headers) spelled[SPELLINGS.get(name) ?? name] = headers[name] ?? "";
  return spelled;
}
