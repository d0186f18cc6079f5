import { type Block, joinBlocks } from "../markdown.ts";
import { commandsPage } from "./commands.ts";
import { environmentPage } from "./environment.ts";
import { findingsPage } from "./findings.ts";
import { limitsPage } from "./limits.ts";
import { metricsPage } from "./metrics.ts";
import { s3OperationsPage } from "./s3-operations.ts";

/** The text of each page of the reference, by its file. */
export async function referencePages(): Promise<ReadonlyMap<string, string>> {
  const pages: Readonly<Record<string, readonly Block[]>> = {
    commands: await commandsPage(),
    environment: environmentPage(),
    findings: findingsPage(),
    limits: limitsPage(),
    metrics: metricsPage(),
    "s3-operations": s3OperationsPage(),
  };
  return new Map(
    Object.entries(pages).map(([name, blocks]) => {
      const note = `<!-- \`npm run docs\` writes this page: src/tools/reference/${name}.ts -->`;
      return [`docs/reference/${name}.md`, joinBlocks([[note], ...blocks])];
    }),
  );
}
