/** Small stores of one DataNode, and a salvage of them within this process. */
import { join } from "node:path";
import { seededRandom } from "../../../../src/adapters/runtime/seeded-random.ts";
import { type DataDir, openDataDir } from "../../../../src/adapters/storage/data-dir.ts";
import type { Loss } from "../../../../src/adapters/storage/salvage/loss.ts";
import { type SalvageOptions, salvage } from "../../../../src/adapters/storage/salvage/salvage.ts";
import { checksumOf } from "../../../../src/core/base/checksum.ts";
import type { AcceptWrite } from "../../../../src/core/datanode-ports.ts";
import { NO_VERSION } from "../../../../src/core/register/head.ts";
import { headCodec } from "../../../../src/core/wire/codec.ts";
import type { ClusterMap, Version } from "../../../../src/core/wire/generated/messages.ts";
import { acceptOf, NODE_MAP } from "../../conformance/node-writes.ts";

export const ONLY_DISK: ClusterMap = { ...NODE_MAP, nodes: NODE_MAP.nodes.slice(0, 1) };

export function openDisk(root: string, keyFile?: string): DataDir {
  return openDataDir(join(root, "dn1"), "datanode", seededRandom(1), keyFile ? { current: keyFile } : undefined);
}

/** The write of a new version, on top of an earlier write of the file. */
export function putOf(path: string, counter: number, sizeBytes: number, before?: AcceptWrite): AcceptWrite {
  const content = Buffer.alloc(sizeBytes, `content ${counter};`);
  const operationId = counter.toString(16).padStart(16, "0");
  const earlier = before && headCodec.decode(before.head);
  const history = earlier ? [earlier.current, ...earlier.history] : [];
  const current: Version = {
    ...NO_VERSION,
    ...{ version: history.length + 1, tombstone: false, sizeBytes, checksum: checksumOf(content), by: `author ${counter};` },
    operation: { stamp: counter, random: operationId },
  };
  const head = headCodec.encode({ current, history, window: [], forgotten: 0 });
  return acceptOf(path, counter, { operationId, content, head, chosen: true });
}

export async function salvaged(dataDir: DataDir, options: Partial<SalvageOptions> = {}) {
  const named: Loss[] = [];
  const warnings: string[] = [];
  const result = await salvage({
    ...{ dataDir, superNodes: [], dryRun: false, acceptLoss: false, acceptLostSettings: false, keepIn: undefined },
    runStep: async (_label, _unit, _total, work) => void [...work],
    onCutOff: (warning) => void warnings.push(warning),
    onLoss: async (loss) => void named.push(loss),
    ...options,
  });
  return { ...result, named, warnings };
}
