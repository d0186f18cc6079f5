/**
 * `npm run renew-seeds -- [NAME…]` searches for a seed that exposes each of these planted bugs, or all of them, and writes it
 * into the bug's entry. Exits with 1 if a bug is not found.
 */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { forEachConcurrently } from "../../src/core/base/concurrency/parallel.ts";
import type { PlantedBug } from "./planted-bug.ts";
import { PLANTED_BUGS } from "./planted-bugs.ts";
import { findSeed, isViolation } from "./seed-search.ts";

/** The file that declares the bug, and its text with the new seed. */
export function withSeed(bug: PlantedBug, seed: number): { readonly file: string; readonly text: string } {
  // The seed is either a property of an object, or the third argument of `bug(…)`.
  const name = RegExp.escape(`"${bug.name}"`);
  const entry = new RegExp(String.raw`(name: ${name},[^]*?\bseed: |bug\(\s*${name},\s*".*?",\s*)([\d_]+)`);
  const literal = seed < 10_000 ? `${seed}` : seed.toLocaleString("en-US").replaceAll(",", "_");
  for (const file of new Bun.Glob("planted-*.ts").scanSync({ cwd: import.meta.dir, absolute: true })) {
    const text = readFileSync(file, "utf8");
    if (Number(entry.exec(text)?.[2]?.replaceAll("_", "")) === bug.seed)
      return { file, text: text.replace(entry, (_, before: string) => before + literal) };
  }
  throw new Error(`no entry of ${bug.name} has the seed ${bug.seed}`);
}

async function renew(names: readonly string[]): Promise<number> {
  const unknown = names.filter((name) => !PLANTED_BUGS.some((bug) => bug.name === name));
  if (unknown.length > 0) {
    process.stderr.write(`the simulator has no planted bug named ${unknown.join(", ")}\n`);
    return 2;
  }
  let exitCode = 0;
  const bugs = PLANTED_BUGS.filter(({ name }) => names.length === 0 || names.includes(name));
  await forEachConcurrently(bugs, availableParallelism(), async (bug) => {
    const found = await findSeed(bug);
    if (found.seed === undefined || !isViolation(found)) {
      process.stderr.write(`${bug.name}: not found: ${found.what ?? "no seed causes a violation"}\n`);
      exitCode = 1;
    } else if (found.seed === bug.seed) process.stdout.write(`${bug.name}: seed ${bug.seed} still finds it\n`);
    else {
      const { file, text } = withSeed(bug, found.seed);
      writeFileSync(`${file}.new`, text);
      renameSync(`${file}.new`, file); // another search may be loading the file
      process.stdout.write(`${bug.name}: seed ${bug.seed} is now ${found.seed}\n`);
    }
  });
  return exitCode;
}

if (import.meta.main) process.exitCode = await renew(process.argv.slice(2));
