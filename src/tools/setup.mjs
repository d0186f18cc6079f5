#!/usr/bin/env node
// Makes node_modules match package-lock.json, and checks that Bun's binary runs. Uses only plain Node.js, because
// it runs before anything is installed. Prints nothing when there is nothing to do.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "..", "..");
const MODULES = join(ROOT, "node_modules");
const STAMP = join(MODULES, ".qdfs-setup");
/** Overrides what we inherit from the npm that runs this script, such as --global, and what NODE_ENV=production implies. */
const OWN_SETTINGS = [
  `--prefix=${ROOT}`,
  "--no-global",
  "--location=project",
  "--no-dry-run",
  "--include=dev",
  "--include=optional",
];

/**
 * These packages ship their binaries, and say `gypfile: false`. npm leaves that out whenever it writes the lock file, and then
 * goes by the lock file. So `npm install`, which it also runs for a git URL, would need Python and a compiler.
 */
const PREBUILT = ["better-sqlite3", "better-sqlite3-multiple-ciphers"];

/** The text of the lock file, in which PREBUILT are marked again if npm has rewritten it. */
function markedLock() {
  const path = join(ROOT, "package-lock.json");
  const lock = JSON.parse(readFileSync(path, "utf8"));
  const unmarked = PREBUILT.map((name) => lock.packages[`node_modules/${name}`]).filter((entry) => entry.gypfile !== false);
  for (const entry of unmarked) entry.gypfile = false;
  const text = `${JSON.stringify(lock, null, 2)}\n`;
  if (unmarked.length > 0) writeFileSync(path, text);
  return text;
}

const lockText = markedLock();
const lockHash = createHash("sha256").update(`${lockText}\n${process.platform} ${process.arch}`).digest("hex");

/** The package's version as installed; undefined when it is not. */
function installedVersion(folder) {
  try {
    return JSON.parse(readFileSync(join(ROOT, folder, "package.json"), "utf8")).version;
  } catch {
    return undefined;
  }
}

/** True when every package that this platform needs is there in the locked version, whoever installed it. */
function isInstalled() {
  if (!existsSync(MODULES)) return false;
  const packages = Object.entries(JSON.parse(lockText).packages);
  return packages.every(
    ([folder, entry]) => folder === "" || entry.optional === true || installedVersion(folder) === entry.version,
  );
}

function bunRuns() {
  const run = spawnSync(join(MODULES, ".bin", "bun"), ["--version"], { encoding: "utf8" });
  return run.status === 0 && run.stdout.trim() === installedVersion("node_modules/bun");
}

function npm(...args) {
  // npm_execpath: the npm that runs this script, found even when it is not on PATH.
  const script = process.env.npm_execpath;
  const [command, first] = script?.endsWith(".js") ? [process.execPath, [script]] : ["npm", []];
  const run = spawnSync(command, [...first, ...args], { cwd: ROOT, stdio: ["ignore", 2, 2] });
  if (run.error !== undefined) fail(`npm cannot be started: ${run.error.message}`);
  return run.status === 0;
}

function fail(message) {
  process.stderr.write(`setup: ${message}\n`);
  process.exit(1);
}

function isStamped() {
  return existsSync(STAMP) && readFileSync(STAMP, "utf8") === lockHash;
}

const [major = 0] = process.versions.node.split(".").map(Number);
if (major < 26) fail(`Node.js 26 or newer is needed, this is ${process.version}`);

if (!(isStamped() && bunRuns())) {
  if (!isInstalled()) {
    process.stderr.write("setup: installing dependencies (npm ci); with the first build, this takes a minute or two\n");
    // Skip install scripts: npm would compile better-sqlite3, which already ships the binary we use. Bun's script runs below.
    if (!npm("ci", ...OWN_SETTINGS, "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"))
      fail("npm ci failed; see above");
  }
  if (!bunRuns()) {
    // Run Bun's install script, which npm skipped. It puts the binary for this platform in place.
    spawnSync(process.execPath, [join(MODULES, "bun", "install.js")], { cwd: join(MODULES, "bun"), stdio: ["ignore", 2, 2] });
    if (!bunRuns()) fail("Bun's binary does not run here; `node_modules/.bin/bun --version` says why");
  }
  writeFileSync(STAMP, lockHash);
}
