/** The released declarations of the library's interfaces, and the check that programs written against them still compile. */
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../src/tools/repository.ts";
import { run } from "../../src/tools/run-command.ts";
import { scratch } from "../support/harness.ts";

const TSC = [join(ROOT, "node_modules/.bin/tsc"), "--ignoreConfig", "--target", "esnext"];
const DECLARATIONS_ONLY = ["--noCheck", "--removeComments", "--declaration", "--emitDeclarationOnly"];
const RELEASED = join(import.meta.dir, "released");
/** The interfaces that a program may implement, and their modules in src/client. */
export const INTERFACES: readonly ReleasedInterface[] = [
  { name: "FileClient", module: "types" },
  { name: "UserManagement", module: "user-types" },
];

interface ReleasedInterface {
  readonly name: string;
  readonly module: string;
}

const sourceOf = (module: string): string => join(ROOT, "src/client", `${module}.ts`);

/** The program both implements the interface and calls it. */
const programFor = (name: string): string => `
  import type { ${name} as Released } from "./released.js";
  import type { ${name} as Today } from "./today.js";
  export const implement = (own: Released): Today => own;
  export const call = (client: Today): Released => client;`;

export function recordTypes(): void {
  using dir = scratch();
  for (const { module } of INTERFACES) {
    run([...TSC, ...DECLARATIONS_ONLY, "--outDir", dir.path, sourceOf(module)]);
    copyFileSync(join(dir.path, `${module}.d.ts`), join(RELEASED, `${module}.txt`));
  }
}

/** Throws with the compiler's errors. `addition` is appended to today's types. */
export function compileAgainst({ name, module }: ReleasedInterface, addition = ""): void {
  using dir = scratch();
  copyFileSync(join(RELEASED, `${module}.txt`), join(dir.path, "released.d.ts"));
  copyFileSync(sourceOf(module), join(dir.path, "today.ts"));
  writeFileSync(join(dir.path, "today.ts"), addition, { flag: "a" });
  writeFileSync(join(dir.path, "program.ts"), programFor(name));
  run([...TSC, "--strict", "--skipDefaultLibCheck", "--noEmit", "--module", "preserve", "program.ts"], dir.path);
}
