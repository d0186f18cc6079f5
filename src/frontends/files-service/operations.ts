/** Translates the messages of files.proto into calls of the client, and the results back. */

import type { Client } from "../../client/client.ts";
import { isInTrash } from "../../client/file-access.ts";
import type { ObjectPutOptions } from "../../client/objects.ts";
import type { Content, ExpectedVersion, ReadFacts, ReadOptions } from "../../client/types.ts";
import { NO_BYTES } from "../../core/base/bytes.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { checkedDirectory, markerOf } from "../../core/base/register-name.ts";
import { namesDisk } from "../../core/cluster/membership/node-names.ts";
import { currentQuorum } from "../../core/cluster/quorum/quorum-in-force.ts";
import { tombstoneGraceMs } from "../../core/cluster/retention/retention.ts";
import { INLINE_BYTES_MAX } from "../../core/limits.ts";
import { NS_PER_MS } from "../../core/register/attributes.ts";
import { refuseCustomerKey } from "../../core/register/customer-key.ts";
import { isInline } from "../../core/register/head.ts";
import {
  type DeleteFileRequest,
  type FileChangeReply,
  type FileInfo,
  type FileReply,
  type FilesCluster,
  type FileVersionsReply,
  type FileVersionsRequest,
  type GetFileRequest,
  Kind,
  type ListFilesReply,
  type ListFilesRequest,
  type PutFileRequest,
  type StatFileRequest,
  type Version,
} from "../../core/wire/generated/messages.ts";
import { pageOfLeftOut } from "../buckets/left-out.ts";

/** Pages of these sizes stay below the 4 MiB that gRPC clients accept by default. */
const ENTRIES_MAX = 1_000;
const VERSIONS_MAX = 100;

const REACH_MS_MAX = 5_000;

export interface OpenedFile {
  /** The reply without its content. */
  readonly reply: FileReply;
  /** The size of the requested range. */
  readonly sizeBytes: number;
  /** Each piece is overwritten once the next one is requested. */
  readonly body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

/** The operations of one call. */
export class FileOperations {
  readonly #client: Client;
  readonly #path: string;
  readonly #by: string;
  readonly #readers = new Set<NodeNumber>();
  #acceptors: readonly NodeNumber[] = [];

