/** The client of the npm package. It keeps the shapes that the manual promises, so that client.ts is free to change. */

import { detailsOf } from "../core/base/error-details.ts";
import { ignoreFailure, QdfsError } from "../core/base/errors.ts";
import { refuseCustomerKey } from "../core/register/customer-key.ts";
import type * as Admin from "./admin-types.ts";
import type { Client as InternalClient } from "./client.ts";
import { explanationRow } from "./explanation-row.ts";
import { refuseIncomplete } from "./files/incomplete.ts";
import { throwForLibrary } from "./library-errors.ts";
import { absolute, attributeChanges, contentOf, editsOf, expectedVersion, optionsFor } from "./library-input.ts";
import type * as Files from "./types.ts";
import type { UserManagement } from "./user-types.ts";

/** How long the error for a missing file looks for a SuperNode, which knows whether the name is that of a directory. */
const DIRECTORY_REACH_MS = 200;

/** Runs a method, so that bad arguments reject its promise, too. */
async function call<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    throwForLibrary(error);
  }
}

/** Gives the methods of `users` that take options the checks and errors of the other methods. */
function withCheckedOptions(users: UserManagement): UserManagement {
  for (const name of ["add", "addServiceAccount", "updateServiceAccount", "changeGroup", "import", "adopt"] as const) {
    const method = users[name];
    const checked = (subject: unknown, options?: object): unknown =>
      call(() => Reflect.apply(method, users, [subject, optionsFor(`users.${name}`, options)]));
    Object.assign(users, { [name]: checked });
  }
  return users;
}

/** What `connect` returns. FileClient describes the methods for files. The others do what the commands of the same names do. */
export class Client implements Files.FileClient {
  readonly #client: InternalClient;
  /** The cluster's S3 users, groups, named policies and service accounts, as in `qdfs user`. */
  readonly users: UserManagement;

  /** @internal */
  constructor(client: InternalClient, users: UserManagement) {
    this.#client = client;
    this.users = withCheckedOptions(users);
  }

  put(path: string, content: Files.AnyContent, options?: Files.Lenient<Files.PutOptions>): Promise<Files.PutResult> {
    return call(() => {
      const { content: bytes, implied } = contentOf(content);
      return this.#client.put(absolute(path), bytes, { ...implied, ...optionsFor<Files.PutOptions>("put", options) });
    });
  }

