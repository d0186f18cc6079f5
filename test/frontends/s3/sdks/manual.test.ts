import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../../src/tools/repository.ts";
import { CLIENTS } from "./all-clients.ts";

const page = readFileSync(join(ROOT, "docs/reference/s3-sdks.md"), "utf8");

test("the manual lists exactly the clients of the matrix, with their versions and exceptions", () => {
  const rows = CLIENTS.map(({ language, name, version, isOnShortList, lacks = [], exceptions = {} }) => {
    const notes = [
      ...(lacks.length > 0 ? [`It has no call for: ${lacks.join(", ")}.`] : []),
      ...Object.entries(exceptions).map(([step, reason]) => `**The step ${step} fails.** ${reason}`),
    ];
    return `| ${language} | ${name} | ${version} | ${isOnShortList ? "yes" : "no"} | ${notes.join(" ")} |`;
  });
  expect(page.match(/^\| .*/gm)?.slice(1), `The rows should be:\n${rows.join("\n")}`).toEqual(rows);
});
