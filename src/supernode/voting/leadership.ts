/**
 * One term of this SuperNode as the leader, and its heartbeats to the other members (P25). Every heartbeat carries the proposed
 * map, if there is one, and the committed map if the member lacks it. Each request for a majority (`MajorityWaiter`) gets a
 * serial number, and is satisfied once a majority has acknowledged a heartbeat sent after the request. Concurrent requests
 * therefore share heartbeats. The only SuperNode of a cluster sends no heartbeats and has no timer.
 */

import { routine } from "../../core/base/concurrency/rest.ts";
import { Pauses } from "../../core/base/concurrency/sleep.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { hasSeveral, isMajority, isSoleVoter, superNodeName } from "../../core/cluster/map/supernodes.ts";
import { compareTerms } from "../../core/cluster/map/votes.ts";
import { PROBE_MS } from "../../core/limits.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import type { ClusterMap, LeadRequest, SuperNodeMember, Term, VoteReply } from "../../core/wire/generated/messages.ts";
import type { KnownMap } from "../membership/known-map.ts";
import type { Majority } from "../membership/map-in-force.ts";
import { LEAD_MS, type Peers } from "./peers.ts";
import type { RecordsSent, SharedRecords } from "./records.ts";
import type { Voter } from "./voter.ts";

/** A leader that has not reached a majority for this long steps down. */
const MAJORITY_MS = 5_000;

export interface LeadershipParts {
  readonly runtime: Runtime;
  readonly known: KnownMap;
  readonly voter: Voter;
  readonly peers: Peers;
  readonly records: SharedRecords;
  readonly term: Term;
  /** Called once, when the term has ended. */
  readonly onEnd: (error: QdfsError) => void;
}

/** The leader's replication state for one other member. */
interface Link {
  /** The serial numbers of the last heartbeat sent to the member, and of the last one that the member acknowledged. */
  sent: number;
  agreed: number;
  /** The number of heartbeats that the member has not answered yet. */
  open: number;
  mapVersion: number;
  readonly records: RecordsSent;
}

interface MajorityWaiter {
  readonly serial: number;
  /** The map whose voters must form the majority. */
  readonly map: ClusterMap;
  readonly sinceMs: number;
  readonly met: () => void;
  readonly fail: (error: QdfsError) => void;
}

export class Leadership implements Majority {
  readonly term: Term;
  readonly #parts: LeadershipParts;
  /** Replication state, keyed by member number. */
  readonly #links = new Map<number, Link>();
  readonly #answers: Pauses;
  #majorityWaiters: readonly MajorityWaiter[] = [];
  #serial = 0;
  #proposed: ClusterMap | undefined;
  #cancelTick: Cancel | undefined;
  #onTick: () => void = () => undefined;
  #ended: QdfsError | undefined;

  constructor(parts: LeadershipParts) {
    this.#parts = parts;
    this.term = parts.term;
    this.#answers = new Pauses(parts.runtime.timers);
  }

  get hasEnded(): boolean {
    return this.#ended !== undefined;
  }

  /** `run` is called every LEAD_MS while there are other members. */
  onTick(run: () => void): void {
    this.#onTick = run;
  }

