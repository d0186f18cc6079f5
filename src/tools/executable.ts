/** Compiles qdfs into a single self-contained executable, for this machine or for another platform. */

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bundlePage } from "../frontends/console/bundle.ts";
import { PUBLIC_PATH } from "../frontends/console/page-files.ts";
import { PACKAGE_EDITS } from "./package-edits.ts";
import { DIST, ROOT } from "./repository.ts";

const ENTRY_POINTS: readonly string[] = [
  "src/main.ts",
  "src/adapters/storage/claims/claim-worker.ts",
  "src/frontends/s3-protocol/hash-worker.ts",
  "src/frontends/mount/fuse/wake-worker.ts",
  "src/frontends/mount/fuse/notice-worker.ts",
];
/** What the bundler reads. The list of licences is made from the same input. */
export const PROGRAM_INPUT = {
  entrypoints: ENTRY_POINTS.map((file) => join(ROOT, file)),
  target: "bun",
  plugins: [PACKAGE_EDITS],
} satisfies Bun.BuildConfig;

type Output = Pick<Bun.CompileBuildOptions, "aot" | "target" | "executablePath">;
/** Machine code instead of JavaScript: commands start in half the time, and servers need no time to warm up. */
export const MACHINE_CODE: Output = { aot: true };
/** Quick to compile, and the only choice for another platform. */
export const BYTECODE: Output = { aot: false };

const SOURCES: readonly string[] = ["src", "proto", "package.json", "package-lock.json"];
/** The other tools have no effect on the executable. */
const COMPILING_TOOLS: readonly string[] = ["src/tools/build.ts", "src/tools/executable.ts", "src/tools/package-edits.ts"];
const COMMIT_DIGITS = 8;

/**
 * A hash of everything that goes into the executable: the sources, the locked packages and this compiler. The commit is left out.
 * An executable names the commit that it was compiled from, and that stays true when a later commit has the same sources.
 */
export function sourcesHash(output: Output): string {
  const hasher = new Bun.CryptoHasher("sha256");
  const patterns = SOURCES.map((source) => (source.endsWith(".json") ? source : `${source}/**/*`));
  const files = patterns.flatMap((pattern) => [...new Bun.Glob(pattern).scanSync({ cwd: ROOT })]);
  const parts = files.filter((file) => !file.startsWith("src/tools/") || COMPILING_TOOLS.includes(file));
  for (const file of parts.sort()) hasher.update(`${file}\n`).update(readFileSync(join(ROOT, file)));
  return hasher.update(`${Bun.version} ${process.platform} ${process.arch} ${JSON.stringify(output)}`).digest("hex");
}

/** The commit of the sources, with `-modified` if they differ from it. Empty if nobody knows it. */
export function currentCommit(): string {
  // Without this check, git would describe a repository that the sources were unpacked in.
  if (!existsSync(join(ROOT, ".git")) || Bun.which("git") === null) {
    // npm fetches a repository from a well-known host as an archive, and names the commit only here.
    const fetched = /#([0-9a-f]{40})$/.exec(process.env._PACOTE_NO_PREPARE_ ?? "")?.[1];
    return (process.env.QDFS_COMMIT ?? fetched ?? "").slice(0, COMMIT_DIGITS);
  }
  const git = (...args: string[]): string => Bun.spawnSync(["git", ...args], { cwd: ROOT }).stdout.toString();
  const commit = git("rev-parse", "--verify", "--quiet", "HEAD").trim().slice(0, COMMIT_DIGITS);
  // An `npm install` may rewrite the lock file without changing a version.
  const changes = git("status", "--porcelain", "--", ...SOURCES, ":!package-lock.json");
  return commit === "" || changes === "" ? commit : `${commit}-modified`;
}

/** `output`: MACHINE_CODE or BYTECODE, and what chooses another platform. Throws with what the compiler said. */
export async function compile(outfile: string, output: Output): Promise<void> {
  mkdirSync(DIST, { recursive: true });
  const page = mkdtempSync(join(DIST, ".page-"));
  try {
    await Bun.build({
      ...PROGRAM_INPUT,
      entrypoints: [...PROGRAM_INPUT.entrypoints, ...(await writePage(page))],
      // The root decides the paths of the workers in the executable (s3-protocol/hash-thread.ts, mount/fuse/threads.ts).
      root: join(ROOT, "src"),
      loader: { ".gz": "file" },
      define: { QDFS_COMMIT: JSON.stringify(currentCommit()) },
      format: "esm",
      bytecode: !output.aot,
      compile: { ...output, outfile, autoloadDotenv: false, autoloadBunfig: false },
    });
  } finally {
    rmSync(page, { recursive: true });
  }
}

/**
 * Writes the files of the web console (console/page-files.ts). The compiler gets their paths, and embeds them in the executable.
 */
async function writePage(directory: string): Promise<readonly string[]> {
  return (await bundlePage(PUBLIC_PATH)).map(({ name, packed }) => {
    const path = join(directory, `${name}.gz`);
    writeFileSync(path, packed);
    return path;
  });
}
