/**
 * Serves unsigned reads by browsers. The query of a web page belongs to its scripts, so it may have any names, including those of
 * S3 operations, and need not be decodable. It never reaches the operation that reads the page.
 */
import type { BucketSettings } from "../../../core/bucket-settings/settings.ts";
import type { S3Request } from "../../s3-protocol/request.ts";
import { asS3Error } from "../../s3-protocol/s3-error.ts";
import type { S3Response } from "./call.ts";
import { isSelector, namesOperation } from "./operations.ts";
import { type ObjectReader, serveWebsite, withIndex } from "./website.ts";

/** With one of these parameters, a request for the root of a bucket may be either a listing or a web page. */
const LISTING = ["prefix", "delimiter", "marker", "max-keys"];

/** Whether an unsigned request is an ordinary read of a URL, as opposed to a call of the S3 API. */
export function isPageRead(request: S3Request): boolean {
  return (request.method === "GET" || request.method === "HEAD") && request.bucket !== "" && !namesOperation(request);
}

/**
 * Serves an unsigned read. As in S3, the root of a bucket returns its listing. If the listing is denied, the browser gets the
 * index page, provided that it may read that page. `endpoint`: `http://HOST[:PORT]`, as the client sees the gateway.
 */
export async function servePage(
  request: S3Request,
  { website, publicRead = false }: Partial<BucketSettings>,
  endpoint: string,
  read: ObjectReader,
): Promise<S3Response> {
  const plain = { ...request, query: new Map<string, string>(), repeated: [], hasInvalidQuery: false };
  const page = () => (website === undefined ? read(withIndex(plain)) : serveWebsite(website, plain, endpoint, read));
  const mayBeListing = LISTING.some((name) => request.query.has(name)) || (website === undefined && !publicRead);
  if (request.key !== "" || !mayBeListing) return await page();
  try {
    return await read({ ...request, query: new Map([...request.query].filter(([name]) => !isSelector(name))) });
  } catch (error) {
    if (![400, 403, 501].includes(asS3Error(error).status) || !request.path.endsWith("/")) throw error;
    return await page().catch((second: unknown) => {
      throw [403, 404].includes(asS3Error(second).status) ? error : second;
    });
  }
}
