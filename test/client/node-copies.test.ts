/** What a DataNode is known to hold of the files that are assigned to it. */
import { expect, test } from "bun:test";
import { QdfsError } from "../../src/core/base/errors.ts";
import { QUORUM_TIMEOUT_MS } from "../../src/core/limits.ts";
import type { ListEntry, Version } from "../../src/core/wire/generated/messages.ts";
import {
  HELD_ABSENT,
  held,
  type Script,
  silence,
  someBytes,
  testCluster,
  testHead,
  testMap,
  testNode,
  testVersion,
} from "./fakes.ts";

const listed = testVersion(2, someBytes(40));
const entry: ListEntry = { ...listed, path: "/f", directory: false, link: false };
const holding = (version: Version) => held(testHead(version), undefined);

async function ask(script: Script, entries: readonly ListEntry[]) {
  const cluster = testCluster();
  cluster.sessions.scripts.set(2, script);
  const copies = (await cluster.client()).copiesOn("dn-2", entries);
  const found = await cluster.run(Array.fromAsync(copies));
  return { copies, states: found.map(({ copy }) => copy), calls: cluster.sessions.calls };
}

test.each([
  ["the listed version", "current", holding(listed)],
  ["a version that was written after the listing", "current", holding(testVersion(3, someBytes(9)))],
  ["an older version", "behind", holding(testVersion(1, someBytes(40)))],
  ["a failed write with the same number", "behind", holding(testVersion(2, someBytes(9)))],
  ["a deletion", "absent", holding(testVersion(1, someBytes(0), { tombstone: true }))],
  ["nothing", "absent", HELD_ABSENT],
] as const)("the copy of a DataNode that has %s is %s", async (_, state, answer) => {
  const { states } = await ask(() => answer, [entry, { ...entry, directory: true }]);
  expect(states).toEqual([state, undefined]);
});

test("a DataNode that hangs is credited with nothing, and costs one timeout", async () => {
  const { copies, calls } = await ask(silence, Array(300).fill(entry));
  expect(copies.counts).toEqual({ current: 0, behind: 0, absent: 0, unknown: 300 });
  expect((calls.at(-1)?.atMs ?? Number.NaN) - (calls[0]?.atMs ?? 0)).toBeLessThan(QUORUM_TIMEOUT_MS);
});

test("a refusal for one file does not hide the others", async () => {
  const script: Script = ({ read }) => (read?.path === "/bad" ? new QdfsError("CORRUPT", "planted") : holding(listed));
  const { copies } = await ask(script, [{ ...entry, path: "/bad" }, ...Array(200).fill(entry)]);
  expect(copies).toMatchObject({ counts: { current: 200, unknown: 1 }, cause: "planted" });
});

test.each(["n4:5004", "5004"])("a listing finds the DataNode at %s, which joined after the client connected", async (node) => {
  let map = testMap({ nextNode: 4 });
  const cluster = testCluster(() => map);
  const asked: number[] = [];
  cluster.control.others.list = async (request) => {
    asked.push(request.node);
    return { entries: [], more: false, incomplete: "", ageMs: 0, prefixIsFile: false };
  };
  const client = await cluster.client();
  map = testMap({ version: 2, nextNode: 5, nodes: [...map.nodes, { ...testNode(4), grpc: "n4:5004" }] });
  await cluster.run(Array.fromAsync(client.list("/", { node })));
  expect(asked).toEqual([4]);
});
