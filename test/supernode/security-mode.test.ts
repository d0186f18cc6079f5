/** An open cluster that becomes secure, as the SuperNode sees it: who gets keys, who decides, and what still has to be done. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { MemoryMapStore } from "../../src/adapters/storage/memory/memory-super-store.ts";
import { keyFromSeed, newTlsKey, publicPartOf } from "../../src/core/access/keys.ts";
import { S3Secrets } from "../../src/core/access/s3-keys.ts";
import { NO_BYTES } from "../../src/core/base/bytes.ts";
import type { AccessRole } from "../../src/core/base/ids.ts";
import { accountsIn, formatInsecure } from "../../src/core/cluster/accounts.ts";
import { ACCOUNTS_MAX } from "../../src/core/limits.ts";
import type { Caller } from "../../src/core/ports.ts";
import { type Account, SecurityMode } from "../../src/core/wire/generated/messages.ts";
import { Accounts, signingKeysIn } from "../../src/supernode/membership/accounts.ts";
import { MapInForce } from "../../src/supernode/membership/map-in-force.ts";
import { testMap } from "../client/fakes.ts";
import { newcomer } from "./newcomer.ts";
import { refusal } from "./scripted-cluster.ts";

const keyOf = (fill: number): Buffer => publicPartOf(keyFromSeed(Buffer.alloc(16, fill)));
const KEY = keyOf(1);
const { SECURE, MIXED, OPEN } = SecurityMode;

const account = (name: string, role: AccessRole): Account => ({ name, key: KEY, role, prefixes: ["/"], untilMs: 0, madeAtMs: 0 });
const as = (role: AccessRole): Caller => ({ address: "", node: 0, grant: { name: role, role, prefixes: ["/"] } });
const STRANGER: Caller = { address: "10.0.0.5", node: 0 };

/** Three DataNodes that joined when the cluster was open. */
function clusterIn(mode: SecurityMode, accounts: readonly Account[] = [account("admin", "admin")]) {
  const runtime = new FakeRuntime();
  const map = testMap({ nextNode: 4, security: { recovery: NO_BYTES, mode }, accounts });
  const parts = { runtime, store: new MemoryMapStore(), map, expect: 0, onFatal: () => {} };
  const maps = new MapInForce(parts);
  const s3 = new S3Secrets(newTlsKey(), runtime.random);
  const holder = { certify: async (server: string) => `certificate of ${server}`, s3 };
  return { runtime, maps, holder, accounts: new Accounts(maps, runtime, holder, async () => {}) };
}

test("a DataNode gets keys and keeps its number; a new one gets the next number", async () => {
  const { maps, accounts } = clusterIn(MIXED);
  const [, second] = maps.map.nodes;
  const enroll = async (fill: number, diskId = "") => (await accounts.enroll(newcomer(fill, diskId), as("newcomer"))).server;
  expect(await enroll(2, second?.diskId)).toBe("dn-2");
  expect(await enroll(3, "new")).toBe("dn-4");
  expect(accountsIn(maps.map).map(({ name }) => name)).toEqual(["admin", "dn-2", "dn-4"]);
  expect(await refusal(enroll(4, second?.diskId))).toStartWith("DISK_REFUSED: dn-2 has keys already");
});

test("whoever proves nothing cannot decide who gets in later", async () => {
  const { maps, holder, accounts } = clusterIn(MIXED);
  const before = maps.map;
  for (const tried of [
    accounts.add({ account: account("me", "admin") }, STRANGER),
    accounts.remove("admin", STRANGER),
    accounts.enroll(newcomer(1), STRANGER),
    accounts.setMode(OPEN, STRANGER),
    Promise.resolve().then(() => signingKeysIn(maps.map, holder, new FakeRuntime().clock, STRANGER)),
  ])
    expect(await refusal(tried)).toStartWith("ACCESS_DENIED: this needs the token of an administrator");
  expect(maps.map).toBe(before);
});

test("a cluster is only secure when all its DataNodes have proved that they have keys", async () => {
  const { runtime, maps, accounts } = clusterIn(MIXED);
  const secure = () => refusal(accounts.setMode(SECURE, as("admin")));
  const heartbeat = (node: number, hasProved: boolean) => accounts.heard(node, { hasProved, mapVersion: 1 });
  heartbeat(1, true);
  heartbeat(2, false);
  expect(await secure()).toStartWith("WRONG_STATE: dn-2 and dn-3 would be locked out. Start them with a token first");
  for (const node of [2, 3]) heartbeat(node, true);
  runtime.advance(5_000);
  heartbeat(1, false); // somebody has started it without its keys
  expect(await secure()).toStartWith("WRONG_STATE: dn-1 would be locked out");
  heartbeat(1, true);
  heartbeat(1, false); // a stranger, because dn-1 has just sent a proof
  expect(await secure()).toBe("undefined: undefined"); // no error
  expect(maps.map.security?.mode).toBe(SECURE);
});

