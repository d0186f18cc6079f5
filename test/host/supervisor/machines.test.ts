/** The decisions of `qdfs server` with a list. The tests in test/e2e/machines run them with real processes. */
import { describe, expect, test } from "bun:test";
import { mkdirSync, readdirSync, renameSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { Agent } from "node:http";
import { join } from "node:path";
import { writeIdentity } from "../../../src/adapters/storage/files/identity.ts";
import { clusterShapeOf, requireSeparatePorts } from "../../../src/cli/machines/machine-flags.ts";
import { adminSeedOf, formatClusterSecret, machineKeyOf, parseClusterSecret } from "../../../src/core/access/cluster-secret.ts";
import { recoveredKey, sealedForRecovery } from "../../../src/core/access/recovery-key.ts";
import { redactSecrets } from "../../../src/core/base/redact.ts";
import { formatQuorumSpec } from "../../../src/core/cluster/quorum/quorum-spec.ts";
import { Standing } from "../../../src/core/wire/generated/messages.ts";
import { inspectDirectory, visitDirectory } from "../../../src/host/supervisor/machines/directories.ts";
import { assignSlots, displacedBy, incompleteMachines, needsSuperNode } from "../../../src/host/supervisor/machines/disk-plan.ts";
import { Disks } from "../../../src/host/supervisor/machines/disks.ts";
import {
  findOwnMachine,
  ownSuperNodesMax,
  parseMachineList,
  superNodePlaces,
} from "../../../src/host/supervisor/machines/machine-list.ts";
import { askMachine, serveMachinePort } from "../../../src/host/supervisor/machines/machine-port.ts";
import { readMachineRecord, writeMachineRecord } from "../../../src/host/supervisor/machines/machine-record.ts";
import { MachineState } from "../../../src/host/supervisor/machines/machine-state.ts";
import { sortDirectories } from "../../../src/host/supervisor/machines/own-disks.ts";
import { holdingsOf } from "../../../src/host/supervisor/machines/own-state.ts";
import { checkRivals, planStart } from "../../../src/host/supervisor/machines/start-plan.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDirectory = temporaryDirs();
const [SECRET, OTHER_SECRET] = [1, 2].map((byte) => formatClusterSecret(new Uint8Array(32).fill(byte)));
const THREE = parseMachineList(["http://node{1...3}/data{1...2}"]);
const RECORD = {
  ...{ revision: 1, clusterId: "c1", name: "node1", token: "the token", machineKey: machineKeyOf(SECRET) },
  ...{ slots: {}, copies: 3, isFounding: false },
};

describe("the cluster secret", () => {
  test("is refused if any character is changed or missing, and so is a password", () => {
    for (let at = "qdfs-secret-".length; at < SECRET.length; at += 1) {
      const changed = SECRET.slice(0, at) + (SECRET[at] === "x" ? "y" : "x") + SECRET.slice(at + 1);
      expect(() => parseClusterSecret(changed)).toThrow("damaged");
    }
    expect(() => parseClusterSecret(SECRET.slice(0, -1))).toThrow("damaged");
    expect(() => parseClusterSecret("correct horse battery staple")).toThrow("not a cluster secret");
  });

  test("is a recovery key, yields unrelated keys, and stays out of messages", () => {
    const sealed = sealedForRecovery("cluster key", SECRET, new Uint8Array(12));
    expect(recoveredKey([sealed], SECRET)).toBe("cluster key");
    expect(() => recoveredKey([sealed], OTHER_SECRET)).toThrow("not the recovery key");
    expect(Buffer.from(machineKeyOf(SECRET), "base64url").includes(adminSeedOf(SECRET))).toBe(false);
    expect(redactSecrets(`no file ${SECRET}`)).toBe("no file qdfs-secret-…");
  });
});

describe("the list", () => {
  test("expands ranges, and groups the directories by machine", () => {
    const shown = (...words) => parseMachineList(words).map(({ name, s3Port, directories }) => [name, s3Port, ...directories]);
    expect(shown("http://Node{09...10}:9100/d{a...b}/", "http://[fd00::1]/x")).toEqual([
      ["node09", "9100", "/da", "/db"],
      ["node10", "9100", "/da", "/db"],
      ["fd00::1", undefined, "/x"],
    ]);
    expect(shown("/disk{9...10}", "/other")).toEqual([["127.0.0.1", undefined, "/disk9", "/disk10", "/other"]]);
  });

  test("takes hexadecimal ranges, pads like MinIO, and knows one spelling of an IPv6 address", () => {
    const paths = (word) => parseMachineList([word])[0].directories.join("");
    expect(["/{9...b}", "/{0f...11}", "/{098...100}", "/{08...010}", "/{0...2}", "/{e...h}"].map(paths)).toEqual([
      "/9/a/b",
      "/0f/10/11",
      "/098/099/100",
      "/008/009/010",
      "/0/1/2",
      "/e/f/g/h",
    ]);
    expect(parseMachineList(["http://[FD00:0::0:{9...a}]/d"]).map(({ name }) => name)).toEqual(["fd00::9", "fd00::a"]);
  });

  test.each([
    ["/disk{1..4}", "three dots"],
    ["http://node{1...3}/data{1...2", "malformed range"],
    ["http://node{1...3}/data{1,2}", "malformed range"],
    ["/disk{1...z}", "is empty"],
    ["/disk{1...81}", "at most 80"],
    ["http://[:::]/a", "not the URL of a directory"],
    ["/disk{4...1}", "is empty"],
    ["/disk{1...999}/{1...999}", "more than 1000"],
    ["/a http://node1/b", "mixes URLs"],
    ["http://node1/a\thttp://node2/a", "not one URL"],
    ["http://node1/a,http://node2/a", "not one URL"],
    ["http://node1/a, http://node2/a", "not one URL"],
    ["/a /a/", "twice"],
    ["/a /a/b", "inside"],
    ["http://node1", "not the URL of a directory"],
    ["http://0.0.0.0/a", "not the URL of a directory"],
    ["http://node1:9000/a http://node1:9002/b", "differ in their port"],
    ["http://localhost/a http://node2/a", "loopback"],
  ])("%s is refused", (words, why) => {
    expect(() => parseMachineList(words.split(" "))).toThrow(why);
  });

  test("has this machine by the flag, its host name or its address, and is refused if that is in doubt", async () => {
    const find = async (chosen, hostName, ...own) =>
      (await findOwnMachine(THREE, { chosen, hostName, isOwnAddress: async (name) => own.includes(name) })).name;
    expect(await find("node3", "node1")).toBe("node3");
    expect(await find(undefined, "NODE2.example.com", "node1")).toBe("node2");
    expect(await find(undefined, "c0ffee", "node3")).toBe("node3");
    await expect(find(undefined, "node10")).rejects.toThrow("node10, is not in the list");
    await expect(find(undefined, "c0ffee", "node1", "node2")).rejects.toThrow("--machine");
    await expect(find("node4", "node1")).rejects.toThrow("not in the list");
    const withoutDns = findOwnMachine(THREE, { chosen: undefined, hostName: "c0ffee", isOwnAddress: async () => undefined });
    await expect(withoutDns).rejects.toMatchObject({ retry: "later" });
  });

  test("sets N, and an erasure code must fit its machines before anything is created", () => {
    const shape = (word, flags = {}) => clusterShapeOf({ port: "7000", acceptRisk: false, ...flags }, parseMachineList([word]));
    expect(["/d{1...2}", "http://n{1...2}/d", "/d{1...3}"].map((word) => formatQuorumSpec(shape(word).grownQuorum))).toEqual([
      "read-optimized,n=2",
      "majority,n=2",
      "majority,n=3",
    ]);
    for (const word of ["/d{1...6}", "http://n{1...3}/d{1...2}"]) expect(shape(word, { storage: "4+2" }).storage.k).toBe(4);
    for (const word of ["/d{1...5}", "http://n{1...2}/d{1...3}"])
      expect(() => shape(word, { storage: "4+2" })).toThrow("does not fit");
    expect(() => shape("/d{1...6}", { storage: "4+1" })).toThrow("--accept-risk");
    expect(() => shape("/d{1...6}", { nodes: "2" })).toThrow("--nodes cannot be combined");
  });
});

describe("a start", () => {
  const empty = (name, more = {}) => ({ name, list: "L", clusterId: "", ...more });
  const member = (name, clusterId = "c1", listedCopies = 3) => empty(name, { clusterId, member: { listedCopies } });
  const plan = (name, holds, answers) => {
    const own = { name, first: "node1", list: "L", listedCopies: 3, holds, clusterId: holds === "empty" ? "" : "c1" };
    const others = ["node1", "node2", "node3"].filter((other) => other !== name);
    try {
      const { step, why } = planStart(own, new Map(others.map((other, at) => [other, answers[at]])));
      return why ?? step;
    } catch (error) {
      return error.code;
    }
  };

  test("with empty directories founds only on the first machine, and only if all others are empty and have the same list", () => {
    const kinds = (name) => [
      "silent",
      "other-secret",
      empty(name),
      empty(name, { list: "M" }),
      empty(name, { clusterId: "c1" }),
      member(name),
      empty("node9"),
    ];
    const founding = ["node1", "node2", "node3"].flatMap((name) => {
      const [a, b] = ["node1", "node2", "node3"].filter((other) => other !== name);
      return kinds(a).flatMap((x) => kinds(b).flatMap((y) => (plan(name, "empty", [x, y]) === "found" ? [[name, x, y]] : [])));
    });
    expect(founding).toEqual([["node1", empty("node2"), empty("node3")]]);
  });

  test.each([
    ["node1", "empty", [empty("node2"), "silent"], "waiting for node3 to start"],
    [
      "node1",
      "empty",
      ["silent", "unresolved"],
      "waiting for node2 to start; waiting for node3, for which this machine finds no address (check DNS or /etc/hosts)",
    ],
    [
      "node1",
      "empty",
      [empty("node2"), "unreachable"],
      "waiting for node3, which this machine cannot reach (check the network and the firewall)",
    ],
    ["node2", "empty", [empty("node1"), empty("node3")], "waiting for node1 to create the cluster"],
    ["node1", "empty", ["silent", member("node3")], "join"],
    ["node1", "empty", [member("node2"), member("node3", "c2")], "WRONG_CLUSTER"],
    ["node2", "empty", ["other-secret", "silent"], "ACCESS_DENIED"],
    ["node1", "empty", ["other-secret", "other-secret"], "ACCESS_DENIED"],
    ["node1", "empty", [empty("node2"), "other-secret"], "the cluster secret of this machine differs from that of node3"],
    ["node3", "empty", [member("node1", "c1", 2), "silent"], "node1 still runs with a shorter list. Restart it with this one"],
    ["node1", "standalone", ["silent", "silent"], "found"],
    ["node1", "standalone", ["silent", "other-secret"], "ACCESS_DENIED"],
    ["node1", "standalone", [member("node2", "c2"), "silent"], "WRONG_CLUSTER"],
    ["node1", "standalone", [member("node2"), "silent"], "WRONG_CLUSTER"],
    ["node2", "standalone", [empty("node1"), empty("node3")], "WRONG_CLUSTER"],
    ["node1", "unrecorded", [empty("node2"), empty("node3")], "waiting for a machine that is a member of cluster c1"],
    ["node3", "member", ["silent", "other-secret"], "resume"],
    ["node3", "member", [member("node1"), member("node2", "c2")], "resume"],
    ["node3", "member", ["silent", member("node2", "c2")], "WRONG_CLUSTER"],
  ])("of %s, which is %s, with the answers %j: %s", (name, holds, answers, expected) => {
    expect(plan(name, holds, answers)).toBe(expected);
  });

  test("is undone if most machines turn out to serve another cluster, or the same one under another key", () => {
    const of = (name, fingerprint, clusterId = "c1") => empty(name, { clusterId, member: { fingerprint } });
    const check = (second, third) => checkRivals(of("node1", "a"), new Map(Object.entries({ node2: second, node3: third })));
    expect(check(of("node2", "a"), empty("node3"))).toBeUndefined();
    expect(check(of("node2", "b", "c2"), "silent")).toContain("node1 does not serve the same cluster as node2");
    expect(check(of("node2", "b", "c2"), of("node3", "c", "c3"))).toContain("as node2 and node3");
    expect(() => check(of("node2", "b", "c2"), of("node3", "b", "c2"))).toThrow("most of the listed machines");
    expect(() => check(of("node2", "b"), of("node3", "b"))).toThrow("most of the listed machines");
  });

  test("asks again on a kept connection, and finds a machine that has restarted", async () => {
    const [port, machineKey, agent] = [await freePort(), machineKeyOf(SECRET), new Agent({ keepAlive: true })];
    const sockets = new Set();
    agent.on("free", (socket) => sockets.add(socket));
    const ask = () => askMachine(`127.0.0.1:${port}`, machineKey, agent);
    for (const name of ["node1", "node2"]) {
      const close = serveMachinePort({ host: "127.0.0.1", port, machineKey, report: () => empty(name) });
      for (let round = 0; round < 3; round += 1) expect(await ask()).toEqual(empty(name));
      close();
      expect(await ask()).toBe("silent");
    }
    expect(sockets.size).toBe(2);
  });

  test("believes only a machine that has the same secret", async () => {
    const port = await freePort();
    const report = () => empty("node1");
    const close = serveMachinePort({ host: "127.0.0.1", port, machineKey: machineKeyOf(SECRET), report });
    const ask = (secret, at = port) => askMachine(`127.0.0.1:${at}`, machineKeyOf(secret));
    expect([await ask(SECRET), await ask(OTHER_SECRET)]).toEqual([report(), "other-secret"]);
    close();
    using unproven = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => Response.json(report()) });
    expect([await ask(SECRET), await ask(SECRET, unproven.port)]).toEqual(["silent", "silent"]);
  });
});

