/** The TypeScript declarations of each release's `FileClient`, and the check that programs written against them still compile. */
import { copyFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../src/tools/repository.ts";
import { run } from "../../src/tools/run-command.ts";
import { scratch } from "../e2e/harness.ts";

const TSC = [join(ROOT, "node_modules/.bin/tsc"), "--ignoreConfig", "--target", "esnext"];
const RELEASED = join(import.meta.dir, "released");
const TYPES = "src/client/types.ts";

/** The program both implements the interface and calls it. */
const PROGRAM = `
  import type { FileClient as Released } from "./released.js";
  import type { FileClient as Today } from "./today.js";
  export const implement = (own: Released): Today => own;
  export const call = (client: Today): Released => client;`;

/** `root`: the sources of the release. */
export function recordTypes(root: string, commit: string): void {
  using dir = scratch();
  run([
    ...TSC,
    "--noCheck",
    "--removeComments",
    "--declaration",
    "--emitDeclarationOnly",
    "--outDir",
    dir.path,
    join(root, TYPES),
  ]);
  copyFileSync(join(dir.path, "types.d.ts"), join(RELEASED, `types-${commit}.txt`));
}

export function releasedTypes(): string[] {
  return readdirSync(RELEASED).filter((name) => name.startsWith("types-"));
}

/** Throws with the compiler's errors. `addition` is appended to today's types. */
export function compileAgainst(released: string, addition = ""): void {
  using dir = scratch();
  copyFileSync(join(RELEASED, released), join(dir.path, "released.d.ts"));
  copyFileSync(join(ROOT, TYPES), join(dir.path, "today.ts"));
  writeFileSync(join(dir.path, "today.ts"), addition, { flag: "a" });
  writeFileSync(join(dir.path, "program.ts"), PROGRAM);
  run([...TSC, "--strict", "--noEmit", "--module", "preserve", "program.ts"], dir.path);
}
