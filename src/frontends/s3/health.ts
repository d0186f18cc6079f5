/** The health checks of a gateway. They have MinIO's addresses, because compose files, probes and `mc ready` ask for those. */

import type { Client } from "../../client/client.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { spareShardsOf } from "../../core/cluster/capacity/storage.ts";
import { lacksShards, type ObservedMap, writableWith } from "../../core/cluster/health/health.ts";
import { hostOf } from "../../core/cluster/map/hosts.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import type { Clock } from "../../core/ports.ts";
import type { Configuration } from "../../core/wire/generated/messages.ts";

/** How long a result is cached. Health checks are unauthenticated, so they must not each query the DataNodes. */
const KNOWN_MS = 250;

type Condition = (map: ObservedMap, answering: ReadonlySet<NodeNumber>) => boolean;

type Probes = Pick<Client, "untilAnswering" | "hasMajorityWithout" | "hasSuperNode">;

function readableWith(answering: ReadonlySet<NodeNumber>): (of: Configuration) => boolean {
  return ({ sets }) => sets.every(({ nodes, r }) => nodes.filter((node) => answering.has(node)).length >= r);
}

export const canReadAll: Condition = (map, answering) =>
  map.partitions.length > 0 && map.partitions.every(readableWith(answering)) && !lacksShards(map, answering);

/**
 * The check for load balancers. Dead disks affect all gateways alike, and dropping them all would lose the readable files, too.
 * So it fails only if nothing can be read, or if the gateway may be on the smaller side of a network partition.
 */
const canReadSome: Condition = (map, answering) =>
  canReadAll(map, answering) ||
  (2 * answering.size >= map.nodes.filter((node) => !isGone(node)).length && map.partitions.some(readableWith(answering)));

export const canWriteAll: Condition = (map, answering) =>
  canReadAll(map, answering) && map.partitions.every(writableWith(map, answering));

/** The condition must also hold without the DataNodes of this machine, and large files must keep enough shards. */
function without(machine: string, holds: Condition): Condition {
  return (map, answering) => {
    const own = map.nodes.flatMap(({ number, grpc }) => (hostOf(grpc) === machine ? [number] : []));
    const others = new Set([...answering].filter((node) => !own.includes(node)));
    // The DataNodes report missing shards only after they are gone, so the map must tell beforehand.
    return holds(map, others) && map.partitions.every((_, partition) => spareShardsOf(map, partition, others) >= 0);
  };
}

export const LIVE: readonly string[] = ["/.healthz", "/minio/health/live"];
const CLUSTER = "/minio/health/cluster";
const CONDITIONS: ReadonlyMap<string, { readonly holds: Condition; readonly otherwise: string }> = new Map([
  ["/minio/health/ready", { holds: (_, answering) => answering.size > 0, otherwise: "no DataNode answers" }],
  [CLUSTER, { holds: canWriteAll, otherwise: "too few DataNodes answer and have room to write every file" }],
  [`${CLUSTER}/read`, { holds: canReadAll, otherwise: "too few DataNodes answer to read every file" }],
]);
const PARTIAL_READ = { holds: canReadSome, otherwise: "most DataNodes do not answer, or no file can be read" };

export interface HealthAnswer {
  readonly status: number;
  readonly text: string;
}

const OK: HealthAnswer = { status: 200, text: "ok" };
const UNLISTED: HealthAnswer = { status: 503, text: "no SuperNode answers, so files cannot be listed" };
const NEEDED: HealthAnswer = {
  status: 412,
  text: "without this machine, too few DataNodes would answer to read and write every file",
};
const NEEDED_FOR_MAJORITY: HealthAnswer = { status: 412, text: "without this machine, the SuperNodes would have no majority" };

export class Health {
  readonly #client: Probes;
  readonly #clock: Clock;
  readonly #isWholeCluster: boolean;
  readonly #machine: string | undefined;
  readonly #looks = new Map<Condition | "maintenance", { readonly answer: Promise<HealthAnswer>; untilMs: number }>();

  /** `isWholeCluster` and `machine` say what stops together with this gateway, as in S3Options. */
  constructor(client: Probes, clock: Clock, isWholeCluster: boolean, machine?: string) {
    this.#client = client;
    this.#clock = clock;
    this.#isWholeCluster = isWholeCluster;
    this.#machine = machine;
  }

  /** Returns undefined if the request is not a health check. Signed requests are not, so a bucket called minio stays usable. */
  answer(method: string, target: string, authorization: string | undefined): Promise<HealthAnswer> | undefined {
    const [typed = "", query] = target.split("?", 2);
    const path = typed.replace(/\/$/, "");
    if (path !== LIVE[0] && (!["GET", "HEAD"].includes(method) || authorization?.startsWith("AWS"))) return undefined;
    const parameters = new URLSearchParams(query);
    if (parameters.has("X-Amz-Signature") || parameters.has("Signature")) return undefined;
    if (LIVE.includes(path)) return Promise.resolve(OK);
    const condition = path === `${CLUSTER}/read` && parameters.get("partial") === "true" ? PARTIAL_READ : CONDITIONS.get(path);
    if (condition === undefined) return undefined;
    const asksToStop = path.startsWith(CLUSTER) && parameters.get("maintenance") === "true";
    if (asksToStop && this.#isWholeCluster)
      return Promise.resolve({ status: 412, text: "the whole cluster runs here, so it cannot serve without this server" });
    const machine = this.#machine;
    if (asksToStop && machine !== undefined) return this.#cached("maintenance", () => this.#mayStop(machine));
    const { holds, otherwise } = condition;
    // Reads include listings. The other checks serve load balancers, which would drop all gateways of several machines at once,
    // and so stop the reads and writes that work.
    const needsSuperNode = holds === canReadAll || (path === CLUSTER && this.#isWholeCluster);
    return this.#cached(holds, async () => {
      if (!(await this.#client.untilAnswering(holds))) return { status: 503, text: otherwise };
      return !needsSuperNode || (await this.#client.hasSuperNode()) ? OK : UNLISTED;
    });
  }

  async #mayStop(machine: string): Promise<HealthAnswer> {
    const [canWrite, hasMajority] = await Promise.all([
      this.#client.untilAnswering(without(machine, canWriteAll)),
      this.#client.hasMajorityWithout(machine),
    ]);
    if (!canWrite) return NEEDED;
    return hasMajority ? OK : NEEDED_FOR_MAJORITY;
  }

  async #cached(key: Condition | "maintenance", ask: () => Promise<HealthAnswer>): Promise<HealthAnswer> {
    const known = this.#looks.get(key);
    if (known !== undefined && this.#clock.monotonicMs() < known.untilMs) return await known.answer;
    const look = { answer: ask(), untilMs: Number.POSITIVE_INFINITY };
    this.#looks.set(key, look);
    return await look.answer.finally(() => {
      look.untilMs = this.#clock.monotonicMs() + KNOWN_MS;
    });
  }
}
