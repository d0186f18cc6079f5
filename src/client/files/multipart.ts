/**
 * Multipart uploads, as in S3. Parts may arrive in any order, in parallel, and more than once. The last request says which of
 * them make up the file.
 *
 * The register `multipart /file ID` stands for the upload. It has the type, metadata and headers of the future file, and owns the
 * chunks of all parts. Each part also has a register of its own, so parts never wait for each other, and any client can continue
 * the upload. A small part is inline in that register (register/part.ts).
 *
 * Completing the upload is one conditional change of the file. It moves no bytes, because the new version names the chunks where
 * they are (P21). Only inline parts are stored again: as the file's inline content, or as chunks beside those of other parts.
 * tombstone-collector.ts removes what is left behind, also after a crash.
 */

import { NO_BYTES } from "../../core/base/bytes.ts";
import { checksumOf } from "../../core/base/checksum.ts";
import { retry } from "../../core/base/concurrency/retry.ts";
import { ignoreFailure, lostRace, QdfsError } from "../../core/base/errors.ts";
import { nodeName, type Path } from "../../core/base/ids.ts";
import { fileOf, multipartIdOf, multipartName, partName, partNumberOf } from "../../core/base/register-name.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import {
  CHUNK_BYTES_MAX,
  CHUNKS_MAX,
  EXTENTS_MAX,
  FILES_IN_FLIGHT,
  OPERATION_BUDGET_MS,
  PARTS_MAX,
  QUORUM_TIMEOUT_MS,
  RACE_ATTEMPTS_MAX,
} from "../../core/limits.ts";
import { KEY_ENVELOPE, refuseCustomerKey } from "../../core/register/customer-key.ts";
import { isLive } from "../../core/register/head.ts";
import { descriptionIn, isInlinePart, registerOfPart } from "../../core/register/part.ts";
import { headCodec } from "../../core/wire/codec.ts";
import { chunkCountOf, sizedExtents, sliceOf, type VersionExtents } from "../../core/wire/extents.ts";
import type { NamePage, Version } from "../../core/wire/generated/messages.ts";
import { type UploadedContent, upload } from "../chunks/upload.ts";
import type { NamesOptions, ObjectAttributes } from "../objects.ts";
import type { Content, PutOptions, PutResult } from "../types.ts";
import { change } from "./change.ts";
import type { FoundFile } from "./get.ts";
import { mutate } from "./mutate.ts";
import { newVersion } from "./new-version.ts";
import { preconditionOf } from "./preconditions.ts";
import type { PutPorts } from "./put.ts";
import { inlineContent, readStrong } from "./read.ts";

export interface MultipartUpload {
  readonly path: Path;
  /** The upload id: 16 hex digits. */
  readonly id: string;
}

export interface OpenUpload extends MultipartUpload {
  readonly beganAtMs: number;
  /** See wire/object-labels.ts. */
  readonly labels?: number;
}

export interface Part {
  readonly number: number;
  /** Describes the bytes of the part, as for a file. `headers` has the ETag. */
  readonly version: Version;
}

interface PartOptions {
  readonly sizeHintBytes?: number;
  /** True if `headers` will supply an ETag. Otherwise a checksum of the part is computed to serve as its ETag. */
  readonly hasEtag?: boolean;
  /** Called after the last byte. If it throws, the part is not stored. */
  readonly headers: () => Readonly<Record<string, string>>;
}

/** A range of a stored version, which is to become a part. */
interface CopiedRange {
  readonly source: Pick<FoundFile, "register" | "version">;
  readonly startByte: number;
  readonly sizeBytes: number;
  /** The bytes of the range. They are always read to the end, so that the caller can compute the part's ETag from them. */
  readonly content: AsyncIterable<Uint8Array>;
}

/** All parts must fit into one version. So each has one extent, with at most this many chunks if its size allows. */
const PART_CHUNKS_MAX = Math.floor(CHUNKS_MAX / PARTS_MAX);

type Names = (prefix: string, options: NamesOptions) => Promise<NamePage>;

export class MultipartUploads {
  readonly #ports: PutPorts;
  readonly #names: Names;

