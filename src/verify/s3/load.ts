/**
 * The requests of the S3 check. The load runs in short rounds. In each, all clients use one feature on a few new keys. Short
 * histories keep the search fast, even if many outcomes are unknown. Trials then add the evidence that chance has not given.
 */

import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { assert } from "../../core/base/errors.ts";
import { formatCount, formatDuration } from "../../core/base/units.ts";
import type { Runtime } from "../../core/ports.ts";
import { EVIDENCE_WANTED, evidenceIn } from "./evidence.ts";
import { type Feature, GET, type Step, type Trial } from "./features.ts";
import { isAnswered, type S3Operation } from "./history.ts";
import { type Caller, Recorder, TrackedKey } from "./recorder.ts";
import type { S3Service } from "./service.ts";

/** A round is long enough for each client to act on responses of the same round, unless its histories would get too long. */
const REQUESTS_PER_CLIENT = 4;
const REQUESTS_PER_KEY_MIN = 24;
const REQUESTS_PER_KEY_MAX = 256;
/** In a single round, every conditional write may lose against another write. */
const ROUNDS_PER_FEATURE_MIN = 3;
const OVERWRITERS_PER_KEY = 4;
/** The history is kept in memory, so the load ends when it has this many operations. */
const RECORDED_MAX = 1_000_000;
const FAILURE_PAUSE_MS = 200;
const FINAL_READ_TRIES_MAX = 5;
export const TRIALS_MS_MAX = 600_000;
const TRIAL_CLIENTS_MAX = 8;
/** A trial repeats its steps on one key, so that a cache has something stale to return. */
const TRIAL_REPEATS = 4;
/**
 * A condition gets this many trials even if it has enough evidence. On a busy service, more than half of the races hide a defect,
 * because their requests miss each other. Besides, every conditional write of the random load may have lost its race.
 */
const CONDITION_TRIALS_MIN = 8;
/** A feature is given up after this many trials in a row without new evidence. */
const FRUITLESS_TRIALS_MAX = 10;

export interface LoadOptions {
  readonly clients: number;
  /** The number of keys that are contended at a time. */
  readonly keys: number;
  /** The least time of the random load. If it is infinite, the load runs until stopped, with no minimum of evidence. */
  readonly durationMs: number;
  readonly runtime: Pick<Runtime, "clock" | "timers" | "random">;
  readonly stopped: () => boolean;
  /** While it returns true, the random load begins no request. */
  readonly paused?: (() => boolean) | undefined;
  /** Draws the size of a content. The check adds a few bytes to make it unique. */
  readonly sizeBytes?: (() => number) | undefined;
  readonly progress?: ((text: string) => void) | undefined;
}

export interface Round {
  readonly feature: Feature;
  readonly keys: readonly TrackedKey[];
  requests: number;
  keysReadBack: number;
}

export function evidenceOf(rounds: readonly Round[]): number {
  return rounds.flatMap(({ feature, keys }) => keys.map((key) => evidenceIn(feature, key.operations))).reduce((a, b) => a + b, 0);
}

export class Load {
  readonly rounds: Round[] = [];
  readonly counts = { requests: 0, unknownOutcomes: 0, failed: 0 };
  readonly #service: S3Service;
  readonly #features: readonly Feature[];
  readonly #options: LoadOptions;
  readonly #recorder: Recorder;
  /** Endpoints whose last request got no response. Trials avoid them, because their clients wait for each other. */
  readonly #silent = new Set<number>();
  #trialsEndMs = 0;
  #recorded = 0;

  constructor(service: S3Service, features: readonly Feature[], options: LoadOptions) {
    this.#service = service;
    this.#features = features;
    this.#options = options;
    this.#recorder = new Recorder(service, options.runtime.clock, options.sizeBytes);
  }