describe("the directories", () => {
  const holdings = (paths, name = "node1", secret = SECRET) =>
    holdingsOf({
      name,
      secret,
      directories: sortDirectories(
        paths.map((path) => inspectDirectory(path, undefined)),
        { name, list: [], secret },
      ),
      storedMap: () => undefined,
    });

  test("of a store that is replacing its keys cannot become a cluster until it has finished", () => {
    const directory = {
      ...inspectDirectory(newDirectory(), undefined),
      dataNodes: [{ identity: { clusterId: "c1", diskId: "d1" } }],
    };
    const map = { supernodes: ["127.0.0.1:7000"], nodes: [{ number: 1, diskId: "d1", grpc: "127.0.0.1:7001" }] };
    const holdingsWith = (security) =>
      holdingsOf({ name: "node1", secret: SECRET, directories: [directory], storedMap: () => ({ ...map, security }) });
    expect(() => holdingsWith({ former: "the former certificate" })).toThrow("this cluster is replacing its keys");
    expect(holdingsWith({ former: "" }).holds).toBe("standalone");
  });

  test("are refused if they belong to another cluster, machine or secret, to MinIO, or are one directory", () => {
    const [own, foreign, minio, fresh] = [1, 2, 3, 4].map(() => newDirectory());
    writeMachineRecord(own, RECORD, undefined);
    writeMachineRecord(foreign, { ...RECORD, clusterId: "c2" }, undefined);
    mkdirSync(join(minio, ".minio.sys"));
    expect([holdings([fresh, join(fresh, "missing")]).holds, holdings([fresh, own]).holds]).toEqual(["empty", "member"]);
    expect(readdirSync(fresh)).toEqual([]);
    expect(() => holdings([own, foreign])).toThrow("different clusters");
    expect(() => holdings([own], "node2")).toThrow("belongs to the machine node1");
    expect(() => holdings([own], "node1", OTHER_SECRET)).toThrow("another cluster secret");
    expect(() => holdings([fresh, minio])).toThrow("drive of MinIO");
    symlinkSync(own, join(fresh, "link"));
    expect(() => holdings([own, join(fresh, "link")])).toThrow("the same directory");
  });

  test("are not empty if they have data without an identity, and one damaged disk does not stop a member", () => {
    const [own, damaged] = [newDirectory(), newDirectory()];
    mkdirSync(join(damaged, "dn1"));
    writeFileSync(join(damaged, "dn1/node.db"), "data");
    expect(() => holdings([own, damaged])).toThrow("identity.json is missing");
    writeMachineRecord(own, RECORD, undefined);
    expect(holdings([own, damaged]).holds).toBe("member");
  });

  test("keep the machine's token from other users, and from whoever lacks the key file", async () => {
    const [root, keys] = [newDirectory(), newDirectory()];
    const keyFiles = { current: join(keys, "key") };
    writeFileSync(keyFiles.current, new Uint8Array(32));
    writeMachineRecord(root, RECORD, keyFiles);
    expect(statSync(join(root, "machine.json")).mode & 0o077).toBe(0);
    expect(await Bun.file(join(root, "machine.json")).text()).not.toContain(RECORD.token);
    expect([readMachineRecord(root, keyFiles), readMachineRecord(root, "recorded")]).toEqual([RECORD, RECORD]);
    expect(() => readMachineRecord(root, undefined)).toThrow("is encrypted");
  });
});

