/**
 * The change feed of mirrors: which files of a bucket have a new head. Unlike the catalogue's own log, which serves `watch`, it
 * also has directory markers, new tags and locks, and discarded versions. A change of an archived version counts too, because its
 * writer settles the file anew before it reports success.
 *
 * The logs are kept in memory, and only for buckets that somebody has asked about. So they cost other clusters nothing, and the
 * catalogue's format does not know them. A reader whose position is unknown is told of a gap, and compares everything. That
 * happens after a restart or a change of the leader, and so also after every restore from a snapshot.
 */
import { sha256 } from "../../core/base/checksum.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { limitToBudget } from "../../core/base/memory/memory-budget.ts";
import { checkedDirectory } from "../../core/base/register-name.ts";
import { MIB } from "../../core/limits.ts";
import type { Random } from "../../core/ports.ts";
import type { RevisionsReply, RevisionsRequest } from "../../core/wire/generated/messages.ts";

/** Files in one answer. A gateway reads the head of each. */
const PAGE_MAX = 200;
const BUCKETS_MAX = 10_000;
/** The memory of all logs together. It holds about 250,000 changes. */
const LOGS_BYTES_MAX = 32 * MIB;
const ENTRY_BYTES = 64;

interface Log {
  /** Never leaves the SuperNode. */
  readonly secret: string;
  /** The number of entries that were dropped from the front. */
  dropped: number;
  readonly paths: Path[];
  sizeBytes: number;
}

export class Revisions {
  readonly #random: Random;
  readonly #bytesMax: number;
  /** By the bucket's directory, the least recently read first. */
  readonly #logs = new Map<Path, Log>();
  #sizeBytes = 0;

  constructor(random: Random, bytesMax = limitToBudget("listingCache", LOGS_BYTES_MAX)) {
    this.#random = random;
    this.#bytesMax = bytesMax;
  }

  /** Called with the files of each commit of the catalogue. */
  note(files: readonly { readonly path: Path }[]): void {
    if (this.#logs.size === 0) return;
    for (const { path } of files) {
      const log = this.#logs.get(path.slice(0, Math.max(0, path.indexOf("/", 1))));
      if (log === undefined) continue;
      log.paths.push(path);
      this.#count(log, bytesOf(path));
    }
    while (this.#sizeBytes > this.#bytesMax) this.#halveLargest();
  }

  /** Forgets all logs, because the catalogue is rebuilt. */
  clear(): void {
    this.#logs.clear();
    this.#sizeBytes = 0;
  }

  /**
   * `untilComplete` resolves with "" once the catalogue has every change that was acknowledged before the call (P20).
   * @throws QdfsError BAD_PATH
   */
  async read({ prefix, after }: RevisionsRequest, untilComplete: () => Promise<string>): Promise<RevisionsReply> {
    const directory = checkedDirectory(prefix);
    if (!/^\/[^/]+$/.test(directory)) throw new QdfsError("BAD_PATH", "only a top-level directory has a change feed");
    const isComplete = (await untilComplete()) === "";
    const { secret, dropped, paths } = this.#logOf(directory);
    const sequence = Number(/-(\d{1,15})$/.exec(after)?.[1]);
    let next = sequence - dropped;
    if (after !== positionOf(secret, sequence) || !(next >= 0 && next <= paths.length))
      return { paths: [], position: positionOf(secret, dropped + paths.length), gap: true, more: false, complete: false };
    const found = new Set<Path>();
    for (; next < paths.length && found.size < PAGE_MAX; next += 1) found.add(paths[next] ?? "");
    const more = next < paths.length;
    return { paths: [...found], position: positionOf(secret, dropped + next), gap: false, more, complete: isComplete && !more };
  }

  #logOf(directory: Path): Log {
    const log = this.#logs.get(directory) ?? { secret: this.#random.hex(16), dropped: 0, paths: [], sizeBytes: 0 };
    this.#logs.delete(directory);
    this.#logs.set(directory, log);
    for (const [oldest, { sizeBytes }] of this.#logs) {
      if (this.#logs.size <= BUCKETS_MAX) break;
      this.#logs.delete(oldest);
      this.#sizeBytes -= sizeBytes;
    }
    return log;
  }

  #halveLargest(): void {
    const log = this.#logs.values().reduce((largest, one) => (one.sizeBytes > largest.sizeBytes ? one : largest));
    const dropped = log.paths.splice(0, Math.ceil(log.paths.length / 2));
    log.dropped += dropped.length;
    for (const path of dropped) this.#count(log, -bytesOf(path));
  }

  #count(log: Log, sizeBytes: number): void {
    log.sizeBytes += sizeBytes;
    this.#sizeBytes += sizeBytes;
  }
}

/** A reader cannot make up an earlier position, which would name files that were deleted before it had the right to list. */
function positionOf(secret: string, sequence: number): string {
  return `${sha256(Buffer.from(`${sequence} ${secret}`)).slice(0, 32)}-${sequence}`;
}

function bytesOf(path: Path): number {
  return ENTRY_BYTES + 2 * path.length;
}
