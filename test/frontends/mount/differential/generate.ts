/** Makes a random program for interpreter.c from a seed. It leaves out the calls that differences.ts lists. */

import { seededRandom } from "../../../../src/adapters/runtime/seeded-random.ts";
import { CHUNK_BYTES_DEFAULT, INLINE_BYTES_MAX } from "../../../../src/core/limits.ts";

export const NAMES = ["a", "b", "c"];
export const PROCESSES = [0, 1, 2, 3];
const SLOTS = [0, 1, 2, 3];
const STEPS = 60;

const FAMILY = { dup: 2, close: 4, fork: 3, exec: 2, exit: 2, timer: 1 };
const WRITES = { write: 8, pwrite: 6, setfl: 2, seek: 2, ftruncate: 2, fallocate: 1, fsync: 1 };
const READS = { read: 2, pread: 5, fstat: 2, evict: 2, cat: 2, stat: 1 };
const NAMING = { open: 7, rename: 3, unlink: 1, truncate: 1, fchmod: 1, list: 1 };
const MAPPING = { mmap: 7, store: 10, load: 7, msync: 1, munmap: 2 };
const LOCKING = { flock: 6, lock: 14 };

/** The kinds of programs, with the weight of each call. The seed's remainder chooses one. */
export const KINDS = {
  /** One open, which many processes share. */
  save: { ...FAMILY, ...WRITES, close: 1, fork: 5, cat: 1 },
  files: { ...FAMILY, ...WRITES, ...READS, ...NAMING },
  mappings: { ...FAMILY, ...WRITES, ...READS, ...MAPPING, open: 5 },
  locks: { ...FAMILY, ...LOCKING, open: 7, write: 3, pread: 2, rename: 1, unlink: 1 },
  everything: { ...FAMILY, ...WRITES, ...READS, ...NAMING, ...MAPPING, flock: 2, lock: 4 },
  /** Processes on both mounts compete for the locks of one file. */
  rivals: { ...LOCKING, open: 2, dup: 1, close: 1, exec: 1, timer: 1 },
  /** Processes on both mounts keep one file open, and take turns with a lock. */
  turns: { ...WRITES, read: 2, pread: 8, fstat: 3, timer: 1 },
};

export function generate(seed: number): string[] {
  const kinds = Object.keys(KINDS);
  return new Generator(seed, kinds[seed % kinds.length]).program();
}

/** It guesses which processes and slots are in use, so that most steps do something. A wrong guess only gives EBADF. */
class Generator {
  readonly #random;
  readonly #kind: string;
  /** Offsets gather around this boundary. */
  readonly #edge: number;
  readonly #names: readonly string[];
  readonly #processes = new Map([[0, { fds: new Set<number>(), mappings: new Set<number>() }]]);

  constructor(seed: number, kind: string) {
    this.#random = seededRandom(seed);
    this.#kind = kind;
    this.#edge = this.#pick([100, 4096, 4096, 8192, INLINE_BYTES_MAX, INLINE_BYTES_MAX, 300_000, CHUNK_BYTES_DEFAULT]);
    this.#names = NAMES.slice(0, kind === "save" ? 1 : this.#pick([1, 2, 2, 3]));
  }

