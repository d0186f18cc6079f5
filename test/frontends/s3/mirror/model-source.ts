/** A bucket of another S3 service in memory, with or without a change feed. Its requests take time, and its link can be cut. */

import { sleep } from "../../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { fingerprintOf } from "../../../../src/frontends/s3-protocol/attributes.ts";
import { parseXml } from "../../../../src/frontends/s3-protocol/parse-xml.ts";
import { md5 } from "../mock-bucket.ts";

const PAGE_MAX = 5;
const FEED_VERSIONS_MAX = 3;

export class ModelSource {
  address = "http://source.test/photos";
  identity = { clusterId: "source", createdAt: "2020-01-01T00:00:00.000Z" };
  /** The versions of each key, oldest first. One without content is a delete marker. */
  objects = new Map();
  /** The mirror that fills this bucket, or has filled it. */
  mirror: object | undefined;
  lifecycle: string | undefined;
  restoreId: string | undefined = "none";
  isCut = false;
  /** False: the feed cannot tell whether it has reported everything, and holds its newest changes back. */
  isComplete = true;
  /** The keys whose content cannot be read, and those that listings leave out. */
  readonly unreadable = new Set();
  readonly unlisted = new Set();
  /** Awaited before each request is answered. */
  onRequest = async (_what: string) => {};
  reads = 0;
  #log = { id: 0, keys: [] };
  #ids = 0;

  constructor(
    readonly runtime,
    public hasVersions: boolean,
    readonly hasFeed: boolean,
  ) {}

  /** Without content, it deletes the object. */
  write(key: string, content?: string, headers = {}) {
    const version = { id: `id${++this.#ids}`, atMs: this.runtime.clock.wallMs(), content, headers };
    if (this.hasVersions) this.objects.set(key, [...(this.objects.get(key) ?? []), version]);
    else if (content === undefined) this.objects.delete(key);
    else this.objects.set(key, [{ ...version, id: "null" }]);
    this.#log.keys.push(key);
  }

  discard(key: string, index: number) {
    const left = (this.objects.get(key) ?? []).toSpliced(index, 1);
    if (left.length === 0) this.objects.delete(key);
    else this.objects.set(key, left);
    this.#log.keys.push(key);
  }

  amend(key: string, index: number, headers, isReported = true) {
    const version = this.objects.get(key)?.at(index);
    if (version?.content !== undefined) version.headers = { ...version.headers, ...headers };
    if (isReported) this.#log.keys.push(key);
  }

  /** The feed forgets its positions. */
  restart() {
    this.#log = { id: this.#log.id + 1, keys: [] };
  }

  async #request(what: string) {
    await sleep(this.runtime.timers, 1 + 30 * this.runtime.random.unit());
    await this.onRequest(what);
    if (this.isCut) throw new QdfsError("NODE_UNREACHABLE", "the link is cut");
  }

  #listed(key: string, withVersions: boolean) {
    const all = (this.objects.get(key) ?? []).map(({ id, atMs, content, headers }) => ({
      key,
      sizeBytes: content?.length ?? 0,
      etag: content === undefined ? "" : md5(content),
      modifiedAt: new Date(atMs).toISOString(),
      isDeleteMarker: content === undefined,
      fingerprint: fingerprintOf(headers),
      ...(withVersions && { versionId: id }),
    }));
    return withVersions ? all : all.slice(-1).filter(({ isDeleteMarker }) => !isDeleteMarker);
  }

  async changes(after: string) {
    await this.#request("changes");
    if (!this.hasFeed) return undefined;
    const { id, keys } = this.#log;
    const [log, from] = after.split("-").map(Number);
    const isGap = after === "" || log !== id;
    const end = isGap ? keys.length : this.isComplete ? Math.min(keys.length, from + PAGE_MAX) : from;
    const changed = [...new Set(isGap ? [] : keys.slice(from, end))].map((key) => {
      const versions = this.#listed(key, this.hasVersions);
      return { key, versions: versions.slice(-FEED_VERSIONS_MAX), isPartial: versions.length > FEED_VERSIONS_MAX };
    });
    const hasMore = this.isComplete && end < keys.length;
    const isComplete = this.isComplete && !isGap && !hasMore;
    const { identity, mirror, hasVersions, restoreId } = this;
    await this.#request("answer");
    return { identity, mirror, hasVersions, restoreId, position: `${id}-${end}`, isGap, hasMore, isComplete, keys: changed };
  }

  async *list(_prefix: string, withVersions: boolean) {
    for (let after = "", page = [""]; page.length > 0; after = page.at(-1)) {
      await this.#request("list");
      const keys = [...this.objects.keys()].filter((key) => key > after && !this.unlisted.has(key));
      page = keys.sort().slice(0, PAGE_MAX);
      yield* page.map((key) => this.#listed(key, withVersions)).filter((versions) => versions.length > 0);
    }
  }

  async versionsOf(key: string, withVersions: boolean) {
    await this.#request("versions");
    return this.unlisted.has(key) ? [] : this.#listed(key, withVersions);
  }

  async #found({ key, versionId }) {
    await this.#request("get");
    if (this.unreadable.has(key)) throw new QdfsError("NOT_ALLOWED", "Access Denied");
    const version = this.objects.get(key)?.findLast(({ id }) => versionId === undefined || id === versionId);
    if (version?.content === undefined) throw new QdfsError("NOT_FOUND", "no such version");
    return version;
  }

  #headersOf({ content, headers: { "x-amz-tagging": tags, ...others } }) {
    return new Map(Object.entries({ ...others, etag: md5(content), "x-amz-tagging-count": tags ? "1" : "0" }));
  }

  async headers(object) {
    return this.#headersOf(await this.#found(object));
  }

  async read(object, work) {
    const version = await this.#found(object);
    this.reads += 1;
    await work({ headers: this.#headersOf(version), etag: md5(version.content), body: Buffer.from(version.content) });
  }

  async tags(object) {
    return (await this.#found(object)).headers["x-amz-tagging"] ?? "";
  }

  async has(key: string) {
    await this.#request("has");
    return this.objects.get(key)?.at(-1).content !== undefined;
  }

  async setting(name: string) {
    await this.#request("setting");
    if (name === "versioning" && this.hasVersions) return parseXml("<V><Status>Enabled</Status></V>");
    return name === "lifecycle" && this.lifecycle !== undefined ? parseXml(this.lifecycle) : undefined;
  }
}
