/** The calls of `mc quota` and `mc admin info`, and the sizes that `mc stat` shows for a bucket. */
import * as v from "valibot";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { codeOf, messageOf } from "../../../core/base/errors.ts";
import { nodeName } from "../../../core/base/ids.ts";
import { arnOf } from "../../../core/bucket-settings/notification-rules.ts";
import { machineName, nodeLabel } from "../../../core/cluster/membership/places.ts";
import { NodeState, type NodeStatus } from "../../../core/wire/generated/messages.ts";
import { asS3Error, refused, S3Error } from "../../s3-protocol/s3-error.ts";
import { type AdminCall, bodyOf, parameter, type Routes, timeOf } from "./admin-call.ts";
import { AdminError } from "./admin-error.ts";

const Amount = v.nullish(v.pipe(v.number(), v.safeInteger(), v.minValue(0)), 0);
const Quota = v.object({ quota: Amount, size: Amount, rate: Amount, requests: Amount, quotatype: v.nullish(v.string(), "") });

const COUNTED_AT_ONCE = 4;
const NOT_COUNTED = { count: 0, error: "qdfs does not count these" };

export const CLUSTER_ROUTES: Routes = {
  "PUT set-bucket-quota": { handler: setQuota },
  "GET get-bucket-quota": { handler: getQuota },
  "GET info": { handler: info },
  "GET datausageinfo": { handler: dataUsage },
};

/** Older clients send the size as `quota`, and newer ones as `size`. 0 removes the quota. */
async function setQuota(call: AdminCall): Promise<void> {
  const { quota, size, rate, requests, quotatype } = bodyOf(call, Quota);
  if (rate > 0 || requests > 0 || !["", "hard"].includes(quotatype)) throw refused("quotas other than a hard limit of the size");
  await call.setQuota(parameter(call, "bucket"), size || quota || undefined);
}

async function getQuota(call: AdminCall): Promise<object> {
  const { quotaBytes } = await call.cluster().buckets.requireCurrent(parameter(call, "bucket"));
  const size = quotaBytes ?? 0;
  return { quota: size, size, rate: 0, requests: 0, quotatype: quotaBytes === undefined ? undefined : "hard" };
}

/** Each machine appears as a server, and its DataNodes as drives. A figure that is not available comes with an error instead. */
async function info(call: AdminCall): Promise<object> {
  const { client, buckets } = call.cluster();
  const failed = (error: unknown): { readonly error: string } => {
    if (asS3Error(error).cause !== undefined) throw error;
    return { error: messageOf(error) };
  };
  const [status, metrics, usage, bucketCount] = await Promise.all([
    client.status(),
    client.serverMetrics(),
    client.usage("/").catch(failed),
    buckets.list().then(({ length }) => ({ count: length }), failed),
  ]).catch((error: unknown) => {
    throw codeOf(error) === "CLUSTER_UNREACHABLE" ? new AdminError("ClusterUnreachable", messageOf(error)) : error;
  });
  const machines = [...Map.groupBy(status.nodes, ({ node }) => machineName(node) || nodeName(node.number))];
  const network = Object.fromEntries(machines.map(([name, disks]) => [name, disks.some(isOnline) ? "online" : "offline"]));
  const onlineDisks = status.nodes.filter(isOnline).length;
  const standardSCParity = status.storage?.k ? status.storage.m : status.policy.n - 1;
  const { files = 0, sizeBytes = 0, incomplete } = "error" in usage ? { incomplete: usage.error } : usage;
  return {
    mode: status.state === "unavailable" ? "offline" : "online",
    sqsARN: call.targets.size === 0 ? undefined : [...call.targets].map(arnOf),
    deploymentID: status.clusterId,
    buckets: bucketCount,
    objects: { count: files, error: incomplete || undefined },
    usage: { size: sizeBytes, error: incomplete || undefined },
    versions: NOT_COUNTED,
    deletemarkers: NOT_COUNTED,
    // mc shows drives only for this type.
    backend: { backendType: "Erasure", onlineDisks, offlineDisks: status.nodes.length - onlineDisks, standardSCParity },
    servers: machines.map(([endpoint, disks]) => {
      const starts = disks.flatMap(
        ({ node }) => /^process_start_time_seconds (\S+)$/m.exec(metrics.get(nodeName(node.number)) ?? "")?.[1] ?? [],
      );
      const uptime =
        starts.length === 0 ? undefined : Math.max(1, Math.round(call.nowMs / 1_000 - Math.min(...starts.map(Number))));
      const version = `qdfs ${disks.find(isOnline)?.version ?? ""}`.trim();
      return { state: network[endpoint], endpoint, uptime, version, network, drives: disks.map(driveOf) };
    }),
  };
}

async function dataUsage(call: AdminCall): Promise<object> {
  const { client, buckets } = call.cluster();
  const usages = new Map<string, { readonly size: number; readonly objectsCount: number }>();
  await forEachConcurrently(await buckets.list(), COUNTED_AT_ONCE, async ({ name }) => {
    const { files, sizeBytes, incomplete } = await client.usage(`/${name}`);
    if (incomplete !== "") throw new S3Error("ServiceUnavailable", `The bucket ${name} cannot be counted: ${incomplete}`);
    usages.set(name, { size: sizeBytes, objectsCount: files });
  });
  return {
    lastUpdate: timeOf(call.nowMs),
    bucketsCount: usages.size,
    objectsCount: usages.values().reduce((sum, { objectsCount }) => sum + objectsCount, 0),
    objectsTotalSize: usages.values().reduce((sum, { size }) => sum + size, 0),
    bucketsUsageInfo: Object.fromEntries(usages),
  };
}

function isOnline({ node }: NodeStatus): boolean {
  return node.state === NodeState.UP;
}

function driveOf(status: NodeStatus, index: number): object {
  const { node, capacityBytes, usedBytes, freeBytes } = status;
  return {
    endpoint: nodeLabel(status),
    path: status.directory,
    uuid: node.diskId,
    state: isOnline(status) ? "ok" : "offline",
    totalspace: capacityBytes,
    usedspace: usedBytes,
    availspace: freeBytes,
    pool_index: -1,
    set_index: -1,
    disk_index: index,
  };
}
