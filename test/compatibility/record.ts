/** `npm run record-surface [COMMIT]`: adds the surface of the working tree, or of a commit, to released/. It removes nothing. */
import { symlinkSync } from "node:fs";
import { join, resolve } from "node:path";
import { $ } from "bun";
import { builtBinary, scratch } from "../support/harness.ts";
import { releaseOf } from "../support/old-release.ts";
import { recordTypes } from "./released-types.ts";
import { addToReleased, KINDS } from "./surface.ts";
import { survey, type Version } from "./survey.ts";

const ROOT = resolve(import.meta.dir, "../..");
/** A line that only some surveys find would make the test fail at random. */
const SURVEYS = 3;

async function record(version: Version): Promise<void> {
  const surfaces = [];
  for (let count = 0; count < SURVEYS; count++) surfaces.push(await survey(version));
  for (const kind of KINDS) {
    const found = surfaces.map((surface) => surface[kind]);
    const steady = found.reduce((a, b) => a.intersection(b));
    for (const line of found.reduce((a, b) => a.union(b)).difference(steady)) console.log(`left out, as it varies: ${line}`);
    console.log(`${kind}: ${addToReleased(kind, steady)} new lines`);
  }
}

const [commit] = process.argv.slice(2);
if (commit === undefined) {
  await record({ binary: builtBinary(), root: ROOT });
} else {
  using dir = scratch();
  await $`git archive ${commit} src proto package.json | tar -x -C ${dir.path}`.cwd(ROOT);
  symlinkSync(join(ROOT, "node_modules"), join(dir.path, "node_modules"));
  await record({ binary: releaseOf(commit), root: dir.path });
  recordTypes(dir.path, commit);
}
