/** The web console's API calls for files. They use the same functions as the CLI. */

import { codeOf, QdfsError } from "../base/errors.ts";
import { baseName } from "../base/path.ts";
import { markerOf } from "../base/register-name.ts";
import { parseCount } from "../base/units.ts";
import { shardsIn } from "../client/admin/file-health.ts";
import type { Client } from "../client/client.ts";
import type { Listing } from "../client/files/listing.ts";
import type { Stat } from "../client/files/stat.ts";
import { isKept } from "../cluster/versioning.ts";
import type { ConsoleRequest } from "./call.ts";
import {
  type AtStake,
  type CopiesByPath,
  type Copy,
  type FileVersion,
  type Folder,
  PREVIEW_BYTES_MAX,
  type Removed,
} from "./model.ts";

/** The page size of directory listings, and the most files whose replicas one request compares. */
const ENTRIES_MAX = 100;
const VERSIONS_MAX = 100;

export async function folder(client: Client, path: string, after: string): Promise<Folder> {
  return await entriesOf(client.list(path, { after, limit: ENTRIES_MAX + 1 }));
}

/** The entries of a directory whose names begin with `begin`. The others are not read, however many there are. */
export async function namesIn(client: Client, path: string, begin: string): Promise<Folder> {
  const { entries, more, incomplete } = await client.names(markerOf(path) + begin, { delimiter: "/", limit: ENTRIES_MAX });
  return {
    entries: entries.map(({ name, group, sizeBytes, version, modifiedAtMs }) => {
      return {
        path: group ? name.slice(0, -1) : name,
        isDirectory: group,
        sizeBytes,
        version,
        changedAtMs: modifiedAtMs,
        by: "",
      };
    }),
    next: more ? (entries.at(-1)?.name ?? "") : "",
    incomplete,
  };
}

/** Deleted files below a directory. */
export async function trash(client: Client, path: string, after: string): Promise<Folder> {
  return await entriesOf(client.trash(path, { after, limit: ENTRIES_MAX + 1 }), true);
}

async function entriesOf(listing: Listing, isTrash = false): Promise<Folder> {
  const found = await Array.fromAsync(listing);
  const entries = found.slice(0, ENTRIES_MAX).map(({ path, directory, sizeBytes, version, modifiedAtMs, writtenAtMs, by }) => ({
    path,
    isDirectory: directory,
    sizeBytes,
    version,
    changedAtMs: isTrash ? writtenAtMs : modifiedAtMs,
    by,
  }));
  return { entries, next: found.length > ENTRIES_MAX ? (entries.at(-1)?.path ?? "") : "", incomplete: listing.incomplete };
}

/** What each replica of these files holds now. */
export async function copies(client: Client, paths: readonly string[]): Promise<CopiesByPath> {
  if (paths.length > ENTRIES_MAX)
    throw new QdfsError("BAD_REQUEST", `the copies of at most ${ENTRIES_MAX} files are compared at a time`);
  const found = await Promise.all(
    paths.map(async (path) => {
      const stat = await existing(client.stat(path));
      if (stat === undefined) return [];
      const health = await client.chunkHealth(stat);
      return [
        [path, { copies: stat.replicas.map(shownCopy), chunkCopies: health.chunkCopies, shards: shardsIn(health) }] as const,
      ];
    }),
  );
  return Object.fromEntries(found.flat());
}

/** Resolves to undefined if the file does not exist, or was deleted meanwhile. */
async function existing<Found>(asked: Promise<Found>): Promise<Found | undefined> {
  try {
    return await asked;
  } catch (error) {
    if (codeOf(error) === "NOT_FOUND") return undefined;
    throw error;
  }
}

function shownCopy({ node, state, version }: Stat["replicas"][number]): Copy {
  const words = {
    current: "holds the current version",
    behind: `holds version ${version}, and will catch up`,
    absent: "does not hold it yet",
    unreachable: "does not answer",
  }[state];
  return { node, state, words };
}

