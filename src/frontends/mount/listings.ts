/** Open directories. Names come page by page from a SuperNode, and attributes from the files' heads, in batches. */
import { LIST_PAGE_MAX } from "../../core/limits.ts";
import { MountError } from "./errors.ts";
import type { Node } from "./node.ts";
import { FRESH_MS, type Tree } from "./tree.ts";
import type { DirectoryEntry, HandleId } from "./types.ts";
import type { ListedName } from "./view.ts";

/** How many entries are looked up concurrently. */
const BATCH = 256;
/** Names that an open directory remembers. If a program seeks further back, the directory is listed again. */
const REMEMBERED_MAX = 20 * LIST_PAGE_MAX;
/** The offsets of "." and ".." come before those of the names. */
const DOTS = 2;

interface Listed extends Partial<ListedName> {
  readonly name: string;
  /** The directory's count of local changes (`Node.touches`) at the time of the listing. */
  readonly touches?: number;
  /** When it was listed, by the monotonic clock. */
  readonly listedMs?: number;
}

class Listing {
  readonly #tree: Tree;
  readonly #directory: Node;
  readonly #handle: HandleId;
  #names: Listed[] = [];
  /** The names in `#names`, for detecting duplicates. */
  readonly #seen = new Set<string>();
  /** The index of `#names[0]` in the whole listing. */
  #first = 0;
  /** Where the next page begins. Undefined: there is none. */
  #next: string | undefined = "";
  /** The nodes of the names from `#batchFirst` on, each with a reference. */
  #batch: readonly (Node | undefined)[] = [];
  #batchFirst = 0;
  #batchMs = 0;

  constructor(tree: Tree, directory: Node, handle: HandleId) {
    this.#tree = tree;
    this.#handle = handle;
    this.#directory = directory;
    directory.references += 1;
  }

