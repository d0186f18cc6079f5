import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { MemoryCatalogueStore } from "../../src/adapters/storage/memory/memory-super-store.ts";
import { WATCH_WAIT_MS } from "../../src/core/limits.ts";
import type { WatchReply } from "../../src/core/wire/generated/messages.ts";
import { WatchService } from "../../src/supernode/catalogue/watching.ts";
import { SuperNodeFront } from "../../src/supernode/front.ts";
import { LONG } from "../support/long.ts";
import { codeFrom } from "../support/refusal.ts";
import { ballot, deletedHead, head, ScriptedCluster } from "./scripted-cluster.ts";

const shown = ({ files }: WatchReply) =>
  files.map(({ path, version, deleted }) => `${path}@${version}${deleted ? " deleted" : ""}`);

describe("a watcher", () => {
  const start = async () => {
    const cluster = await ScriptedCluster.of(3);
    const ask = (after: string, prefix = "/") => cluster.until(cluster.superNode.watch({ prefix, after }));
    return { cluster, ask, begin: (await ask("")).position };
  };

  test("is answered as soon as there is a new version, and otherwise in time", async () => {
    const { cluster, ask, begin } = await start();
    const { clock, timers } = cluster.runtime;
    timers.after(100, () => cluster.accept([1, 2, 3], "/a", ballot(5, 1), head(1)));
    const answer = await ask(begin);
    expect(shown(answer)).toEqual(["/a@1"]);
    const { position } = answer;
    const beganMs = clock.monotonicMs();
    expect(await ask(position)).toEqual({ files: [], position, gap: "" });
    expect(clock.monotonicMs() - beganMs).toBeLessThan(WATCH_WAIT_MS + 100);
  });

  test("hears of each single change at once, and of a stream of changes in batches within a tenth of a second", async () => {
    const { cluster, ask, begin } = await start();
    const { clock, timers } = cluster.runtime;
    let position = begin;
    for (const [at, pauseMs] of [500, 3, 3, 40, 3, 700, 3].entries()) {
      const putMs = clock.monotonicMs() + pauseMs;
      timers.after(pauseMs, () => cluster.accept([1, 2, 3], `/${at}`, ballot(5, 1), head(1)));
      const answer = await ask(position);
      expect([shown(answer), clock.monotonicMs() - putMs < 8]).toEqual([[`/${at}@1`], true]);
      position = answer.position;
    }
    for (let at = 0; at < 1_000; at += 1)
      timers.after(2 * at, () => cluster.accept([1, 2, 3], `/s/${at}`, ballot(5, 1), head(1)));
    const beganMs = clock.monotonicMs();
    let answers = 0;
    for (let seen = 0; seen < 1_000; answers += 1) {
      const answer = await ask(position);
      expect(clock.monotonicMs() - beganMs - 2 * seen).toBeLessThan(110);
      seen += answer.files.length;
      position = answer.position;
    }
    expect(answers).toBeLessThan(60);
  });

  test("never sees a version that was accepted and not chosen", async () => {
    const { cluster, ask, begin } = await start();
    for (const node of cluster.nodes) node.onSettle = () => ({});
    cluster.accept([1], "/a", ballot(5, 1), head(1, 11));
    expect(shown(await ask(begin))).toEqual([]);
    cluster.accept([2, 3], "/a", ballot(8, 2), head(1, 22)); // another writer was faster
    const { files } = await ask(begin);
    expect(files).toMatchObject([{ path: "/a", version: 1, first: 1, sizeBytes: 22 }]);
  });

  test("sees a version once, although each replica reports it, and one after the other", async () => {
    const { cluster, ask, begin } = await start();
    cluster.accept([1, 2], "/a", ballot(5, 1), head(1));
    const first = await ask(begin);
    cluster.accept([3], "/a", ballot(5, 1), head(1));
    expect(shown(await ask(first.position))).toEqual([]);
    cluster.accept([1, 2, 3], "/a", ballot(6, 1), deletedHead(2, 1));
    expect(shown(await ask(first.position))).toEqual(["/a@2 deleted"]);
    expect(shown(await ask("start"))).toEqual(["/a@2 deleted"]);
  });

  test("sees nothing outside its directory", async () => {
    const { cluster, ask, begin } = await start();
    for (const [at, path] of ["/a", "/a/b", "/ab", "/c"].entries()) cluster.accept([1, 2, 3], path, ballot(5 + at, 1), head(1));
    cluster.runtime.advance(1_000);
    expect([shown(await ask(begin, "/a")), shown(await ask(begin, "/c"))]).toEqual([["/a@1", "/a/b@1"], ["/c@1"]]);
  });

  test("with a token for a directory can watch that one, and no other", async () => {
    const { cluster } = await start();
    const late = new SuperNodeFront(cluster.runtime);
    late.serve(cluster.superNode);
    const grant = { name: "anna", role: "reader" as const, prefixes: ["/photos"] };
    const outcome = (prefix: string) => codeFrom(late.calls.watch({ prefix, after: "" }, { address: "a:1", node: 0, grant }));
    expect(await Promise.all(["/photos", "/photos/may", "/", "/pho", "/music"].map(outcome))).toEqual([
      undefined,
      undefined,
      "ACCESS_DENIED",
      "ACCESS_DENIED",
      "ACCESS_DENIED",
    ]);
  });

  test("continues at another SuperNode process, and is told if the list of all files is new", async () => {
    const { cluster, ask, begin } = await start();
    cluster.superNode.stop();
    cluster.accept([2, 3], "/during", ballot(9, 2), head(1));
    cluster.restart();
    expect(shown(await ask(begin))).toEqual(["/during@1"]);
    const { gap, position } = await ask("abc-17");
    expect(gap).toContain("new list of all files");
    expect(shown(await ask(position))).toEqual(["/during@1"]);
    expect(await codeFrom(cluster.superNode.watch({ prefix: "/", after: "17" }))).toBe("BAD_USAGE");
  });
});

