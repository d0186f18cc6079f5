/**
 * Runs seeded scripts with patterns through the commands of the last two releases and of this build. If the results differ, the
 * rows of upgrade.md must say which names the pattern now stands for, and the old release must give the new result for those.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { type Client, connect } from "../../../src/client/connect.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, scratch, startCluster } from "../../support/harness.ts";
import { runInProcess } from "../../support/in-process.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_6_0, RELEASE_0_7_0, releaseOf } from "../../support/old-release.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";
import { SEED } from "../../support/seed.ts";
import { directory, type Entry, file, readLocal, type Tree, writeLocal } from "../commands/gnu/trees.ts";

const RELEASES = { "0.6.0": RELEASE_0_6_0, "0.7.0": RELEASE_0_7_0 };
type Release = keyof typeof RELEASES;

/** `$@` is the pattern. `$TOP/todo` is a directory that has lost its last file. */
const SCRIPTS = {
  ls: 'qdfs ls "$@"',
  rotate: 'qdfs rm $(qdfs ls "$@" | sort -ru | tail -n +3)',
  lsTree: 'qdfs ls -r "$@"',
  du: `qdfs du --json "$@" | grep -oE '"(path|prefix|files)":[^,]*'`,
  cat: 'qdfs cat "$@"',
  getTree: 'qdfs get -qr "$@" ./',
  cp: 'qdfs cp "$@" $TOP/out/',
  cpTree: 'qdfs cp -r "$@" $TOP/out/',
  mv: 'qdfs mv "$@" $TOP/out/',
  enqueue: 'qdfs mv "$@" $TOP/todo',
  rm: 'qdfs rm "$@"',
  rmTree: 'qdfs rm -rf "$@"',
};
type Script = keyof typeof SCRIPTS;
const RECURSIVE: readonly Script[] = ["lsTree", "du", "getTree", "cpTree", "mv", "enqueue", "rmTree"];
const PLAIN_LS: readonly Script[] = ["ls", "rotate"];

interface Scenario {
  readonly script: Script;
  readonly pattern: string;
  readonly tree: Tree;
  readonly writer: "put" | "S3";
}

interface Outcome {
  readonly exit: number | null;
  readonly lines: readonly string[];
  readonly stored: readonly string[];
  readonly fetched: readonly string[];
}

interface Row {
  /** The section of upgrade.md that has the row, and words from it. */
  readonly from: Release;
  readonly words: string;
  readonly changeNames?: (names: readonly string[], scenario: Scenario) => readonly string[];
  readonly changeOutcome?: (outcome: Outcome) => Outcome;
}

function findMatches({ pattern, tree }: Scenario): string[] {
  return Object.keys(tree).filter((name) => new Bun.Glob(pattern.replace(/\/$/, "")).match(name));
}

const isFile = (name: string, { tree }: Scenario): boolean => tree[name]?.kind === "file";
const isSeenBy060 = (name: string, scenario: Scenario): boolean =>
  isFile(name, scenario) || scenario.writer === "put" || !/\/./.test(scenario.pattern);

/** Applied in this order, the rows turn what 0.6.0 matches into what this build matches. */
const ROWS: readonly Row[] = [
  {
    from: "0.6.0",
    words: "also matches directories that exist only through their contents",
    changeNames: (names, one) => (RECURSIVE.includes(one.script) && !one.pattern.includes("**") ? findMatches(one) : names),
  },
  {
    from: "0.6.0",
    words: "A pattern that ends with `/` matches all directories, and no files",
    changeNames: (names, one) => (one.pattern.endsWith("/") ? findMatches(one).filter((name) => !isFile(name, one)) : names),
  },
  {
    from: "0.6.0",
    words: "writes `dir/a.txt` instead of `dir/a.txt/a.txt`",
    changeOutcome: (outcome) => ({ ...outcome, fetched: outcome.fetched.map((name) => name.replace(/^(.*)\/\1$/, "$1")).sort() }),
  },
  {
    from: "0.7.0",
    words: "`ls '/dumps/*/*'` skips directories that exist only through their contents",
    changeNames: (names, one) =>
      PLAIN_LS.includes(one.script) && !one.pattern.endsWith("/") ? names.filter((name) => isSeenBy060(name, one)) : names,
  },
  {
    from: "0.7.0",
    words: "refuse a single matching file as they refuse several",
    changeNames: (names, one) => (one.script === "enqueue" ? [...names, ...names.filter((name) => isFile(name, one))] : names),
  },
];

/** The names that the pattern now stands for according to the notes, and the rows that have changed them since `release`. */
function followNotes(scenario: Scenario, release: Release): { names: readonly string[]; rows: Row[] } {
  const listsAll = release === "0.7.0" && PLAIN_LS.includes(scenario.script) && !scenario.pattern.includes("**");
  let names: readonly string[] = findMatches(scenario).filter((name) => listsAll || isSeenBy060(name, scenario));
  const rows: Row[] = [];
  for (const row of ROWS) {
    const changed = row.changeNames?.(names, scenario) ?? names;
    if (row.from >= release && !Bun.deepEquals(changed, names)) rows.push(row);
    names = changed;
  }
  return { names, rows };
}

const random = seededRandom(SEED);
const pick = (...choices: readonly string[]): string => choices[Math.floor(random.unit() * choices.length)] ?? "";

