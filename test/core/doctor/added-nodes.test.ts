import { expect, test } from "bun:test";
import { addedNodeFindings, addedNodeNotices } from "../../../src/core/doctor/added-nodes.ts";
import { mapOf } from "./fakes.ts";

const ONE_COPY = { n: 1, w: 1, r: 1 };

test("the doctor warns only if an added DataNode shares the only copies with other disks", () => {
  const map = mapOf({ nodes: 2, ...ONE_COPY });
  expect(addedNodeFindings({ map, addedNodes: [2] })).toMatchObject([{ kind: "one-copy-spread", severity: "warning" }]);
  expect(addedNodeFindings({ map, addedNodes: [] })).toEqual([]);
  expect(addedNodeFindings({ map: mapOf({ nodes: 4 }), addedNodes: [4] })).toEqual([]);
  expect(addedNodeFindings({ map: mapOf({ nodes: 1, ...ONE_COPY }), addedNodes: [1] })).toEqual([]);
});

test("a store reports a DataNode from outside once, and never its own", () => {
  const [before, after] = [mapOf({ nodes: 3 }), mapOf({ nodes: 5 })];
  const isOwn = ({ number }: { number: number }): boolean => number !== 5;
  expect(addedNodeNotices(before, after, isOwn)).toEqual([expect.stringMatching(/^dn-5 at .* has joined from outside/)]);
  expect(addedNodeNotices(after, after, isOwn)).toEqual([]);
});