  async run(): Promise<void> {
    const { clients, durationMs, runtime, progress } = this.#options;
    const endMs = runtime.clock.monotonicMs() + durationMs;
    await Promise.all(Array.from({ length: clients }, (_, client) => this.#runClient(client, endMs)));
    await this.#gatherEvidence();
    if (this.#recorded >= RECORDED_MAX) progress?.(`the load has ended at the limit of ${formatCount(RECORDED_MAX)} operations`);
    await this.#readBack();
  }

  roundsOf(feature: Feature): readonly Round[] {
    return this.rounds.filter((round) => round.feature === feature);
  }

  evidenceWanted({ trial }: Feature): number {
    return trial !== undefined && Number.isFinite(this.#options.durationMs) ? EVIDENCE_WANTED : 0;
  }

  async #runClient(client: number, endMs: number): Promise<void> {
    const { clients, runtime, stopped } = this.#options;
    // Each client keeps to its share of the endpoints, so that one frozen endpoint does not hold up all of them.
    const shares = Math.min(clients, this.#service.endpoints.length);
    const endpoints = [...this.#service.endpoints.keys()].filter((endpoint) => endpoint % shares === client % shares);
    let responds = true;
    const roundsMin = ROUNDS_PER_FEATURE_MIN * this.#features.length;
    const isDue = () => runtime.clock.monotonicMs() < endMs || (responds && this.rounds.length <= roundsMin);
    while (!stopped() && isDue() && this.#recorded < RECORDED_MAX) {
      while (this.#options.paused?.()) await sleep(runtime.timers, FAILURE_PAUSE_MS);
      const round = this.#currentRound();
      const caller = { client, endpoint: this.#pick(endpoints) };
      const { status } = await this.#perform(caller, this.#stepOf(client, round.feature), this.#pick(round.keys), round);
      responds = status !== null;
    }
  }

  /** If many clients overwrote a key unconditionally, no condition would hold long enough for a race. */
  #stepOf(client: number, { mix }: Feature): Step {
    const [tested] = mix;
    return tested.condition !== undefined && client >= OVERWRITERS_PER_KEY * this.#options.keys ? tested : this.#pick(mix);
  }

  /** Gives the features trials in turn, until each has enough evidence. */
  async #gatherEvidence(): Promise<void> {
    this.#trialsEndMs = this.#options.runtime.clock.monotonicMs() + TRIALS_MS_MAX;
    if (!this.#mayTry()) return;
    this.#options.progress?.(`continuing until each feature has enough evidence, for at most ${formatDuration(TRIALS_MS_MAX)}`);
    const queue = this.#features.map((feature) => ({
      feature,
      evidence: evidenceOf(this.roundsOf(feature)),
      trials: 0,
      fruitless: 0,
    }));
    for (let next = queue.shift(); next !== undefined && this.#mayTry(); next = queue.shift()) {
      const { feature, evidence, trials, fruitless } = next;
      const { trial } = feature;
      const isEnough = evidence >= this.evidenceWanted(feature) && (trial?.rival === undefined || trials >= CONDITION_TRIALS_MIN);
      if (trial === undefined || isEnough || fruitless >= FRUITLESS_TRIALS_MAX) continue;
      const clients = trial.rival === undefined ? this.#trialClients() : [0];
      const added = evidenceOf(await Promise.all(clients.map((client) => this.#runTrial(client, feature, trial))));
      queue.push({ feature, evidence: evidence + added, trials: trials + 1, fruitless: added > 0 ? 0 : fruitless + 1 });
    }
  }

  #mayTry(): boolean {
    const { runtime, stopped } = this.#options;
    return !stopped() && runtime.clock.monotonicMs() < this.#trialsEndMs && this.#recorded < RECORDED_MAX;
  }

  #trialClients(): readonly number[] {
    return Array.from({ length: Math.min(this.#options.clients, TRIAL_CLIENTS_MAX) }, (_, client) => client);
  }

  /** Runs on a new key. After a write with an unknown outcome, races still count, but no read has a single right response. */
  async #runTrial(client: number, feature: Feature, { steps, rival }: Trial): Promise<Round> {
    const round = this.#newRound(feature, 1);
    const send = async (sequence: readonly Step[]): Promise<boolean> => {
      for (const step of sequence) if (!this.#mayTry() || !isAnswered(await this.#try({ client }, step, round))) return false;
      return true;
    };
    if (rival !== undefined) await send([...steps, feature.mix[0], GET]);
    for (let repeat = 0; repeat < TRIAL_REPEATS; repeat++) {
      const hasWorked = await send(steps);
      if (rival === undefined && !hasWorked) break;
      if (rival !== undefined && hasWorked) await this.#race(rival, round).then(() => send([GET]));
    }
    return round;
  }

  /** Sends the rival and the writes under test at the same moment. */
  async #race(rival: Step, round: Round): Promise<void> {
    const arrivals = this.#trialClients().map(() => Promise.withResolvers<void>());
    const start = Promise.all(arrivals.map(({ promise }) => promise));
    const racing = arrivals.map(({ resolve }, client) => {
      const ready = (): Promise<unknown> => {
        resolve();
        return start;
      };
      return this.#try({ client, ready }, client === 0 ? rival : round.feature.mix[0], round).finally(resolve);
    });
    await Promise.all(racing);
  }

  #try(caller: Omit<Caller, "endpoint">, step: Step, round: Round): Promise<S3Operation> {
    const all = [...this.#service.endpoints.keys()];
    const endpoint = this.#pick(this.#silent.size < all.length ? all.filter((one) => !this.#silent.has(one)) : all);
    return this.#perform({ ...caller, endpoint }, step, this.#pick(round.keys), round);
  }

  /** Reads every key once more, to find writes that were lost later. Gives up when a key cannot be read. */
  async #readBack(): Promise<void> {
    const { length } = this.#service.endpoints;
    const keys = this.rounds.flatMap((round) => round.keys.map((key) => ({ round, key })));
    let isDown = false;
    await forEachConcurrently(keys.entries(), this.#options.clients, async ([index, { round, key }]) => {
      for (let tries = 0; tries < Math.max(FINAL_READ_TRIES_MAX, length) && !isDown; tries++) {
        const caller = { client: this.#options.clients, endpoint: (index + tries) % length };
        if (!isAnswered(await this.#perform(caller, GET, key, round))) continue;
        round.keysReadBack++;
        return;
      }
      isDown = true;
    });
  }

  async #perform(caller: Caller, step: Step, key: TrackedKey, round: Round): Promise<S3Operation> {
    round.requests++;
    this.counts.requests++;
    this.#recorded += step.kind === "list" ? round.keys.length : 1;
    const operation = await this.#recorder.perform(caller, step, key, round.keys);
    if (operation.status === null) this.#silent.add(caller.endpoint);
    else this.#silent.delete(caller.endpoint);
    if (operation.outcome === "unknown") this.counts.unknownOutcomes++;
    if (operation.outcome === "failed") this.counts.failed++;
    if (!isAnswered(operation) && operation.status !== 409) await sleep(this.#options.runtime.timers, FAILURE_PAUSE_MS);
    return operation;
  }

  #currentRound(): Round {
    const last = this.rounds.at(-1);
    const wanted = (REQUESTS_PER_CLIENT * this.#options.clients) / this.#options.keys;
    const requestsPerKey = Math.min(Math.max(wanted, REQUESTS_PER_KEY_MIN), REQUESTS_PER_KEY_MAX);
    if (last !== undefined && last.requests < requestsPerKey * last.keys.length) return last;
    const feature = this.#features[this.rounds.length % this.#features.length];
    assert(feature !== undefined, "a load has features");
    return this.#newRound(feature, this.#options.keys);
  }

  #newRound(feature: Feature, keyCount: number): Round {
    const directory = `${this.#service.prefix}round-${this.rounds.length}/`;
    const keys = Array.from({ length: keyCount }, (_, index) => new TrackedKey(`${directory}${index}`));
    const round = { feature, keys, requests: 0, keysReadBack: 0 };
    this.rounds.push(round);
    return round;
  }

  #pick<Item>(items: readonly Item[]): Item {
    const item = items[Math.floor(this.#options.runtime.random.unit() * items.length)];
    assert(item !== undefined, "a load has endpoints, steps and keys");
    return item;
  }
}
