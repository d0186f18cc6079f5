/** Diagnoses of made-up facts: the findings, their severity, and the suggested repairs. */
import { describe, expect, test } from "bun:test";
import { NO_BYTES } from "../../../src/core/base/bytes.ts";
import type { AccessRole } from "../../../src/core/base/ids.ts";
import { NO_ADDRESS } from "../../../src/core/cluster/map/map.ts";
import { backupAge } from "../../../src/core/doctor/backup.ts";
import { STANDSTILL_MS } from "../../../src/core/doctor/changes.ts";
import { copyFindings } from "../../../src/core/doctor/copies.ts";
import { diagnose, isHealthy } from "../../../src/core/doctor/diagnose.ts";
import { exposures, outcomeOf } from "../../../src/core/doctor/exposure.ts";
import type { DoctorFinding } from "../../../src/core/doctor/finding.ts";
import { DOCTOR_EXAMPLES_MAX } from "../../../src/core/doctor/finding.ts";
import { healthRows, hostRows } from "../../../src/core/doctor/health-rows.ts";
import type { KnownAccount } from "../../../src/core/doctor/observations.ts";
import { FREE_BYTES_MIN, LOW_SPACE_BYTES } from "../../../src/core/limits.ts";
import { NodeState, SecurityMode } from "../../../src/core/wire/generated/messages.ts";
import { statusReply } from "../../../src/supernode/status.ts";
import { mapOf, observationsOf, single, type World } from "./fakes.ts";

const findings = (world: World) => diagnose(observationsOf(world));
const kinds = (world: World) => findings(world).map(({ kind, severity }) => `${severity} ${kind}`);

function found(world: World, kind: string): DoctorFinding {
  const one = findings(world).find((candidate) => candidate.kind === kind);
  if (one === undefined) throw new Error(`no ${kind} among ${kinds(world).join(", ")}`);
  return one;
}

const live = (...numbers: number[]) => new Set(numbers);

describe("what a further death would cost", () => {
  test("costs only copies while every set is complete and its quorums can spare a replica", () => {
    for (const exposure of exposures(mapOf({ nodes: 5 }), live(1, 2, 3, 4, 5)))
      expect(exposure).toMatchObject({ unreadable: [], unwritable: [], mayLose: [], lost: [] });
  });

  test("with one node down, costs exactly the partitions that the two nodes share", () => {
    const map = mapOf({ nodes: 5 }); // partition p is on p+1, p+2, p+3
    const [first] = exposures(map, live(1, 2, 3, 4));
    expect(first).toEqual({ node: 1, unreadable: [3, 4], unwritable: [3, 4], mayLose: [3, 4], lost: [], fewShards: [] });
    const fourth = exposures(map, live(1, 2, 3, 4))[3];
    expect(fourth?.unwritable).toEqual([2, 3]);
  });

  test("does not count what is already lost", () => {
    const map = mapOf({ nodes: 3 });
    expect(outcomeOf(map, live(1))).toMatchObject({ unreadable: [0, 1, 2], lost: [], fewShards: [] });
    expect(exposures(map, live(1))).toEqual([
      { node: 1, unreadable: [], unwritable: [], mayLose: [], lost: [0, 1, 2], fewShards: [] },
    ]);
  });

  test("in a joint configuration both sets need quorums, and the old set holds the data", () => {
    const joint = { number: 2, sets: [...single([1, 2, 3], 2, 2).sets, ...single([3, 4, 5], 2, 2).sets] };
    const map = mapOf({ nodes: 5, partitions: [joint] });
    expect(outcomeOf(map, live(1, 2, 3))).toMatchObject({ unwritable: [0], mayLose: [], lost: [] });
    expect(exposures(map, live(1, 2, 3, 4)).flatMap(({ node, unreadable }) => (unreadable.length > 0 ? [node] : []))).toEqual([
      3, 4,
    ]);
  });

  test("is a note if quorums need every replica and all are up", () => {
    const note = found({ n: 3, w: 3, r: 1 }, "exposed");
    expect(note.severity).toBe("note");
    expect(note.examples[0]).toMatch(/^dn-1: 3 partitions \(30 files\) could not be written$/);
    expect(isHealthy(findings({ n: 3, w: 3, r: 1 }))).toBe(true);
  });
});

