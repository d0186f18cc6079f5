import { QdfsError } from "../../../src/core/base/errors.ts";
import type { Timers } from "../../../src/core/ports.ts";
import type { Origin } from "../../../src/verify/bench/result.ts";
import type { BenchTarget } from "../../../src/verify/bench/target.ts";
import type { Precondition } from "../../../src/verify/check/history.ts";

export const ORIGIN: Origin = {
  version: "1.2.3",
  command: "qdfs bench --of tests",
  machine: { cores: 2, cpu: "a processor", memoryBytes: 8 * 2 ** 30, os: "an OS" },
};

interface FakeVersion {
  readonly version: number;
  /** Undefined for a removal. */
  readonly bytes: Uint8Array | undefined;
}

/** A file system in a single map. `delayMs` and `fault` are called once per operation. */
export class FakeTarget implements BenchTarget {
  /** All versions of each file, oldest first. */
  readonly versions = new Map<string, FakeVersion[]>();
  readonly contents: Uint8Array[] = [];
  tombstoneGraceMs = Number.POSITIVE_INFINITY;
  inFlight = 0;
  inFlightMax = 0;
  delayMs: () => number = () => 1;
  fault: (kind: string) => QdfsError | undefined = () => undefined;
  readonly #timers: Timers;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** The files that exist now. */
  get files(): ReadonlyMap<string, { readonly version: number; readonly bytes: Uint8Array }> {
    const live = [...this.versions.keys()].flatMap((path) => {
      const { version, bytes } = this.#latest(path);
      return bytes === undefined ? [] : [[path, { version, bytes }] as const];
    });
    return new Map(live);
  }

  put(path: string, bytes: Uint8Array, precondition?: Precondition) {
    return this.#operate("put", () => {
      const { version, bytes: there } = this.#latest(path);
      if (precondition !== undefined && "absent" in precondition && there !== undefined) {
        throw new QdfsError("ALREADY_EXISTS", "it exists", { version });
      }
      if (precondition !== undefined && "version" in precondition && precondition.version !== version) {
        throw new QdfsError("VERSION_DIFFERS", "it has another version", { version });
      }
      this.contents.push(bytes);
      return this.#next(path, bytes);
    });
  }

  get(path: string) {
    return this.#operate("get", () => {
      const { version, bytes } = this.#latest(path);
      if (bytes === undefined) throw new QdfsError("NOT_FOUND", `no such file: ${path}`);
      return { version, bytes, node: "dn-3" };
    });
  }

  list(directory: string, node: string | null, each: (path: string, version: number) => void) {
    return this.#operate("ls", () => {
      const listed = [...this.files].filter(([path]) => path.startsWith(directory));
      for (const [path, { version }] of listed.slice(node === null ? 0 : 1)) each(path, version);
      return true;
    });
  }

  remove(path: string) {
    return this.#operate("rm", () => {
      if (this.#latest(path).bytes === undefined) throw new QdfsError("NOT_FOUND", `no such file: ${path}`);
      return this.#next(path, undefined);
    });
  }

  restore(path: string, version: number) {
    return this.#operate("restore", () => {
      const bytes = this.versions.get(path)?.find((kept) => kept.version === version)?.bytes;
      if (bytes === undefined) throw new QdfsError("NOT_FOUND", `${path} has no version ${version}`);
      return this.#next(path, bytes);
    });
  }

  async describe() {
    return {
      quorum: { n: 3, w: 2, r: 2, name: "majority" },
      nodes: ["dn-1", "dn-2", "dn-3"],
      tombstoneGraceMs: this.tombstoneGraceMs,
    };
  }

  #latest(path: string): FakeVersion {
    return this.versions.get(path)?.at(-1) ?? { version: 0, bytes: undefined };
  }

  #next(path: string, bytes: Uint8Array | undefined) {
    const version = this.#latest(path).version + 1;
    const versions = this.versions.get(path);
    if (versions === undefined) this.versions.set(path, [{ version, bytes }]);
    else versions.push({ version, bytes });
    return { version, node: `dn-${(version % 2) + 1}` };
  }

  async #operate<T>(kind: string, effect: () => T): Promise<T> {
    this.inFlight++;
    this.inFlightMax = Math.max(this.inFlightMax, this.inFlight);
    try {
      await new Promise<void>((resolve) => void this.#timers.after(this.delayMs(), resolve));
      const fault = this.fault(kind);
      if (fault !== undefined) throw fault;
      return effect();
    } finally {
      this.inFlight--;
    }
  }
}
