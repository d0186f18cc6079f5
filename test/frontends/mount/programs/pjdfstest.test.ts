/** pjdfstest checks the results, errors, permissions and times that POSIX demands of each call. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { run, runCommand } from "../../../../src/tools/run-command.ts";
import { PATIENCE_MS, startCluster } from "../../../support/harness.ts";
import { LONG } from "../../../support/long.ts";
import { isDocumented } from "../documented.ts";
import { TestMount } from "../harness.ts";
import { canRun } from "./install.ts";
import { FAILURES } from "./pjdfstest-failures.ts";

/** It acts as these users, whom every Linux has. */
const USERS = ["nobody", "daemon"];

/** It may skip what only the kernel decides, and what needs hard links. */
const SKIPPED = /^Remounts|LINK_MAX/;

const mayChangeUser = process.getuid?.() === 0;
if (LONG && !mayChangeUser) process.stderr.write("SKIPPED: pjdfstest needs root\n");

function settings(): string {
  const users = USERS.map((user) => [user, run(["id", "-gn", user]).trim()]);
  return `[features]
posix_fallocate = {}
rename_ctime = {}
utime_now = {}
utimensat = {}
[settings]
naptime = 0.01
[dummy_auth]
entries = ${JSON.stringify(users)}
`;
}

/** Each test has a line. Why it failed or was skipped follows on other lines. */
function parseResults(output: string) {
  const results = output.matchAll(/^(\S+::\S+) +(ok|FAILED|skipped)\n((?:(?!\S+::\S+ +\w+$|Summary).*\n)*)/gm);
  return Array.from(results, ([, name, outcome, why]) => ({ name, outcome, why: why.trim() }));
}

const matches = (pattern: string, name: string): boolean => new Bun.Glob(pattern).match(name);

test("each expected failure of pjdfstest follows from the pages about mounts", () => {
  expect(FAILURES.map(({ because }) => because).filter((words) => !isDocumented(words))).toEqual([]);
});

test.if(mayChangeUser && (await canRun("pjdfstest")))("pjdfstest fails the listed tests, and no others", async () => {
  await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  await cluster.ok(["mkdir", "/posix"]);
  await using mount = await TestMount.start(cluster, "/posix", ["--allow-other"]);
  writeFileSync(join(cluster.dir, "pjdfstest.toml"), settings());
  const args = ["-c", join(cluster.dir, "pjdfstest.toml"), "--path", mount.path, "--secondary-fs", cluster.dir];
  const env = { PATH: process.env.PATH, NO_COLOR: "1" };
  const { stdout, stderr } = await runCommand("pjdfstest", args, { env, timeoutMs: PATIENCE_MS });
  const results = parseResults(stdout.toString());
  expect(results, stderr).toHaveLength(Number(/(\d+) total/.exec(stdout.toString())?.[1]));

  const surprises = results.filter(({ name, outcome, why }) => {
    const listed = FAILURES.find(({ tests }) => tests.some((pattern) => matches(pattern, name)));
    if (outcome === "skipped") return !SKIPPED.test(why);
    return listed === undefined ? outcome !== "ok" : outcome !== "FAILED" || !listed.error.test(why);
  });
  expect(surprises, mount.log).toEqual([]);
  const failed = results.filter(({ outcome }) => outcome === "FAILED");
  const unused = FAILURES.flatMap(({ tests }) => tests).filter((pattern) => !failed.some(({ name }) => matches(pattern, name)));
  expect(unused).toEqual([]);
});
