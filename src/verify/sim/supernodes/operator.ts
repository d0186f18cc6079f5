/**
 * An operator who gives one command after the other, and checks each answer against the maps in force: one of the maps that were
 * the newest during a call must explain its answer (I15), and what was answered must stay (I13). The commands move no data. They
 * change the name of the quorum and, in a secure cluster, the tokens.
 *
 * The client library prefers the leader. So some calls go to every member directly, also to one that only thinks that it leads.
 */

import { MemoryControlDialer } from "../../../adapters/transport/memory/control.ts";
import type { Client } from "../../../client/client.ts";
import { sleep } from "../../../core/base/concurrency/sleep.ts";
import { codeOf, messageOf } from "../../../core/base/errors.ts";
import { checkedQuorum } from "../../../core/cluster/quorum/quorum-spec.ts";
import type { ControlConnection } from "../../../core/ports.ts";
import type { ClusterMap, SetQuorumRequest } from "../../../core/wire/generated/messages.ts";
import type { ClientHost, SimCluster } from "../cluster.ts";
import type { ChosenMaps } from "../invariants/chosen-maps.ts";
import { pick } from "../plan.ts";
import { accountOf } from "../signed-maps.ts";
import type { Trace } from "../trace.ts";
import type { Violations } from "../violation.ts";

const PAUSE_MS_MAX = 600;
/** After these errors the outcome is unknown: the command may still be executed later. */
const UNDECIDED: ReadonlySet<string | undefined> = new Set([
  "CLUSTER_UNREACHABLE",
  "CLUSTER_WAITING",
  "SHUTTING_DOWN",
  "STORAGE_FULL",
  "SUPERSEDED",
]);

type Test = (map: ClusterMap) => boolean;

export class Operator {
  readonly host: ClientHost;
  readonly #cluster: SimCluster;
  readonly #maps: ChosenMaps;
  readonly #violations: Violations;
  readonly #trace: Trace;
  /** Tokens that every new map must have, and those that none may have. */
  readonly #tokens = new Set<string>();
  readonly #revoked = new Set<string>();
  /** The names that the quorum may have: that of the last command which was answered, and those of all without an answer. */
  #answeredName: string;
  readonly #unansweredNames: string[] = [];
  readonly #connections = new Map<string, ControlConnection>();
  #count = 0;
  #client: Client | undefined;
  #stopped = false;
  #isRetired = false;

