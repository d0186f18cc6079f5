/** Reads a bucket of another S3 service. Every method retries, and throws what `Connection.get` throws. */

import type { IncomingMessage } from "node:http";
import * as v from "valibot";
import { codeOf, type Details, type ErrorCode, messageOf, QdfsError, withDetails } from "../../core/base/errors.ts";
import { uriEncoded } from "../../core/base/uri.ts";
import { isCustomerKeyRefusal } from "../../core/register/customer-key.ts";
import { taggingIn } from "../s3-protocol/attributes.ts";
import type { XmlNode } from "../s3-protocol/parse-xml.ts";
import { headerText } from "../s3-protocol/request.ts";
import { ENVELOPE_ID, envelopeIdOf, parseEnvelopeDocument, STORED } from "../s3-protocol/stored-bytes.ts";
import { EXACT_KEY } from "../s3-protocol/target.ts";
import { serviceAddress } from "./bucket-url.ts";
import {
  Connection,
  type ConnectionOptions,
  type GetOptions,
  isNotUnderstood,
  refusalIn,
  TransientError,
  WRONG_ANSWER_TRIES_MAX,
  wrongAnswer,
} from "./connection.ts";
import { isSameEtag, looksLikeMd5, mayEtagBeMd5, parseEtag } from "./etag.ts";
import { Lister } from "./lister.ts";
import { groupByKey, type RemoteObject } from "./listing.ts";
import type { OpenedObject, SettingName, SourceBucket } from "./source.ts";

export interface RemoteBucketOptions extends ConnectionOptions {
  readonly bucket: string;
  /** False: an ETag that looks like an MD5 need not be one. */
  readonly checksEtags?: boolean;
}

const LISTING_ROOT = "ListBucketResult";
export const SETTING_ROOTS: Readonly<Record<SettingName, readonly string[]>> = {
  versioning: ["VersioningConfiguration"],
  "object-lock": ["ObjectLockConfiguration"],
  lifecycle: ["LifecycleConfiguration", "BucketLifecycleConfiguration"],
  tagging: ["Tagging"],
  publicAccessBlock: ["PublicAccessBlockConfiguration"],
};
const LOCK_ACTIONS = { retention: "s3:GetObjectRetention", "legal-hold": "s3:GetObjectLegalHold" };
/** MinIO's older releases report the quota as `quota`, and newer ones as `size`. */
const Quota = v.pipe(v.string(), v.parseJson(), v.object({ quota: v.optional(v.number()), size: v.optional(v.number()) }));

const S3_ETAG = /^[0-9a-f]{32}(-\d+)?$/i;

const CONVERTED = { hint: "the service, or a proxy before it, may compress, unpack or convert objects. Turn that off" };

/** A complete answer whose content differs from what was listed. */
class OtherContent extends TransientError {
  constructor(code: ErrorCode, message: string, details: Details) {
    super(code, message, details, WRONG_ANSWER_TRIES_MAX);
  }
}

export class RemoteBucket implements SourceBucket {
  readonly address: string;
  readonly #bucket: string;
  readonly #connection: Connection;
  readonly #lister: Lister;
  readonly #checksEtags: boolean;
  /** Whether the ETag of some object has been its MD5. */
  #hasMatchedMd5 = false;

  constructor(options: RemoteBucketOptions, connection = new Connection(options)) {
    this.address = `${serviceAddress(options.endpoint)}/${options.bucket}`;
    this.#bucket = options.bucket;
    this.#connection = connection;
    this.#lister = new Lister(connection, options.bucket);
    this.#checksEtags = options.checksEtags ?? true;
  }

  get isQdfs(): boolean {
    return this.#connection.isQdfs;
  }

  get isMinio(): boolean {
    return this.#connection.isMinio;
  }

