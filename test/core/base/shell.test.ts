import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { VERBS } from "../../../src/cli/entry/verbs.ts";
import { shellCommand } from "../../../src/core/base/shell.ts";
import { hasControls } from "../../../src/core/base/text.ts";

const NASTY = [..."'\"\\$`!*?~#;&|<>(){}[]= \t\n-aé日", "\u001b", "\u0085", "\u202e", "😀"];

test("a suggested command quotes only what needs it", () => {
  expect(shellCommand`qdfs get ${"/a/b.txt"} ${"my file"} --at ${3}`).toBe("qdfs get /a/b.txt 'my file' --at 3");
  expect(shellCommand`qdfs rm ${["/it's", ""]}`).toBe("qdfs rm '/it'\\''s' ''");
  expect(shellCommand`qdfs ls ${[]} /`).toBe("qdfs ls /");
  expect(shellCommand`cat ${"a\nb"}`).toBe("cat $'a\\x0ab'");
});

test("a shell reads every value of a suggested command as the one word that it is", async () => {
  const words = await fc.sample(fc.string({ unit: fc.constantFrom(...NASTY), maxLength: 8 }), { numRuns: 500, seed: 1 });
  const line = shellCommand`printf '%s\\0' ${words}`;
  expect(hasControls(line)).toBe(false);
  expect(Bun.spawnSync(["bash", "-c", line]).stdout.toString().split("\0").slice(0, -1)).toEqual(words);
});

const VERB = `(?:${VERBS.map(({ name }) => name).join("|")})`;
/** `qdfs VERB …` or `export NAME=` with a value, before punctuation has ended the command. */
const WITH_VALUE = new RegExp(`(?:qdfs ${VERB}(?! is )(?: (?:(?![,.;:] )[^\`"#)])*?)?|\\\\\`qdfs |export [A-Z_]+=)\\$\\{`);
const isUnquoted = (line) => WITH_VALUE.test(line.replace(/shellCommand`[^`]*/g, ""));

test("every suggested command with a value is built by shellCommand", () => {
  const value = "$".concat("{name}");
  const wrong = [`qdfs rm -r ${value}`, `see \\\`qdfs ${value}`, `export A=${value}`, `qdfs quorum set n=3,w=${value}`];
  expect(wrong.filter((line) => !isUnquoted(line))).toEqual([]);
  const root = join(import.meta.dir, "../../..");
  const files = [...new Bun.Glob("src/**/*.{ts,tsx}").scanSync(root)].filter((file) => !file.startsWith("src/tools/"));
  const found = files.flatMap((file) =>
    readFileSync(join(root, file), "utf8")
      .split("\n")
      .flatMap((line, index) => (isUnquoted(line) ? [`${file}:${index + 1}: ${line.trim()}`] : [])),
  );
  expect(found.sort()).toEqual([]);
});
