import { spyOn } from "bun:test";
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
