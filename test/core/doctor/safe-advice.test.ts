/** The doctor names the harmless way first, says what a destructive one loses, and does not advise revoking what is needed. */
import { expect, test } from "bun:test";
import { withStanding } from "../../../src/core/cluster/membership/leave.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { dyingDiskHints } from "../../../src/core/doctor/disk-advice.ts";
import { headline } from "../../../src/core/doctor/headline.ts";
import { Standing } from "../../../src/core/wire/generated/messages.ts";
import { statusOf } from "../../../src/frontends/console/cluster/status.ts";
import { mapOf, observationsOf, observedMembers } from "./fakes.ts";

const launch = { listed: true };

test("accounts that the cluster needs are not reported as unused", () => {
  const idle = (name: string, role: string, accessKey?: string) => ({
    name,
    role,
    untilMs: 0,
    unusedMs: 1e11,
    s3: accessKey && { accessKey },
  });
  const unused = (...accounts) => diagnose({ ...observationsOf(), accounts }).find(({ kind }) => kind === "token-unused");
  const { examples, fix } = unused(
    idle("s3-of-up", "writer", "root"),
    idle("chart-s3-0123456789ab", "writer", "chart"),
    idle("s3-users", "writer", "qdfs-users-1"),
    idle("cluster-secret", "admin"),
    idle("machine-h1-0123ab", "admin"),
    idle("camera", "writer", "camera"),
  );
  expect([examples, fix]).toEqual([["camera"], [expect.stringContaining("Allow statements")]]);
  expect(unused(idle("admin", "admin"))).toBeUndefined();
});

test("a drain that waits for room can be cancelled", () => {
  const observed = observationsOf({ status: { raised: [{ node: 1, alarm: { kind: "repair-waits", count: 1, words: [] } }] } });
  const found = diagnose({ ...observed, map: withStanding(observed.map, 4, Standing.DRAINING) });
  expect(found.find(({ kind }) => kind === "repair-waits").fix.join()).toContain("qdfs drain --cancel dn-4");
});

test("a dying disk is swapped for an empty one only if the others have all its writes", () => {
  const advice = (world) => dyingDiskHints({ ...mapOf({ nodes: 3, ...world }), launch }, 1).at(-1);
  expect(advice({})).toStartWith("qdfs replace dn-1");
  for (const world of [{ dead: [2] }, { w: 1, r: 3 }, { nodes: 1, n: 1, w: 1, r: 1 }])
    expect(advice(world)).toStartWith("qdfs drain dn-1");
});

