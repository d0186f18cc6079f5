import { expect, test } from "bun:test";
import { LEADERLESS_MS, REACH_SUPERNODE_MS } from "../../src/client/cluster/super-node.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { WATCH_WAIT_MS } from "../../src/core/limits.ts";
import { SUPERNODE_HEDGE_MS } from "../../src/core/routing/hedged-request.ts";
import { testCluster, testMap } from "./fakes.ts";

const ALL = ["a:1", "b:1", "c:1"];
const ALICE = { name: "alice", key: new Uint8Array(1), role: "reader", prefixes: ["/"], untilMs: 0, madeAtMs: 0 };

const frozen = () => new Promise(() => {});
const failing = (code) => async () => {
  throw new QdfsError(code, code.toLowerCase());
};
const dead = failing("CLUSTER_UNREACHABLE");
const page = (paths, more = false, incomplete = "") => ({ entries: paths.map((path) => ({ path })), more, incomplete, ageMs: 0 });

/** `scripts` answer every call but the one for the map, by address. */
async function cluster(supernodes = ALL, addresses = supernodes, options = {}) {
  const state = { map: testMap({ supernodes, lives: [{ id: "first", from: 0 }], accounts: [ALICE] }) };
  const c = testCluster();
  const scripts = {};
  const asked = [];
  const connect = c.control.connect.bind(c.control);
  for (const address of supernodes) c.control.maps.set(address, () => state.map);
  c.control.connect = (address) => {
    const call = (request) => {
      asked.push({ address, request });
      return (scripts[address] ?? dead)(request);
    };
    return { ...connect(address), list: call, watch: call, removeAccount: call, setQuorum: call };
  };
  const client = await c.client({ addresses, ...options });
  const timed = async (promise) => {
    const beganMs = c.runtime.clock.monotonicMs();
    const result = await c.run(promise.catch((error) => error));
    return [result, c.runtime.clock.monotonicMs() - beganMs];
  };
  const list = async () => {
    const listing = client.list("/", { allowIncomplete: true });
    const paths = [];
    for await (const { path } of listing) paths.push(path);
    return listing.incomplete || paths;
  };
  const takeOver = (changes = {}) => {
    const lives = [...state.map.lives, { id: "second", from: 1 }];
    state.map = { ...state.map, version: 2, supernodes: ["b:1", "a:1", "c:1"], lives, ...changes };
  };
  return { ...c, client, scripts, asked, timed, list, takeOver, whom: () => asked.splice(0).map(({ address }) => address) };
}

test("a patient client waits for a SuperNode that is away for 20 s, but not for ever", async () => {
  const c = await cluster(["a:1"], ["a:1"], { retryTimeoutMs: 30_000 });
  c.runtime.timers.after(20_000, () => Object.assign(c.scripts, { "a:1": async () => page(["/x"]) }));
  const [paths, tookMs] = await c.timed(c.list());
  expect([paths, Math.floor(tookMs / 1_000)]).toEqual([["/x"], 20]);
  c.scripts["a:1"] = dead;
  const [error, failedMs] = await c.timed(c.list());
  expect([error.code, Math.round(failedMs / 1_000)]).toEqual(["CLUSTER_UNREACHABLE", 30]);
});

test.each([
  ["dead", dead, 1_000],
  ["frozen", frozen, 5_000],
])("a listing soon fails if the only SuperNode is %s", async (_, script, withinMs) => {
  const c = await cluster(["a:1"], ["a:1"], { absentMs: 1_000 }); // as in commands
  c.scripts["a:1"] = script;
  const [error, tookMs] = await c.timed(c.list());
  expect(error.code).toBe("CLUSTER_UNREACHABLE");
  expect(tookMs).toBeLessThanOrEqual(withinMs);
});

test("the next SuperNode is asked at once if one refuses, and first from then on", async () => {
  const c = await cluster();
  c.scripts["b:1"] = failing("CLUSTER_WAITING");
  c.scripts["c:1"] = async () => page(["/x"]);
  expect(await c.timed(c.list())).toEqual([["/x"], 0]);
  expect(c.whom()).toEqual(ALL);
  await c.run(c.list());
  expect(c.whom()).toEqual(["c:1"]);
});

test("a listing goes on at another SuperNode, after the last path, if the first freezes between two pages", async () => {
  const c = await cluster();
  c.scripts["a:1"] = async ({ after }) => (after === "" ? page(["/x"], true) : frozen());
  c.scripts["b:1"] = async ({ after }) => page(after === "/x" ? ["/y"] : ["/x", "/y"]);
  expect(await c.timed(c.list())).toEqual([["/x", "/y"], SUPERNODE_HEDGE_MS]);
});

