/** The calls of the page that say how the cluster works and what it does. */
import { codeOf } from "../base/errors.ts";
import { nodeNamed } from "../base/ids.ts";
import type { Client } from "../client/client.ts";
import { responseTimes, timesAsSeenBy, timesWith } from "../views/response-times.ts";
import type { ClusterEvent } from "../wire/messages.ts";
import { capital } from "./capital.ts";
import type { AskedReplica, ExplainedRead, QuorumPlan, QuorumTimes, ResponseTimes, Scrub } from "./model.ts";

/** The newest events that the page shows. */
const EVENTS_MAX = 200;

export async function events(client: Client): Promise<readonly ClusterEvent[]> {
  return (await client.events({ limit: EVENTS_MAX })).map((event) => ({ ...event, words: capital(event.words) }));
}

/** Reads a file, and says how that went. */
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

/** DataNodes that do not answer are left out. All are left out if only an administrator may ask. */
export async function scrubs(client: Client): Promise<readonly Scrub[]> {
  const found = await Promise.all(
    client.map.nodes.map(async ({ number }) => {
      try {
        const { node, running, bytes, bytesTotal, finishedAtMs, found, repaired } = await client.scrub(number);
        return [{ node, isRunning: running, sizeBytes: bytes, sizeBytesTotal: bytesTotal, finishedAtMs, found, repaired }];
      } catch (error) {
        if (codeOf(error) === undefined) throw error;
        return [];
      }
    }),
  );
  return found.flat();
}

/** Changes nothing. */
export async function planQuorum(client: Client, n: number, w: number, r: number): Promise<QuorumPlan> {
  const { partitions, files, sizeBytes, aboutMs } = await client.setQuorum({ n, w, r, name: "custom", dryRun: true });
  return { partitions, files, sizeBytes, aboutMs };
}

/** `name`: a DataNode, or empty. */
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
