/** A backup below a prefix in a bucket of any S3 service. */
import { createHash } from "node:crypto";
import { codeOf, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { uriEncoded } from "../../../core/base/uri.ts";
import type { BucketUrl } from "../../../frontends/s3/import/bucket-url.ts";
import {
  Connection,
  type ConnectionOptions,
  refusalIn,
  refusalOf,
  TransientError,
} from "../../../frontends/s3/import/connection.ts";
import { RemoteBucket } from "../../../frontends/s3/import/remote-bucket.ts";
import { parseXml, type XmlNode } from "../../../frontends/s3-protocol/parse-xml.ts";
import { gathered } from "../../../frontends/s3-protocol/piece-reader.ts";
import { S3Error } from "../../../frontends/s3-protocol/s3-error.ts";
import { type ByteRange, FILE_BYTES_MAX, type Target, type TargetFile } from "./target.ts";

/** A request may take two minutes, and as long as its body needs on a very slow line. */
const TIMEOUT_BASE_MS = 2 * 60_000;
const BYTES_PER_MS_MIN = 16;
const RANGE_NOT_SATISFIABLE = 416;

export class BucketTarget implements Target {
  readonly address: string;
  readonly bucket: string;
  /** Empty, or ends with "/". */
  readonly prefix: string;
  readonly #region: string;
  readonly #connection: Connection;
  readonly #remote: RemoteBucket;

  constructor(options: BucketUrl & ConnectionOptions) {
    this.bucket = options.bucket;
    this.prefix = options.prefix.replace(/[^/]$/, "$&/");
    this.address = options.endpoint.origin + this.#pathOf("").slice(0, -1);
    this.#region = options.region;
    this.#connection = new Connection(options);
    this.#remote = new RemoteBucket(options);
  }

  async create(): Promise<void> {
    try {
      for await (const _ of this.list("")) break;
    } catch (error) {
      if (refusalIn(error).s3Code !== "NoSuchBucket") throw error;
      const location = `<LocationConstraint>${this.#region}</LocationConstraint>`;
      const body = this.#region === "us-east-1" ? "" : `<CreateBucketConfiguration>${location}</CreateBucketConfiguration>`;
      await this.#change("PUT", `/${uriEncoded(this.bucket)}`, this.address, Buffer.from(body));
    }
  }

  async put(name: string, bytes: Uint8Array): Promise<void> {
    await this.#change("PUT", this.#pathOf(name), `${this.address}/${name}`, bytes);
  }

  async get(name: string, range?: ByteRange): Promise<Buffer | undefined> {
    const what = `${this.address}/${name}`;
    const header = range && `bytes=${range.offset}-${range.offset + range.length - 1}`;
    try {
      return await this.#connection.retrying(async () => {
        const answer = await this.#connection.get(this.#pathOf(name), what, header);
        const bytes = await gathered(this.#connection.piecesOf(answer), FILE_BYTES_MAX);
        return range && answer.statusCode === 200 ? bytes.subarray(range.offset, range.offset + range.length) : bytes;
      });
    } catch (error) {
      if (error instanceof S3Error) throw new QdfsError("CORRUPT", `${what} is too large for a file of a backup`);
      if (refusalIn(error).status === RANGE_NOT_SATISFIABLE) return Buffer.alloc(0);
      if (codeOf(error) === "NOT_FOUND") return undefined;
      throw error;
    }
  }

  async *list(folder: string): AsyncGenerator<TargetFile> {
    for await (const objects of this.#remote.list(this.prefix + folder, false)) {
      for (const { key, sizeBytes, modifiedAt = "" } of objects)
        if (!key.endsWith("/")) yield { name: key.slice(this.prefix.length), sizeBytes, modifiedAtMs: Date.parse(modifiedAt) };
    }
  }

  async delete(name: string): Promise<void> {
    try {
      await this.#change("DELETE", this.#pathOf(name), `${this.address}/${name}`);
    } catch (error) {
      if (refusalIn(error).s3Code !== "NoSuchKey") throw error;
    }
  }

  /** All changes are idempotent, so a request with an unknown outcome is sent again. */
  async #change(method: "PUT" | "DELETE", path: string, what: string, body?: Uint8Array): Promise<void> {
    // Buckets with object lock refuse a body without this header.
    const headers = body && {
      "Content-MD5": createHash("md5").update(body).digest("base64"),
      "Content-Type": "application/octet-stream",
    };
    const timeoutMs = TIMEOUT_BASE_MS + Math.ceil((body?.length ?? 0) / BYTES_PER_MS_MIN);
    await this.#connection.retrying(async () => {
      const answer = await this.#connection.exchange({ method, path, headers, body }, timeoutMs).catch((error: unknown) => {
        throw codeOf(error) === undefined ? error : new TransientError("NODE_UNREACHABLE", messageOf(error));
      });
      if (answer.status >= 300) throw refusalOf(answer.status, answer.headers, documentIn(answer.body), what);
    });
  }

  #pathOf(name: string): string {
    return `/${uriEncoded(this.bucket)}/${uriEncoded(this.prefix + name, "/")}`;
  }
}

function documentIn(body: Buffer): XmlNode | undefined {
  try {
    return parseXml(body.toString());
  } catch (error) {
    if (error instanceof S3Error) return undefined;
    throw error;
  }
}
