/** What people type who know other programs, and the answer that they get. */

import { expect, test } from "bun:test";
import { findVerb, VERBS } from "../../src/cli/entry/verbs.ts";
import { OTHER_NAMES, unknownCommand } from "../../src/cli/parsing/other-names.ts";

test.each([
  ["copy", "qdfs has no command `copy`: use `qdfs cp`"],
  ["MOVE", "qdfs has no command `MOVE`: use `qdfs mv`"],
  ["undo", "qdfs has no command `undo`: use `qdfs restore`"],
  ["cd", "qdfs cannot change the directory: use full paths instead"],
  ["quota", "qdfs has no command `quota`: use `qdfs bucket set NAME --quota SIZE`"],
  ["gateway", "qdfs has no command `gateway`: use `qdfs s3`"],
  ["state", "qdfs has no command `state`: use `qdfs status`"],
  ["frobnicate", 'unknown command "frobnicate"'],
])("%s: %s", (typed, answer) => {
  expect(unknownCommand(typed, VERBS)).toMatchObject({ code: "BAD_USAGE", message: answer });
});

test.each([
  ["client --supernode db:7000 get /a", "`qdfs get` without it"],
  ["client write a", "use `qdfs put`"],
  ["client", "`qdfs put`, `qdfs get` or `qdfs ls`"],
  ["dfs -ls /", "`qdfs ls` without it"],
  ["start datanode", "`qdfs datanode` without it"],
  ["start", "use `qdfs up`"],
  ["copy backup /old", "use `qdfs cp`"],
])("a word before the command is recognized, and a file name after it is not: %s", (line, answer) => {
  const [name = "", ...rest] = line.split(" ");
  expect(unknownCommand(name, VERBS, rest).message).toContain(answer);
});

test("what people try first has an answer", () => {
  const typed = `copy copyto move delete rmdir lsl lsf lsd size rcat listremotes config mb rb undo head info
    alias touch remotes ncdu dir type download upload link serve umount`;
  expect(typed.split(/\s+/).filter((name) => unknownCommand(name, VERBS).message.startsWith("unknown"))).toEqual([]);
});

test("every other name is there once, is no command itself, and leads to a command that exists", () => {
  const names = OTHER_NAMES.flatMap((other) => other.names);
  expect(names.filter((name, index) => names.indexOf(name) !== index || findVerb(name) !== undefined)).toEqual([]);
  const used = OTHER_NAMES.flatMap(({ use, note = "" }) => [...`${use} ${note}`.matchAll(/`qdfs (\S+?)[` ]/g)]);
  expect(used.map(([, verb = ""]) => verb).filter((verb) => findVerb(verb) === undefined)).toEqual([]);
});
