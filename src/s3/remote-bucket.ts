/** Reads a bucket of another S3 service. It uses node:http, because the path must be sent exactly as it was signed. */
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { sign } from "aws4";
import { codeOf, type ErrorCode, messageOf, QdfsError } from "../base/errors.ts";
import type { Cancel, Timers } from "../ports.ts";
import { S3_STALLED_MS } from "../tool-limits.ts";
import { taggingIn } from "./gateway/facts.ts";
import { parseXml, type XmlNode } from "./parse-xml.ts";
import { gathered } from "./piece-reader.ts";
import { uriEncoded } from "./request.ts";

export interface RemoteBucketOptions {
  /** `https://HOST[:PORT]` */
  readonly endpoint: URL;
  readonly bucket: string;
  readonly accessKey: string;
  readonly secretKey: string;
  readonly region: string;
  readonly timers: Timers;
}

/** The current version of an object, or any version in a listing of all versions. */
export interface RemoteObject {
  readonly key: string;
  readonly sizeBytes: number;
  /** Without quotes. */
  readonly etag: string;
  /** Undefined: the current version. */
  readonly versionId?: string;
  readonly modifiedAt?: string;
  readonly isDeleteMarker?: boolean;
}

export interface OpenedObject {
  /** Names in lower case. */
  readonly headers: ReadonlyMap<string, string>;
  readonly body: AsyncIterable<Uint8Array>;
}

const PAGE_BYTES_MAX = 16 * 1024 * 1024;
const CODES: Readonly<Record<number, ErrorCode>> = { 401: "NOT_ALLOWED", 403: "NOT_ALLOWED", 404: "NOT_FOUND" };

export class RemoteBucket {
  readonly #options: RemoteBucketOptions;

  constructor(options: RemoteBucketOptions) {
    this.#options = options;
  }

  /**
   * All objects whose keys begin with `prefix`, in byte order of the keys.
   * @throws QdfsError NOT_FOUND, NOT_ALLOWED, NODE_UNREACHABLE
   */
  async *list(prefix: string): AsyncGenerator<RemoteObject> {
    for (let token: string | undefined = ""; token !== undefined; ) {
      const query = ["encoding-type=url", "list-type=2", `prefix=${uriEncoded(prefix)}`];
      if (token !== "") query.unshift(`continuation-token=${uriEncoded(token)}`);
      const page = await this.#xml("", query.join("&"));
      for (const object of page.all("Contents")) yield objectIn(object);
      token = page.textOf("IsTruncated") === "true" ? page.textOf("NextContinuationToken") : undefined;
    }
  }

  /** Like `list`, but all versions and delete markers. The versions of an object come newest first. */
  async *listVersions(prefix: string): AsyncGenerator<RemoteObject> {
    for (let after: readonly string[] | undefined = []; after !== undefined; ) {
      const page = await this.#xml("", ["encoding-type=url", ...after, `prefix=${uriEncoded(prefix)}`, "versions"].join("&"));
      for (const node of page.children) {
        if (node.name !== "Version" && node.name !== "DeleteMarker") continue;
        const [versionId, modifiedAt] = [node.textOf("VersionId") ?? "", node.textOf("LastModified") ?? ""];
        yield { ...objectIn(node), versionId, modifiedAt, isDeleteMarker: node.name === "DeleteMarker" };
      }
      const [key = "", id = ""] = ["NextKeyMarker", "NextVersionIdMarker"].map((name) => page.textOf(name));
      const next = [`key-marker=${uriEncoded(decoded(key))}`, ...(id === "" ? [] : [`version-id-marker=${uriEncoded(id)}`])];
      after = page.textOf("IsTruncated") === "true" ? next : undefined;
    }
  }

  /** A setting of the bucket, such as `versioning`. Undefined: it has none. @throws QdfsError like `list` */
  async setting(name: string): Promise<XmlNode | undefined> {
    try {
      return await this.#xml("", name);
    } catch (error) {
      if (codeOf(error) === "NOT_FOUND") return undefined;
      throw error;
    }
  }

