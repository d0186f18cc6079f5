/** The web console's API calls for diagnostics: events, explained reads, scrubs and latencies. */

import type { Client } from "../../../client/client.ts";
import { isOperatingFailure } from "../../../core/base/errors.ts";
import { nodeNamed } from "../../../core/base/ids.ts";
import { responseTimes, timesAsSeenBy, timesWith } from "../../../core/views/response-times.ts";
import type { ClusterEvent } from "../../../core/wire/generated/messages.ts";
import { capital } from "../models/capital.ts";
import type { AskedReplica, ExplainedRead, QuorumPlan, QuorumTimes, ResponseTimes, Scrub } from "../models/model.ts";

/** How many of the newest events the web console shows. */
const EVENTS_MAX = 200;

export async function events(client: Client): Promise<readonly ClusterEvent[]> {
  return (await client.events({ limit: EVENTS_MAX })).map((event) => ({ ...event, words: capital(event.words) }));
}

/** Reads a file, and reports how each replica answered. */
export async function explain(client: Client, path: string): Promise<ExplainedRead> {
  const { quorum, replicas, steps, read, failure } = await client.explain("get", path);
  const told = replicas.map(
    ({ node, answer = "", answeredMs = null }): AskedReplica => ({ node, elapsedMs: answeredMs, words: answer }),
  );
  const arrival = ({ elapsedMs }: AskedReplica): number => elapsedMs ?? Number.MAX_VALUE;
  return {
    need: quorum.r,
    replicas: told.sort((a, b) => arrival(a) - arrival(b)),
    steps,
    elapsedMs: read?.elapsedMs ?? null,
    version: read?.version ?? 0,
    sizeBytes: read?.sizeBytes ?? 0,
    failure: failure?.message ?? "",
  };
}

/** The scrub progress of each DataNode. Nodes that do not answer, or that deny access to non-admins, are left out. */
export async function scrubs(client: Client): Promise<readonly Scrub[]> {
  const found = await Promise.all(
    client.map.nodes.map(async ({ number }) => {
      try {
        const { node, running, bytes, bytesTotal, finishedAtMs, found, repaired } = await client.scrub(number);
        return [{ node, isRunning: running, sizeBytes: bytes, sizeBytesTotal: bytesTotal, finishedAtMs, found, repaired }];
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        return [];
      }
    }),
  );
  return found.flat();
}

/** Estimates what a quorum change would copy, with a dry run. */
export async function planQuorum(client: Client, n: number, w: number, r: number): Promise<QuorumPlan> {
  const { partitions, files, sizeBytes, aboutMs } = await client.setQuorum({ n, w, r, name: "custom", dryRun: true });
  return { partitions, files, sizeBytes, aboutMs };
}

/** The response times of all DataNodes, or, if `name` is not empty, those concerning that DataNode. */
export async function responseTimesOf(client: Client, name: string): Promise<readonly ResponseTimes[]> {
  const { nodes } = await client.status({ eventual: true, peers: true });
  return name === "" ? responseTimes(nodes) : timesAsSeenBy(nodes, nodeNamed(name));
}

export async function quorumTimes(client: Client, n: number): Promise<QuorumTimes> {
  const { nodes } = await client.status({ eventual: true, peers: true });
  const times = timesWith(client.map, nodes, n);
  const counts = Array.from({ length: n }, (_, index) => index + 1);
  return {
    readMs: counts.map((r) => times({ w: 1, r }).readMs),
    writeMs: counts.map((r) => counts.map((w) => times({ w, r }).writeMs)),
  };
}
