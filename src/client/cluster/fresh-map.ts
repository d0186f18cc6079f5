/** Asks replicas with the newest map. If a replica refuses our map as stale, fetches a newer one and asks again. */
import { backoffMs } from "../../core/base/concurrency/backoff.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf, type ErrorCode, isOperatingFailure } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { nodeOf, replicasOf } from "../../core/cluster/map/map.ts";
import { RETRY_BASE_MS, RETRY_MAX_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { Configuration } from "../../core/wire/generated/messages.ts";
import { askWithHedging } from "./ask.ts";
import type { MapHolder } from "./map-holder.ts";
import type { Router } from "./router.ts";

/** How a request to a DataNode fails while it restarts. */
const AWAY: readonly (ErrorCode | undefined)[] = ["NODE_UNREACHABLE", "NODE_SILENT", "SHUTTING_DOWN", "CLUSTER_WAITING"];

interface Ports {
  readonly holder: MapHolder;
  readonly router: Router;
  readonly runtime: Runtime;
}

export interface FreshMapRequest<Answer> {
  readonly path: Path;
  readonly budgetMs: number;
  readonly what: string;
  ask(node: NodeNumber, configuration: Configuration, timeoutMs: number): Promise<Answer>;
}

export interface FreshAnswer<Answer> {
  readonly node: NodeNumber;
  readonly answer: Answer;
  readonly configuration: Configuration;
}

/**
 * The first useful answer of a file's replicas, asked in read order (askWithHedging) with one configuration.
 * @throws QdfsError as askWithHedging; CLUSTER_WAITING
 */
export async function askReplicas<Answer>(
  { holder, router, runtime }: Ports,
  { path, budgetMs, what, ask }: FreshMapRequest<Answer>,
): Promise<FreshAnswer<Answer>> {
  const { clock } = runtime;
  await holder.configurationOf(path); // in a new cluster this takes a while, which is not the replicas' fault
  const endMs = clock.monotonicMs() + Math.min(budgetMs, holder.retryTimeoutMs);
  for (let tries = 0; ; tries += 1) {
    const configuration = await holder.configurationOf(path);
    let staleAt: NodeNumber | undefined;
    let hasAnswer = false;
    router.began();
    try {
      const asked = await askWithHedging({
        order: router.readOrder(replicasOf(configuration)),
        hedge: router,
        budgetMs: Math.max(1, endMs - clock.monotonicMs()),
        runtime,
        ask: async (node, timeoutMs) => {
          try {
            return await ask(node, configuration, timeoutMs);
          } catch (error) {
            if (codeOf(error) === "CONFIGURATION_STALE") staleAt = node;
            hasAnswer ||= !AWAY.includes(codeOf(error));
            throw error;
          }
        },
        what,
      });
      return { ...asked, configuration };
    } catch (error) {
      const mayImprove = staleAt !== undefined || (holder.waitsForNodes && !hasAnswer);
      if (!isOperatingFailure(error) || !mayImprove || clock.monotonicMs() >= endMs) throw error;
      await holder.refresh(staleAt === undefined ? undefined : nodeOf(holder.map, staleAt).grpc);
      await waitBeforeRetry({ holder, runtime }, path, configuration, tries);
    }
  }
}

/** Called after a failed round. Returns at once if a newer configuration is known, otherwise after a pause. */
export async function waitBeforeRetry(
  { holder, runtime }: Pick<Ports, "holder" | "runtime">,
  path: Path,
  { number }: Configuration,
  tries: number,
): Promise<void> {
  const known = holder.knownConfigurationOf(path);
  if (known !== undefined && known.number > number) return;
  await sleep(runtime.timers, backoffMs(runtime.random, RETRY_BASE_MS, tries, RETRY_MAX_MS));
}
