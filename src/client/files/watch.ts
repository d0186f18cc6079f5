/** Follows the new versions of files. supernode/catalogue/watching.ts says what a position means. */

import { backoff, NEVER_GIVE_UP, retry } from "../../core/base/concurrency/retry.ts";
import { codeOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { RETRY_BASE_MS, WATCH_WAIT_MS } from "../../core/limits.ts";
import { SUPERNODE_HEDGE_MS } from "../../core/routing/hedged-request.ts";
import type { WatchedFile } from "../../core/wire/generated/messages.ts";
import { Kind } from "../../core/wire/generated/messages.ts";
import type { SuperNodes } from "../cluster/super-node.ts";
import type { FileVersion, WatchEvent, WatchedVersion, WatchOptions } from "../types.ts";
import type { ReadPorts } from "./read.ts";
import { versionsOf } from "./versions.ts";

/** A watcher that sees no new version gets its position this often, so that it need not read the same entries again. */
const MARK_MS = 60_000;
/** Longest pause between two tries to reach the servers. */
const RETRY_MS_MAX = 5_000;

interface WatchPorts extends ReadPorts {
  readonly superNodes: SuperNodes;
}

/**
 * The position of a file's newest version is the place after the file in the log. Its earlier versions, which come first, still
 * have the position before it. So a watcher that resumes from a stored position may see some versions again, but misses none.
 */
export async function* watch(ports: WatchPorts, prefix: Path, options: WatchOptions): AsyncGenerator<WatchEvent, undefined> {
  const { clock } = ports.runtime;
  const { signal } = options;
  let position = options.after ?? "";
  let shouldRetry = options.onTrouble !== undefined;
  let markedMs = Number.NEGATIVE_INFINITY;
  const superNodes = ports.superNodes.pinned(); // another SuperNode would repeat the last versions (P31)
  const hedgeMs = WATCH_WAIT_MS + SUPERNODE_HEDGE_MS;
  while (!signal?.aborted) {
    const ask = () => superNodes.call((server) => server.watch({ prefix, after: position }), { hedgeMs });
    const reply = shouldRetry ? await retryUntilAborted(ports, options, ask) : await ask();
    shouldRetry = true;
    if (reply === undefined) return;
    for (const file of reply.files) {
      const before = position;
      const older = await retryUntilAborted(ports, options, () => olderVersions(ports, file, before));
      if (older === undefined) return;
      yield* older;
      const { first: _first, ...fields } = file;
      yield { kind: "version", ...fields };
      position = file.position;
      markedMs = clock.monotonicMs();
    }
    const hasMoved = position !== reply.position;
    position = reply.position;
    if (reply.gap !== "") yield { kind: "gap", gap: reply.gap, position };
    else if (hasMoved && clock.monotonicMs() - markedMs >= MARK_MS) {
      yield { kind: "position", position };
      markedMs = clock.monotonicMs();
    }
  }
}

/** The new versions before the newest one. The catalogue may have listed several at once. */
async function olderVersions(ports: ReadPorts, file: WatchedFile, position: string): Promise<readonly WatchEvent[]> {
  const { path, version: newest, first, writtenAtMs } = file;
  if (first === newest || newest === 1) return [];
  const limit = first === 0 ? newest : newest - first;
  const kept = await versionsOf(ports, path, { below: newest, limit }).catch((error: unknown) => {
    if (codeOf(error) === "NOT_FOUND") return []; // the file was erased just now
    throw error;
  });
  const events: WatchEvent[] = [];
  let next = Math.max(first, 1);
  for (const version of kept.toReversed()) {
    // A file that was erased and written anew meanwhile has an entry of its own.
    if (version.version < next || version.writtenAtMs > writtenAtMs) continue;
    if (version.version > next && first > 0) events.push(lost(path, next, version.version - 1, position));
    next = version.version + 1;
    events.push({ kind: "version", ...watchedVersionOf(path, version), position });
  }
  if (next < newest && first > 0) events.push(lost(path, next, newest - 1, position));
  return events;
}

/** A stored version in the form that a watch reports. */
export function watchedVersionOf(path: Path, stored: FileVersion & { readonly kind?: Kind }): WatchedVersion {
  const { version, tombstone, sizeBytes, modifiedAtMs, writtenAtMs, by, checksum, kind } = stored;
  return { path, version, deleted: tombstone, sizeBytes, modifiedAtMs, by, checksum, writtenAtMs, link: kind === Kind.LINK };
}

function lost(path: Path, first: number, last: number, position: string): WatchEvent {
  const which = first === last ? `version ${first} of ${path} is` : `versions ${first} to ${last} of ${path} are`;
  return { kind: "gap", gap: `${which} not kept any more`, position };
}

/** Whether a gap only concerns earlier versions of one file, whose newest version follows. */
export function isOfReplacedVersions(gap: string): boolean {
  return /^versions? \d+ .* not kept any more$/s.test(gap);
}

/** Retries with backoff until `work` succeeds, since servers may be down for long. Returns undefined if the watch is aborted. */
async function retryUntilAborted<T>(
  ports: WatchPorts,
  { signal, onTrouble }: WatchOptions,
  work: () => Promise<T>,
): Promise<T | undefined> {
  const on = (error: unknown): boolean => error instanceof QdfsError && error.retry === "later";
  const between = (tries: number, error: unknown): Promise<void> => {
    if (tries === 1 && error instanceof QdfsError) onTrouble?.(error);
    return backoff(ports.runtime, RETRY_BASE_MS, RETRY_MS_MAX, signal)(tries);
  };
  return await retry<T | undefined>({ limit: NEVER_GIVE_UP, on, between }, async () =>
    signal?.aborted ? undefined : await work(),
  );
}