describe("what the death of a machine would cost", () => {
  // Partition p has its replicas on nodes p+1, p+2 and p+3. Host "a" has the first two nodes.
  const shared = { nodes: 5, hosts: ["a", "a", "b", "c", "d"] };

  test("is counted in partitions and files, beside what one DataNode's death costs", () => {
    const [a, b] = hostRows(observationsOf(shared));
    expect(a).toMatchObject({
      hostId: "a",
      nodes: ["dn-1", "dn-2"],
      ifItDied: { unreadable: 2, unwritable: 2, unreadableFiles: 20, unwritableFiles: 20, lost: 0 },
    });
    expect(b?.ifItDied.words).toBe("fewer copies, nothing else");
    expect(hostRows(observationsOf({ ...shared, headless: true }))[0]?.ifItDied.unreadableFiles).toBeNull();
  });

  test("is a note that names the machine's DataNodes, and the cluster stays healthy", () => {
    const { severity, examples, fix } = found(shared, "host-exposed");
    expect(severity).toBe("note");
    expect(examples).toHaveLength(1);
    expect(examples[0]).toMatch(/^a \(dn-1 and dn-2\): .*2 partitions \(20 files\) could not be read/);
    expect(fix[0]).toStartWith("qdfs status");
    expect(found({ hosts: ["a", "a", "a", "a"] }, "host-exposed").fix[0]).toContain("on another machine");
    expect(isHealthy(findings(shared))).toBe(true);
  });

  test("is left out if every DataNode has its own machine, or no machine is known", () => {
    expect(kinds({ hosts: ["a", "b", "c", "d"] })).toEqual(["note few-supernodes"]);
    expect(hostRows(observationsOf())).toEqual([]);
  });
});

describe("the newest backup", () => {
  const WALL_MS = observationsOf().wallMs;

  test("is shown with its age and the command that makes another one", () => {
    const world = { status: { backedUpAtMs: WALL_MS - 3 * 3_600_000 } };
    expect(backupAge(observationsOf(world))).toEqual({
      ageMs: 10_800_000,
      words: "the cluster map, without any files, was last saved 3 h ago",
      make: "qdfs backup --map-only FILE",
    });
    expect(backupAge(observationsOf({ status: { backedUpAtMs: WALL_MS + 5_000 } }))?.ageMs).toBe(0); // its clock is ahead
  });

  test("that was never made is reported, but is not a problem", () => {
    expect(backupAge(observationsOf())?.words).toContain("no copy of the cluster map");
    expect(isHealthy(findings({}))).toBe(true);
    expect(backupAge(observationsOf({ headless: true }))).toBeUndefined();
  });
});

