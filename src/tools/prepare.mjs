#!/usr/bin/env node
// Builds the npm package. npm runs this for `npm pack`, for `npm install` in a clone, and when it installs qdfs from a git URL.
// Uses only plain Node.js, because nothing may be installed yet.
import { spawnSync } from "node:child_process";
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = realpathSync(fileURLToPath(new URL("../..", import.meta.url)));

/**
 * For a git URL, npm clones into a temporary directory, runs a second npm there to install the dependencies, and packs the clone.
 * The second npm inherits --global. So it replaces the package's new, empty directory by a link to the clone, which is removed
 * afterwards: npm reports success, and there is no command. Returns that link, if this is the second npm's run.
 */
function linkToTemporaryClone() {
  const { _PACOTE_NO_PREPARE_: cloned, npm_config_global_prefix: prefix } = process.env;
  if (cloned === undefined || prefix === undefined) return undefined;
  const path = join(prefix, "lib/node_modules/qdfs");
  return existsSync(path) && lstatSync(path).isSymbolicLink() && realpathSync(path) === ROOT ? path : undefined;
}

function run(program, script) {
  // `npm pack` prints the name of the tarball, and scripts read it. So nothing else goes to stdout.
  const { status } = spawnSync(program, [join("src/tools", script)], { cwd: ROOT, stdio: ["ignore", 2, 2] });
  if (status !== 0) process.exit(1);
}

run(process.execPath, "setup.mjs");
for (const script of ["build.ts", "build-library.ts", "build-package.ts"]) run(join(ROOT, "node_modules/.bin/bun"), script);

const link = linkToTemporaryClone();
if (link !== undefined) {
  unlinkSync(link);
  mkdirSync(link);
}
