/** The list of orphans on a disk that is slow, failing or full. large-stores.test.ts uses it in a cluster. */
import { afterAll, beforeAll, expect, mock, test } from "bun:test";
import { ORPHAN_MEMORY, OrphanList, SUSPECTED } from "../../../src/datanode/garbage/chunks/orphan-list.ts";

const USUAL_MEMORY = { ...ORPHAN_MEMORY };
const EXAMINED = { ...SUSPECTED, sinceMs: 1, examinedMs: 1 };

// Each change begins a write, and three changes fill the memory.
beforeAll(() => void Object.assign(ORPHAN_MEMORY, { writtenBytes: 1, bytesMax: 500 }));
afterAll(() => void Object.assign(ORPHAN_MEMORY, USUAL_MEMORY));

function createList() {
  const stored = new Map();
  const write = mock(async ({ hints }) => {
    for (const [key, value] of hints) stored.set(key, value);
  });
  const store = { hint: (key) => stored.get(key), hintsAfter: () => [...stored] };
  const [alarms, monotonicMs, recordFailure] = [{ databaseFull: false }, mock(() => 0), mock()];
  const runtime = { clock: { monotonicMs }, random: { hex: () => "own" } };
  const list = new OrphanList({ store, replica: { write }, alarms }, { runtime, track() {}, recordOrThrow() {}, recordFailure });
  return { list, write, alarms, monotonicMs, recordFailure };
}

test("the list has one write under way, and rests for a minute after a failed one", async () => {
  const { list, write, monotonicMs } = createList();
  write.mockImplementationOnce(() => Promise.reject(new Error("the disk has failed")));
  for (const upload of "abc") list.set("/f", upload, SUSPECTED);
  await list.flush();
  expect(write).toHaveBeenCalledTimes(1);
  monotonicMs.mockReturnValue(60_000);
  await list.flush();
  expect(write.mock.calls[1][0].hints).toHaveLength(3);
});

test("an upload that makes progress while its entry is being written is no longer an orphan", async () => {
  const { list } = createList();
  for (const upload of ["active", "silent"]) list.set("/f", upload, EXAMINED);
  list.set("/f", "active", undefined);
  await list.flush();
  expect(list.get("/f", "active")).toBeUndefined();
  expect(list.get("/f", "silent")).toEqual(EXAMINED);
});

test("on a full disk, the list writes no new entries, reports those that do not fit, and still forgets others", async () => {
  const { list, write, alarms, recordFailure } = createList();
  alarms.databaseFull = true;
  for (const upload of "abcd") list.set("/f", upload, EXAMINED);
  await list.flush();
  expect(write).not.toHaveBeenCalled();
  list.set("/f", "a", undefined);
  expect(list).toMatchObject({ refusedCount: 1, totals: { uploads: 2 } });
  expect(recordFailure).toHaveBeenCalledTimes(1);
});
