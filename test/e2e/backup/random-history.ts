/** Gives an S3 service a random history. The same seed sends the same requests to every service. */
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { parseXml } from "../../../src/frontends/s3-protocol/parse-xml.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { ok } from "../../host/minio/answers.ts";
import { type Access, statusOf } from "../../host/minio/requests.ts";

export const BUCKETS = ["unversioned", "versioned", "suspended", "retained"];
const KEYS = ["a b+ü", "dir/x", "dir/deep/y", "100%&=?", "z"];
const SIZES = [0, 1, 100, 4_000, 65_536, 65_537, 300_000];
const HEADERS = [
  {},
  { "cache-control": "max-age=60", "content-disposition": 'attachment; filename="a b"' },
  { "content-encoding": "gzip", "content-language": "de", "x-amz-meta-name": "a.json" },
  { "x-amz-tagging": "team=red&note=a%20b", "x-amz-storage-class": "REDUCED_REDUNDANCY" },
];

export class RandomHistory {
  readonly #access: Access;
  readonly #random: ReturnType<typeof seededRandom>;
  /** The versions with content that still exist. */
  #versions: { readonly name: string; readonly id: string }[] = [];

  constructor(access: Access, seed: number) {
    this.#access = access;
    this.#random = seededRandom(seed);
  }

  async createBuckets(): Promise<void> {
    for (const bucket of BUCKETS)
      await ok(this.#access, "PUT", bucket, { headers: { "x-amz-bucket-object-lock-enabled": String(bucket === "retained") } });
    for (const bucket of ["versioned", "suspended"]) {
      await this.#put(`${bucket}/z`);
      await this.#set(bucket, "versioning", "VersioningConfiguration", { Status: "Enabled" });
    }
    await this.#putInParts("versioned/parts");
  }

  async suspendVersioning(): Promise<void> {
    await this.#set("suspended", "versioning", "VersioningConfiguration", { Status: "Suspended" });
  }

  /** The default retention comes after the objects, so a restore must not apply it to them. */
  async configure(): Promise<void> {
    const Rule = { ID: "old", Status: "Enabled", Filter: { Prefix: "dir/" }, Expiration: { Days: 400 } };
    await this.#set("unversioned", "lifecycle", "LifecycleConfiguration", { Rule });
    await this.#set("versioned", "tagging", "Tagging", { TagSet: { Tag: { Key: "cost", Value: "lab" } } });
    await this.#set("retained", "object-lock", "ObjectLockConfiguration", {
      ObjectLockEnabled: "Enabled",
      Rule: { DefaultRetention: { Mode: "GOVERNANCE", Days: 3 } },
    });
    const body = JSON.stringify({ quota: 2 ** 30, size: 2 ** 30, quotatype: "hard" });
    await ok(this.#access, "PUT", "minio/admin/v3/set-bucket-quota", { query: "bucket=unversioned", body });
  }

  async advance(steps: number): Promise<void> {
    for (let step = 0; step < steps; step += 1) {
      const action = this.#oneOf(["put", "put", "put", "put", "delete", "tag", "lock or discard"]);
      const version = this.#oneOf(this.#versions);
      if (action === "put" || version === undefined) await this.#put(`${this.#oneOf(BUCKETS)}/${this.#oneOf(KEYS)}`);
      else await this.#change(action, version.name, version.id);
    }
  }

  async #change(action: string, name: string, id: string): Promise<void> {
    const query = `versionId=${id}`;
    if (action === "delete") {
      // Unlike S3 and qdfs, MinIO puts no delete marker on top of another one.
      if ((await statusOf(this.#access, "HEAD", name)) !== 200) return;
      await ok(this.#access, "DELETE", name);
      this.#forget(name, "null");
    } else if (action === "tag") {
      await this.#set(name, `tagging&${query}`, "Tagging", { TagSet: { Tag: { Key: "mark", Value: this.#random.hex(4) } } });
    } else if (!name.startsWith("retained/")) {
      await ok(this.#access, "DELETE", name, { query });
      this.#forget(name, id);
    } else if (this.#oneOf([true, false])) await this.#set(name, `legal-hold&${query}`, "LegalHold", { Status: "ON" });
    else
      await this.#set(name, `retention&${query}`, "Retention", { Mode: "COMPLIANCE", RetainUntilDate: "2099-01-01T00:00:00Z" });
  }

  async #put(name: string): Promise<void> {
    const body = Buffer.alloc(this.#oneOf(SIZES), this.#random.hex(14));
    const headers = { "content-type": this.#oneOf(["text/plain", "image/png"]), ...this.#oneOf(HEADERS) };
    const id = (await ok(this.#access, "PUT", name, { body, headers })).headers.get("x-amz-version-id") ?? "null";
    this.#forget(name, id);
    this.#versions.push({ name, id });
  }

  async #putInParts(name: string): Promise<void> {
    const begun = await ok(this.#access, "POST", name, { query: "uploads", headers: { "content-type": "video/mp4" } });
    const query = `uploadId=${parseXml(begun.text()).textOf("UploadId")}`;
    const Part = [];
    for (const sizeBytes of [5 * 2 ** 20, 77]) {
      const [PartNumber, body] = [Part.length + 1, Buffer.alloc(sizeBytes, this.#random.hex(14))];
      const { headers } = await ok(this.#access, "PUT", name, { query: `partNumber=${PartNumber}&${query}`, body });
      Part.push({ PartNumber, ETag: headers.get("etag") });
    }
    await ok(this.#access, "POST", name, { query, body: xml("CompleteMultipartUpload", { Part }) });
  }

  async #set(name: string, query: string, root: string, elements: object): Promise<void> {
    await ok(this.#access, "PUT", name, { query, body: xml(root, elements) });
  }

  #forget(name: string, id: string): void {
    this.#versions = this.#versions.filter((version) => version.name !== name || version.id !== id);
  }

  #oneOf<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#random.unit() * items.length)];
  }
}
