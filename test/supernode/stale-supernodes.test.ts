/** What keeps a SuperNode that a recovery has replaced from acting. e2e/machines/any-disk.test.ts does it with real disks. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { withoutOthers } from "../../src/core/cluster/map/supernodes.ts";
import { Standing } from "../../src/core/wire/generated/messages.ts";
import { confirmRevocation } from "../../src/supernode/recovery/confirmed-revocation.ts";
import { consultWitnesses } from "../../src/supernode/recovery/witnesses.ts";

const members = [1, 2, 3].map((number) => ({ number, diskId: `disk-${number}`, address: `h:700${number}` }));
const nodes = [1, 2, 3].map((number) => ({ number, grpc: `h:710${number}` }));
const partitions = [{ number: 1, sets: [{ nodes: [1, 2, 3], w: 2, r: 2 }] }];
const OWN = { clusterId: "c", generation: 1, version: 9, members, nextMember: 4, nodes, partitions };
const silence = new QdfsError("CLUSTER_UNREACHABLE", "no answer");

test.each([
  ["all know it", [OWN, OWN], "starts"],
  ["one was away when it joined", [OWN, { ...OWN, members: [], nextMember: 0 }], "starts"],
  ["one never answers", [OWN, undefined], "starts"],
  ["only the slower one knows of its removal", [OWN, withoutOthers(OWN, members[0])], "SUPERSEDED"],
  ["one follows a rebuilt SuperNode", [undefined, { ...OWN, generation: 2 }], "SUPERSEDED"],
  ["none answers", [undefined, undefined], "CLUSTER_WAITING"],
])("a SuperNode asks the DataNodes of its machine before it starts: %s", (_, maps, expected) => {
  const runtime = new FakeRuntime();
  const startMs = runtime.clock.monotonicMs();
  const witnesses = ["h:7102", "h:7103"];
  const getMap = async (at: number) => {
    if (maps[at] === undefined || runtime.clock.monotonicMs() - startMs < at * 3_000) throw silence;
    return { map: maps[at] };
  };
  const control = { connect: (address) => ({ getMap: () => getMap(witnesses.indexOf(address)), close() {} }) };
  const outcomes = [];
  void consultWitnesses({ runtime, control, diskId: "disk-2", witnesses }, OWN).then(
    () => outcomes.push("starts"),
    ({ code }) => outcomes.push(code),
  );
  runtime.advance(31_000);
  expect(outcomes).toEqual([expected]);
});

test.each([
  ["it has only ever heard one of three", "reader", [1], [1], "OUTCOME_UNKNOWN"],
  ["the DataNodes have failed since it started", "reader", [1, 2], [], undefined],
  ["the DataNodes answer before their first heartbeats", "reader", [], [2, 3], undefined],
  ["a DataNode needs new keys", "datanode", [], [], undefined],
])("a sole SuperNode says whether a revocation lasts when %s", async (_, role, heard, answering, code) => {
  const newerMap = (node) => (answering.includes(node) ? Promise.resolve(undefined) : Promise.reject(silence));
  const confirmed = confirmRevocation({ name: "a", role }, { map: () => OWN, newerMap }, (node) => heard.includes(node));
  expect(await confirmed.catch((error) => error.code)).toBe(code);
});

test("a revocation does not wait for the DataNodes that a recovery has declared dead", async () => {
  const map = () => ({ ...OWN, nodes: nodes.map((node) => (node.number === 1 ? node : { ...node, standing: Standing.DEAD })) });
  const newerMap = () => Promise.reject(silence);
  expect(await confirmRevocation({ name: "a", role: "admin" }, { map, newerMap }, (node) => node === 1)).toBeUndefined();
});