/** A file as its DataNodes have it. */
interface Model {
  /** The counter in the ballot of its head. */
  counter: number;
  chain: number;
  last: number;
  /** The newest first. */
  kept: { version: number; writtenAtMs: number; tombstone: boolean }[];
}

const KEPT = 3;
const PATHS = ["/a", "/b", "/c"];

/** What a reader has processed when it stores its position. */
interface Reader {
  readonly position: string;
  readonly told: ReadonlySet<string>;
  readonly hasGap: boolean;
}

/** Changes files, lists some of their heads, reads pages of the log, and kills the reader now and then. */
async function run(steps: readonly (readonly [what: number, which: number])[]): Promise<void> {
  const store = new MemoryCatalogueStore();
  const runtime = new FakeRuntime();
  const bookmarks = { isAlone: true, atEnd: () => [] };
  const watching = new WatchService({ runtime, catalogue: { watch: () => () => undefined }, store, bookmarks }, 2);
  const files = new Map<string, Model>(PATHS.map((path) => [path, { counter: 0, chain: 0, last: 0, kept: [] }]));
  const written = new Set<string>();
  const end = async () => (await watching.watch({ prefix: "/", after: "" })).position;
  let reader: Reader = { position: await end(), told: new Set(), hasGap: false };
  const stored = [reader];
  let counter = 0;

  const write = (path: string, file: Model, tombstone: boolean) => {
    counter += 1;
    file.counter = counter;
    file.last += 1;
    file.kept = [{ version: file.last, writtenAtMs: counter, tombstone }, ...file.kept].slice(0, KEPT);
    written.add(`${path} ${file.chain} ${file.last}`);
  };
  const list = (path: string, { counter, last, kept }: Model) => {
    const [current] = kept;
    if (current === undefined) return;
    const facts = { partition: 0, sizeBytes: 1, storedBytes: 1, oldVersions: 0, modifiedAtMs: 1, by: "", checksum: "", etag: "" };
    const at = { configuration: 1, counter, node: 1 };
    store.apply({ files: [{ path, ballot: at, ...facts, kind: 0, ...current, last, kept }] });
  };
  const erase = (path: string, file: Model) => {
    if (file.kept[0]?.tombstone !== true) return;
    // Only a SuperNode that was down for longer than the trash keeps files has never heard of one that is erased.
    if (store.entry(path) === undefined) list(path, file);
    const ballot = { configuration: 1, counter: file.counter, node: 1 };
    store.apply({ files: [], erased: [{ path, ballot, wasDeleted: true }] });
    Object.assign(file, { chain: file.chain + 1, last: 0, kept: [] });
  };
  const read = async () => {
    if (reader.position === (await end())) return;
    const reply = await runtime.until(watching.watch({ prefix: "/", after: reader.position }), 2 * WATCH_WAIT_MS);
    const told = new Set(reader.told);
    const hasGap = reader.hasGap || reply.gap !== "";
    for (const { path, first, version, position } of reply.files) {
      // If one of them is not kept any more, the client says so.
      for (let number = Math.max(1, first); number <= version; number += 1)
        told.add(`${path} ${files.get(path)?.chain} ${number}`);
      stored.push({ position, told: new Set(told), hasGap });
    }
    reader = { position: reply.position, told, hasGap };
    stored.push(reader);
  };

  for (const [what, which] of steps) {
    const path = PATHS[which % PATHS.length] ?? "";
    const file = files.get(path);
    if (file === undefined) continue;
    if (what <= 3) write(path, file, what === 3);
    else if (what <= 6) list(path, file);
    else if (what === 7) erase(path, file);
    else if (what === 8) await read();
    else reader = stored.at(-1 - which) ?? reader;
  }
  for (const [path, file] of files) list(path, file);
  while (reader.position !== (await end())) await read();
  const missed = [...written].filter((version) => !reader.told.has(version));
  const isErased = (version: string) => files.get(version.split(" ")[0] ?? "")?.chain !== Number(version.split(" ")[1]);
  expect(missed.filter((version) => !reader.hasGap || !isErased(version))).toEqual([]);
}

