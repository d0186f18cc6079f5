/** Files that show what really works: a small one for each set of replicas, and two that are stored in chunks. */

import type { Client } from "../../client/client.ts";
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { configurationOf, partitionOf, replicasOf } from "../../core/cluster/map/map.ts";
import { MIB } from "../../core/limits.ts";

/** How many names are tried to find one for each set of replicas. */
const NAMES_MAX = 64;
const SMALL_BYTES = 16;
const TIMEOUT_MS = 6_000;

export class Probes {
  readonly #client: Client;
  readonly #sizes: ReadonlyMap<Path, number>;
  readonly large: readonly Path[];

  constructor(client: Client, directory: Path) {
    this.large = [`${directory}/large-1`, `${directory}/large-2`];
    const { map } = client;
    const names = Array.from({ length: NAMES_MAX }, (_, index) => `${directory}/small-${index}`);
    const replicas = (path: Path): string => `${replicasOf(configurationOf(map, partitionOf(map, path))).toSorted()}`;
    const small = new Map(names.map((path) => [replicas(path), path])).values();
    const largeBytes = Math.min(2 * map.policy.chunkSizeBytes, 2 * MIB);
    this.#client = client;
    this.#sizes = new Map([
      ...small.map((path) => [path, SMALL_BYTES] as const),
      ...this.large.map((path) => [path, largeBytes] as const),
    ]);
  }

  /** Reads all files. Resolves with the first failure, or with undefined if there is none. */
  read(): Promise<string | undefined> {
    return this.#each((path) => this.#client.read(path, { timeoutMs: TIMEOUT_MS }));
  }

  /** Writes all files. Resolves as `read` does. */
  write(): Promise<string | undefined> {
    return this.#each((path, sizeBytes) => this.#client.put(path, new Uint8Array(sizeBytes).fill(1), { timeoutMs: TIMEOUT_MS }));
  }

  async #each(operation: (path: Path, sizeBytes: number) => Promise<unknown>): Promise<string | undefined> {
    const attempt = async ([path, sizeBytes]: readonly [Path, number]): Promise<string | undefined> => {
      try {
        await operation(path, sizeBytes);
        return undefined;
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        return `${path}: ${messageOf(error)}`;
      }
    };
    return (await Promise.all([...this.#sizes].map(attempt))).find((failure) => failure !== undefined);
  }
}
