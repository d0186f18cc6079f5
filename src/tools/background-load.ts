/** Runs `qdfs bench` in the background while a tool changes its cluster. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Child } from "../supervisor/child.ts";
import { endWithThisProcess } from "./children.ts";
import type { LocalCluster } from "./local-cluster.ts";
import type { LoadResult } from "./timeline.ts";

export interface BackgroundLoad {
  /** When measuring began, by `performance.now()`. */
  readonly beganMs: number;
  /** Stops the load. Resolves with the result so far. */
  end(): Promise<LoadResult>;
}

/** The first line of progress covers this period. */
const FIRST_LINE_MS = 1000;

/**
 * Runs `qdfs bench` with these flags until it is stopped. Resolves when its files are written and measuring has begun.
 * @throws Error if it ends by itself
 */
export async function startLoad(cluster: LocalCluster, flags: readonly string[]): Promise<BackgroundLoad> {
  const [out, err] = [join(cluster.dir, "load.out"), join(cluster.dir, "load.err")];
  const said = () => readFileSync(err, "utf8");
  for (const file of [out, err]) writeFileSync(file, "");
  const command = [cluster.binary, "bench", ...flags, "--duration", "1h", "--json", "--verbose"];
  const child = new Child(command, { env: cluster.env, stdout: out, stderr: err });
  endWithThisProcess(child);
  const progress = await child.until(() => /^\s*\d+ ?s/m.exec(said())?.[0]);
  if (progress === undefined) throw new Error(`the load ended: ${said().slice(-600)}`);
  return {
    beganMs: performance.now() - FIRST_LINE_MS,
    end: async () => {
      await child.stop("SIGINT"); // makes it print the result so far
      const line = readFileSync(out, "utf8").split("\n").find(Boolean);
      if (line === undefined) throw new Error(`the load has no result: ${said().slice(-600)}`);
      return JSON.parse(line);
    },
  };
}
