/** What is at a path of the cluster: questions that commands ask in addition to their actual operation. */

import { type FileAccess, isDirect } from "../../client/file-access.ts";
import { listingFailure } from "../../client/files/incomplete.ts";
import { codeOf, type ErrorCode, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ifFound } from "../../core/base/if-found.ts";
import { ROOT, typedName } from "../../core/base/path.ts";
import { isRegisterName, markerOf } from "../../core/base/register-name.ts";
import type { Reporter } from "../../core/base/reporter.ts";
import { PROBE_MS } from "../../core/limits.ts";
import { isCustomerKeyRefusal } from "../../core/register/customer-key.ts";

/** Errors that say nothing about the path. */
const UNKNOWN: readonly ErrorCode[] = [
  "CLUSTER_UNREACHABLE",
  "CLUSTER_WAITING",
  "LISTING_INCOMPLETE",
  "NODE_UNREACHABLE",
  "NODE_SILENT",
  "NOT_ALLOWED",
  "DEADLINE",
  "OVERLOADED",
  "SHUTTING_DOWN",
  "QUORUM_UNAVAILABLE",
];

/**
 * As isDirectory, but the DataNodes are asked if the catalogue cannot say. False, with a notice, if they cannot either: a file
 * must remain writable while its own replicas are up.
 */
export async function looksLikeDirectory(client: FileAccess, output: Reporter, path: Path): Promise<boolean> {
  try {
    return await isDirectory(client, path).catch(async (error: unknown) => {
      if (!isUnknown(error)) throw error;
      // With --wait, the write will succeed when its replicas have started, so this question waits for them, too.
      if (isDirect(client) && client.waitsForNodes) await client.head(path);
      if (await exists(client, markerOf(path))) return true;
      return await client.hasNamesBelow(markerOf(path));
    });
  } catch (error) {
    if (!isUnknown(error)) throw error;
    output.notice(`cannot check whether ${typedName(path)} is a directory (${codeOf(error)}); treating it as a file`);
    return false;
  }
}

function isUnknown(error: unknown): boolean {
  return UNKNOWN.some((code) => code === codeOf(error));
}

/** True if something is below the path, or its marker exists. @throws what listing throws */
export async function isDirectory(client: FileAccess, path: Path): Promise<boolean> {
  if (path === ROOT) return true;
  const marker = markerOf(path);
  if (!isRegisterName(marker)) return false; // A path of the greatest length leaves no room for anything below it.
  // A SuperNode that is alive answers this question at once. Only then is it worth waiting for a complete listing, which shows
  // directories that were created just now.
  for await (const entry of client.list(path, { eventual: true, reachMs: PROBE_MS, limit: 1, allowIncomplete: true }))
    if (entry.path !== path) return true;
  const page = isDirect(client) ? await client.names(marker, { limit: 1 }) : await entriesBelow(client, path);
  if (page.entries.length > 0) return true;
  // The marker is among the names of a complete page, but not in a listing.
  const failure = listingFailure(path, page);
  if (failure === undefined) return !isDirect(client) && (await client.head(marker)) !== undefined;
  if (await exists(client, marker)) return true;
  throw failure;
}

async function entriesBelow(client: FileAccess, directory: Path) {
  const listing = client.list(directory, { limit: 1, allowIncomplete: true });
  return { entries: (await Array.fromAsync(listing)).filter(({ path }) => path !== directory), incomplete: listing.incomplete };
}

/** For commands that found nothing below a directory. @throws QdfsError NOT_FOUND: there is no such directory */
export async function refuseMissing(client: FileAccess, path: Path): Promise<void> {
  if (await isDirectory(client, path)) return;
  const failure = await exists(client, path).catch((error: unknown) => error);
  if (codeOf(failure) === "WRONG_STATE") throw failure; // a move from MinIO has left this object out
  throw new QdfsError("NOT_FOUND", `${path} does not exist`, { path });
}

/**
 * Whether a file or marker exists. One replica that has it is enough, so replicas that are down cause no delay.
 * @throws QdfsError QUORUM_UNAVAILABLE: no replica answers
 */
export async function exists(client: FileAccess, name: Path): Promise<boolean> {
  try {
    return (await ifFound(client.get(name, { consistency: "eventual", timeoutMs: 2 * PROBE_MS }))) !== undefined;
  } catch (error) {
    if (isCustomerKeyRefusal(error)) return true; // over gRPC, a get is refused at once
    throw error;
  }
}