  async read(offset: number, take: (entry: DirectoryEntry) => boolean): Promise<void> {
    const tree = this.#tree;
    const directory = this.#directory;
    if (offset === 0 || Math.max(0, offset - DOTS) < this.#first) this.#rewind();
    // Finish everything that can fail before passing entries to `take`, so that an error leaks no node reference.
    let index = Math.max(0, offset - DOTS);
    while ((await this.#load(index)) && this.#entryAt(index) === undefined) {
      if (this.#isInDoubt(index)) await this.#reload(index);
      else index += 1;
    }

    const dots = [directory, directory.parent ?? directory];
    for (const [at, node] of dots.entries())
      if (at >= offset && !take({ name: ".".repeat(at + 1), stat: tree.peek(node), next: at + 1 })) return;
    for (; this.#isLoaded(index); index += 1) {
      const node = this.#entryAt(index);
      if (node === undefined && this.#isInDoubt(index)) return; // the next call begins here
      if (node === undefined) continue;
      if (!take({ name: node.name, stat: tree.peek(node), next: DOTS + index + 1 })) return;
      node.references += 1;
    }
  }

  #isLoaded(index: number): boolean {
    return index >= this.#batchFirst && index < this.#batchFirst + this.#batch.length;
  }

  /** The current node of a loaded name. A local program may have removed or replaced it since it was listed. */
  #entryAt(index: number): Node | undefined {
    const listed = this.#names[index - this.#first];
    return listed && this.#directory.children?.get(listed.name);
  }

  /** Whether a name that now has no node had one when it was loaded. It may have been replaced rather than removed. */
  #isInDoubt(index: number): boolean {
    return this.#batch[index - this.#batchFirst] !== undefined;
  }

  async #reload(index: number): Promise<void> {
    const [at, listed] = [index - this.#batchFirst, this.#names[index - this.#first]];
    const former = this.#batch[at];
    this.#batch = this.#batch.with(at, listed && (await this.#tree.lookUp(this.#directory, listed.name)));
    if (former !== undefined) this.#tree.release(former);
  }

  close(): void {
    this.#dropBatch();
    this.#tree.release(this.#directory);
  }

  #rewind(): void {
    this.#dropBatch();
    this.#names = [];
    this.#seen.clear();
    this.#first = 0;
    this.#next = "";
    // Files that were created here and are not committed yet.
    for (const node of this.#tree.open)
      if (node.stored === undefined && this.#directory.children?.get(node.name) === node) this.#remember({ name: node.name });
  }

  /** Makes the batch include this index. False: the listing has ended before it. */
  async #load(index: number): Promise<boolean> {
    const { clock } = this.#tree.ports;
    if (this.#isLoaded(index) && clock.monotonicMs() - this.#batchMs < FRESH_MS) return true;
    this.#dropBatch();
    while (this.#next !== undefined && index >= this.#first + this.#names.length) await this.#fetchPage(this.#next);
    const names = this.#names.slice(index - this.#first, index - this.#first + BATCH);
    const ended = await Promise.allSettled(names.map((name) => this.#lookUp(name)));
    this.#batchMs = clock.monotonicMs();
    this.#batch = ended.map((one) => (one.status === "fulfilled" ? one.value : undefined));
    this.#batchFirst = index;
    const failed = ended.find((one) => one.status === "rejected");
    if (failed === undefined) return names.length > 0;
    this.#dropBatch();
    throw failed.reason;
  }

  /**
   * Looks up a listed name. The type from the listing saves reads, but is not used if the mount knows the name as another type,
   * or may have removed the directory since.
   */
  #lookUp({ name, listedAs, touches, changedAtUs, listedMs = 0 }: Listed): Promise<Node | undefined> {
    const directory = this.#directory;
    const type = directory.children?.get(name)?.type;
    const isRight =
      listedAs === "directory"
        ? type === "directory" || (type === undefined && touches === directory.touches)
        : type !== "directory";
    const isFresh = this.#tree.ports.clock.monotonicMs() - listedMs < FRESH_MS;
    return this.#tree.lookUp(directory, name, isRight ? { listedAs, ...(isFresh && { changedAtUs }) } : {});
  }

  async #fetchPage(after: string): Promise<void> {
    const tree = this.#tree;
    const directory = this.#directory;
    const { touches } = directory;
    // Lock a path that no file can have. That blocks only a rename of the directory, which would truncate the page.
    const { names, next } = await tree.locks.run(
      () => [directory.pathOf(`\0${this.#handle}`)],
      () => directory.view.list(directory, after, LIST_PAGE_MAX),
    );
    // A directory that was renamed elsewhere must not look empty.
    if (names.length === 0) await tree.locked(directory, () => tree.refresh(directory));
    if (directory.standing === "displaced") throw new MountError("ESTALE");
    if (this.#names.length >= REMEMBERED_MAX) {
      const forgotten = this.#names.splice(0, REMEMBERED_MAX / 2);
      for (const { name } of forgotten) this.#seen.delete(name);
      this.#first += forgotten.length;
    }
    const listedMs = tree.ports.clock.monotonicMs();
    for (const name of names) this.#remember({ ...name, touches, listedMs });
    this.#next = next;
  }

  #remember(listed: Listed): void {
    if (!this.#seen.has(listed.name)) this.#names.push(listed);
    else {
      // A file and a directory have this name. If the file turns out to be gone, the directory must be found.
      const at = this.#names.findLastIndex(({ name }) => name === listed.name);
      this.#names[at] = { name: listed.name };
    }
    this.#seen.add(listed.name);
  }

  #dropBatch(): void {
    for (const node of this.#batch) if (node !== undefined) this.#tree.release(node);
    this.#batch = [];
  }
}

export class Listings {
  readonly #tree: Tree;
  /**
   * The open listings. `idle` resolves when the last read ends, because a read that the kernel abandoned may still be running.
   */
  readonly #open = new Map<HandleId, { readonly listing: Listing; idle: Promise<unknown> }>();
  #lastHandle: HandleId = 0;

  constructor(tree: Tree) {
    this.#tree = tree;
  }

  open(directory: Node): HandleId {
    this.#lastHandle += 1;
    this.#open.set(this.#lastHandle, { listing: new Listing(this.#tree, directory, this.#lastHandle), idle: Promise.resolve() });
    return this.#lastHandle;
  }

  async read(handle: HandleId, offset: number, take: (entry: DirectoryEntry) => boolean): Promise<void> {
    const open = this.#open.get(handle);
    if (open === undefined) throw new MountError("EBADF");
    const read = open.idle.then(() => open.listing.read(offset, take));
    open.idle = read.catch(() => {});
    await read;
  }

  release(handle: HandleId): void {
    const open = this.#open.get(handle);
    this.#open.delete(handle);
    void open?.idle.then(() => open.listing.close());
  }
}
