/** Runs one command with qdfs and with GNU's programs, on equal trees, and compares the results. */
import { realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { Difference } from "../../../../src/cli/help/topics/coming-from.ts";
import type { Client } from "../../../../src/client/connect.ts";
import { scratch } from "../../../support/harness.ts";
import { runInProcess } from "../../../support/in-process.ts";
import { expand, runReference } from "./reference.ts";
import type { Scenario } from "./scenarios.ts";
import { describeEntry, directory, readCluster, readLocal, type Tree, writeCluster, writeLocal } from "./trees.ts";

export interface Store {
  readonly client: Client;
  readonly env: Readonly<Record<string, string>>;
}

function below(top: string, tree: Tree = {}): Tree {
  return { [top]: directory(), ...Object.fromEntries(Object.entries(tree).map(([name, entry]) => [join(top, name), entry])) };
}

function omit(tree: Tree, names: readonly string[]): Tree {
  return Object.fromEntries(Object.entries(tree).filter(([name]) => !names.includes(name)));
}

/**
 * Returns a report if the results differ in more than the documented ways, and otherwise an empty string.
 * @param without a documented difference that is not allowed this time
 */
export async function mismatch({ client, env }: Store, scenario: Scenario, without?: Difference): Promise<string> {
  using dir = scratch();
  const [ours, theirs, remote] = [join(dir.path, "qdfs"), join(realpathSync(dir.path), "gnu"), `/cases/${basename(dir.path)}`];
  const [local, cluster] = [below("local", scenario.local), below("cluster", scenario.cluster)];
  const before = { ...local, ...cluster };
  writeLocal(ours, local);
  writeLocal(theirs, before);
  const implicit = scenario.isImplicit ? Object.keys(cluster).map(dirname) : [];
  await writeCluster(client, remote, omit(cluster, implicit));

  // The user's shell expands local patterns, and qdfs expands those in the cluster.
  const [verb, ...typed] = scenario.command;
  const words = typed.flatMap((word) => (word.startsWith("/") ? word : expand(word, join(ours, "local"))));
  const wordsIn = (root: string): string[] => words.map((word) => (word.startsWith("/") ? `${root}/cluster${word}` : word));
  const qdfs = await runInProcess([verb, ...wordsIn(remote)], join(ours, "local"), env);
  const gnu = runReference(
    verb,
    wordsIn(theirs),
    join(theirs, "local"),
    implicit.map((name) => join(theirs, name)),
    without,
  );

  const actual = { ...readLocal(ours), ...(await readCluster(client, remote)) };
  const vanished = without === "directories" ? [] : implicit.filter((name) => actual[name] === undefined);
  const expected = omit(readLocal(theirs), vanished);
  const mayStopEarly = gnu.exit !== 0 && without !== "failures";
  const names = mayStopEarly ? damagedNames(before, actual, expected, gnu.sourcesCompete) : differingNames(actual, expected);
  const problems = names.map(
    (name) => `${name}: qdfs has ${describeEntry(actual[name])}, GNU has ${describeEntry(expected[name])}`,
  );
  if ((qdfs.exit === 0) !== (gnu.exit === 0)) problems.push("only one of the commands succeeded");
  if (problems.length === 0) return "";
  return [
    `qdfs ${scenario.command.join(" ")}`,
    `qdfs exited with ${qdfs.exit}: ${qdfs.output.replaceAll(`${remote}/cluster`, "").trim()}`,
    `GNU exited with ${gnu.exit}: ${gnu.output.replaceAll(`${theirs}/cluster`, "").trim()}`,
    ...problems,
  ].join("\n");
}

function differingNames(one: Tree, other: Tree): string[] {
  return Object.keys({ ...one, ...other }).filter((name) => describeEntry(one[name]) !== describeEntry(other[name]));
}

/**
 * After a failure, each entry must be as it was or as GNU has left it, except for the modes of directories. If sources compete,
 * qdfs may prefer another one, but must not lose a file that GNU has kept.
 */
function damagedNames(before: Tree, actual: Tree, expected: Tree, sourcesCompete = false): string[] {
  const has = (tree: Tree, name: string): boolean => Object.values(tree).some(({ content }) => content === before[name]?.content);
  const changed = differingNames(actual, before);
  const unlikeGnu = differingNames(actual, expected);
  const isReplacedAlike = (name: string): boolean => name in actual && !unlikeGnu.includes(name);
  if (sourcesCompete) return changed.filter((name) => has(expected, name) && !has(actual, name) && !isReplacedAlike(name));
  const differsInMode = (name: string): boolean => [actual, expected].every((tree) => tree[name]?.kind === "directory");
  return changed.filter((name) => unlikeGnu.includes(name) && !differsInMode(name));
}
