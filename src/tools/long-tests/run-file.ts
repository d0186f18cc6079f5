/** Runs one test file in a process group of its own. */
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { processTimers } from "../../host/supervisor/time-limit.ts";
import type { PermittedSkip } from "./plan.ts";
import type { FileResult } from "./results.ts";

export interface FileOptions {
  readonly root: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The time after which a file is taken to hang. A single test may take half of it. */
  readonly limitMs: number;
  readonly permittedSkips: readonly PermittedSkip[];
}

/**
 * Runs its arguments, and ends the process group when standard input closes. This works even if the runner gets SIGKILL.
 * The pause lets the tests' own cleanup processes unmount their disks, and lets Docker stop its containers.
 */
const WATCHED = `exec 3<&0 </dev/null
  ( (trap '' TERM; read -r _ <&3; kill -KILL $$; kill -TERM 0; sleep 15; kill -KILL 0) 2>/dev/null & )
  exec "$@" 3<&-`;

interface TestCase {
  readonly "@name": string;
  readonly failure?: unknown;
  readonly skipped?: unknown;
}

interface JunitReport {
  readonly testsuites?: { readonly testsuite?: { readonly testcase?: TestCase | readonly TestCase[] } };
}

function takeReport(path: string): readonly TestCase[] {
  if (!existsSync(path)) return [];
  const text = readFileSync(path, "utf8");
  rmSync(path);
  return text.includes("</testsuites>")
    ? [(Bun.XML.parse(text) as JunitReport).testsuites?.testsuite?.testcase ?? []].flat()
    : [];
}

/** Resolves with what went wrong, if anything did. */
async function execute(args: readonly string[], log: string, { root, env, limitMs }: FileOptions): Promise<string | undefined> {
  mkdirSync(dirname(log), { recursive: true });
  const output = openSync(log, "w");
  const command = ["sh", "-c", WATCHED, "sh", process.execPath, "test", `--timeout=${Math.ceil(limitMs / 2)}`, ...args];
  const child = Bun.spawn(command, { cwd: root, env, stdio: ["pipe", output, output], detached: true });
  closeSync(output);
  const { stdin } = child;
  const exitCode = await withTimeout(processTimers, limitMs, child.exited);
  await stdin.end();
  await child.exited;
  if (typeof exitCode !== "number") return `the file was killed after ${limitMs / 1_000} s`;
  return exitCode === 0 ? undefined : `bun test ended with ${child.signalCode ?? `exit code ${exitCode}`}`;
}

/** The output goes to the file `log` as it is printed. */
export async function runFile(file: string, log: string, options: FileOptions): Promise<FileResult> {
  const beganMs = performance.now();
  const report = `${log}.${crypto.randomUUID()}.xml`;
  const flags = ["--reporter=junit", "--reporter-junit-suites=flat", `--reporter-outfile=${report}`];
  const problem = await execute([...flags, `./${file}`], log, options);
  const tests = takeReport(report);
  const namesWith = (mark: keyof TestCase): string[] => tests.filter((test) => mark in test).map((test) => test["@name"]);
  const [failures, skipped] = [namesWith("failure"), namesWith("skipped")];
  const passed = tests.length - failures.length - skipped.length;
  if (failures.length === 0 && (problem !== undefined || tests.length === 0)) failures.push(problem ?? "no test was reported");

  const permittedSkips: string[] = [];
  for (const name of skipped) {
    const permit = options.permittedSkips.find((skip) => skip.file === file && name.includes(skip.name));
    if (permit === undefined) failures.push(`skipped: ${name}`);
    else permittedSkips.push(`${name} (needs ${permit.needs})`);
  }
  return { file, durationMs: Math.round(performance.now() - beganMs), passed, failures, permittedSkips };
}