describe("a cluster that is becoming secure", () => {
  const insecure = (nodes: readonly number[], clients: readonly string[]) =>
    found({ status: { insecure: { nodes, clients } } }, "mixed");

  test("first needs keys for its DataNodes, then tokens for its clients, then one command", () => {
    expect(insecure([2], [])).toMatchObject({ severity: "note", examples: ["dn-2 has no keys yet, or is down"] });
    expect(insecure([2], []).fix).toEqual([expect.stringMatching(/^qdfs datanode .* --supernode-file TOKEN_FILE {3}# dn-2;/)]);
    expect(insecure([], ["10.0.0.5"]).fix).toEqual([expect.stringMatching(/^qdfs login {3}#/), "qdfs security secure"]);
    expect(insecure([], []).fix).toEqual(["qdfs security secure"]);
  });
});

describe("the diagnosis", () => {
  test("a whole cluster is healthy", () => {
    expect(findings({})).toEqual([]);
    expect(kinds({ nodes: 3 })).toEqual(["note no-spare"]);
    expect(isHealthy(findings({ nodes: 3 }))).toBe(true);
  });

  test("two DataNodes get the same advice on copies from both notes", () => {
    const world = { nodes: 2, n: 2, w: 2, r: 1 };
    expect(found(world, "no-spare").fix).toEqual([expect.stringContaining("add 2 DataNodes"), found(world, "exposed").fix[1]]);
  });

  test("a single DataNode is told to grow, because a larger quorum would be refused", () => {
    const world = { nodes: 1, n: 1, w: 1, r: 1 };
    expect(found(world, "exposed").fix).toEqual([
      expect.stringMatching(/^qdfs datanode .* add 2 DataNodes in this way$/),
      "qdfs quorum set majority,n=3",
    ]);
    const seen = observationsOf(world);
    const map = { ...seen.map, launch: { listed: false, unit: "", supervisedNodes: 1, storeCommand: "server" } };
    const commands = diagnose({ ...seen, map }).flatMap(({ fix }) => fix.map((line) => line.split("   #")[0]));
    expect(commands).toEqual(["qdfs server DIR NEW_DIR1 NEW_DIR2", "qdfs server DIR NEW_DIR1 NEW_DIR2 NEW_DIR3"]);
  });

  test("a dead node: files with fewer than N copies, the cost of the next death, and how to restart or replace the node", () => {
    const world = { dead: [2] };
    expect(kinds(world)).toEqual(["warning below-n", "warning exposed", "warning node-down"]);
    expect(isHealthy(findings(world))).toBe(false);
    expect(found(world, "below-n")).toMatchObject({
      count: 3,
      what: "some copies of 3 partitions (30 files) are unavailable: dn-2 does not answer",
    });
    const { fix, what } = found(world, "node-down");
    expect(what).toContain("down, no heartbeat for 9 s");
    expect(fix).toEqual([
      "qdfs datanode --host h2 --port 72 --data DIR --existing --supernode s:7000",
      "qdfs remove --dead dn-2   # only if it never comes back",
    ]);
    expect(found(world, "exposed").examples[0]).toMatch(/^dn-1: .*2 partitions \(20 files\) could not be read/);
  });

  test("a node is started again on its disk and at its place, so that no data moves", () => {
    const observations = observationsOf({ dead: [2] });
    const nodes = observations.map.nodes.map((node) => (node.number === 2 ? { ...node, zone: "rack 1", weight: 2 } : node));
    const fix = diagnose({ ...observations, map: { ...observations.map, nodes } }).find(({ kind }) => kind === "node-down")?.fix;
    expect(fix?.[0]).toBe(
      "qdfs datanode --host h2 --port 72 --data DIR --existing --zone 'rack 1' --weight 2 --supernode s:7000",
    );
  });

  test("the worst comes first: files that cannot be read or written, and last copies in danger", () => {
    const world = { nodes: 3, dead: [1, 3] };
    expect(kinds(world).slice(0, 3)).toEqual(["critical unwritable", "critical unreadable", "critical exposed"]);
    expect(found(world, "unwritable").examples[0]).toBe("partition 0: 1 of 3 replicas answer (dn-1, dn-2 and dn-3), w=2, r=2");
    expect(found(world, "exposed").examples[0]).toContain("the last copy of 3 partitions (30 files) would be lost");
    expect(found({ nodes: 3, dead: [1, 2, 3] }, "no-copy").severity).toBe("critical");
  });

  test("a full node counts as one that cannot be written: what cannot be written now, and what one more failure would add", () => {
    // Partition p has its replicas on nodes p+1, p+2 and p+3 of 4.
    const exposed = found({ full: [1] }, "exposed");
    expect(exposed.severity).toBe("warning");
    expect(exposed.examples[0]).toBe("dn-2: 2 partitions (20 files) could not be written");
    expect(exposed.fix).toContain("qdfs du --reclaimable");
    const { count, what, fix } = found({ full: [1], dead: [2] }, "unwritable");
    expect(count).toBe(2);
    expect(what).toBe(
      "2 partitions (20 files) cannot be written: fewer replicas answer and have room (dn-1 is full) than a write needs",
    );
    expect(fix).toContain("qdfs du --reclaimable");
    expect(kinds({ full: [1], dead: [2] })).not.toContain("critical unreadable");
  });

  test("a node that waits to be admitted is neither started again nor given up", () => {
    const alarm = { kind: "not-admitted", count: 1, words: ["waits at h9:7 to be admitted"] };
    const world = { dead: [2], status: { raised: [{ node: 2, alarm }] } };
    const { fix, examples } = found(world, "not-admitted");
    expect(fix).toEqual(["qdfs admit dn-2   # if its old process will never run again"]);
    expect(examples).toEqual(alarm.words);
    expect(kinds(world)).not.toContain("warning node-down");
  });

  test("a node whose disk was refused gets the same advice as after a fork, unless the others are known to have everything", () => {
    const alarm = { kind: "refused", count: 1, words: ["dn-2 is refused: …"] };
    const status = { raised: [{ node: 2, alarm }] };
    const { fix, examples } = found({ nodes: 5, n: 5, w: 3, r: 3, dead: [2, 5], status }, "disk-refused");
    const alone = found({ dead: [2], status }, "disk-refused");
    expect(alone.fix.join()).toMatch(/^# if you still have the newer directory .*,qdfs remove --dead dn-2 [^,]*$/);
    expect(fix.join()).toMatch(/^# stop all servers, and copy .*,qdfs supernode .*--restored /);
    expect(examples[0]).toBe("dn-2 is refused: …");
  });

  test("refused disks without which files cannot be read are restored, not emptied", () => {
    const raised = [1, 2].map((node) => ({ node, alarm: { kind: "refused", count: 1, words: ["it is refused"] } }));
    for (const kind of ["disk-refused", "unreadable"])
      expect(found({ dead: [1, 2], status: { raised } }, kind).fix).toEqual([expect.stringContaining("--restored")]);
  });

  test("a node that follows another SuperNode is away for everybody else", () => {
    const alarm = { kind: "elsewhere", count: 1, words: ["it follows generation 2 of another SuperNode"] };
    const world = { dead: [1], status: { raised: [{ node: 2, alarm }] } };
    expect(kinds(world)).toContain("critical unreadable");
    expect(found(world, "elsewhere").fix[0]).toMatch(/^qdfs supernode .*--recover-from/);
  });

  test("a node that hangs, one that the SuperNode does not hear, and one that flaps", () => {
    const observations = observationsOf({ dead: [2] });
    const status = observations.status;
    if (status === undefined) throw new Error("no status");
    const heard = status.nodes.map((one) => ({ ...one, node: { ...one.node, state: NodeState.UP } }));
    expect(diagnose({ ...observations, status: { ...status, nodes: heard, raised: [] } }).map(({ kind }) => kind)).toContain(
      "node-unreachable",
    );
    const unheard = status.nodes.map((one) => ({ ...one, node: { ...one.node, state: NodeState.SUSPECT } }));
    expect(diagnose({ ...observationsOf(), status: { ...status, nodes: unheard } }).map(({ kind }) => kind)).toContain(
      "node-unheard",
    );
    const flapping = found({ statuses: { 3: { flaps: 5, heldForMs: 20_000 } } }, "node-flapping");
    expect(flapping).toMatchObject({ severity: "warning", fix: ["qdfs drain dn-3   # if it does not stop"] });
  });

  test("without a SuperNode the reports of the nodes are still judged", () => {
    const world = { headless: true, dead: [4] };
    expect(kinds(world)).toEqual(["warning below-n", "warning exposed", "warning supernode-down", "warning node-down"]);
    expect(found(world, "below-n").what).toBe("some copies of 3 partitions are unavailable: dn-4 does not answer");
    const { fix } = found(world, "supernode-down");
    expect(fix[0]).toBe("qdfs supernode --host s --port 7000 --data DIR");
    expect(fix[1]).toStartWith("qdfs supernode --host HOST --recover-from ");
    const needsOne = /^qdfs (ls|remove) /;
    expect(findings(world).flatMap((one) => one.fix.filter((command) => needsOne.test(command)))).toEqual([]);
  });

  test("a new SuperNode only asks DataNodes that have an address", () => {
    const observations = observationsOf({ headless: true });
    const nodes = observations.map.nodes.map((node) => (node.number === 1 ? { ...node, grpc: NO_ADDRESS } : node));
    const fix = diagnose({ ...observations, map: { ...observations.map, nodes } }).find(
      ({ kind }) => kind === "supernode-down",
    )?.fix;
    const others = nodes.slice(1).map(({ grpc }) => grpc);
    expect(fix?.[1]).toContain(` --recover-from ${others.join(",")} `);
  });

  test("a new SuperNode of a secure cluster needs the recovery key", () => {
    const observations = observationsOf({ headless: true });
    const map = {
      ...observations.map,
      supernodes: ["127.0.0.1:7000"],
      security: { recovery: new Uint8Array(0), mode: SecurityMode.SECURE },
    };
    const fix = diagnose({ ...observations, map }).find(({ kind }) => kind === "supernode-down")?.fix;
    expect(fix?.[0]).toBe("qdfs supernode --port 7000 --data DIR");
    expect(fix?.[1]).toMatch(/^qdfs supernode --port 7000 --recover-from \S+ --data EMPTY_DIR --recovery-key-file KEY_FILE /);
  });

  test("files with missing data on replicas that answer are named, up to a limit, with the command that repairs them", () => {
    const thin = Array.from({ length: 25 }, (_, index) => ({
      path: `/f${index}`,
      copies: 2,
      n: 3,
      lacking: [{ node: 1, what: "version 3 (it holds 2)" }],
    }));
    const { count, examples, fix, what } = found({ files: { checked: 1_000, isAll: false, thin, sameNames: [] } }, "thin-files");
    expect(count).toBe(25);
    expect(examples).toHaveLength(DOCTOR_EXAMPLES_MAX);
    expect(examples[0]).toBe("/f0: 2 of 3 copies; dn-1 lacks version 3 (it holds 2)");
    expect(what).toBe("copies of 25 files are missing or out of date, although their DataNodes answer (1,000 files checked)");
    expect(fix[0]).toBe("qdfs repair /f0");
  });

  test("a file with a chunk that nobody has is critical, and no repair is offered for it", () => {
    const thin = [{ path: "/big", copies: 0, n: 3, lostVersion: 7, lacking: [] }];
    const world = { files: { checked: 1, isAll: true, thin, sameNames: [] } };
    expect(found(world, "lost-chunks")).toMatchObject({ severity: "critical", examples: ["/big@7"] });
    expect(found(world, "lost-chunks").fix[1]).toStartWith("qdfs rm --discard 7 /big ");
    const backups = [{ target: "/mnt/b", successAtMs: 1, ageMs: 1 }];
    const { fix } = copyFindings({ ...observationsOf(world), backups }).find(({ kind }) => kind === "lost-chunks");
    expect(fix[1]).toStartWith("qdfs restore-backup --from /mnt/b --backup-key FILE /big ");
    expect(fix[2]).toStartWith("qdfs rm --discard 7 /big ");
    expect(kinds(world)).not.toContain("thin-files");
  });

  test("a file whose last copy may be on a silent DataNode is critical, but not given up", () => {
    const world = { files: { checked: 1, isAll: true, thin: [{ path: "/big", copies: 0, n: 3, lacking: [] }], sameNames: [] } };
    expect(found(world, "thin-files").severity).toBe("critical");
    expect(kinds(world)).not.toContain("lost-chunks");
  });

  test("names in commands are quoted, because anybody may have chosen them", () => {
    const thin = [{ path: "/it's; reboot", copies: 2, n: 3, lacking: [] }];
    const world = { files: { checked: 1, isAll: true, thin, sameNames: ["/my photos"] } };
    expect(found(world, "thin-files").fix).toEqual(["qdfs repair '/it'\\''s; reboot'"]);
    expect(found(world, "same-name").fix).toEqual(["qdfs mv -T '/my photos' '/my photos.file'"]);
  });

  test("clocks that differ by more than the measuring error", () => {
    expect(kinds({ answers: { 1: { clockAheadMs: 900 }, 2: { clockAheadMs: 5_000, clockErrorMs: 4_500 } } })).toEqual([]);
    const skew = found({ answers: { 1: { clockAheadMs: -3_600_000 } } }, "clock-skew");
    expect(skew.what).toMatch(/^the clock of .* is 1 h ahead of that of dn-1$/);
    expect(skew.examples[0]).toBe("dn-1: -1 h");
  });

  test("disks that are filling up, by free space and by the configured limit, and full disks", () => {
    expect(found({ statuses: { 1: { freeBytes: LOW_SPACE_BYTES - 1 } } }, "disk-filling").severity).toBe("warning");
    expect(found({ statuses: { 1: { usedBytes: 95, capacityBytes: 100 } } }, "disk-filling").what).toBe("dn-1 has 5 B left");
    const full = found({ statuses: { 1: { freeBytes: FREE_BYTES_MIN - 1 } } }, "disk-full");
    expect(full.severity).toBe("critical");
    expect(full.examples[0]).toEndWith("64.0 MiB free on the disk; the last 64.0 MiB are reserved for deletes and repairs");
    const raised = [{ node: 2, alarm: { kind: "disk-full", count: 1, words: ["disk full"] } }];
    expect(kinds({ status: { raised } })).toEqual(["critical disk-full"]);
    // Nothing is known about the node yet, so its empty report does not mean a full disk.
    expect(kinds({ statuses: { 1: { freeBytes: 0, capacityBytes: 0, usedBytes: 0, version: "" } } })).toEqual([]);
  });

  test("alarms of any kind, including those of newer versions", () => {
    const raised = [
      { node: 1, alarm: { kind: "divergent", count: 30, words: ["/a is older here"] } },
      { node: 2, alarm: { kind: "of-the-future", count: 1, words: ["who knows"] } },
    ];
    const world = { status: { raised } };
    expect(kinds(world)).toEqual(["warning divergent", "warning of-the-future"]);
    expect(found(world, "divergent")).toMatchObject({ count: 30, fix: ["qdfs repair --node dn-1", "qdfs scrub --node dn-1"] });
  });

  test("alarms of the SuperNode about itself", () => {
    const about = {
      totals: new Map(),
      liveness: () => undefined,
      logAlarm: () => "",
      elsewhere: () => "",
      formatWaiting: () => "",
      formatRefusal: () => "",
      unreached: () => undefined,
      nowMs: 0,
      incomplete: "",
      joint: [],
    };
    const none = { rebalance: null, adaptive: null, insecure: null, isExposed: false, standstillMs: 0, backedUpAtMs: 0 };
    const { alarms } = statusReply({ map: observationsOf().map, ...about, ...none, own: ["the audit log cannot be written"] });
    const { severity, what } = found({ status: { alarms } }, "supernode-alarm");
    expect([severity, what]).toEqual(["warning", "alarm for the SuperNode: the audit log cannot be written"]);
  });

  test("a change without progress is stuck, one with progress is not, and one that cannot begin says why", () => {
    const rebalance = {
      moving: 2,
      waiting: 1,
      moved: 0,
      files: 3,
      chunks: 0,
      sizeBytes: 0,
      waitsFor: ["partition 1: dn-4 has no room"],
    };
    const joint = [{ partition: 1, number: 2, forMs: 400_000 }];
    expect(kinds({ status: { rebalance, joint, standstillMs: 1_000 } })).toEqual(["note moving"]);
    const stuck = found({ status: { rebalance, joint, standstillMs: STANDSTILL_MS } }, "stuck");
    expect(stuck.examples).toEqual(["partition 1: dn-4 has no room", "partition 1: changing for 6 min 40 s"]);
    expect(kinds({ status: { rebalance: { ...rebalance, moving: 0 } } })).toEqual(["warning not-movable"]);
  });

  test("different versions are reported", () => {
    expect(kinds({ answers: { 2: { version: "1.1.0" } } })).toEqual(["note versions-differ"]);
  });

  test("tokens that expire soon or have expired, and those that nobody uses", () => {
    const DAY_MS = 24 * 3_600_000;
    const token = (
      name: string,
      made: { days?: number; left?: number; unused?: number; role?: AccessRole } = {},
    ): KnownAccount => {
      const { days = 0, left = days, unused = 0, role = "writer" } = made;
      const times = { madeAtMs: DAY_MS, untilMs: days && (days + 1) * DAY_MS, leftMs: days ? left * DAY_MS : undefined };
      return { name, role, prefixes: ["/a"], key: NO_BYTES, seenAtMs: 0, unusedMs: unused * DAY_MS, ...times };
    };
    const accounts = [
      token("new", { days: 1 }),
      token("year", { days: 365, left: 13 }),
      token("month", { days: 30, left: 4 }),
      token("month-ends", { days: 30, left: 2 }),
      token("over", { days: 30, left: -1, unused: 100 }),
      token("lost", { unused: 90 }),
      token("lost-too", { days: 365, left: 1, unused: 91 }),
      token("rare", { unused: 89 }),
      token("first-datanodes", { days: 1, left: -9, unused: 100, role: "newcomer" }),
      token("dn-1", { unused: 100, role: "datanode" }),
    ];
    const s3 = { accessKey: "AK", secret: NO_BYTES };
    const [ofS3] = diagnose({ ...observationsOf(), accounts: [{ ...token("camera", { days: 30, left: 2 }), s3 }] });
    expect(ofS3?.fix[0]).toStartWith("qdfs key create --role writer --prefix /a ");
    const found = diagnose({ ...observationsOf(), accounts });
    expect(found.map(({ severity, kind, what, examples }) => [severity, kind, examples.join() || what])).toEqual([
      ["warning", "token-ends", "the token year expires in 13 d"],
      ["warning", "token-ends", "the token month-ends expires in 2 d"],
      ["note", "token-expired", "over"],
      ["note", "token-unused", "lost,lost-too"],
    ]);
    expect(found.flatMap(({ fix }) => fix).slice(1)).toEqual([
      "qdfs token create --role writer --prefix /a   # then replace the old one where it is used",
      "qdfs token revoke over",
      expect.stringMatching(/^qdfs token revoke NAME +# .*locked out$/),
    ]);
  });

  test("a cluster that still waits for its first nodes", () => {
    const world = { nodes: 1, partitions: [], status: { waitingFor: "waiting for 2 more DataNodes: 1 of 3 have joined" } };
    expect(found(world, "waiting").what).toContain("waiting for 2 more DataNodes");
  });

  test("each server has a row with the cost of its death", () => {
    const rows = healthRows(observationsOf({ dead: [2] }));
    expect(rows.map(({ id, state }) => `${id} ${state}`)).toEqual([
      "SuperNode s:7000 up",
      "dn-1 up",
      "dn-2 down",
      "dn-3 up",
      "dn-4 up",
    ]);
    expect(rows[1]?.ifItDied).toMatchObject({
      unreadable: 2,
      lost: 0,
      words: "2 unreadable, 2 unwritable, 2 may lose writes; any S3 request may fail",
    });
    expect(rows[2]).toMatchObject({ version: null, clockAheadMs: null });
  });
});

test("a brief report counts files instead of partitions", () => {
  for (const world of [{ dead: [2] }, { dead: [1, 2, 3] }, { dead: [2], headless: true }]) {
    const brief = { ...observationsOf(world), isBrief: true };
    expect(diagnose(brief).map(({ kind }) => kind)).toEqual(diagnose(observationsOf(world)).map(({ kind }) => kind));
    expect(
      diagnose(brief)
        .flatMap(({ what, examples }) => [what, ...examples])
        .join(),
    ).not.toContain("partition");
  }
  expect(healthRows({ ...observationsOf({ dead: [2] }), isBrief: true })[1].ifItDied.words).toBe(
    "about 50% of the files unreadable; any S3 request may fail",
  );
});

test("a webhook is reported once its notifications have waited for an hour", () => {
  const after = (minutes) => {
    const webhookDelays = [{ webhook: "index", bucket: "photos", delayMs: minutes * 60_000, isServed: true }];
    return diagnose({ ...observationsOf({}), webhookDelays }).filter(({ what }) => what.includes("webhook index"));
  };
  expect([after(59), after(60)]).toMatchObject([[], [{ kind: "webhook-overdue", severity: "warning" }]]);
});
