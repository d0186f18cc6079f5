/** The web console's API calls for diagnostics: events, explained operations, the files of a node, scrubs and quorums. */

import type { Explanation } from "../../../client/admin/explain.ts";
import type { Client } from "../../../client/client.ts";
import { type ErrorCode, isOperatingFailure, QdfsError } from "../../../core/base/errors.ts";
import { nodeNamed } from "../../../core/base/ids.ts";
import { ROOT } from "../../../core/base/path.ts";
import { formatDuration, formatSize } from "../../../core/base/units.ts";
import { requireRoom } from "../../../core/cluster/capacity/room-verdict.ts";
import { asReported } from "../../../core/cluster/health/health.ts";
import { configurationOf, nodeOf } from "../../../core/cluster/map/map.ts";
import { leavePlan, withStanding } from "../../../core/cluster/membership/leave.ts";
import { withPlace } from "../../../core/cluster/membership/places.ts";
import { formerQuorum } from "../../../core/cluster/quorum/quorum-in-force.ts";
import { obstaclesOf } from "../../../core/register/move-obstacles.ts";
import { type QuorumEffects, quorumEffects } from "../../../core/views/quorum-effects.ts";
import { responseTimes, timesAsSeenBy, timesWith } from "../../../core/views/response-times.ts";
import { type ClusterEvent, LeaveStep, Standing } from "../../../core/wire/generated/messages.ts";
import { capital } from "../models/capital.ts";
import type {
  AskedReplica,
  DrainPreview,
  Explained,
  NodeFiles,
  Quorum,
  QuorumPreview,
  QuorumTimes,
  ResponseTimes,
  Scrub,
} from "../models/model.ts";

/** How many of the newest events the web console shows. */
const EVENTS_MAX = 200;
const NODE_FILES_MAX = 50;
/** The ways in which the cluster refuses a quorum or a drain. */
const REFUSALS: readonly ErrorCode[] = ["BAD_QUORUM", "CLUSTER_WAITING", "STORAGE_FULL", "WRONG_STATE", "ACCESS_DENIED"];

export async function events(client: Client): Promise<readonly ClusterEvent[]> {
  const found = await client.events({ limit: EVENTS_MAX });
  return found.map((event) => ({ ...event, words: capital(withPlace(client.map, event.words)) }));
}

/** Does what `qdfs explain` does. The times of a put are those of probes, because nothing is written. */
export async function explain(client: Client, operation: "get" | "put", path: string): Promise<Explained> {
  const explanation = await client.explain(operation, path);
  const { quorum, partition, replicas, steps, read, failure } = explanation;
  // While the partition changes, it needs its new quorum, too.
  const quorums = [quorum, ...configurationOf(client.map, partition).sets];
  const [r, w] = [Math.max(...quorums.map(({ r }) => r)), Math.max(...quorums.map(({ w }) => w))];
  const full = operation === "put" ? replicas.filter(({ node }) => nodeOf(client.map, nodeNamed(node)).full) : [];
  const told = replicas.map((replica): AskedReplica => {
    const { node, answer, answeredMs = null, probeMs = null } = replica;
    if (answer !== undefined) return { node, elapsedMs: answeredMs, words: answer };
    if (probeMs !== null && full.includes(replica)) return { node, elapsedMs: null, words: "is full, and cannot store the put" };
    return { node, elapsedMs: probeMs, words: probeMs === null ? "does not answer" : "answers" };
  });
  const arrival = ({ elapsedMs }: AskedReplica): number => elapsedMs ?? Number.MAX_VALUE;
  return {
    verdict: verdictOf(explanation),
    failure: failure === undefined ? "" : `${capital(failure.message)}.`,
    // A put also reads R replicas, for which full ones count.
    need: operation === "get" ? r : Math.max(r - full.length, w),
    hasQuorum: failure === undefined || read !== undefined || failure.code === "NOT_FOUND",
    replicas: told.sort((a, b) => arrival(a) - arrival(b)),
    steps,
  };
}

function verdictOf({ operation, read, failure }: Explanation): string {
  if (operation === "put") return failure ? "A put would fail now." : "Enough replicas are ready for a put. Nothing was written.";
  if (read === undefined) return "This get failed.";
  const { version, sizeBytes, verifiedBytes, elapsedMs } = read;
  if (failure) return `This get failed. Version ${version} is the newest, but its content could not be read.`;
  const part = verifiedBytes === sizeBytes ? "all" : `only the first ${formatSize(verifiedBytes)}`;
  return `This get took ${formatDuration(elapsedMs)}. It read and verified ${part} of version ${version} (${formatSize(sizeBytes)}).`;
}

/** A page of the files that a DataNode should hold, each with what that DataNode says about it. */
export async function nodeFiles(client: Client, node: string, after: string): Promise<NodeFiles> {
  const listing = client.list(ROOT, { recursive: true, node, after, limit: NODE_FILES_MAX + 1, allowIncomplete: true });
  const listed = await Array.fromAsync(client.copiesOn(node, listing));
  const page = listed.slice(0, NODE_FILES_MAX);
  return {
    entries: page.flatMap(({ path, sizeBytes, copy }) => (copy === undefined ? [] : [{ path, sizeBytes, copy }])),
    next: (listed.length > page.length && page.at(-1)?.path) || "",
    incomplete: listing.incomplete,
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

/** Makes the checks of `qdfs quorum set --dry-run`, so that the page offers no command that would be refused. */
export async function previewQuorum(client: Client, quorum: Quorum): Promise<QuorumPreview> {
  const status = await client.status({ eventual: true });
  const map = await client.refreshMap();
  const current = quorumEffects(map, status);
  const { n, w, r } = map.policy;
  if (quorum.n === n && quorum.w === w && quorum.r === r && !formerQuorum(map)) return { current };
  const wanted = { ...quorum, name: "custom" };
  let selected: QuorumEffects | undefined;
  try {
    const { files, sizeBytes, aboutMs } = await client.setQuorum({ ...wanted, dryRun: true });
    selected = quorumEffects(map, status, wanted);
    const target = { ...map, policy: { ...map.policy, ...wanted } };
    const warning = requireRoom(map, target, status.nodes, { onlyWarn: false });
    const waitsFor = obstaclesOf(asReported(target, status));
    return { current, selected, plan: { files, sizeBytes, aboutMs, waitsFor }, warning: warning && `${capital(warning.words)}.` };
  } catch (error) {
    return { current, selected, warning: formatRefusal(error) };
  }
}

/** Makes the checks of `qdfs drain --dry-run`, for the same reason. */
export async function previewDrain(client: Client, name: string): Promise<DrainPreview> {
  const status = await client.status({ eventual: true });
  const map = await client.refreshMap();
  const number = nodeNamed(name);
  try {
    leavePlan(map, number, LeaveStep.DRAIN);
    requireRoom(map, withStanding(map, number, Standing.DRAINING), status.nodes, { onlyWarn: false });
    return { refusal: null };
  } catch (error) {
    return { refusal: formatRefusal(error) };
  }
}

/** Throws the error if it is no refusal. */
function formatRefusal(error: unknown): string {
  if (!(error instanceof QdfsError && REFUSALS.includes(error.code))) throw error;
  return [error.message, ...(error.details.hint ? [String(error.details.hint)] : [])].map(capital).join(". ");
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