  /**
   * For each object whose key begins with `prefix`: its current version, or all its versions and delete markers, oldest first.
   * The keys come in any order. It ends only after the page that says that it is the last.
   */
  list(prefix: string, withVersions: boolean, pageMax?: number): AsyncIterable<readonly RemoteObject[]> {
    return groupByKey(this.#lister.pages({ prefix, withVersions, pageMax }));
  }

  /** Undefined: the bucket has no such setting. */
  async setting(name: SettingName): Promise<XmlNode | undefined> {
    try {
      // A service that does not know the setting may list the bucket instead.
      const found = await this.xml("", [...SETTING_ROOTS[name], LISTING_ROOT], name);
      return found.name === LISTING_ROOT ? undefined : found;
    } catch (error) {
      if (codeOf(error) === "NOT_FOUND") return undefined;
      // A mirror copies no versions or locks from a service without their setting, so a vague refusal is not enough.
      const isVague = !/^(Not|Unsupported)/.test(refusalIn(error).s3Code ?? "");
      throw isVague && (name === "versioning" || name === "object-lock") ? error : asLackingSetting(error);
    }
  }

  async policy(): Promise<string | undefined> {
    try {
      const text = await this.#connection.retrying(() => this.#connection.getText(this.#pathOf("", "policy"), this.#bucket));
      // A service that does not know policies may list the bucket instead.
      return text.includes(`<${LISTING_ROOT}`) && text.trimStart().startsWith("<") ? undefined : text;
    } catch (error) {
      if (codeOf(error) === "NOT_FOUND") return undefined;
      throw asLackingSetting(error);
    }
  }

  /** S3 has no quotas, so this asks MinIO's admin API, which qdfs has too. */
  async quotaBytes(): Promise<number | undefined> {
    const path = `/minio/admin/v3/get-bucket-quota?bucket=${uriEncoded(this.#bucket)}`;
    try {
      return await this.#connection.retrying(async () => {
        const parsed = v.safeParse(Quota, await this.#connection.getText(path, "the admin API"));
        if (!parsed.success) throw wrongAnswer("the answer of the admin API is not a quota");
        return parsed.output.size || parsed.output.quota || undefined;
      });
    } catch (error) {
      if (codeOf(error) === "NOT_FOUND") return undefined;
      throw error;
    }
  }

