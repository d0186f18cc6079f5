/** The client of the npm package. It keeps the shapes that the manual promises, so that client.ts is free to change. */

import { QdfsError } from "../core/base/errors.ts";
import { refuseSealed } from "../core/register/sealed.ts";
import type * as Admin from "./admin-types.ts";
import type { Client as InternalClient } from "./client.ts";
import { explanationRow } from "./explanation-row.ts";
import type * as Files from "./types.ts";
import { warnOfUnknown, withOptionWarnings } from "./unknown-options.ts";
import type { UserManagement } from "./user-types.ts";

/** Adds a missing leading "/". This also keeps programs away from internal names, which do not start with one. */
function absolute(path: string): string {
  return path.startsWith("/") ? path : `/${path}`;
}

function asContent(content: Files.Content | string): Files.Content {
  if (typeof content === "string") return new TextEncoder().encode(content);
  return content instanceof Uint8Array ? content : checkedPieces(content);
}

/** Plain JavaScript can pass anything, such as a stream that has an encoding and therefore yields strings. */
async function* checkedPieces(content: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  const refusal = (): QdfsError => new QdfsError("BAD_USAGE", "put takes a string, a Uint8Array, or a stream of Uint8Arrays");
  if (!(Symbol.asyncIterator in Object(content) || Symbol.iterator in Object(content))) throw refusal();
  for await (const piece of content) {
    if (!ArrayBuffer.isView(piece)) throw refusal();
    yield piece;
  }
}

/** What `connect` returns. FileClient describes the methods for files. The others do what the commands of the same names do. */
export class Client implements Files.FileClient {
  readonly #client: InternalClient;
  /** The cluster's S3 users, groups, named policies and service accounts, as in `qdfs user`. */
  readonly users: UserManagement;

  /** @internal */
  constructor(client: InternalClient, users: UserManagement) {
    this.#client = client;
    this.users = withOptionWarnings(users);
  }

  /** As FileClient.put. A string is stored as UTF-8. */
  put(path: string, content: Files.Content | string, options?: Files.PutOptions): Promise<Files.PutResult> {
    return this.#client.put(absolute(path), asContent(content), warnOfUnknown("put", options));
  }

  patch(path: string, edits: readonly Files.Edit[], options?: Files.PatchOptions): Promise<Files.PutResult> {
    return this.#client.patch(absolute(path), edits, warnOfUnknown("patch", options));
  }

  makeDirectory(path: string, options?: Files.DirectoryOptions): Promise<Files.PutResult> {
    return this.#client.makeDirectory(absolute(path), warnOfUnknown("makeDirectory", options));
  }

