import { expect, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import type { JoinRequest } from "../../../src/core/wire/generated/messages.ts";
import { AdoptedMap } from "../../../src/datanode/membership/adopted-map.ts";
import { Heartbeats } from "../../../src/datanode/membership/heartbeats.ts";
import { SuperNodes } from "../../../src/datanode/membership/supernodes.ts";
import { quickMapDisk, ScriptedControl, testMap } from "../../client/fakes.ts";
import { heartbeat, joinRequest } from "../../supernode/scripted-cluster.ts";

/** A DataNode that is a member with an address of its own, and a SuperNode that records its Join requests. */
function setUp(changes: Partial<JoinRequest>, addresses = ["super:1"]) {
  const map = testMap();
  const [own] = map.nodes;
  if (own === undefined) throw new Error("the map has no nodes");
  const control = new ScriptedControl();
  const joins: JoinRequest[] = [];
  const superNode: { isAway: boolean; refusal?: QdfsError; readonly joins: JoinRequest[]; readonly refused: unknown[] } = {
    isAway: false,
    joins,
    refused: [],
  };
  control.maps.set("super:1", () => map);
  control.others.heartbeat = async () => {
    if (superNode.refusal) throw superNode.refusal;
    if (superNode.isAway) throw new QdfsError("CLUSTER_UNREACHABLE", "connection refused");
    return { map: null, loads: [] };
  };
  control.others.join = async (request) => {
    joins.push(request);
    return { number: own.number, map }; // the map does not change
  };
  const maps = new AdoptedMap(own.number, map, quickMapDisk(own.diskId));
  const joined = { ...joinRequest(own), http: own.http, ...changes };
  const runtime = new FakeRuntime(1);
  const supernodes = new SuperNodes(runtime, control, addresses, []);
  const onRefused = (error: QdfsError) => superNode.refused.push(error.code);
  const beats = new Heartbeats(runtime, supernodes, maps, joined, () => heartbeat(own.number), onRefused);
  return { superNode, beats, control, runtime, maps };
}

test("a DataNode reports its host once to a SuperNode that has returned and does not know it", async () => {
  const { superNode, beats } = setUp({ hostId: "host1" });
  await beats.send(false);
  expect(superNode.joins).toEqual([]);
  superNode.isAway = true;
  await beats.send(false);
  superNode.isAway = false;
  for (let beat = 0; beat < 3; beat++) await beats.send(false);
  expect(superNode.joins.map(({ hostId }) => hostId)).toEqual(["host1"]);
});

test.each([
  ["adopts a standby's newer map", {}, 1],
  ["ignores a standby of a later generation", { generation: 9 }, 0],
  ["ignores a standby of another cluster", { clusterId: "another" }, 0],
])("without a leader, a DataNode %s", async (_, changes, gained) => {
  const { superNode, beats, control, maps } = setUp({}, ["super:1", "standby:1"]);
  const { map } = maps;
  control.maps.set("standby:1", () => ({ ...map, version: map.version + 1, ...changes }));
  superNode.isAway = true;
  for (let beat = 0; beat < 5; beat++) await beats.send(false);
  expect(maps.map.version).toBe(map.version + gained);
});

test("a DataNode joins again if the map lists another address for it", async () => {
  const { superNode, beats } = setUp({ grpc: "elsewhere:1" });
  await beats.send(false);
  expect(superNode.joins.map(({ grpc }) => grpc)).toEqual(["elsewhere:1"]);
});

test("a DataNode ends when its SuperNode no longer knows its key, but not when another server refuses it", async () => {
  const { superNode, beats } = setUp({});
  superNode.refusal = new QdfsError("ACCESS_DENIED", "the server is open", { address: "super:1" });
  await beats.send(false);
  expect(superNode.refused).toEqual([]);
  superNode.refusal = new QdfsError("ACCESS_DENIED", "this cluster does not know the key");
  await beats.send(false);
  expect(superNode.refused).toEqual(["ACCESS_DENIED"]);
});

test("a DataNode numbers its heartbeats, and continues after the newest that the SuperNode has seen", async () => {
  const { beats, control } = setUp({});
  const serials = [];
  control.others.heartbeat = async ({ serial }) => {
    serials.push(serial);
    return { map: null, loads: [], newestSerial: serial === 2 ? 900 : 0 };
  };
  for (let beat = 0; beat < 4; beat++) await beats.send(false);
  expect(serials).toEqual([1, 2, 901, 902]);
});

test("a DataNode logs each new reason for failed heartbeats once", async () => {
  const { superNode, beats, runtime } = setUp({});
  using warn = spyOn(runtime.log, "warn");
  superNode.isAway = true;
  await beats.send(false);
  expect(warn, "a restart of the SuperNode is no reason for a warning").not.toHaveBeenCalled();
  await runtime.until(sleep(runtime.timers, 60_000));
  for (let beat = 0; beat < 2; beat++) await beats.send(false);
  superNode.refusal = new QdfsError("WRONG_CLUSTER", "this is another cluster");
  for (let beat = 0; beat < 2; beat++) await beats.send(false);
  expect(warn).toHaveBeenCalledTimes(2);
  expect(JSON.stringify(warn.mock.lastCall)).toContain("another cluster");
});