  /** Whether there is an object of this key, whatever a listing has said. */
  async has(key: string): Promise<boolean> {
    if (!(await this.#answersFor(key))) return false;
    // A bucket that drops leading slashes may have answered with another object.
    const mayBeOther = this.#connection.isQdfs && key.startsWith("/");
    return !mayBeOther || (await this.#answersFor(key, `${EXACT_KEY}=true`));
  }

  async #answersFor(key: string, query = ""): Promise<boolean> {
    const path = this.#pathOf(key, query);
    try {
      // Unlike a HEAD, a GET tells a missing object from a missing bucket.
      const answer = await this.#connection.retrying(() => this.#connection.get(path, this.#nameOf(key), { range: "bytes=0-0" }));
      answer.destroy();
      return true;
    } catch (error) {
      const { status, s3Code } = refusalIn(error);
      if (status === 416 || isCustomerKeyRefusal(error)) return true; // it is empty, or needs a key
      if (status === 404 && s3Code !== undefined && s3Code !== "NoSuchBucket") return false;
      throw error;
    }
  }

  /** The headers that a GET of the version returns. Unlike a HEAD, a GET says why it is refused. */
  async headers(object: RemoteObject): Promise<ReadonlyMap<string, string>> {
    const answer = await this.#connection.retrying(() =>
      this.#get(object, { range: object.sizeBytes > 0 ? "bytes=0-0" : undefined }),
    );
    // Reading the one byte keeps the connection open for the next request.
    if (Number(answer.headers["content-length"]) <= 1) answer.on("error", () => {}).resume();
    else answer.destroy();
    return headersIn(answer);
  }

  /**
   * Passes the object to `work`, and again if that throws a TransientError. Some services unpack a gzip object unless the client
   * accepts gzip, and others compress objects if it does. So after an answer with other content, the next try asks the other way.
   */
  async read(object: RemoteObject, work: (opened: OpenedObject) => Promise<void>): Promise<void> {
    let acceptsGzip: boolean | undefined;
    const wrongMd5s = new Set<string>();
    await this.#connection.retrying(async () => {
      let answer = await this.#get(object, { acceptsGzip });
      if (acceptsGzip === undefined && looksUnpacked(answer, object)) {
        answer.destroy();
        acceptsGzip = true;
        answer = await this.#get(object, { acceptsGzip });
      }
      try {
        const opened = { ...this.#open(object, answer, acceptsGzip), ...(await this.#envelopeOf(object, answer)) };
        await work({ ...opened, wrongMd5: (md5) => this.#wrongMd5(wrongMd5s.add(md5).size === 1) });
        this.#hasMatchedMd5 ||= !opened.mayHaveRandomEtag && looksLikeMd5(opened.etag) && mayEtagBeMd5(opened.headers);
      } catch (error) {
        if (error instanceof OtherContent) acceptsGzip = !acceptsGzip;
        throw error;
      } finally {
        answer.destroy();
      }
    });
  }

  #open(object: RemoteObject, answer: IncomingMessage, acceptsGzip: boolean | undefined): OpenedObject {
    const served = parseEtag(answer.headers.etag);
    const etag = served === "" || isSameEtag(served, object.etag) ? object.etag : served;
    const isReplaced = etag !== object.etag && object.etag !== "";
    // A proxy's error page may have an ETag too.
    if (isReplaced && !S3_ETAG.test(etag)) throw wrongAnswer("the answer is not the object that was listed");
    const sizeBytes = isReplaced ? Number(answer.headers["content-length"] ?? object.sizeBytes) : object.sizeBytes;
    const body = this.#body(object, answer, sizeBytes, acceptsGzip);
    // An ETag that counts parts is no MD5, even if the listing leaves the count out.
    const hidesParts = looksLikeMd5(etag) && served.includes("-");
    return { headers: headersIn(answer), etag, body, mayHaveRandomEtag: hidesParts || !this.#checksEtags };
  }

  /** What must be stored with the encrypted bytes of an answer. Undefined for an answer with plain content. */
  async #envelopeOf({ key, versionId }: RemoteObject, answer: IncomingMessage): Promise<Partial<OpenedObject> | undefined> {
    const id = answer.headers[ENVELOPE_ID];
    if (id === undefined) return undefined;
    const text = await this.#connection.getText(this.#pathOf(key, versionQuery(versionId), `${STORED}=seal`), this.#nameOf(key));
    const document = envelopeIdOf(text) === id ? parseEnvelopeDocument(text) : undefined;
    if (document === undefined) throw wrongAnswer("the encrypted object was replaced while it was being read");
    return { storedHeaders: document.headers, checksum: document.checksum, isVerified: true, mayHaveRandomEtag: false };
  }

  /** Content that arrives the same in each try proves no damage, unless the service is known to use MD5s as ETags. */
  #wrongMd5(isAlwaysSame: boolean): TransientError {
    const hint =
      "if the service computes ETags in another way, set QDFS_CHECK_ETAGS=off. Only sizes are checked then, so first make sure that the content is right";
    const { isKnownService } = this.#connection;
    if (!isAlwaysSame || this.#hasMatchedMd5 || isKnownService)
      return new OtherContent("CORRUPT", "the received bytes do not match the ETag", isAlwaysSame ? { hint } : {});
    return new OtherContent(
      "NODE_UNREACHABLE",
      "the ETag of the other service is not the MD5 of the content, so the copy cannot be checked",
      { hint },
    );
  }

  /** If the connection is cut after some bytes, another one asks for the rest: a large object might never arrive otherwise. */
  async *#body(
    object: RemoteObject,
    first: IncomingMessage,
    sizeBytes: number,
    acceptsGzip?: boolean,
  ): AsyncGenerator<Uint8Array> {
    const { etag } = first.headers;
    let passedBytes = 0;
    for (let answer = first; ;) {
      const startBytes = passedBytes;
      try {
        for await (const piece of this.#connection.piecesOf(answer)) {
          passedBytes += piece.length;
          if (passedBytes > sizeBytes)
            throw new OtherContent("NODE_UNREACHABLE", `more than the listed ${sizeBytes} bytes arrived`, CONVERTED);
          yield piece;
        }
        break;
      } catch (error) {
        const canResume = etag !== undefined && passedBytes > startBytes && passedBytes < sizeBytes;
        if (!(error instanceof TransientError) || !canResume) throw error;
        answer = await this.#connection.retrying(() => this.#get(object, { range: `bytes=${passedBytes}-`, acceptsGzip }));
        const rest = `bytes ${passedBytes}-${sizeBytes - 1}/${sizeBytes}`;
        if (answer.headers.etag === etag && answer.headers["content-range"] === rest) continue;
        answer.destroy();
        throw error;
      }
    }
    if (passedBytes < sizeBytes)
      throw new OtherContent("NODE_SILENT", `only ${passedBytes} of ${sizeBytes} bytes arrived`, CONVERTED);
  }