  patch(path: string, edits: readonly Files.AnyEdit[], options?: Files.Lenient<Files.PatchOptions>): Promise<Files.PutResult> {
    return this.#onFile(path, (file) =>
      this.#client.patch(file, editsOf(edits), optionsFor<Files.PatchOptions>("patch", options)),
    );
  }

  makeDirectory(path: string, options?: Files.Lenient<Files.DirectoryOptions>): Promise<Files.PutResult> {
    return call(() => this.#client.makeDirectory(absolute(path), optionsFor<Files.DirectoryOptions>("makeDirectory", options)));
  }

  get(path: string, options?: Files.Lenient<Files.GetOptions>): Promise<Files.GetResult> {
    return this.#onFile(path, async (file) => {
      const found = await this.#client.get(file, optionsFor<Files.GetOptions>("get", options));
      refuseCustomerKey(found.path, found.version);
      return found;
    });
  }

  read(path: string, options?: Files.Lenient<Files.GetOptions>): Promise<Files.ReadResult> {
    return this.#onFile(path, (file) => this.#client.read(file, optionsFor<Files.GetOptions>("read", options)));
  }

  readChunkAt(path: string, version: Files.FileVersion, offset: number): Promise<Files.FileChunk> {
    return call(() => {
      if (!("extents" in Object(version))) throw new QdfsError("BAD_USAGE", "readChunkAt takes a version as `head` returns it");
      return this.#client.readChunkAt(absolute(path), version, offset);
    });
  }

  /** A version's metadata, and what each replica of the file holds. @throws QdfsError NOT_FOUND, QUORUM_UNAVAILABLE */
  stat(path: string, options?: Files.ReadOptions): Promise<Admin.Stat> {
    return this.#onFile(path, (file) => this.#client.stat(file, optionsFor("stat", options)));
  }

  head(path: string, options?: Files.HeadOptions): Promise<Files.FileVersion | undefined> {
    return call(() => this.#client.head(absolute(path), optionsFor("head", options)));
  }

  setAttributes(
    path: string,
    version: Files.AnyVersion,
    changes: Files.Lenient<Files.AttributeChanges>,
    options?: Files.OperationOptions,
  ): Promise<void> {
    return call(() => {
      const [expected, checked] = [expectedVersion(version, "the version"), attributeChanges(changes)];
      return this.#client.setAttributes(absolute(path), expected, checked, optionsFor("setAttributes", options));
    });
  }

  versions(path: string, options?: Files.VersionsOptions): Promise<readonly Files.FileVersion[]> {
    return this.#onFile(path, (file) => this.#client.versions(file, optionsFor("versions", options)));
  }

  /** As FileClient.restore. Without a version, it undeletes the file. */
  restore(
    path: string,
    version: Files.AnyVersion = 0,
    options?: Files.Lenient<Files.RestoreOptions>,
  ): Promise<Files.RestoreResult> {
    return this.#onFile(path, (file) =>
      this.#client.restore(
        file,
        expectedVersion(version, "the version").version,
        optionsFor<Files.RestoreOptions>("restore", options),
      ),
    );
  }

  remove(path: string, options?: Files.Lenient<Files.RemoveOptions>): Promise<Files.ChangeResult> {
    const advice = 'Remove the files that `list` shows. To remove an empty directory, end its name with "/"';
    return this.#onFile(path, (file) => this.#client.remove(file, optionsFor<Files.RemoveOptions>("remove", options)), advice);
  }

  copy(from: string, to: string, options?: Files.CopyOptions): Promise<Files.PutResult> {
    return this.#onFile(from, (file) => this.#client.copy(file, absolute(to), optionsFor("copy", options)));
  }

  move(from: string, to: string, options?: Files.MoveOptions): Promise<Files.ChangeResult> {
    return this.#onFile(
      from,
      (file) => this.#client.move(file, absolute(to), optionsFor("move", options)),
      "Use `moveDirectory`",
    );
  }

  moveDirectory(from: string, to: string, options?: Files.MoveDirectoryOptions): Promise<void> {
    return call(() => this.#client.moveDirectory(absolute(from), absolute(to), optionsFor("moveDirectory", options)));
  }

  finishMove(directory: string, options?: Files.FinishMoveOptions): Promise<void> {
    return call(() => this.#client.finishMove(absolute(directory), optionsFor("finishMove", options)));
  }

  list(prefix: string = "/", options?: Files.ListOptions): Files.FileList {
    return this.#client.list(absolute(prefix), optionsFor("list", options));
  }

  trash(prefix: string = "/", options?: Files.ListOptions): Files.FileList {
    return this.#client.trash(absolute(prefix), optionsFor("trash", options));
  }

  watch(prefix: string = "/", options?: Files.WatchOptions): AsyncIterable<Files.WatchEvent> {
    return this.#client.watch(absolute(prefix), optionsFor("watch", options));
  }

  /** Runs a method that needs an existing file. If the name is that of a directory, its NOT_FOUND says so. */
  async #onFile<Result>(
    path: string,
    work: (file: string) => Promise<Result>,
    advice: string = "`list` shows its files, and `usage` their size",
  ): Promise<Result> {
    const file = absolute(path);
    try {
      return await work(file);
    } catch (error) {
      const missing = detailsOf(error, "NOT_FOUND");
      if (missing.path === file && missing.kept === undefined && (await this.#isDirectory(file)))
        throw new QdfsError("NOT_FOUND", `${file} is a directory, not a file. ${advice}`, { path: file, directory: true });
      throwForLibrary(error);
    }
  }

  /** False if no SuperNode answers, because files can be used without one. */
  async #isDirectory(path: string): Promise<boolean> {
    const prefix = path.endsWith("/") ? path : `${path}/`;
    const page = await this.#client.names(prefix, { limit: 1, reachMs: DIRECTORY_REACH_MS }).catch(ignoreFailure);
    return page !== undefined && page.entries.length > 0;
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
    return await this.#client.status({
      eventual: optionsFor<{ readonly eventual?: boolean }>("status", options).eventual ?? false,
    });
  }

  /** Counts files and bytes under a prefix, as `qdfs du` does. @throws QdfsError CLUSTER_UNREACHABLE, LISTING_INCOMPLETE */
  usage(
    prefix: string = "/",
    options?: { readonly reclaimable?: boolean; readonly allowIncomplete?: boolean },
  ): Promise<Admin.Usage> {
    return call(async () => {
      const { reclaimable, allowIncomplete } = optionsFor("usage", options) ?? {};
      const usage = await this.#client.usage(absolute(prefix), { reclaimable });
      if (!allowIncomplete) refuseIncomplete(prefix, usage);
      return usage;
    });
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
    return await this.#client.scrub(node, optionsFor("scrub", options));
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
    return call(() => this.#client.leave(optionsFor("leave", request)));
  }

  /** Permanently removes a SuperNode (2 for sn-2). @throws QdfsError NOT_FOUND, WRONG_STATE, CLUSTER_UNREACHABLE */
  removeSuperNode(number: number, options?: { readonly dryRun?: boolean }): Promise<Admin.SuperNodeRemoval> {
    return call(() => this.#client.removeSuperNode(number, optionsFor("removeSuperNode", options)));
  }

  /** Begins to move every partition to another quorum. @throws QdfsError BAD_QUORUM, CLUSTER_WAITING, CLUSTER_UNREACHABLE */
  setQuorum(quorum: Admin.QuorumRequest): Promise<Admin.QuorumResult> {
    return call(() => this.#client.setQuorum(optionsFor("setQuorum", quorum)));
  }

  /**
   * Begins to store large files with an erasure code, or as copies again. `status().storage` shows the progress.
   * @throws QdfsError BAD_REQUEST, CLUSTER_WAITING, WRONG_STATE, STORAGE_FULL, CLUSTER_UNREACHABLE
   */
  setStorage(storage: Admin.StorageRequest): Promise<Admin.StorageResult> {
    return call(() => this.#client.setStorage(optionsFor("setStorage", storage)));
  }

  /** Returns a backup of the SuperNode's state. @throws QdfsError CLUSTER_UNREACHABLE, STORAGE_FULL */
  backup(): Promise<Admin.Backup> {
    return this.#client.backup();
  }
}
