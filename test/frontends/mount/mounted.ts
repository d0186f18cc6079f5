/** Mounts of a cluster in memory, each below a model of the kernel. Chunks have 4,096 bytes, and up to 1,024 are inline. */
import { expect, test } from "bun:test";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { openChunkCache } from "../../../src/adapters/storage/cache/chunk-cache.ts";
import { MemorySpool } from "../../../src/adapters/storage/memory/memory-spool.ts";
import type { Client } from "../../../src/client/client.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { MIB } from "../../../src/core/limits.ts";
import type { Runtime } from "../../../src/core/ports.ts";
import { mount } from "../../../src/frontends/mount/mount.ts";
import type { FileSystem, MountOptions } from "../../../src/frontends/mount/types.ts";
import { ModelKernel, rethrowBug } from "../../../src/verify/sim/kernel/kernel.ts";
import { Program } from "../../../src/verify/sim/kernel/program.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";
import { LONG } from "../../support/long.ts";

export const CHUNK = 4096;
export const TIMEOUT_MS = 2_000;
export const OWNER = { uid: 1000, gid: 100 };

export interface Machine {
  readonly name: string;
  readonly client: Client;
}

/** A program on a mount, with what is below it. */
export type MountedProgram = Program &
  Machine & {
    readonly files: FileSystem;
    readonly kernel: ModelKernel;
    readonly spool: MemorySpool;
    /** Another program on the same mount. */
    another(): Program;
  };

type Options = Partial<MountOptions> & { readonly spoolBytes?: number; readonly hidesPids?: boolean };

/** What a test works with: two mounts of a directory of its own, and a client. */
export interface Scene {
  readonly a: MountedProgram;
  readonly b: MountedProgram;
  readonly client: Client;
  readonly root: string;
  readonly cluster: MemoryCluster;
  /** One more mount on the machine of `a`. */
  mount(options?: Options): Promise<MountedProgram>;
  wait(ms: number): Promise<void>;
  /** The content of a file in the cluster. */
  text(name: string, version?: number): Promise<string>;
  /** The names in the cluster, from the root on, markers included. */
  names(): Promise<string[]>;
  /** The test's lines in the log. */
  log(): string;
}

/** A cluster that tests share, unless they crash parts of it. It starts with the first test. */
export class Stage {
  readonly #keepVersions: number;
  readonly #seed: number;
  #started: Promise<{ cluster: MemoryCluster; client: Client; a: Machine; b: Machine }> | undefined;
  #scenes = 0;

  constructor({ keepVersions = 3, seed = 1 } = {}) {
    this.#keepVersions = keepVersions;
    this.#seed = seed;
  }

  async #start() {
    const shape = { n: 3, w: 2, r: 2, keepVersions: this.#keepVersions, partitions: LONG ? 64 : 4 };
    const cluster = new MemoryCluster(shape, this.#seed);
    const machine = async (name: string): Promise<Machine> => {
      const cache = openChunkCache(undefined, { memoryBytes: MIB, diskBytes: 0 }, cluster.runtime.log);
      const client = await cluster.client(name, TIMEOUT_MS, cache);
      return { name, client };
    };
    return { cluster, a: await machine("a"), b: await machine("b"), client: await cluster.client() };
  }

  /** The body of a test. Time passes whenever `play` waits. */
  scene(play: (scene: Scene) => Promise<void>): () => Promise<void> {
    return async () => {
      this.#started ??= this.#start();
      const { cluster, client, a, b } = await this.#started;
      await warmUpChecksums(8);
      const { runtime } = cluster;
      this.#scenes += 1;
      const root = `/scene-${this.#scenes}`;
      const logged = runtime.lines.length;
      const run = async (): Promise<void> => {
        await client.makeDirectory(root);
        const mounts = [await mountOn(cluster, a, { root }), await mountOn(cluster, b, { root })];
        await play({
          a: mounts[0],
          b: mounts[1],
          client,
          root,
          cluster,
          mount: (options) => mountOn(cluster, a, { root, ...options }),
          wait: (ms) => sleep(runtime.timers, ms),
          text: async (name, version) => Buffer.from((await client.read(`${root}/${name}`, { version })).bytes).toString(),
          names: async () =>
            (await client.names(`${root}/`)).entries.map(({ name }) => name.slice(root.length + 1)).filter(Boolean),
          log: () => runtime.lines.slice(logged).join("\n"),
        });
        for (const { kernel } of mounts) await kernel.idle();
      };
      await runtime.until(run(), 60_000);
      expect(cluster.fatal).toEqual([]);
    };
  }
}

const shared = new Stage();

/** A test on the cluster that most share. */
export function it(name: string, play: (scene: Scene) => Promise<void>): void {
  test(name, shared.scene(play));
}

let lastPid = 0;

export async function mountOn(
  { runtime }: { readonly runtime: Runtime },
  machine: Machine,
  { spoolBytes = MIB, hidesPids = false, ...options }: Options,
): Promise<MountedProgram> {
  const { name, client } = machine;
  const kernel = new ModelKernel(runtime.clock, { pageBytes: 512, hidesPids });
  const spool = new MemorySpool(spoolBytes);
  const defaults = { root: "/", isReadOnly: false, hasVersions: true, owner: OWNER, by: name, host: name, timeoutMs: TIMEOUT_MS };
  const files = await mount({ client, runtime, spool, kernel }, { ...defaults, ...options });
  await kernel.attach(files);
  const another = (): Program => {
    lastPid += 1;
    return new Program(kernel, { pid: lastPid, uid: 7, gid: 8 });
  };
  return Object.assign(another(), { ...machine, files, kernel, spool, another });
}

/** "ok", or the errno with which a call fails. */
export function errnoOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "ok",
    (error) => rethrowBug(error).errno,
  );
}

/** Text that differs everywhere. */
export function textOf(sizeBytes: number, seed = 1): string {
  return seededRandom(seed).hex(sizeBytes);
}

/** Runs `first` before the next call of a client's method. */
export function before(client: Client, method: keyof Client, first: (...inputs) => Promise<unknown>): void {
  client[method] = async (...inputs) => {
    delete client[method];
    await first(...inputs);
    return await client[method](...inputs);
  };
}
