/** Which directories a user or service may list. The SuperNode checks this for each request. */
import { QdfsError } from "../base/errors.ts";
import type { Path } from "../base/ids.ts";
import { checkedDirectory, markerOf } from "../base/register-name.ts";
import type { Grant } from "../ports.ts";
import { covers } from "./table.ts";

/**
 * The subdirectories of `directory` that lead to the grant's prefixes. Undefined if the grant covers all of `directory`.
 * @throws QdfsError BAD_PATH; ACCESS_DENIED: nothing of it may be seen, or it is to be listed with everything below
 */
export function pathsToGrantedDirectories(
  directory: string,
  isRecursive: boolean,
  grant: Grant | undefined,
): readonly Path[] | undefined {
  const prefix = checkedDirectory(directory);
  if (grant === undefined || covers(grant, prefix)) return undefined;
  const above = prefix === "/" ? "/" : markerOf(prefix);
  const below = grant.prefixes.filter((own) => own.startsWith(above));
  if (below.length === 0 || isRecursive) throw denied(grant, prefix);
  const next = below.map((own) => own.slice(0, (own.indexOf("/", above.length) + 1 || own.length + 1) - 1));
  return [...new Set(next)].sort();
}

/** @throws QdfsError ACCESS_DENIED */
export function requireListAccess(directory: string, grant: Grant | undefined): void {
  if (grant !== undefined && !covers(grant, directory)) throw denied(grant, directory);
}

/**
 * Checks all names with this prefix: "/photos" also matches "/photos-2". The names of multipart uploads belong to their files.
 * @throws QdfsError ACCESS_DENIED
 */
export function requirePrefixListAccess(beginning: string, grant: Grant | undefined): void {
  const file = beginning.replace(/^(?:multipart|part) (?=\/)/, "");
  if (grant !== undefined && !covers(grant, `${file}…`)) throw denied(grant, beginning);
}

function denied({ name, prefixes }: Grant, wanted: string): QdfsError {
  return new QdfsError("ACCESS_DENIED", `${name} has access to ${prefixes.join(", ")}, not to ${wanted || "everything"}`);
}
