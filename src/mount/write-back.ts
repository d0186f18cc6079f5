/** Stores what was appended to files that stay open, such as logs. No program waits for that, so a failure is only retried. */
import { codeOf, messageOf } from "../base/errors.ts";
import type { Cancel } from "../ports.ts";
import { commit } from "./commit.ts";
import { MountError } from "./errors.ts";
import type { Node } from "./node.ts";
import type { OpenFile } from "./open-file.ts";
import type { Tree } from "./tree.ts";

/** Appended bytes must reach the cluster within 30 s. This leaves time for a slow commit, or for a retry. */
export const WRITE_BACK_MS = 15_000;
const RETRIES_PER_PERIOD = 3;

export class WriteBacks {
  readonly #tree: Tree;
  readonly #delayMs: number;
  /** The files whose write-back is scheduled or in progress. */
  readonly #timers = new Map<OpenFile, Cancel>();
  /** The log has one line for each series of failures. */
  readonly #failing = new WeakSet<OpenFile>();

  constructor(tree: Tree) {
    this.#tree = tree;
    this.#delayMs = tree.ports.options.writeBackMs ?? WRITE_BACK_MS;
  }

  schedule(node: Node, file: OpenFile, delayMs = this.#delayMs): void {
    if (this.#timers.has(file) || !this.#isDue(node, file)) return;
    this.#timers.set(
      file,
      this.#tree.ports.runtime.timers.after(delayMs, () => void this.#run(node, file)),
    );
  }

  cancel(file: OpenFile): void {
    this.#timers.get(file)?.();
    this.#timers.delete(file);
  }

  #isDue(node: Node, file: OpenFile): boolean {
    return node.file === file && file.hasAppends && node.standing !== "unlinked" && !this.#tree.isStopped;
  }

  async #run(node: Node, file: OpenFile): Promise<void> {
    const { log } = this.#tree.ports.runtime;
    let isStored = false;
    try {
      isStored = await this.#store(node, file);
      if (isStored && this.#failing.delete(file)) log.info("appended data is stored again", { path: node.path });
    } catch (error) {
      if (codeOf(error) === undefined && !(error instanceof MountError)) throw error;
      const why = error instanceof MountError ? error.message || error.errno : messageOf(error);
      if (!this.#failing.has(file) && file.failure === undefined)
        log.warn("appended data is not stored yet; the mount keeps trying", { path: node.path, why });
      this.#failing.add(file);
    }
    this.#timers.delete(file);
    this.schedule(node, file, isStored ? this.#delayMs : this.#delayMs / RETRIES_PER_PERIOD);
  }

  /** False: a write-back would push a closed version out of the history, so the data waits. */
  async #store(node: Node, file: OpenFile): Promise<boolean> {
    const tree = this.#tree;
    const { client } = tree.ports;
    if (!this.#isDue(node, file)) return true;
    if (!(await tree.replacing.isPossible())) return false;
    // Writers wait for a commit. So if the cluster is away, this read waits in its place, without the lock.
    await client.head(node.path);
    return await tree.locked(node, async () => {
      if (!this.#isDue(node, file)) return true;
      const { stored } = node;
      const losesBytes = file.edit.kind !== "appended" && stored !== undefined && stored.sizeBytes > 0;
      if (losesBytes && client.map.policy.keepVersions === 0 && !file.mayReplace(stored)) return false;
      await commit(tree, node, "write-back");
      return true;
    });
  }
}
