/**
 * `QDFS_PLANT=NAME bun --preload test/planted/plant.ts …` loads the sources with one planted bug. Fails if an edit does not
 * fit its source. Instead of a name, the variable may hold a mistake as JSON.
 */
import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { edited } from "./edited.ts";
import { HARMLESS, PLANTED_BUGS } from "./planted-bugs.ts";
import { UNIT_TEST_BUGS } from "./planted-unit-test-bugs.ts";

const name = process.env.QDFS_PLANT ?? "";
const bug = name.startsWith("{")
  ? JSON.parse(name)
  : [...PLANTED_BUGS, ...UNIT_TEST_BUGS, ...HARMLESS].find((candidate) => candidate.name === name);
if (bug === undefined) throw new Error(`unknown planted bug ${JSON.stringify(name)}`);
const files = edited(bug);

// The report of a failed property must show whether an expectation has failed, or something else.
fc.installGlobalPlugin(fc.defaultReporter({ includeErrorInReport: true }));

Bun.plugin({
  name: "plant",
  setup: (build) => {
    const filter = new RegExp(`(${[...files.keys()].map((path) => path.replaceAll(/[.\\/+]/g, "\\$&")).join("|")})$`);
    build.onLoad({ filter }, ({ path }) => ({ contents: files.get(path) ?? readFileSync(path, "utf8"), loader: "ts" }));
  },
});
