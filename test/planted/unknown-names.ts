/** Asks the type checker which planted edits use names that do not exist. One run checks all of them. */
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { edited } from "./edited.ts";
import type { Mistake } from "./planted-bug.ts";

const ROOT = join(import.meta.dir, "..", "..");
/** Errors of syntax, and unknown names, fields and exports. Other errors are normal: an edit may leave code unused, for one. */
const NAME_ERROR = /\.planted-(\d+)\.ts\(.*?\): error TS(?:1[01]\d\d|2304|2305|2339|2551|2552|2561|2662|2663|2724|18004): (.*)/g;

/** The errors, each after the name of its mistake. */
export async function unknownNames(mistakes: readonly Mistake[]): Promise<string[]> {
  const copy = mkdtempSync(join(tmpdir(), "qdfs-planted-"));
  try {
    for (const name of ["src", "package.json", "tsconfig.json"]) cpSync(join(ROOT, name), join(copy, name), { recursive: true });
    symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"));
    // Each edited text lies beside its source, so its imports stay right.
    for (const [index, mistake] of mistakes.entries())
      for (const [path, text] of edited(mistake))
        writeFileSync(join(copy, relative(ROOT, path).replace(/\.ts$/, `.planted-${index}.ts`)), text);
    const child = Bun.spawn([join(ROOT, "node_modules/.bin/tsc"), "--noEmit", "--pretty", "false"], { cwd: copy });
    const errors = (await new Response(child.stdout).text()).matchAll(NAME_ERROR);
    // Below a condition that an edit has made constant, values have the type `never`, which has no fields.
    return [...errors]
      .filter(([line]) => !line.includes("type 'never'"))
      .map(([, index, message]) => `${mistakes[Number(index)]?.name}: ${message}`);
  } finally {
    rmSync(copy, { recursive: true });
  }
}