  /** @throws QdfsError like `list`. The body throws NODE_SILENT if it ends early */
  async open({ key, versionId }: RemoteObject): Promise<OpenedObject> {
    const answer = await this.#send(key, queryFor(versionId));
    const headers = new Map(
      Object.entries(answer.headers).map(([name, value]) => [name, Buffer.from(String(value), "latin1").toString()]),
    );
    return { headers, body: whole(this.#piecesOf(answer), Number(answer.headers["content-length"]), key) };
  }

  /** The tags, encoded as in the header `x-amz-tagging`. */
  async tags({ key, versionId }: RemoteObject): Promise<string> {
    return taggingIn(await this.#xml(key, queryFor(versionId, "tagging")));
  }

  async #xml(key: string, query: string): Promise<XmlNode> {
    return parseXml((await gathered(this.#piecesOf(await this.#send(key, query)), PAGE_BYTES_MAX)).toString());
  }

  async #send(key: string, query: string): Promise<IncomingMessage> {
    const { endpoint, bucket, accessKey, secretKey, region } = this.#options;
    const path = `/${bucket}${key === "" ? "" : `/${uriEncoded(key, "/")}`}${query === "" ? "" : `?${query}`}`;
    const unsigned = { host: endpoint.host, path, method: "GET", service: "s3", region };
    const { headers } = sign(unsigned, { accessKeyId: accessKey, secretAccessKey: secretKey });
    const send = endpoint.protocol === "https:" ? httpsRequest : httpRequest;
    let cancel: Cancel = () => {};
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      const { hostname, port } = endpoint;
      const request = send({ hostname, port, path, method: "GET", headers }, resolve).on("error", reject);
      cancel = this.#endIfSilent(request);
      request.end();
    })
      .catch((error: unknown) => {
        throw new QdfsError("NODE_UNREACHABLE", `${endpoint.origin} cannot be reached: ${messageOf(error)}`);
      })
      .finally(() => cancel());
    if (answer.statusCode === 200) return answer;
    const text = (await gathered(this.#piecesOf(answer), PAGE_BYTES_MAX)).toString();
    throw refusalOf(answer, text, key === "" ? bucket : `${bucket}/${key}`);
  }

  async *#piecesOf(answer: IncomingMessage): AsyncGenerator<Uint8Array> {
    // The time that the cluster takes to store a piece does not count.
    let cancel = this.#endIfSilent(answer);
    try {
      for await (const piece of answer) {
        cancel();
        yield piece;
        cancel = this.#endIfSilent(answer);
      }
    } finally {
      cancel();
    }
  }

  /** If the other service freezes, or its machine is gone, nothing else ends the connection. */
  #endIfSilent(connection: { destroy(why: Error): unknown }): Cancel {
    const { timers, endpoint } = this.#options;
    const why = `${endpoint.origin} has sent nothing for ${S3_STALLED_MS / 60_000} minutes`;
    return timers.after(S3_STALLED_MS, () => connection.destroy(new QdfsError("NODE_SILENT", why)));
  }
}

function queryFor(versionId: string | undefined, ...others: readonly string[]): string {
  return [...others, ...(versionId === undefined ? [] : [`versionId=${uriEncoded(versionId)}`])].join("&");
}

function objectIn(node: XmlNode): RemoteObject {
  const etag = (node.textOf("ETag") ?? "").replaceAll('"', "");
  return { key: decoded(node.textOf("Key") ?? ""), sizeBytes: Number(node.textOf("Size") ?? 0), etag };
}

function decoded(name: string): string {
  return decodeURIComponent(name.replaceAll("+", " "));
}

function refusalOf({ statusCode: status = 0 }: IncomingMessage, text: string, what: string): QdfsError {
  const why = text.startsWith("<") ? parseXml(text).textOf("Message") : undefined;
  return new QdfsError(CODES[status] ?? "NODE_UNREACHABLE", `${what}: ${why ?? `the answer is ${status}`}`, { status });
}

async function* whole(body: AsyncIterable<Uint8Array>, sizeBytes: number, key: string): AsyncGenerator<Uint8Array> {
  let passedBytes = 0;
  for await (const piece of body) {
    passedBytes += piece.length;
    yield piece;
  }
  if (passedBytes !== sizeBytes) throw new QdfsError("NODE_SILENT", `${key}: only ${passedBytes} of ${sizeBytes} bytes arrived`);
}
