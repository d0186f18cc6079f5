/** A backup below a prefix in a bucket of any S3 service. */
import { createHash } from "node:crypto";
import { ignoreFailure, isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { uriEncoded } from "../../../core/base/uri.ts";
import { openedByCopy } from "../../../frontends/iam/reach/wider-copy.ts";
import { remoteExposure } from "../../../frontends/s3/import/public-target.ts";
import { serviceAddress } from "../../../frontends/s3-client/bucket-url.ts";
import {
  Connection,
  documentIn,
  refusalIn,
  refusalOf,
  TransientError,
  wrongAnswer,
} from "../../../frontends/s3-client/connection.ts";
import { RemoteBucket, type RemoteBucketOptions } from "../../../frontends/s3-client/remote-bucket.ts";
import { explained, partIn, readPart, requireFromService, requireUncompressed } from "./bucket-answers.ts";
import { readRules, type SeenHeaders } from "./bucket-rules.ts";
import {
  assertDeletable,
  type ByteRange,
  FILE_BYTES_MAX,
  GENERATIONS,
  HEADER_FILE,
  LISTS,
  PACKS,
  type Target,
  type TargetFile,
  type TargetRules,
} from "./target.ts";

/** A request may take two minutes, and as long as its body needs on a very slow line. */
const TIMEOUT_BASE_MS = 2 * 60_000;
const BYTES_PER_MS_MIN = 16;
/** The answer to a change is at most an error document. */
const RESPONSE_BYTES_MAX = 2 ** 20;
const ARCHIVE_CLASS = /^GLACIER$|ARCHIVE|^INTELLIGENT_TIERING$/i;

export class BucketTarget implements Target {
  readonly address: string;
  readonly bucket: string;
  /** Empty, or ends with "/". */
  readonly prefix: string;
  readonly #region: string;
  readonly #connection: Connection;
  readonly #remote: RemoteBucket;
  readonly #seen: SeenHeaders = { versionId: false, deleteMarker: false, expiryDate: false };

  constructor(options: RemoteBucketOptions & { readonly prefix: string }) {
    this.bucket = options.bucket;
    this.prefix = options.prefix.replace(/[^/]$/, "$&/");
    this.address = serviceAddress(options.endpoint) + this.#pathOf("").slice(0, -1);
    this.#region = options.region;
    this.#connection = new Connection({ ...options, prefix: this.prefix });
    this.#remote = new RemoteBucket(options, this.#connection);
  }

  async create(): Promise<void> {
    try {
      await this.#listOne();
    } catch (error) {
      if (refusalIn(error).s3Code !== "NoSuchBucket") throw error;
      await this.#createBucket(this.#region === "us-east-1" ? undefined : this.#region);
    }
  }

  async #createBucket(region: string | undefined): Promise<void> {
    const location = `<CreateBucketConfiguration><LocationConstraint>${region}</LocationConstraint></CreateBucketConfiguration>`;
    try {
      await this.#change("PUT", `/${uriEncoded(this.bucket)}`, this.address, Buffer.from(region === undefined ? "" : location));
    } catch (error) {
      const { s3Code } = refusalIn(error);
      // At some services, the region of the signature is not the name of a location. The endpoint then decides.
      if (s3Code === "InvalidLocationConstraint" && region !== undefined) return await this.#createBucket(undefined);
      if (s3Code !== "BucketAlreadyOwnedByYou" && s3Code !== "BucketAlreadyExists") throw error;
      // An earlier try may have succeeded. Some services do not say who owns the bucket, so a listing must show that.
      await this.#listOne().catch(() => Promise.reject(error));
    }
  }

  async #listOne(): Promise<void> {
    for await (const _ of this.list("")) break;
  }

  async put(name: string, bytes: Uint8Array): Promise<void> {
    await this.#change("PUT", this.#pathOf(name), `${this.address}/${name}`, bytes);
  }

  async get(name: string, range?: ByteRange): Promise<Buffer | undefined> {
    const what = `${this.address}/${name}`;
    try {
      return await this.#retrying(what, () => this.#getOnce(name, what, range));
    } catch (error) {
      const { s3Code } = refusalIn(error);
      if (s3Code === "InvalidRange") return Buffer.alloc(0);
      if (s3Code === "NoSuchKey") return undefined;
      throw error;
    }
  }

  async *list(folder: string): AsyncGenerator<TargetFile> {
    try {
      for await (const objects of this.#remote.list(this.prefix + folder, false)) {
        for (const { key, sizeBytes, modifiedAt = "", storageClass = "" } of objects) {
          if (key.endsWith("/")) continue;
          const mayBeArchived = ARCHIVE_CLASS.test(storageClass);
          yield { name: key.slice(this.prefix.length), sizeBytes, modifiedAtMs: Date.parse(modifiedAt), mayBeArchived };
        }
      }
    } catch (error) {
      throw explained(error, this.bucket);
    }
  }

  async delete(name: string): Promise<void> {
    assertDeletable(name);
    try {
      await this.#change("DELETE", this.#pathOf(name), `${this.address}/${name}`);
    } catch (error) {
      if (refusalIn(error).s3Code !== "NoSuchKey") throw error;
    }
  }

  rules(): Promise<TargetRules> {
    const needed = [HEADER_FILE, GENERATIONS, LISTS, PACKS].map((name) => this.prefix + name);
    return readRules(this.#remote, needed, this.#seen);
  }

  async isPublic(): Promise<boolean> {
    const exposure = await remoteExposure(this.#remote, this.bucket, this.prefix).catch(ignoreFailure);
    return exposure !== undefined && openedByCopy({ ...exposure, statements: [] }, exposure).includes("read");
  }

  async #getOnce(name: string, what: string, range: ByteRange | undefined): Promise<Buffer> {
    const header = range && `bytes=${range.offset}-${range.offset + range.length - 1}`;
    const answer = await this.#connection.get(this.#pathOf(name), what, { range: header });
    answer.on("error", () => {}); // reading the body throws it
    try {
      requireFromService(answer.headers, what);
      requireUncompressed(answer.headers, what);
      const sent = partIn(answer, what, range) ?? { offset: 0, length: await this.#listedSize(name) };
      if (sent.length <= FILE_BYTES_MAX) return await readPart(this.#connection.piecesOf(answer), what, sent, range);
      if ((await this.#listedSize(name)) <= FILE_BYTES_MAX) throw wrongAnswer(`${what}: the answer is larger than the file`);
      throw new QdfsError("CORRUPT", `${what} is too large for a file of a backup`);
    } catch (error) {
      answer.destroy();
      throw error;
    }
  }

  /** A proxy may drop Content-Length. Without a size, neither a cut answer nor an endless one would be noticed. */
  async #listedSize(name: string): Promise<number> {
    for await (const file of this.list(name)) if (file.name === name) return file.sizeBytes;
    throw wrongAnswer(`${this.address}/${name} can be read, but is not listed`);
  }

  #retrying<Result>(what: string, work: () => Promise<Result>): Promise<Result> {
    return this.#connection.retrying(() => work().catch((error: unknown) => Promise.reject(explained(error, what))));
  }

  /** All changes are idempotent, so a request with an unknown outcome is sent again. */
  async #change(method: "PUT" | "DELETE", path: string, what: string, body?: Uint8Array): Promise<void> {
    // Buckets with object lock refuse a body without this header.
    const headers = body && {
      "Content-MD5": createHash("md5").update(body).digest("base64"),
      "Content-Type": "application/octet-stream",
    };
    const timeoutMs = TIMEOUT_BASE_MS + Math.ceil((body?.length ?? 0) / BYTES_PER_MS_MIN);
    const request = { method, path, headers, body, responseBytesMax: RESPONSE_BYTES_MAX };
    await this.#retrying(what, async () => {
      const answer = await this.#connection.exchange(request, timeoutMs).catch((error: unknown) => {
        throw !isOperatingFailure(error) ? error : new TransientError("NODE_UNREACHABLE", messageOf(error));
      });
      const document = documentIn(answer.body);
      if (answer.status >= 300 || document?.name === "Error") throw refusalOf(answer.status, answer.headers, document, what);
      if (answer.body.length > 0) requireFromService(answer.headers, what);
      const { "x-amz-version-id": versionId, "x-amz-delete-marker": marker, "x-amz-expiration": expiration } = answer.headers;
      this.#seen.versionId ||= (versionId || "null") !== "null";
      this.#seen.deleteMarker ||= marker === "true";
      this.#seen.expiryDate ||= method === "PUT" && /expiry-date/.test(expiration ?? "");
    });
  }

  #pathOf(name: string): string {
    return `/${uriEncoded(this.bucket)}/${uriEncoded(this.prefix + name, "/")}`;
  }
}
