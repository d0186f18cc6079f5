/** The health checks of a gateway. They have MinIO's addresses, because compose files, probes and `mc ready` ask for those. */

import type { NodeNumber } from "../base/ids.ts";
import type { Client } from "../client/client.ts";
import { lacksShards, type ObservedMap, writableWith } from "../cluster/health.ts";
import { hostOf } from "../cluster/hosts.ts";
import type { Clock } from "../ports.ts";

/** How long a result is cached. Health checks are unauthenticated, so they must not each query the DataNodes. */
const KNOWN_MS = 250;

type Condition = (map: ObservedMap, answering: ReadonlySet<NodeNumber>) => boolean;

const canReadAll: Condition = (map, answering) =>
  map.partitions.length > 0 &&
  map.partitions.every(({ sets }) => sets.every(({ nodes, r }) => nodes.filter((node) => answering.has(node)).length >= r)) &&
  !lacksShards(map, answering);

const canWriteAll: Condition = (map, answering) =>
  canReadAll(map, answering) && map.partitions.every(writableWith(map, answering));

/** The condition must also hold without the DataNodes of this machine. */
function without(machine: string, holds: Condition): Condition {
  return (map, answering) => {
    const own = map.nodes.flatMap(({ number, grpc }) => (hostOf(grpc) === machine ? [number] : []));
    return holds(map, new Set([...answering].filter((node) => !own.includes(node))));
  };
}

export const LIVE: readonly string[] = ["/.healthz", "/minio/health/live"];
const CLUSTER = "/minio/health/cluster";
const CONDITIONS: ReadonlyMap<string, { readonly holds: Condition; readonly otherwise: string }> = new Map([
  ["/minio/health/ready", { holds: (_, answering) => answering.size > 0, otherwise: "no DataNode answers" }],
  [CLUSTER, { holds: canWriteAll, otherwise: "too few DataNodes answer and have room to write every file" }],
  [`${CLUSTER}/read`, { holds: canReadAll, otherwise: "too few DataNodes answer to read every file" }],
]);

export interface HealthAnswer {
  readonly status: number;
  readonly text: string;
}

const OK: HealthAnswer = { status: 200, text: "ok" };
const NEEDED: HealthAnswer = { status: 412, text: "without this machine, too few DataNodes would answer to write every file" };

export class Health {
  readonly #client: Pick<Client, "untilAnswering">;
  readonly #clock: Clock;
  readonly #isWholeCluster: boolean;
  readonly #canSpareMachine: Condition | undefined;
  readonly #looks = new Map<Condition, { readonly holds: Promise<boolean>; untilMs: number }>();

  /** `isWholeCluster` and `machine` say what stops together with this gateway, as in S3Options. */
  constructor(client: Pick<Client, "untilAnswering">, clock: Clock, isWholeCluster: boolean, machine?: string) {
    this.#client = client;
    this.#clock = clock;
    this.#isWholeCluster = isWholeCluster;
    this.#canSpareMachine = machine === undefined ? undefined : without(machine, canWriteAll);
  }

  /** Returns undefined if the request is not a health check. Signed requests are not, so a bucket called minio stays usable. */
  answer(method: string, target: string, authorization: string | undefined): Promise<HealthAnswer> | undefined {
    const [typed = "", query] = target.split("?", 2);
    const path = typed.replace(/\/$/, "");
    if (path !== LIVE[0] && (!["GET", "HEAD"].includes(method) || authorization?.startsWith("AWS"))) return undefined;
    const parameters = new URLSearchParams(query);
    if (parameters.has("X-Amz-Signature") || parameters.has("Signature")) return undefined;
    if (LIVE.includes(path)) return Promise.resolve(OK);
    const condition = CONDITIONS.get(path);
    if (condition === undefined) return undefined;
    const asksToStop = path.startsWith(CLUSTER) && parameters.get("maintenance") === "true";
    if (asksToStop && this.#isWholeCluster)
      return Promise.resolve({ status: 412, text: "the whole cluster runs here, so it cannot serve without this server" });
    if (asksToStop && this.#canSpareMachine !== undefined)
      return this.#holds(this.#canSpareMachine).then((holds) => (holds ? OK : NEEDED));
    return this.#holds(condition.holds).then((holds) => (holds ? OK : { status: 503, text: condition.otherwise }));
  }

  async #holds(condition: Condition): Promise<boolean> {
    const known = this.#looks.get(condition);
    if (known !== undefined && this.#clock.monotonicMs() < known.untilMs) return await known.holds;
    const look = { holds: this.#client.untilAnswering(condition), untilMs: Number.POSITIVE_INFINITY };
    this.#looks.set(condition, look);
    return await look.holds.finally(() => {
      look.untilMs = this.#clock.monotonicMs() + KNOWN_MS;
    });
  }
}
