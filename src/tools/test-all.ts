/**
 * `npm run test:all`: runs all tests, even those too long or too random for `npm test`. It takes two hours at most. The tests
 * run in parts, one after another, and each part has its share of that time. `-- NAME…` runs only these parts.
 *
 * The last line counts what passed, what failed and what could not run here. The exit code is 0 only if everything ran and
 * passed.
 */
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { assert } from "../core/base/errors.ts";
import { BINARY, ROOT } from "./repository.ts";
import { TEST_ENGINE_ENV, TIMINGS } from "./test-runner.ts";

const MINUTE_MS = 60_000;
const ALL_MINUTES_MAX = 118;
/** A part may delay later ones until it has taken this many times its share. So a hang leaves time for them. */
const OVERRUN_MAX = 2;

interface Part {
  readonly name: string;
  /** The part's share of the time, on two otherwise idle CPUs. */
  readonly minutes: number;
  /** Directories and files in test/. */
  readonly tests: readonly string[];
}

const PARTS: readonly Part[] = [
  // The parts that a change is most likely to break come first.
  { name: "simulator", minutes: 16, tests: ["verify"] },
  { name: "clusters", minutes: 38, tests: ["e2e"] },
  { name: "s3", minutes: 18, tests: ["frontends/s3", "frontends/s3-protocol"] },
  { name: "mount", minutes: 4, tests: ["frontends/mount"] },
  // This part's duration varies most, from five to nine minutes.
  { name: "power", minutes: 9, tests: ["power"] },
  // This part compiles qdfs five times, downloads a Debian system, and waits for Kubernetes.
  { name: "install", minutes: 16, tests: ["install"] },
  { name: "fuzz", minutes: 5, tests: ["fuzz"] },
];
const FILES = [...new Bun.Glob("**/*.test.ts").scanSync(join(ROOT, "test"))];
/** Whatever is in no other part, so that no test can be forgotten. */
const OTHERS: Part = {
  name: "others",
  minutes: 12,
  tests: FILES.filter((file) => !PARTS.some(({ tests }) => tests.some((folder) => file.startsWith(`${folder}/`)))),
};
/** The files that run an earlier release, which gate a new one. Other parts contain them, so this one runs only by name. */
const UPGRADES: Part = {
  name: "upgrades",
  minutes: 20,
  tests: FILES.filter((file) => readFileSync(join(ROOT, "test", file), "utf8").includes("/old-release.ts")),
};
/** The matrix of S3 client libraries, which also gates a release. The part `s3` contains it. */
const SDKS: Part = { name: "sdks", minutes: 15, tests: ["frontends/s3/sdks"] };

interface Counts {
  pass: number;
  fail: number;
  skip: number;
}

/** Counts the results in the output of `bun test`. */
class Tally {
  /** Counts from the summary lines of `bun test`, which take precedence. */
  readonly #closing: Counts = { pass: 0, fail: 0, skip: 0 };
  /** Counts from the lines of single tests, used if the run ended before its summary. */
  readonly #seen: Counts = { pass: 0, fail: 0, skip: 0 };
  #isClosed = false;

  take(line: string): void {
    const words = Bun.stripANSI(line);
    const [, own] = /^\((pass|fail|skip)\) /.exec(words) ?? [];
    if (own === "pass" || own === "fail" || own === "skip") this.#seen[own] += 1;
    const [, count, what] = /^ *(\d+) (pass|fail|skip)$/.exec(words) ?? [];
    if (what === "pass" || what === "fail" || what === "skip") this.#closing[what] = Number(count);
    this.#isClosed ||= /^Ran \d+ tests? across/.test(words);
  }

  get counts(): Readonly<Counts> {
    return this.#isClosed ? this.#closing : this.#seen;
  }
}

interface Outcome extends Readonly<Counts> {
  /** How long the part took, in words. */
  readonly took: string;
}

/** Runs a part to its end, or until the limit. */
async function run({ name, minutes, tests }: Part, limitMs: number): Promise<Outcome> {
  const flags = [`--timeout=${Math.ceil(limitMs)}`, `--timings=${TIMINGS}`, `--parallel=${2 * availableParallelism()}`];
  const command = [process.execPath, "test", ...flags, ...tests.map((path) => `test/${path}`)];
  // With CI=true, tests that lack a prerequisite fail instead of being skipped. QDFS_BIN saves each file the check
  // whether the build is current.
  const long = { CI: "true", QDFS_BIN: BINARY, QDFS_LONG: "1", QDFS_CATCH_UP_COST: "50000,500", SHOW: "1" };
  const env = { ...process.env, ...long, ...TEST_ENGINE_ENV };
  // Use a separate process group, so that all its processes can be ended together.
  const child = Bun.spawn(command, { cwd: ROOT, env, stdin: "ignore", stdout: "inherit", stderr: "pipe", detached: true });
  const endAll = (): void => {
    try {
      process.kill(-child.pid, "SIGKILL");
    } catch {
      // The processes have already ended.
    }
  };
  process.on("exit", endAll);
  const beganMs = performance.now();
  let isLate = false;
  const timer = setTimeout(() => {
    isLate = true;
    endAll();
  }, limitMs);

  const tally = new Tally();
  const decoder = new TextDecoder();
  let rest = "";
  for await (const bytes of child.stderr) {
    process.stderr.write(bytes);
    const lines = (rest + decoder.decode(bytes, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) tally.take(line);
  }
  tally.take(rest);
  await child.exited;
  clearTimeout(timer);
  process.off("exit", endAll);

  const { pass, fail, skip } = tally.counts;
  // Something other than a test failed: there was an uncaught error, or the run ended before all tests had finished.
  const others = fail === 0 && child.exitCode !== 0 ? 1 : 0;
  const tookMinutes = ((performance.now() - beganMs) / MINUTE_MS).toFixed(1);
  const end = isLate ? "; it was ended, and some tests had not run" : "";
  return { pass, fail: fail + others, skip, took: `${name}: ${tookMinutes} of ${minutes} minutes${end}` };
}

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => process.exit(1));

const all = [...PARTS, OTHERS];
const minutesOf = (parts: readonly Part[]): number => parts.reduce((sum, { minutes }) => sum + minutes, 0);
assert(minutesOf(all) <= ALL_MINUTES_MAX, "the shares of the parts fit into the whole");
const names = process.argv.slice(2);
const known = [...all, UPGRADES, SDKS];
const unknown = names.filter((name) => !known.some((part) => part.name === name));
if (unknown.length > 0) {
  process.stderr.write(`no part ${unknown.join(", ")}; there are ${known.map(({ name }) => name).join(", ")}\n`);
  process.exit(2);
}
const chosen = names.length === 0 ? all : known.filter(({ name }) => names.includes(name));
const outcomes: Outcome[] = [];
for (const [index, part] of chosen.entries()) {
  const leftMinutes = ALL_MINUTES_MAX - performance.now() / MINUTE_MS;
  const spareMinutes = leftMinutes - minutesOf(chosen.slice(index + 1));
  const limitMinutes = Math.min(leftMinutes, Math.max(spareMinutes, OVERRUN_MAX * part.minutes));
  outcomes.push(await run(part, Math.max(1, limitMinutes * MINUTE_MS)));
}
const total = (what: keyof Counts): number => outcomes.reduce((sum, outcome) => sum + outcome[what], 0);
const counted = `${total("pass")} passed, ${total("fail")} failed, ${total("skip")} could not run`;
process.stdout.write(`${[...outcomes.map(({ took }) => took), counted].join("\n")}\n`);
process.exitCode = total("fail") + total("skip") > 0 ? 1 : 0;
