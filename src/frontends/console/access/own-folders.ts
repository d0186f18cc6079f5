/** Leads a user to the folders that it may list, although it may not list the folders above them. */
import { markerOf } from "../../../core/base/register-name.ts";
import type { UncheckedRequest } from "../requests/call.ts";
import { type Need, onFolder } from "../requests/needs.ts";
import { foldersInPolicies } from "../requests/policy-folders.ts";

const CANDIDATES_MAX = 1_000;

/** The paths come from the caller's policies, and so tell nothing about what is stored. */
export async function ownFolders(
  { rights }: UncheckedRequest,
  path: string,
  toList: (folder: string) => Need = (folder) => onFolder("ListBucket", folder),
): Promise<readonly string[]> {
  const { bucket } = onFolder("ListBucket", path);
  if (bucket === "" || (await rights.allows(toList(path)))) return [];
  const candidates = (await foldersInPolicies(rights, bucket)).filter((one) => one.startsWith(markerOf(path)));
  const found: string[] = [];
  for (const folder of candidates.slice(0, CANDIDATES_MAX)) if (await rights.allows(toList(folder))) found.push(folder);
  return found;
}
