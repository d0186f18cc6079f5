/** Moves of directories (P48). No old versions are kept, so whatever is replaced is lost. */
import { expect, test } from "bun:test";
import { CLAIM_WATCHED_MS } from "../../src/client/files/rename-steps.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { PATH_BYTES_MAX } from "../../src/core/limits.ts";
import { fileIdOf, isMoving } from "../../src/core/register/file-id.ts";
import { LONG } from "../support/long.ts";
import { ending, failAt, movingCluster, restoreStepsAfterEach, slowDown, stopAfter, WATCHED } from "./rename-faults.ts";

restoreStepsAfterEach();

const shared = await movingCluster();
const { cluster, client, other, until, put, tree } = shared;
const FILES = { ".": "", a: "a", "sub/": "", "sub/b": "b" };
/** The plan, the marker, three copies, three removals, the marker, and the claim at the target. */
const STEPS = 10;
const COPIED = 5;

async function fill(directory: string, { client, until, put } = shared): Promise<void> {
  await until(client.makeDirectory(directory, { mode: 0o750 }));
  await until(client.makeDirectory(`${directory}/sub`));
  await put(`${directory}/a`, "a");
  await put(`${directory}/sub/b`, "b");
}

/** Fills `${at}/d`, and begins to move it to `${at}/e`. */
async function stoppedMove(at: string, steps: number, where = shared) {
  await fill(`${at}/d`, where);
  const { stopped, resume } = stopAfter(steps);
  const moved = ending(where.client.moveDirectory(`${at}/d`, `${at}/e`, WATCHED));
  await where.until(stopped);
  return () => {
    resume();
    return where.until(moved);
  };
}

async function isAtRest(directory: string): Promise<boolean> {
  const marker = await until(client.head(`${directory}/`));
  return marker === undefined || !isMoving(marker);
}

test("a directory is moved with its marker and all below it, and everything keeps its id", async () => {
  await fill("/plain/d");
  await put("/plain/d.txt", "beside");
  await until(client.makeDirectory("/plain/e", { mode: 0o700 }));
  const ids = (at: string) =>
    until(
      Promise.all(["", "a", "sub/", "sub/b"].map((name) => client.head(`${at}/${name}`).then((one) => one && fileIdOf(one)))),
    );
  const before = await ids("/plain/d");
  await until(client.moveDirectory("/plain/d", "/plain/e"));
  expect([await tree("/plain/d"), await tree("/plain/e"), await ids("/plain/e")]).toEqual([{}, FILES, before]);
  expect(await until(client.head("/plain/e/"))).toMatchObject({ mode: 0o750, claim: null });
  expect(await until(client.head("/plain/d.txt"))).toBeDefined();
});

test("a move that is refused changes nothing", async () => {
  await put("/refused/d/a", "a");
  await put(`/refused/d/${"n".repeat(200)}`, "long");
  await put("/refused/full/x", "x");
  await put("/refused/file", "file");
  const before = await tree("/refused");
  const refusal = (to: string, options = {}, from = "/refused/d") =>
    until(client.moveDirectory(from, to, options).catch((error) => error));
  for (const to of ["/refused/full", "/refused/file", "/refused", "/"]) expect((await refusal(to)).code).toBe("ALREADY_EXISTS");
  for (const to of ["/refused/d", "/refused/d/in"]) expect((await refusal(to)).code).toBe("BAD_USAGE");
  for (const from of ["/refused/none", "/refused/file"]) expect((await refusal("/refused/e", {}, from)).code).toBe("NOT_FOUND");
  expect(await refusal("/refused/e", { entriesMax: 1 })).toMatchObject({ code: "BAD_USAGE", details: { entries: 2 } });
  expect((await refusal(`/refused/${"e".repeat(PATH_BYTES_MAX - 100)}`)).code).toBe("BAD_PATH");
  const { names } = cluster.superNode;
  cluster.superNode.names = async () => ({ entries: [], more: false, incomplete: "dn-1 and dn-2 are silent" });
  expect((await refusal("/refused/e")).code).toBe("QUORUM_UNAVAILABLE");
  cluster.superNode.names = names;
  expect(await tree("/refused")).toEqual(before);
  await until(client.moveDirectory("/refused/d", "/refused/e", { entriesMax: 2 }));
});

