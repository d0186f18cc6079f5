import { expect, test } from "bun:test";
import { planSuperNodes } from "../../../src/host/supervisor/up-supernodes.ts";
import { mapOf } from "../../core/doctor/fakes.ts";

const WANTED = { dataDir: "/data", port: 7000, keyFiles: undefined, restored: false };
const NAMES = ["super", "super2", "super3"];

function mapWith(version: number, ...numbers: number[]) {
  const members = numbers.map((number) => ({ number, diskId: `disk${number}`, address: `127.0.0.1:4000${number}` }));
  return { ...mapOf({}), version, members };
}

const stored = (...maps) => maps.map((map, index) => ({ directory: NAMES[index], diskId: `disk${index + 1}`, map }));
const THREE = stored(...Array(3).fill(mapWith(5, 1, 2, 3)));

function plan(wanted: object, directories) {
  const { members, newcomers, removed } = planSuperNodes({ ...WANTED, ...wanted }, directories);
  return [
    ...[members, newcomers].map((some) => some.map(({ directory, port }) => `${directory}:${port}`).join()),
    removed.join(),
  ];
}

test("a new cluster and a cluster with one SuperNode grow to the wanted number", () => {
  for (const directories of [[], stored(mapWith(5))])
    expect(plan({ supernodes: 3 }, directories)).toEqual(["super:7000", "super2:7001,super3:7002", ""]);
});

test("all members start again without the flag, and with --port 0 on the ports that they had", () => {
  expect(plan({}, THREE)).toEqual(["super:7000,super2:7001,super3:7002", "", ""]);
  expect(plan({ port: 0 }, THREE)).toEqual(["super:40001,super2:40002,super3:40003", "", ""]);
});

test("a SuperNode that was removed does not start, even if it has not heard of that", () => {
  const directories = stored(mapWith(5, 1, 2, 3), mapWith(8, 2, 3), mapWith(8, 2, 3));
  expect(plan({}, directories)).toEqual(["super2:7001,super3:7002", "", "super"]);
  expect(plan({ supernodes: 3 }, directories)).toEqual(["super2:7001,super3:7002", "super4:7003", "super"]);
});

test("a lost directory is replaced at its address", () => {
  expect(plan({ supernodes: 3 }, [THREE[0], THREE[2]])).toEqual(["super:7000,super3:7002", "super2:7001", ""]);
});

test("of a snapshot, the SuperNode with the newest map starts, and new ones join it", () => {
  const directories = stored(mapWith(5, 1, 2, 3), mapWith(6, 1, 2, 3), mapWith(5, 1, 2, 3));
  expect(plan({ restored: true }, directories)).toEqual(["super2:7001", "super4:7003,super5:7004", "super,super3"]);
});

test("what would strike off members, or fail half-way, is refused", () => {
  expect(() => plan({ supernodes: 1 }, THREE)).toThrow("has 3 SuperNodes");
  expect(() => plan({ secure: true }, THREE)).toThrow("only while it has one SuperNode");
  expect(() => plan({ secure: true, supernodes: 3 }, stored(mapWith(5)))).toThrow("only while it has one SuperNode");
});