  isNeededFor(map: ClusterMap): boolean {
    return hasSeveral(map) || hasSeveral(this.#parts.known.map);
  }

  async accept(map: ClusterMap): Promise<void> {
    const { voter, peers } = this.#parts;
    if (this.#ended !== undefined) throw this.#ended;
    const proposed = { ...map, signature: null }; // DataNodes would adopt a signed one
    let isAccepted: boolean;
    try {
      isAccepted = await voter.accept(proposed);
    } catch (error) {
      // No other member has seen the proposal. Step down, because another voter may have disk space for the next map.
      throw !isOperatingFailure(error) || isSoleVoter(map, peers.diskId) ? error : this.end(messageOf(error));
    }
    if (!isAccepted) throw this.end("it has promised a later term");
    this.#proposed = proposed;
    await this.#waitForMajority(proposed);
    this.#proposed = undefined;
  }

  confirm(): Promise<void> {
    return this.#waitForMajority(this.#parts.known.map);
  }

  /** Sends the committed map to the other members. */
  announce(): void {
    if (this.#ended !== undefined || !hasSeveral(this.#parts.known.map)) return;
    this.#serial += 1;
    this.#callAll(false);
  }

  /** Resolves when all members that are up have the committed map, or after PROBE_MS. */
  async untilMembersHaveMap(): Promise<void> {
    const { runtime, known, peers } = this.#parts;
    const { version } = known.map;
    const lacks = ({ number }: SuperNodeMember): boolean => peers.isUp(number) && this.#link(number).mapVersion < version;
    const endMs = runtime.clock.monotonicMs() + PROBE_MS;
    while (this.#ended === undefined && peers.others().some(lacks) && runtime.clock.monotonicMs() < endMs)
      await this.#answers.for(endMs - runtime.clock.monotonicMs());
  }

  /** Ends the term, and tells the members, so that one of them takes over at once. */
  end(why: string): QdfsError {
    void this.resign(why);
    return this.stop(why);
  }

  /** Like `end`, but resolves only when the members have answered the resignation, or after PROBE_MS. */
  async resign(why: string): Promise<void> {
    if (this.#ended !== undefined) return;
    const { runtime, peers, records } = this.#parts;
    this.stop(why);
    const told = peers.others().map((member) => {
      const { fields } = records.offer(this.#link(member.number).records); // such as the event of its own removal
      return this.#send(member, { ...fields, resigning: true });
    });
    await withTimeout(runtime.timers, PROBE_MS, Promise.all(told));
  }

  /** Ends the term without telling the members. Returns the error with which all requests for a majority now fail. */
  stop(why: string): QdfsError {
    if (this.#ended !== undefined) return this.#ended;
    const error = new QdfsError("SUPERSEDED", `${superNodeName(this.#parts.peers.number)} leads no more: ${why}`);
    this.#ended = error;
    this.#cancelTick?.();
    for (const { fail } of this.#majorityWaiters) fail(error);
    this.#majorityWaiters = [];
    this.#answers.end();
    this.#parts.onEnd(error);
    return error;
  }

  #waitForMajority(map: ClusterMap, isRegular = false): Promise<void> {
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    return new Promise((met, fail) => {
      this.#serial += 1;
      this.#majorityWaiters = [
        ...this.#majorityWaiters,
        { serial: this.#serial, map, sinceMs: this.#parts.runtime.clock.monotonicMs(), met, fail },
      ];
      this.#callAll(isRegular);
      this.#count();
    });
  }

  #count(): void {
    const own = this.#parts.peers.number;
    const isMet = ({ serial, map }: MajorityWaiter): boolean =>
      isMajority(map, (number) => number === own || (this.#links.get(number)?.agreed ?? 0) >= serial);
    const met = this.#majorityWaiters.filter(isMet);
    this.#majorityWaiters = this.#majorityWaiters.filter((need) => !isMet(need));
    for (const need of met) need.met();
  }

  #tick(): void {
    const { runtime, known } = this.#parts;
    this.#cancelTick = undefined;
    const [oldest] = this.#majorityWaiters;
    if (oldest !== undefined && runtime.clock.monotonicMs() - oldest.sinceMs >= MAJORITY_MS) {
      this.end("no majority of the SuperNodes answers");
      return;
    }
    this.#waitForMajority(known.map, true).catch(() => undefined); // it fails only if the term ends
    this.#onTick();
  }

  /** Sends a heartbeat to each member. A member with an unanswered heartbeat is skipped, except on the periodic tick. */
  #callAll(isRegular: boolean): void {
    const { runtime, peers } = this.#parts;
    const all = [...peers.others(), ...(this.#proposed ? peers.others(this.#proposed) : [])];
    const members = new Map(all.map((member) => [member.number, member]));
    for (const member of members.values()) if (isRegular || this.#link(member.number).open === 0) void this.#call(member);
    if (members.size > 0) this.#cancelTick ??= routine(runtime, LEAD_MS, () => this.#tick());
  }

  async #call(member: SuperNodeMember): Promise<void> {
    const { records } = this.#parts;
    const { rest } = this.#parts.runtime;
    const link = this.#link(member.number);
    const serial = this.#serial;
    const offer = records.offer(link.records);
    link.sent = serial;
    link.open += 1;
    const answering = this.#send(member, { proposed: this.#proposed ?? null, restMs: rest.periodMs, ...offer.fields });
    rest.expect(answering, "a SuperNode does not answer");
    const reply = await answering;
    link.open -= 1;
    if (!reply?.wantsRest) rest.end("a SuperNode is in use, or has failed");
    if (reply === undefined || this.#ended !== undefined) return;
    if (compareTerms(reply.promised, this.term) > 0) {
      this.end(`${superNodeName(member.number)} knows a later term`);
      return;
    }
    link.mapVersion = reply.mapVersion;
    if (reply.granted) {
      link.agreed = Math.max(link.agreed, serial);
      offer.taken(superNodeName(member.number), reply);
    }
    this.#count();
    this.#answers.end();
    if (link.open === 0 && link.sent < this.#serial) void this.#call(member);
  }

  #send(member: SuperNodeMember, fields: Omit<LeadRequest, "sender" | "term">): Promise<VoteReply | undefined> {
    const { known, peers } = this.#parts;
    // Only members that are up get the map. Otherwise the whole map would be sent to a dead member twice a second.
    const lacksMap = peers.isUp(member.number) && this.#link(member.number).mapVersion < known.map.version;
    const inForce = lacksMap ? known.map : null;
    return peers.call(member, (other, sender) => other.lead({ sender, term: this.term, inForce, ...fields }));
  }

  #link(number: number): Link {
    const mapVersion = this.#parts.peers.lastReply(number)?.mapVersion ?? 0;
    const link = this.#links.get(number) ?? { sent: 0, agreed: 0, open: 0, mapVersion, records: {} };
    this.#links.set(number, link);
    return link;
  }
}