test("a new client begins with the SuperNode that has sent it the map", async () => {
  const c = await cluster(ALL, ["c:1"]);
  c.scripts["a:1"] = frozen;
  c.scripts["c:1"] = async () => page([]);
  expect(await c.timed(c.list())).toEqual([[], 0]);
});

test("the late answer of a slow SuperNode counts, and it is asked only once", async () => {
  const c = await cluster();
  c.scripts["a:1"] = () => sleep(c.runtime.timers, 3000).then(() => page(["/x"]));
  expect(await c.timed(c.list())).toEqual([["/x"], 3000]);
  expect(c.whom().filter((address) => address === "a:1")).toHaveLength(1);
});

test("an incomplete listing is used only if no other SuperNode has a complete one", async () => {
  const c = await cluster();
  c.scripts["a:1"] = async () => page([], false, "a is cut off");
  c.scripts["b:1"] = async () => page([], false, "b is cut off");
  c.scripts["c:1"] = frozen;
  expect((await c.timed(c.list()))[0]).toBe("a is cut off");
  c.scripts["c:1"] = async () => page(["/x"]);
  expect(await c.run(c.list())).toEqual(["/x"]);
});

test("a sole SuperNode is asked once, however slow it is, and its commands have no ticket", async () => {
  const c = await cluster(["a:1"], ["a:1", "alias:1"]);
  c.scripts["a:1"] = frozen;
  const [error, tookMs] = await c.timed(c.client.removeAccount("alice"));
  expect([error.code, error.message]).toEqual(["CLUSTER_UNREACHABLE", expect.stringContaining("a:1 does not answer")]);
  expect(tookMs).toBeLessThan(REACH_SUPERNODE_MS + 20);
  expect(c.asked).toEqual([{ address: "a:1", request: { name: "alice", ticket: "" } }]);
});

test("while none leads, a command is tried for a bounded time, and the error says what is missing", async () => {
  const c = await cluster();
  c.scripts["c:1"] = failing("SUPERSEDED");
  const [error, tookMs] = await c.timed(c.client.setQuorum({ n: 3, w: 2, r: 2, name: "", dryRun: false }));
  expect([error.code, error.message]).toEqual(["CLUSTER_UNREACHABLE", expect.stringContaining("no SuperNode leads")]);
  expect(Math.round(tookMs / 1000) * 1000).toBe(LEADERLESS_MS);
  expect(new Set(c.asked.map(({ request }) => request.ticket)).size).toBe(1);
});

test("a command that a frozen leader has carried out succeeds, although the next leader finds nothing to do", async () => {
  const c = await cluster();
  c.scripts["a:1"] = frozen;
  c.scripts["b:1"] = ({ ticket }) => failing(ticket.startsWith("second.") ? "NOT_FOUND" : "CONFIGURATION_STALE")();
  c.runtime.timers.after(2000, () => c.takeOver({ accounts: [] }));
  const [account, tookMs] = await c.timed(c.client.removeAccount("alice"));
  expect(account).toEqual(ALICE);
  expect(tookMs).toBeLessThan(2500);
  expect((await c.failure(c.client.removeAccount("alice"))).code).toBe("NOT_FOUND");
});

test("a command that was wrong from the start is refused, also across a take-over", async () => {
  const c = await cluster();
  c.scripts["b:1"] = ({ ticket }) => failing(ticket.startsWith("second.") ? "NOT_FOUND" : "SUPERSEDED")();
  c.runtime.timers.after(2000, () => c.takeOver());
  expect((await c.failure(c.client.removeAccount("bob"))).code).toBe("NOT_FOUND");
});

test("a watch stays with a SuperNode that has nothing new, wherever listings go, and leaves one that is frozen", async () => {
  const c = await cluster();
  const idle = (position, gap) => () => sleep(c.runtime.timers, WATCH_WAIT_MS).then(() => ({ files: [], position, gap }));
  c.scripts["b:1"] = async () => page([]);
  await c.run(c.list());
  c.whom();
  c.scripts["a:1"] = idle("a-1", "");
  c.scripts["b:1"] = idle("b-1", "the end");
  const events = c.client.watch("/")[Symbol.asyncIterator]();
  expect((await c.run(events.next())).value).toEqual({ kind: "position", position: "a-1" });
  expect(c.whom()).toEqual(["a:1"]);
  c.scripts["a:1"] = frozen;
  expect((await c.run(events.next())).value.position).toBe("b-1");
  expect(c.asked.map(({ address, request }) => [address, request.after])).toEqual([
    ["a:1", "a-1"],
    ["b:1", "a-1"],
  ]);
});
