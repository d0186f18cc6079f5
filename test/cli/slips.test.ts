/** Command lines that were copied from a page, or built by a script. */
import { expect, test } from "bun:test";
import { homedir } from "node:os";
import { Cli } from "clipanion";
import { findVerb } from "../../src/cli/entry/verbs.ts";
import { refuseEmpty, refuseGarbledFlags, withHome } from "../../src/cli/parsing/slips.ts";

const definitionsOf = async (name) => Cli.from(await findVerb(name).load()).definitions();

test("a flag with a typographic dash or an invisible character is not taken for a file", () => {
  for (const word of ["—dry-run", "–-dry-run", "‑‑dry-run", "--dry-run\u00a0", "--dry-run\r"])
    expect(() => refuseGarbledFlags(["/photos", word])).toThrow("type --dry-run again");
  expect(() => refuseGarbledFlags(["--dry-run", "-r", "—notes.txt", "-dash.txt", "--timeout=1 s"])).not.toThrow();
});

test("an empty argument is refused by commands that change something", () => {
  expect(() => refuseEmpty(findVerb("sync"), ["qdfs:/photos", ""])).toThrow("an argument of sync is empty");
  expect(() => refuseEmpty(findVerb("ls"), [""])).not.toThrow();
});

test("~ is the home directory in flags that name a local file, and nowhere else", async () => {
  const others = ["--zone=~/a", "--key-file=~key", "--", "--data=~/a"];
  const words = withHome(["--data=~/a", ...others], await definitionsOf("datanode"));
  expect(words).toEqual([`--data=${homedir()}/a`, ...others]);
});
