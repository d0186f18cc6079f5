/** What a machine with several disks, and the commands on it, say about a disk that is away or leaves. */
import { expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { writeIdentity } from "../../../src/adapters/storage/files/identity.ts";
import { planWithoutLeader } from "../../../src/cli/machines/leaving-supernodes.ts";
import { describeDisk, formatDiskId } from "../../../src/cli/machines/which-disk.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { NodeState } from "../../../src/core/wire/generated/messages.ts";
import { withOperatorAdvice } from "../../../src/datanode/membership/enrollment.ts";
import {
  formatAwaited,
  formatRemoved,
  whyNotReplaced,
  withoutTokenAdvice,
} from "../../../src/host/supervisor/machines/directory-advice.ts";
import { goneDirectories } from "../../../src/host/supervisor/machines/leaving-plan.ts";
import { writeMachineRecord } from "../../../src/host/supervisor/machines/machine-record.ts";
import { MachineServers } from "../../../src/host/supervisor/machines/machine-servers.ts";
import { testMap, testNode } from "../../client/fakes.ts";

const identityOf = (node) => ({ role: "datanode", clusterId: "c1", node, diskId: String(node).repeat(16) });
const nodeOf = (number) => ({ ...testNode(number), hostId: "h", grpc: `h:710${number}`, diskId: identityOf(number).diskId });
const EMPTY = { path: "/a", superNode: {}, further: [], dataNodes: [{ place: "/a/dn1" }] };
const UNMOUNTED = { ...EMPTY, failure: new Error("not mounted") };

test.each([
  ["is being replaced, but not mounted", [UNMOUNTED], "h:7101", "/a is not usable. Mount an empty, writable disk"],
  ["is another one, and not mounted", [UNMOUNTED], "h:7102", /\/a is not usable.* mount it again with its data/],
  ["is another one, and looks empty", [EMPTY], "h:7102", "mount it again with its data"],
  ["is not listed", [], "h:7101", /\/a is not in the list.*recover --only-supernodes/],
])("the refusal to give up a SuperNode whose disk %s", async (_, directories, replaced, advice) => {
  const state = { directories, record: { superNodeIn: "/a", slots: { "/a/dn1": 0 } } };
  const servers = new MachineServers({ own: { name: "h" }, port: 7000 }, state, {});
  await expect(servers.continueAlone({ lost: ["h:7000"], replaced: [replaced] })).rejects.toThrow(advice);
});

test("a SuperNode is given up with its replaced disk only if its data is gone", () => {
  expect(whyNotReplaced(EMPTY, true)).toBeUndefined();
  expect(whyNotReplaced({ ...EMPTY, further: [{ identity: identityOf(0) }] }, true)).toContain("still holds its data");
});

test("a removed disk in the list is called removed, and neither awaited nor told to get a token", () => {
  const map = testMap({ nodes: [nodeOf(2)], gone: [nodeOf(1)] });
  const dataNodes = [
    { path: "/a/dn1", identity: identityOf(1) },
    { path: "/b/dn1", identity: identityOf(2) },
    { path: "/c/dn1" },
  ];
  expect(dataNodes.flatMap((one) => formatRemoved(map, one) ?? [])).toEqual([
    expect.stringContaining("/a/dn1 holds dn-1, which was removed"),
  ]);
  expect(formatAwaited("it grows", ["h"], goneDirectories(map, [{ dataNodes }]))).toContain("which /a/dn1 cannot do");
  expect(withoutTokenAdvice(withOperatorAdvice(new QdfsError("ACCESS_DENIED", "revoked")).message)).toBe("revoked");
});

test("the directory of a leaving DataNode is named only while its own disk is there", async () => {
  const root = mkdtempSync(join(tmpdir(), "qdfs-which-disk-"));
  const [path, node, before] = [join(root, "dn1"), nodeOf(2), process.env.QDFS_SERVER_DIR];
  try {
    process.env.QDFS_SERVER_DIR = root;
    expect(await describeDisk(node)).toContain(`has the ID ${node.diskId}`);
    const record = {
      revision: 1,
      clusterId: "c1",
      name: "h",
      token: "",
      machineKey: "",
      slots: {},
      copies: 3,
      isFounding: false,
    };
    writeMachineRecord(root, { ...record, disks: { [path]: node.diskId } }, undefined);
    mkdirSync(path);
    writeIdentity(path, identityOf(2));
    expect(await describeDisk(node)).toBe(`the directory of dn-2 is ${path} on h`);
    expect(await describeDisk({ ...node, state: NodeState.DOWN })).toBe(formatDiskId(node));
    writeIdentity(path, identityOf(3));
    expect(await describeDisk(node)).toBe(formatDiskId(node));
  } finally {
    if (before === undefined) delete process.env.QDFS_SERVER_DIR;
    else process.env.QDFS_SERVER_DIR = before;
    rmSync(root, { recursive: true });
  }
});

test("the replacement of the leader's disk, of two, is planned without a leader", () => {
  const members = [1, 2].map((number) => ({ number, address: `h:700${number - 1}` }));
  const map = testMap(
    {
      nodes: [1, 2].map(nodeOf),
      members,
      supernodes: ["h:7000", "h:7001"],
      voters: [{ numbers: [1] }],
      launch: { listed: true },
    },
    { number: 1, sets: [{ nodes: [1, 2], w: 2, r: 1, since: [] }] },
  );
  const seenWith = (disk) => ({
    map,
    nodes: new Map([[disk, { answer: {} }]]),
    superNodes: [{ ...members[disk - 1], answer: {} }],
  });
  expect(planWithoutLeader(seenWith(2), [{ node: 1 }])).toMatchObject({
    failed: [{ number: 1 }],
    loss: { losing: 0 },
    remark: expect.stringContaining("sn-2 would first continue without sn-1"),
  });
  expect(planWithoutLeader(seenWith(1), [{ node: 2 }])).toBeUndefined();
});
