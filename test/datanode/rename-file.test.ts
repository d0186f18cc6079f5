/** Moves of files (P47). Unless a test says otherwise, no old versions are kept, so whatever is replaced is lost. */
import { expect, test } from "bun:test";
import { CLAIM_WATCHED_MS } from "../../src/client/files/rename-steps.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { bucketName } from "../../src/core/base/register-name.ts";
import { LOCK } from "../../src/core/cluster/retention/locks.ts";
import { fileIdOf } from "../../src/core/register/file-id.ts";
import { LONG } from "../support/long.ts";
import { ending, failAt, movingCluster, restoreStepsAfterEach, stopAfter, WATCHED } from "./rename-faults.ts";

restoreStepsAfterEach();

const OWNER = { uid: 0, gid: 7 };
const { cluster, client, other, until, put, tree } = await movingCluster();
const head = async (path: string) => (await until(client.head(path))) ?? Promise.reject(new Error(`no ${path}`));

test("of two moves of one file, one wins, and the target of the other is untouched", async () => {
  for (let race = 0; race < (LONG ? 20 : 4); race += 1) {
    const at = `/race${race}`;
    for (const name of ["a", "x", "y"]) await put(`${at}/${name}`, name);
    const first = ending(client.move(`${at}/a`, `${at}/x`));
    cluster.runtime.advance(race % 4);
    const endings = await until(Promise.all([first, ending(other.move(`${at}/a`, `${at}/y`))]));
    expect(endings.toSorted()).toEqual(["NOT_FOUND", "done"]);
    expect(await tree(at)).toEqual(endings[0] === "done" ? { x: "a", y: "y" } : { x: "x", y: "a" });
  }
});

test("of two files that go to one target, the later one is there; with ifAbsent, the later one stays where it is", async () => {
  for (let race = 0; race < 8; race += 1) {
    const [at, ifAbsent] = [`/target${race}`, race % 2 === 1];
    for (const name of ["a", "b"]) await put(`${at}/${name}`, name);
    const moves = [client.move(`${at}/a`, `${at}/x`, { ifAbsent }), other.move(`${at}/b`, `${at}/x`, { ifAbsent })];
    const endings = await until(Promise.all(moves.map(ending)));
    expect(endings.toSorted()).toEqual([ifAbsent ? "ALREADY_EXISTS" : "done", "done"]);
    if (!ifAbsent) {
      expect(await tree(at)).toEqual({ x: (await moves[0])?.version === 2 ? "a" : "b" });
      continue;
    }
    const [winner, loser] = endings[0] === "done" ? ["a", "b"] : ["b", "a"];
    expect(await tree(at)).toEqual({ x: winner, [loser]: loser });
    expect((await head(`${at}/${loser}`)).claim).toBeNull();
  }
});

test.each([0, 1, 2])("two files that are swapped at once are not both lost, if one mover pauses after step %d", async (steps) => {
  const at = `/swap${steps}`;
  for (const name of ["a", "b"]) await put(`${at}/${name}`, name);
  const { stopped, resume } = stopAfter(steps);
  const first = ending(client.move(`${at}/a`, `${at}/b`, WATCHED));
  await until(stopped);
  expect(await until(ending(other.move(`${at}/b`, `${at}/a`)))).toBe("done");
  resume();
  // Each result is that of the two moves in some order.
  expect([await until(first), await tree(at)]).toEqual(steps < 2 ? ["done", { b: "b" }] : ["VERSION_DIFFERS", { a: "a" }]);
});

test("two files that are swapped at the same moment keep a content for every move that fails", async () => {
  const seen = new Set<string>();
  for (let race = 0; race < 8; race += 1) {
    const at = `/swapped${race}`;
    for (const name of ["a", "b"]) await put(`${at}/${name}`, name);
    const first = ending(client.move(`${at}/a`, `${at}/b`));
    cluster.runtime.advance(race);
    const endings = await until(Promise.all([first, ending(other.move(`${at}/b`, `${at}/a`))]));
    expect(new Set(Object.values(await tree(at))).size).toBe(endings.includes("done") ? 1 : 2);
    for (const one of endings) seen.add(one);
  }
  expect(seen).toContain("done");
});

