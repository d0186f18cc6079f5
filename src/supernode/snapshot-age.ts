/** Logs how old the data is after a snapshot was restored (cluster/map/snapshot.ts). */

import { type NodeNumber, nodeName } from "../core/base/ids.ts";
import { shellCommand } from "../core/base/shell.ts";
import { andList } from "../core/base/text.ts";
import { ADDING_GUIDE } from "../core/cluster/capacity/adding-guide.ts";
import { formatSnapshotTime, isUntouched } from "../core/cluster/map/snapshot.ts";
import type { Log } from "../core/ports.ts";
import type { ClusterMap } from "../core/wire/generated/messages.ts";

export class SnapshotAge {
  readonly #log: Log;
  /** When the newest file of each disk was written. */
  readonly #newestAtMs = new Map<NodeNumber, number>();
  #isTold = false;

  constructor(log: Log) {
    this.#log = log;
  }

  /**
   * A DataNode has joined for the first time since its disk was restored. `map`: after that. `newestAtMs`: when the newest file
   * on the disk was written; 0: it has none.
   */
  joined(map: ClusterMap, number: NodeNumber, newestAtMs: number): void {
    if (this.#isTold) return;
    if (newestAtMs > 0) this.#newestAtMs.set(number, newestAtMs);
    const missing = map.nodes.filter((node) => isUntouched(map, node));
    if (missing.length > 0) {
      const names = missing.map((node) => nodeName(node.number)).join(", ");
      const age = newestAtMs > 0 ? `its newest file is from ${formatSnapshotTime(newestAtMs)}` : "it has no files";
      this.#log.info(`${nodeName(number)} is back: ${age}. Still missing: ${names}`);
      return;
    }
    this.#isTold = true;
    const [[node, atMs] = [number, 0]] = [...this.#newestAtMs].sort(([, a], [, b]) => a - b);
    const age = `The data is as of ${formatSnapshotTime(atMs)}, when the newest file of ${nodeName(node)} was written. Later writes may be lost. Run \`qdfs doctor\` to find files that are incomplete`;
    this.#log.warn(`all disks are back. ${atMs > 0 ? age : "They have no files"}`);
  }
}

/** Returns the alarm text for DataNodes that have not returned since `--restored`. */
export function formatMissingNodes(map: ClusterMap): readonly string[] {
  const names = map.nodes.filter((node) => isUntouched(map, node)).map(({ number }) => nodeName(number));
  if (names.length === 0) return [];
  const lost = `add another (${ADDING_GUIDE}), and give up the writes that only it had: ${shellCommand`qdfs remove --dead ${names.slice(0, 1)} --accept-loss`}`;
  return [
    `after --restored, files cannot be used until ${andList(names)} ${names.length === 1 ? "is" : "are"} back, too. If a disk is lost, ${lost}`,
  ];
}
