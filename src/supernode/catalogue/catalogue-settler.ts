/**
 * Resolves pending changes that the change logs alone do not (P20). If a change is chosen but its head is missing, it
 * asks for the head. If fewer than W replicas report a change for too long, it has a coordinator settle the file, and the
 * answer is known to be chosen.
 *
 * The replica that reported the highest ballot is the first choice as coordinator. It counts its own accepted value, so
 * its answer reaches that ballot. An answer from another replica may be lower. It is listed, too, but the higher ballot
 * keeps waiting. Dropping it would be wrong: its own coordinator may still be alive and get it chosen, and then nothing
 * new appears in that replica's log. So the next settle is at a new ballot (Coordinator.settleAnew). It also ends the wait for
 * a value that only a former replica accepted, which nobody else will ever hold.
 *
 * If too few replicas are left for a settle, it reads their newest value, which listings show until the others are back (P73).
 */

import { exponentialMs } from "../../core/base/concurrency/backoff.ts";
import { ignoreFailure, isOperatingFailure } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { configurationOf, replicasOf } from "../../core/cluster/map/map.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { isDamagedEverywhere } from "../../core/register/damaged-head.ts";
import { canOnlyRead } from "../../core/register/quorum.ts";
import { type Configuration, type Held, Want } from "../../core/wire/generated/messages.ts";
import type { Nodes } from "../membership/nodes.ts";
import type { Catalogue } from "./catalogue.ts";
import type { Candidate, PendingFile } from "./pending-file.ts";

/** If fewer than W replicas report a change for this long, the SuperNode has it settled (P20). */
export const UNSETTLED_AFTER_MS = 1_000;
/** UNSETTLED_AFTER_MS while a listing waits for the change. */
export const SETTLE_FOR_LISTING_MS = 150;
/** If the coordinator's log has not delivered a chosen change's head after this long, ask for it. Sooner if a listing waits. */
const HEAD_FETCH_AFTER_MS = 250;
const HEAD_FETCH_FOR_LISTING_MS = 30;
/** A file that could not be settled is tried again after UNSETTLED_AFTER_MS × 2^tries, up to the maximum. */
const SETTLE_BACKOFF_MAX_MS = 30_000;
/** The maximum number of settles and head reads that the SuperNode runs concurrently in the background. */
const SETTLES_IN_FLIGHT = 64;
/** Time limit for a coordinator, and how much longer to wait for its answer. */
const SETTLE_BUDGET_MS = 2 * QUORUM_TIMEOUT_MS;
const ANSWER_SLACK_MS = 500;

export class CatalogueSettler {
  readonly #runtime: Runtime;
  readonly #catalogue: Catalogue;
  readonly #nodes: Nodes;
  #inFlight = 0;

  constructor(runtime: Runtime, catalogue: Catalogue, nodes: Nodes) {
    this.#runtime = runtime;
    this.#catalogue = catalogue;
    this.#nodes = nodes;
  }

  /** Starts work on overdue changes, up to SETTLES_IN_FLIGHT at once. `hurried` is true while a listing is waiting. */
  sweep(hurried: boolean): void {
    const headMs = hurried ? HEAD_FETCH_FOR_LISTING_MS : HEAD_FETCH_AFTER_MS;
    const settleMs = hurried ? SETTLE_FOR_LISTING_MS : UNSETTLED_AFTER_MS;
    const nowMs = this.#runtime.clock.monotonicMs();
    for (const pending of this.#catalogue.waitingFor(Math.min(headMs, settleMs))) {
      if (this.#inFlight >= SETTLES_IN_FLIGHT) return;
      if (pending.busy || pending.listable !== undefined) continue; // it will be listed with the next commit
      if (nowMs < pending.triedAtMs + pauseMs(pending, hurried) || this.#catalogue.isListed(pending)) continue;
      if (pending.headless !== undefined || nowMs - pending.sinceMs >= settleMs) this.#resolve(pending);
    }
  }

  #resolve(pending: PendingFile): void {
    const { headless, doubtedBy } = pending;
    const left = this.#readersLeft(pending);
    if (left === undefined)
      void this.#run(pending, () => (headless === undefined ? this.#settle(pending) : this.#fetchHead(pending, headless)));
    else if (left.some((node) => !doubtedBy.includes(node))) void this.#run(pending, () => this.#readInDoubt(pending, left));
  }

  /** Makes one attempt for a pending file. If nothing new gets listed, the next attempt backs off. */
  async #run(pending: PendingFile, work: () => Promise<void>): Promise<void> {
    const listed = pending.listed;
    pending.busy = true;
    this.#inFlight += 1;
    try {
      await work();
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#runtime.log.debug("a file could not be settled yet", { path: pending.path, error });
    }
    pending.busy = false;
    this.#inFlight -= 1;
    pending.tries = pending.listed === listed ? pending.tries + 1 : 0;
    pending.triedAtMs = this.#runtime.clock.monotonicMs();
  }

