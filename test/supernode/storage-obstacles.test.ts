import { expect, test } from "bun:test";
import { EMPTY_PLACE, waitingPlaces } from "../../src/core/cluster/capacity/storage.ts";
import { NO_HOLDER } from "../../src/core/wire/stripe.ts";
import { storageStatus } from "../../src/supernode/monitoring/storage-status.ts";
import { mapOf } from "../core/doctor/fakes.ts";

const NOTHING = { copyBytes: 0, codedBytes: 0, waitingBytes: 0, restoringBytes: 0, moving: 0, unreadable: 0, spares: [] };

/** `reports` has what dn-1, dn-2 … wait for. */
function obstacles(map, reports: readonly string[]): readonly string[] | undefined {
  const heard = (node: number) => ({ heartbeat: { storage: { ...NOTHING, waitsFor: reports[node - 1] ?? "" } }, heardMs: 0 });
  return storageStatus(map, heard, 0)?.waitsFor;
}

test("the status of the storage names each obstacle once", () => {
  const map = mapOf({ nodes: 6, dead: [5, 6] });
  expect(obstacles(map, ["dn-5, dn-6", "dn-4, dn-5", "dn-4, room for copies"])).toEqual([
    "dn-5",
    "dn-6",
    "dn-4",
    "room for copies",
  ]);
});

test("empty places are named once, whether or not the map still has them", () => {
  const map = mapOf({ nodes: 3 });
  expect(obstacles(map, [EMPTY_PLACE, EMPTY_PLACE])).toEqual([EMPTY_PLACE]);
  const coded = { ...map, storage: { k: 2, m: 2, holders: [1, 2, 3, NO_HOLDER] } };
  expect(waitingPlaces(coded)).toBeGreaterThan(0);
  expect(obstacles(coded, [EMPTY_PLACE])).toEqual([expect.stringMatching(/^DataNodes for .* empty place/)]);
});
