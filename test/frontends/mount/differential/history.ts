/**
 * Derives from a program's run on the local disk what it may leave in the cluster, by the rules of docs/guides/mount.md and
 * docs/reference/mount.md. It follows only names and descriptors. All contents come from the local disk.
 */
import { CHUNK_BYTES_DEFAULT, KIB } from "../../../../src/core/limits.ts";
import { NAMES } from "./generate.ts";

/** A step on the local disk. A content is a length and a hash, as in `5:89ab…`, or ENOENT. */
export interface Outcome {
  readonly result: string;
  readonly contents: Readonly<Record<string, string>>;
}

interface File {
  /** The open through which it was last changed. Undefined: its next change begins a new version. */
  saver?: Open;
  /** It was made with O_EXCL, so its name may count as temporary. */
  isExclusive: boolean;
  /** A program has changed it through a mapping. The kernel decides when those pages arrive. */
  isMapped: boolean;
  /** The chunks that have been stored again because of a change. */
  readonly changedChunks: Set<number>;
}

/** An open file description. */
interface Open {
  readonly file: File;
  readonly isSync: boolean;
  readonly isReadOnly?: boolean;
  readonly isOnSecondMount?: boolean;
}

interface Mapping {
  readonly open: Open;
  readonly isShared: boolean;
}

interface Process {
  readonly fds: Map<string, { open: Open; closesOnExec: boolean }>;
  readonly mappings: Map<string, Mapping>;
}

/** What a small change may cost beside its own bytes. */
const CHANGE_BYTES_MAX = 256 * KIB;

export class History {
  /** By name: the contents that it has had. Each of its versions must be one of them, unless it is in `mapped`. */
  readonly seen = byName();
  /** By name: the contents that were synced, or closed by everybody. They must be kept. */
  readonly kept = byName();
  readonly mapped = new Set<string>();
  /** The names that were removed or renamed. Only they may be in the trash. */
  readonly removed = new Set<string>();
  /** Of all names together, without deletions. */
  versionsMax = 0;
  chunkBytesMax = 0;
  readonly #files = new Map<string, File>();
  readonly #processes = new Map<string, Process>([["0", { fds: new Map(), mappings: new Map() }]]);
  #contents: Outcome["contents"] = {};

