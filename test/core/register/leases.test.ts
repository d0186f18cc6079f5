import { expect, test } from "bun:test";
import { newVersion } from "../../../src/client/files/new-version.ts";
import { LEASE_MS, LEASES_MAX } from "../../../src/core/limits.ts";
import { decide } from "../../../src/core/register/decide.ts";
import { absentHead } from "../../../src/core/register/head.ts";
import { leasesOfCurrent } from "../../../src/core/register/leases.ts";

const put = (fileId) => ({ put: { version: newVersion({ sizeBytes: 0, checksum: "", extents: [] }, { fileId }, 0) } });
const range = (first, last, exclusive = true, flock = false) => ({ first, last, exclusive, flock });

/** A register that holds the file "f". `change` returns the refusal, or "". */
function register() {
  let stamp = 0;
  const file = {
    head: absentHead(0),
    nowMs: 0,
    change(change) {
      stamp += 1;
      const mutate = { path: "/a", operation: { stamp, random: String(stamp) }, ...change };
      const { head, outcome } = decide(file.head, mutate, { keepVersions: 3, keepSinceMs: 0, nowMs: file.nowMs });
      file.head = head;
      return outcome.refusal;
    },
    lease(id, serial, holding, more = {}) {
      const lease = { id, serial, fileId: "f", sole: false, mapped: false, locks: [], ...holding };
      return file.change({ lease: { lease, release: false, evicted: [], ...more } });
    },
    ids: () => file.head.leases.map(({ id }) => id),
  };
  file.change(put("f"));
  return file;
}

test("locks conflict if they are of one kind, overlap, and one of them is exclusive", () => {
  const file = register();
  expect(file.lease("a", 1, { locks: [range(0, 9), range(20, 29, false)] })).toBe("");
  expect(file.lease("b", 1, { locks: [range(9, 9, false)] })).toBe("CONFLICT");
  expect(file.lease("b", 1, { locks: [range(29, 30)] })).toBe("CONFLICT");
  expect(file.lease("b", 1, { locks: [range(10, 19), range(20, 29, false), range(0, 99, true, true)] })).toBe("");
  expect(file.head.current.version).toBe(1);
});

test("a sole lease blocks every lock, and is not given while another mount is present, except for a mapping", () => {
  const file = register();
  expect(file.lease("a", 1, { sole: true })).toBe("");
  expect(file.lease("b", 1, { locks: [range(0, 0, false)] })).toBe("CONFLICT");
  expect(file.lease("b", 1, {})).toBe("");
  expect(file.lease("a", 2, { sole: true })).toBe("");
  expect(file.lease("a", 3, {})).toBe("");
  expect(file.lease("a", 4, { sole: true })).toBe("CONFLICT");
  expect(file.lease("a", 5, { sole: true, mapped: true })).toBe("");
});

test("a takeover fails if the holder has renewed, and otherwise fences it for good", () => {
  const file = register();
  const held = { locks: [range(0, 0)] };
  file.lease("a", 1, held);
  file.lease("a", 2, held);
  expect(file.lease("a", 1, {})).toBe("CONFLICT");
  expect(file.lease("b", 1, held, { evicted: [{ id: "a", serial: 1 }] })).toBe("CONFLICT");
  expect(file.change({ ...put("f"), fence: ["a"] })).toBe("");
  expect(file.lease("b", 1, held, { evicted: [{ id: "a", serial: 2 }] })).toBe("");
  expect(file.lease("b", 2, {}, { release: true })).toBe("");
  expect(file.lease("a", 3, held)).toBe("WRONG_STATE");
  expect(file.change({ ...put("f"), fence: ["a"] })).toBe("WRONG_STATE");
  expect(file.change({ remove: { by: "" }, fence: ["a"] })).toBe("WRONG_STATE");
});

test("a lease stays with its file, and does not block a new file of that name", () => {
  const file = register();
  file.lease("a", 1, { sole: true });
  file.change({ remove: { by: "" } });
  file.change(put("g"));
  expect(file.lease("b", 1, { locks: [range(0, 0)] })).toBe("CONFLICT");
  expect(file.lease("c", 1, { sole: true, fileId: "g" })).toBe("");
  file.nowMs = LEASE_MS;
  file.lease("d", 1, { fileId: "g" });
  expect(file.ids()).toEqual(["c", "d"]);
});

test("a move takes the leases along, and tells their holders where they are", () => {
  const [source, target] = [register(), register()];
  source.lease("a", 1, { sole: true });
  target.change({ ...put("f"), copy: { move: { leases: leasesOfCurrent(source.head) } } });
  source.change({ remove: { by: "", moved: { claim: "", copy: source.head.current, to: "/b" } } });
  expect(source.head.leases).toMatchObject([{ id: "a", movedTo: "/b" }]);
  expect(source.lease("a", 2, { sole: true })).toBe("WRONG_STATE");
  expect(target.lease("a", 3, { sole: true })).toBe("");
});

test("the old name of a moved file takes no new lease for it, and forgets the old ones when the file comes back", () => {
  const file = register();
  file.lease("a", 1, { sole: true });
  file.change({ remove: { by: "", moved: { claim: "", copy: file.head.current, to: "/b" } } });
  expect(file.lease("b", 1, { sole: true })).toBe("WRONG_STATE");
  file.change({ ...put("f"), copy: { move: { leases: [] } } });
  expect(file.change({ ...put("f"), fence: ["a"] })).toBe("WRONG_STATE");
  expect(file.lease("b", 1, { sole: true })).toBe("");
});

test("a head has a bounded number of leases", () => {
  const file = register();
  for (let count = 0; count < LEASES_MAX; count += 1) file.lease(String(count), 1, {});
  expect(file.lease("last", 1, {})).toBe("BAD_USAGE");
});
