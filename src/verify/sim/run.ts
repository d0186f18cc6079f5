/**
 * A run: it starts a cluster, its clients and its faults from the seed's plan, and returns a verdict. It is synchronous, and all
 * randomness comes from the seed. So the same plan gives exactly the same run.
 */

import { FakeRuntime } from "../../adapters/runtime/fake-runtime.ts";
import type { Client } from "../../client/client.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { bucketName } from "../../core/base/register-name.ts";
import { listsOnlyChosen } from "../../core/cluster/map/replica-sets.ts";
import { FLAP_HOLD_MS_MAX, LEFT_PARTITION_MS } from "../../core/limits.ts";
import { lastNumber } from "../../core/register/archived.ts";
import type { RecordedOperation } from "../check/history.ts";
import { judge } from "../check/judge.ts";
import { SimCluster } from "./cluster.ts";
import type { Disk } from "./disk.ts";
import { Faults } from "./faults.ts";
import { formatAnswer, formatCommit } from "./format.ts";
import { ChosenMaps } from "./invariants/chosen-maps.ts";
import { disagreement, leftovers, listingDifference, notWhole, unfinished } from "./invariants/convergence.ts";
import { DetectionInvariants, unsteady } from "./invariants/detection.ts";
import type { DiskView } from "./invariants/disk-view.ts";
import { uncollected } from "./invariants/garbage.ts";
import { MapInvariants } from "./invariants/maps.ts";
import { RegisterInvariants } from "./invariants/registers.ts";
import { notAsWished, unneededShard } from "./invariants/stored-stripes.ts";
import { StripeInvariants, type StripeStep } from "./invariants/stripes.ts";
import { notThinned, ThinRowInvariants } from "./invariants/thin-rows.ts";
import { checkTimeDuring, startWithoutFirst } from "./invariants/time.ts";
import { waitsForReplicas } from "./invariants/waiting.ts";
import { checkWindow } from "./invariants/window.ts";
import { checkLowDisks } from "./low-disks.ts";
import { MountWorkload } from "./mounts/workload.ts";
import { DIRECTORY, listAll, type OperationContext, read, start } from "./operations.ts";
import { OutageCheck } from "./outage-check.ts";
import { type Plan, type PlannedOperation, stream, TAKE_OVERS_MS } from "./plan.ts";
import { type FaultKind, GOOD_LINKS } from "./recipes.ts";
import { Recorder } from "./recorder.ts";
import { checkSimulatedReports } from "./reports.ts";
import { Rests } from "./rests.ts";
import { checkRollback } from "./rollback.ts";
import { SeveralSuperNodes } from "./supernodes/several.ts";
import { Trace } from "./trace.ts";
import { type Violation, Violations } from "./violation.ts";
import { Workload } from "./workload.ts";

export interface RunResult {
  readonly digest: string;
  readonly violations: readonly Violation[];
  /** Number of operations that the linearizability checker has checked. */
  readonly operationsChecked: number;
  /** How many faults of each kind were applied. */
  readonly faults: ReadonlyMap<FaultKind, number>;
  /** How often DataNodes took each step of erasure coding. */
  readonly stripeSteps: ReadonlyMap<StripeStep | "thinned", number>;
  readonly virtualMs: number;
  readonly steps: number;
  /** Empty unless requested. */
  readonly trace: readonly string[];
}

/** By then, all processes serve and all clients have found the cluster, or the run goes on without them. */
const START_MS = 50;
/** Maximum duration of the phase with operations and faults. */
const WORK_MS_MAX = 8_000;
/** With several SuperNodes, the last fault may last for this long. */
const LAST_TAKE_OVER_MS = 2_000;
/** After the faults, and once there are quorums, every operation ends within its budget plus this. */
const ENDING_MS = 15_000;
/**
 * By then, all replicas hold the same data. An idle node looks for missed changes every 60 s (CATCH_UP_EVERY_MS). The scrub has
 * also read everything (SCRUB_PERIOD_MS) and repaired what it found.
 */
const CONVERGENCE_MS = 75_000;
type Look = readonly [what: string, look: (view: DiskView, paths: readonly Path[]) => string | undefined];
const CONVERGED: readonly Look[] = [
  ["a rebalance is not finished", unfinished],
  ["the replicas differ", disagreement],
  ["data that heads name is missing", notWhole],
];
const CODED: readonly Look[] = [
  ["a chunk is not stored as the map wishes", notAsWished],
  ["a row does not have the form that the map wishes", notThinned],
  ["a shard is left that nobody needs", unneededShard],
];
const PURGE_PAUSE_MS = 50;