  program(): string[] {
    const calls = Object.entries(KINDS[this.#kind]).flatMap(([call, weight]) => Array(weight).fill(call));
    return this.#kind === "rivals" || this.#kind === "turns" ? this.#onBothMounts(calls) : this.#onOneMount(calls);
  }

  #onOneMount(calls: readonly string[]): string[] {
    const steps: string[] = [];
    if (this.#random.unit() < 0.6) steps.push("0 open 0 a O_WRONLY|O_CREAT", `0 write 0 ${this.#offset()}`, "0 close 0");
    steps.push(`0 open 0 a O_RDWR|O_CREAT${this.#some({ O_TRUNC: 0.3, O_APPEND: 0.3, O_EXCL: steps.length ? 0 : 0.3 })}`);
    this.#processes.get(0).fds.add(0);
    while (steps.length < STEPS) {
      const process = this.#pick([...this.#processes.keys()]);
      const step = this.#step(process, this.#pick(calls));
      if (step !== undefined) steps.push(`${process} ${step}`);
    }
    return steps;
  }

  /** A process keeps to one mount, because the kernel takes the file on the other one for a different file. */
  #onBothMounts(calls: readonly string[]): string[] {
    const processes = [0, 1, 2];
    const open = (process: number, slot: number) =>
      `${process} open ${slot} ${process === 1 ? "@a" : "a"} O_RDWR${this.#some({ O_APPEND: 0.3 })}`;
    const steps = ["0 open 0 a O_WRONLY|O_CREAT", `0 write 0 ${this.#offset()}`, "0 close 0", "0 fork 1", "0 fork 2"];
    for (const process of processes) {
      this.#processes.set(process, { fds: new Set([0]), mappings: new Set() });
      steps.push(open(process, 0));
    }
    const [lock, unlock] = this.#pick([
      ["flock 0 LOCK_EX", "flock 0 LOCK_UN"],
      ["lock 0 F_SETLK F_WRLCK 0 0", "lock 0 F_SETLK F_UNLCK 0 0"],
      ["lock 0 F_OFD_SETLK F_WRLCK 0 0", "lock 0 F_OFD_SETLK F_UNLCK 0 0"],
    ]);
    let hasShrunk = false;
    while (steps.length < STEPS) {
      const process = this.#pick(processes);
      const some = Array.from({ length: 1 + this.#below(4) }, () => this.#pick(calls));
      const turn = some.map((call) => (call === "open" ? open(process, this.#pick(SLOTS)).slice(2) : this.#step(process, call)));
      // Linux learns that another mount has made the file shorter only when it asks (differences.ts).
      if (hasShrunk && this.#kind === "turns") turn.unshift("fstat 0");
      hasShrunk ||= some.includes("ftruncate");
      for (const step of this.#kind === "turns" ? [lock, ...turn, unlock] : turn) if (step) steps.push(`${process} ${step}`);
    }
    return steps;
  }

  #step(process: number, call: string): string | undefined {
    const { fds, mappings } = this.#processes.get(process);
    const [name, slot] = [this.#pick(this.#names), this.#pick(SLOTS)];
    switch (call) {
      case "fork":
        if (this.#processes.has(slot)) return undefined;
        this.#processes.set(slot, { fds: new Set(fds), mappings: new Set(mappings) });
        return `fork ${slot}`;
      case "exit":
        return this.#processes.size > 1 && this.#processes.delete(process) ? "exit" : undefined;
      case "exec":
        mappings.clear();
        return "exec";
      case "timer":
        return `timer ${this.#pick([0, 1000, 5000])} ${this.#pick(["SA_RESTART", 0])}`;
      case "open": {
        fds.add(slot);
        const access = this.#pick(["O_RDONLY", "O_WRONLY", "O_RDWR", "O_RDWR", "O_RDWR"]);
        const flags = { O_CREAT: 0.8, O_EXCL: 0.1, O_TRUNC: 0.2, O_APPEND: 0.3, O_SYNC: 0.05, O_DSYNC: 0.05, O_DIRECT: 0.1 };
        return `open ${slot} ${name} ${access}${this.#some({ ...flags, O_CLOEXEC: 0.3 })}`;
      }
      case "rename":
        return `rename ${name} ${this.#pick(NAMES)} 0${this.#some({ RENAME_NOREPLACE: 0.2 })}`;
      case "truncate":
        return `truncate ${name} ${this.#offset()}`;
      case "list":
        return "list .";
      case "unlink":
      case "cat":
      case "stat":
        return `${call} ${name}`;
      case "store":
      case "load":
      case "msync":
      case "munmap": {
        const mapping = this.#pick([...mappings]);
        if (mapping === undefined) return undefined;
        if (call === "munmap") mappings.delete(mapping);
        return call.startsWith("m") ? `${call} ${mapping}` : `${call} ${mapping} ${this.#offset()} ${this.#length()}`;
      }
      default:
        // A process without descriptors still makes some calls, or a program could never reach its length.
        return fds.size > 0 || slot === 0 ? this.#stepOnDescriptor(process, call, this.#pick([...fds]) ?? 0, slot) : undefined;
    }
  }

  #stepOnDescriptor(process: number, call: string, fd: number, slot: number): string {
    const { fds, mappings } = this.#processes.get(process);
    switch (call) {
      case "dup":
        fds.add(slot);
        return `dup ${fd} ${slot}`;
      case "close":
        fds.delete(fd);
        return `close ${fd}`;
      case "setfl":
        return `setfl ${fd} 0${this.#some({ O_APPEND: 0.5, O_DIRECT: 0.2 })}`;
      case "read":
      case "write":
        return `${call} ${fd} ${this.#length()}`;
      case "pwrite": {
        const flags = this.#some({ RWF_APPEND: 0.2, RWF_SYNC: 0.05, RWF_DSYNC: 0.05 });
        return `pwrite ${fd} ${this.#pick([-1, this.#offset(), this.#offset()])} ${this.#length()} 0${flags}`;
      }
      case "pread":
      case "fallocate":
        return `${call} ${fd} ${this.#offset()} ${this.#length()}`;
      case "seek":
        return `seek ${fd} ${this.#pick([`${this.#offset()} SEEK_SET`, "0 SEEK_CUR", "0 SEEK_END", "-10 SEEK_END"])}`;
      case "ftruncate":
        return `ftruncate ${fd} ${this.#offset()}`;
      case "fsync":
        return `${this.#pick(["fsync", "fdatasync"])} ${fd}`;
      case "fchmod":
        return `fchmod ${fd} ${this.#pick(["0600", "0640", "0755"])}`;
      case "mmap": {
        mappings.add(slot);
        // What a private mapping shows of later changes is unspecified once it is written, so it is only read.
        const how = this.#pick([
          ...Array(4).fill("PROT_READ|PROT_WRITE MAP_SHARED"),
          "PROT_READ MAP_SHARED",
          "PROT_READ MAP_PRIVATE",
        ]);
        return `mmap ${slot} ${fd} ${this.#pick([0, 0, this.#offset()])} ${this.#edge + 8192} ${how}`;
      }
      case "flock":
        return `flock ${fd} ${this.#pick(["LOCK_SH", "LOCK_EX", "LOCK_UN"])}`;
      case "lock": {
        const command = this.#pick(["F_SETLK", "F_SETLK", "F_OFD_SETLK", "F_OFD_SETLK", "F_GETLK", "F_OFD_GETLK"]);
        const type = this.#pick(["F_RDLCK", "F_WRLCK", ...(command.endsWith("SETLK") ? ["F_UNLCK"] : [])]);
        return `lock ${fd} ${command} ${type} ${this.#below(8)} ${this.#below(5)}`;
      }
      default:
        return `${call} ${fd}`;
    }
  }

  #offset(): number {
    const edge = this.#edge;
    return this.#pick([0, this.#below(100), this.#below(edge), edge, edge - 50 + this.#below(100), edge + this.#below(9000)]);
  }

  #length(): number {
    const large = this.#below(Math.min(this.#edge, 300_000));
    return this.#pick([this.#below(3), 1 + this.#below(100), 1 + this.#below(100), 4096, this.#below(10_000), large]);
  }

  /** Each flag with its probability. */
  #some(flags: Record<string, number>): string {
    return Object.entries(flags)
      .map(([flag, probability]) => (this.#random.unit() < probability ? `|${flag}` : ""))
      .join("");
  }

  #below(limit: number): number {
    return Math.floor(this.#random.unit() * limit);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)];
  }
}
