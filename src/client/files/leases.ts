/** Reads and changes the leases in a file's head (P50). Mounts use this for `flock` and `fcntl`. */
import type { Path } from "../../core/base/ids.ts";
import type { Head, SetLease } from "../../core/wire/generated/messages.ts";
import { type MutatePorts, mutate } from "./mutate.ts";
import { type ReadPorts, readStrong } from "./read.ts";

export class Leases {
  readonly #ports: MutatePorts & ReadPorts;

  constructor(ports: MutatePorts & ReadPorts) {
    this.#ports = ports;
  }

  /** The newest head. Undefined: the file was never written, or was erased. */
  async read(path: Path, budgetMs: number): Promise<Head | undefined> {
    return (await readStrong(this.#ports, { path, version: 0, want: "head", budgetMs })).head;
  }

  /** @throws QdfsError with `details.lease` if the change was refused: "gone", "blocked" or "full"; and as other changes */
  async set(path: Path, lease: SetLease, budgetMs: number): Promise<void> {
    await mutate(this.#ports, { path, change: { lease }, ack: 0, budgetMs });
  }
}
