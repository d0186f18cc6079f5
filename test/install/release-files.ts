/**
 * The files of a release, made as the manual says, outside the checkout. That takes minutes, so all test files share them, and
 * they are kept until the sources change. QDFS_RELEASE=DIR takes the files of an existing release instead.
 */
import { existsSync, mkdirSync, readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { VERSION } from "../../src/core/base/version.ts";
import { ROOT } from "../../src/tools/repository.ts";
import { scratch } from "../support/harness.ts";
import { bash, block, RunningProcess } from "./shell.ts";
import { commitSources, sourceFiles } from "./user.ts";

const CACHE = join(ROOT, "build/release");
const NOT_RELEASED = /^(test|deploy\/helm)\//;

/** Bun installs the locked packages in a tenth of the time that the command's own `npm ci` would take. npm.test.ts runs that. */
const MAKE = `if [ -e "$0" ]; then exit; fi
  "$1" install --ignore-scripts --no-save
  ${block("docs/start/install.md", "release")}
  rm -rf "$(dirname "$0")"/*
  mv dist "$0.new"
  mv "$0.new" "$0"`;

function hashSources(): string {
  const hasher = new Bun.CryptoHasher("sha256");
  for (const file of sourceFiles())
    if (!NOT_RELEASED.test(file)) hasher.update(`${file}\n`).update(readFileSync(join(ROOT, file)));
  return hasher.digest("hex").slice(0, 16);
}

async function makeRelease(): Promise<string> {
  const dist = join(CACHE, hashSources());
  if (existsSync(dist)) return dist;
  using sources = scratch();
  commitSources(sources.path);
  mkdirSync(CACHE, { recursive: true });
  // Several test files may need the release at once, and only the first makes it.
  await new RunningProcess(["flock", `${CACHE}.lock`, ...bash(MAKE), dist, process.execPath], { cwd: sources.path }).ok();
  return dist;
}

let directory: Promise<string> | undefined;

/** The directory with the files. The programs that make them must be installed, as by tools.sh. */
export async function release(): Promise<string> {
  if (process.env.QDFS_RELEASE !== undefined) return realpathSync(process.env.QDFS_RELEASE);
  directory ??= makeRelease();
  return await directory;
}

export async function imageArchive(): Promise<string> {
  return join(await release(), `qdfs-${VERSION}-linux-x64.oci.tar`);
}
