/** The SuperNode's erasure-coding metrics. All are 0 if erasure coding is off and no shards are stored. */

import { nodeName } from "../../core/base/ids.ts";
import { metric } from "../../core/base/metrics/exposition.ts";
import { thinStripes } from "../../core/cluster/capacity/storage.ts";
import type { NodeStatus, StatusReply } from "../../core/wire/generated/messages.ts";

export function storageGauges({ storage, nodes }: StatusReply): string {
  const { k = 0, m = 0, copyBytes = 0, shardBytes = 0, waitingBytes = 0, restoringBytes = 0 } = storage ?? {};
  const { spares = [], unreadable = 0, moving = 0, waitingPlaces = 0 } = storage ?? {};
  const [last = 0] = spares;
  const thin = storage ? thinStripes(storage) : 0;
  const ofNodes = (value: (node: NodeStatus) => number | undefined) =>
    storage ? nodes.map((node) => [`{node="${nodeName(node.node.number)}"}`, value(node) ?? 0] as const) : [];
  return [
    metric("qdfs_code_shards", "Shards per large chunk under the erasure code, or 0 if erasure coding is off.", [
      [`{kind="data"}`, k],
      [`{kind="parity"}`, m],
    ]),
    metric("qdfs_chunk_bytes", "Bytes of copies and of shards on all disks, while there is an erasure code.", [
      [`{form="copies"}`, copyBytes],
      [`{form="shards"}`, shardBytes],
    ]),
    metric("qdfs_recoding_bytes", "Bytes of chunks whose conversion from copies to shards, or back, has not finished.", [
      [`{to="shards"}`, waitingBytes],
      [`{to="copies"}`, restoringBytes],
    ]),
    metric(
      "qdfs_stripes",
      "Erasure-coded chunks by state: short (shards are lost or unavailable), last (one more loss makes the chunk unreadable) or unreadable (too few shards are available).",
      [
        [`{state="whole"}`, spares.reduce((sum, count) => sum + count, 0) - thin],
        [`{state="short"}`, Math.max(0, thin - last)],
        [`{state="last"}`, last],
        [`{state="unreadable"}`, unreadable],
      ],
    ),
    metric("qdfs_unchecked_bytes", "Bytes of chunks that were written as shards, and whose parity is not checked yet.", [
      ["", storage?.uncheckedBytes ?? 0],
    ]),
    metric("qdfs_stripes_moving", "Erasure-coded chunks with shards that still have to be moved or rebuilt.", [["", moving]]),
    metric(
      "qdfs_shard_places_waiting",
      "Shard positions, summed over all partitions, for which the placement rules allow no DataNode.",
      [["", waitingPlaces]],
    ),
    metric(
      "qdfs_node_shard_bytes",
      "Bytes of the shards that the DataNode holds.",
      ofNodes(({ shardBytes }) => shardBytes),
    ),
    metric(
      "qdfs_node_rebuilt_bytes_total",
      "Bytes of lost shards that the DataNode has rebuilt.",
      ofNodes(({ rebuiltBytes }) => rebuiltBytes),
    ),
  ].join("");
}
