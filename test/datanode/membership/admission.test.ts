import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { join } from "../../../src/datanode/membership/joining.ts";
import { JOIN_REMINDER_MS, SuperNodes } from "../../../src/datanode/membership/supernodes.ts";
import { ScriptedControl, testMap } from "../../client/fakes.ts";
import { joinRequest } from "../../supernode/scripted-cluster.ts";
import { MemoryCluster } from "../memory-cluster.ts";

test("a member that returns uses the map of its admission only once it is on disk (P16)", async () => {
  const cluster = new MemoryCluster();
  cluster.crash(3);
  cluster.runtime.advance(10_000); // the SuperNode's map says that it is down
  const before = cluster.map.version;
  cluster.restart(3);
  const { node, store } = cluster.member(3);
  const goesBy = (await cluster.until(node.getMap())).map;
  expect(goesBy.version).toBeGreaterThanOrEqual(before);
  expect(store.diskState.map).toEqual(goesBy);
});

test("a node that finds no SuperNode says so again and again, whatever address it has just tried", () => {
  const runtime = new FakeRuntime(1);
  const supernodes = new SuperNodes(runtime, new ScriptedControl(), ["wrong:1", "wrong:2"], []);
  void join(runtime, supernodes, joinRequest({ number: 0, diskId: "d", grpc: "a:1" }));
  runtime.advance(2.5 * JOIN_REMINDER_MS);
  expect(runtime.lines).toHaveLength(3);
  for (const line of runtime.lines)
    expect(line).toMatch(
      /warn .* has admitted this DataNode yet why="wrong:[12]: connection refused; wrong:[12]: connection refused"/,
    );
});

test("a member that waits for its SuperNode learns from another member where it is now", async () => {
  const runtime = new FakeRuntime(1);
  const control = new ScriptedControl();
  const known = testMap({ supernodes: ["before:1"] });
  const [own, other] = known.nodes;
  const newest = testMap({ version: 2, supernodes: ["now:1"] });
  control.maps.set(other?.grpc ?? "", () => newest).set("now:1", () => newest);
  control.others.join = async () => ({ number: 1, map: newest });
  const supernodes = new SuperNodes(runtime, control, ["before:1"], known.supernodes);
  const request = joinRequest({ number: 1, diskId: "d", grpc: own?.grpc ?? "" });
  expect((await runtime.until(join(runtime, supernodes, request, known), JOIN_REMINDER_MS)).map).toBe(newest);
  expect(runtime.lines).toEqual([]);
});
