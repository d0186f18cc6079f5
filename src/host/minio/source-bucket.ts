/** A bucket of a MinIO directory as the source of an import. It has only the objects that have passed the check. */
import { QdfsError } from "../../core/base/errors.ts";
import { LOCK } from "../../core/cluster/retention/locks.ts";
import type { RemoteObject } from "../../frontends/s3-client/listing.ts";
import type { OpenedObject, SettingName, SourceBucket } from "../../frontends/s3-client/source.ts";
import { TAGGING } from "../../frontends/s3-protocol/attributes.ts";
import type { XmlNode } from "../../frontends/s3-protocol/parse-xml.ts";
import type { BucketRecord } from "./bucket-record.ts";
import { blocksOf, inlineContent } from "./content.ts";
import type { Drives } from "./drives.ts";
import { resumeKeyFor } from "./interrupted-copy.ts";
import type { Item } from "./inventory.ts";
import type { Pace } from "./pace.ts";
import type { PreparedContent } from "./prepared-content.ts";
import { etagOf, storedHeadersOf } from "./stored-object.ts";
import { type Unsealing, unsealObject } from "./unseal.ts";
import { mayBeRandomEtag } from "./verify-version.ts";
import { readVoted } from "./vote.ts";
import { keyAt } from "./walk.ts";
import type { StoredContent } from "./xl-meta.ts";

interface Listed extends RemoteObject {
  readonly path: string;
  readonly directory: string;
  readonly content: StoredContent | undefined;
}

export interface DirectoryBucketParts extends Unsealing {
  readonly drives: Drives;
  readonly record: BucketRecord;
  readonly items: () => AsyncIterable<Item> | Iterable<Item>;
  readonly pace: Pace;
  readonly prepared?: PreparedContent | undefined;
  /** Called with the size of each piece of content that has been read. */
  readonly onRead?: (sizeBytes: number) => void;
}

export function changedMeanwhile(what: string): QdfsError {
  const hint = "stop MinIO, and keep it stopped during the copy";
  return new QdfsError("LOCAL_FILE", `${what} has changed since it was checked, so MinIO seems to be running`, { hint });
}

function headersOf({ content, modifiedAt = "" }: Listed): OpenedObject["headers"] {
  const headers = new Map(content?.headers).set("last-modified", modifiedAt);
  // MinIO stores a lock that was removed as empty values.
  for (const name of Object.values(LOCK)) if (headers.get(name) === "") headers.delete(name);
  return headers;
}

export class DirectoryBucket implements SourceBucket {
  readonly isListingExact = true;
  readonly isMinio = true;
  readonly address: string;
  readonly createdAtMs: number | undefined;
  readonly #parts: DirectoryBucketParts;

  constructor(parts: DirectoryBucketParts) {
    this.#parts = parts;
    this.address = parts.drives.root;
    this.createdAtMs = parts.record.createdAtMs;
  }

  async *list(prefix: string, withVersions: boolean): AsyncGenerator<readonly Listed[]> {
    const { drives, items, pace } = this.#parts;
    for await (const [path, checksum] of items()) {
      await pace.next();
      const key = keyAt(path);
      if (!key.startsWith(prefix)) continue;
      const { directory, versions, checksum: current } = unsealObject(readVoted(drives, path), path, this.#parts);
      if (current !== checksum) throw changedMeanwhile(directory);
      const listed = versions.map(({ id, modifiedAtMs, content }, index) => ({
        key,
        sizeBytes: content?.sizeBytes ?? 0,
        etag: content === undefined ? "" : etagOf(content),
        modifiedAt: new Date(modifiedAtMs).toISOString(),
        ...(withVersions && { versionId: id, isDeleteMarker: content === undefined, isLatest: index === versions.length - 1 }),
        path,
        directory,
        content,
      }));
      if (listed.length > 0 && (withVersions || listed.at(-1)?.content)) yield withVersions ? listed : listed.slice(-1);
    }
  }

  async read(object: Listed, work: (opened: OpenedObject) => Promise<void>): Promise<void> {
    const { path, directory, content, etag } = object;
    if (content === undefined) throw new QdfsError("NOT_FOUND", "a delete marker has no content");
    // Compressed content can be huge even if it is inline.
    const isInMemory = content.inline !== undefined && content.transform === undefined;
    const body = isInMemory ? inlineContent(content) : this.#counted(blocksOf(directory, content));
    if (isInMemory) this.#parts.onRead?.(content.sizeBytes);
    const opened = {
      headers: headersOf(object),
      body,
      storedHeaders: storedHeadersOf(content),
      isVerified: true,
      resumeKey: resumeKeyFor(content.sizeBytes),
    };
    const prepared = this.#parts.prepared?.find(path, content);
    if (prepared === undefined) return await work({ ...opened, etag, mayHaveRandomEtag: mayBeRandomEtag(etag) });
    await work({ ...opened, etag: prepared.etag, prepared });
    this.#parts.prepared?.noteUsed(path, content);
  }

  async *#counted(blocks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const block of blocks) {
      await this.#parts.pace.next();
      this.#parts.onRead?.(block.length);
      yield block;
    }
  }

  async headers(object: Listed): Promise<OpenedObject["headers"]> {
    return headersOf(object);
  }

  async tags({ content }: Listed): Promise<string> {
    return content?.headers.get(TAGGING) ?? "";
  }

  async has(key: string): Promise<boolean> {
    for await (const [version] of this.list(key, false)) if (version?.key === key) return true;
    return false;
  }

  async setting(name: SettingName): Promise<XmlNode | undefined> {
    return this.#parts.record.settings[name];
  }

  async policy(): Promise<string | undefined> {
    return this.#parts.record.policy;
  }

  async quotaBytes(): Promise<number | undefined> {
    return this.#parts.record.quotaBytes;
  }
}
