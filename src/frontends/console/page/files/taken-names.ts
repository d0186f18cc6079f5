/** Finds out what stands in the way of new names, before a move or an upload creates them. */
import { isMarker, markerOf, unmarked } from "../../../../core/base/register-name.ts";
import { storedName } from "../../models/places.ts";
import { nameOf } from "../common/routes.ts";
import { Refusal } from "../common/server.ts";
import { wholeListing } from "./listing.tsx";

/** Up to this many names in a folder are looked up one by one, so that a large folder is not listed for them. */
const LOOKUPS_MAX = 20;

export interface Obstacle {
  /** The stored name of what is there. */
  readonly name: string;
  /** True for a file where a folder is needed, or the reverse. S3 allows both, but a mount or a download can have only one. */
  readonly isOtherKind: boolean;
}

/** Undefined if the caller may not list there, or the listing fails. The change then reports its own errors. */
export function ifListed<Result>(listing: Promise<Result>): Promise<Result | undefined> {
  return listing.catch((error: unknown) => (error instanceof Refusal ? undefined : Promise.reject(error)));
}

/** The obstacle of each stored name that has one. All names are below the marker `folder`, which is not examined. */
export async function obstaclesTo(
  names: readonly string[],
  folder: string,
  signal?: AbortSignal,
): Promise<ReadonlyMap<string, Obstacle>> {
  const children = Map.groupBy(
    names.filter((name) => name !== folder),
    (name) => name.slice(0, name.indexOf("/", folder.length) + 1 || undefined),
  );
  const begins = children.size > LOOKUPS_MAX ? [""] : [...children.keys()].map((child) => unmarked(child).slice(folder.length));
  const taken = await ifListed(namesIn(folder, begins, signal));
  const found = new Map<string, Obstacle>();
  for (const [child, below] of children) {
    const other = isMarker(child) ? unmarked(child) : markerOf(child);
    // A user may be allowed to list a folder, but not the folders that lead to it.
    const mayExist = taken?.has(child) ?? children.size === 1;
    if (isMarker(child) && mayExist)
      for (const [name, obstacle] of await obstaclesTo(below, child, signal)) found.set(name, obstacle);
    else if (taken?.has(child)) found.set(child, { name: child, isOtherKind: false });
    else if (taken?.has(other)) for (const name of below) found.set(name, { name: other, isOtherKind: true });
  }
  return found;
}

async function namesIn(path: string, begins: readonly string[], signal?: AbortSignal): Promise<ReadonlySet<string>> {
  const names = new Set<string>();
  for (const begin of begins)
    for (const entry of (await wholeListing({ call: "names", query: { path, begin } }, signal)).entries)
      names.add(storedName(entry));
  return names;
}

export function formatObstacle({ name }: Obstacle): string {
  return `There is already a ${isMarker(name) ? "folder" : "file"} called ${nameOf(unmarked(name))}.`;
}
