/** Which store a command means if it names none. The ports are imitated, and the directories and the record are real. */
import { afterEach, beforeEach, expect, mock, spyOn, test } from "bun:test";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import * as formerPort from "../../../src/host/supervisor/former-port.ts";
import * as portRanges from "../../../src/host/supervisor/port-ranges.ts";
import * as probe from "../../../src/host/supervisor/store-probe.ts";
import { acceptAsUsual, findUsualPort, noteStart } from "../../../src/host/supervisor/usual-store.ts";
import { readKnownStores, usualStoreFile, writeKnownStores } from "../../../src/host/supervisor/usual-store-file.ts";
import { scratch } from "../../support/harness.ts";

const ME = process.geteuid();
const STRANGER = ME + 1;
const DOWN = "your usual store";
const running = new Map<number, { clusterId: string; user: number; isTemporary: boolean }>();
const stateHome = process.env.XDG_STATE_HOME;
let top: ReturnType<typeof scratch>;

beforeEach(() => {
  top = scratch();
  process.env.XDG_STATE_HOME = join(top.path, "state");
  running.clear();
  spyOn(probe, "askPort").mockImplementation(async (port) => ({ clusterId: running.get(port)?.clusterId }));
  spyOn(probe, "userAt").mockImplementation(async (port) => running.get(port)?.user);
  spyOn(formerPort, "isPortFree").mockImplementation(async (port) => !running.has(port));
  spyOn(portRanges, "listReservedPorts").mockImplementation(() => [...running.keys()]);
  spyOn(portRanges, "listTemporaryPorts").mockImplementation(() =>
    [...running.keys()].filter((port) => running.get(port).isTemporary),
  );
});

afterEach(() => {
  mock.restore();
  if (stateHome === undefined) delete process.env.XDG_STATE_HOME;
  else process.env.XDG_STATE_HOME = stateHome;
  top[Symbol.dispose]();
});

const directoryOf = (name: string) => join(top.path, name);

/** A store's name is also its cluster ID. Only the caller's own starts are noted in the caller's home. */
async function start(name: string, port: number, { user = ME, isTemporary = false } = {}): Promise<void> {
  mkdirSync(join(directoryOf(name), "super"), { recursive: true });
  const noteCluster = user === ME ? await noteStart({ port, directories: [directoryOf(name)], isTemporary }) : undefined;
  writeFileSync(join(directoryOf(name), "super/identity.json"), JSON.stringify({ clusterId: name }));
  running.set(port, { clusterId: name, user, isTemporary });
  await noteCluster?.(name);
}

/** Returns the store that a command uses, or undefined if nothing answers. */
async function command(): Promise<string | undefined> {
  const port = await findUsualPort();
  const name = running.get(port)?.clusterId;
  if (name !== undefined) await acceptAsUsual(port, name, async () => directoryOf(name));
  return name;
}

test.each([true, false])(
  "another user's store at the port of the stopped usual one is refused (reached: %p)",
  async (isReached) => {
    await start("own", 7000);
    if (isReached) await command();
    running.clear();
    await start("foreign", 7000, { user: STRANGER });
    await expect(command()).rejects.toThrow(DOWN);
    running.set(7000, { clusterId: "own", user: STRANGER, isTemporary: false });
    await expect(command()).rejects.toThrow(DOWN);
    running.clear();
    await start("own", 7000);
    expect(await command()).toBe("own");
  },
);

test("a store that starts beside the usual one does not stand in for it", async () => {
  await start("service", 7000, { user: STRANGER });
  await command();
  await start("drill", 7250);
  expect(await findUsualPort()).toBe(7000);
  running.delete(7000);
  expect(await command()).toBeUndefined();
});

test.each([7000, 7250])(
  "a store that the caller starts at port %d while the usual one is down becomes the usual one",
  async (port) => {
    await start("first", 7000);
    await command();
    running.clear();
    await start("second", port);
    expect(await command()).toBe("second");
    if (port !== 7000) await start("first", 7000);
    expect(await command()).toBe("second");
  },
);

test.each([true, false])("the order in which two stores start does not matter (reached before: %p)", async (isReached) => {
  await start("main", 7000);
  if (isReached) await command();
  running.clear();
  await start("tests", 7250);
  await start("main", 7000);
  expect(await command()).toBe("main");
});

test("a trial is the usual store only while it runs", async () => {
  await start("trial", 7000, { isTemporary: true });
  expect(await command()).toBe("trial");
  await start("real", 7250);
  expect(await command()).toBe("trial");
  running.delete(7000);
  expect(await command()).toBe("real");
});

test("a trial that has ended and a start that has failed leave nothing in a service's way", async () => {
  await start("trial", 7000, { isTemporary: true });
  await command();
  running.clear();
  await noteStart({ port: 7250, directories: [directoryOf("failed")] });
  await start("service", 7000, { user: STRANGER });
  expect(await command()).toBe("service");
});

test.each([7000, 7250])(
  "a service replaces a store at port %d that was deleted, but not one whose disk is unmounted",
  async (port) => {
    await start("old", port);
    await command();
    running.clear();
    rmSync(directoryOf("old"), { recursive: true });
    await start("new", 7000, { user: STRANGER });
    const { reached } = readKnownStores();
    writeKnownStores({ reached: { ...reached, device: reached.device + 1 } });
    expect(await command().catch(() => undefined)).toBeUndefined();
    writeKnownStores({ reached });
    expect(await command()).toBe("new");
  },
);

test("a damaged record is replaced, and a home that cannot be written leaves the default port", async () => {
  mkdirSync(dirname(usualStoreFile()), { recursive: true });
  writeFileSync(usualStoreFile(), '{"reached": {"port": "x"');
  await start("one", 7000, { user: STRANGER });
  expect(await command()).toBe("one");
  expect(readKnownStores().reached.clusterId).toBe("one");
  process.env.XDG_STATE_HOME = usualStoreFile();
  await start("two", 7000, { user: STRANGER });
  expect(await command()).toBe("two");
});

test("a store on any free port leaves no record", async () => {
  await start("test", 0);
  expect(existsSync(usualStoreFile())).toBe(false);
});