test("of two moves of one directory, one wins, with or without a marker", async () => {
  for (let race = 0; race < (LONG ? 20 : 6); race += 1) {
    const at = `/race${race}`;
    if (race % 2 === 0) await until(client.makeDirectory(`${at}/d`));
    await put(`${at}/d/a`, "a");
    const first = ending(client.moveDirectory(`${at}/d`, `${at}/x`));
    cluster.runtime.advance(race >> 1);
    const endings = await until(Promise.all([first, ending(other.moveDirectory(`${at}/d`, `${at}/y`))]));
    expect(endings.toSorted()).toEqual(["NOT_FOUND", "done"]);
    expect(await tree(at)).toEqual(endings[0] === "done" ? { "x/": "", "x/a": "a" } : { "y/": "", "y/a": "a" });
  }
});

test("a mover that has listed a directory without a marker loses to one that has come and gone since", async () => {
  await put("/late/d/a", "a");
  const { stopped, resume } = stopAfter(0);
  const late = ending(client.moveDirectory("/late/d", "/late/x", WATCHED));
  await until(stopped);
  await until(other.moveDirectory("/late/d", "/late/y"));
  resume();
  expect([await until(late), await tree("/late")]).toEqual(["NOT_FOUND", { "y/": "", "y/a": "a" }]);
});

test("of two directories that go to one target, one stays where it is", async () => {
  for (let race = 0; race < 6; race += 1) {
    const at = `/target${race}`;
    if (race % 2 === 0) await until(client.makeDirectory(`${at}/x`));
    for (const name of ["a", "b"]) await put(`${at}/${name}/${name}`, name);
    const first = ending(client.moveDirectory(`${at}/a`, `${at}/x`));
    cluster.runtime.advance(race);
    const endings = await until(Promise.all([first, ending(other.moveDirectory(`${at}/b`, `${at}/x`))]));
    expect(endings.toSorted()).toEqual(["ALREADY_EXISTS", "done"]);
    const [winner, loser] = endings[0] === "done" ? ["a", "b"] : ["b", "a"];
    expect(await tree(at)).toEqual({ "x/": "", [`x/${winner}`]: winner, [`${loser}/${loser}`]: loser });
  }
});

const STOPS = Array.from({ length: STEPS - 1 }, (_, index) => index + 1);

test.each(STOPS)(
  "a move whose mover stops after step %d is finished by another, and the mover does no harm later",
  async (steps) => {
    const at = `/stops${steps}`;
    const resume = await stoppedMove(at, steps);
    expect(await tree(`${at}/${steps <= COPIED ? "d" : "e"}`)).toEqual(FILES);
    await until(other.finishMove(`${at}/${steps % 2 === 0 || steps === STEPS - 1 ? "e" : "d"}`));
    expect([await tree(`${at}/d`), await tree(`${at}/e`), await isAtRest(`${at}/e`)]).toEqual([{}, FILES, true]);
    expect(await resume()).toBe("done");
    expect([await tree(`${at}/d`), await tree(`${at}/e`)]).toEqual([{}, FILES]);
  },
);

test.each(LONG ? STOPS : [1, 2, COPIED + 1])("a move whose step %d gets no answer can be finished", async (step) => {
  const at = `/unknown${step}`;
  await fill(`${at}/d`);
  failAt(step, step % 2 === 1);
  expect(await until(ending(client.moveDirectory(`${at}/d`, `${at}/e`, WATCHED)))).toBe("OUTCOME_UNKNOWN");
  for (const name of ["d", "e"]) await until(other.finishMove(`${at}/${name}`));
  expect([await tree(`${at}/d`), await tree(`${at}/e`), await isAtRest(`${at}/e`)]).toEqual([{}, FILES, true]);
});

