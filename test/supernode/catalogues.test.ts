/** The catalogues of several SuperNodes over scripted DataNodes. Each has the map that the test gives it. */

import { describe, expect, test } from "bun:test";
import { MemoryCatalogueStore } from "../../src/adapters/storage/memory/memory-super-store.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { parsePosition } from "../../src/core/cluster/map/position.ts";
import { CATALOGUE_BEHIND_MS, ERASED_KEPT_MAX } from "../../src/core/limits.ts";
import { mapCodec } from "../../src/core/wire/codec.ts";
import { Workers } from "../../src/core/workers/workers.ts";
import { assembleCatalogue } from "../../src/supernode/catalogue/assemble.ts";
import { ABSENT_MEMBER_MS, BOOKMARK_MS } from "../../src/supernode/catalogue/bookmarks.ts";
import { DialedNodes } from "../../src/supernode/membership/nodes.ts";
import { codeFrom } from "../support/refusal.ts";
import { ballot, EVERYTHING, head, names, ScriptedCluster } from "./scripted-cluster.ts";

const ADDRESSES = ["a:1", "b:1", "c:1"];
const NO_HEAD = new Uint8Array(0);

async function several(count = 3, quorum = "n=3,w=2,r=2") {
  const cluster = await ScriptedCluster.of(count, quorum);
  const { runtime } = cluster;
  cluster.superNode.stop();
  const members = ADDRESSES.map((address, at) => ({ number: at + 1, address, diskId: address }));
  const first = { ...cluster.superNode.map, members, voters: [{ numbers: [1, 2, 3] }], leader: { number: 1, round: 1 } };
  const running = new Map();
  const connect = (address) => ({
    watch: async (request) => {
      if (!running.has(address)) throw new QdfsError("CLUSTER_UNREACHABLE", "connection refused");
      return await running.get(address).watching.watch(request);
    },
    close: () => {},
  });
  const start = (address, store = new MemoryCatalogueStore(runtime.random.hex(16)), known = first) => {
    const learn = (newer) => {
      if (member.refusesMaps) return;
      member.map = newer;
      member.followMap();
    };
    const map = () => member.map;
    const member = { store, map: known, refusesMaps: false, isCutOff: false, learn };
    const dialer = { session: (at) => cluster.session(member.isCutOff ? "nowhere:1" : at) };
    Object.assign(
      member,
      assembleCatalogue({
        ...{ runtime, store, learn, control: { connect }, nodes: new DialedNodes(map, dialer, runtime) },
        workers: new Workers({
          runtime,
          onFatal: (error) => {
            throw error;
          },
        }),
        others: () => ADDRESSES.filter((other) => other !== address),
        generationGuard: { heard: () => {} },
        heartbeat: () => ({}),
        onMaintenance: () => {},
      }),
      {
        list: (changes = {}) => cluster.until(member.listing.list({ ...EVERYTHING, ...changes })),
        watch: (after) => cluster.until(member.watching.watch({ prefix: "/", after })),
        kill: () => {
          running.delete(address);
          member.stop();
        },
      },
    );
    running.set(address, member);
    member.start();
    return member;
  };
  const [a, b, c] = ADDRESSES.map((address) => start(address));
  const pass = (ms) => cluster.until(new Promise((resolve) => runtime.timers.after(ms, resolve)));
  let counter = 10;
  const put = (path, version = 1, at = [1, 2, 3]) => cluster.accept(at, path, ballot(++counter, at[0]), head(version), true);
  await pass(BOOKMARK_MS + 100);
  return { cluster, first, start, a, b, c, pass, put };
}

/** What a reader gets until there is nothing new, and where it is then. */
async function readOn(member, after) {
  const seen = [];
  for (let position = after; ;) {
    const reply = await member.watch(position);
    seen.push(...(reply.gap ? ["gap"] : reply.files.map(({ path, version }) => `${path}@${version}`)));
    const isIdle = reply.files.length === 0 && !reply.gap && parsePosition(position).log === parsePosition(reply.position).log;
    position = reply.position;
    if (isIdle) return { seen, position };
  }
}

/** The map after all partitions have moved to these nodes. */
function movedTo(map, nodes) {
  const moved = ({ number, sets: [set] }) => ({ number: number + 2, sets: [{ ...set, nodes }], recovered: false });
  return { ...map, version: map.version + 9, partitions: map.partitions.map(moved) };
}