const COLLECTED: Look = ["there is garbage left", uncollected];
const LEFT_BEHIND: Look = ["something was left behind", leftovers];
/** Longer than any attempt takes, with its budget and the timeout of a call. */
const LEFTOVERS_MS = 5_000;
const CONVERGENCE_LOOK_MS = 200;
/** A DataNode that left a partition drops its data after LEFT_PARTITION_MS, and within this time. */
const DROPPING_MS = 2_000;
/** Maximum number of later maps for which the run waits. */
const LATE_MAPS_MAX = 5;
/** A stable node counts as stable within one or two heartbeats. */
const STEADY_SLACK_MS = 2_000;
/** By then, the SuperNode has reached every DataNode again, so a listing is complete. */
const COMPLETE_LISTING_MS = 10_000;
/** Lost calls time out (CONTROL_CALL_MS) and are repeated, up to twice. Then every server has the news. */
const SUCCESSION_MS = 20_000;
const LAST_READS_MS = 40_000;
/** Share of the runs in which the healed cluster rests, and is woken or loses a server, before the last reads. */
const REST_CHECK_SHARE = 0.5;

export function simulate(plan: Plan, keepTrace = false): RunResult {
  return new Run(plan, keepTrace).run();
}

class Run {
  readonly #plan: Plan;
  /** See OperationContext. */
  readonly #copied: OperationContext["copied"];
  readonly #runtime: FakeRuntime;
  readonly #trace: Trace;
  readonly #violations: Violations;
  readonly #cluster: SimCluster;
  readonly #recorder = new Recorder();
  readonly #registers: RegisterInvariants;
  readonly #maps: MapInvariants;
  readonly #stripes: StripeInvariants;
  readonly #thinRows: ThinRowInvariants;
  readonly #faults: Faults;
  readonly #view: DiskView;
  readonly #chosen: ChosenMaps;
  readonly #rests: Rests;
  /** Undefined in a run with one SuperNode. */
  #several: SeveralSuperNodes | undefined;
  #listsOnlyChosen = true;