test.each([1, 2])("a mover that dies after step %d delays the next one, and loses nothing", async (steps) => {
  const at = `/dies${steps}`;
  await put(`${at}/a`, "a");
  const { stopped, resume } = stopAfter(steps);
  const first = ending(client.move(`${at}/a`, `${at}/x`, WATCHED));
  await until(stopped);
  const copied = steps === 2 ? { x: "a" } : {};
  expect(await tree(at)).toEqual({ a: "a", ...copied });
  expect(await until(ending(other.move(`${at}/a`, `${at}/y`, { timeoutMs: 1_000 })))).toBe("CONFLICT");
  expect((await until(other.move(`${at}/a`, `${at}/y`))).elapsedMs).toBeGreaterThanOrEqual(CLAIM_WATCHED_MS);
  resume();
  expect(await until(first)).toBe(steps === 2 ? "VERSION_DIFFERS" : "NOT_FOUND");
  expect(await tree(at)).toEqual({ y: "a", ...copied });
});

test("a mover whose claim was taken over does not copy the file", async () => {
  for (const name of ["a", "x"]) await put(`/fenced/${name}`, name);
  const slow = stopAfter(1);
  const first = ending(client.move("/fenced/a", "/fenced/x", WATCHED));
  await until(slow.stopped);
  const second = stopAfter(2); // its first claim is refused
  const taker = ending(other.move("/fenced/a", "/fenced/y", WATCHED));
  await until(second.stopped);
  slow.resume();
  await until(sleep(cluster.runtime.timers, 1_000));
  second.resume();
  expect(await until(Promise.all([first, taker]))).toEqual(["NOT_FOUND", "done"]);
  expect(await tree("/fenced")).toEqual({ x: "x", y: "a" });
});

test("an old claim is taken over at once", async () => {
  await put("/old/a", "a");
  const { stopped } = stopAfter(1);
  void client.move("/old/a", "/old/x", WATCHED);
  await until(stopped);
  cluster.runtime.advance(60_000);
  await until(other.move("/old/a", "/old/y", { timeoutMs: 1_000 }));
  expect(await tree("/old")).toEqual({ y: "a" });
});

test.each([
  [1, true, "QUORUM_UNAVAILABLE", { a: "a" }],
  [2, false, "OUTCOME_UNKNOWN", { a: "a" }],
  [2, true, "OUTCOME_UNKNOWN", { a: "a", x: "a" }],
  [3, false, "OUTCOME_UNKNOWN", { a: "a", x: "a" }],
  [3, true, "OUTCOME_UNKNOWN", { x: "a" }],
])("if step %d gets no answer (applied: %p), the move ends with %s", async (step, isApplied, code, files) => {
  const at = `/unknown${step}${isApplied}`;
  await put(`${at}/a`, "a");
  failAt(step, isApplied);
  expect(await until(ending(client.move(`${at}/a`, `${at}/x`, WATCHED)))).toBe(code);
  expect(await tree(at)).toEqual(files);
});

test("a file that is written before its copy is moved as it is then; one that is written after its copy stays", async () => {
  for (const steps of [1, 2]) {
    const at = `/written${steps}`;
    await put(`${at}/a`, "old");
    const { stopped, resume } = stopAfter(steps);
    const moved = client.move(`${at}/a`, `${at}/x`, WATCHED).catch((error) => error);
    await until(stopped);
    await put(`${at}/a`, "new");
    resume();
    const details = { from: `${at}/a`, to: `${at}/x` };
    expect(await until(moved)).toMatchObject(steps === 1 ? { version: 1 } : { code: "VERSION_DIFFERS", details });
    expect(await tree(at)).toEqual(steps === 1 ? { x: "new" } : { a: "new", x: "old" });
  }
});

test("attributes that are set after the copy arrive, too", async () => {
  const made = await put("/chmod/a", "a", { mode: 0o644 });
  const { stopped, resume } = stopAfter(2);
  const moved = client.move("/chmod/a", "/chmod/x", WATCHED);
  await until(stopped);
  await until(other.setAttributes("/chmod/a", made, { mode: 0o600 }));
  resume();
  const { version, random } = await until(moved);
  expect(await head("/chmod/x")).toMatchObject({ mode: 0o600, version, operation: { random } });
  expect(await tree("/chmod")).toEqual({ x: "a" });
});

test("a move of a given version changes nothing if that version is not current", async () => {
  await put("/given/a", "old");
  const source = await head("/given/a");
  await put("/given/a", "new");
  expect(await until(ending(client.move("/given/a", "/given/x", { source })))).toBe("VERSION_DIFFERS");
  expect(await tree("/given")).toEqual({ a: "new" });
  const current = await head("/given/a");
  const reads = () => [...cluster.readsServed.values()].reduce((sum, count) => sum + count);
  const before = reads();
  await until(client.move("/given/a", "/given/x", { source: current }));
  expect(reads()).toBe(before);
  expect(await until(ending(client.move("/given/a", "/given/y", { source: current })))).toBe("NOT_FOUND");
  expect(await tree("/given")).toEqual({ x: "new" });
});

