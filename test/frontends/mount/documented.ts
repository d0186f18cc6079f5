/** The pages that state how a mount differs from a local disk. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../src/tools/repository.ts";

const PAGES = ["docs/guides/mount.md", "docs/reference/mount.md"];

export function isDocumented(words: string): boolean {
  return PAGES.some((page) => readFileSync(join(ROOT, page), "utf8").includes(words));
}
