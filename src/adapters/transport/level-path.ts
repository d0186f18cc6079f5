/**
 * The store level in the paths of the HTTP requests between our own programs (P45). It is in the path, and not in a header, so
 * that even a server that knows nothing of this check cannot carry the request out.
 */
import { QdfsError } from "../../core/base/errors.ts";
import { otherLevelIn, STORE_LEVEL } from "../../core/cluster/levels/store-level.ts";

const LEVELLED = /^(.*)\/level-(\d{1,6})$/;

export function withLevel(path: string): string {
  return `${path}/level-${STORE_LEVEL}`;
}

/** The reverse of `withLevel`. A path without a level has level 0. */
export function splitLevel(pathname: string): { readonly path: string; readonly level: number } {
  const [, path = pathname, level = "0"] = LEVELLED.exec(pathname) ?? [];
  return { path, level: Number(level) };
}

/** The level of a server that has refused such a request for its level. One below level 7 only quotes the path as unknown. */
export function refusingLevelIn(error: unknown): number | undefined {
  return error instanceof QdfsError && error.message.endsWith(withLevel("")) ? 0 : otherLevelIn(error);
}