export async function versions(client: Client, path: string): Promise<readonly FileVersion[]> {
  const found = await client.versions(path, { limit: VERSIONS_MAX });
  return found.map(({ version, tombstone, sizeBytes, writtenAtMs, by, checksum }) => {
    return { version, isDeletion: tombstone, sizeBytes, writtenAtMs, by, checksum };
  });
}

/**
 * Whether deleting or replacing a file would lose it permanently. That is so in a bucket without a trash, or with
 * `--keep-versions 0`, unless the bucket's versioning keeps it.
 */
export async function atStake({ client, buckets }: Pick<ConsoleRequest, "client" | "buckets">, path: string): Promise<AtStake> {
  const [, bucket] = /^\/([^/]+)\//.exec(path) ?? [];
  const settings = bucket === undefined ? undefined : await buckets.readSettings(bucket);
  if (!settings?.hasNoTrash && client.map.policy.keepVersions > 0) return { isLostForGood: false };
  const stat = await existing(client.stat(path));
  return { isLostForGood: stat !== undefined && !isKept(settings?.versioned ?? [], stat.version.writtenAtMs) };
}

/**
 * Deletes a file, and reports whether it is in the trash. `toTrash` means that the user was not warned, so a permanent deletion
 * is refused. @throws QdfsError WRONG_STATE
 */
export async function remove(
  asked: Pick<ConsoleRequest, "client" | "buckets" | "by">,
  path: string,
  toTrash: boolean,
): Promise<Removed> {
  const { client, by } = asked;
  const { isLostForGood } = await atStake(asked, path);
  if (toTrash && isLostForGood)
    throw new QdfsError("WRONG_STATE", `${baseName(path)} was not deleted, because there is no trash here`);
  const removed = await client.remove(path, { by });
  // A DataNode that has not heard of a new setting yet keeps the content, but only for a moment.
  if (isLostForGood) return { ...removed, isInTrash: false };
  try {
    const left = (await existing(client.versions(path, { limit: 2 }))) ?? [];
    return { ...removed, isInTrash: left.some(({ tombstone }) => !tombstone) };
  } catch (error) {
    if (codeOf(error) === undefined) throw error;
    return { ...removed, isInTrash: null };
  }
}

/** Serves a file as a download. Browsers must never render it: a stored HTML page would get the web console's rights (XSS). */
export async function download(client: Client, path: string, version: number): Promise<Response> {
  const found = await client.get(path, { version });
  const name = encodeURIComponent(baseName(path)).replace(/['()*]/g, (letter) => `%${letter.charCodeAt(0).toString(16)}`);
  return contentAnswer(found.body, { "content-disposition": `attachment; filename*=UTF-8''${name}` });
}

/** Serves the first bytes of a file, which the web console renders as a preview. */
export async function preview(client: Client, path: string, version: number, bytes: string): Promise<Response> {
  const end = parseCount(bytes, "bytes", 1, PREVIEW_BYTES_MAX) - 1;
  const { sizeBytes } = (await client.stat(path, { version })).version;
  const { body } = await client.get(path, sizeBytes === 0 ? { version } : { version, range: { start: 0, end } });
  return contentAnswer(body, { "content-disposition": "attachment" });
}

function contentAnswer(body: AsyncIterable<Uint8Array>, headers: Readonly<Record<string, string>>): Response {
  const pieces = body[Symbol.asyncIterator]();
  const stream = new ReadableStream<Uint8Array>({
    pull: async (controller) => {
      const { done, value } = await pieces.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: async () => void (await pieces.return?.()),
  });
  return new Response(stream, {
    headers: {
      ...headers,
      "content-type": "application/octet-stream",
      "content-security-policy": "sandbox; default-src 'none'",
      "cross-origin-resource-policy": "same-origin",
      "x-content-type-options": "nosniff",
      "cache-control": "no-store",
    },
  });
}
