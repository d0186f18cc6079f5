/** `npm run build`: compiles dist/qdfs, a single self-contained executable. Does nothing if nothing has changed. */
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BYTECODE, compile, MACHINE_CODE, sourcesHash } from "./executable.ts";
import { DIST } from "./repository.ts";

const BINARY = join(DIST, "qdfs");
const STAMP = join(DIST, "qdfs.stamp");
/** Machine code takes most of the build's time, so QDFS_QUICK_BUILD=1 leaves it out while one works on the source. */
const OUTPUT = process.env.QDFS_QUICK_BUILD === "1" ? BYTECODE : MACHINE_CODE;

const hash = sourcesHash(OUTPUT);
if (!existsSync(BINARY) || !existsSync(STAMP) || readFileSync(STAMP, "utf8") !== hash) {
  // Compile to a temporary file and rename it. So a running qdfs keeps its file, and two builds do not interfere.
  const temporary = join(DIST, `.qdfs-${process.pid}`);
  const began = Bun.nanoseconds();
  process.stderr.write(`build: compiling dist/qdfs${OUTPUT === MACHINE_CODE ? ", which takes a minute or two" : ""}\n`);
  await compile(temporary, OUTPUT);
  rmSync(STAMP, { force: true });
  renameSync(temporary, BINARY);
  writeFileSync(STAMP, hash);
  process.stderr.write(`build: dist/qdfs in ${((Bun.nanoseconds() - began) / 1e9).toFixed(1)} s\n`);
}