test("finishing replaces and removes nothing that was put at either place since", async () => {
  await stoppedMove("/since", COPIED);
  await put("/since/d/a", "new at the source");
  await put("/since/e/sub/b", "new at the target");
  await put("/since/d/c", "c");
  await until(other.finishMove("/since/d"));
  expect(await tree("/since/d")).toEqual({ ".": "", a: "new at the source", "sub/b": "b" });
  expect(await tree("/since/e")).toEqual({ ...FILES, "sub/b": "new at the target", c: "c" });
  expect([await isAtRest("/since/d"), await isAtRest("/since/e")]).toEqual([true, true]);
});

test("finishing replaces a copy of a version that the source has replaced itself", async () => {
  const kept = await movingCluster(3);
  await stoppedMove("/stale", COPIED, kept);
  await kept.put("/stale/d/a", "new");
  await kept.until(kept.other.finishMove("/stale/d"));
  expect([await kept.tree("/stale/d"), await kept.tree("/stale/e")]).toEqual([{}, { ...FILES, a: "new" }]);
});

test("a plan is dropped if nothing was copied yet, and the target is in use by now", async () => {
  await stoppedMove("/dropped", 1);
  await put("/dropped/e/x", "x");
  await until(other.finishMove("/dropped/d"));
  expect([await tree("/dropped/d"), await tree("/dropped/e"), await isAtRest("/dropped/d")]).toEqual([FILES, { x: "x" }, true]);
});

test("what is written, added, moved away or given a mode between copy and removal ends up as if that had come first", async () => {
  const resume = await stoppedMove("/busy", COPIED);
  await put("/busy/d/a", "new");
  await put("/busy/d/c", "c");
  await until(other.move("/busy/d/sub/b", "/busy/b"));
  for (const marker of ["/busy/d/", "/busy/d/sub/"]) await until(other.setAttributes(marker, { version: 1 }, { mode: 0o711 }));
  expect(await resume()).toBe("done");
  expect(await tree("/busy")).toEqual({ b: "b", "e/": "", "e/a": "new", "e/c": "c", "e/sub/": "" });
  for (const marker of ["/busy/e/", "/busy/e/sub/"])
    expect(await until(client.head(marker))).toMatchObject({ mode: 0o711, claim: null });
});

test("a mover whose source was deleted does not take back a copy that somebody has replaced", async () => {
  const resume = await stoppedMove("/replaced", COPIED);
  await until(other.remove("/replaced/d/a"));
  await put("/replaced/e/a", "theirs");
  expect(await resume()).toBe("done");
  expect(await tree("/replaced/e")).toStrictEqual({ ...FILES, a: "theirs" });
});

test("a file that somebody puts at the target first stays, and so does its namesake", async () => {
  const resume = await stoppedMove("/taken", 2);
  await put("/taken/e/a", "theirs");
  await until(client.makeDirectory("/taken/e/sub"));
  expect(await resume()).toBe("VERSION_DIFFERS");
  expect([await tree("/taken/d"), await tree("/taken/e")]).toEqual([
    { ".": "", a: "a" },
    { ...FILES, a: "theirs" },
  ]);
  expect([await isAtRest("/taken/d"), await isAtRest("/taken/e")]).toEqual([true, true]);
  const [left, moved] = await until(Promise.all(["/taken/d/", "/taken/e/"].map((marker) => client.head(marker))));
  expect(fileIdOf(left)).not.toBe(fileIdOf(moved));
  expect(left.mode).toBe(0o750);
});

test("a slow mover keeps its plan, and whoever would finish the move waits", async () => {
  await fill("/slow/d");
  slowDown(() => sleep(cluster.runtime.timers, CLAIM_WATCHED_MS / 4));
  const moved = client.moveDirectory("/slow/d", "/slow/e", WATCHED);
  await until(sleep(cluster.runtime.timers, CLAIM_WATCHED_MS / 3));
  const startedMs = cluster.runtime.clock.monotonicMs();
  await until(other.finishMove("/slow/d"));
  expect(cluster.runtime.clock.monotonicMs() - startedMs).toBeGreaterThan(CLAIM_WATCHED_MS);
  expect(await tree("/slow/d")).toEqual({});
  expect((await until(client.versions("/slow/d/")))[0]).toMatchObject({ tombstone: true, by: "one" });
  await until(moved);
});
