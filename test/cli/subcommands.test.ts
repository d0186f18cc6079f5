/** How the words of a command line select a subcommand, and the errors if they do not. */
import { expect, test } from "bun:test";
import { Cli } from "clipanion";
import { findVerb, VERBS } from "../../src/cli/entry/verbs.ts";
import { helpOf } from "../../src/cli/help/help.ts";
import { requireRunnable, runnablesOf, select } from "../../src/cli/parsing/subcommands.ts";
import { runCli } from "./run-cli.ts";

test.each([
  ["token create --role admin", "token create", "--role admin"],
  ["token --name ls --json create", "token create", "--name ls --json"],
  ["token -- revoke -x", "token revoke", "-- -x"],
  ["bucket list", "bucket ls", ""],
  ["bucket rm list", "bucket rm", "list"],
  ["quorum --json", "quorum show", "--json"],
  ["audit --who verify", "audit show", "--who verify"],
])("`%s` runs `%s`", async (line, name, rest) => {
  const [first, ...words] = line.split(" ");
  const verb = findVerb(first);
  const selection = await select(verb, words);
  expect([requireRunnable(verb, selection).name, selection.rest.join(" ")]).toEqual([name, rest]);
});

test("every command has the path of its name, and its own help with examples", async () => {
  for (const verb of VERBS)
    for (const { name, command } of await runnablesOf(verb)) {
      expect(Cli.from(command, { binaryName: "qdfs" }).definitions()[0].path).toBe(`qdfs ${name}`);
      expect(helpOf(verb, await select(verb, name.split(" ").slice(1)))).toMatch(
        new RegExp(`^qdfs ${name}: .*\nExamples\n`, "s"),
      );
    }
});

test.each([
  ["token", "token needs a subcommand: create, ls, revoke or credential"],
  ["bucket delete a", "did you mean `qdfs bucket rm`?"],
  ["help key craete", "did you mean `qdfs key create`?"],
  ["bucket create", "bucket create needs NAME"],
  ["cluster add home", "cluster add needs HOST:PORT"],
  ["bucket set a", "bucket set needs a setting"],
  ["bucket ls --quota 5G", "bucket ls has no option --quota"],
  ["key create anna", "wrong number of arguments"],
  ["storage set --no-direct-shards", "storage set needs CODE"],
  ["ls --recursve", "did you mean --recursive?"],
  ["ui", "use `qdfs console`"],
])("`%s` is refused: %s", async (line, message) => {
  expect(await runCli(line.split(" "))).toEqual({ exit: 2, stdout: "", stderr: expect.stringContaining(message) });
});

test("`help token create` and `token create --help` print the same", async () => {
  const [asked, flagged] = await Promise.all([runCli(["help", "token", "create"]), runCli(["token", "create", "--help"])]);
  expect(asked).toEqual({ exit: 0, stderr: "", stdout: expect.stringContaining("--role") });
  expect(flagged).toEqual(asked);
});

test.each([
  [["key", ""], "create ls revoke"],
  [["help", "bucket", "c"], "create"],
  [["bucket", "set", "--quo"], "--quota"],
  [["bucket", "ls", "--quo"], ""],
])("%j is completed with %j", async (words, found) => {
  expect((await runCli(["completion", "words", "--", ...words])).stdout.trim().replaceAll("\n", " ")).toBe(found);
});
