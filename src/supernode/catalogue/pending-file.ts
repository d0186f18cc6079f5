/**
 * A file whose newest change is not listed yet (P20), with the replicas that reported each ballot. A ballot is chosen
 * when W replicas of each set have reported it (P10), or when a replica that holds it knows that it is chosen. Reports
 * never become invalid: a replica that later reports a higher ballot has still accepted the lower one.
 */
import type { NodeNumber, Path } from "../../core/base/ids.ts";

import { compareBallots } from "../../core/register/ballot.ts";
import { reaches, writeNeed } from "../../core/register/quorum.ts";
import type { ListedFile } from "../../core/supernode-ports.ts";
import type { Ballot, Configuration } from "../../core/wire/generated/messages.ts";

/** Ballots of one file that wait to be listed. The lowest is dropped first, because a higher one will supersede it. */
const CANDIDATES_MAX = 16;

/** A ballot that was reported and is not listed yet. */
export interface Candidate {
  readonly ballot: Ballot;
  readonly reporters: Set<NodeNumber>;
  chosen: boolean;
  /** Undefined until the head has arrived. */
  file: ListedFile | undefined;
}

export interface Report {
  readonly ballot: Ballot;
  /** Undefined for the result of a settle, which is always chosen. */
  readonly node: NodeNumber | undefined;
  readonly chosen: boolean;
  readonly file: ListedFile | undefined;
}

export class PendingFile {
  readonly path: Path;
  readonly partition: number;
  /** When the lowest candidate began to wait, monotonic. */
  sinceMs: number;
  /** The ballot in the catalogue, if it was looked up or has just been listed. */
  listed: Ballot | undefined;
  /** True once the store was asked for the listed ballot. */
  lookedUp = false;
  /** A settle or head read is in progress. */
  busy = false;
  /** Consecutive settles that listed nothing new, and when the last one ended. */
  tries = 0;
  triedAtMs = 0;
  /** The newest value of the replicas that were left when the file could not be settled. Listings show it meanwhile (P73). */
  doubtful: ListedFile | undefined;
  /** Those replicas. Empty if the file was never in doubt, or if another ballot has been reported since they were asked. */
  doubtedBy: readonly NodeNumber[] = [];
  /** In ascending order of ballots. Never empty while the file is pending. */
  #candidates: Candidate[] = [];

  constructor(path: Path, partition: number, nowMs: number) {
    this.path = path;
    this.partition = partition;
    this.sinceMs = nowMs;
  }

  /** Adds a report. Returns true if something can be listed now. */
  add(report: Report, configuration: Configuration): boolean {
    if (this.listed !== undefined && compareBallots(report.ballot, this.listed) <= 0) return false;
    const candidate = this.#candidate(report.ballot);
    if (report.node !== undefined) candidate.reporters.add(report.node);
    candidate.file ??= report.file;
    // Reports with a ballot of another configuration cannot be counted in these sets. They wait for a chosen mark or a settle.
    candidate.chosen ||=
      report.chosen ||
      (report.ballot.configuration === configuration.number && reaches(configuration, writeNeed, candidate.reporters));
    return candidate.chosen && candidate.file !== undefined;
  }

  #candidate(ballot: Ballot): Candidate {
    let index = this.#candidates.length;
    for (; index > 0; index--) {
      const below = this.#candidates[index - 1];
      const order = below === undefined ? 1 : compareBallots(ballot, below.ballot);
      if (order === 0 && below !== undefined) return below;
      if (order > 0) break;
    }
    const candidate: Candidate = { ballot, reporters: new Set(), chosen: false, file: undefined };
    this.#candidates.splice(index, 0, candidate);
    this.doubtedBy = [];
    // Dropping the lowest is harmless: a higher one follows and supersedes it.
    if (this.#candidates.length > CANDIDATES_MAX) this.#candidates.shift();
    return candidate;
  }

  /** The entry with the highest ballot that can be listed. */
  get listable(): ListedFile | undefined {
    return this.#candidates.findLast((candidate) => candidate.chosen && candidate.file !== undefined)?.file;
  }

  /** The highest reported ballot, which a settle must reach. */
  get highest(): Candidate | undefined {
    return this.#candidates.at(-1);
  }

  /** The highest chosen candidate, if only its head is missing. */
  get headless(): Candidate | undefined {
    const candidate = this.#candidates.findLast(({ chosen }) => chosen);
    return candidate?.file === undefined ? candidate : undefined;
  }

  /** Records that the file cannot be settled, and that `newest` is the highest ballot of the replicas that are left. */
  leaveInDoubt(newest: Ballot, left: readonly NodeNumber[]): void {
    const candidate = this.#candidates.find(({ ballot }) => compareBallots(ballot, newest) === 0);
    if (candidate !== undefined && candidate.file === undefined) return; // its head is unreadable
    this.doubtful = candidate?.file;
    this.doubtedBy = left;
  }

  /** The catalogue has this ballot now, so all ballots up to it are done. Returns true if none is left. */
  settledThrough(ballot: Ballot, nowMs: number): boolean {
    if (this.listed === undefined || compareBallots(ballot, this.listed) > 0) this.listed = ballot;
    const before = this.#candidates.length;
    this.#candidates = this.#candidates.filter((candidate) => compareBallots(candidate.ballot, ballot) > 0);
    if (this.#candidates.length < before) this.sinceMs = nowMs;
    if (this.doubtful !== undefined && this.hasSettled(this.doubtful.ballot)) this.doubtful = undefined;
    return this.#candidates.length === 0;
  }

  /** True if listings show this ballot or a higher one, even if that is in doubt. */
  shows(ballot: Ballot): boolean {
    return this.hasSettled(ballot) || (this.doubtful !== undefined && compareBallots(ballot, this.doubtful.ballot) <= 0);
  }

  /** True if a log entry with this ballot no longer holds back the log's cursor. */
  hasSettled(ballot: Ballot): boolean {
    return this.listed !== undefined && compareBallots(ballot, this.listed) <= 0;
  }
}
