/**
 * The system calls of one thread, made as Linux makes them: with its look-ups, its locks, and one more try after ESTALE. Paths
 * are relative to the mount point. Calls reject with a MountError.
 */
import { MountError } from "../../../frontends/mount/errors.ts";
import type {
  AttributeChanges,
  Caller,
  DirectoryEntry,
  FileSystem,
  NodeId,
  OpenedHandle,
  OpenFlags,
  Stat,
} from "../../../frontends/mount/types.ts";
import { Descriptor, setAttributes } from "./descriptor.ts";
import type { Inode } from "./inode.ts";
import { type Call, type ModelKernel, rethrowBug } from "./kernel.ts";

/** As for `fopen`. "c" creates a file or opens it for writing as it is, and "rc" does that for reading. */
export type OpenMode = keyof typeof MODES;

const READS = { writes: false, appends: false, truncates: false, creates: false, isExclusive: false };
const MODES = {
  r: READS,
  "r+": { ...READS, writes: true },
  rc: { ...READS, creates: true },
  c: { ...READS, writes: true, creates: true },
  w: { ...READS, writes: true, creates: true, truncates: true },
  wx: { ...READS, writes: true, creates: true, truncates: true, isExclusive: true },
  a: { ...READS, writes: true, creates: true, appends: true },
} as const;

/** The entries that fit into one answer. */
const ENTRIES_MAX = 24;

/** A name in a directory, and the directories from the root down to that one. */
interface Place {
  readonly directory: Inode;
  readonly name: string;
  readonly way: readonly Inode[];
}

export class Program {
  readonly #kernel: ModelKernel;
  readonly #caller: Caller;
  readonly #descriptors = new Set<Descriptor>();

  /** Programs that run at the same time need different pids. */
  constructor(kernel: ModelKernel, caller: Partial<Caller> = {}) {
    this.#kernel = kernel;
    this.#caller = { uid: 0, gid: 0, ...caller, pid: kernel.pidOf(caller.pid ?? 1) };
  }

  // ------------------------------------------------------------------------------------------------------ files

