/** The entries of a replica's queue, and the writes that one batch of them stages (replica.ts). */
import { NO_BYTES } from "../../base/bytes.ts";
import type { Path } from "../../base/ids.ts";
import type { AcceptWrite, ContentWrite, ErasedFile, ErasureWrite, NodeWrites, Trim } from "../../datanode-ports.ts";
import { ABSENT } from "../../register/ballot.ts";
import type { BallotCounter } from "../../register/counter.ts";
import type { Accept, AnswerBody, Ballot, Erase, Fetch, Prepare, Read, RequestBody } from "../../wire/messages.ts";

const OPERATIONS_LOGGED_MAX = 20;

export type Reply = (answer: AnswerBody) => void;

/** A value that is known to be chosen, fetched from a peer. `configuration` is the one in which the peer was asked (P15). */
export type Learned = Omit<AcceptWrite, "chosen"> & {
  readonly configuration: number;
  /** The copy at this ballot is damaged here and is replaced by the same value (one ballot, one value: I3). */
  readonly repairs?: boolean;
};

/** Bytes of a version in the accepted head, and the configuration in which they were requested. */
export type Filling = ContentWrite & { readonly configuration: number };

/** What absent files of a partition have forgotten (P14, P16). `number` is the partition's configuration. */
export interface Remembering {
  readonly partition: number;
  readonly number: number;
  readonly forgotten: number;
}

/** An erase (P14). `configuration` is the number of the configuration in which it was requested. */
export type Erasing = Erase & { readonly configuration: number };

interface Asked<Kind extends string, Request> {
  readonly kind: Kind;
  readonly request: Request;
  /** See RequestBody. */
  readonly trace?: string | undefined;
  readonly reply: Reply;
}

interface NodeWrite {
  readonly kind: "write";
  /** Called when the entry is executed, because what must be written may depend on the writes before it. */
  readonly writes: () => Partial<NodeWrites>;
  /** Called when the entry is durable, before any answer is sent. */
  readonly committed: (() => void) | undefined;
  readonly trace?: undefined;
  readonly reply: Reply;
}

export type Entry =
  | Asked<"accept", Accept>
  | Asked<"prepare", Prepare>
  | Asked<"read", Read>
  | Asked<"fetch", Fetch>
  | Asked<"erase", Erasing>
  | Asked<"remember", Remembering>
  | Asked<"learn", Learned>
  | Asked<"fill", Filling>
  | NodeWrite;

/** The entry for a prepare, accept, read or fetch. Undefined for any other request. */
export function entryOf({ accept, prepare, read, fetch, trace }: RequestBody, reply: Reply): Entry | undefined {
  if (accept) return { kind: "accept", request: accept, trace, reply };
  if (prepare) return { kind: "prepare", request: prepare, trace, reply };
  if (read) return { kind: "read", request: read, trace, reply };
  if (fetch) return { kind: "fetch", request: fetch, trace, reply };
  return undefined;
}

/** What a replica has accepted for a file. */
export interface Accepted {
  readonly ballot: Ballot;
  readonly head: Uint8Array;
  /** Whether it is known to be chosen, from the disk or from a hint. */
  readonly chosen: boolean;
}

export const NOTHING: Accepted = { ballot: ABSENT, head: NO_BYTES, chosen: true };

/** The writes that one batch of entries has staged, and the answers to send once they are durable. */
export class CommitBatch {
  readonly accepts: AcceptWrite[] = [];
  readonly contents: ContentWrite[] = [];
  readonly extra: Partial<NodeWrites>[] = [];
  readonly erased: ErasedFile[] = [];
  readonly erasures: ErasureWrite[] = [];
  readonly staged = new Map<Path, Accepted>();
  readonly waiting: { readonly entry: Entry; readonly answer: AnswerBody }[] = [];
  ceiling: number | undefined;

  /** Raises the durable ceiling in this commit if `promised` is not below it (P3). */
  raiseAbove(counter: BallotCounter, promised: number): void {
    if (promised >= counter.ceiling) this.ceiling = Math.max(this.ceiling ?? 0, counter.ceilingFor(promised));
  }

  /** The ids of some operations whose versions it writes, for the log. */
  get operations(): readonly string[] {
    const first = this.accepts.slice(0, OPERATIONS_LOGGED_MAX);
    return first.flatMap(({ operationId, earlier = [] }) => [...earlier.map((one) => one.operationId), operationId]);
  }

  /** Whether there is nothing to write. */
  get isEmpty(): boolean {
    const staged = this.accepts.length + this.contents.length + this.erased.length + this.erasures.length;
    return staged + this.extra.length === 0 && this.ceiling === undefined;
  }

  /**
   * Combines the staged writes into one commit. For single values, the last one wins. The ceiling never falls below the durable
   * one (P3).
   */
  writes(trims: readonly Trim[], durableCeiling: number): NodeWrites {
    const { accepts, contents, erased, erasures, extra, ceiling } = this;
    const last = <Key extends keyof NodeWrites>(key: Key) => extra.findLast((writes) => writes[key] !== undefined)?.[key];
    const ceilings = [ceiling, ...extra.map((writes) => writes.ceiling)].filter((each) => each !== undefined);
    return {
      dropped: extra.flatMap((writes) => writes.dropped ?? []),
      erased,
      erasures,
      accepts,
      contents,
      trims,
      chunks: extra.flatMap((writes) => writes.chunks ?? []),
      droppedChunks: extra.flatMap((writes) => writes.droppedChunks ?? []),
      stripes: extra.flatMap((writes) => writes.stripes ?? []),
      droppedStripes: extra.flatMap((writes) => writes.droppedStripes ?? []),
      shards: extra.flatMap((writes) => writes.shards ?? []),
      droppedShards: extra.flatMap((writes) => writes.droppedShards ?? []),
      doomed: extra.flatMap((writes) => writes.doomed ?? []),
      spared: extra.flatMap((writes) => writes.spared ?? []),
      cursors: extra.flatMap((writes) => writes.cursors ?? []),
      ceiling: ceilings.length > 0 ? Math.max(durableCeiling, ...ceilings) : undefined,
      map: last("map"),
      followed: last("followed"),
      scrub: last("scrub"),
      heard: last("heard"),
      moved: last("moved"),
      refused: last("refused"),
      writtenAtMs: last("writtenAtMs"),
    };
  }
}

/** The file that the entry writes. */
export function writtenBy(entry: Entry): Path | undefined {
  switch (entry.kind) {
    case "accept":
    case "erase":
    case "learn":
    case "fill":
      return entry.request.path;
    default:
      return undefined;
  }
}