  constructor(program: readonly string[], outcomes: readonly Outcome[]) {
    for (const [index, { result, contents }] of outcomes.entries()) {
      const [process, call, ...args] = program[index].split(" ");
      this.#contents = contents;
      if (/^\d/.test(result)) this.#follow(process, call, args, Number.parseInt(result, 10));
      const inUse = [...this.#processes.values()].flatMap(({ fds, mappings }) => [
        ...fds.values().map(({ open }) => open.file),
        ...mappings.values().map(({ open }) => open.file),
      ]);
      for (const name of NAMES.filter((one) => this.#files.has(one))) {
        const file = this.#files.get(name);
        this.seen[name].add(contents[name]);
        if (file.isMapped) this.mapped.add(name);
        else if (!inUse.includes(file)) this.#keep(file);
      }
    }
  }

  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it has one branch for each system call
  #follow(id: string, call: string, args: string[], result: number): void {
    const { fds, mappings } = this.#processes.get(id);
    const open = fds.get(args[0])?.open;
    if (call === "fork") this.#processes.set(args[0], { fds: new Map(fds), mappings: new Map(mappings) });
    else if (call === "exit") this.#processes.delete(id);
    else if (call === "exec") {
      for (const [slot, { closesOnExec }] of fds) if (closesOnExec) fds.delete(slot);
      mappings.clear();
    } else if (call === "open") fds.set(args[0], { open: this.#open(args[1], args[2]), closesOnExec: /CLOEXEC/.test(args[2]) });
    else if (call === "dup") fds.set(args[1], { open, closesOnExec: false });
    else if (call === "close") fds.delete(args[0]);
    else if (call === "mmap") mappings.set(args[0], { ...fds.get(args[1]), isShared: args.includes("MAP_SHARED") });
    else if (call === "msync") this.#syncMapping(mappings.get(args[0]));
    else if (call === "munmap") mappings.delete(args[0]);
    else if (call === "fsync" || call === "fdatasync") this.#sync(open);
    else if (call === "ftruncate" || call === "fallocate") this.#change(open, 0);
    else if (call === "truncate") this.#change({ file: this.#files.get(args[0]), isSync: false }, 0);
    else if (call === "unlink") this.#remove(args[0]);
    else if (call === "rename" && args[0] !== args[1]) this.#rename(args[0], args[1]);
    else if (call === "store" && result > 0) {
      const { file } = mappings.get(args[0]).open;
      file.isMapped = true;
      // The kernel writes the pages through any descriptor, and at any time.
      this.#change({ file, isSync: false }, result);
    } else if ((call === "write" || call === "pwrite") && result > 0) {
      this.#change(open, result);
      if (open.isSync || /SYNC/.test(args[3] ?? "")) this.#sync(open);
    }
  }

  #open(path: string, flags: string): Open {
    const name = path.replace("@", "");
    const isNew = !this.#files.has(name);
    if (isNew) this.#files.set(name, { isExclusive: /EXCL/.test(flags), isMapped: false, changedChunks: new Set() });
    const open = {
      file: this.#files.get(name),
      isSync: /SYNC/.test(flags),
      isReadOnly: /RDONLY/.test(flags),
      isOnSecondMount: path !== name,
    };
    if (isNew || /TRUNC/.test(flags)) this.#change(open, 0);
    return open;
  }

  #change(open: Open, writtenBytes: number): void {
    const { file } = open;
    // A version that has the changes of two opens belongs to neither save, so it is one more.
    if (file.saver !== open) this.versionsMax += file.saver === undefined ? 1 : 2;
    file.saver = open;
    this.chunkBytesMax += writtenBytes + CHANGE_BYTES_MAX;
    const sizeBytes = Number.parseInt(this.#contents[this.#nameOf(file)], 10) || 0;
    for (let chunk = 0; chunk * CHUNK_BYTES_DEFAULT < sizeBytes; chunk++) {
      if (!file.changedChunks.has(chunk) && sizeBytes > CHANGE_BYTES_MAX) this.chunkBytesMax += CHUNK_BYTES_DEFAULT;
      if (sizeBytes > CHANGE_BYTES_MAX) file.changedChunks.add(chunk);
    }
  }

  #sync({ file, isOnSecondMount }: Open): void {
    // It does not end a save of the other mount (differences.ts).
    if (file.saver !== undefined && Boolean(file.saver.isOnSecondMount) !== isOnSecondMount) return;
    file.saver = undefined;
    if (!file.isMapped) this.#keep(file);
  }

  /** Linux turns `msync` into an `fsync` only for a shared mapping of a file that is open for writing. */
  #syncMapping({ open, isShared }: Mapping): void {
    if (isShared && !open.isReadOnly) this.#sync(open);
  }

  #keep(file: File): void {
    const name = this.#nameOf(file);
    if (name !== undefined) this.kept[name].add(this.#contents[name]);
    file.saver = undefined;
  }

  #rename(from: string, to: string): void {
    const file = this.#files.get(from);
    if (file.isExclusive) this.kept[from].clear();
    this.#remove(from);
    this.#files.set(to, file);
    this.versionsMax += 1;
    file.saver = undefined;
  }

  #remove(name: string): void {
    this.#files.delete(name);
    this.removed.add(name);
  }

  #nameOf(file: File): string | undefined {
    return NAMES.find((name) => this.#files.get(name) === file);
  }
}

function byName(): Record<string, Set<string>> {
  return Object.fromEntries(NAMES.map((name) => [name, new Set()]));
}