  /** The tags, encoded as in the header `x-amz-tagging`. */
  async tags({ key, versionId }: RemoteObject): Promise<string> {
    try {
      return taggingIn(await this.xml(key, ["Tagging"], "tagging", versionQuery(versionId)));
    } catch (error) {
      if (!isDenied(error)) throw error;
      const why = "it has tags, and the key lacks s3:GetObjectTagging or s3:GetObjectVersionTagging";
      throw new QdfsError("NOT_ALLOWED", `${why} (${messageOf(error)})`, refusalIn(error));
    }
  }

  /** A GET silently leaves out the locks that the key may not read, so this asks for those of one object. */
  async deniedLockActions(prefix: string): Promise<readonly string[]> {
    const denied: string[] = [];
    for await (const [object] of this.list(prefix, false, 1)) {
      if (object === undefined) continue;
      for (const [query, action] of Object.entries(LOCK_ACTIONS)) {
        const ask = () => this.#connection.getText(this.#pathOf(object.key, query), this.#nameOf(object.key));
        await this.#connection.retrying(ask).catch((error: unknown) => {
          if (isDenied(error)) denied.push(action);
          // Any other refusal means that the object has no such lock.
          else if (refusalIn(error).status === undefined) throw error;
        });
      }
      break;
    }
    return denied;
  }

  xml(key: string, roots: readonly string[], ...query: readonly string[]): Promise<XmlNode> {
    return this.#connection.retrying(() => this.#connection.getXml(this.#pathOf(key, ...query), this.#nameOf(key), roots));
  }

  /** Of an object that is encrypted with a client's key, qdfs serves the stored bytes (stored-bytes.ts). */
  async #get(object: RemoteObject, options: GetOptions): Promise<IncomingMessage> {
    const { key, versionId } = object;
    const get = (query: string): Promise<IncomingMessage> =>
      this.#connection.get(this.#pathOf(key, versionQuery(versionId), query), this.#nameOf(key), { ...options, listed: object });
    try {
      return await get("");
    } catch (error) {
      if (!this.#connection.isQdfs || !isCustomerKeyRefusal(error)) throw error;
      return await get(`${STORED}=content`);
    }
  }

  #nameOf(key: string): string {
    return key === "" ? this.#bucket : `${this.#bucket}/${key}`;
  }

  #pathOf(key: string, ...parameters: readonly string[]): string {
    const query = parameters.filter((parameter) => parameter !== "").join("&");
    return `/${uriEncoded(this.#nameOf(key), "/")}${query && `?${query}`}`;
  }
}

/** Google Cloud Storage says what it has stored. Other services give it away by a weak ETag, or by another size. */
function looksUnpacked({ headers }: IncomingMessage, object: RemoteObject): boolean {
  if (headers["content-encoding"] !== undefined) return false;
  if (headers["x-goog-stored-content-encoding"] === "gzip") return true;
  if (!isSameEtag(parseEtag(headers.etag) || object.etag, object.etag)) return false;
  const length = headers["content-length"];
  return length === undefined ? headers.etag?.startsWith("W/") === true : Number(length) !== object.sizeBytes;
}

function headersIn({ headers }: IncomingMessage): ReadonlyMap<string, string> {
  return new Map(Object.entries(headers).map(([name, value]) => [name, headerText(String(value))]));
}

/** Services answer a request for a setting that they lack with the status 501 or 400. Callers know only the first. */
function asLackingSetting(error: unknown): unknown {
  return isNotUnderstood(error) ? withDetails(error, { status: 501 }) : error;
}

function isDenied(error: unknown): boolean {
  return refusalIn(error).s3Code === "AccessDenied";
}

function versionQuery(versionId: string | undefined): string {
  return versionId === undefined ? "" : `versionId=${uriEncoded(versionId)}`;
}
