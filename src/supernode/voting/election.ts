/**
 * How a SuperNode that stands by takes over (P26). When the leader has been silent, it waits a random moment, and then:
 * 1. It asks whether the voters would promise, and asks the DataNodes for newer maps. Voters that still hear a leader say no. So
 *    a member that was only cut off unseats nobody.
 * 2. It collects the promises of a majority for a new term, and with them the map to go on from.
 *
 * A member that does not vote takes the first step, too. The answers tell it who is up, and whether it was removed.
 */

import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { isMajority, isVoter, withLeader } from "../../core/cluster/map/supernodes.ts";
import { baseOf, compareTerms, termOf } from "../../core/cluster/map/votes.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import type { ClusterMap, Term } from "../../core/wire/generated/messages.ts";
import { INCARNATION_DIGITS, withNewIncarnation } from "../membership/incarnations.ts";
import type { KnownMap } from "../membership/known-map.ts";
import { LEAD_MS, type Peers } from "./peers.ts";
import type { Voter } from "./voter.ts";

/** The maximum random delay before an election attempt. The delay keeps voters from starting elections at the same moment. */
const SPREAD_MS = 250;
/** Timeout for asking the DataNodes for newer maps. The machine of a frozen leader often runs a DataNode, too. */
const DATANODES_MS = 300;
/** Timeout for collecting votes. Voters write to disk, and a connection to them may have to be opened first. */
const VOTERS_MS = 1_000;

export interface ElectionParts {
  readonly runtime: Runtime;
  readonly known: KnownMap;
  readonly voter: Voter;
  readonly peers: Peers;
  /** Asks all DataNodes for a newer map, and adopts it. Never rejects with QdfsError. */
  readonly askDataNodes: () => Promise<void>;
  /** Called before each election attempt, when the leader has been silent for too long. */
  readonly onSilence: () => void;
  /** Called with the first map of a term that a majority has promised. No further election starts until `tryAfter` is called. */
  readonly onElected: (first: ClusterMap) => void;
}

export class Election {
  readonly #parts: ElectionParts;
  #cancel: Cancel = () => undefined;
  /** Incremented to cancel the election attempt in progress. */
  #serial = 0;
  /** The highest election round that any voter has reported. */
  #round = 0;

  constructor(parts: ElectionParts) {
    this.#parts = parts;
  }

  /** Schedules the next election attempt after `delayMs` plus random jitter, and cancels an attempt in progress. */
  tryAfter(delayMs: number): void {
    this.stop();
    const { timers, random } = this.#parts.runtime;
    const serial = this.#serial;
    this.#cancel = timers.after(delayMs + SPREAD_MS * random.unit(), () => void this.#run(() => serial === this.#serial));
  }

  stop(): void {
    this.#cancel();
    this.#serial += 1;
  }

  async #run(isWanted: () => boolean): Promise<void> {
    const { runtime, onSilence, onElected } = this.#parts;
    onSilence();
    let first: ClusterMap | undefined;
    try {
      first = isWanted() ? await this.#try(isWanted) : undefined;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      runtime.log.warn("this SuperNode cannot take over", { error: messageOf(error) });
    }
    if (!isWanted()) return;
    if (first === undefined) this.tryAfter(LEAD_MS / 2);
    else onElected(first);
  }

  /**
   * Runs one election. Returns the first map of the new term, or undefined if the election failed.
   * @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE
   */
  async #try(isWanted: () => boolean): Promise<ClusterMap | undefined> {
    const { runtime, known, voter, peers, askDataNodes } = this.#parts;
    const asked = withTimeout(runtime.timers, DATANODES_MS, askDataNodes());
    const [wouldPromise] = await Promise.all([this.#collect(null), asked]);
    if (wouldPromise === undefined || !isWanted()) return undefined;
    const round = Math.max(this.#round, voter.promised.round) + 1;
    const term = { generation: known.map.generation, round, incarnation: runtime.random.hex(INCARNATION_DIGITS) };
    const base = (await voter.promise(term)) ? await this.#collect(term) : undefined;
    if (base === undefined || compareTerms(termOf(base), term) >= 0) return undefined;
    return withLeader(withNewIncarnation(base, term.incarnation), peers.number, round);
  }

  /**
   * Asks for promises; without a term, only whether they would be given. Resolves with the map to go on from, once a majority of
   * each set of voters in that very map agrees. An answer may bring a later map with other voters, who are then asked, too.
   */
  #collect(term: Term | null): Promise<ClusterMap | undefined> {
    const { runtime, known, voter, peers } = this.#parts;
    const proposals: (ClusterMap | null | undefined)[] = [voter.accepted];
    const asked = new Set<string>();
    const agreed = new Set([peers.diskId]);
    let open = 0;
    let isOver = false;
    return new Promise((resolve) => {
      const end = (base?: ClusterMap): void => {
        isOver = true;
        cancel();
        resolve(base);
      };
      const cancel = runtime.timers.after(VOTERS_MS, end);
      const check = (): void => {
        if (isOver) return;
        const base = baseOf(known.map, ...proposals);
        for (const member of peers.others(base).filter(({ diskId }) => !asked.has(diskId))) {
          asked.add(member.diskId);
          open += 1;
          void peers
            .call(member, (other, sender) => other.vote({ sender, term }))
            .then((reply) => {
              open -= 1;
              if (reply?.granted) agreed.add(member.diskId);
              proposals.push(reply?.accepted);
              this.#round = Math.max(this.#round, reply?.promised.round ?? 0);
              check();
            });
        }
        const agrees = (number: number): boolean =>
          base.members?.some((one) => one.number === number && agreed.has(one.diskId)) ?? false;
        if (isVoter(base, peers.number) && isMajority(base, agrees)) end(base);
        else if (open === 0) end();
      };
      check();
    });
  }
}
