/** Types README.md and the experiments of the quick start into one shell, with their default ports and their background jobs. */
import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { ROOT } from "../../../src/tools/repository.ts";
import { withAdminPath } from "../../../src/verify/chaos/processes/own-namespaces.ts";
import { block } from "../../install/shell.ts";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { expectTranscript } from "../../support/transcript.ts";
import { canRun, IN_NAMESPACES } from "../own-network.ts";

const README = "README.md";
const EXPERIMENTS = "docs/start/tour.md";

const textOf = (page: string): string => readFileSync(join(ROOT, page), "utf8");
const blocksOf = (page: string): string[] => [...textOf(page).matchAll(/^```sh (\S+)$/gm)].map(([, name]) => name);

/** Records what the commands print, and what the servers that they start print later. */
const recorded = (name: string, commands: string): string => `{ ${commands}\n} >>~/${name}.out 2>&1`;

/** Runs a script that must succeed, in an empty home directory. Returns what it has recorded, by name. */
async function typed(script: string): Promise<Record<string, string>> {
  using home = scratch();
  const env = { PATH: process.env.PATH, HOME: home.path, TMPDIR: home.path, ROOT, DIST: dirname(builtBinary()) };
  await using shell = Bun.spawn([...IN_NAMESPACES, "bash", "-ec", recorded("shell", `ip link set lo up\n${script}`)], {
    cwd: home.path,
    env: withAdminPath(env),
  });
  endWithThisProcess(shell);
  const exit = await shell.exited;
  const files = readdirSync(home.path).filter((file) => file.endsWith(".out"));
  const outputs = files.map((file) => [file.replace(".out", ""), readFileSync(join(home.path, file), "utf8")]);
  expect(exit, outputs.flat().join("\n")).toBe(0);
  return Object.fromEntries(outputs);
}

/** Enters a new clone, which is built already. test/install/npm.test.ts runs the real `npm start`. */
const enterClone = (name: string): string => `mkdir ~/${name}; cd ~/${name}; ln -s "$DIST" dist`;

/**
 * Nothing is measured here, so a benchmark ends after a number of operations. One that must last gets a low rate: it has a
 * duration, or the cluster notices meanwhile that a server was killed.
 */
const lighter = (commands: string): string =>
  commands.replaceAll(
    /^qdfs bench --mix(?!.*--rate).*/gm,
    (line) => `${line} ${line.includes("--duration") || commands.startsWith("kill -9") ? "--rate 50" : "--count 400"}`,
  );

const readme = (name: string): string => lighter(block(README, name)).replace(/^npm start\n/, "dist/qdfs up");

/** Waits until the server that was started last has printed the words. Fails if it ends. */
const awaitLine = (name: string, words: string): string =>
  `until grep -q "${words}" ~/${name}.out; do kill -0 $!; sleep 0.1; done`;

const npmStart = (name: string): string => `${recorded(name, `${readme("start")} &`)}
  ${awaitLine(name, "AWS_ACCESS_KEY_ID")}`;

/**
 * Types blocks in another clone and another shell. This reader has exported an address, stops nothing, and ignores errors.
 * The shell ends when all its servers have been refused.
 */
function carelessReader(name: string, blocks: readonly string[]): string {
  return `(set +e; disown -a; export QDFS_SUPERNODE=127.0.0.1:7000; ${enterClone(name)}
    ${blocks.map((one) => recorded(`${name}-${one}`, readme(one))).join("\n")}
    wait)`;
}

test.concurrent.if(canRun && LONG)(
  "README.md works from top to bottom, and typing it again elsewhere harms no file",
  async () => {
    // start.test.ts types the last two blocks: the first as a part of its guide, and the second on three machines.
    expect(blocksOf(README)).toEqual(["start", "example", "failure", "stop", "install", "server", "machines"]);
    expect(block(README, "server")).toBe(block("docs/start/one-machine.md", "server"));
    const type = (name: string): string => recorded(name, readme(name));
    const store = `qdfs put -r "$ROOT/docs" /kept`;
    const verify = `qdfs get -r /kept ~/kept; diff -r "$ROOT/docs" ~/kept; rm -r ~/kept`;
    const said = await typed(`${enterClone("first")}
    ${npmStart("start")}
    kill -INT $!; wait $!
    ${type("example")}
    cmp hello.txt copy.txt
    ${store}
    ${type("failure")}
    ${awaitLine("failure", "found its existing data")}
    ${carelessReader("beside-trial", ["start", "example", "failure"])}
    ${verify}
    ${type("stop")}
    ${npmStart("restart")}
    ${type("install")}
    ${store}
    ${carelessReader("beside-store", ["start", "example", "failure", "install"])}
    rm -r ~/tmp.* ~/beside-store
    ${verify}
    ${recorded("nodes", "~/.local/bin/qdfs nodes --json")}
    ${recorded("directory", "ls qdfs-data")}`);
    for (const name of ["example", "failure"]) expectTranscript(textOf(README), name, said[name]);
    expect(said.start).toContain("Created the new cluster");
    expect(said.restart).toContain("Found the existing cluster");
    expect(said.directory).not.toMatch(/supernode-|datanode-/);
    for (const name of ["trial-start", "trial-example", "store-start", "store-example"])
      expect(said[`beside-${name}`]).toMatch(/ADDRESS_IN_USE.*7000/);
    expect(said["beside-store-example"].match(/WRONG_CLUSTER/g)).toHaveLength(3);
    expect(said["beside-trial-example"].match(/ADDRESS_IN_USE/g)).toHaveLength(4);
    expect(said.nodes.trim().split("\n")).toHaveLength(3);
    expect(Object.values(said).join("\n")).not.toContain("a bug in qdfs");
  },
);

/** An experiment pauses this DataNode for 90 % of the time. If it had to share the rest, it could not keep up with the puts. */
const PREFER_THIRD = "renice -n -19 $(ls /proc/$third/task) || true";

test.concurrent.if(canRun && LONG)("the experiments print what their page shows", async () => {
  const blocks = blocksOf(EXPERIMENTS);
  const names = blocks.slice(blocks.indexOf("servers")); // start.test.ts types the earlier ones
  const type = (name: string): string =>
    `${name === "slow" ? PREFER_THIRD : ""}\n${recorded(name, lighter(block(EXPERIMENTS, name)))}`;
  const said = await typed(`PATH=$DIST:$PATH\n${names.map(type).join("\n")}\nwait`);
  for (const name of names) expectTranscript(textOf(EXPERIMENTS), name, said[name]);
  // A transcript only tells zero from other counts, so these check the numbers that the page's text depends on.
  expect(said.slow.match(/^(put|get) errors +0 +0 /gm), said.slow).toHaveLength(2);
  expect(said["no-writes"]).toMatch(/write needs 3 of 3.*exit code 5.*new\.txt@1/s);
  for (const [name, rows] of Object.entries({ mixes: 6, variants: 4, failure: 2, growth: 2 }))
    expect(said[name].match(/^(put|get) +[1-9].* 0$/gm), `puts and gets without errors in ${said[name]}`).toHaveLength(rows);
  expect(said.growth).toMatch(/^dn-4 +0 +0 +[1-9]/m);
});
