/** `qdfs mount --background`: starts the mount as another process, and waits until that serves or has failed. */
import { spawn } from "node:child_process";
import { closeSync, fstatSync, mkdirSync, openSync, readSync } from "node:fs";
import { dirname } from "node:path";
import { createInterface } from "node:readline";
import { Exit, QdfsError } from "../../core/base/errors.ts";
import { parseFailureLine } from "../../core/base/failure.ts";
import { parseJson } from "../../core/base/json.ts";
import { asLocalFailure } from "../../host/local/local-failure.ts";
import { programArguments } from "../../host/supervisor/own-program.ts";
import type { Output } from "../output/output.ts";
import { asFlags } from "../parsing/arguments.ts";
import { defaultLogFile, LOG_ENV } from "./log-file.ts";
import { prepareMountPoint, requireOutside } from "./mount-point.ts";
import { formatReady, type MountReady, type MountSettings } from "./settings.ts";

/** The fields of the command that the child gets as flags. */
const PASSED_ON = [
  ...["readOnly", "at", "partial", "allowOther", "uid", "gid", "noVersions", "localLocks", "noExec", "suid", "timeout", "wait"],
  ...["cache", "cacheSize", "spool", "spoolSize", "logFormat", "verbose"],
] as const;
const SAID_BYTES_MAX = 64 * 1024;

type MountFlags = Readonly<Record<(typeof PASSED_ON)[number], string | boolean | undefined>> & {
  readonly directory: string;
  readonly logFile: string | undefined;
  addressesToPassOn(): Promise<readonly string[]>;
};

export async function startInBackground(output: Output, settings: MountSettings, flags: MountFlags): Promise<Exit> {
  const point = await prepareMountPoint(output, settings);
  const log = requireOutside(point, flags.logFile ?? defaultLogFile(), "--log-file");
  const addresses = await flags.addressesToPassOn();
  // Pass the token in the environment, because other users of the machine can see arguments.
  const env = { ...process.env, QDFS_SUPERNODE: addresses.join(), QDFS_SUPERNODE_FILE: undefined, [LOG_ENV]: log };
  const passedOn = asFlags({ ...Object.fromEntries(PASSED_ON.map((field) => [field, flags[field]])), fsname: settings.source });
  const descriptor = openLog(log);
  const loggedBytes = fstatSync(descriptor).size;
  const args = [...programArguments(), "mount", "--json", ...passedOn, "--", flags.directory, point];
  const child = spawn(process.execPath, args, { env, stdio: ["ignore", "pipe", descriptor] });
  const abandon = () => child.kill("SIGTERM");
  process.once("exit", abandon);
  const outcome = await new Promise<{ line: string } | { end: string }>((resolve) => {
    if (child.stdout) createInterface({ input: child.stdout }).once("line", (line) => resolve({ line }));
    child.on("error", (error) => resolve({ end: error.message }));
    child.on("close", (code, signal) => resolve({ end: signal ?? `exit code ${code}` }));
  });
  process.off("exit", abandon);
  const said = linesSince(descriptor, loggedBytes);
  closeSync(descriptor);
  for (const line of said) {
    const warning = warningIn(line);
    if (warning !== undefined) output.warning(warning.message, warning);
    else if ("line" in outcome) output.notice(line);
  }
  if ("end" in outcome) throw failureIn(said) ?? new QdfsError("BUG", `the mount has ended (${outcome.end}); see ${log}`);
  const ready: MountReady = { ...JSON.parse(outcome.line), log };
  output.row(ready, formatReady(settings, ready));
  return Exit.DONE;
}

function openLog(file: string): number {
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    return openSync(file, "a+", 0o600);
  } catch (error) {
    const { message, details } = asLocalFailure(error, file);
    throw new QdfsError("LOCAL_FILE", message, { ...details, hint: "choose another place with --log-file" });
  }
}

function linesSince(descriptor: number, offset: number): readonly string[] {
  const { size } = fstatSync(descriptor);
  const start = size < offset ? 0 : offset; // the child has emptied a large log
  const bytes = Buffer.alloc(Math.min(size - start, SAID_BYTES_MAX));
  if (bytes.length > 0) readSync(descriptor, bytes, 0, bytes.length, size - bytes.length);
  return bytes.toString().split("\n").filter(Boolean);
}

/** The child runs with --json, so its warnings are lines of JSON. */
function warningIn(line: string): { readonly message: string } | undefined {
  return (parseJson(line) as { warning?: { message: string } } | null | undefined)?.warning;
}

/** Extracts the child's own error, with its hint, from its log lines. */
function failureIn(lines: readonly string[]): QdfsError | undefined {
  const line = lines.findLast((one) => parseFailureLine(one) !== undefined);
  if (line === undefined) return undefined;
  const { code, message, details } = JSON.parse(line).error;
  return new QdfsError(code, message, details);
}
