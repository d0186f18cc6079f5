/**
 * Requests the pages of a listing, in the dialect that the service understands. It begins with Amazon's, and learns from the
 * answers.
 */
import { withDetails } from "../../core/base/errors.ts";
import { uriEncoded } from "../../core/base/uri.ts";
import type { XmlNode } from "../s3-protocol/parse-xml.ts";
import { type Connection, isNotUnderstood, refusalIn } from "./connection.ts";
import { brokenListing, hasDoubtfulEncoding, MARKER, type Page, parseObjectsPage, parseVersionsPage } from "./listing.ts";

export interface ListingRequest {
  readonly prefix: string;
  readonly withVersions: boolean;
  readonly pageMax?: number | undefined;
}

interface Dialect {
  /** Asks for version 2 of ListObjects. */
  readonly isVersion2: boolean;
  /** Asks for URL-encoded keys. Without that, XML cannot carry some control characters. */
  readonly isEncoded: boolean;
}

/** Limit on consecutive pages with nothing new. S3 returns empty pages while it skips delete markers. */
const IDLE_PAGES_MAX = 10_000;
const WRONG_ADDRESS_HINT =
  "the service did not take the bucket's name for a bucket. Leave the bucket out of the endpoint and its host name. If the endpoint has a path, give it in --endpoint-url, and the bucket as s3://BUCKET";

export class Lister {
  readonly #connection: Connection;
  readonly #bucket: string;
  #dialect: Dialect = { isVersion2: true, isEncoded: true };

  constructor(connection: Connection, bucket: string) {
    this.#connection = connection;
    this.#bucket = bucket;
  }

  /** Ends only after the page that says that it is the last. */
  async *pages(request: ListingRequest): AsyncGenerator<Page> {
    const asked = new Set<string>();
    let idlePages = 0;
    let lastBefore = "";
    for (let next: string | undefined = ""; next !== undefined;) {
      const position: string = next;
      asked.add(position);
      const page: Page = await this.#connection.retrying(() => this.#page(request, position, asked));
      const last = JSON.stringify(page.objects.at(-1)) ?? lastBefore;
      idlePages = last === lastBefore ? idlePages + 1 : 0;
      if (idlePages > IDLE_PAGES_MAX) throw brokenListing(`${IDLE_PAGES_MAX} pages in a row have nothing new`);
      lastBefore = last;
      yield page;
      next = page.next;
    }
  }

  async #page(request: ListingRequest, position: string, asked: ReadonlySet<string>): Promise<Page> {
    const { document, dialect } = await this.#firstAccepted(request, position);
    const { prefix, withVersions } = request;
    const parse = (): Page => (withVersions ? parseVersionsPage(document, prefix) : parseObjectsPage(document, prefix, position));
    const page = dialect.isEncoded && hasDoubtfulEncoding(document) ? undefined : parse();
    const isCircle = page?.next !== undefined && asked.has(page.next);
    if (page !== undefined && !isCircle) return page;
    // Huawei OBS ignores the marker if the keys are to be encoded.
    if (isCircle && !(dialect.isEncoded && position.startsWith(MARKER))) throw brokenListing("it goes round in a circle");
    this.#dialect = { ...this.#dialect, isEncoded: false };
    return await this.#page(request, position, asked);
  }

  /** If the service refuses a parameter, this tries the simpler dialects, and remembers the one that it accepts. */
  async #firstAccepted(
    request: ListingRequest,
    position: string,
  ): Promise<{ readonly document: XmlNode; readonly dialect: Dialect }> {
    const known = this.#dialect;
    // A later page must be requested in the version that has issued its position.
    const versions = request.withVersions || position !== "" || !known.isVersion2 ? [known.isVersion2] : [true, false];
    const encodings = known.isEncoded && position === "" ? [true, false] : [known.isEncoded];
    let refusal: unknown;
    for (const dialect of encodings.flatMap((isEncoded) => versions.map((isVersion2) => ({ isVersion2, isEncoded })))) {
      try {
        const document = await this.#get(request, position, dialect);
        if (refusal !== undefined) this.#dialect = dialect;
        return { document, dialect };
      } catch (error) {
        const { status, s3Code } = refusalIn(error);
        if (status === 404 && s3Code !== "NoSuchBucket") throw withDetails(error, { hint: WRONG_ADDRESS_HINT });
        if (!isNotUnderstood(error)) throw error;
        refusal ??= error;
      }
    }
    throw refusal;
  }

  #get({ prefix, withVersions, pageMax }: ListingRequest, position: string, dialect: Dialect): Promise<XmlNode> {
    const isVersion2 = position === "" ? dialect.isVersion2 : !position.startsWith(MARKER);
    const parameters = [
      position,
      dialect.isEncoded && "encoding-type=url",
      pageMax !== undefined && `max-keys=${pageMax}`,
      `prefix=${uriEncoded(prefix)}`,
      withVersions ? "versions" : isVersion2 && "list-type=2",
    ];
    const path = `/${uriEncoded(this.#bucket)}?${parameters.filter(Boolean).join("&")}`;
    return this.#connection.getXml(path, this.#bucket, [withVersions ? "ListVersionsResult" : "ListBucketResult"]);
  }
}