  /** `path` is the absolute path of the request. `by` is the author of a change that names none. */
  constructor(client: Client, path: string, by: string) {
    this.#path = path;
    this.#by = by;
    this.#client = client.observed((node, { held, mutated }) => {
      if (held) this.#readers.add(node);
      if (mutated?.nodes?.length) this.#acceptors = mutated.nodes;
    });
  }

  async put(request: PutFileRequest, content: Content, options: ObjectPutOptions): Promise<FileChangeReply> {
    const { ifAbsent, ack, contentType, metadata, modifiedAtMs, modifiedNs = 0, mode } = request;
    if (modifiedNs >= NS_PER_MS) throw new QdfsError("BAD_USAGE", `modified_ns must be below ${NS_PER_MS}, not ${modifiedNs}`);
    const { expectedChecksum = () => request.checksum } = options;
    checkedChecksum(request.checksum);
    const {
      version,
      random,
      guarantee,
      node,
      acks,
      sizeBytes,
      checksum,
      warnings = [],
    } = await this.#client.put(this.#path, content, {
      ...options,
      expectedChecksum: () => checkedChecksum(expectedChecksum()),
      ifAbsent,
      ifVersion: expectedIn(request),
      ack: ack || undefined,
      contentType,
      metadata,
      modifiedAtMs: request.hasModifiedAt ? modifiedAtMs : modifiedAtMs || undefined,
      modifiedNs,
      mode,
      kind: request.link ? "link" : "file",
      by: request.by || this.#by,
    });
    return {
      version,
      versionId: random,
      guarantee,
      coordinator: node,
      datanodes: namesOf(this.#acceptors),
      acks,
      sizeBytes,
      checksum,
      warnings,
    };
  }

  async delete(request: DeleteFileRequest): Promise<FileChangeReply> {
    const {
      version,
      random,
      node,
      warnings = [],
    } = await this.#client.remove(this.#path, { ifVersion: expectedIn(request), by: request.by || this.#by });
    const datanodes = namesOf(this.#acceptors);
    return {
      version,
      versionId: random,
      guarantee: "linearizable",
      coordinator: node,
      datanodes,
      sizeBytes: 0,
      checksum: "",
      warnings,
    };
  }

  async open(request: GetFileRequest): Promise<OpenedFile> {
    const { offset, length } = request;
    const found = await this.#client.get(this.#path, readOptionsOf(request));
    refuseCustomerKey(this.#path, found.version);
    const sizeBytes = Math.min(found.version.sizeBytes - offset, length || Number.POSITIVE_INFINITY);
    // A client that resumes a download may have all of the file already.
    if (sizeBytes === 0) return { reply: this.#replyOf(found), sizeBytes, body: [] };
    const isWhole = sizeBytes === found.version.sizeBytes;
    const { passingBody } = isWhole ? found : found.withRange({ start: offset, end: offset + Math.max(1, sizeBytes) - 1 });
    // A small range is sent without a slot of memory, so it must not hold on to the rest of large inline content.
    const isCopied = !isWhole && sizeBytes <= INLINE_BYTES_MAX && isInline(found.version);
    const body = isCopied ? await Array.fromAsync(passingBody, (piece) => new Uint8Array(piece)) : passingBody;
    return { reply: this.#replyOf(found), sizeBytes, body };
  }

  async stat(request: StatFileRequest): Promise<FileReply> {
    return this.#replyOf(await this.#client.stat(this.#path, readOptionsOf(request)));
  }

  async #hasNames(): Promise<boolean> {
    const marker = markerOf(checkedDirectory(this.#path));
    await this.#client.head(marker); // refuses a caller who may not read there
    return await this.#client.hasNamesBelow(marker);
  }

  async list(request: ListFilesRequest): Promise<ListFilesReply> {
    const empty = { entries: [], nextAfter: "", incomplete: "", unconfirmed: "" };
    if (request.describeCluster) return { ...empty, cluster: await this.#cluster() };
    if (request.checkTrash) return { ...empty, inTrash: await isInTrash(this.#client, this.#path) };
    if (request.checkNames) return { ...empty, hasNames: await this.#hasNames() };
    const { recursive, datanode, eventual, limit, after, allowIncomplete } = request;
    // This client has the server's map, whose paths the caller may not be allowed to know.
    if (namesDisk(datanode))
      throw new QdfsError("BAD_USAGE", "over gRPC, give the name or the address of a DataNode, not its disk");
    const count = Math.min(limit || ENTRIES_MAX, ENTRIES_MAX);
    if (request.leftOut) {
      await this.#client.refreshMap();
      return { ...empty, ...(await pageOfLeftOut(this.#client, checkedDirectory(this.#path), after, count)) };
    }
    const reach = request.reachMs ? { reachMs: Math.min(request.reachMs, REACH_MS_MAX) } : {};
    const listing = this.#client.list(this.#path, {
      recursive,
      node: datanode || undefined,
      eventual,
      allowIncomplete,
      limit: count + 2,
      after,
      ...reach,
    });
    const found = await Array.fromAsync(listing);
    // A file and a directory can have the same path. They stay on one page, because the next one begins after that path.
    const end = found[count]?.path === found[count - 1]?.path ? count + 1 : count;
    const last = found.length > end ? found[end - 1] : undefined;
    const page = found.slice(0, end);
    const copies = datanode === "" ? undefined : this.#client.copiesOn(datanode, page);
    const entries = (await Array.fromAsync(copies ?? page)).map((entry) => ({ copy: "", ...entry }));
    const { incomplete, ageMs } = listing;
    return { entries, nextAfter: last?.path ?? "", incomplete, ageMs, unconfirmed: copies?.cause ?? "" };
  }

  async versions({ limit, below }: FileVersionsRequest): Promise<FileVersionsReply> {
    const count = Math.min(limit || VERSIONS_MAX, VERSIONS_MAX);
    const found = await this.#client.versions(this.#path, { limit: count + 1, below: below || undefined });
    const last = found.length > count ? found[count - 1] : undefined;
    return { versions: found.slice(0, count).map(infoOf), nextBelow: last?.version ?? 0, datanodes: namesOf(this.#readers) };
  }

  async #cluster(): Promise<FilesCluster> {
    const map = await this.#client.refreshMap();
    const { policy, nodes } = map;
    const { n, w, r, name: quorumName } = currentQuorum(map);
    return {
      n,
      w,
      r,
      quorumName,
      datanodes: namesOf(nodes.map(({ number }) => number)),
      tombstoneGraceMs: tombstoneGraceMs(policy),
    };
  }

  #replyOf({ version, guarantee, node, ageMs }: ReadFacts & { readonly version: Version }): FileReply {
    const age = ageMs !== undefined && { hasAge: true, ageMs: Math.ceil(ageMs) };
    return { file: infoOf(version), content: NO_BYTES, guarantee, datanodes: namesOf(this.#readers), answeredBy: node, ...age };
  }
}

function expectedIn({ ifVersion, ifVersionId }: DeleteFileRequest): ExpectedVersion | undefined {
  if (ifVersion === 0 && ifVersionId !== "") throw new QdfsError("BAD_USAGE", "if_version_id needs if_version");
  return ifVersion === 0 ? undefined : { version: ifVersion, random: ifVersionId };
}

function readOptionsOf({ version, eventual }: StatFileRequest): ReadOptions {
  return { version, consistency: eventual ? "eventual" : "strong" };
}

function infoOf(version: Version): FileInfo {
  return { ...version, versionId: version.operation.random, link: version.kind === Kind.LINK, deleted: version.tombstone };
}

function namesOf(nodes: Iterable<NodeNumber>): readonly string[] {
  return [...nodes].sort((a, b) => a - b).map(nodeName);
}

/** A checksum of another kind says nothing about the content, so it is no sign of damage. @throws QdfsError BAD_USAGE */
function checkedChecksum(checksum: string = ""): string {
  if (/^(xxh3:[0-9a-f]{16})?$/i.test(checksum)) return checksum.toLowerCase();
  throw new QdfsError("BAD_USAGE", 'checksum must be "xxh3:" and 16 hex digits, or empty; nothing was done');
}
