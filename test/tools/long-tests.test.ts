import { expect, test } from "bun:test";
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Checkout } from "../../src/tools/long-tests/checkout.ts";
import { filesOf, isSearched, PARTS, PERMITTED_SKIPS, TEST_FILES } from "../../src/tools/long-tests/plan.ts";
import { nextLimit } from "../../src/tools/long-tests/pool.ts";
import { Results } from "../../src/tools/long-tests/results.ts";
import { pendingFiles, report, runPending, type Suite } from "../../src/tools/long-tests/suite.ts";
import { expectedMs, readTimings, updateTimings } from "../../src/tools/long-tests/timings.ts";
import { ROOT } from "../../src/tools/repository.ts";
import { run } from "../../src/tools/run-command.ts";
import { LONG } from "../support/long.ts";
import { until } from "../support/patience.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const PASSES = 'test("passes", () => {});';
/** Starts a process that does not end, and writes its ID to out.pid. */
const STARTS_CHILD = 'Bun.spawnSync(["sh", "-c", "sleep 9999 >&- 2>&- & echo $! > out.new; mv out.new out.pid"]);';
const HANGS = `${STARTS_CHILD} Bun.sleepSync(9_999_000);`;

/** A repository with these test files. Git ignores the names that begin with "out". */
function suiteOf(sources: Record<string, string>, options: Partial<Suite> = {}) {
  const root = newDir();
  for (const [name, source] of Object.entries(sources)) writeFileSync(join(root, `${name}.test.ts`), source);
  writeFileSync(join(root, ".gitignore"), "out*");
  run(["sh", "-ec", "git init; git add .; git -c user.name=a -c user.email=a@example.com commit --no-gpg-sign -m a"], root);
  const lines: string[] = [];
  return {
    root,
    lines,
    files: Object.keys(sources).map((name) => `${name}.test.ts`),
    env: { PATH: process.env.PATH },
    limitMs: 3_600_000,
    permittedSkips: [],
    checkout: new Checkout(root),
    results: new Results(join(root, "out/now")),
    jobs: 1,
    expectedMs: () => 0,
    print: (line: string) => void lines.push(line),
    ...options,
  };
}

async function childHasEnded(root: string): Promise<void> {
  const pid = readFileSync(join(root, "out.pid"), "utf8").trim();
  // In a container without an init process, an orphan stays a zombie.
  await until(() => Bun.spawnSync(["sh", "-c", `! kill -0 ${pid} || grep zombie /proc/${pid}/status`]).success);
}

test("a file fails by a test, an error, an early exit, or a skip that is not permitted for it", async () => {
  const skips = `${PASSES} describe.skip("a & b", () => test("c", () => {}));`;
  const sources = {
    fails: `${PASSES} test("wrong", () => { console.log("the cause"); expect(1).toBe(2); });`,
    throws: `${PASSES} throw new Error();`,
    exits: 'test("exits", () => process.exit(0));',
    empty: "",
    skips,
    permitted: skips,
  };
  const suite = suiteOf(sources, { jobs: 2, permittedSkips: [{ file: "permitted.test.ts", name: "a & b", needs: "luck" }] });
  await runPending(suite);
  expect(suite.files.filter((file) => report({ ...suite, files: [file] }))).toEqual(["permitted.test.ts"]);
  expect(suite.lines).toContain("FAILED fails.test.ts: wrong");
  expect(suite.lines).toContain("  | the cause");
  expect(suite.lines).toContain("FAILED skips.test.ts: skipped: a & b > c");
  expect(suite.lines).toContain("skipped permitted.test.ts: a & b > c (needs luck)");
});

test("a killed run leaves no process, and the next run continues it without repeating a failed file", async () => {
  const isFirstRun = '!(await Bun.file("out.pid").exists())';
  const suite = suiteOf({
    flaky: `test("flaky", async () => expect(${isFirstRun}).toBe(false));`,
    slow: `if (${isFirstRun}) { ${HANGS} } ${PASSES}`,
  });
  const program = `import { runPending } from "./suite.ts"; import { Results } from "./results.ts";
    const suite = ${JSON.stringify(suite)}, results = new Results(suite.results.directory);
    await runPending({ ...suite, results, checkout: { hasChanged() {} }, expectedMs: () => 0, print() {} });`;
  await using runner = Bun.spawn([process.execPath, "-e", program], { cwd: join(ROOT, "src/tools/long-tests") });
  await until(() => existsSync(join(suite.root, "out.pid")));
  expect(report(suite)).toBe(false);
  expect(suite.lines).toContain("FAILED flaky.test.ts: flaky");
  expect(suite.lines).toContain("started, but not finished: slow.test.ts");
  runner.kill("SIGKILL");
  await childHasEnded(suite.root);

  appendFileSync(join(suite.results.directory, "results.jsonl"), '\n{"file":"slo');
  await runPending(suite);
  expect(report(suite)).toBe(false);
  expect(suite.lines.at(-1)).toBe("1 passed, 1 failed, 0 skipped as permitted");
});

