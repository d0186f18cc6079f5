/** A separate file system in memory, which can be filled without harm. Mounting it needs Linux and root. */
import { mkdirSync, rmSync, statfsSync } from "node:fs";
import { assert } from "../../../core/base/errors.ts";

const LEFT_FREE_BYTES = 1024 * 1024;
const FILL_TRIES = 50;

export interface SmallDisk extends Disposable {
  readonly path: string;
  /** Leaves almost no space free. */
  fill(): void;
  empty(): void;
}

/** Mounts the disk at `path`, which is created if missing. `refused` says why it cannot be mounted. */
export function mountSmallDisk(path: string, sizeBytes: number): SmallDisk | { readonly refused: string } {
  if (Bun.which("mount") === null) return { refused: "mount is not installed" };
  mkdirSync(path, { recursive: true });
  const mounted = Bun.spawnSync(["mount", "-t", "tmpfs", "-o", `size=${sizeBytes}`, "qdfs-small-disk", path]);
  if (mounted.exitCode !== 0) {
    rmSync(path, { recursive: true });
    return { refused: mounted.stderr.toString().trim() };
  }
  const unmount = () => {
    if (Bun.spawnSync(["umount", "-l", path]).exitCode === 0) rmSync(path, { recursive: true });
  };
  // Unmount on exit even if the disk is never disposed of, so that no mount is left behind.
  process.once("exit", unmount);
  return {
    path,
    // Filling means shrinking the file system, because filler files would take memory.
    fill() {
      // This fails if somebody writes between the count and the resize. Then try again.
      for (let tries = 1; ; tries += 1) {
        const { blocks, bfree, bsize } = statfsSync(path);
        const refused = resize(path, (blocks - bfree) * bsize + LEFT_FREE_BYTES);
        if (refused === undefined) return;
        assert(tries < FILL_TRIES, `the disk can be shrunk: ${refused}`);
      }
    },
    empty() {
      const refused = resize(path, sizeBytes);
      assert(refused === undefined, `the disk can be enlarged: ${refused}`);
    },
    [Symbol.dispose]() {
      process.off("exit", unmount);
      unmount();
    },
  };
}

/** Resizes the tmpfs. Returns an error message, or undefined on success. */
function resize(path: string, sizeBytes: number): string | undefined {
  const { exitCode, stderr } = Bun.spawnSync(["mount", "-o", `remount,size=${sizeBytes}`, path]);
  return exitCode === 0 ? undefined : stderr.toString().trim();
}
