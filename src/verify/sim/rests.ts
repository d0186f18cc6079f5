/**
 * Checks the rest of a healthy cluster (P71). It must come to rest, and waking it must change nothing in its map. A server that
 * fails meanwhile must be noticed in time, although no client meets it.
 */
import { REST_AFTER_MS, REST_PERIOD_MS } from "../../core/base/concurrency/rest.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { FLAP_HOLD_MS_MAX } from "../../core/limits.ts";
import type { Random } from "../../core/ports.ts";
import { NodeState } from "../../core/wire/generated/messages.ts";
import type { Host, SimCluster } from "./cluster.ts";
import { pick } from "./plan.ts";
import type { Trace } from "./trace.ts";
import type { Violations } from "./violation.ts";

/** DataNodes that have flapped are held back first, and garbage is collected. */
const SETTLING_MS = FLAP_HOLD_MS_MAX + 6 * REST_AFTER_MS;
const WAKING_MS = 1_500;
const NOTICED_MS = 10_000;
const RETURN_MS = 20_000;
/**
 * The wake-up of one DataNode is lost by cutting the link while the leader sends it. A longer cut could also lose the answer to a
 * heartbeat, and that makes a DataNode suspect with or without a rest.
 */
const CUT_MS = 0.001;

/** A late command of the operator is the only reason for which the map may change while the cluster wakes. */
interface Operator {
  readonly departureSteps: number;
}

export class Rests {
  readonly #cluster: SimCluster;
  readonly #violations: Violations;
  readonly #trace: Trace;
  readonly #random: Random;

  constructor(cluster: SimCluster, violations: Violations, trace: Trace, random: Random) {
    this.#cluster = cluster;
    this.#violations = violations;
    this.#trace = trace;
    this.#random = random;
  }

  /** Waits until all servers rest, and then for any part of a period. Returns false after a violation. */
  reach(): boolean {
    const { runtime } = this.#cluster;
    const awake = (): readonly Host[] => this.#servers().filter(({ proc }) => !proc?.rest.isResting);
    if (!runtime.advanceUntil(() => awake().length === 0, SETTLING_MS))
      return this.#found(`${namesOf(awake())} stay awake, although nobody uses the cluster`);
    this.#trace.event("the cluster rests");
    runtime.advance(2 * REST_PERIOD_MS * this.#random.unit());
    return true;
  }

  /** Lets the cluster rest, and disturbs it in one way. Afterwards all servers run again. */
  check(operator: Operator): void {
    const cluster = this.#cluster;
    const { nodes } = cluster.map;
    const isWhole = nodes.length === cluster.dataHosts.length && nodes.every(({ number }) => cluster.diskOfNode(number));
    if (!isWhole || this.#servers().length < cluster.dataHosts.length + 1 || !this.reach()) return;
    const hasSpareVoter = cluster.superHosts.filter(({ superNode }) => superNode).length >= 3;
    const steps = [() => this.#wake(operator), () => this.#wake(operator), () => this.#failDataNode()];
    pick(hasSpareVoter ? [...steps, () => this.#failLeader()] : steps, this.#random.unit())();
  }

  #wake(operator: Operator): void {
    const cluster = this.#cluster;
    const { runtime, cuts } = cluster;
    const [{ version }, { departureSteps }] = [cluster.map, operator];
    const usedMs = runtime.clock.monotonicMs();
    const host = this.#random.unit() < 0.3 ? undefined : pick([cluster.superHost, ...this.#servers()], this.#random.unit());
    this.#trace.event(`${host?.name ?? "a client"} wakes the cluster`);
    if (host === undefined) cluster.startClient("client-wake", (client) => void client?.read("/d/a").catch(ignoreFailure));
    else host.proc?.rest.use("the simulator");
    if (host === cluster.superHost) {
      cuts.cut(host.name, pick(cluster.dataHosts, this.#random.unit()).name, "rest");
      runtime.timers.after(CUT_MS, () => cuts.healAll("rest"));
    }
    const unwoken = (): readonly Host[] => this.#servers().filter(({ proc }) => proc?.rest.hasRestedSince(usedMs));
    // A server that wants to rest again before its next heartbeat wakes nobody.
    if (cluster.shape.restAfterMs === undefined && !runtime.advanceUntil(() => unwoken().length === 0, WAKING_MS))
      this.#found(`${namesOf(unwoken())} go on resting, although the cluster is in use`);
    runtime.advance(REST_PERIOD_MS);
    if (cluster.map.version !== version && operator.departureSteps === departureSteps)
      this.#found("waking has changed the map: a server was suspected, or another one leads");
  }

  #failDataNode(): void {
    const cluster = this.#cluster;
    const host = pick(cluster.dataHosts, this.#random.unit());
    const isUp = (): boolean =>
      cluster.map.nodes.some(({ number, state }) => number === host.disk.number && state === NodeState.UP);
    this.#fail(
      host,
      () => !isUp(),
      () => cluster.startDataNode(host),
    );
    if (!cluster.runtime.advanceUntil(() => host.node !== undefined && isUp(), RETURN_MS))
      this.#found(`${host.name} does not return`);
  }

  #failLeader(): void {
    const cluster = this.#cluster;
    const leader = cluster.superHosts.find(({ superNode }) => superNode?.leads);
    if (leader === undefined) return void this.#found("the cluster rests without a leader");
    const isReplaced = (): boolean => cluster.superHosts.some((other) => other !== leader && other.superNode?.leads);
    this.#fail(leader, isReplaced, () => cluster.startSuperNode(leader));
  }

  #fail(host: Host, isNoticed: () => boolean, start: () => void): void {
    const cluster = this.#cluster;
    const fault = pick(["freeze", "kill", "power"] as const, this.#random.unit());
    this.#trace.event(`${host.name} fails (${fault})`);
    if (fault === "freeze") cluster.freeze(host);
    else cluster.kill(host, fault);
    if (!cluster.runtime.advanceUntil(isNoticed, NOTICED_MS))
      this.#found(`the failure of ${host.name} (${fault}) goes unnoticed`);
    if (fault === "freeze") cluster.thaw(host);
    else start();
  }

  #servers(): readonly Host[] {
    const { superHosts, dataHosts } = this.#cluster;
    return [...superHosts.filter(({ superNode }) => superNode), ...dataHosts.filter(({ node }) => node)];
  }

  #found(what: string): false {
    this.#violations.found("rest", what);
    return false;
  }
}

function namesOf(hosts: readonly Host[]): string {
  return hosts.map(({ name }) => name).join(", ");
}