test("a file that hangs is killed and fails", async () => {
  const suite = suiteOf({ hangs: HANGS }, { limitMs: 500 });
  await runPending(suite);
  expect(suite.lines).toContain("FAILED hangs.test.ts: the file was killed after 0.5 s");
  // On a busy machine, the file may not have come as far as its child.
  if (existsSync(join(suite.root, "out.pid"))) await childHasEnded(suite.root);
});

test("a file that passes leaves no process", async () => {
  const suite = suiteOf({ leaks: STARTS_CHILD + PASSES });
  await runPending(suite);
  expect(report(suite)).toBe(true);
  await childHasEnded(suite.root);
});

test.if(LONG)("a process that ignores SIGTERM gets time to clean up, and is then killed", async () => {
  const script = "trap '' TERM; (sleep 3; touch out.clean; exec sleep 9999) >&- 2>&- & echo $! > out.pid";
  const suite = suiteOf({ cleans: `Bun.spawnSync(["sh", "-c", "${script}"]); ${PASSES}` });
  await runPending(suite);
  await childHasEnded(suite.root);
  expect(existsSync(join(suite.root, "out.clean"))).toBe(true);
});

test("each edit and each new file gives the checkout another name than its commit", () => {
  const { root, checkout } = suiteOf({ a: PASSES });
  const nameAfter = (file: string, text: string) => {
    writeFileSync(join(root, file), text);
    return new Checkout(root).name;
  };
  const names = [nameAfter("new", "1"), nameAfter("new", "2"), nameAfter("a.test.ts", "1"), nameAfter("a.test.ts", "2")];
  expect(new Set([checkout.name, ...names]).size).toBe(5);
  rmSync(join(root, "new"));
  expect([nameAfter("a.test.ts", PASSES), nameAfter("out.log", "")]).toEqual([checkout.name, checkout.name]);
});

test("nothing is recorded after the sources have changed", async () => {
  const suite = suiteOf({ a: PASSES, edits: `await Bun.write("a.test.ts", ""); ${PASSES}`, c: PASSES });
  await runPending(suite);
  expect([...suite.results.byFile().keys()]).toEqual(["a.test.ts"]);
  expect(report(suite)).toBe(false);
});

test("the files that failed on an earlier commit start first, and then the slowest", () => {
  const suite = suiteOf({}, { files: ["quick", "new", "slow", "failed"], expectedMs: () => 5 });
  const earlier = new Results(join(suite.root, "out/earlier"));
  for (const [file, durationMs] of Object.entries({ quick: 2, slow: 9, failed: 1 }))
    earlier.add({ file, durationMs, passed: 1, failures: file === "failed" ? ["a"] : [], permittedSkips: [] });
  expect(pendingFiles(suite)).toEqual(["failed", "slow", "new", "quick"]);
});

test("updated timings keep the times of files that failed or did not run, and a new file counts as the slowest", () => {
  const path = join(newDir(), "timings.json");
  writeFileSync(path, JSON.stringify({ deleted: 9, failed: 8, unchosen: 7, passed: 6 }));
  const results = new Results(newDir());
  results.add({ file: "passed", durationMs: 20_400, passed: 1, failures: [], permittedSkips: [] });
  results.add({ file: "failed", durationMs: 100, passed: 0, failures: ["a"], permittedSkips: [] });
  updateTimings(path, ["failed", "new", "passed", "unchosen"], results.byFile());
  const timings = readTimings(path);
  expect(JSON.stringify(timings)).toBe('{"passed":20,"failed":8,"unchosen":7}');
  expect(expectedMs(timings, "new")).toBeGreaterThan(expectedMs(timings, "passed"));
});

test("more files run while the CPUs are idle, and fewer while they are busy, within bounds", () => {
  expect([0.5, 0.1, 0].map((idleShare) => nextLimit(3, idleShare, 2))).toEqual([4, 3, 2]);
  expect([nextLimit(5, 1, 2), nextLimit(2, 0, 2)]).toEqual([5, 2]);
});

test("the jobs of the workflow run every test file once", async () => {
  const { jobs } = await import(join(ROOT, ".github/workflows/gate.yml"));
  const { part } = jobs.gate.strategy.matrix;
  expect(part).toEqual(Object.keys(PARTS));
  expect(part.flatMap(filesOf).sort()).toEqual([...new Bun.Glob("{src,test}/**/*.test.*").scanSync(ROOT)].sort());
  for (const name of [...part, "clusters", "s3", "upgrades", "./test/power/", ...PERMITTED_SKIPS.map(({ file }) => file)])
    expect(filesOf(name), name).not.toBeEmpty();
  expect(["test/pow", "constructor"].flatMap(filesOf)).toEqual([]);
});

test("the search runs the files that take its seed, and no test draws its own", () => {
  const searched = ["fuzz/words", "planted/planted", "frontends/s3/sdks/matrix", "install/npm", "adapters/storage/super-store"];
  expect([...searched, "layering"].filter((name) => isSearched(`test/${name}.test.ts`))).toEqual(searched);
  const draws = /Math\.random\(|\b(seed|SEED) =.*Date\.now/;
  expect(TEST_FILES.filter((file) => draws.test(readFileSync(join(ROOT, file), "utf8")))).toEqual([]);
});