/** No name occurs twice, so that sources never compete for a target. The entries are in the order of a listing. */
function drawTree(): Tree {
  const tree: Record<string, Entry> = { a: directory(), "a/only.pdf": file("1\n"), "a/tmp": directory(), "a/tmp/b": file("2\n") };
  for (let index = 0; index < 5; index += 1) {
    let parent = pick("", ...Object.keys(tree).filter((name) => tree[name]?.kind === "directory"));
    if (random.unit() < 0.6) {
      parent = join(parent, `${pick("a", "tmp", ".git")}${index}d`);
      tree[parent] = directory();
    }
    tree[join(parent, `${pick("a", "tmp")}${index}${pick(".sql", ".txt")}`)] = file(`content ${index}\n`);
  }
  return Object.fromEntries(Object.entries(tree).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function drawPattern(): string {
  return (
    pick("", "*/", "*/", "?/", "*/*/", "**/", "**/") + pick("*", "tmp*", "[at]*", "*.sql", "{tmp,.git}*") + pick("", "", "/")
  );
}

/** These make sure that every seed needs every row, and tries the deletion that must not grow. */
const FIXED_PATTERNS: Partial<Record<Script, readonly string[]>> = {
  rotate: ["*/*"],
  ls: ["*/*", "*/*/"],
  getTree: ["*/*"],
  enqueue: ["*/*.pdf"],
  rmTree: ["*/tmp*", "**/tmp*"],
};

const SCENARIOS = (Object.keys(SCRIPTS) as Script[]).flatMap((script) =>
  [...(FIXED_PATTERNS[script] ?? []), drawPattern(), drawPattern(), drawPattern()].flatMap((pattern) => {
    const tree = drawTree();
    return (["put", "S3"] as const).map((writer): Scenario => ({ script, pattern, tree, writer }));
  }),
);

test("each difference that the comparison allows is a row of upgrade.md", () => {
  const sections = readFileSync(join(import.meta.dir, "../../../docs/operations/upgrade.md"), "utf8").split("\n## ");
  for (const { from, words } of ROWS) {
    const rows = sections.find((section) => section.startsWith(`From ${from}`))?.match(/^\|.*/gm);
    expect(rows?.join("\n")).toContain(words);
  }
});

describe.if(LONG)(`with QDFS_SEED=${SEED}`, () => {
  const cleanup = new AsyncDisposableStack();
  const neededRows = new Set<Row>();
  let cluster: LocalCluster;
  let gateway: S3Gateway;
  let client: Client;
  let runCount = 0;

  beforeAll(async () => {
    cluster = cleanup.use(await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" }));
    gateway = cleanup.use(await S3Gateway.start(cluster));
    client = cleanup.adopt(await connect({ addresses: [cluster.address], cacheDir: null }), (one) => one.close());
    await cluster.ok(["bucket", "create", "runs"]);
  });
  afterAll(() => cleanup.disposeAsync());

  async function writeTree({ tree, writer }: Scenario, top: string): Promise<void> {
    if (writer === "put") {
      using dir = scratch();
      writeLocal(dir.path, tree);
      expect(await runInProcess(["put", "-r", dir.path, `${top}/in`], "/", cluster.env)).toMatchObject({ exit: 0 });
    } else
      for (const [name, { kind, content }] of Object.entries(tree))
        if (kind === "file") expect((await gateway.send("PUT", `${top}/in/${name}`, { body: content })).status).toBe(200);
    await client.remove((await client.put(`${top}/todo/done`, Buffer.alloc(0))).path);
  }

  async function runScript(binary: string, scenario: Scenario, names: readonly string[] = [scenario.pattern]): Promise<Outcome> {
    using dir = scratch();
    runCount += 1;
    const top = `/runs/${runCount}`;
    await writeTree(scenario, top);
    const script = `qdfs() { "$0" "$@"; }; cd "$LOCAL"; ${SCRIPTS[scenario.script]}`;
    const env = { ...cluster.env, PATH: process.env.PATH ?? "", TOP: top, LOCAL: dir.path };
    const paths = (names.length > 0 ? names : ["nothing"]).map((name) => `${top}/in/${name}`);
    const { exit, stdout } = await runCommand("/bin/sh", ["-c", script, binary, ...paths], { env });
    const local = Object.entries(readLocal(dir.path));
    return {
      exit,
      lines: stdout.toString().replaceAll(top, "").split("\n"),
      stored: await Array.fromAsync(client.list(top, { recursive: true }), ({ path }) => path.slice(top.length)),
      fetched: local.flatMap(([name, { kind }]) => (kind === "file" ? name : [])).sort(),
    };
  }

  async function compareWith(release: Release, scenario: Scenario, now: Outcome): Promise<void> {
    const binary = releaseOf(RELEASES[release].commit);
    let old = await runScript(binary, scenario);
    if (Bun.deepEquals(old, now)) return;
    const lost = old.stored.filter((name) => name.startsWith("/in/") && !now.stored.includes(name));
    if (release === "0.7.0") expect(lost, "no row may excuse deleting more").toEqual([]);
    const { names, rows } = followNotes(scenario, release);
    if (rows.length > 0) old = await runScript(binary, scenario, names);
    for (const row of ROWS.filter(({ from }) => from >= release)) {
      const changed = row.changeOutcome?.(old) ?? old;
      if (rows.includes(row) || !Bun.deepEquals(changed, old)) neededRows.add(row);
      old = changed;
    }
    expect(now, `compared with ${release} on ${Object.keys(scenario.tree).join(" ")}`).toEqual(old);
  }

  for (const scenario of SCENARIOS)
    test(`${scenario.script} of ${scenario.pattern} on a tree from ${scenario.writer} changes only as announced`, async () => {
      const now = await runScript(builtBinary(), scenario);
      for (const release of Object.keys(RELEASES) as Release[]) await compareWith(release, scenario, now);
    });

  test("every row was needed", () => {
    expect(ROWS.filter((row) => !neededRows.has(row))).toEqual([]);
  });
});
