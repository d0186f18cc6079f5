/** Runs the operations of the bench. All logical clients share one client of the library, with one session per node. */

import type { Client } from "../../../client/connect.ts";
import type { PutOptions } from "../../../client/types.ts";
import { codeOf, isOperatingFailure, messageOf } from "../../../core/base/errors.ts";
import { nodeName, type Path } from "../../../core/base/ids.ts";
import { ROOT } from "../../../core/base/path.ts";
import { tombstoneGraceMs } from "../../../core/cluster/retention/retention.ts";
import type { Precondition } from "../../check/history.ts";
import type { BenchTarget } from "../target.ts";

export function benchTargetOf(client: Client): BenchTarget {
  return {
    put: (path, bytes, precondition) => client.put(path, bytes, precondition && conditionOf(precondition)),
    remove: (path) => client.remove(path),
    restore: (path, version) => client.restore(path, version),
    get: async (path) => {
      const { version, node, bytes } = await client.read(path);
      return { version: version.version, node, bytes };
    },
    list: async (directory, node, each) => {
      const listing = client.list(directory, { recursive: true, ...(node === null ? {} : { node }) });
      for await (const entry of listing) if (!entry.directory) each(entry.path, entry.version);
      return listing.incomplete === "";
    },
    countHeld: (node, stopped) => countHeld(client, node, stopped),
    emptyTrash: (directory) => emptyTrash(client, directory),
    // Uses the map, not the SuperNode's status, so that a bench of puts and gets works without the SuperNode.
    describe: async () => {
      const { policy, nodes } = client.map;
      const { n, w, r, name } = policy;
      return {
        quorum: { n, w, r, name },
        nodes: nodes.map((node) => nodeName(node.number)),
        tombstoneGraceMs: tombstoneGraceMs(policy),
      };
    },
  };
}

async function countHeld(client: Client, node: string, stopped: () => boolean): Promise<number | null> {
  const copies = client.copiesOn(node, client.list(ROOT, { recursive: true, node }));
  try {
    for await (const { copy } of copies) if (copy === "unknown" || stopped()) return null;
    return copies.counts.current;
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return null;
  }
}

/** Uses a purge, because a removal that bypasses the trash would raise the store level, and miss files that the run removed. */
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