  constructor(ports: PutPorts, names: Names) {
    this.#ports = ports;
    this.#names = names;
  }

  /**
   * Begins an upload. `attributes` are those of the future file. The ID starts with the cluster time, because S3 lists the
   * uploads of a key oldest first, and continues a listing after an ID.
   */
  async begin(path: Path, attributes: ObjectAttributes, by: string): Promise<MultipartUpload> {
    const { holder, runtime } = this.#ports;
    return await retry<MultipartUpload>({ limit: RACE_ATTEMPTS_MAX, on: lostRace }, async () => {
      const id = `${Math.floor(holder.time.nowMs()).toString(16).padStart(11, "0")}${runtime.random.hex(6)}`.slice(0, 16);
      await this.#store(multipartName(path, id), NO_BYTES, { ...attributes, by, ifAbsent: true });
      return { path, id };
    });
  }

  /** The attributes of the future file. @throws QdfsError NOT_FOUND: there is no such upload, or it has ended */
  async attributes({ path, id }: MultipartUpload): Promise<Version> {
    const request = { path: multipartName(path, id), version: 0, want: "head", budgetMs: OPERATION_BUDGET_MS } as const;
    const { head } = await readStrong(this.#ports, request);
    if (isLive(head)) return head.current;
    throw new QdfsError("NOT_FOUND", `there is no upload ${id} to ${path}`, { path, upload: id });
  }

  /**
   * Stores a part, or replaces the one with this number. The caller checks with `attributes` that the upload is open.
   * @throws QdfsError what a put throws
   */
  async put(of: MultipartUpload, number: number, content: Content, options: PartOptions): Promise<Part> {
    const { sizeHintBytes = 0, hasEtag = false, headers } = options;
    const { holder, limits } = this.#ports;
    // A part that is only a little longer than a chunk, such as the usual 5 MiB, is not worth a second file.
    const isOneChunk = limits.memory.fitsLargeChunks && sizeHintBytes <= 1.5 * holder.map.policy.chunkSizeBytes;
    const uploaded = await upload(this.#ports, {
      path: multipartName(of.path, of.id),
      content,
      prefersChunks: true,
      isRarelyEdited: true,
      needsChecksum: !hasEtag,
      sizeHintBytes,
      fileHintBytes: isOneChunk ? sizeHintBytes * CHUNKS_MAX : hintOfPart(sizeHintBytes),
      beforeChunks: async () => ({}),
    });
    return await this.#storePart(of, number, uploaded, headers());
  }

  /**
   * Like `put` with an ETag, for a range of a stored version. If possible, the part shares the chunks of its source, and no bytes
   * are written.
   */
  async copy(of: MultipartUpload, number: number, range: CopiedRange, headers: PartOptions["headers"]): Promise<Part> {
    const { content, sizeBytes } = range;
    // The request fails if the source has just been archived. Writing the bytes still works then.
    const shared = await this.#share(of, range).catch(ignoreFailure);
    if (shared === undefined) return await this.put(of, number, content, { sizeHintBytes: sizeBytes, hasEtag: true, headers });
    for await (const _ of content);
    return await this.#storePart(of, number, { ...shared, checksum: "", inline: NO_BYTES }, headers());
  }