  /**
   * Asks the replicas that reported the ballot for its head. If none holds exactly this ballot any more, has the file settled.
   */
  async #fetchHead(pending: PendingFile, candidate: Candidate): Promise<void> {
    const configuration = this.#configuration(pending);
    let hasMetDamage = false;
    for (const node of this.#order([...candidate.reporters])) {
      const body = { read: { path: pending.path, want: Want.HEAD, version: 0 } };
      const answer = await this.#nodes.call(node, configuration.number, body, QUORUM_TIMEOUT_MS).catch(ignoreFailure);
      const held = answer?.held;
      if (held) this.#catalogue.recordHeld(pending.path, node, held);
      if (pending.headless !== candidate) return; // the head has arrived, or a newer ballot
      if (held && isDamagedEverywhere([held], 1)) hasMetDamage = true;
    }
    if (hasMetDamage && (await this.#isBeyondRepair(pending))) this.#catalogue.recordDamaged(pending, candidate.ballot);
    else await this.#settle(pending);
  }

  /** The replicas that answer, if they are enough to read the file, but too few to settle it. */
  #readersLeft(pending: PendingFile): readonly NodeNumber[] | undefined {
    const configuration = this.#configuration(pending);
    const left = replicasOf(configuration).filter((node) => !this.#nodes.isAway(node));
    return canOnlyRead(configuration, new Set(left)) ? left : undefined;
  }

  async #readInDoubt(pending: PendingFile, left: readonly NodeNumber[]): Promise<void> {
    const { number } = this.#configuration(pending);
    const read = { path: pending.path, want: Want.HEAD, version: 0 };
    const answers = new Map<NodeNumber, Held>();
    const ask = async (node: NodeNumber): Promise<void> => {
      const { held } = await this.#nodes.call(node, number, { read }, QUORUM_TIMEOUT_MS);
      if (held) answers.set(node, held);
    };
    await Promise.all(left.map(ask));
    this.#catalogue.recordInDoubt(pending, answers);
  }

  async #isBeyondRepair(pending: PendingFile): Promise<boolean> {
    const configuration = this.#configuration(pending);
    const read = { path: pending.path, want: Want.HEAD, version: 0 };
    const ask = (node: NodeNumber) =>
      this.#nodes.call(node, configuration.number, { read }, QUORUM_TIMEOUT_MS).catch(ignoreFailure);
    const answers = await Promise.all(replicasOf(configuration).map(ask));
    const copies = answers.flatMap((answer) => answer?.held ?? []);
    return isDamagedEverywhere(copies, answers.length);
  }

  async #settle(pending: PendingFile): Promise<void> {
    const configuration = this.#configuration(pending);
    const order = this.#order(replicasOf(configuration), pending.highest?.reporters);
    const node = order[pending.tries % order.length] ?? 0;
    const body = { settle: { path: pending.path, budgetMs: SETTLE_BUDGET_MS, anew: pending.tries > 0 } };
    const answer = await this.#nodes.call(node, configuration.number, body, SETTLE_BUDGET_MS + ANSWER_SLACK_MS);
    const settled = answer.settled;
    if (settled) this.#catalogue.recordSettled(pending.path, settled);
  }

  #configuration(pending: PendingFile): Configuration {
    return configurationOf(this.#nodes.map(), pending.partition);
  }

  /** Steady nodes first, and among equals the reporters first. Otherwise the given order, which begins with the home. */
  #order(nodes: readonly NodeNumber[], reporters: ReadonlySet<NodeNumber> = new Set()): readonly NodeNumber[] {
    const rank = (node: NodeNumber) => (this.#nodes.isSteady(node) ? 0 : 2) + (reporters.has(node) ? 0 : 1);
    return [...nodes].sort((a, b) => rank(a) - rank(b));
  }
}

/** Pause between two attempts. A listing does not wait for the long pauses of a file that failed often. */
function pauseMs({ tries }: PendingFile, hurried: boolean): number {
  if (tries === 0) return 0;
  const mostMs = hurried ? UNSETTLED_AFTER_MS : SETTLE_BACKOFF_MAX_MS;
  return exponentialMs(UNSETTLED_AFTER_MS, tries - 1, mostMs);
}
