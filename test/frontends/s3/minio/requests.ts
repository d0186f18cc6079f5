/** Makes up a sequence of requests for one bucket. It learns ids and ETags from the answers, so that many requests succeed. */
import { createHash } from "node:crypto";
import { seededRandom } from "../../../../src/adapters/runtime/seeded-random.ts";
import { uriEncoded } from "../../../../src/core/base/uri.ts";
import { checksumStream, headerOf } from "../../../../src/frontends/s3-protocol/checksums.ts";
import { xml } from "../../../../src/frontends/s3-protocol/xml.ts";
import { type Facts, PAGING, type Step } from "./peer.ts";

/** No key is also a folder, because MinIO does not list the objects below such a key. */
const KEYS = ["a", "b.txt", "dir/a", "dir/sub/b", "dir-2/c", "é ü+&.txt"];
const PART_BYTES_MIN = 5 * 1024 * 1024;
const SIZES = [0, 1, 10, 10, 1_000, 70_000];
const ALGORITHMS = ["CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256"];
const OTHER_ETAG = `"${"0".repeat(32)}"`;
const [PAST, FUTURE] = ["Sat, 01 Jan 2000 00:00:00 GMT", "Fri, 01 Jan 2100 00:00:00 GMT"];
const TAGS = ["a=1", "a=1&b=", "k%20k=v%2Bv", "a=1&a=2", Array.from({ length: 11 }, (_, at) => `k${at}=v`).join("&")];
const RANGES = ["0-0", "1-", "-3", "2-5", "5-99999999", "99999999-", "-0", "69990-70010"];

/** Sends a request to both servers, and returns the facts on which they agree. */
type Send = (step: Step) => Promise<Facts>;

export class Requests {
  readonly #random;
  readonly #bucket: string;
  readonly #send: Send;
  readonly #etags = new Map<string, string>();
  readonly #versions: { key: string; id: string }[] = [];
  readonly #uploads = [];
  /** Undefined: versioning was never turned on. */
  #isVersioned: boolean | undefined;

  constructor(seed: number, bucket: string, send: Send) {
    this.#random = seededRandom(seed);
    this.#bucket = bucket;
    this.#send = send;
  }

