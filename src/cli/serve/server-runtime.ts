/**
 * The runtime of a server process. No other user of the machine can read what it stores.
 *
 * `qdfs chaos` shifts the wall clock of its children with lines `wall-shift-ms N` on their standard input, as a bad NTP server
 * does.
 */

import { createInterface } from "node:readline";
import type { LogLevel } from "../../core/base/log-line.ts";
import type { Runtime } from "../../core/ports.ts";
import { PARENT_ENV } from "../../host/supervisor/child-protocol.ts";
import { parseLogFormat } from "../flags/log-format-flag.ts";
import { withRest } from "../process/process-rest.ts";
import { withTracer } from "../process/tracing.ts";

/** The umask of a server, which makes new files and directories accessible only to its user. */
const PRIVATE = 0o077;
const SHIFT = /^wall-shift-ms (-?\d{1,15})$/;

/** The flags of a server that say what it logs on stderr, and how. */
export interface LogFlags {
  readonly quiet: boolean;
  readonly verbose: boolean;
  readonly logFormat?: string | undefined;
}

function levelOf({ quiet, verbose }: LogFlags): LogLevel {
  if (quiet) return "quiet";
  if (process.env.QDFS_DEBUG === "1") return "debug";
  return verbose ? "info" : "warn";
}

export interface RuntimeFlags extends LogFlags {
  readonly noRest?: boolean | undefined;
}

/** @throws QdfsError BAD_USAGE */
export async function serverRuntime(
  flags: RuntimeFlags,
  role: "supernode" | "datanode" | "s3" | "mount" | "console",
): Promise<Runtime> {
  const format = parseLogFormat(flags.logFormat);
  process.umask(PRIVATE);
  const [{ realRuntime }, { withShiftedWall }] = await Promise.all([
    import("../../adapters/runtime/runtime.ts"),
    import("../../adapters/runtime/shifted-wall.ts"),
  ]);
  const awake = await withTracer(realRuntime(levelOf(flags), format), `qdfs-${role}`);
  // A mirror works without any request that would wake its process.
  const hasMirror = "mirror" in flags && flags.mirror !== undefined;
  const mayRest = role !== "mount" && role !== "console" && !flags.noRest && !hasMirror;
  const runtime = mayRest ? withRest(awake, role === "s3") : awake;
  if (process.env[PARENT_ENV] !== "chaos") return runtime;
  const shiftMs = shiftHeard(createInterface({ input: process.stdin }));
  return withShiftedWall(runtime, shiftMs);
}

/** Listens for `wall-shift-ms N` lines, and returns a function that gives the latest clock shift. */
export function shiftHeard(lines: { on(event: "line", heard: (line: string) => void): unknown }): () => number {
  let shiftMs = 0;
  lines.on("line", (line) => {
    const match = SHIFT.exec(line);
    if (match !== null) shiftMs = Number(match[1]);
  });
  return () => shiftMs;
}