test("whatever is listed, erased, read and read again, every version is told, or a gap is", async () => {
  const step = fc.tuple(fc.nat(9), fc.nat(8));
  const deletedTwice: [number, number][] = [
    [3, 2],
    [4, 2],
    [8, 0],
    [0, 2],
    [3, 2],
    [7, 2],
  ]; // and listed once
  await fc.assert(fc.property(fc.array(step, { maxLength: 80 }), run), {
    numRuns: LONG ? 3_000 : 500,
    examples: [[deletedTwice]],
  });
});

test("a gap is reported to the watchers of the directory in which a file was erased, and to no others", async () => {
  const [runtime, store] = [new FakeRuntime(), new MemoryCatalogueStore()];
  const bookmarks = { isAlone: true, atEnd: () => [] };
  const watching = new WatchService({ runtime, store, bookmarks, catalogue: { watch: () => () => {} } });
  const ask = (prefix: string, after: string) => runtime.until(watching.watch({ prefix, after }), 2 * WATCH_WAIT_MS);
  const { position } = await ask("/", "");
  const file = { path: "/projects/a/new", ballot: ballot(5, 1), version: 1, tombstone: true, writtenAtMs: 1 };
  store.apply({ files: [file], erased: [{ ...file, wasDeleted: true }] });
  const withGap: string[] = [];
  for (const prefix of ["/", "/projects", "/projects/a", "/photos", "/project"])
    if ((await ask(prefix, position)).gap !== "") withGap.push(prefix);
  expect(withGap).toEqual(["/", "/projects", "/projects/a"]);
});
