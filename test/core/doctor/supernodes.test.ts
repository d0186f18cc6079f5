import { expect, test } from "bun:test";
import { headline } from "../../../src/core/doctor/headline.ts";
import { healthRows } from "../../../src/core/doctor/health-rows.ts";
import { answering } from "../../../src/core/doctor/observations.ts";
import { superNodeFindings } from "../../../src/core/doctor/supernodes.ts";
import { statusOf } from "../../../src/frontends/console/cluster/status.ts";
import { type Members, observedMembers } from "./fakes.ts";

const MACHINES = ["a", "b", "c", "d"];

const found = (members: Members) => superNodeFindings(observedMembers(members));
const kinds = (members: Members) => found(members).map(({ kind, severity }) => `${kind} ${severity}`);
const commands = (members: Members) => found(members).flatMap(({ fix }) => fix.map((line) => line.split("   #")[0].trim()));

test("three SuperNodes on three machines are no finding", () => {
  expect(kinds({ hosts: MACHINES })).toEqual([]);
  expect(statusOf(observedMembers({ leader: 2 })).superNodes).toEqual({
    severity: "note",
    leader: "sn-2 leads",
    margin: "3 of 3 up, 1 more may fail",
  });
});

test("one or two SuperNodes are worth a note only where there are three machines", () => {
  for (const at of [["h1"], ["h1", "h2"]]) {
    expect(kinds({ at, hosts: MACHINES })).toEqual(["few-supernodes note"]);
    expect(kinds({ at, hosts: ["a", "a", "b", "b"] })).toEqual([]);
  }
  expect(commands({ at: ["h1"], hosts: MACHINES })).toEqual(["qdfs supernode --host HOST --data EMPTY_DIR --join h1:7000"]);
});

test("a majority on one machine is worth a note, also under two of its addresses", () => {
  expect(commands({ at: ["h1", "h2", "h2"], hosts: MACHINES }).at(-1)).toBe("qdfs remove sn-3");
  expect(kinds({ hosts: ["a", "a", "b", "c"] })).toEqual(["supernodes-together note"]);
  expect(kinds({ at: ["h1", "h1", "h2", "h2", "h3"], hosts: MACHINES })).toEqual([]);
  expect(kinds({ at: ["h1", "h1", "h1"], hosts: ["a", "a", "a", "a"] })).toEqual([]);
});

test("a SuperNode that is down can be started, replaced or removed", () => {
  expect(kinds({ away: [3] })).toEqual(["standby-down warning"]);
  expect(commands({ away: [3] })).toEqual([
    "qdfs supernode --host h3 --port 7002 --data DIR",
    "qdfs supernode --host h3 --port 7002 --data EMPTY_DIR --join h1:7000,h2:7001",
    "qdfs remove sn-3",
  ]);
  const observations = observedMembers({ away: [3] });
  expect(headline(observations.map, answering(observations), observations.status).sentence).toEndWith("sn-3 does not answer.");
  const losses = healthRows(observations).map(({ ifItDied }) => ifItDied.words);
  expect(losses.slice(0, 3)).toEqual(["none, but the cluster cannot change", "none, but the cluster cannot change", "-"]);
});

test("nobody is told to remove a SuperNode that the doctor or the leader still hears", () => {
  expect(kinds({ away: [3], unheard: [] })).toEqual(["standby-unreachable warning"]);
  expect(kinds({ unheard: [3] })).toEqual(["standby-unheard warning"]);
});

test("going on alone is advised only if no majority answers", () => {
  expect(kinds({ away: [1, 3], leader: 0 })).toEqual(["no-majority warning"]);
  expect(commands({ away: [1, 3], leader: 0 }).at(-1)).toBe("qdfs supernode --host h2 --port 7001 --data DIR --without-others");
  const takingOver = { away: [1], unheard: [1, 3], leader: 0 };
  expect(kinds(takingOver)).toEqual(["no-leader warning"]);
  expect(commands(takingOver).join()).not.toContain("--without-others");
  expect(statusOf(observedMembers(takingOver)).headline.short).toBe("No leader");
});

test("the alarms of a SuperNode that stands by are findings", () => {
  expect(found({ status: { alarms: ["sn-2: the audit log cannot be written"] } })).toMatchObject([{ kind: "supernode-alarm" }]);
});

test("the command that starts several SuperNodes of one machine is given once", () => {
  const observations = observedMembers({ at: ["h1", "h1", "h1"], away: [1, 3], leader: 0 });
  const [{ fix }] = superNodeFindings({
    ...observations,
    map: { ...observations.map, launch: { listed: true, unit: "qdfs-server" } },
  });
  expect(fix.filter((line) => line.includes("systemctl start"))).toHaveLength(1);
});
