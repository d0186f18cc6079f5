/**
 * A file loses its set-user-id and set-group-id bits when it gets another owner, or when a user other than root changes its
 * content. The kernel says in which requests that is due.
 */
import type { FileSystem, HandleId, Kernel, NodeId, Stat } from "../types.ts";

const [SET_UID, SET_GID, GROUP_EXECUTES] = [0o4000, 0o2000, 0o010];

/** Without the right to execute, the set-group-id bit gives no privilege, and stays. */
export function withoutSetId(mode: number): number {
  return mode & ~(mode & GROUP_EXECUTES ? SET_UID | SET_GID : SET_UID);
}

export class SetIdBits {
  readonly #files: FileSystem;
  readonly #kernel: Kernel;
  /** Handles of files known to have no setuid or setgid bit, so that only the first write checks the mode. */
  readonly #plain = new Set<HandleId>();

  constructor(files: FileSystem, kernel: Kernel) {
    this.#files = files;
    this.#kernel = kernel;
  }

  /** Call with every Stat that is sent to the kernel. A setuid or setgid file invalidates the cache of checked handles. */
  note({ type, mode }: Stat): void {
    if (type === "file" && mode !== withoutSetId(mode)) this.#plain.clear();
  }

  async clear(node: NodeId, handle: HandleId): Promise<void> {
    if (this.#plain.has(handle)) return;
    const { mode } = await this.#files.stat(node);
    if (mode !== withoutSetId(mode)) {
      await this.#files.setAttributes(node, { mode: withoutSetId(mode) }, handle);
      await this.#kernel.invalidate(node, false);
    }
    this.#plain.add(handle);
  }

  release(handle: HandleId): void {
    this.#plain.delete(handle);
  }
}
