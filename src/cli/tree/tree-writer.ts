/** A copy between trees makes all its changes through a writer. In a dry run, the writer does nothing. */
import type { Progress } from "../output/progress.ts";
import { ifFound } from "../places/existence.ts";
import { withProgress } from "./large-file.ts";
import type { Sides, TreeItem, TreeSide } from "./side.ts";

export interface TreeWriter extends Pick<TreeSide, "remove" | "finish"> {
  copyDirectory(item: TreeItem): Promise<unknown>;
  /** Resolves with what the cluster said; undefined if the source no longer has the file. */
  copyFile(item: TreeItem): Promise<object | undefined>;
  /** Gives `existing` the mode and times of `item`. */
  touch(item: TreeItem, existing: TreeItem): Promise<unknown>;
}

export function writerOf({ source, target }: Sides, progress: Progress): TreeWriter {
  return {
    copyDirectory: (item) => source.read(item, (read) => target.write(item, read)),
    copyFile: (item) =>
      ifFound(
        source.read(item, async (read) => {
          const [content, large] = [progress.through(read.content), withProgress(read.large, progress)];
          return (await target.write(item, { ...read, content, large })) ?? read.row ?? {};
        }),
      ),
    touch: (item, existing) => ifFound(source.read(item, async ({ facts }) => facts && (await target.touch(existing, facts)))),
    remove: (item) => target.remove(item),
    finish: (failed) => target.finish(failed),
  };
}

export const DRY_RUN: TreeWriter = {
  copyDirectory: async () => {},
  copyFile: async () => ({}),
  touch: async () => {},
  remove: async () => true,
  finish: async () => {},
};