  /** Makes the upload an owner of the range's chunks (P21). Returns undefined if they are not suitable for a part. */
  async #share(
    { path, id }: MultipartUpload,
    { source, startByte, sizeBytes }: CopiedRange,
  ): Promise<VersionExtents | undefined> {
    const { holder, peers, router } = this.#ports;
    const slice = sliceOf(source.version, startByte, sizeBytes);
    const chunksMax = Math.max(PART_CHUNKS_MAX, Math.ceil(sizeBytes / CHUNK_BYTES_MAX));
    if (slice === undefined || chunkCountOf(slice) > chunksMax) return undefined;
    const share = { ...slice, path: multipartName(path, id), from: source.register };
    const configuration = await holder.configurationOf(share.path);
    const [node] = router.writeOrder(replicasOf(configuration));
    if (node === undefined) return undefined;
    // The coordinator may itself wait for a silent store, and then for others to fetch a chunk.
    const { confirmed } = await peers.call(node, configuration, { share }, 3 * QUORUM_TIMEOUT_MS);
    return confirmed ? slice : undefined;
  }

  async #storePart(
    { path, id }: MultipartUpload,
    number: number,
    content: UploadedContent,
    headers: Version["headers"],
  ): Promise<Part> {
    const version = newVersion(content, { headers }, this.#ports.runtime.clock.wallMs());
    const register = registerOfPart(version, content.inline);
    await this.#store(partName(path, id, number), register.content, { headers: register.headers });
    return { number, version };
  }

  /** The parts with these numbers, in this order; undefined for one that never arrived. */
  async parts(of: MultipartUpload, numbers: readonly number[]): Promise<readonly (Part | undefined)[]> {
    return await inBatches(numbers, (number) => this.#part(of, number));
  }

  async #part(of: MultipartUpload, number: number): Promise<Part | undefined> {
    const { head } = await readStrong(this.#ports, requestOfPart(of, number, "head"));
    if (!isLive(head)) return undefined;
    const description = descriptionIn(head.current);
    if (description !== undefined) return { number, version: headCodec.decode(description).current };
    const content = await this.#contentOfPart(of, number);
    // The part may have been replaced between the two reads.
    if (content === undefined || checksumOf(content) !== head.current.checksum) return await this.#part(of, number);
    return { number, version: headCodec.decode(content).current };
  }

  async #contentOfPart(of: MultipartUpload, number: number): Promise<Uint8Array | undefined> {
    const request = requestOfPart(of, number, "content");
    const read = await readStrong(this.#ports, request);
    return isLive(read.head) ? await inlineContent(this.#ports, request, read, read.head.current) : undefined;
  }

  /**
   * Makes these parts the file's new version.
   * @throws QdfsError ALREADY_EXISTS, VERSION_DIFFERS: nothing was done, and the upload stays open; BAD_USAGE: too many chunks;
   * CONFLICT: a part has been replaced meanwhile; NOT_FOUND: the upload has ended
   */
  async complete(
    { path, id }: MultipartUpload,
    parts: readonly Part[],
    attributes: ObjectAttributes,
    conditions: Pick<PutOptions, "ifAbsent" | "ifVersion" | "by">,
  ): Promise<PutResult> {
    const { clock } = this.#ports.runtime;
    const startedMs = clock.monotonicMs();
    if (attributes.headers?.[KEY_ENVELOPE] === undefined) for (const { version } of parts) refuseCustomerKey(path, version);
    const sizeBytes = parts.reduce((sum, { version }) => sum + version.sizeBytes, 0);
    const stored = await inBatches(parts, (part) => this.#forFile({ path, id }, part, parts.length === 1));
    const inline = stored[0]?.inline ?? NO_BYTES;
    const all = stored.flatMap((content) => sizedExtents(content));
    if (all.length > EXTENTS_MAX || chunkCountOf({ extents: all }) > CHUNKS_MAX)
      throw new QdfsError("BAD_USAGE", `the parts of ${path} have too many chunks: send fewer and larger parts`, { path });
    const extents = all.map((extent, at) => (at === all.length - 1 ? { ...extent, sizeBytes: 0 } : extent));
    // Chunks were never read in one piece, so nobody knows the checksum of the whole.
    const checksum = extents.length === 0 ? checksumOf(inline) : "";
    const version = newVersion({ sizeBytes, checksum, extents }, { ...attributes, by: conditions.by }, clock.wallMs());
    const done = await mutate(this.#ports, {
      path,
      change: { put: { version, content: inline, upload: multipartName(path, id) } },
      precondition: preconditionOf(conditions),
      ack: 0,
      budgetMs: OPERATION_BUDGET_MS,
    });
    void this.#forget({ path, id }, parts);
    const { acks, coordinator, version: made, operationId } = done;
    const elapsedMs = clock.monotonicMs() - startedMs;
    const node = nodeName(coordinator);
    return { path, version: made, random: operationId, sizeBytes, checksum, guarantee: "linearizable", acks, elapsedMs, node };
  }

  /** The content of a part, in the form in which the file can name it. Only a file's only part can stay inline. */
  async #forFile(of: MultipartUpload, { number, version }: Part, isOnly: boolean): Promise<UploadedContent> {
    if (!isInlinePart(version)) return { ...version, inline: NO_BYTES };
    const { path, id } = of;
    const content = await this.#contentOfPart(of, number);
    if (content === undefined) throw new QdfsError("NOT_FOUND", `there is no upload ${id} to ${path}`, { path, upload: id });
    if (checksumOf(content) !== version.checksum)
      throw new QdfsError("CONFLICT", `part ${number} of ${path} was replaced while its upload was being completed`, { path });
    const request = { path: multipartName(path, id), content, sizeHintBytes: content.length, isPart: !isOnly };
    return await upload(this.#ports, { ...request, beforeChunks: async () => ({}) });
  }

  /** Aborts an upload. Its chunks are collected later. @throws QdfsError NOT_FOUND */
  async abort({ path, id }: MultipartUpload): Promise<void> {
    await change(this.#ports, multipartName(path, id), "remove", {});
  }

  /** Removes the registers of a completed upload, at the same time so that they share a commit. What fails is collected later. */
  async #forget(of: MultipartUpload, parts: readonly Part[]): Promise<void> {
    const remove = ({ number }: Part) => change(this.#ports, partName(of.path, of.id, number), "remove", {});
    await Promise.all([this.abort(of), inBatches(parts, remove)]).catch(ignoreFailure);
  }

  /** Numbers of the parts that have arrived, in ascending order, after `after`. Needs the SuperNode, as does `open`. */
  async numbers({ path, id }: MultipartUpload, after: number, limit: number) {
    const { entries, ...page } = await this.#names(partName(path, id, 0).slice(0, -5), {
      after: partName(path, id, after),
      limit,
    });
    return { ...page, numbers: entries.map(({ name }) => partNumberOf(name)) };
  }

  /** Open uploads that come after `after`, in the order of their files' names. */
  async open(prefix: string, after: MultipartUpload, limit: number) {
    const from = after.path === "" ? "" : multipartName(after.path, after.id === "" ? "g" : after.id);
    const { entries, ...page } = await this.#names(`multipart ${prefix}`, { after: from, limit });
    const uploads = entries.map(({ name, writtenAtMs, labels }): OpenUpload => {
      return { path: fileOf(name), id: multipartIdOf(name), beganAtMs: writtenAtMs, ...(labels && { labels }) };
    });
    return { ...page, uploads };
  }

  async #store(
    register: Path,
    content: Uint8Array,
    attributes: ObjectAttributes & Pick<PutOptions, "by" | "ifAbsent">,
  ): Promise<void> {
    const inline = { sizeBytes: content.length, checksum: checksumOf(content), extents: [] };
    const version = newVersion(inline, attributes, this.#ports.runtime.clock.wallMs());
    const precondition = preconditionOf(attributes);
    await mutate(this.#ports, {
      path: register,
      change: { put: { version, content } },
      precondition,
      ack: 0,
      budgetMs: OPERATION_BUDGET_MS,
    });
  }
}

function requestOfPart({ path, id }: MultipartUpload, number: number, want: "head" | "content") {
  return { path: partName(path, id, number), version: 0, want, budgetMs: OPERATION_BUDGET_MS };
}

/** The size hint for uploading a part, scaled up so that the part gets at most PART_CHUNKS_MAX chunks. */
export function hintOfPart(sizeBytes: number): number {
  return Math.ceil(sizeBytes / PART_CHUNKS_MAX) * CHUNKS_MAX;
}

/** Does the work for all items, in their order and FILES_IN_FLIGHT at a time. */
async function inBatches<Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (let from = 0; from < items.length; from += FILES_IN_FLIGHT)
    results.push(...(await Promise.all(items.slice(from, from + FILES_IN_FLIGHT).map((item) => work(item)))));
  return results;
}
