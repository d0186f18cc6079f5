import { expect, test } from "bun:test";
import fc from "fast-check";
import { shellCommand } from "../../src/base/shell.ts";
import { hasControls } from "../../src/base/words.ts";

const NASTY = [..."'\"\\$`!*?~#;&|<>(){}[]= \t\n-aé日", "\u001b", "\u0085", "\u202e", "😀"];

test("a suggested command quotes only what needs it", () => {
  expect(shellCommand`qdfs get ${"/a/b.txt"} ${"my file"} --at ${3}`).toBe("qdfs get /a/b.txt 'my file' --at 3");
  expect(shellCommand`qdfs rm ${["/it's", ""]}`).toBe("qdfs rm '/it'\\''s' ''");
  expect(shellCommand`qdfs ls ${[]} /`).toBe("qdfs ls /");
  expect(shellCommand`cat ${"a\nb"}`).toBe("cat $'a\\x0ab'");
});

test("a shell reads every value of a suggested command as the one word that it is", () => {
  const words = fc.sample(fc.string({ unit: fc.constantFrom(...NASTY), maxLength: 8 }), { numRuns: 500, seed: 1 });
  const line = shellCommand`printf '%s\\0' ${words}`;
  expect(hasControls(line)).toBe(false);
  expect(Bun.spawnSync(["bash", "-c", line]).stdout.toString().split("\0").slice(0, -1)).toEqual(words);
});
