/**
 * What a run with several SuperNodes has on top of the others: members that join, an operator, a watcher, and the last checks.
 */
import { assert, messageOf } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { memberWith, votersOf } from "../../../core/cluster/map/supernodes.ts";
import { ListKind, type ListReply, NodeState } from "../../../core/wire/generated/messages.ts";
import type { SimCluster } from "../cluster.ts";
import type { ChosenMaps } from "../invariants/chosen-maps.ts";
import { listingDifference } from "../invariants/convergence.ts";
import { DIRECTORY } from "../operations.ts";
import type { Trace } from "../trace.ts";
import type { Violations } from "../violation.ts";
import { Operator } from "./operator.ts";
import { Watcher } from "./watcher.ts";

const GROWTH_MS = 10_000;
/** Time for lost calls to time out, for removed members to exit and join again, and for the voters to change twice. */
const SETTLING_MS = 20_000;
/** Timeout for the watcher. It exceeds the minute after which a SuperNode reports a gap. */
const WATCHING_MS = 75_000;
const LOOK_MS = 100;

export class SeveralSuperNodes {
  readonly operator: Operator;
  readonly #watcher: Watcher;
  readonly #cluster: SimCluster;
  readonly #maps: ChosenMaps;
  readonly #violations: Violations;
  #isWorking = true;

  /** Lets the other SuperNodes join a cluster that serves, and waits until they vote. */
  constructor(cluster: SimCluster, maps: ChosenMaps, violations: Violations, trace: Trace) {
    this.#cluster = cluster;
    this.#maps = maps;
    this.#violations = violations;
    while (cluster.superHosts.length < (cluster.shape.superNodes ?? 1)) cluster.joinSuperNode();
    const unsettled = this.#within(GROWTH_MS, () => this.#unsettled());
    violations.check(unsettled === undefined, "liveness", () => `without faults, ${unsettled}`);
    this.operator = new Operator(cluster, maps, violations, trace);
    this.#watcher = new Watcher(cluster, violations, trace);
    // The operator keeps its state through an upgrade, and gets the new program at the moment when it needs it.
    maps.onNewest(({ storeLevel }) => {
      if (this.operator.host.proc !== undefined) this.operator.host.proc.storeLevel = storeLevel;
    });
    assert(
      cluster.runtime.advanceUntil(() => this.operator.isConnected && this.#watcher.hasPosition, GROWTH_MS),
      "without faults, the clients find the cluster",
    );
    void this.operator.work().then(() => {
      this.#isWorking = false;
    });
  }

  /** Waits until one SuperNode leads, all others follow it, and it answers a command. Returns false after a violation. */
  settle(): boolean {
    const { operator } = this;
    const unsettled = this.#within(SETTLING_MS, () => (this.#isWorking ? "a command has not ended" : this.#unsettled()));
    const wrong = unsettled ?? (this.#outcome(operator.nameQuorum()) ? undefined : "a command is not answered");
    this.#violations.check(wrong === undefined, "liveness", () => `${SETTLING_MS} ms after the last fault ${wrong}`);
    return wrong === undefined;
  }

  /** Once the replicas agree, every member must list what they hold, and the watcher must have heard of all of it. */
  checkReaders(paths: readonly Path[]): void {
    const cluster = this.#cluster;
    const request = { prefix: DIRECTORY, recursive: true, after: "", limit: 0, node: 0, kind: ListKind.FILES, eventual: false };
    for (const [at, member] of this.operator.members().entries()) {
      const name = cluster.superHosts[at]?.name;
      let reply: ListReply | undefined;
      const incomplete = this.#within(SETTLING_MS, () => {
        const answer = this.#outcome(member.list(request).catch(messageOf)) ?? "no answer";
        if (typeof answer === "string") return answer;
        reply = answer;
        return answer.incomplete || undefined;
      });
      this.#violations.check(incomplete === undefined, "liveness", () => `${name} gives no complete listing: ${incomplete}`);
      const difference = reply?.incomplete === "" ? listingDifference(cluster, paths, reply.entries) : undefined;
      this.#violations.check(difference === undefined, "I11", () => `the last listing of ${name}: ${difference}`);
    }
    const missed = this.#within(WATCHING_MS, () => this.#watcher.missed(paths));
    this.#violations.check(missed === undefined, "watch", () => `the watcher has not heard of ${missed}`);
  }

  #unsettled(): string | undefined {
    const { superHosts } = this.#cluster;
    const map = this.#maps.newest;
    const { members = [] } = map; // none, if there was never more than one
    for (const { name, diskId, superNode } of superHosts) {
      if (superNode === undefined) return `${name} does not serve`;
      if (members.length > 0 && memberWith(map, diskId) === undefined) return `${name} is no member, but goes on`;
      if (superNode.map.version !== map.version) return `${name} has map ${superNode.map.version}, not ${map.version}`;
    }
    const leaders = superHosts.filter(({ superNode }) => superNode?.leads);
    if (leaders.length !== 1) return `${leaders.length} SuperNodes lead`;
    const [voters = [], next] = votersOf(map);
    const isSettled = Math.max(members.length, 1) === superHosts.length && members.every(({ leaving }) => !leaving);
    if (!isSettled || next !== undefined || voters.length < superHosts.length - 1)
      return `${superHosts.length} SuperNodes have the voters ${votersOf(map).join(" and ")} among ${members.length} members`;
    const away = map.nodes.find(({ number, state }) => state !== NodeState.UP && this.#cluster.diskOfNode(number) !== undefined);
    return away && `the leader does not hear DataNode ${away.number}`;
  }

  /** Waits until nothing is wrong. Otherwise returns what still is. */
  #within(limitMs: number, look: () => string | undefined): string | undefined {
    const { runtime } = this.#cluster;
    const endMs = runtime.clock.monotonicMs() + limitMs;
    for (;;) {
      const wrong = look();
      if (wrong === undefined || runtime.clock.monotonicMs() >= endMs) return wrong;
      runtime.advance(LOOK_MS);
    }
  }

  #outcome<T>(call: Promise<T>): T | undefined {
    let outcome: T | undefined;
    void call.then((value) => {
      outcome = value;
    });
    this.#cluster.runtime.advanceUntil(() => outcome !== undefined, SETTLING_MS);
    return outcome;
  }
}
