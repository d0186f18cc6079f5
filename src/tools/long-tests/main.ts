/** `npm run test:release`, `test:search` and `test:all`. The first argument says which. See docs/internals/testing.md. */
import { randomInt } from "node:crypto";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { HOUR_MS } from "../../core/base/units.ts";
import { BINARY, ROOT } from "../repository.ts";
import { TEST_ENGINE_ENV } from "../test-runner.ts";
import { Checkout, shortHash } from "./checkout.ts";
import { filesOf, GROUPS, isSearched, PARTS, PERMITTED_SKIPS, TEST_FILES } from "./plan.ts";
import { Results } from "./results.ts";
import { pendingFiles, report, runPending, type Suite } from "./suite.ts";
import { expectedMs, GATE_TIMINGS, readTimings, updateTimings } from "./timings.ts";

type Kind = "release" | "search";

/** With CI=true, a test installs what it lacks. QDFS_BIN saves each file the check whether the build is current. */
const LONG_ENV = { CI: "true", QDFS_BIN: BINARY, QDFS_LONG: "1", QDFS_CATCH_UP_COST: "50000,500", SHOW: "1" };
/** These variables change what is tested, so a run with any of them has a record of its own. */
const SETTING = /^(QDFS_.*|MIRROR_SEED|SEED)$/;
const OPTIONS = { status: { type: "boolean" }, jobs: { type: "string" }, "update-timings": { type: "boolean" } } as const;
const USAGE = `usage: npm run test:release|test:search|test:all -- [--status] [--jobs N] [--update-timings] [PART|PATH]...
parts: ${Object.keys({ ...PARTS, ...GROUPS }).join(", ")}`;

const print = (line: string): void => void process.stdout.write(`${line}\n`);

function refuse(problem: string): never {
  process.stderr.write(`${problem}\n${USAGE}\n`);
  process.exit(2);
}

function parseCommandLine() {
  try {
    return parseArgs({ options: OPTIONS, allowPositionals: true });
  } catch (error) {
    return refuse(String(error));
  }
}

/** This is the only place that draws a seed for tests. */
function searchEnv(): Record<string, string> {
  return { QDFS_SEARCH: "1", QDFS_SEED: process.env.QDFS_SEED ?? String(randomInt(2, 1_000_000)) };
}

const { values, positionals } = parseCommandLine();
const [command, ...names] = positionals;
const jobs = values.jobs === undefined ? undefined : Number(values.jobs);
if (jobs !== undefined && !(Number.isInteger(jobs) && jobs > 0)) refuse("--jobs must be a positive whole number");
for (const name of names) if (filesOf(name).length === 0) refuse(`${name} is neither a part nor a path with tests`);
const chosen = names.length === 0 ? TEST_FILES : [...new Set(names.flatMap(filesOf))];
if (values["update-timings"] && command !== "release") refuse("only test:release has --update-timings");
const checkout = new Checkout(ROOT);
const timingsPath = join(ROOT, GATE_TIMINGS);
const timings = readTimings(timingsPath);

function suiteOf(kind: Kind): Suite & { readonly title: string } {
  const env = { ...process.env, ...(kind === "search" ? searchEnv() : { QDFS_SEARCH: undefined, QDFS_SEED: undefined }) };
  const settings = Object.entries(env)
    .filter(([name, value]) => SETTING.test(name) && value !== undefined)
    .sort();
  const record = settings.length === 0 ? checkout.name : `${checkout.name}-with-${shortHash(JSON.stringify(settings))}`;
  // The values of other variables may be secrets.
  const shown = settings.map(([name, value]) => (name === "QDFS_SEED" ? `${name}=${value}` : name));
  return {
    title: `test:${kind}${shown.length === 0 ? "" : ` with ${shown.join(", ")}`}`,
    root: ROOT,
    files: kind === "search" ? chosen.filter(isSearched) : chosen,
    env: { ...env, ...LONG_ENV, ...TEST_ENGINE_ENV },
    // In a search, a single file plants all bugs.
    limitMs: kind === "search" ? 4 * HOUR_MS : HOUR_MS,
    permittedSkips: PERMITTED_SKIPS,
    results: new Results(join(ROOT, "build/tests", kind, record)),
    checkout,
    jobs,
    expectedMs: (file) => expectedMs(timings, file),
    print,
  };
}

const kinds = (["release", "search"] as const).filter((kind) => command === kind || command === "all");
const suites = kinds.map(suiteOf).filter(({ files }) => files.length > 0);
if (suites.length === 0) refuse(`test:${command} runs none of these files`);
for (const suite of suites) {
  if (values.status || pendingFiles(suite).length === 0) continue;
  print(`${suite.title} records its results in ${suite.results.directory}`);
  const build = [process.execPath, "src/tools/build.ts"];
  if (process.env.QDFS_BIN === undefined && !Bun.spawnSync(build, { cwd: ROOT, stderr: "inherit" }).success) process.exit(1);
  await runPending(suite);
}
for (const suite of suites) {
  print(`\n${suite.title}`);
  if (!report(suite)) process.exitCode = 1;
  if (values["update-timings"]) updateTimings(timingsPath, TEST_FILES, suite.results.byFile());
}
