/**
 * The two phases of the protocol, as every operation of the coordinator uses them: new ballots, promises, accepts, and what to do
 * when they fail. A step that did not succeed returns "retry": it must be repeated with a new ballot.
 */

import { NO_BYTES } from "../../core/base/bytes.ts";
import { codeOf, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import { HEAD_BYTES_MAX, MIB, QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { isAbsent, sameBallot } from "../../core/register/ballot.ts";
import { broughtBy } from "../../core/register/combined.ts";
import type { BallotCounter } from "../../core/register/counter.ts";
import { stillHolds } from "../../core/register/erased.ts";
import { absentHead, isInline } from "../../core/register/head.ts";
import { fitsHead } from "../../core/register/history-room.ts";
import {
  type FoldedPrepare,
  type OnAccept,
  type PrepareOutcome,
  type ProposalOutcome,
  prepare,
  propose,
  type Round,
} from "../../core/register/proposer.ts";
import { readsNeedMarks, Tally, writeNeed } from "../../core/register/quorum.ts";
import { type HeadOrder, selectRestored } from "../../core/register/restored-heads.ts";
import { headCodec } from "../../core/wire/codec.ts";
import type {
  Accept,
  Ballot,
  Configuration,
  Head,
  ReplicaSet,
  RequestBody,
  Version,
} from "../../core/wire/generated/messages.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { Replica } from "../replica/replica.ts";
import type { Attempt } from "./attempt.ts";
import type { ContentSource } from "./content-source.ts";
import type { RoomCheck } from "./room-check.ts";

/** The capacity of the cache of decoded heads, in encoded bytes. The decoded heads take several times as much memory. */
const HEADS_CACHE_BYTES = 4 * MIB;

interface ProposedHead {
  readonly ballot: Ballot;
  readonly head: Head;
  /** The size of the encoded head. */
  readonly sizeBytes: number;
}

export type Promises = Extract<PrepareOutcome, { kind: "promised" }>;
type FoundHead = Pick<Promises, "head" | "forgotten" | "knownChosen">;
type Value = Pick<Accept, "head" | "content" | "random" | "inline" | "combined">;

/** The configuration and the ballot of one try. */
export interface Try {
  readonly configuration: Configuration;
  readonly ballot: Ballot;
  /** The counter of the ballot to promise along with the accept (P7). */
  readonly next?: number;
}

export interface RoundsParts {
  readonly runtime: Runtime;
  readonly maps: AdoptedMap;
  readonly counter: BallotCounter;
  readonly replica: Replica;
  readonly peers: Peers;
  readonly contents: ContentSource;
  readonly room: RoomCheck;
}

export class Rounds {
  readonly #runtime: Runtime;
  readonly #maps: AdoptedMap;
  readonly #counter: BallotCounter;
  readonly #replica: Replica;
  readonly #peers: Peers;
  readonly #contents: ContentSource;
  readonly #room: RoomCheck;
  /**
   * The heads that this coordinator proposed recently. If phase 1 shows the same ballot again, the next operation need not decode
   * the bytes, because one ballot has one value (I3).
   */
  readonly heads = new BoundedCache<Path, ProposedHead>(HEADS_CACHE_BYTES, ({ sizeBytes }) => sizeBytes);
  /** Counts the runs of phase 2 by outcome. "refused" means that another coordinator was changing the file. */
  readonly proposals: Record<ProposalOutcome["kind"], number> = { chosen: 0, refused: 0, undecided: 0, failed: 0 };
  /** Called before the head that a restore has selected replaces the others. */
  onRestored: (path: Path, order: HeadOrder) => void = () => undefined;

  constructor({ runtime, maps, counter, replica, peers, contents, room }: RoundsParts) {
    this.#runtime = runtime;
    this.#maps = maps;
    this.#counter = counter;
    this.#replica = replica;
    this.#peers = peers;
    this.#contents = contents;
    this.#room = room;
  }

  /** Runs `step` with new ballots until it returns something other than "retry". Temporary errors are tolerated for a while. */
  async untilDone<T>(attempt: Attempt, step: (at: Try) => Promise<T | "retry">): Promise<T> {
    for (;;) {
      attempt.checkDeadline();
      try {
        const configuration = this.#maps.configurationOf(attempt.path);
        const result = await step({ configuration, ballot: await this.#ballot(configuration) });
        if (result !== "retry") return result;
      } catch (error) {
        const code = codeOf(error);
        if (code === "CONFIGURATION_STALE") {
          await this.#maps.seekNewer();
          if (this.#maps.numberOf(attempt.path) === undefined) throw attempt.asOutcome(error); // the file has other coordinators now
        }
        const mayPass = code === "CONFIGURATION_STALE" || code === "QUORUM_UNAVAILABLE" || code === "CHUNKS_MISSING";
        if (!mayPass) throw attempt.asOutcome(error);
        await attempt.waitOrThrow(error);
      }
    }
  }

  /** A new ballot of this node, never used before (P3). */
  async #ballot(configuration: Configuration): Promise<Ballot> {
    let counter = this.#counter.next();
    while (counter === undefined) {
      await this.#replica.raiseCeiling();
      counter = this.#counter.next();
    }
    return { configuration: configuration.number, counter, node: this.#maps.self };
  }

  /**
   * Runs phase 1 (prepare). Returns "retry" if a replica has a higher ballot, or if the file was erased between two promises.
   * Of two replicas that must both accept, both are asked (P6). One is enough only if the other is away, unless the caller
   * `willPropose`: a value that one has accepted alone cannot be read until the other returns.
   */
  async prepare(attempt: Attempt, at: Try, { willPropose = false } = {}): Promise<Promises | "retry"> {
    const asksBoth = ({ nodes, w, r }: ReplicaSet): boolean =>
      nodes.length === 2 && w === 2 && r === 1 && (willPropose || !nodes.some((node) => this.#peers.doubtful(node)));
    const { ballot } = at;
    const sets = at.configuration.sets.map((set) => (asksBoth(set) ? { ...set, r: 2 } : set));
    const configuration = { ...at.configuration, sets };
    const round = { path: attempt.path, configuration, ballot, replicas: replicasOf(configuration) };
    const prepared = await prepare(round, this.#peers.within(attempt.trace), this.#runtime.timers);
    if (prepared.kind === "promised" && !(prepared.inDoubt && (await this.#wasErased(round, prepared))))
      return this.#afterRestore({ ...round, configuration: at.configuration }, prepared);
    if (prepared.kind === "refused") this.#counter.observe(prepared.floor.counter);
    await attempt.backOff();
    return "retry";
  }

  /** During a restore, the highest ballot need not have the newest head (P34). A settle makes the selection final. */
  #afterRestore({ path, configuration }: Round, prepared: Promises): Promises {
    const [, usualSet] = configuration.sets;
    if (usualSet === undefined || !this.#maps.awaitsComparison(path, prepared.accepted)) return prepared;
    const selected = selectRestored(prepared.promises, usualSet);
    if (selected === undefined) return prepared;
    const { kept, order } = selected;
    this.onRestored(path, order);
    const holders = new Set([...prepared.promises].flatMap(([node, promised]) => (promised === kept ? [node] : [])));
    return { ...prepared, accepted: kept.ballot, head: kept.head, holders, knownChosen: false };
  }

  /**
   * Checks whether the value that phase 1 found was erased meanwhile, by asking one of its holders again. It also returns true if
   * that holder does not answer.
   */
  async #wasErased({ path, configuration }: Round, { accepted, holders }: Promises): Promise<boolean> {
    const [holder = this.#maps.self] = holders;
    try {
      const ask = (body: RequestBody) => this.#peers.call(holder, configuration.number, body, QUORUM_TIMEOUT_MS);
      return !(await stillHolds(path, accepted, ask));
    } catch (error) {
      if (!(error instanceof QdfsError) || error.code === "CONFIGURATION_STALE") throw error;
      return true;
    }
  }

  /**
   * The head that phase 1 showed. If it is chosen, W replicas hold the bytes of its combined versions, which need not be sent
   * again (P38).
   * @throws QdfsError CORRUPT if no replica that was asked holds a readable one
   */
  headFound(path: Path, accepted: Ballot, { head, forgotten, knownChosen }: FoundHead): Head {
    if (isAbsent(accepted)) return absentHead(forgotten);
    const cached = this.heads.get(path);
    const found = cached !== undefined && sameBallot(cached.ballot, accepted) ? cached.head : decoded(path, head);
    return knownChosen && found.combined ? { ...found, combined: 0 } : found;
  }

  /** Proposes the value that phase 1 showed, with its inline bytes, at the prepared ballot (P6). */
  async settle(attempt: Attempt, at: Try, prepared: Promises, onAccept: OnAccept = () => undefined): Promise<"chosen" | "retry"> {
    const head = this.headFound(attempt.path, prepared.accepted, prepared);
    const bytesOf = (version: Version) => this.#contents.bytesUnlessLost(attempt.path, at.configuration, version);
    const contents = await Promise.all(broughtBy(head).map(bytesOf));
    await this.requireReachable(at.configuration);
    const proposed = await this.propose(attempt, at, encodeValue(head, contents), onAccept);
    if (proposed.kind === "chosen") {
      attempt.available();
      return "chosen";
    }
    return await this.failed(attempt, proposed);
  }

  /** Runs phase 2: sends the accept to all replicas, and counts their answers. */
  async propose(
    { path, trace }: Attempt,
    { configuration, ballot, next }: Try,
    value: Value,
    onAccept: OnAccept,
    folding?: FoldedPrepare,
  ): Promise<ProposalOutcome> {
    const replicas = replicasOf(configuration);
    // A rebalancing settles whole partitions on new replicas, and would use up their reserves.
    const onReserveUse = configuration.sets.length === 1 ? (node: NodeNumber) => this.#room.noteReserveUse(node) : undefined;
    const round = { path, configuration, ballot, next, replicas, onReserveUse };
    const proposed = await propose(round, value, this.#peers.within(trace), onAccept, folding, this.#runtime.timers);
    this.proposals[proposed.kind] += 1;
    // With W = N, nothing can be settled once a replica has failed, so the others can serve only what they know to be chosen.
    // They are therefore told before the client is.
    const isUrgent = configuration.sets.some(({ nodes, w }) => w === nodes.length);
    if (proposed.kind === "chosen") for (const node of replicas) this.#peers.hint(node, { path, ballot }, isUrgent);
    return proposed;
  }

  /** Waits before the next try, or throws the error if it is not temporary. */
  async failed(attempt: Attempt, proposed: Exclude<ProposalOutcome, { kind: "chosen" }>): Promise<"retry"> {
    if (proposed.kind === "refused") {
      attempt.available();
      this.#counter.observe(proposed.floor.counter);
      await attempt.backOff();
    } else if (codeOf(proposed.error) === "STORAGE_FULL") throw attempt.asOutcome(proposed.error);
    else await attempt.waitOrThrow(proposed.error);
    return "retry";
  }

  /**
   * Checks, before anything is proposed, that W replicas (or as many as the client wants) can be reached. An error now still
   * means that nothing was done. Once phase 2 has begun, it would have to be OUTCOME_UNKNOWN, and the replicas that are left
   * might no longer be able to serve the old value (P74).
   */
  async requireReachable(configuration: Configuration, wanted = 0): Promise<void> {
    const peers = this.#peers;
    const replicas = replicasOf(configuration);
    const needsProof = configuration.sets.some(({ nodes, r }) => readsNeedMarks({ n: nodes.length, r }));
    const open = replicas.filter((node) => !(needsProof ? peers.hasJustAnswered(node) : peers.ready(node)));
    if (open.length === 0) return;
    const tally = new Tally(configuration, (set) => Math.max(writeNeed(set), Math.min(wanted, set.nodes.length)));
    for (const node of replicas) if (!open.includes(node)) tally.yes(node);
    if (tally.vote() === "won") return;
    const enough = Promise.withResolvers<void>();
    const probe = async (node: NodeNumber): Promise<void> => {
      const cause = await peers.probe(node, QUORUM_TIMEOUT_MS / 3);
      if (cause === undefined) tally.yes(node);
      else tally.no(node, cause);
      if (tally.vote() === "won") enough.resolve();
    };
    await Promise.race([enough.promise, Promise.all(open.map(probe))]);
    if (tally.vote() === "lost") throw tally.unavailable("write");
  }
}

function decoded(path: Path, head: Uint8Array): Head {
  try {
    // The bytes are copied, because the cached head must not keep the whole message in memory.
    return headCodec.decode(new Uint8Array(head));
  } catch (error) {
    throw new QdfsError("CORRUPT", `the head of ${path} is damaged on the replicas that were asked: ${messageOf(error)}`);
  }
}

/**
 * Encodes a head for an accept. `brought` has the inline bytes of the versions that the accept introduces. If some are lost
 * (null), all replicas had the head before, and it goes without bytes, so that each keeps what it has (P77).
 */
export function encodeValue(head: Head, brought: readonly (Uint8Array | null)[]): Value {
  const bytes = headCodec.encode(head);
  if (!fitsHead(head, bytes.length)) {
    throw new QdfsError("BAD_REQUEST", `the file's head would have ${bytes.length} bytes, at most ${HEAD_BYTES_MAX} are allowed`);
  }
  const isComplete = brought.every((content) => content !== null);
  const contents = isComplete ? brought : [];
  const inline = isComplete && isInline(head.current);
  const content = (inline ? contents[0] : undefined) ?? NO_BYTES;
  return { head: bytes, content, random: head.current.operation.random, inline, combined: inline ? contents.slice(1) : contents };
}