/** Has the node answer with this map. */
function adopt(node, map) {
  const answer = node.answer.bind(node);
  const held = { generation: map.generation, version: map.version, map: mapCodec.encode(map) };
  node.answer = async (body) => (body.map && body.map.version < map.version ? { map: held } : await answer(body));
}

describe("a listing at any member (P30)", () => {
  /** The members know only the nodes 1 to 3 as replicas. The file is at 4 to 6. */
  async function afterMove(quorum, knowing) {
    const all = await several(6, quorum);
    const old = movedTo(all.first, [1, 2, 3]);
    all.b.learn(old);
    for (const number of knowing) adopt(all.cluster.node(number), movedTo(old, [4, 5, 6]));
    for (const number of [4, 5, 6]) slowLog(all, number, 300);
    await all.pass(200);
    all.put("/moved", 1, [4, 5, 6]);
    return all;
  }

  test("finds out from the DataNodes that the files have moved on", async () => {
    const { b } = await afterMove("n=3,w=2,r=2", [1, 2]);
    const listed = await b.list();
    expect([names(listed), listed.incomplete]).toEqual([["/moved@1"], ""]);
  });

  test("does not rely on one log, which may be that of a replica that has missed the barrier", async () => {
    const { b, cluster } = await afterMove("n=3,w=3,r=3", [1]);
    const node = cluster.node(1);
    const answer = node.answer.bind(node);
    node.answer = (body) => new Promise((resolve) => cluster.runtime.timers.after(50, () => resolve(answer(body))));
    expect(names(await b.list())).toEqual(["/moved@1"]);
  });

  test("does not count a DataNode whose map it must refuse", async () => {
    const { b } = await afterMove("n=3,w=2,r=2", [1, 2]);
    b.refusesMaps = true;
    expect((await b.list()).incomplete).toContain("dn-1 and dn-2 do not answer");
  });

  test("is not eventual while the catalogue is being built", async () => {
    const { start, c, put } = await several();
    put("/x");
    c.kill();
    expect(names(await start("c:1").list({ eventual: true }))).toEqual(["/x@1"]);
  });

  test("does not show a file that was erased at DataNodes that have left meanwhile", async () => {
    const { start, c, put, cluster, pass } = await several(6);
    c.learn(movedTo(c.map, [1, 2, 3]));
    put("/erased");
    expect(names(await c.list())).toEqual(["/erased@1"]);
    c.kill();
    put("/kept", 1, [4, 5, 6]);
    const gone = [1, 2, 3].map((number) => ({ number, diskId: cluster.node(number).diskId }));
    const later = { ...movedTo(c.map, [4, 5, 6]), nodes: c.map.nodes.slice(3), gone };
    const back = start("c:1", c.store, c.map);
    back.learn(later);
    await pass(100);
    expect(names(await back.list())).toEqual(["/kept@1"]);
  });

  test("keeps its catalogue when a DataNode is removed that it has seen drained", async () => {
    const { c, pass } = await several(4);
    const { id } = c.store.log;
    c.learn(movedTo(c.map, [1, 2, 3]));
    c.learn({ ...c.map, version: c.map.version + 1, nodes: c.map.nodes.slice(0, 3), gone: [{ number: 4, diskId: "disk4" }] });
    await pass(1000);
    expect(c.store.log.id).toBe(id);
  });

  test("does not show a file whose erasure the change logs have forgotten", async () => {
    const { c, put, cluster } = await several();
    put("/erased");
    await c.list();
    for (const node of cluster.nodes) node.entries.clear();
    const erasure = { path: "/other", ballot: ballot(99), chosen: true, head: NO_HEAD, erased: true };
    const changes = Array.from({ length: ERASED_KEPT_MAX }, (_, at) => ({ ...erasure, sequence: 2 + at }));
    c.catalogue.take(1, { changes, diskId: "disk1", current: ERASED_KEPT_MAX + 1, through: ERASED_KEPT_MAX + 1 });
    expect(names(await c.list())).toEqual([]);
  });
});

/** The node's log reaches the members this much later. */
function slowLog({ cluster }, number, delayMs) {
  const node = cluster.node(number);
  const answer = node.answer.bind(node);
  node.answer = async (body) => {
    const given = await answer(body);
    if (body.changes) await new Promise((resolve) => cluster.runtime.timers.after(delayMs, resolve));
    return given;
  };
  node.accept(`/wake${number}`, ballot(1, number), head(0), true); // ends the requests that are waiting
}

