/** The bucket `old` of an S3 service that misbehaves on demand. */
import { createHash } from "node:crypto";
import { createServer, type IncomingHttpHeaders, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";

export interface MockRequest {
  readonly key: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly isListing: boolean;
}

export const LAST = "<IsTruncated>false</IsTruncated>";
export const md5 = (content: string | Uint8Array) => createHash("md5").update(content).digest("hex");
export const refuse = (response: ServerResponse, status: number, code: string, headers = {}) =>
  response.writeHead(status, headers).end(`<Error><Code>${code}</Code></Error>`);

let started = 0;

export class MockBucket {
  readonly id = started++;
  /** They are listed in this order. */
  readonly objects: Map<string, string>;
  readonly asked: MockRequest[] = [];
  /** Returns something if it takes care of the request. */
  intercept: (asked: MockRequest, response: ServerResponse) => unknown = () => undefined;
  endpoint = "";
  readonly #server = createServer((request, response) => {
    const [path = "", search] = (request.url ?? "").split("?");
    const query = new URLSearchParams(search);
    const key = decodeURIComponent(path.slice("/old/".length));
    const asked = { key, query, headers: request.headers, isListing: query.has("prefix") };
    this.asked.push(asked);
    if (!this.intercept(asked, response)) this.#answer(asked, response);
  });

  private constructor(keys: readonly string[]) {
    this.objects = new Map(keys.map((key) => [key, `content of ${key}`]));
  }

  static async start(keys: readonly string[], host = "127.0.0.1"): Promise<MockBucket> {
    const mock = new MockBucket(keys);
    await new Promise<void>((resolve) => mock.#server.listen(0, host, resolve));
    mock.endpoint = `http://${host.includes(":") ? `[${host}]` : host}:${(mock.#server.address() as AddressInfo).port}`;
    return mock;
  }

  page(keys: readonly string[], ending = LAST, isEncoded = true): string {
    const rows = keys.map((key) => {
      const content = this.objects.get(key) ?? "";
      const facts = `<Size>${Buffer.byteLength(content)}</Size><ETag>"${md5(content)}"</ETag>`;
      return `<Contents><Key>${isEncoded ? encodeURIComponent(key) : key}</Key>${facts}</Contents>`;
    });
    return `<ListBucketResult>${isEncoded ? "<EncodingType>url</EncodingType>" : ""}${ending}${rows.join("")}</ListBucketResult>`;
  }

  /** Pages have two objects. No answer has a Content-Length. */
  #answer({ key, query, isListing }: MockRequest, response: ServerResponse): void {
    const content = this.objects.get(key);
    if (isListing) {
      const keys = [...this.objects.keys()].filter((one) => one.startsWith(query.get("prefix") ?? ""));
      const end = Number(query.get("continuation-token")) + 2;
      const more = `<IsTruncated>true</IsTruncated><NextContinuationToken>${end}</NextContinuationToken>`;
      response.write(this.page(keys.slice(end - 2, end), end < keys.length ? more : LAST));
      response.end();
    } else if (content === undefined) refuse(response, 404, "NoSuchKey");
    else {
      response.writeHead(200, { etag: `"${md5(content)}"` }).write(content);
      response.end();
    }
  }

  [Symbol.dispose](): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }
}
