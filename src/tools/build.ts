/** `npm run build`: compiles dist/qdfs, a single self-contained executable. Does nothing if nothing has changed. */
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bundlePage } from "../console/bundle.ts";
import { PUBLIC_PATH } from "../console/page-files.ts";
import { ROOT } from "./repository.ts";

const DIST = join(ROOT, "dist");
const BINARY = join(DIST, "qdfs");
const STAMP = join(DIST, "qdfs.stamp");
/**
 * `--aot` makes machine code instead of JavaScript: commands start in half the time, and servers need no time to warm up. It
 * takes most of the build's time, so QDFS_QUICK_BUILD=1 leaves it out while one works on the source.
 */
const AHEAD_OF_TIME: readonly string[] = process.env.QDFS_QUICK_BUILD === "1" ? ["--bytecode", "--format=esm"] : ["--aot"];

/** A hash of everything that goes into the executable: the sources, the locked packages and this compiler. */
function sourcesHash(): string {
  const hasher = new Bun.CryptoHasher("sha256");
  const files = ["{src,proto}/**/*", "package.json", "package-lock.json"].flatMap((pattern) => [
    ...new Bun.Glob(pattern).scanSync({ cwd: ROOT }),
  ]);
  // The other tools are not part of the executable.
  const parts = files.filter((file) => !file.startsWith("src/tools/") || file === "src/tools/build.ts");
  for (const file of parts.sort()) hasher.update(`${file}\n`).update(readFileSync(join(ROOT, file)));
  return hasher.update(`${Bun.version} ${process.platform} ${process.arch} ${AHEAD_OF_TIME}`).digest("hex");
}

/** The files of the page (console/page-files.ts). Their paths are passed to the compiler, which puts them into the executable. */
async function bundled(): Promise<readonly string[]> {
  const directory = join(DIST, "page");
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory);
  return (await bundlePage(PUBLIC_PATH)).map(({ name, packed }) => {
    const path = join(directory, `${name}.gz`);
    writeFileSync(path, packed);
    return path;
  });
}

async function compile(target: string): Promise<void> {
  const run = Bun.spawnSync(
    [
      process.execPath,
      "build",
      "--compile",
      ...AHEAD_OF_TIME,
      "--no-compile-autoload-dotenv",
      "--no-compile-autoload-bunfig",
      "src/main.ts",
      "src/s3/hash-worker.ts",
      "--loader=.gz:file",
      ...(await bundled()),
      "--outfile",
      target,
    ],
    { cwd: ROOT, stdout: "pipe", stderr: "pipe" },
  );
  if (run.exitCode === 0) return;
  process.stderr.write(`${run.stdout.toString()}${run.stderr.toString()}build: bun build failed\n`);
  process.exit(1);
}

const hash = sourcesHash();
if (!existsSync(BINARY) || !existsSync(STAMP) || readFileSync(STAMP, "utf8") !== hash) {
  mkdirSync(DIST, { recursive: true });
  // Compile to a temporary file and rename it. So a running qdfs keeps its file, and two builds do not interfere.
  const temporary = join(DIST, `.qdfs-${process.pid}`);
  const began = Bun.nanoseconds();
  await compile(temporary);
  rmSync(STAMP, { force: true });
  renameSync(temporary, BINARY);
  writeFileSync(STAMP, hash);
  process.stderr.write(`build: dist/qdfs in ${((Bun.nanoseconds() - began) / 1e9).toFixed(1)} s\n`);
}
