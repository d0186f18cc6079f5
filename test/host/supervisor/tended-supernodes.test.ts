/** How a machine carries out its plan for the further SuperNodes (further-supernodes.test.ts). */
import { expect, mock, test } from "bun:test";
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { FurtherSuperNodes } from "../../../src/host/supervisor/machines/further-supernodes.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const FIRST = { number: 1, diskId: "s1", address: "h:7000" };
const SECOND = { number: 2, diskId: "s2", address: "h:7001" };
const JOINED = { diskId: "s2", clusterId: "c" };
const OWN = { name: "h", directories: ["/1", "/2"] };

/** A machine that wants a second SuperNode, and has one disk for it. */
function createMachine({ identity = undefined, takenPorts = [] }) {
  const directory = { path: join(newDir(), "super.2"), portOffset: 1, identity };
  mkdirSync(directory.path);
  const disk = { path: "/2", superNode: {}, dataNodes: [{ identity: { diskId: "d2", clusterId: "c" } }], further: [directory] };
  const joined = Promise.withResolvers();
  const start = mock(() => joined.promise);
  const further = new FurtherSuperNodes({
    options: { list: [OWN], own: OWN, port: 7000, superNodes: { takenPorts }, secret() {}, say() {} },
    state: { directories: [disk], record: { superNodes: 2, superNodeIn: "/1" }, update() {}, refresh() {} },
    log: { note() {} },
    serverOf: () => ({ serving: true, isDue: true, end() {}, seeDisk() {} }),
    start,
  });
  const tend = (...members) =>
    further.tend({}, { policy: {}, nodes: [], members, supernodes: members.map(({ address }) => address) });
  return { directory, joined, start, tend };
}

test("the directory of a SuperNode is set aside only once the map lacks it", async () => {
  const { directory, tend } = createMachine({ identity: JOINED });
  await tend(FIRST, SECOND);
  expect(existsSync(directory.path)).toBe(true);
  await tend(FIRST);
  expect(existsSync(directory.path)).toBe(false);
});

test("a map that was read during a join does not show that the newcomer was removed", async () => {
  const { directory, joined, start, tend } = createMachine({});
  await tend(FIRST);
  expect(start).toHaveBeenCalledTimes(1);
  directory.identity = JOINED;
  await tend(FIRST);
  joined.resolve();
  await new Promise((resolve) => setImmediate(resolve));
  await tend(FIRST);
  expect(existsSync(directory.path)).toBe(true);
  await tend(FIRST);
  expect(existsSync(directory.path)).toBe(false);
});

test("no SuperNode takes a port of S3", async () => {
  const { start, tend } = createMachine({ takenPorts: [7001] });
  await tend(FIRST);
  expect(start).not.toHaveBeenCalled();
});
