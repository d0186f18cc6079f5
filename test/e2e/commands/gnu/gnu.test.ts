/**
 * Compares put, get, cp, mv and rm with GNU's cp, mv and rm: content, modes, links and success. The only exceptions are the rows
 * of the table in `qdfs help coming-from`. See test/fuzz/fuzz.ts for seeds and longer runs.
 */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { join, resolve } from "node:path";
import { type Difference, GNU_DIFFERENCES } from "../../../../src/cli/help/topics/coming-from.ts";
import { connect } from "../../../../src/client/connect.ts";
import { fuzzing } from "../../../fuzz/fuzz.ts";
import { bytesOf, scratch, startSmallCluster } from "../../../support/harness.ts";
import { runInProcess } from "../../../support/in-process.ts";
import { LONG } from "../../../support/long.ts";
import { mismatch, type Store } from "./compare.ts";
import { runProgram } from "./reference.ts";
import { type Scenario, scenarios, VERBS } from "./scenarios.ts";
import { directory, file, link, readCluster, readLocal, type Tree, writeCluster, writeLocal } from "./trees.ts";

const hasGnu = Bun.which("bash") !== null && runProgram(["cp", "--version"], "/").output.includes("(GNU coreutils)");
if (!hasGnu) process.stderr.write("\n*** SKIPPED: the comparison with cp, mv and rm needs bash and GNU coreutils\n");

const LOCAL: Tree = { "a.txt": file("local a", 0o664), l: link("a.txt"), d: directory(0o700), "d/f": file("f", 0o600) };
const CLUSTER: Tree = {
  ".hidden": file("hidden"),
  "a.txt": file("a"),
  l: link("a.txt"),
  d: directory(),
  "d/f": file("f"),
  "d/x": directory(),
  "d/x/g": file("first g"),
  e: directory(),
  "e/f": file("another f"),
  "e/x": directory(),
  "e/x/g": file("second g"),
};

/** Commands whose results differ from GNU's only because of this row. */
const EXAMPLES: Readonly<Record<Difference, readonly [string, ...string[]]>> = {
  trees: ["put -r d /e", "get -r /e d", "get -r /a.txt new"],
  directories: ["cp /a.txt /new/deep", "get /a.txt new/", "rm /d/x/g"],
  merging: ["mv /d/x /e"],
  sources: ["cp -r /*/x /", "get -r /d/x /d new/"],
  modes: ["put a.txt /", "get /a.txt .", "put -r d /d"],
  links: ["cp /d/f /l", "put -r l /d/"],
  patterns: ["rm /*n", "rm /*/*"],
  paths: ["cp -r /d/. /e", "rm /a.txt/", "mv -T /a.txt /new/"],
  failures: ["cp -r /d /d/x", "cp -r /d /e/f /d"],
};

/** Commands that are easy to get wrong, and too rare among the random ones. */
const HARD_CASES = [
  "rm -r /*/",
  "rm -r /d/*/",
  "rm -r -f /*/x",
  "mv /*/f /",
  "mv /l /a.txt",
  "mv /l /d/f",
  "mv /*/x /",
  "mv /d/x /d/x/g /e",
  "get -r /* d",
  "get -r /d/f ./",
  "put -r . /e/",
  "put a* *.txt /e/",
];

function example(command: string): Scenario {
  return { local: LOCAL, cluster: CLUSTER, isImplicit: true, command: command.split(" ") as [...Scenario["command"]] };
}

/** Each step is a command of qdfs, and the same for a shell on the local disk. */
const REARRANGEMENT: readonly (readonly [string, string])[] = [
  ["put -r original /work", "cp -a original work"],
  ["mv /work/guides/[a-m]*.md /work/first/", "mkdir work/first; mv work/guides/[a-m]*.md work/first/"],
  ["cp -r /work/o*/ /work/extra /work/guides", "cp -a work/o*/ work/extra work/guides"],
  ["rm /work/*/[c-f]*.md", "rm work/*/[c-f]*.md"],
  ["mv /work/{internals,reference} /work/extra/", "mv work/{internals,reference} work/extra/"],
  ["rm -r /work/*/ref*/", "rm -r work/*/ref*/"],
  ["get -r /work fetched", "cp -a work expected"],
];

describe.if(hasGnu)("compared with GNU coreutils", () => {
  let cluster: Awaited<ReturnType<typeof startSmallCluster>>;
  let store: Store;
  let umask: number;

  beforeAll(async () => {
    umask = process.umask(0o022);
    cluster = await startSmallCluster();
    store = { client: await connect({ addresses: [cluster.address], cacheDir: null }), env: cluster.env };
  });

  afterAll(async () => {
    process.umask(umask);
    await store.client.close();
    await cluster.stop();
  });

  // A long run abandons its last case when its time is up. That command must end before the next one begins.
  let running = Promise.resolve("");
  afterEach(() => Promise.allSettled([running]));

  const expectSame = async (scenario: Scenario): Promise<void> => {
    running = mismatch(store, scenario);
    expect(await running).toBe("");
  };

  test.each(HARD_CASES)("`%s` has the same result", (command) => expectSame(example(command)));

  for (const verb of VERBS)
    fuzzing(import.meta.path)(`${verb} has the same result on random trees`, scenarios(verb), expectSame, { runs: 20 });

  test.each(Object.keys(EXAMPLES) as Difference[])("the documented difference in %s exists", async (difference) => {
    for (const command of EXAMPLES[difference]) {
      await expectSame(example(command));
      expect(await mismatch(store, example(command), difference)).toContain(command);
    }
  });

  test("patterns find the directories of the past and of the trash, and ** adds no implicit ones", async () => {
    const run = async (...args: string[]): Promise<string> => {
      const { exit, output } = await runInProcess(args, "/", store.env);
      expect(exit, output).toBe(0);
      return output;
    };
    await writeCluster(store.client, "/old", { beside: file("1"), "d/inside": file("2") });
    const past = await run("ls", "--at", "0s", "/old/*/");
    expect(past).toContain("inside");
    expect(past).not.toContain("beside");
    await run("rm", "/old/**/*");
    await run("restore", "-r", "/old/*/");
    expect(Object.keys(await readCluster(store.client, "/old"))).toEqual(["d", "d/inside"]);
  });

  test("`help coming-from` shows every difference", async () => {
    const inOneLine = (text: string): string => text.replace(/\s+/g, " ");
    const help = inOneLine((await runInProcess(["help", "coming-from"], "/", store.env)).output);
    for (const row of Object.entries(GNU_DIFFERENCES)) expect(help).toContain(inOneLine(row.join(" ")));
  });

  test.if(LONG)(
    "a real tree that is put, rearranged with patterns and fetched equals the same steps on a local disk",
    async () => {
      using dir = scratch();
      expect(runProgram(["cp", "-a", resolve(import.meta.dir, "../../../../docs"), "original"], dir.path).exit).toBe(0);
      writeLocal(join(dir.path, "original/extra"), {
        ...LOCAL,
        empty: directory(0o750),
        "refresh.sh": file("#!/bin/sh\n", 0o755),
        "große Datei [1].bin": file(bytesOf(200_000).toString("latin1"), 0o444),
      });
      for (const [ours, theirs] of REARRANGEMENT) {
        expect(await runInProcess(ours.split(" "), dir.path, store.env)).toMatchObject({ exit: 0 });
        expect(runProgram(["bash", "-ec", theirs], dir.path)).toEqual({ exit: 0, output: "" });
      }
      expect(readLocal(join(dir.path, "fetched"))).toEqual(readLocal(join(dir.path, "expected")));
    },
  );
});
