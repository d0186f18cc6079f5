/** The life of a server process: it prints the ready line, serves until a signal comes, and drains. */

import { rmdirSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { Exit, messageOf } from "../../core/base/errors.ts";
import { DRAIN_MS } from "../../core/limits.ts";
import { PARENT_ENV, type ReadyLine } from "../../host/supervisor/child-protocol.ts";
import { processTimers } from "../../host/supervisor/time-limit.ts";
import { GENERATED_SECRETS, OWN_TOKEN } from "../../host/supervisor/up-directory.ts";
import type { Output } from "../output/output.ts";
import { takeSignals } from "../process/signals.ts";

/** The ready line of an S3 gateway, which has no data directory. */
export interface GatewayReady extends S3Access {
  readonly event: "ready";
  readonly role: "s3";
  readonly pid: number;
}

/** The ready line of `qdfs console`. */
export interface ConsoleReady {
  readonly event: "ready";
  readonly role: "console";
  /** The one-time sign-in link of the web console. If the output is a log, the link is in `secretsFile` instead. */
  readonly link?: string;
  readonly secretsFile?: string;
  readonly pid: number;
}

/** What S3 clients need. */
export interface S3Access {
  readonly endpoint: string;
  /** Empty in a secure cluster, where each client has its own key (`qdfs key create`). */
  readonly accessKey: string;
  readonly secretKey: string;
  readonly region: string;
}

/** How long a child may drain after its parent has ended. */
export const ORPHAN_DRAIN_MS = 800;

/** What a child does when its parent has ended; undefined: this process is not a child. */
let onOrphaned: (() => void) | undefined;

/** Makes a child exit when its parent ends. Until it serves, it exits at once, because there is nothing to drain. */
export function endWithParent(dataDir?: string): void {
  if (process.env[PARENT_ENV] === undefined) return;
  onOrphaned = () => {
    if (process.env[PARENT_ENV] === "temporary" && dataDir !== undefined) removeData(dataDir);
    process.exit(Exit.INTERRUPTED);
  };
  const end = () => onOrphaned?.();
  process.stdin.on("end", end).on("close", end).on("error", end).resume();
}

/**
 * Prints the ready line, waits for SIGTERM, SIGINT or the parent's end, and drains. The process ends at once after a second
 * signal, or if draining takes longer than DRAIN_MS.
 */
export async function serveUntilStopped(
  output: Output,
  ready: ReadyLine | GatewayReady | ConsoleReady,
  words: string,
  drain: () => Promise<void>,
): Promise<Exit> {
  const stopped = stopRequest();
  output.row(ready, words);
  await output.flush();
  const { orphan, why } = await stopped;
  const name = "id" in ready ? `qdfs ${ready.role} ${ready.id}` : `qdfs ${ready.role}`;
  output.notice(`${name}: ${why}, stopping`);
  const drained = drain().catch((error: unknown) => output.notice(`${name}: error while stopping: ${messageOf(error)}`));
  await withTimeout(processTimers, orphan ? ORPHAN_DRAIN_MS : DRAIN_MS, drained);
  if (orphan && process.env[PARENT_ENV] === "temporary" && "dataDir" in ready) removeData(ready.dataDir);
  return Exit.DONE;
}

interface StopRequest {
  readonly orphan: boolean;
  readonly why: string;
}

function stopRequest(): Promise<StopRequest> {
  return new Promise((resolve) => {
    let signals = 0;
    takeSignals((signal) => {
      signals += 1;
      // A service manager may stop parent and child. The child then gets two signals for one stop, so it goes on draining.
      if (signals > 1 && process.env[PARENT_ENV] === undefined) process.exit(Exit.INTERRUPTED);
      resolve({ orphan: false, why: signal });
    });
    if (onOrphaned !== undefined) onOrphaned = () => resolve({ orphan: true, why: "the parent process has ended" });
  });
}

/** Removes the data of one child of `up --temp`. The last child also removes the parent directory. Errors are ignored. */
function removeData(dataDir: string): void {
  try {
    rmSync(dataDir, { recursive: true, force: true });
    for (const name of [GENERATED_SECRETS, OWN_TOKEN]) rmSync(join(dirname(dataDir), name), { force: true });
    rmdirSync(dirname(dataDir));
  } catch {
    // The parent directory still holds data of another child, or other files.
  }
}
