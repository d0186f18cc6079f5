/** Runs the operations of the bench. All logical clients share one client of the library, or one gRPC channel. */

import type { Client } from "../../../client/connect.ts";
import type { FileAccess } from "../../../client/file-access.ts";
import type { NodeEntry } from "../../../client/files/node-copies.ts";
import type { GetOptions, PutOptions } from "../../../client/types.ts";
import { AssertionFailed, codeOf, isOperatingFailure, messageOf } from "../../../core/base/errors.ts";
import { nodeName, type Path } from "../../../core/base/ids.ts";
import { ROOT } from "../../../core/base/path.ts";
import { tombstoneGraceMs } from "../../../core/cluster/retention/retention.ts";
import { TOMBSTONE_GRACE_DEFAULT_MS } from "../../../core/limits.ts";
import type { Precondition } from "../../check/history.ts";
import type { BenchTarget, RequestQuorum } from "../target.ts";

export function benchTargetOf(client: Client, requestQuorum?: RequestQuorum): BenchTarget {
  const reading = readOptionsOf(requestQuorum);
  return {
    ...sharedOperations(client, requestQuorum),
    restore: (path, version) => client.restore(path, version),
    get: async (path) => {
      const { version, node, bytes } = await client.read(path, reading);
      return { version: version.version, node, bytes };
    },
    countHeld: (node, stopped) =>
      countHeld(client.copiesOn(node, client.list(ROOT, { recursive: true, allowIncomplete: true, node })), stopped),
    emptyTrash: (directory) => emptyTrash(client, directory),
    // Uses the map, not the SuperNode's status, so that a bench of puts and gets works without the SuperNode.
    describe: async () => {
      const { policy, nodes } = client.map;
      const { n, w, r, name } = policy;
      return {
        quorum: { n, w, r, name },
        requestQuorum,
        nodes: nodes.map((node) => nodeName(node.number)),
        tombstoneGraceMs: tombstoneGraceMs(policy),
      };
    },
  };
}

/** The target of `bench --grpc`. */
export function grpcTargetOf(files: FileAccess, requestQuorum?: RequestQuorum): BenchTarget {
  const reading = readOptionsOf(requestQuorum);
  return {
    ...sharedOperations(files, requestQuorum),
    restore: () => {
      throw new AssertionFailed("a plan for gRPC has no restores");
    },
    get: async (path) => {
      const { version, node, body } = await files.get(path, reading);
      return { version: version.version, node: node || "unknown", bytes: Buffer.concat(await Array.fromAsync(body)) };
    },
    countHeld: (node, stopped) => countHeld(files.list(ROOT, { recursive: true, allowIncomplete: true, node }), stopped),
    emptyTrash: async () => "--grpc cannot empty it",
    describe: async () => {
      const cluster = await files.describeCluster?.();
      if (cluster === undefined) return { grpc: true, nodes: [], tombstoneGraceMs: TOMBSTONE_GRACE_DEFAULT_MS };
      const { n, w, r, quorumName: name, datanodes: nodes } = cluster;
      return { grpc: true, quorum: { n, w, r, name }, requestQuorum, nodes, tombstoneGraceMs: cluster.tombstoneGraceMs };
    },
  };
}

function readOptionsOf(quorum: RequestQuorum | undefined): Pick<GetOptions, "consistency"> | undefined {
  return quorum?.get === "eventual" ? { consistency: "eventual" } : undefined;
}

function sharedOperations(files: FileAccess, quorum: RequestQuorum | undefined): Pick<BenchTarget, "put" | "remove" | "list"> {
  const writing = quorum?.put && { ack: quorum.replicas };
  return {
    put: (path, bytes, precondition) =>
      files.put(path, bytes, precondition ? { ...writing, ...conditionOf(precondition) } : writing),
    remove: (path) => files.remove(path),
    list: async (directory, node, each) => {
      const listing = files.list(directory, { recursive: true, allowIncomplete: true, ...(node === null ? {} : { node }) });
      for await (const entry of listing) if (!entry.directory) each(entry.path, entry.version);
      return listing.incomplete === "";
    },
  };
}

async function countHeld(entries: AsyncIterable<NodeEntry>, stopped: () => boolean): Promise<number | null> {
  let held = 0;
  try {
    for await (const { copy } of entries) {
      if (copy === "unknown" || stopped()) return null;
      if (copy === "current") held += 1;
    }
    return held;
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return null;
  }
}

/** Uses a purge, because a removal that bypasses the trash would miss files that the run removed. */
async function emptyTrash(client: Client, directory: Path): Promise<string> {
  try {
    const { skipped, absent, causes, failures, movingPartitions } = await client.purge(directory, {
      trash: true,
      keepsTombstones: true,
    });
    if (skipped.length > 0) return "their bucket has versioning or --keep";
    if (absent.length > 0) return `${absent.map(({ node }) => node).join(", ")} did not take part`;
    if (movingPartitions > 0) return "partitions are moving between DataNodes";
    return failures > 0 ? causes.join("; ") : "";
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return codeOf(error) === "ACCESS_DENIED" ? "only an administrator may empty it" : messageOf(error);
  }
}

function conditionOf(precondition: Precondition): PutOptions {
  return "absent" in precondition ? { ifAbsent: true } : { ifVersion: precondition };
}
