/** The SuperNode's erasure-coding metrics. All are 0 if erasure coding is off and no shards are stored. */

import { nodeName } from "../../core/base/ids.ts";
import { metric } from "../../core/base/metrics/exposition.ts";
import { thinStripes } from "../../core/cluster/capacity/storage.ts";
import type { NodeStatus, StatusReply } from "../../core/wire/messages.ts";

export function storageGauges({ storage, nodes }: StatusReply): string {
  const { k = 0, m = 0, copyBytes = 0, shardBytes = 0, waitingBytes = 0, restoringBytes = 0 } = storage ?? {};
  const { spares = [], unreadable = 0, moving = 0, waitingPlaces = 0 } = storage ?? {};
  const [last = 0] = spares;
  const thin = storage ? thinStripes(storage) : 0;
  const ofNodes = (value: (node: NodeStatus) => number | undefined) =>
    storage ? nodes.map((node) => [`{node="${nodeName(node.node.number)}"}`, value(node) ?? 0] as const) : [];
  return [
    metric("qdfs_code_shards", "Shards of each large chunk, by the erasure code; 0: chunks are stored as copies.", [
      [`{kind="data"}`, k],
      [`{kind="parity"}`, m],
    ]),
    metric("qdfs_chunk_bytes", "Bytes of copies and of shards on all disks, while there is an erasure code.", [
      [`{form="copies"}`, copyBytes],
      [`{form="shards"}`, shardBytes],
    ]),
    metric("qdfs_recoding_bytes", "Bytes of chunks that wait to be only shards, or to be copies again.", [
      [`{to="shards"}`, waitingBytes],
      [`{to="copies"}`, restoringBytes],
    ]),
    metric(
      "qdfs_stripes",
      "Coded chunks by state. short: shards are lost or away. last: no more may be lost. unreadable: too few are within reach.",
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
    metric("qdfs_stripes_moving", "Coded chunks whose shards wait to be moved or rebuilt.", [["", moving]]),
    metric("qdfs_shard_places_waiting", "Places for shards, in all partitions, that no DataNode may take.", [
      ["", waitingPlaces],
    ]),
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
