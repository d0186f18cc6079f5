/** `npm run scale`: measures the figures in "Many DataNodes" of docs/internals/scale.md. It needs Linux. */
import { parseArgs } from "node:util";
import { parseCount } from "../../src/core/base/units.ts";
import { markdownTable } from "../../src/tools/markdown.ts";
import { measureFiles } from "./many-files.ts";
import { measureNodes } from "./many-nodes.ts";

const { values } = parseArgs({
  options: { nodes: { type: "string", default: "1000" }, files: { type: "string", default: "10000" } },
});
const [nodes, files] = [parseCount(values.nodes, "--nodes", 0), parseCount(values.files, "--files", 0)];
if (nodes > 0)
  console.log(markdownTable([`with ${nodes} DataNodes`, ""], await measureNodes(Math.max(3, nodes))).join("\n"), "\n");
if (files > 0) console.log(markdownTable([`for one of ${files} files`, ""], await measureFiles(files)).join("\n"));
process.exit(0);