  open(path: string, how: OpenMode = "r", mode = 0o644): Promise<Descriptor> {
    const kernel = this.#kernel;
    const { creates, ...flags } = MODES[how];
    return this.#call(async (call) => {
      if (!creates) return await this.#open(call, await this.#find(call, path), flags);
      const { directory, name } = await this.#place(call, path);
      const found = await directory.locked("exclusive", async () => {
        const inode = await kernel.entry(call, directory, name, { isLocked: true, isForced: flags.isExclusive });
        if (inode !== undefined) return inode;
        const made = await kernel.ask((files) => files.create(directory.stat.node, name, mode, flags, call.caller));
        return this.#opened(call, this.#added(call, directory, name, made.stat), made, flags, true);
      });
      if (found instanceof Descriptor) return found;
      if (flags.isExclusive) throw new MountError("EEXIST");
      return await this.#open(call, found, flags);
    });
  }

  async #open(call: Call, inode: Inode, flags: OpenFlags): Promise<Descriptor> {
    const kernel = this.#kernel;
    if (inode.stat.type !== "file") throw new MountError(inode.isDirectory ? "EISDIR" : "EINVAL");
    await kernel.checkPermissions(inode);
    const open = async (): Promise<Descriptor> => {
      const opened = await kernel.ask((files) => files.open(inode.stat.node, flags, call.caller));
      return this.#opened(call, inode, opened, flags, flags.writes);
    };
    return await (flags.truncates ? inode.locked("exclusive", open) : open());
  }

  #opened(call: Call, inode: Inode, { handle, keepsPages }: OpenedHandle, flags: OpenFlags, isFlushed: boolean): Descriptor {
    if (flags.truncates) this.#kernel.changed(inode, 0);
    if (flags.truncates || !keepsPages) inode.pages.clear();
    const description = {
      inode,
      handle,
      flags,
      isFlushed,
      held: call.held.splice(0),
      descriptors: new Set<Descriptor>(),
      position: 0,
    };
    return new Descriptor(this.#kernel, description, { pid: this.#caller.pid, descriptors: this.#descriptors });
  }

  /** Opens a file, and closes it after `work`. The first failure counts. */
  async withFile<T>(path: string, how: OpenMode, work: (file: Descriptor) => Promise<T>): Promise<T> {
    const file = await this.open(path, how);
    const result = await work(file).catch(async (error) => {
      await file.close().catch(rethrowBug);
      throw error;
    });
    await file.close();
    return result;
  }

  readFile(path: string): Promise<Buffer> {
    return this.withFile(path, "r", (file) => file.readAll());
  }

  async readText(path: string): Promise<string> {
    return (await this.readFile(path)).toString();
  }

  writeFile(path: string, content: Uint8Array | string, how: OpenMode = "w"): Promise<void> {
    return this.withFile(path, how, (file) => file.write(content));
  }

  append(path: string, content: Uint8Array | string): Promise<void> {
    return this.writeFile(path, content, "a");
  }

  stat(path: string): Promise<Stat> {
    return this.#call(async (call) => this.#kernel.attributes(await this.#find(call, path)));
  }

  /** `truncate`, `chmod`, `chown` and `utimes`. */
  setAttributes(path: string, changes: AttributeChanges): Promise<void> {
    return this.#call(async (call) => {
      const inode = await this.#find(call, path);
      if (changes.sizeBytes !== undefined && inode.isDirectory) throw new MountError("EISDIR");
      await setAttributes(this.#kernel, inode, changes);
    });
  }

  readlink(path: string): Promise<string> {
    return this.withNode(path, async (files, node) => Buffer.from(await files.readLink(node)).toString());
  }

  /** Any other request about the node at a path, such as one for extended attributes. */
  withNode<T>(path: string, request: (files: FileSystem, node: NodeId) => Promise<T>): Promise<T> {
    return this.#call(async (call) => {
      const { stat } = await this.#find(call, path);
      return await this.#kernel.ask((files) => request(files, stat.node));
    });
  }

  // ------------------------------------------------------------------------------------------------ directories

  mkdir(path: string, mode = 0o755): Promise<void> {
    return this.#add(path, (files, parent, name) => files.makeDirectory(parent, name, mode, this.#caller));
  }

  symlink(target: string, path: string): Promise<void> {
    return this.#add(path, (files, parent, name) => files.makeLink(parent, name, Buffer.from(target), this.#caller));
  }

  #add(path: string, request: (files: FileSystem, parent: NodeId, name: string) => Promise<Stat>): Promise<void> {
    const kernel = this.#kernel;
    return this.#call(async (call) => {
      const { directory, name } = await this.#place(call, path);
      await directory.locked("exclusive", async () => {
        if (await kernel.entry(call, directory, name, { isLocked: true, isForced: true })) throw new MountError("EEXIST");
        this.#added(call, directory, name, await kernel.ask((files) => request(files, directory.stat.node, name)));
      });
    });
  }

  #added(call: Call, directory: Inode, name: string, stat: Stat): Inode {
    const kernel = this.#kernel;
    kernel.changed(directory);
    return kernel.hold(call, kernel.link(directory, name, stat, kernel.counter));
  }

  unlink(path: string): Promise<void> {
    return this.#remove(path, false);
  }

  rmdir(path: string): Promise<void> {
    return this.#remove(path, true);
  }

  #remove(path: string, isDirectory: boolean): Promise<void> {
    const kernel = this.#kernel;
    return this.#call(async (call) => {
      const place = await this.#place(call, path);
      const { directory, name } = place;
      const parent = directory.stat.node;
      await directory.locked("exclusive", async () => {
        const inode = await kernel.entry(call, directory, name, { isLocked: true });
        if (inode === undefined) throw new MountError("ENOENT");
        if (inode.isDirectory !== isDirectory) throw new MountError(isDirectory ? "ENOTDIR" : "EISDIR");
        await this.#change([place], [inode], (files) =>
          isDirectory ? files.removeDirectory(parent, name) : files.unlink(parent, name),
        );
        kernel.dropName(directory, name);
      });
    });
  }

  /** `mayReplace` false is RENAME_NOREPLACE. */
  rename(fromPath: string, toPath: string, mayReplace = true): Promise<void> {
    const { renames } = this.#kernel;
    return this.#call(async (call) => {
      const from = await this.#place(call, fromPath);
      const to = await this.#place(call, toPath);
      const rename = (): Promise<void> => this.#rename(call, from, to, mayReplace);
      if (from.directory === to.directory) return await from.directory.locked("exclusive", rename);
      const [upper, lower] = from.way.includes(to.directory) ? [to, from] : [from, to];
      await renames.wait();
      await lockAll([upper.directory, lower.directory], rename).finally(() => renames.give());
    });
  }

  async #rename(call: Call, from: Place, to: Place, mayReplace: boolean): Promise<void> {
    const kernel = this.#kernel;
    const source = await kernel.entry(call, from.directory, from.name, { isLocked: true });
    if (source === undefined) throw new MountError("ENOENT");
    const target = await kernel.entry(call, to.directory, to.name, { isLocked: true, isForced: true });
    if (target !== undefined && !mayReplace) throw new MountError("EEXIST");
    if (to.way.includes(source)) throw new MountError("EINVAL");
    if (target !== undefined && from.way.includes(target)) throw new MountError("ENOTEMPTY");
    if (target === source) return;
    if (target !== undefined && target.isDirectory !== source.isDirectory)
      throw new MountError(target.isDirectory ? "EISDIR" : "ENOTDIR");
    await this.#change([from, to], target === undefined ? [source] : [source, target], (files) =>
      files.rename(from.directory.stat.node, from.name, to.directory.stat.node, to.name, mayReplace),
    );
    kernel.setName(to.directory, to.name, source, from.directory.entries.get(from.name)?.validUntilMs ?? 0);
    kernel.dropName(from.directory, from.name);
  }

  /** Sends a request that unlinks or renames entries. The caller must hold the locks of the directories. */
  async #change(
    places: readonly Place[],
    inodes: readonly Inode[],
    request: (files: FileSystem) => Promise<void>,
  ): Promise<void> {
    const kernel = this.#kernel;
    try {
      await lockAll(inodes, () => kernel.ask(request));
    } catch (error) {
      if (rethrowBug(error).errno === "ENOENT") for (const { directory, name } of places) kernel.expire(directory, name);
      throw error;
    }
    for (const inode of [...inodes, ...places.map(({ directory }) => directory)]) kernel.changed(inode);
  }

  /** The names without "." and "..", in the order of the listing. */
  readdir(path = ""): Promise<string[]> {
    const kernel = this.#kernel;
    return this.#call(async (call) => {
      const directory = await this.#find(call, path);
      if (!directory.isDirectory) throw new MountError("ENOTDIR");
      await kernel.attributes(directory);
      const handle = await kernel.ask(async (files) => files.openDirectory(directory.stat.node));
      const names: string[] = [];
      const readFrom = async (offset: number): Promise<number | undefined> => {
        const askedAt = kernel.counter;
        const entries: DirectoryEntry[] = [];
        await kernel.ask((files) =>
          files.readDirectory(handle, offset, (one) => entries.length < ENTRIES_MAX && entries.push(one) > 0),
        );
        for (const { name, stat } of entries.filter(({ name }) => name !== "." && name !== "..")) {
          kernel.link(directory, name, stat, askedAt);
          names.push(name);
        }
        return entries.at(-1)?.next;
      };
      try {
        for (let next: number | undefined = 0; next !== undefined;) {
          const offset: number = next;
          next = await directory.locked("shared", () => readFrom(offset));
        }
        return names;
      } finally {
        kernel.files.releaseDirectory(handle);
      }
    });
  }

  // ------------------------------------------------------------------------------------------------------ paths

  async #call<T>(work: (call: Call) => Promise<T>): Promise<T> {
    for (let isRetry = false; ; isRetry = true) {
      const call: Call = { caller: this.#caller, isRetry, held: [] };
      try {
        return await work(call);
      } catch (error) {
        if (isRetry || rethrowBug(error).errno !== "ESTALE") throw error;
      } finally {
        for (const inode of call.held.toReversed()) this.#kernel.release(inode);
      }
    }
  }

  async #place(call: Call, path: string): Promise<Place> {
    const kernel = this.#kernel;
    const names = path.split("/").filter((name) => name !== "");
    const name = names.pop();
    if (name === undefined) throw new MountError("EBUSY");
    let directory = kernel.root;
    const way = [directory];
    await kernel.attributes(directory); // the permission check needs the attributes
    for (const step of names) {
      const inode = await kernel.entry(call, directory, step);
      if (inode === undefined) throw new MountError("ENOENT");
      if (!inode.isDirectory) throw new MountError("ENOTDIR");
      await kernel.attributes(inode);
      directory = inode;
      way.push(inode);
    }
    return { directory, name, way };
  }

  async #find(call: Call, path: string): Promise<Inode> {
    if (/^\/*$/.test(path)) return this.#kernel.root;
    const { directory, name } = await this.#place(call, path);
    const inode = await this.#kernel.entry(call, directory, name);
    if (inode === undefined) throw new MountError("ENOENT");
    return inode;
  }
}

function lockAll<T>([first, ...others]: readonly Inode[], work: () => Promise<T>): Promise<T> {
  return first === undefined ? work() : first.locked("exclusive", () => lockAll(others, work));
}
