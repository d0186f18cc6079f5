/** Writes of a DataNode for tests of its store, and how they open one. */
import type { AcceptWrite, NodeStore, NodeWrites } from "../../../src/core/datanode-ports.ts";
import { PARTITIONS } from "../../../src/core/limits.ts";
import type { Ballot, ClusterMap } from "../../../src/core/wire/generated/messages.ts";
import { MAP } from "./sample-map.ts";

export interface OpenNodeStore {
  readonly store: NodeStore;
  /** Closes the store and opens it again, as after a restart. Undefined if the adapter cannot do that. */
  readonly reopen?: () => NodeStore;
  readonly dispose: () => void;
}

const NOTHING: NodeWrites = { accepts: [], trims: [], chunks: [], droppedChunks: [] };

export const writes = (some: Partial<NodeWrites>): NodeWrites => ({ ...NOTHING, ...some });

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

export const ballotOf = (counter: number, node = 1): Ballot => ({ configuration: 1, counter, node });

export function acceptOf(path: string, counter: number, some: Partial<AcceptWrite> = {}): AcceptWrite {
  const operationId = some.operationId ?? `op-${counter}`;
  return {
    path,
    ballot: ballotOf(counter),
    head: bytes(`head of ${operationId}`),
    operationId,
    content: bytes(`bytes of ${operationId}`),
    chosen: false,
    ...some,
  };
}

/** As DataNodes keep it: with its partitions. */
export const NODE_MAP: ClusterMap = {
  ...MAP,
  partitions: Array.from({ length: PARTITIONS }, (_, index) => ({ number: index + 1, sets: [{ nodes: [1], w: 1, r: 1 }] })),
};

/** Runs `work` with a store of its own. */
export function usingStore(open: () => OpenNodeStore): (run: (opened: OpenNodeStore) => Promise<void>) => Promise<void> {
  return async (run) => {
    const opened = open();
    try {
      await run(opened);
    } finally {
      opened.dispose();
    }
  };
}