test("a DataNode that has just got its keys is not taken for a client without a token", async () => {
  const { maps, accounts } = clusterIn(MIXED);
  const heartbeat = (node: number, strangers: readonly string[]) =>
    accounts.heard(node, { hasProved: true, mapVersion: maps.map.version, strangers });
  const clients = () => accounts.insecure([])?.clients;
  for (const node of [1, 2]) heartbeat(node, ["10.0.0.3"]);
  expect(accounts.insecure([])).toEqual({ nodes: [3], clients: [] });
  const diskId = maps.map.nodes[2]?.diskId ?? "";
  await accounts.enroll(newcomer(2, diskId), as("newcomer"));
  heartbeat(3, []);
  expect(clients()).toEqual([]); // the others have not yet heard of it
  heartbeat(1, ["10.0.0.5"]);
  expect(clients()).toEqual(["10.0.0.5"]);
  expect(accounts.insecure(["10.0.0.4"])?.clients).toEqual(["10.0.0.4", "10.0.0.5"]);
});

test("a secure cluster must be mixed before it is open, and then has no tokens to manage", async () => {
  const { maps, accounts } = clusterIn(SECURE);
  expect(await refusal(accounts.setMode(OPEN, as("admin")))).toStartWith("WRONG_STATE: a secure cluster must be mixed before");
  for (const mode of [MIXED, OPEN]) await accounts.setMode(mode, as("admin"));
  expect(await refusal(accounts.add({ account: account("me", "admin") }))).toStartWith("WRONG_STATE: this cluster is open");
  expect(await refusal(accounts.setMode(MIXED))).toStartWith("WRONG_STATE: this cluster is open");
  expect(accountsIn(maps.map)).toHaveLength(1); // for the time when it becomes secure again
});

test("tokens can be revoked even if there are too many to make another one", async () => {
  const full = Array.from({ length: ACCOUNTS_MAX - 1 }, (_, at) => account(`reader-${at}`, "reader"));
  const { maps, accounts } = clusterIn(SECURE, [account("admin", "admin"), ...full]);
  expect(await refusal(accounts.add({ account: account("late", "reader") }, as("admin")))).toStartWith("OVERLOADED");
  await accounts.remove("reader-0", as("admin"));
  await accounts.add({ account: account("late", "reader") }, as("admin"));
  expect(accountsIn(maps.map)).toHaveLength(ACCOUNTS_MAX);
});

test("while a cluster gets a new key, old tokens decide nothing, and end when all DataNodes have new ones", async () => {
  const old = [...[1, 2].map((node) => account(`dn-${node}`, "datanode")), account("old", "admin")];
  const accountsBefore = old.map((one) => ({ ...one, former: true }));
  const { maps, accounts } = clusterIn(SECURE, [account("admin", "admin"), ...accountsBefore]);
  await maps.change((map) => ({ map: { ...map, security: { recovery: NO_BYTES, mode: SECURE, former: "certificate" } } }));
  const thief: Caller = { address: "", node: 0, grant: { name: "old", role: "admin", prefixes: ["/"], isFormer: true } };
  const enroll = async (fill: number, caller: Caller) => {
    const diskId = maps.map.nodes[fill - 1]?.diskId ?? "";
    return await refusal(accounts.enroll(newcomer(fill, diskId), caller));
  };
  for (const tried of [
    refusal(accounts.add({ account: { ...account("me", "admin"), key: keyOf(9) } }, thief)),
    refusal(accounts.remove("admin", thief)),
    refusal(accounts.setMode(SECURE, thief)),
    enroll(1, thief),
  ])
    expect(await tried).toStartWith("ACCESS_DENIED: this cluster has new keys, and this needs a new token");
  expect(await refusal(accounts.setMode(MIXED, as("admin")))).toStartWith("WRONG_STATE: the old keys of this cluster still work");
  expect(accounts.insecure([])).toEqual({ nodes: [1, 2], clients: [], former: true });
  expect(await enroll(1, as("newcomer"))).toBe("undefined: undefined"); // no error
  expect(await refusal(accounts.setMode(SECURE, as("admin")))).toStartWith("WRONG_STATE: dn-2 would be locked out");
  await enroll(2, as("newcomer"));
  await accounts.setMode(SECURE, as("admin"));
  expect(accountsIn(maps.map).map(({ name }) => name)).toEqual(["admin", "dn-1", "dn-2"]);
  expect([maps.map.security?.former, accounts.insecure([])]).toEqual(["", null]);
});

test("people are told what has to be done next", () => {
  const next = (nodes: readonly number[], clients: readonly string[]) => formatInsecure({ nodes, clients }).slice(1);
  expect(next([2], [])).toEqual(["dn-2 has no keys yet, or is down"]);
  expect(next([2, 3], [])).toEqual(["dn-2 and dn-3 have no keys yet, or are down"]);
  expect(next([], ["10.0.0.5"])).toEqual(["clients came without a token in the last 10 minutes: 10.0.0.5"]);
  expect(next([], [])).toEqual([]);
  expect(formatInsecure(null)).toEqual([]);
});
