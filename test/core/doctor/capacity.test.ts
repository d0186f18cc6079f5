import { expect, test } from "bun:test";
import { storageFindings } from "../../../src/core/doctor/storage.ts";
import { NodeState } from "../../../src/core/wire/generated/messages.ts";

const GIB = 2 ** 30;

function findingsAt(usedBytes) {
  const node = {
    node: { number: 1, state: NodeState.UP },
    version: "1",
    usedBytes,
    capacityBytes: 10 * GIB,
    freeBytes: 99 * GIB,
  };
  const map = { supernodes: ["127.0.0.1:1"], nodes: [node.node], partitions: [], policy: { n: 1 } };
  return storageFindings({ map, status: { nodes: [node], raised: [] } });
}

test("a DataNode above its --capacity is a warning that says that writes continue", () => {
  expect(findingsAt(5 * GIB)).toEqual([]);
  expect(findingsAt(12 * GIB)).toMatchObject([{ severity: "warning" }]);
  expect(JSON.stringify(findingsAt(12 * GIB))).toContain(
    "dn-1 holds 2.0 GiB more than its --capacity of 10.0 GiB; writes continue",
  );
});