describe("a reader that moves to another member (P31)", () => {
  test("sees only the last versions again, and misses none, also if it moves on at once", async () => {
    const { a, b, c, put, pass } = await several();
    const begin = (await a.watch("")).position;
    put("/old");
    await pass(2 * BOOKMARK_MS);
    const { seen, position } = await readOn(a, begin);
    expect(seen).toEqual(["/old@1"]);
    put("/new");
    await pass(2 * BOOKMARK_MS);
    a.kill();
    expect((await readOn(b, position)).seen).toEqual(["/new@1"]);
    expect((await readOn(c, (await b.watch(position)).position)).seen).toEqual(["/new@1"]);
  });

  test("goes on where it was if it returns", async () => {
    const { a, b, put, pass } = await several();
    const begin = (await a.watch("")).position;
    put("/seen");
    const { position } = await a.watch(begin);
    const there = (await b.watch(position)).position;
    await pass(1000);
    expect((await readOn(a, there)).seen).toEqual([]);
  });

  test("misses nothing that the first member had not listed yet", async () => {
    const { a, b, put, pass } = await several();
    const begin = (await a.watch("")).position;
    a.isCutOff = true;
    await pass(1100);
    put("/unseen");
    await pass(2 * BOOKMARK_MS);
    const { files, position } = await a.watch(begin);
    expect(files).toEqual([]);
    expect((await readOn(b, position)).seen).toEqual(["/unseen@1"]);
  });

  test("misses nothing that the other member listed while its answer was on the way", async () => {
    const { a, b, put, pass } = await several();
    const begin = (await a.watch("")).position;
    const watch = b.watching.watch.bind(b.watching);
    let isFirst = true;
    b.watching.watch = async (request) => {
      if (request.after === "" && isFirst) {
        isFirst = false;
        put("/earlier");
        await b.listingWait.untilComplete();
      }
      return await watch(request);
    };
    const complete = a.listingWait.untilComplete.bind(a.listingWait);
    a.listingWait.untilComplete = async () => {
      const missing = await complete();
      if (isFirst || a.isCutOff) return missing;
      a.catalogue.take = () => {};
      a.isCutOff = true;
      put("/unseen");
      await b.listingWait.untilComplete();
      return missing;
    };
    await pass(2 * BOOKMARK_MS);
    const { files, position } = await a.watch(begin);
    expect(files.map(({ path }) => path)).toEqual(["/earlier"]);
    expect((await readOn(b, position)).seen).toContain("/unseen@1");
  });

  test("misses nothing if it stops in the middle of an answer", async () => {
    const { a, b, put, pass } = await several();
    const begin = (await a.watch("")).position;
    for (const path of ["/1", "/2"]) put(path);
    await pass(2 * BOOKMARK_MS);
    const { files } = await a.watch(begin);
    expect((await readOn(b, files[0].position)).seen).toContain(`${files[1].path}@1`);
  });

  test("without a bookmark is sent on, and gets a gap only if the member that knows its position stays away", async () => {
    const { a, b, put, pass } = await several();
    put("/x");
    const [position] = (await a.watch("")).position.split("_");
    expect(await codeFrom(b.watch(position))).toBe("CLUSTER_WAITING");
    expect((await b.watch("abc-17")).gap).toContain("new list");
    a.kill();
    await pass(ABSENT_MEMBER_MS / 2);
    expect(await codeFrom(b.watch(position))).toBe("CLUSTER_WAITING");
    await pass(ABSENT_MEMBER_MS / 2);
    expect((await readOn(b, position)).seen).toEqual(["gap", "/x@1"]);
  });

  test("gets no gap because one member has made a new catalogue", async () => {
    const { a, b, start, put, pass } = await several();
    const { position } = await a.watch("");
    a.kill();
    put("/x");
    const anew = start("a:1");
    expect(await codeFrom(anew.watching.watch({ prefix: "/", after: "" }))).toBe("CLUSTER_WAITING");
    await pass(BOOKMARK_MS);
    expect(await codeFrom(anew.watch(position))).toBe("CLUSTER_WAITING");
    expect((await readOn(b, position)).seen).toEqual(["/x@1"]);
  });

  test("does not wait for ever at a member that is cut off from the DataNodes", async () => {
    const { a, pass } = await several();
    const { position } = await a.watch("");
    a.isCutOff = true;
    await pass(CATALOGUE_BEHIND_MS);
    expect(await codeFrom(a.watch(position))).toBe("CLUSTER_WAITING");
  });
});