  get(path: string, options?: Files.GetOptions): Promise<Files.GetResult> {
    return this.#client.get(absolute(path), warnOfUnknown("get", options)).then((found) => {
      refuseSealed(found.path, found.version);
      return found;
    });
  }

  read(path: string, options?: Files.ReadOptions): Promise<Files.ReadResult> {
    return this.#client.read(absolute(path), warnOfUnknown("read", options));
  }

  readChunkAt(path: string, version: Files.FileVersion, offset: number): Promise<Files.FileChunk> {
    return this.#client.readChunkAt(absolute(path), version, offset);
  }

  /** A version's metadata, and what each replica of the file holds. @throws QdfsError NOT_FOUND, QUORUM_UNAVAILABLE */
  stat(path: string, options?: Files.ReadOptions): Promise<Admin.Stat> {
    return this.#client.stat(absolute(path), warnOfUnknown("stat", options));
  }

  head(path: string, options?: Files.HeadOptions): Promise<Files.FileVersion | undefined> {
    return this.#client.head(absolute(path), warnOfUnknown("head", options));
  }

  setAttributes(
    path: string,
    version: Files.ExpectedVersion,
    changes: Files.AttributeChanges,
    options?: Files.OperationOptions,
  ): Promise<void> {
    return this.#client.setAttributes(absolute(path), version, changes, warnOfUnknown("setAttributes", options));
  }

  versions(path: string, options?: Files.VersionsOptions): Promise<readonly Files.FileVersion[]> {
    return this.#client.versions(absolute(path), warnOfUnknown("versions", options));
  }

  restore(path: string, version: number, options?: Files.ChangeOptions): Promise<Files.RestoreResult> {
    return this.#client.restore(absolute(path), version, warnOfUnknown("restore", options));
  }

  remove(path: string, options?: Files.RemoveOptions): Promise<Files.ChangeResult> {
    return this.#client.remove(absolute(path), warnOfUnknown("remove", options));
  }

  copy(from: string, to: string, options?: Files.CopyOptions): Promise<Files.PutResult> {
    return this.#client.copy(absolute(from), absolute(to), warnOfUnknown("copy", options));
  }

  move(from: string, to: string, options?: Files.MoveOptions): Promise<Files.ChangeResult> {
    return this.#client.move(absolute(from), absolute(to), warnOfUnknown("move", options));
  }

  moveDirectory(from: string, to: string, options?: Files.MoveDirectoryOptions): Promise<void> {
    return this.#client.moveDirectory(absolute(from), absolute(to), warnOfUnknown("moveDirectory", options));
  }

  finishMove(directory: string, options?: Files.FinishMoveOptions): Promise<void> {
    return this.#client.finishMove(absolute(directory), warnOfUnknown("finishMove", options));
  }

  list(prefix: string, options?: Files.ListOptions): Files.FileList {
    return this.#client.list(absolute(prefix), warnOfUnknown("list", options));
  }

  trash(prefix: string, options?: Files.ListOptions): Files.FileList {
    return this.#client.trash(absolute(prefix), warnOfUnknown("trash", options));
  }

  watch(prefix: string, options?: Files.WatchOptions): AsyncIterable<Files.WatchEvent> {
    return this.#client.watch(absolute(prefix), warnOfUnknown("watch", options));
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  /** The newest cluster map that this client has. */
  get map(): Admin.ClusterMap {
    return this.#client.map;
  }

  /** `eventual`: do not wait for the DataNodes' change logs. @throws QdfsError CLUSTER_UNREACHABLE */
  async status(options?: { readonly eventual?: boolean }): Promise<Admin.ClusterStatus> {
    return await this.#client.status({ eventual: warnOfUnknown("status", options)?.eventual ?? false });
  }

  /** Counts files and bytes under a prefix, as `qdfs du` does. @throws QdfsError CLUSTER_UNREACHABLE */
  usage(prefix: string, options?: { readonly reclaimable?: boolean }): Promise<Admin.Usage> {
    return this.#client.usage(absolute(prefix), warnOfUnknown("usage", options));
  }

  /** What a get or put of the path would do, and why. A get is also performed. */
  async explain(operation: "get" | "put", path: string): Promise<Admin.Explanation> {
    return explanationRow(await this.#client.explain(operation, absolute(path)));
  }

  /** Collects facts about the cluster's health. Compares the replicas of at most `filesMax` files. Changes nothing. */
  async examine(filesMax: number): Promise<Admin.Examination> {
    return await this.#client.examine(filesMax);
  }

  /** The progress of a DataNode's scrub. `start` begins a new pass now. @throws QdfsError NOT_FOUND, CLUSTER_UNREACHABLE */
  async scrub(node: number, options?: { readonly start?: boolean }): Promise<Admin.NodeScrub> {
    return await this.#client.scrub(node, warnOfUnknown("scrub", options));
  }

  /** Makes every replica of the file and of its chunks check its copy and repair it. */
  async repair(path: string): Promise<readonly Admin.NodeRepair[]> {
    return await this.#client.repair(absolute(path));
  }

  /** Like `repair`, but for one node's copies of many files. */
  async repairAt(node: number, paths: readonly string[]): Promise<Admin.NodeRepair> {
    return await this.#client.repairAt(node, paths.map(absolute));
  }

  /** Drains or removes a DataNode, or cancels that. @throws QdfsError NOT_FOUND, WRONG_STATE, CLUSTER_UNREACHABLE */
  leave(request: Admin.LeaveRequest): Promise<Admin.LeaveResult> {
    return this.#client.leave(warnOfUnknown("leave", request));
  }

  /** Permanently removes a SuperNode (2 for sn-2). @throws QdfsError NOT_FOUND, WRONG_STATE, CLUSTER_UNREACHABLE */
  removeSuperNode(number: number, options?: { readonly dryRun?: boolean }): Promise<Admin.SuperNodeRemoval> {
    return this.#client.removeSuperNode(number, warnOfUnknown("removeSuperNode", options));
  }

  /** Begins to move every partition to another quorum. @throws QdfsError BAD_QUORUM, CLUSTER_WAITING, CLUSTER_UNREACHABLE */
  setQuorum(quorum: Admin.QuorumRequest): Promise<Admin.QuorumResult> {
    return this.#client.setQuorum(warnOfUnknown("setQuorum", quorum));
  }

  /**
   * Begins to store large files with an erasure code, or as copies again. `status().storage` shows the progress.
   * @throws QdfsError BAD_REQUEST, CLUSTER_WAITING, WRONG_STATE, STORAGE_FULL, CLUSTER_UNREACHABLE
   */
  setStorage(storage: Admin.StorageRequest): Promise<Admin.StorageResult> {
    return this.#client.setStorage(warnOfUnknown("setStorage", storage));
  }

  /** Returns a backup of the SuperNode's state. @throws QdfsError CLUSTER_UNREACHABLE, STORAGE_FULL */
  backup(): Promise<Admin.Backup> {
    return this.#client.backup();
  }
}
