/** Gives new clusters fewer partitions. Every server decodes, verifies and stores each new map, which is mostly partitions. */
import { afterAll, beforeAll, spyOn } from "bun:test";
import * as placement from "../../src/core/cluster/map/placement.ts";

const FEW_PARTITIONS = 8;
const { firstAssignment } = placement;

let holders = 0;
let spy: Disposable | undefined;

/** Until the result is disposed of, new clusters in this process have few partitions, which makes their maps cheap. */
export function reducePartitions(): Disposable {
  if (holders++ === 0)
    spy = spyOn(placement, "firstAssignment").mockImplementation((nodes, policy, count = FEW_PARTITIONS) =>
      firstAssignment(nodes, policy, count),
    );
  return {
    [Symbol.dispose]() {
      if (--holders === 0) spy?.[Symbol.dispose]();
    },
  };
}

/** Enough for every disk of a large store to have its share. */
export const PARTITIONS_OF_PROCESSES = 64;
export const WITH_FEW_PARTITIONS = { QDFS_TEST_PARTITIONS: String(PARTITIONS_OF_PROCESSES) } as const;

let variables: Readonly<Record<string, string>> = {};

/** What `startCluster`, a `TestStore`, a `TypedDocument` and a `TestNetwork` add to the environment of their servers. */
export function partitionVariables(): Readonly<Record<string, string>> {
  return variables;
}

/** Gives few partitions to the clusters of real processes in a file that needs neither even placement nor long rebalances. */
export function useFewPartitions(): void {
  beforeAll(() => {
    variables = WITH_FEW_PARTITIONS;
  });
  afterAll(() => {
    variables = {};
  });
}
