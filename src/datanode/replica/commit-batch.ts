/** The types of the requests in a replica's commit queue, and the batch that collects their writes for one commit. */
import { NO_BYTES } from "../../core/base/bytes.ts";
import type { Path } from "../../core/base/ids.ts";
import type { AcceptWrite, ContentWrite, ErasedFile, ErasureWrite, NodeWrites, Trim } from "../../core/datanode-ports.ts";
import { ABSENT } from "../../core/register/ballot.ts";
import type { BallotCounter } from "../../core/register/counter.ts";
import type { Accept, AnswerBody, Ballot, Erase, Fetch, Prepare, Read, RequestBody } from "../../core/wire/generated/messages.ts";

const OPERATIONS_LOGGED_MAX = 20;

export type Reply = (answer: AnswerBody) => void;

/** A value that is known to be chosen, fetched from a peer. `configuration` is the one in which the peer was asked (P15). */
export type LearnedValue = Omit<AcceptWrite, "chosen"> & {
  readonly configuration: number;
  /** Whether the local copy at this ballot is damaged, and is overwritten with the same value (a ballot has one value, I3). */
  readonly repairs?: boolean;
};

/** Inline bytes that replace missing or damaged ones, with the number of the configuration in which they were fetched. */
export type ContentRefill = ContentWrite & { readonly configuration: number };

/**
 * Passes a partition's deduplication watermark (`forgotten`) to a new replica, so that a retried operation on an erased file is
 * not applied twice (P14, P16). `number` is the number of the partition's configuration.
 */
export interface ForgottenFloor {
  readonly partition: number;
  readonly number: number;
  readonly forgotten: number;
}

/** A request to erase a tombstone (P14). `configuration` is the number of the configuration in which it was sent. */
export type TombstoneErasure = Erase & { readonly configuration: number };

interface QueuedRequest<Kind extends string, Request> {
  readonly kind: Kind;
  readonly request: Request;
  /** The request's `traceparent`, if it is traced. */
  readonly trace?: string | undefined;
  readonly reply: Reply;
}

interface NodeWrite {
  readonly kind: "write";
  /** Returns the writes. It is called when the entry is executed, because they may depend on earlier writes. */
  readonly writes: () => Partial<NodeWrites>;
  /** Called when the entry is durable, before any answer is sent. */
  readonly committed: (() => void) | undefined;
  readonly trace?: undefined;
  readonly reply: Reply;
}

export type Entry =
  | QueuedRequest<"accept", Accept>
  | QueuedRequest<"prepare", Prepare>
  | QueuedRequest<"read", Read>
  | QueuedRequest<"fetch", Fetch>
  | QueuedRequest<"erase", TombstoneErasure>
  | QueuedRequest<"forgottenFloor", ForgottenFloor>
  | QueuedRequest<"learn", LearnedValue>
  | QueuedRequest<"fill", ContentRefill>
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
export interface AcceptedValue {
  readonly ballot: Ballot;
  readonly head: Uint8Array;
  /** Whether the value is known to be chosen, either from its stored row or from a coordinator's hint. */
  readonly chosen: boolean;
}

export const NOTHING: AcceptedValue = { ballot: ABSENT, head: NO_BYTES, chosen: true };

/** The writes that one batch of entries has staged, and the answers to send once they are durable. */
export class CommitBatch {
  readonly accepts: AcceptWrite[] = [];
  readonly contents: ContentWrite[] = [];
  readonly extra: Partial<NodeWrites>[] = [];
  readonly erased: ErasedFile[] = [];
  readonly erasures: ErasureWrite[] = [];
  readonly staged = new Map<Path, AcceptedValue>();
  readonly waiting: { readonly entry: Entry; readonly answer: AnswerBody }[] = [];
  ceiling: number | undefined;

  /**
   * Raises the stored upper bound of this node's ballot counters (the ceiling, P3) in this commit, if `promised` has reached it.
   */
  raiseAbove(counter: BallotCounter, promised: number): void {
    if (promised >= counter.ceiling) this.ceiling = Math.max(this.ceiling ?? 0, counter.ceilingFor(promised));
  }

  /** The ids of some of the operations whose versions this batch writes. They are logged if the commit is slow. */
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
    const skipping = extra.filter(({ skipsFlush }) => skipsFlush).length;
    return {
      skipsFlush: skipping > 0 && skipping === this.waiting.length && ceilings.length === 0,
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
      hints: extra.flatMap((writes) => writes.hints ?? []),
      cursors: extra.flatMap((writes) => writes.cursors ?? []),
      ceiling: ceilings.length > 0 ? Math.max(durableCeiling, ...ceilings) : undefined,
      map: last("map"),
      followed: last("followed"),
      scrub: last("scrub"),
      purgedThroughMs: last("purgedThroughMs"),
      spaceSamples: last("spaceSamples"),
      unfinishedPuts: last("unfinishedPuts"),
      restoredAsOfMs: last("restoredAsOfMs"),
      heard: last("heard"),
      moved: last("moved"),
      refused: last("refused"),
      writtenAtMs: last("writtenAtMs"),
      clockJumpMs: last("clockJumpMs"),
      clockSteps: last("clockSteps"),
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
