/** Runs `qdfs backup` as a child process, so that a hung target or a crash cannot harm the server. */

import { Exit } from "../../core/base/errors.ts";
import { Child } from "../supervisor/child.ts";
import { inheritedEnv, programArguments } from "../supervisor/own-program.ts";
import { runningExecutable } from "../supervisor/running-executable.ts";
import { STALL_MS, STALLED } from "./stall.ts";

/** After SIGTERM, the child has this long to release its lock in the target. */
const STOP_GRACE_MS = 5_000;

export interface BackupProcess {
  readonly flags: readonly string[];
  /** The cluster's address, or its administrator's token. */
  readonly address: string;
  readonly signal: AbortSignal;
  /** The command that starts qdfs. The default is this program. */
  readonly program?: readonly string[];
  /** The child is stopped when it has made no progress for this long. */
  readonly stallMs?: number;
  say(line: string): void;
}

/** Returns why the backup has failed, or undefined if it has succeeded. */
export async function runBackupProcess(options: BackupProcess): Promise<string | undefined> {
  const { flags, address, signal, say, program = [runningExecutable(), ...programArguments()], stallMs = STALL_MS } = options;
  if (signal.aborted) return "the server is stopping";
  let failure: string | undefined;
  const child = new Child([...program, "backup", ...flags], {
    // The token is not an argument, because other users of the machine can see those.
    env: { ...inheritedEnv(), QDFS_SUPERNODE: address, QDFS_SUPERNODE_FILE: "", QDFS_BACKUP_HEARTBEAT: "1" },
    stdout: (line) => (line === "" ? watchdog.refresh() : say(line)),
    stderr: (line) => {
      failure = /^qdfs: [A-Z_]+: (.*)/.exec(line)?.[1] ?? failure;
      say(line.replace(/^qdfs: /, ""));
    },
  });
  // A process that waits for a hung disk survives even SIGKILL, so the server does not wait for its end.
  const abandoned = Promise.withResolvers<string>();
  const stop = (): void => {
    child.kill("SIGTERM");
    setTimeout(() => abandoned.resolve("SIGKILL"), STOP_GRACE_MS).unref();
  };
  let hasStalled = false;
  const watchdog = setTimeout(() => {
    hasStalled = true;
    stop();
  }, stallMs);
  signal.addEventListener("abort", stop);
  const cause = await Promise.race([child.exited, abandoned.promise]);
  clearTimeout(watchdog);
  signal.removeEventListener("abort", stop);
  child.kill("SIGKILL");
  // A generation that is not one moment counts, and another run of a busy store would end in the same way.
  if (child.exitCode === Exit.DONE || child.exitCode === Exit.NOT_ONE_MOMENT) return undefined;
  return hasStalled ? STALLED : (failure ?? `the backup process ended with ${cause}`);
}
