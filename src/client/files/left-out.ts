/** Reads and changes the mark by which a head says that a move from MinIO has left the object out (buckets/left-out.ts). */
import type { Path } from "../../core/base/ids.ts";
import { type MutatePorts, mutate } from "./mutate.ts";
import { preconditionOf } from "./preconditions.ts";
import { type ReadPorts, readStrong } from "./read.ts";

/** The mark of an object of which no version has been fetched. */
export const NOTHING_FETCHED = "all";

export class LeftOutMarks {
  readonly #ports: MutatePorts & ReadPorts;

  constructor(ports: MutatePorts & ReadPorts) {
    this.#ports = ports;
  }

  /** Returns undefined if the file has no mark. */
  async read(path: Path): Promise<string | undefined> {
    const { head } = await readStrong(this.#ports, { path, version: 0, want: "head", budgetMs: this.#ports.holder.budgetMs });
    return head?.leftOut || undefined;
  }

  /** Needs the feature `leftOutObjects`. @throws QdfsError ALREADY_EXISTS */
  async add(path: Path): Promise<void> {
    await this.#set(path, NOTHING_FETCHED);
  }

  /** Returns false if the file had no mark. */
  async strike(path: Path): Promise<boolean> {
    if ((await this.read(path)) === undefined) return false;
    await this.#set(path, "");
    return true;
  }

  async #set(path: Path, next: string): Promise<void> {
    const [change, precondition] = [{ leftOut: { expected: "", next } }, preconditionOf({ ifAbsent: next !== "" })];
    await mutate(this.#ports, { path, change, precondition, ack: 0, budgetMs: this.#ports.holder.budgetMs });
  }
}