  async run(count: number): Promise<void> {
    if (this.#chance(0.2)) await this.#read("GetObject", "GET");
    await this.#send({ operation: "CreateBucket", method: "PUT" });
    const switches = this.#pick([[], [0], [0], [count / 4], [0, count / 2], [count / 5, count / 2, (3 * count) / 4]]);
    // With versioning, MinIO goes on listing a folder whose objects have all been deleted. So the folders never become empty.
    for (const key of switches.length > 0 ? ["dir/sub/kept", "dir-2/kept"] : [])
      await this.#send({ operation: "PutObject", method: "PUT", key, body: this.#content(1) });
    const kinds = [
      ...Array(5).fill(() => this.#put()),
      ...Array(3).fill(() => this.#read("GetObject", "GET")),
      ...Array(5).fill(() => this.#multipart()),
      ...Array(2).fill(() => this.#copy()),
      ...Array(2).fill(() => this.#tagging()),
      ...Array(2).fill(() => this.#delete()),
      ...Array(3).fill(() => this.#list()),
      () => this.#read("HeadObject", "HEAD"),
      () => this.#attributes(),
      () => this.#deleteMany(),
    ];
    for (let at = 0; at < count; at += 1) {
      if (switches.map(Math.floor).includes(at)) await this.#switchVersioning();
      await this.#pick(kinds)();
    }
    await this.#send({ operation: "ListObjectVersions", method: "GET", query: { versions: "" } });
    for (const key of KEYS) await this.#send({ operation: "GetObject", method: "GET", key });
  }

  #chance(probability: number): boolean {
    return this.#random.unit() < probability;
  }

  #pick(choices) {
    return choices[Math.floor(this.#random.unit() * choices.length)];
  }

  /** Each name gets one of its values with this probability. */
  #some(probability: number, choices): Record<string, string> {
    const chosen = Object.entries(choices).filter(() => this.#chance(probability));
    return Object.fromEntries(chosen.map(([name, values]) => [name, this.#pick(values)]));
  }

  #content(sizeBytes: number = this.#pick(SIZES)): Buffer {
    return Buffer.alloc(sizeBytes, this.#random.hex(14));
  }

  /** An object, and sometimes one of its versions, which may have been deleted since. */
  #target(): { key: string; query: Record<string, string> } {
    const version = this.#chance(0.35) ? this.#pick(this.#versions) : undefined;
    if (version !== undefined) return { key: version.key, query: { versionId: version.id } };
    return { key: this.#pick(KEYS), query: this.#some(0.08, { versionId: ["null"] }) };
  }

  #etagsFor(key: string): string[] {
    const known = this.#etags.get(key) ?? OTHER_ETAG;
    return [known, known, known.replaceAll('"', ""), OTHER_ETAG, "*"];
  }

  #readConditions(key: string, prefix = ""): Record<string, string> {
    return this.#some(0.08, {
      [`${prefix}if-match`]: this.#etagsFor(key),
      [`${prefix}if-none-match`]: this.#etagsFor(key),
      [`${prefix}if-modified-since`]: [PAST, FUTURE],
      [`${prefix}if-unmodified-since`]: [PAST, FUTURE],
    });
  }

  /** MinIO ignores If-Match on a key without an object, and the two buckets would differ from then on. So that is rare. */
  #writeConditions(key: string): Record<string, string> {
    const match = this.#some(this.#etags.has(key) ? 0.15 : 0.01, { "if-match": this.#etagsFor(key) });
    return { ...match, ...this.#some(0.15, { "if-none-match": ["*", ...this.#etagsFor(key)] }) };
  }

  #attributesOfObject(): Record<string, string> {
    return this.#some(0.15, {
      "content-type": ["text/plain", "image/png"],
      "cache-control": ["max-age=60"],
      "content-disposition": ['attachment; filename="a b.txt"'],
      "content-encoding": ["gzip"],
      "content-language": ["de"],
      expires: [FUTURE],
      "x-amz-meta-colour": ["blue", "dark red"],
      "x-amz-meta-Shelf": ["7"],
      "x-amz-storage-class": ["STANDARD", "REDUCED_REDUNDANCY", "REDUCED_REDUNDANCY", "NONSENSE"],
      "x-amz-tagging": [...TAGS, ...TAGS.slice(0, 3)],
    });
  }

  /** A checksum of the body, which is sometimes wrong. */
  async #checksum(algorithm: string | undefined, body: Buffer): Promise<Record<string, string>> {
    const covered = this.#chance(0.08) ? Buffer.from("something else") : body;
    if (algorithm === undefined) return this.#some(0.2, { "content-md5": [createHash("md5").update(covered).digest("base64")] });
    const stream = await checksumStream(algorithm);
    stream.update(covered);
    return { [headerOf(algorithm)]: Buffer.from(stream.digest()).toString("base64") };
  }

  async #write(step: Step): Promise<Facts> {
    const facts = await this.#send(step);
    const [id, etag] = [facts.get("header x-amz-version-id"), facts.get("ETag") ?? facts.get("header etag")];
    if (!facts.get("outcome").startsWith("2")) return facts;
    if (id !== undefined) this.#versions.push({ key: step.key, id });
    if (etag === undefined) this.#etags.delete(step.key);
    else this.#etags.set(step.key, etag);
    return facts;
  }

  async #switchVersioning(): Promise<void> {
    // MinIO decides whether an object gets a version id when its upload begins. S3 does so when the upload is completed.
    for (const upload of this.#uploads) if (!upload.hasEnded) await this.#abort(upload);
    this.#isVersioned = !this.#isVersioned;
    const body = xml("VersioningConfiguration", { Status: this.#isVersioned ? "Enabled" : "Suspended" });
    await this.#send({ operation: "PutBucketVersioning", method: "PUT", query: { versioning: "" }, body });
    await this.#send({ operation: "GetBucketVersioning", method: "GET", query: { versioning: "" } });
  }

  async #put(): Promise<void> {
    const [key, body] = [this.#pick(KEYS), this.#content()];
    const checksum = await this.#checksum(this.#chance(0.4) ? this.#pick(ALGORITHMS) : undefined, body);
    const headers = { ...this.#attributesOfObject(), ...this.#writeConditions(key), ...checksum };
    await this.#write({ operation: "PutObject", method: "PUT", key, headers, body });
  }

  async #read(operation: string, method: string): Promise<void> {
    const { key, query } = this.#target();
    const range = this.#some(0.25, { range: RANGES.map((one) => `bytes=${one}`) });
    const headers = { ...this.#readConditions(key), ...range, ...this.#some(0.4, { "x-amz-checksum-mode": ["ENABLED"] }) };
    const more = this.#some(0.1, { partNumber: ["1", "2", "3"], "response-content-type": ["text/html"] });
    await this.#send({ operation, method, key, query: { ...query, ...more }, headers });
  }

  async #attributes(): Promise<void> {
    const { key, query } = this.#target();
    const headers = {
      "x-amz-object-attributes": this.#pick(["ETag,ObjectSize,StorageClass", "Checksum,ETag", "ObjectParts,ETag"]),
    };
    await this.#send({ operation: "GetObjectAttributes", method: "GET", key, query: { attributes: "", ...query }, headers });
  }

  #head(target): Promise<Facts> {
    return this.#send({ operation: "HeadObject", method: "HEAD", ...target });
  }

  #source({ key, query } = this.#target()): Record<string, string> {
    const version = query.versionId === undefined ? "" : `?versionId=${query.versionId}`;
    const name = `${this.#pick(["", "/"])}${this.#bucket}/${uriEncoded(key, "/")}${version}`;
    return { "x-amz-copy-source": name, ...this.#readConditions(key, "x-amz-copy-source-") };
  }

  async #copy(): Promise<void> {
    const source = this.#target();
    // The copy of a multipart object gets different ETags, which ends the sequence. So that is rare.
    const found = await this.#head(source);
    if (found.get("header etag")?.includes("-") && this.#chance(0.7)) return;
    const directives = this.#some(0.4, {
      "x-amz-metadata-directive": ["COPY", "REPLACE"],
      "x-amz-tagging-directive": ["COPY", "REPLACE"],
    });
    const headers = { ...this.#source(source), ...directives, ...this.#attributesOfObject() };
    // Without the header, MinIO keeps the storage class of the source, where S3 uses STANDARD.
    if (found.has("header x-amz-storage-class")) headers["x-amz-storage-class"] ??= "STANDARD";
    if (directives["x-amz-tagging-directive"] !== "REPLACE" && this.#chance(0.7)) delete headers["x-amz-tagging"];
    await this.#write({ operation: "CopyObject", method: "PUT", key: this.#pick(KEYS), headers });
  }

  async #tagging(): Promise<void> {
    const { key, query } = this.#target();
    const at = { key, query: { tagging: "", ...query } };
    const Tag = [...new URLSearchParams(this.#pick(TAGS))].map(([Key, Value]) => ({ Key, Value }));
    const body = xml("Tagging", { TagSet: { Tag } });
    if (this.#chance(0.5)) await this.#send({ operation: "PutObjectTagging", method: "PUT", ...at, body });
    else if (this.#chance(0.3)) await this.#send({ operation: "DeleteObjectTagging", method: "DELETE", ...at });
    await this.#send({ operation: "GetObjectTagging", method: "GET", ...at });
  }

  /** MinIO makes no delete marker for a key without an object, which ends the sequence. So such a target is rare. */
  async #targetsOfDelete(count: number) {
    const targets = new Map();
    for (const target of Array.from({ length: count }, () => this.#target())) {
      const makesMarker = this.#isVersioned !== undefined && target.query.versionId === undefined;
      if (!makesMarker || (await this.#head(target)).get("outcome") === "200" || (count === 1 && this.#chance(0.04)))
        targets.set(target.key, target);
    }
    return [...targets.values()];
  }

  async #delete(): Promise<void> {
    for (const target of await this.#targetsOfDelete(1))
      await this.#write({ operation: "DeleteObject", method: "DELETE", ...target });
  }

  async #deleteMany(): Promise<void> {
    const objects = (await this.#targetsOfDelete(3)).map(({ key, query }) => ({ Key: key, VersionId: query.versionId }));
    if (objects.length === 0) return;
    const body = xml("Delete", { Object: objects, ...this.#some(0.3, { Quiet: ["true", "false", "1"] }) });
    await this.#send({ operation: "DeleteObjects", method: "POST", query: { delete: "" }, body });
    for (const { Key } of objects) this.#etags.delete(Key);
  }

  /** Follows all pages of a listing. */
  async #list(): Promise<void> {
    const [operation, selector, start] = this.#pick([
      ["ListObjects", {}, "marker"],
      ["ListObjectsV2", { "list-type": "2" }, "start-after"],
      ["ListObjectVersions", { versions: "" }, "key-marker"],
    ]);
    const query = {
      ...selector,
      ...this.#some(0.4, {
        prefix: ["dir", "dir/", "dir/s", "é", "none"],
        delimiter: ["/", "/", "-"],
        "max-keys": ["0", "1", "2", "3"],
      }),
      ...this.#some(0.15, { "encoding-type": ["url"] }),
      ...(operation === "ListObjectsV2" && this.#some(0.25, { "fetch-owner": ["true"], metadata: ["true"] })),
    };
    if (query.prefix === undefined) Object.assign(query, this.#some(0.2, { [start]: ["a", "c", "dir/a", "z"] }));
    for (let page = 0; page < 20; page += 1) {
      const facts = await this.#send({ operation, method: "GET", query: { ...query } });
      if (facts.get("IsTruncated") !== "true" || query["encoding-type"] !== undefined) return;
      Object.assign(query, PAGING[operation]);
    }
  }

  async #multipart(): Promise<void> {
    const open = this.#uploads.filter(({ hasEnded }) => !hasEnded);
    if (open.length === 0 || this.#chance(0.08)) return await this.#begin();
    const upload = this.#pick(this.#chance(0.08) ? this.#uploads : open);
    const at = { key: upload.key, query: { uploadId: upload.id } };
    const kind = upload.parts.size === 0 ? "part" : this.#pick(["part", "part", "list", "complete", "complete", "abort"]);
    if (kind === "part") await this.#part(upload);
    else if (kind === "complete") await this.#complete(upload);
    else if (kind === "abort" && this.#chance(0.5)) await this.#abort(upload);
    else {
      // MinIO crashes if no part follows the marker.
      const markers = upload.parts.has(1) && upload.parts.size > 1 ? ["1"] : ["0"];
      const paging = this.#some(0.3, { "max-parts": ["1", "2"], "part-number-marker": markers });
      await this.#send({ operation: "ListParts", method: "GET", ...at, query: { ...at.query, ...paging } });
      // MinIO lists uploads only for a whole key.
      await this.#send({ operation: "ListMultipartUploads", method: "GET", query: { uploads: "", prefix: upload.key } });
    }
  }

  async #abort(upload): Promise<void> {
    await this.#send({ operation: "AbortMultipartUpload", method: "DELETE", key: upload.key, query: { uploadId: upload.id } });
    upload.hasEnded = true;
  }

  async #begin(): Promise<void> {
    const key = this.#pick(KEYS.filter((one) => !this.#uploads.some((upload) => upload.key === one && !upload.hasEnded)));
    if (key === undefined) return;
    const algorithm = this.#chance(0.5) ? this.#pick(ALGORITHMS) : undefined;
    const type = algorithm && this.#some(0.4, { "x-amz-checksum-type": ["COMPOSITE", "FULL_OBJECT"] });
    const headers = { ...this.#attributesOfObject(), ...(algorithm && { "x-amz-checksum-algorithm": algorithm }), ...type };
    const facts = await this.#send({ operation: "CreateMultipartUpload", method: "POST", key, query: { uploads: "" }, headers });
    if (facts.has("UploadId"))
      this.#uploads.push({ key, id: facts.get("UploadId"), algorithm, parts: new Map(), hasEnded: false });
  }

  async #part({ key, id, algorithm, parts }): Promise<void> {
    const PartNumber = this.#pick([1, parts.size + 1, parts.size + 1, parts.size + 1]);
    const at = { method: "PUT", key, query: { uploadId: id, partNumber: String(PartNumber) } };
    const body = this.#content(PartNumber === 1 && this.#chance(0.7) ? PART_BYTES_MIN : undefined);
    const range = this.#some(0.3, { "x-amz-copy-source-range": ["bytes=0-0", "bytes=2-8", "bytes=5-2", "bytes=0-99999999"] });
    const facts = await this.#send(
      algorithm === undefined && this.#chance(0.3)
        ? { operation: "UploadPartCopy", ...at, headers: { ...this.#source(), ...range } }
        : { operation: "UploadPart", ...at, headers: await this.#checksum(algorithm, body), body },
    );
    if (facts.get("outcome") !== "200") return;
    const checksum = algorithm && { [`Checksum${algorithm}`]: facts.get(`header ${headerOf(algorithm)}`) };
    parts.set(PartNumber, { PartNumber, ETag: facts.get("ETag") ?? facts.get("header etag"), ...checksum });
  }

  async #complete(upload): Promise<void> {
    const { key, id, parts } = upload;
    const all = [...parts.values()].sort((a, b) => a.PartNumber - b.PartNumber);
    const wrong = [[], all.toReversed(), [{ ...all[0], ETag: OTHER_ETAG }], [{ ...all[0], PartNumber: 9 }]];
    const body = xml("CompleteMultipartUpload", { Part: this.#pick(this.#chance(0.2) ? wrong : [all, all, all, all.slice(-1)]) });
    const at = { key, query: { uploadId: id }, headers: this.#writeConditions(key) };
    const facts = await this.#write({ operation: "CompleteMultipartUpload", method: "POST", ...at, body });
    if (facts.get("outcome") === "200") upload.hasEnded = true;
  }
}
