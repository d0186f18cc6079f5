/** What an operator does in the tests of docs/operations/runbooks.md. */
import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import { block } from "../install/shell.ts";
import { builtBinary, until } from "../support/harness.ts";
import { expectTranscript } from "../support/transcript.ts";
import { StoredObjects } from "./machine-objects.ts";

const PAGE = readFileSync(new URL("../../docs/operations/runbooks.md", import.meta.url), "utf8");

/** Types a block of the runbooks on a machine, compares its output with the page, and returns it. */
export async function type(machine, name, words = {}) {
  const typed = Object.entries(words).reduce(
    (text, [from, to]) => text.replaceAll(from, to),
    block("docs/operations/runbooks.md", name),
  );
  const { exit, stdout, stderr } = await machine.exec(["sh", "-ec", typed.replaceAll(/^qdfs/gm, builtBinary())]);
  if (process.env.QDFS_SHOW_LOGS) process.stderr.write(`$ ${typed}${stderr}${stdout}`);
  expect({ exit, stderr }).toMatchObject({ exit: 0 });
  expectTranscript(PAGE, name, `${stderr}${stdout}`);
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
