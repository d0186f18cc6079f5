/** Selects what takes part in a sync, with patterns as in .gitignore. */
import ignore from "ignore";
import { keyOf, type TreeItem } from "./side.ts";

export type IgnoreFilter = (item: Pick<TreeItem, "name" | "kind">) => boolean;

/**
 * With `included` alone, only files that match, or that are in a directory that matches, take part. With both, `included` brings
 * back what `excluded` left out.
 */
export function ignoredBy(excluded: readonly string[], included: readonly string[]): IgnoreFilter {
  if (excluded.length + included.length === 0) return () => false;
  const rules = ignore({ ignorecase: false, allowRelativePaths: true }); // in a cluster, names may begin with "../"
  if (excluded.length === 0) {
    rules.add(included);
    return (item) => item.kind !== "directory" && !rules.ignores(keyOf(item));
  }
  rules.add(excluded).add(included.map((pattern) => `!${pattern}`));
  return (item) => item.name !== "" && rules.ignores(keyOf(item));
}