  constructor(plan: Plan, keepTrace: boolean) {
    const { seed } = plan.options;
    this.#plan = plan;
    this.#copied = plan.shape.garbage === undefined ? new Map() : undefined;
    this.#runtime = new FakeRuntime(seed);
    this.#trace = new Trace(keepTrace, () => this.#runtime.clock.monotonicMs());
    this.#runtime.onStep = (atMs) => this.#trace.step(atMs);
    this.#violations = new Violations(({ of, what }) => this.#trace.event(`VIOLATION of ${of}: ${what}`));
    this.#maps = new MapInvariants(this.#violations);
    const hasSeveral = plan.shape.superNodes !== undefined;
    this.#cluster = new SimCluster(this.#runtime, plan.shape, seed, this.#trace, {
      durable: (disk, writes) => {
        if (keepTrace) this.#say(disk.diskId, formatCommit(writes));
        this.#registers.durable(disk, writes);
        this.#maps.durable(disk, writes);
        if (hasSeveral && writes.map !== undefined) this.#chosen.shown(`${disk.key} adopts`, writes.map);
        if (writes.map !== undefined) this.#listsOnlyChosen &&= listsOnlyChosen(writes.map);
        this.#stripes.durable(disk, writes);
        this.#thinRows.durable(disk, writes);
        if (writes.stripes?.length || writes.shards?.length) this.#faults.stripes.stepped(disk);
      },
      deletes: (disk, name) => {
        this.#stripes.deletes(disk, name);
        this.#faults.stripes.stepped(disk);
      },
      served: (host, request, answer) => {
        if (keepTrace) this.#say(host.name, formatAnswer(request, answer));
        this.#registers.served(host.disk, request, answer);
        if (request.vouch || request.needs) this.#faults.stripes.stepped(host.disk);
      },
      serves: (disk) => {
        this.#maps.serves(disk);
        this.#stripes.serves(disk);
        this.#faults.copied.serves(disk);
      },
      joined: (host) => this.#faults.network.joined(host),
      superNodeEnded: (host, error) => (hasSeveral ? this.#faults.voters.ended(host, error) : this.#faults.superNode.ended()),
      shown: (how, map) => this.#chosen.shown(how, map),
      accepted: (diskId, map) => {
        this.#chosen.accepted(diskId, map);
        this.#faults.voters.voted();
      },
      refused: (host) => this.#faults.copied.refused(host),
      calledCorrupt: (host, words) =>
        this.#violations.check(
          this.#faults.mayHaveDamaged,
          "false-alarm",
          () => `nothing was damaged, but ${host} logs ${words}`,
        ),
      // Each new leader counts flaps from zero, so this check needs a single SuperNode.
      ...(!hasSeveral && { detection: new DetectionInvariants(this.#violations, this.#runtime.clock) }),
      mixedLevels: (what) => this.#violations.found("levels", what),
      fatal: (host, error) => this.#violations.found("bug", `${host} ended: ${messageOf(error)}`),
    });
    this.#view = this.#cluster;
    this.#rests = new Rests(this.#cluster, this.#violations, this.#trace, stream(seed, "rests"));
    this.#registers = new RegisterInvariants(this.#violations, this.#view, plan.shape.keepVersions);
    const dropCopiesAfterMs = plan.shape.coding?.dropCopiesAfterMs ?? 0;
    this.#stripes = new StripeInvariants(this.#violations, this.#view, this.#runtime.clock, dropCopiesAfterMs);
    this.#thinRows = new ThinRowInvariants(this.#violations, this.#view, (path) => this.#registers.chain(path).at(-1)?.head);
    const onRemoved = (disk: Disk): void => this.#stripes.removed(disk);
    this.#chosen = new ChosenMaps(this.#violations, this.#cluster.firstMap);
    const several = { maps: this.#chosen, operator: () => this.#several?.operator };
    this.#faults = new Faults(this.#cluster, plan, this.#trace, this.#violations, onRemoved, several);
  }

  run(): RunResult {
    try {
      this.#play();
    } catch (error) {
      this.#violations.found("bug", `it threw ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
    }
    const operationsChecked = this.#judge();
    return {
      digest: this.#trace.digest(),
      violations: this.#violations.all,
      operationsChecked,
      faults: this.#faults.counts,
      stripeSteps: new Map([...this.#stripes.steps, ...this.#thinRows.steps]),
      virtualMs: this.#runtime.clock.monotonicMs(),
      steps: this.#trace.steps,
      trace: this.#trace.lines,
    };
  }

  #say(who: string, words: string | undefined): void {
    if (words !== undefined) this.#trace.say(`${who} ${words}`);
  }

  #play(): void {
    const runtime = this.#runtime;
    const { n, w, r, nodes } = this.#plan.shape;
    this.#trace.event(`n=${n} w=${w} r=${r}, ${nodes} DataNodes, ${this.#plan.clients} clients`);
    if (this.#plan.shape.beginsWithoutFirst) startWithoutFirst(this.#cluster, this.#violations);
    else this.#cluster.startAll();
    runtime.advance(START_MS);
    if (this.#plan.shape.superNodes !== undefined) {
      this.#faults.network.begin(GOOD_LINKS);
      this.#several = new SeveralSuperNodes(this.#cluster, this.#chosen, this.#violations, this.#trace);
    }
    const parts = {
      cluster: this.#cluster,
      plan: this.#plan,
      faults: this.#faults,
      recorder: this.#recorder,
      violations: this.#violations,
      trace: this.#trace,
      copied: this.#copied,
    };
    const { mounts } = this.#plan.shape;
    const workload = mounts === undefined ? new Workload(parts) : new MountWorkload(parts, mounts);
    if (this.#plan.shape.versioned) this.#enableVersioning();
    // With several SuperNodes, the operator is at work already.
    if (this.#plan.shape.restAfterMs !== undefined && this.#several === undefined) this.#rests.reach();
    const outage = this.#plan.shape.checksOutage ? new OutageCheck(parts) : undefined;
    workload.begin();
    if (this.#plan.shape.reports) {
      this.#several?.operator.retire();
      runtime.advanceUntil(() => workload.done, WORK_MS_MAX);
      checkSimulatedReports(this.#cluster, this.#plan.options.seed, this.#violations, this.#trace);
      return;
    }
    if (this.#plan.shape.rollsBack) {
      runtime.advanceUntil(() => workload.done, WORK_MS_MAX);
      for (const host of [...this.#cluster.superHosts, ...this.#cluster.dataHosts]) this.#cluster.kill(host, "kill");
      checkRollback(runtime, this.#plan, this.#violations, this.#trace);
      return;
    }
    if (this.#plan.shape.autoPurge) {
      runtime.advanceUntil(() => workload.done, WORK_MS_MAX);
      const check = this.#plan.shape.checksWindow ? checkWindow : checkLowDisks;
      check(this.#cluster, this.#plan.options.seed, this.#violations, this.#trace);
      return;
    }
    if (this.#plan.shape.purges) this.#purgeDuring(workload);
    if (this.#plan.shape.checksTime) checkTimeDuring(this.#cluster, this.#violations, () => workload.done);
    this.#faults.begin();
    if (this.#several === undefined) runtime.advanceUntil(() => workload.done, WORK_MS_MAX);
    else runtime.advance(TAKE_OVERS_MS + LAST_TAKE_OVER_MS);
    this.#several?.operator.stop();
    outage?.check();
    this.#faults.end();
    if (!this.#ends(workload)) {
      this.#violations.found(
        "liveness",
        `operations ${workload.waiting.join(", ")} have not ended ${ENDING_MS} ms after the last fault`,
      );
      return;
    }
    // What the replicas do afterwards is left to the other recipes.
    if (workload instanceof MountWorkload) workload.finish();
    else this.#converge();
  }

  /** The invariants of garbage (I7, I9) and the history of the other clients show whether purges delete too much. */
  #purgeDuring(workload: Pick<Workload, "done">): void {
    const purgeAgain = async (client: Client): Promise<void> => {
      for (let round = 0; !workload.done; round += 1) {
        await client.purge("/", { trash: true, versions: true, uploads: round % 4 === 3 });
        await sleep(this.#runtime.timers, PURGE_PAUSE_MS);
      }
    };
    this.#cluster.startClient("client-purge", (client) => {
      if (client === undefined) return;
      purgeAgain(client).catch((error: unknown) => this.#violations.found("bug", `a purge ended with ${messageOf(error)}`));
    });
  }

  #enableVersioning(): void {
    let done = false;
    this.#cluster.startClient("client-settings", (client) => {
      const settings = new TextEncoder().encode(JSON.stringify({ versioned: [{ fromMs: 0 }] }));
      void client?.put(bucketName(DIRECTORY), settings).then(() => {
        done = true;
      });
    });
    if (!this.#runtime.advanceUntil(() => done, ENDING_MS)) throw new Error("the bucket's settings were not stored");
  }

  /** Returns true if all operations end in time, counted from when they have quorums again. */
  #ends(workload: Pick<Workload, "done">): boolean {
    const { clock } = this.#runtime;
    const endMs = clock.monotonicMs() + CONVERGENCE_MS;
    let sinceMs = clock.monotonicMs();
    while (!workload.done && clock.monotonicMs() - sinceMs < ENDING_MS) {
      this.#runtime.advanceUntil(() => workload.done, CONVERGENCE_LOOK_MS);
      // A client that the faults have held up could otherwise spend the whole time in the pauses between its operations.
      if (workload instanceof Workload && clock.monotonicMs() - sinceMs >= ENDING_MS / 2) workload.hurry();
      if (this.#several === undefined) this.#faults.superNode.watchAlarms();
      if (clock.monotonicMs() < endMs && waitsForReplicas(this.#view)) sinceMs = clock.monotonicMs();
    }
    return workload.done;
  }

  /** Waits until all replicas hold the same data. Then reads everything once more. */
  #converge(): void {
    const paths = [...new Set(this.#plan.operations.map(({ path }) => path))].sort();
    const runtime = this.#runtime;
    const endMs = runtime.clock.monotonicMs() + CONVERGENCE_MS;
    // Attempts that clients abandoned may still be carried out. They must end first, because the last reads and listings are
    // compared.
    const several = this.#several;
    const isAnswered = several !== undefined && this.#recorder.operations.every(({ outcome }) => outcome !== "unknown");
    if (!isAnswered) runtime.advance(LEFTOVERS_MS);
    if (several === undefined) this.#faults.superNode.replaceBrokenOff();
    else if (!several.settle()) return;
    const told: Look = ["an operator was told something that is not true", () => this.#faults.forgotten()];
    const { coding } = this.#plan.shape;
    const converged: readonly Look[] = [...(this.#erases ? [COLLECTED] : []), ...CONVERGED, ...(coding ? CODED : []), told];
    for (const [what, look] of converged) {
      let wrong = look(this.#view, paths);
      while (wrong !== undefined && runtime.clock.monotonicMs() < endMs) {
        runtime.advance(CONVERGENCE_LOOK_MS);
        wrong = look(this.#view, paths);
      }
      if (wrong === undefined) continue;
      this.#violations.found("convergence", `${CONVERGENCE_MS} ms after the last fault ${what}: ${wrong}`);
      return;
    }
    if (several !== undefined) {
      several.checkReaders(paths); // what DataNodes do minutes later is left to the other recipes
      this.#checkAlarms();
      this.#checkRest();
      this.#lastReads(paths);
      return;
    }
    const waits = !coding?.isShort;
    const unclean = waits && this.#faults.moves > 0 ? this.#whenLeft([...converged, LEFT_BEHIND], paths) : undefined;
    if (unclean !== undefined) {
      this.#violations.found("convergence", `after the time for dropping partitions that were left, ${unclean}`);
      return;
    }
    if (waits && !this.#steady())
      this.#violations.found("detection", `a minute after the last fault ${unsteady(this.#view) ?? ""}`);
    this.#trace.event("the replicas agree, and every copy is complete");
    this.#checkAlarms();
    this.#checkSuperNodes();
    this.#checkRest();
    this.#lastReads(paths);
  }

  #checkRest(): void {
    if (stream(this.#plan.options.seed, "checks rest").unit() < REST_CHECK_SHARE) this.#rests.check(this.#faults);
  }

  /**
   * Returns what is wrong after all DataNodes had time to drop the partitions that they left. This time starts again with each
   * new map: if a DataNode only finds the SuperNode now, it gets its share, and other DataNodes leave these partitions.
   */
  #whenLeft(looks: readonly Look[], paths: readonly Path[]): string | undefined {
    for (let maps = 0; ; maps += 1) {
      const { version } = this.#view.map;
      this.#runtime.advance(LEFT_PARTITION_MS + DROPPING_MS);
      let wrong = firstWrong(looks, this.#view, paths);
      if (wrong !== undefined) {
        this.#runtime.advance(CONVERGENCE_LOOK_MS); // a DataNode may just have been writing
        wrong = firstWrong(looks, this.#view, paths);
      }
      if (wrong === undefined || this.#view.map.version === version || maps === LATE_MAPS_MAX) return wrong;
    }
  }

  /** A recovery in progress must end, and a SuperNode that was replaced must learn of this and end. */
  #checkSuperNodes(): void {
    const living = (): readonly string[] =>
      this.#cluster.superHosts
        .filter(({ proc }) => proc !== undefined)
        .map(({ name, superNode }) => (superNode ? name : `${name}, recovering`));
    const alone = (): boolean => living().length === 1 && this.#cluster.superHost.superNode !== undefined;
    if (!this.#runtime.advanceUntil(alone, SUCCESSION_MS))
      this.#violations.found("liveness", `SuperNodes at the end: ${living().join("; ") || "none"}`);
  }

  /** No DataNode may raise an alarm if its disk has neither lost nor damaged anything. */
  #checkAlarms(): void {
    for (const { name, disk, node } of this.#cluster.dataHosts) {
      const [alarm] = node?.repairs.antiEntropy.findings.alarms() ?? [];
      if (alarm !== undefined && disk.lost.size === 0 && !this.#faults.hasDamaged(disk))
        this.#violations.found("divergence", `${name} has raised an alarm although its disk is sound: ${alarm}`);
    }
  }

  /** Waits until all nodes are up and count as stable again. Nodes that flapped are held back for a while first. */
  #steady(): boolean {
    return this.#runtime.advanceUntil(() => unsteady(this.#view) === undefined, FLAP_HOLD_MS_MAX + STEADY_SLACK_MS);
  }

  #lastReads(paths: readonly string[]): void {
    let done = false;
    let found = false;
    this.#cluster.startClient("client-last", (client) => {
      if (client === undefined) return;
      found = true;
      this.#readAll(client, paths).then(
        () => {
          done = true;
        },
        (error) => {
          done = true;
          this.#violations.found("liveness", `after all faults, a read or listing failed: ${messageOf(error)}`);
        },
      );
    });
    const ended = this.#runtime.advanceUntil(() => done, LAST_READS_MS);
    if (!ended)
      this.#violations.found(
        "liveness",
        `after all faults, ${found ? "the last reads did not end" : "no client finds the cluster"}`,
      );
  }

  async #readAll(client: Client, paths: readonly string[]): Promise<void> {
    const context: OperationContext = {
      client,
      recorder: this.#recorder,
      violations: this.#violations,
      n: this.#plan.shape.n,
      known: new Map(),
      copied: this.#copied,
      over: () => false,
    };
    for (const path of paths) {
      const words = await start(lastRead(path), context).ended;
      this.#trace.event(`last read of ${path}: ${words}`);
      if (this.#plan.shape.versioned) await this.#readVersions(path, context);
    }
    await this.#checkListing(client, paths, "the last listing");
    if (this.#several === undefined && stream(this.#plan.options.seed, "rebuild").unit() < 0.2) {
      this.#cluster.kill(this.#cluster.superHost, "kill");
      this.#cluster.superHost.catalogue.clear();
      this.#cluster.startSuperNode();
      await this.#checkListing(client, paths, "the listing of a rebuilt catalogue");
    }
  }

  /** Reads every version that a client has seen, so that the checker learns whether one is missing. */
  async #readVersions(path: string, context: OperationContext): Promise<void> {
    const last = this.#registers.chain(path).reduce((most, { head }) => Math.max(most, lastNumber(head)), 0);
    for (let of = 1; of <= last; of += 1) {
      const call = { client: 0, path, kind: "get", of, callNs: this.#recorder.moment() } as const;
      await read(lastRead(path), call, context);
    }
  }

  async #checkListing(client: Client, paths: readonly string[], what: string): Promise<void> {
    const endMs = this.#runtime.clock.monotonicMs() + COMPLETE_LISTING_MS;
    let listing = await listAll(client);
    while (listing.incomplete !== "" && this.#runtime.clock.monotonicMs() < endMs) {
      await sleep(this.#runtime.timers, CONVERGENCE_LOOK_MS);
      listing = await listAll(client);
    }
    const { entries, incomplete } = listing;
    if (incomplete !== "") this.#violations.found("liveness", `after all faults, ${what} may be incomplete: ${incomplete}`);
    const difference = incomplete === "" ? listingDifference(this.#view, paths, entries) : undefined;
    if (difference !== undefined) this.#violations.found("I11", `${what}: ${difference}`);
  }

  /** Deleted files are erased, and their versions begin at 1 again. */
  get #erases(): boolean {
    const { garbage, versioned } = this.#plan.shape;
    return garbage !== undefined && !versioned;
  }

  #judge(): number {
    const erases = this.#erases;
    const operations = erases ? this.#recorder.operations.flatMap(withoutVersion) : this.#recorder.operations;
    const { keepVersions, versioned } = this.#plan.shape;
    const listings = erases || versioned ? [] : this.#recorder.listings; // their versions must not go back
    const keptVersions = versioned ? Number.POSITIVE_INFINITY : keepVersions;
    const verdict = judge(operations, listings, { keptVersions, listsOnlyChosen: this.#listsOnlyChosen });
    if (verdict.verdict === "unknown") this.#trace.event("the checker gave up");
    for (const { path, contradiction, operations: core } of verdict.violations) {
      const listed = core.some(({ kind }) => kind === "ls");
      this.#violations.found(
        listed ? "listing" : "linearizability",
        `${path}: ${contradiction} ${core.map((operation) => JSON.stringify(operation)).join(" ")}`,
      );
    }
    return verdict.operationsChecked;
  }
}

function firstWrong(looks: readonly Look[], view: DiskView, paths: readonly Path[]): string | undefined {
  for (const [what, look] of looks) {
    const wrong = look(view, paths);
    if (wrong !== undefined) return `${what}: ${wrong}`;
  }
  return undefined;
}

/** If files are erased, versions begin at 1 again. Then only contents and the existence of files are checked. */
function withoutVersion(operation: RecordedOperation): readonly RecordedOperation[] {
  const { kind, version, valueId } = operation;
  if (kind === "get" && version !== null && valueId === null) return []; // without its version, this read constrains nothing
  return [{ ...operation, version: null }];
}

function lastRead(path: string): PlannedOperation {
  return { index: -1, client: 0, kind: "get", path, from: path, sizeBytes: 0, pauseMs: 0, budgetMs: LAST_READS_MS, choice: 0 };
}