test("whatever has failed, a destructive command never comes first, and has a condition", () => {
  const worlds = [[3], [2, 3], [1, 2, 3]].flatMap((dead) =>
    [3, 5].flatMap((nodes) => [
      observationsOf({ nodes, dead }),
      observedMembers({ nodes, dead, away: dead, leader: dead.length > 1 ? 0 : 1 }),
    ]),
  );
  const listed = worlds.map((world) => ({ ...world, map: { ...world.map, launch } }));
  const fixes = [...worlds, ...listed].flatMap((world) => diagnose({ ...world, usersProblem: "corrupt" })).map(({ fix }) => fix);
  const isDestructive = (line = "") => /--accept-loss|--dead|--discard|--without-others|^qdfs (replace|remove)/.test(line);
  const destructive = fixes.flat().filter((line) => isDestructive(line));
  const losing = destructive.filter((line) => line.includes("--accept-loss"));
  expect(losing).not.toBeEmpty();
  expect(fixes.filter(([first]) => isDestructive(first))).toEqual([]);
  expect(destructive.filter((line) => !/# .*\bif\b/.test(line))).toEqual([]);
  expect(losing.filter((line) => !/data that/i.test(line))).toEqual([]);
});

test("a full disk is drained only if the others have room", () => {
  const advisesDrain = (...full: number[]) => {
    const statuses = Object.fromEntries(full.map((node) => [node, { freeBytes: 0 }]));
    return diagnose(observationsOf({ statuses })).some(({ fix }) => fix.join().includes("qdfs drain"));
  };
  expect([advisesDrain(1), advisesDrain(1, 2, 3, 4)]).toEqual([true, false]);
});

test.each(["unreadable", "damaged-database"])("after the alarm %s, no disk is drained, and a last copy is salvaged", (kind) => {
  const verbs = (world, nodes = [1]) => {
    const raised = nodes.map((node) => ({ node, alarm: { kind, count: 1, words: ["disk I/O error"] } }));
    const { fix, severity } = diagnose(observationsOf({ ...world, status: { raised } })).find((one) => one.kind === kind);
    expect(severity).toBe("critical");
    return fix.map((line) => line.split(" ")[1]);
  };
  expect(verbs({ nodes: 4 })).toEqual(["scrub", "remove"]);
  expect(verbs({ nodes: 3 }, [1, 2])).toEqual(["scrub", "salvage"]);
  expect(verbs({ nodes: 1, n: 1, w: 1, r: 1 })).toEqual(["scrub", "salvage"]);
});

test("other files on a full disk are named before a purge", () => {
  const purging = diagnose(observationsOf({ full: [1] })).filter(({ fix }) => fix.join().includes("qdfs purge"));
  expect(purging).not.toBeEmpty();
  for (const { fix } of purging) expect(fix.join()).toMatch(/other files.*qdfs purge/);
});

test("machines whose names do not resolve are not given up while the leader hears them", () => {
  const observed = observationsOf({ nodes: 3 });
  for (const number of [1, 2]) observed.nodes.get(number).answer = `getaddrinfo ENOTFOUND h${number}`;
  const advice = diagnose({ ...observed, map: { ...observed.map, launch } })
    .flatMap(({ fix }) => fix)
    .join();
  expect(advice).toContain("getent hosts h1");
  expect(advice).not.toMatch(/--accept-loss|--dead|qdfs replace/);
  expect(headline(observed.map, new Set([3]), observed.status).sentence).toContain("other clients may be unaffected");
});

test("if the only database has lost records, the salvage is the only advice about it", () => {
  const raised = [{ node: 1, alarm: { kind: "damaged-database", count: 1, words: ["record 7 is unreadable"] } }];
  const files = { checked: 1, isAll: true, thin: [], sameNames: [], missing: ["/a"] };
  const verbs = (world) =>
    diagnose(observationsOf({ ...world, files, status: { raised } }))
      .filter(({ kind }) => ["missing-records", "damaged-database"].includes(kind))
      .flatMap(({ fix }) => fix.map((line) => line.split(" ")[1]));
  expect(verbs({ nodes: 1, n: 1, w: 1, r: 1 })).toEqual(["salvage", "salvage"]);
  expect(verbs({ nodes: 4 })).not.toContain("salvage");
});

test("the console offers a single server copies first, as the doctor does, and room only with its risk", () => {
  const observed = observationsOf({ nodes: 1, n: 1, w: 1, r: 1 });
  const launch = { storeCommand: "server", storeData: "/data", storeNodes: 1, supervisedNodes: 1 };
  const single = { ...observed, map: { ...observed.map, launch } };
  const { addition, laterAdditions } = statusOf(single);
  expect(addition.command).not.toContain("n=1");
  expect(diagnose(single).find(({ kind }) => kind === "exposed").fix[0]).toStartWith(`${addition.command}   #`);
  expect(laterAdditions).toEqual([
    { command: expect.stringContaining("n=1"), remark: expect.stringMatching(/^Do this instead .*loses the store/) },
  ]);
});

test("a DataNode of `qdfs up` is first started again, and each further step begins with its condition", () => {
  const observed = observationsOf({ nodes: 3, dead: [3] });
  const launch = { storeCommand: "up", storeData: "/trial", storeNodes: 3, supervisedNodes: 3 };
  const { fix } = diagnose({ ...observed, map: { ...observed.map, launch } }).find(({ kind }) => kind === "node-down");
  expect(fix).toEqual([
    expect.stringMatching(/^qdfs up --data \/trial {3}# if the server stays down/),
    expect.stringMatching(/^qdfs up --data \/trial --nodes 4 {3}# only if dn-3 never comes back/),
    "qdfs remove --dead dn-3   # after that, and only if it never comes back",
  ]);
});
