/** Finds the file of each remote object, and the files that have no object. */

import type { Client } from "../../../client/client.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { ROOT } from "../../../core/base/path.ts";
import { markerOf } from "../../../core/base/register-name.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import type { NameEntry } from "../../../core/wire/generated/messages.ts";
import type { RemoteObject } from "../../s3-client/listing.ts";

/** Which objects are imported, and where they go. */
export interface Scope {
  /** Only objects whose keys begin with this are imported. */
  readonly prefix: string;
  readonly directory: Path;
}

/** The part of the prefix that is stripped from keys: everything up to its last slash, so that no name is cut in the middle. */
export function baseOf(prefix: string): string {
  return prefix.slice(0, prefix.lastIndexOf("/") + 1);
}

export function pathOf({ prefix, directory }: Scope, key: string): Path {
  return markerOf(directory) + key.slice(baseOf(prefix).length);
}

export function keyOf({ prefix, directory }: Scope, path: Path): string {
  return baseOf(prefix) + path.slice(markerOf(directory).length);
}

export interface Pair {
  readonly path: Path;
  /** The object's versions, oldest first. Never empty. */
  readonly versions: readonly RemoteObject[];
  /** The matching file, if any. "unknown": the object came out of order, so the cluster's listing was already past its name. */
  readonly file: Pick<NameEntry, "etag" | "sizeBytes" | "writtenAtMs"> | "unknown" | undefined;
}

/**
 * Reads the cluster's listing along with the objects, which may come in any order.
 * @param unlisted after the last pair, it has the files in the scope that no object belongs to, with their versions
 */
export async function* pairsOf(
  client: Client,
  objects: AsyncIterable<readonly RemoteObject[]>,
  scope: Scope,
  unlisted?: Map<Path, number>,
): AsyncGenerator<Pair> {
  let highest = markerOf(scope.directory);
  const files = filesIn(client, scope);
  let file = await files.next();
  for await (const versions of objects) {
    const path = pathOf(scope, versions[0]?.key ?? "");
    if (path === ROOT) continue; // the root has no marker
    if (compareUtf8(path, highest) <= 0) {
      unlisted?.delete(path);
      yield { path, versions, file: "unknown" };
      continue;
    }
    highest = path;
    for (; !file.done && compareUtf8(file.value.name, path) < 0; file = await files.next())
      unlisted?.set(file.value.name, file.value.version);
    const isThere = !file.done && file.value.name === path;
    yield { path, versions, file: isThere ? file.value : undefined };
    if (isThere) file = await files.next();
  }
  for (; unlisted !== undefined && !file.done; file = await files.next()) unlisted.set(file.value.name, file.value.version);
}

/** Whether the cluster may have a file in the scope, or the deletion of one. */
export async function hasTraces(client: Client, scope: Scope): Promise<boolean> {
  const page = await client.names(pathOf(scope, scope.prefix), { after: markerOf(scope.directory), deleted: true, limit: 1 });
  return page.entries.length > 0 || page.more || page.incomplete !== "";
}

/** The cluster's files in the scope, without the marker of the directory itself. */
export async function* filesIn(client: Client, scope: Scope): AsyncGenerator<NameEntry, undefined> {
  for (let after = markerOf(scope.directory), more = true; more;) {
    const page = await client.names(pathOf(scope, scope.prefix), { after });
    if (page.incomplete !== "")
      throw new QdfsError("CLUSTER_WAITING", `the files in the cluster cannot be listed: ${page.incomplete}`);
    yield* page.entries;
    after = page.entries.at(-1)?.name ?? after;
    more = page.more;
  }
}
