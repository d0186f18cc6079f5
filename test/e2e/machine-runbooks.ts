/** What an operator does in the tests of docs/operations/runbooks.md. */
import { expect } from "bun:test";
import { block } from "../install/shell.ts";
import { builtBinary, until } from "./harness.ts";
import { StoredObjects } from "./machine-objects.ts";

/** Types a block of the runbooks on a machine, and returns what it has printed. */
export async function type(machine, name, words = {}) {
  const typed = Object.entries(words).reduce(
    (text, [from, to]) => text.replace(from, to),
    block("docs/operations/runbooks.md", name),
  );
  const { exit, stdout, stderr } = await machine.exec(["sh", "-ec", typed.replaceAll(/^qdfs/gm, builtBinary())]);
  if (process.env.QDFS_SHOW_LOGS) process.stderr.write(`$ ${typed}${stderr}${stdout}`);
  expect({ exit, stderr }).toMatchObject({ exit: 0 });
  return stdout.toString();
}

export async function refused(machine, args) {
  const { exit, stderr } = await machine.run(args);
  expect(exit).not.toBe(0);
  return stderr;
}

export async function untilSuggested(machine, command) {
  await until(async () => (await machine.run(["doctor"])).stdout.includes(`> ${command} `), `the doctor suggests ${command}`);
}

export async function startedCluster(network, args) {
  const readies = await Promise.all(network.machines.map((machine) => machine.start(args).ready));
  const objects = new StoredObjects();
  await objects.putSome(network.machines[0]);
  return { readies, objects };
}
