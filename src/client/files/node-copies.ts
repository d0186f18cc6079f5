/**
 * Finds out which files of a listing a DataNode really holds. The SuperNode only knows where a file is placed. A write needs just
 * W replicas, so a DataNode that was down or slow may lack files that are assigned to it, and only that DataNode can tell.
 */
import { codeOf, messageOf } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { configurationOf, partitionOf } from "../../core/cluster/map/map.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import { isAbsent } from "../../core/register/ballot.ts";
import { headCodec } from "../../core/wire/codec.ts";
import { type Held, type ListEntry, Want } from "../../core/wire/generated/messages.ts";
import type { ReadPorts } from "./read.ts";

/** The number of files about which the DataNode is asked at a time. */
const BATCH_FILES = 128;

/**
 * What a DataNode has of a listed file: that version or a newer one (current), an older one (behind), or none (absent). It is
 * unknown if the DataNode did not say. This describes the file's head. Chunks have replicas of their own.
 */
export type CopyState = "current" | "behind" | "absent" | "unknown";

export interface NodeEntry extends ListEntry {
  /** Undefined for a directory. */
  readonly copy?: CopyState;
}

/** The entries of a listing, each with the state of one DataNode's copy. `counts` and `cause` are valid after the iteration. */
export class NodeCopies implements AsyncIterable<NodeEntry> {
  readonly counts: Record<CopyState, number> = { current: 0, behind: 0, absent: 0, unknown: 0 };
  /** Why some copies are unknown. Empty if none is. */
  cause = "";
  readonly #ports: ReadPorts;
  readonly #node: NodeNumber;
  readonly #entries: AsyncIterable<ListEntry> | Iterable<ListEntry>;
  /** A DataNode that does not answer is not asked again, so that a long listing waits for only one timeout. */
  #isSilent = false;

  constructor(ports: ReadPorts, node: NodeNumber, entries: AsyncIterable<ListEntry> | Iterable<ListEntry>) {
    this.#ports = ports;
    this.#node = node;
    this.#entries = entries;
  }

  /** The DataNode's name. */
  get node(): string {
    return nodeName(this.#node);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<NodeEntry, undefined> {
    // The SuperNode lists by its own map, and the client's may be older.
    await this.#ports.holder.refreshAnew();
    const batch: ListEntry[] = [];
    const check = (): Promise<NodeEntry[]> => Promise.all(batch.splice(0).map((entry) => this.#checked(entry)));
    for await (const entry of this.#entries) if (batch.push(entry) === BATCH_FILES) yield* await check();
    yield* await check();
  }

  async #checked(entry: ListEntry): Promise<NodeEntry> {
    if (entry.directory) return entry;
    const copy = this.#isSilent ? "unknown" : await this.#ask(entry);
    this.counts[copy] += 1;
    return { ...entry, copy };
  }

  async #ask(entry: ListEntry): Promise<CopyState> {
    const { holder, peers } = this.#ports;
    const { map } = holder;
    if (!map.nodes.some(({ number }) => number === this.#node)) return this.#unknown("it is not in the client's cluster map");
    const read = { path: entry.path, want: Want.HEAD, version: 0 };
    try {
      const { held } = await peers.call(
        this.#node,
        configurationOf(map, partitionOf(map, entry.path)),
        { read },
        QUORUM_TIMEOUT_MS,
      );
      return held ? stateOf(held, entry) : this.#unknown("unexpected answer to a read");
    } catch (error) {
      const code = codeOf(error);
      if (code === undefined) throw error;
      this.#isSilent ||= code === "NODE_UNREACHABLE" || code === "NODE_SILENT";
      return this.#unknown(messageOf(error));
    }
  }

  #unknown(cause: string): CopyState {
    this.cause ||= cause;
    return "unknown";
  }
}

function stateOf(held: Held, listed: ListEntry): CopyState {
  if (isAbsent(held.ballot)) return "absent";
  const { version, tombstone, checksum } = headCodec.decode(held.head).current;
  if (tombstone || version === 0) return "absent";
  // A write that failed can leave other content under the listed version's number.
  return version > listed.version || (version === listed.version && checksum === listed.checksum) ? "current" : "behind";
}