  constructor(cluster: SimCluster, maps: ChosenMaps, violations: Violations, trace: Trace) {
    this.#cluster = cluster;
    this.#maps = maps;
    this.#violations = violations;
    this.#trace = trace;
    this.#answeredName = maps.newest.policy.name;
    maps.onNewest((map) => this.#checkKept(map));
    this.host = cluster.startClient("operator", (client) => {
      this.#client = client;
    });
  }

  get isConnected(): boolean {
    return this.#client !== undefined;
  }

  get client(): Client {
    if (this.#client === undefined) throw new Error("without faults, the operator finds the cluster");
    return this.#client;
  }

  /** Gives commands until `stop`. Resolves when the last one has ended. */
  async work(): Promise<void> {
    const { timers, random } = this.#cluster.runtime;
    while (!this.#stopped) {
      if (await this.#command()) for (const member of this.members()) void this.#ask(member);
      await sleep(timers, PAUSE_MS_MAX * random.unit());
    }
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Stops, and no longer expects the quorum to keep its name, because somebody else gives the commands from now on. */
  retire(): void {
    this.stop();
    this.#isRetired = true;
  }

  /** A connection to each SuperNode that the operator runs. */
  members(): readonly ControlConnection[] {
    const { network, superHosts, runtime } = this.#cluster;
    const dialer = new MemoryControlDialer(network, this.host.proc?.endpoint ?? "", this.host.proc ?? runtime);
    return superHosts.map(({ name }) => {
      const connection = this.#connections.get(name) ?? dialer.connect(`${name}:1`);
      this.#connections.set(name, connection);
      return connection;
    });
  }

  /** Resolves with true if the command was answered. The same goes for the other commands. */
  #command(): Promise<boolean> {
    const { runtime, shape } = this.#cluster;
    const choice = shape.isOpen ? 0 : runtime.random.unit();
    if (choice < 0.3) return this.nameQuorum();
    if (choice < 0.7 || this.#tokens.size === 0) return this.#addToken();
    return this.#revoke(pick([...this.#tokens], runtime.random.unit()), choice < 0.85);
  }

  #quorum(name: string, dryRun: boolean): SetQuorumRequest {
    return { ...checkedQuorum({ ...this.#cluster.shape, name }), dryRun };
  }

  async nameQuorum(): Promise<boolean> {
    const request = this.#quorum(this.#answeredName === "custom" ? "majority" : "custom", false);
    const { name } = request;
    this.#unansweredNames.push(name);
    const holds: Test = ({ policy }) => policy.name === name;
    if (!(await this.#call(`quorum set ${name}`, this.client.setQuorum(request), () => holds))) return false;
    this.#unansweredNames.pop();
    this.#answeredName = name;
    return true;
  }

  async #ask(member: ControlConnection): Promise<void> {
    await this.#call("quorum set --dry-run", member.setQuorum(this.#quorum("custom", true)), ({ before }) => {
      return ({ policy }) => policy.name === before.name;
    });
  }

  async #addToken(): Promise<boolean> {
    this.#count += 1;
    const name = `token-${this.#count}`;
    const added = this.client.addAccount(accountOf(name, "reader"));
    const isAnswered = await this.#call(`token create ${name}`, added, () => (map) => hasToken(map, name));
    if (isAnswered) this.#tokens.add(name);
    return isAnswered;
  }

  /** If several members pass the command on, all but one are told that there is no such token. */
  async #revoke(name: string, atAll: boolean): Promise<boolean> {
    const lacks: Test = (map) => !hasToken(map, name);
    const revoke = async (removed: Promise<unknown>): Promise<boolean> => {
      const isAnswered = await this.#call(`token revoke ${name}`, removed, () => lacks, lacks);
      if (isAnswered) this.#revoked.add(name);
      return isAnswered;
    };
    this.#tokens.delete(name);
    if (!atAll) return await revoke(this.client.removeAccount(name));
    return await Promise.race(this.members().map((member) => revoke(member.removeAccount({ name }))));
  }

  /** `explains` and `explainsGone` say which maps explain an answer. Resolves with false if the outcome is unknown. */
  async #call<T>(what: string, call: Promise<T>, explains: (answer: T) => Test, explainsGone?: Test): Promise<boolean> {
    const { history } = this.#maps;
    const from = history.length - 1;
    const check = (test: Test | undefined, of: string, answer: string): boolean => {
      this.#trace.event(`operator: ${what}: ${answer}`);
      const why = (): string => `${what} was answered with "${answer}", which no map since ${history[from]?.version} explains`;
      this.#violations.check(test !== undefined && history.slice(from).some(test), of, why);
      return true;
    };
    try {
      return check(explains(await call), what.endsWith("--dry-run") ? "I15" : "I13", "done");
    } catch (error) {
      const code = codeOf(error);
      // A sole voter that hears no DataNode says that the token is revoked "for now", so a map must show that, too.
      const saysGone = code === "NOT_FOUND" || code === "OUTCOME_UNKNOWN";
      if (!UNDECIDED.has(code)) return check(saysGone ? explainsGone : undefined, "I15", messageOf(error));
      this.#trace.event(`operator: ${what}: ${code}: ${messageOf(error)}`);
      return false;
    }
  }

  #checkKept(map: ClusterMap): void {
    const check = (holds: boolean, what: string): void =>
      this.#violations.check(holds, "I13", () => `map ${map.version} ${what}`);
    const { name } = map.policy;
    check(
      this.#isRetired || name === this.#answeredName || this.#unansweredNames.includes(name),
      `names the quorum ${name} again`,
    );
    for (const token of this.#tokens) check(hasToken(map, token), `lacks ${token}`);
    for (const token of this.#revoked) check(!hasToken(map, token), `has ${token} again`);
  }
}

function hasToken({ accounts = [] }: ClusterMap, name: string): boolean {
  return accounts.some((account) => account.name === name);
}
