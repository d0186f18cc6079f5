/** Makes the clusters in this process cheaper, for tests whose subject is neither placement nor caching. */
import { afterAll, beforeAll, spyOn } from "bun:test";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { CacheGroup } from "../../src/client/cluster/cache-group.ts";
import * as connecting from "../../src/client/connect.ts";
import { reducePartitions } from "./few-partitions.ts";
import { LONG } from "./long.ts";

const { connect } = connecting;

let holders = 0;
let spies: readonly Disposable[] = [];

/**
 * Until the result is disposed of, new clusters have as few partitions as simulated ones, so their maps are cheap to send and to
 * search. All new clients join one cache group, so a change of settings drops the caches instead of waiting a second for them.
 */
export function lightenClusters(): Disposable {
  if (holders++ === 0) {
    const { random, timers } = realRuntime("quiet");
    const cacheGroup = new CacheGroup(random.hex(32), timers);
    spies = [
      reducePartitions(),
      spyOn(connecting, "connect").mockImplementation((options) => connect({ ...options, cacheGroup })),
    ];
  }
  return {
    [Symbol.dispose]() {
      if (--holders === 0) for (const spy of spies) spy[Symbol.dispose]();
    },
  };
}

/** Lightens all clusters of a test file, except in the long run. Call it before the hooks that start them. */
export function useLightClusters(): void {
  if (LONG) return;
  let lightening: Disposable | undefined;
  beforeAll(() => {
    lightening = lightenClusters();
  });
  afterAll(() => lightening?.[Symbol.dispose]());
}
