/** The TypeScript declarations of each release's interfaces, and the check that programs written against them still compile. */
import { copyFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../src/tools/repository.ts";
import { run } from "../../src/tools/run-command.ts";
import { scratch } from "../support/harness.ts";

const TSC = [join(ROOT, "node_modules/.bin/tsc"), "--ignoreConfig", "--target", "esnext"];
const DECLARATIONS_ONLY = ["--noCheck", "--removeComments", "--declaration", "--emitDeclarationOnly"];
const RELEASED = join(import.meta.dir, "released");
/** The interfaces that a program may implement, and their modules in src/client. */
const INTERFACES = [
  { name: "FileClient", module: "types" },
  { name: "UserManagement", module: "user-types" },
];

interface ReleasedInterface {
  readonly name: string;
  readonly module: string;
  /** The recorded declarations in released/. */
  readonly file: string;
}

const sourceOf = (root: string, module: string): string => join(root, "src/client", `${module}.ts`);

/** The program both implements the interface and calls it. */
const programFor = (name: string): string => `
  import type { ${name} as Released } from "./released.js";
  import type { ${name} as Today } from "./today.js";
  export const implement = (own: Released): Today => own;
  export const call = (client: Today): Released => client;`;

/** `root`: the sources of the release. Types that an earlier release had, too, are not recorded again. */
export function recordTypes(root: string, commit: string): void {
  using dir = scratch();
  for (const { module } of INTERFACES.filter(({ module }) => existsSync(sourceOf(root, module)))) {
    run([...TSC, ...DECLARATIONS_ONLY, "--outDir", dir.path, sourceOf(root, module)]);
    const types = readFileSync(join(dir.path, `${module}.d.ts`), "utf8");
    const isRecorded = releasedInterfaces().some(({ file }) => readFileSync(join(RELEASED, file), "utf8") === types);
    if (!isRecorded) writeFileSync(join(RELEASED, `${module}-${commit}.txt`), types);
  }
}

export function releasedInterfaces(): ReleasedInterface[] {
  const files = readdirSync(RELEASED);
  return INTERFACES.flatMap((one) => files.filter((file) => file.startsWith(`${one.module}-`)).map((file) => ({ ...one, file })));
}

/** Throws with the compiler's errors. `addition` is appended to today's types. */
export function compileAgainst({ name, module, file }: ReleasedInterface, addition = ""): void {
  using dir = scratch();
  copyFileSync(join(RELEASED, file), join(dir.path, "released.d.ts"));
  copyFileSync(sourceOf(ROOT, module), join(dir.path, "today.ts"));
  writeFileSync(join(dir.path, "today.ts"), addition, { flag: "a" });
  writeFileSync(join(dir.path, "program.ts"), programFor(name));
  run([...TSC, "--strict", "--skipDefaultLibCheck", "--noEmit", "--module", "preserve", "program.ts"], dir.path);
}
