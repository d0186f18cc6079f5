/**
 * Lines that wait in a directory until they can be delivered. Each file is written once and removed whole, so several processes
 * may add files while one reads them. Files with other names are left alone.
 */

import { mkdir, open, readdir, readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Random } from "../../../../core/ports.ts";

export interface SpooledLines {
  /** Each ends with a line feed. */
  readonly lines: readonly string[];
  /** How many lines the file should have, but has not. */
  readonly missing: number;
  remove(): Promise<void>;
}

export interface LineSpool {
  /** How many lines all files have. */
  count(): Promise<number>;
  /** Resolves when the lines are on the disk. */
  add(lines: readonly string[]): Promise<void>;
  oldest(): Promise<SpooledLines | undefined>;
}

/** The name of the queue, the time, a random part, and the number of lines. */
const FILE_NAME = /^qdfs\.([\w-]+)\.\d{13,}\.[\da-f]+\.(\d+)\.ndjson$/;

/** `name` keeps the queues apart that share a directory. All methods throw the errors of the file system. */
export function lineSpool(directory: string, name: string, nowMs: () => number, random: Random): LineSpool {
  const files = async (): Promise<{ readonly path: string; readonly count: number }[]> => {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    return (await readdir(directory)).sort().flatMap((file) => {
      const [, owner, count] = FILE_NAME.exec(file) ?? [];
      return owner === name ? { path: join(directory, file), count: Number(count) } : [];
    });
  };
  /** Those that the latest listing has shown, so that a long queue is not listed again for each file. */
  let listed: Awaited<ReturnType<typeof files>> = [];
  return {
    count: async () => (await files()).reduce((sum, { count }) => sum + count, 0),
    async add(lines) {
      const time = Math.floor(nowMs()).toString().padStart(13, "0");
      const path = join(directory, `qdfs.${name}.${time}.${random.hex(12)}.${lines.length}.ndjson`);
      try {
        await using file = await open(`${path}.new`, "wx", 0o600);
        await file.writeFile(lines.join(""));
        await file.sync();
        await rename(`${path}.new`, path);
      } finally {
        await rm(`${path}.new`, { force: true });
      }
      await using parent = await open(directory);
      await parent.sync();
    },
    async oldest() {
      if (listed.length === 0) listed = await files();
      const file = listed.shift();
      if (file === undefined) return undefined;
      const lines = (await readFile(file.path, "utf8"))
        .split("\n")
        .slice(0, -1)
        .map((line) => `${line}\n`);
      return { lines, missing: Math.max(0, file.count - lines.length), remove: () => rm(file.path, { force: true }) };
    },
  };
}