describe("an empty directory", () => {
  const node = (number, grpc, standing = Standing.MEMBER) => ({ number, grpc, diskId: `disk${number}`, standing });
  const members = (...names) => names.map((name) => ({ address: `${name}:7000` }));

  test("keeps the port of its predecessor, whatever is added to the list", () => {
    expect(assignSlots({ "/b": 0, "/gone": 1 }, ["/a", "/b", "/c"])).toEqual({ "/a": 2, "/b": 0, "/c": 3, "/gone": 1 });
    expect(assignSlots({}, ["/a", "/b", "/c"], [0, 2])).toEqual({ "/a": 0, "/b": 2, "/c": 1 });
    expect(() =>
      assignSlots(
        {},
        Array.from({ length: 81 }, (_, at) => `/${at}`),
      ),
    ).toThrow("at most 80");
  });

  test("stands for the missing disk if another one has moved to its path, also on a machine whose disks are mounted late", async () => {
    const top = newDirectory();
    const [a, b, c] = ["a", "b", "c"].map((name) => join(top, name));
    for (const [at, path] of [a, b].entries()) {
      mkdirSync(join(path, "dn1"), { recursive: true });
      writeIdentity(join(path, "dn1"), { role: "datanode", clusterId: "c1", node: at + 1, diskId: `${at}`.repeat(16) });
    }
    const start = (paths, record) =>
      MachineState.open(record, new Disks(paths, undefined, { visit: async (call) => visitDirectory(call) }));
    const layoutOf = ({ record }) => [record.superNodeIn, ...[a, b, c].map((path) => record.slots[join(path, "dn1")])];
    const first = await start([a, b], { ...RECORD, superNodeIn: a });
    expect(layoutOf(first)).toEqual([a, 0, 1, undefined]);

    renameSync(a, join(top, "failed"));
    renameSync(b, a);
    const shifted = await start([a, b], first.record);
    expect(layoutOf(shifted)).toEqual([b, 1, 0, undefined]);

    renameSync(a, c);
    const late = await start([a, b], { ...RECORD, token: "a new token" });
    rmSync(a, { recursive: true });
    renameSync(c, a);
    await late.refresh();
    await late.persist();
    expect(layoutOf(late)).toEqual([b, 1, 0, undefined]);

    renameSync(a, c);
    expect(layoutOf(await start([c, b], late.record))).toEqual([b, undefined, 0, 1]);
  });

  test("waits while a member has its address, even one whose data was copied elsewhere", () => {
    const map = { nodes: [node(1, "a:7101"), node(2, "a:7102", Standing.REPLACED), node(3, "a:7103", Standing.DEAD)] };
    expect([7101, 7102, 7103, 7104].map((port) => displacedBy(map, `a:${port}`, undefined)?.number)).toEqual([
      1,
      2,
      undefined,
      undefined,
    ]);
    expect(displacedBy(map, "a:7101", "disk1")).toBeUndefined();
  });

  test("gets a SuperNode only on the first three of at least three machines", () => {
    const needs = (list, name, ...has) =>
      needsSuperNode({ members: members(...has), policy: {} }, parseMachineList([list]), { name, port: 7000 });
    expect(needs("http://n{1...4}/d", "n3", "n1")).toBe(true);
    expect(needs("http://n{1...4}/d", "n4", "n1")).toBe(false);
    expect(needs("http://n{1...2}/d", "n2", "n1")).toBe(false);
    expect(needs("http://n{0...3}/d", "n0", "n1", "n2", "n3")).toBe(false);
    expect(needs("http://n{0...3}/d", "n3", "n1", "n2", "n3")).toBe(true);
  });

  test("gets one of five SuperNodes only if the map asks for them, and no machine gets more than two", () => {
    const needs = (supernodes, name, ...has) =>
      needsSuperNode({ members: members(...has), policy: { supernodes } }, parseMachineList(["http://n{1...6}/d"]), {
        name,
        port: 7000,
      });
    expect([needs(5, "n5", "n1", "n2", "n3"), needs(3, "n5", "n1", "n2", "n3"), needs(5, "n6", "n1", "n2", "n3")]).toEqual([
      true,
      false,
      false,
    ]);
    const places = (...words) =>
      superNodePlaces(parseMachineList(words), 5)
        .map(({ name }) => name)
        .join("");
    expect(places("http://{a...c}/d{1...4}")).toBe("abcab");
    expect(places("http://{a...c}/d", "http://d/d{1...3}")).toBe("abcdd");
    expect(places("http://a/d{1...4}", "http://{b...c}/d")).toBe("abc");
    expect(places("http://{a...b}/d{1...4}")).toBe("a");
    const kept = (wanted, ...words) => ownSuperNodesMax(parseMachineList(words), wanted);
    expect([kept(5, "http://{a...e}/d{1...4}"), kept(3, "http://{a...e}/d{1...4}")]).toEqual([2, 1]);
    expect(kept(5, "http://a/d{1...5}", "http://{b...c}/d")).toBe(1);
  });

  test("makes its machine incomplete until it has joined", () => {
    const nodes = ["node1:7101", "node1:7102", "node2:7101"].map((grpc, at) => node(at + 1, grpc));
    expect(incompleteMachines({ nodes }, THREE, 7000)).toEqual(["node2", "node3"]);
  });
});

test("S3 and the web console cannot take a port of the machine's other servers", () => {
  const check = (port) => () => requireSeparatePorts([9000, port], 7000, parseMachineList(["/disk{1...2}"])[0]);
  for (const port of [7000, 7080, 7100, 7101, 7102, 7181, 7182]) expect(check(port)).toThrow(`cannot use port ${port}`);
  for (const port of [0, 7001, 9001]) expect(check(port)).not.toThrow();
});