const kept = await movingCluster(3);

test("a move keeps the id and the owner; copies, restored versions and plain puts are new files, without a claim", async () => {
  const { client, until, put } = kept;
  const { random } = await put("/ids/a", "a".repeat(5_000), { owner: OWNER });
  await until(client.move("/ids/a", "/ids/b"));
  const { stopped } = stopAfter(1);
  void client.move("/ids/b", "/ids/never", WATCHED);
  await until(stopped);
  const facts = async (path: string, version = 0) => {
    const found = await until(client.head(path, { version }));
    return found && [fileIdOf(found), found.owner, Boolean(found.claim)];
  };
  expect(await facts("/ids/b")).toEqual([random, OWNER, true]);
  const copy = await until(client.copy("/ids/b", "/ids/copy"));
  expect(await facts("/ids/copy")).toEqual([copy.random, OWNER, false]);
  const restored = await until(client.restore("/ids/b", 1));
  expect(await facts("/ids/b")).toEqual([restored.random, OWNER, false]);
  expect(await facts("/ids/b", 1)).toEqual([random, OWNER, false]);
  await put("/ids/b", "continued", { fileId: random });
  expect(await facts("/ids/b")).toEqual([random, null, false]);
  const plain = await put("/ids/b", "plain");
  expect(await facts("/ids/b")).toEqual([plain.random, null, false]);
});

test("a watcher sees the copy and the removal, and no claim", async () => {
  const { client, until, put } = kept;
  await put("/watched/a", "a");
  await until(Array.fromAsync(client.list("/watched"))); // the watch begins after this put
  const events = client.watch("/watched")[Symbol.asyncIterator]();
  await until(events.next());
  await until(client.move("/watched/a", "/watched/b"));
  await until(Array.fromAsync(client.list("/watched")));
  await put("/watched/end", "");
  const seen: string[] = [];
  while (!seen.includes("/watched/end@1")) {
    const { value } = await until(events.next());
    if (value.kind !== "position") seen.push(value.gap ?? `${value.path}@${value.version}`);
  }
  expect(seen.sort()).toEqual(["/watched/a@2", "/watched/b@1", "/watched/end@1"]);
});

test("without the trash, the old name keeps nothing of the file, but keeps the file that this one has replaced", async () => {
  const { client, until, put } = kept;
  for (const name of ["moved", "removed", "reused"]) {
    if (name === "reused") await put("/trash/reused", "earlier");
    const { random } = await put(`/trash/${name}`, "");
    await put(`/trash/${name}`, name, { fileId: random });
    const path = `/trash/${name}`;
    await until(name === "removed" ? client.remove(path, { trash: false }) : client.move(path, `/to/${name}`, { trash: false }));
  }
  const numbers = async (path: string) => (await until(client.versions(path))).map(({ version }) => version);
  expect([await numbers("/trash/moved"), await numbers("/trash/removed"), await numbers("/trash/reused")]).toEqual([
    [3],
    [3],
    [4, 1],
  ]);
  const trash = (path: string, options = {}) => until(Array.fromAsync(client.trash(path, options), (entry) => entry.path));
  expect(await trash("/trash", { limit: 1 })).toEqual(["/trash/reused"]);
  expect(await trash("/trash", { recursive: false })).toEqual(["/trash/reused"]);
  expect(await trash("/trash/moved")).toEqual([]);
  expect((await until(client.restore("/trash/reused", 0))).restored).toBe(1);
});

test("versioning and locks keep a version even without the trash", async () => {
  const { client, until, put } = kept;
  await put(bucketName("/versioned"), JSON.stringify({ versioned: [{ fromMs: 0 }] }));
  await put("/versioned/a", "a");
  await put("/locked/a", "a", { headers: () => ({ [LOCK.HOLD]: "ON" }) });
  for (const at of ["/versioned", "/locked"]) {
    await until(client.move(`${at}/a`, `${at}/b`, { trash: false }));
    expect(await until(client.head(`${at}/a`, { version: 1 }))).toMatchObject({ sizeBytes: 1, claim: null });
    expect((await until(client.head(`${at}/b`)))?.headers).toEqual({});
  }
});
