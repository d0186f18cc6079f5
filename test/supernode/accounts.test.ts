/** Who may use a secure cluster. */

import { expect, test } from "bun:test";
import { generateKeyPairSync } from "node:crypto";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { MemoryMapStore } from "../../src/adapters/storage/memory/memory-super-store.ts";
import { keyFromSeed, newTlsKey, publicPartOf } from "../../src/core/access/keys.ts";
import { S3Secrets } from "../../src/core/access/s3-keys.ts";
import { accountsIn } from "../../src/core/cluster/accounts.ts";
import { withStanding } from "../../src/core/cluster/membership/leave.ts";
import { ACCOUNTS_MAX } from "../../src/core/limits.ts";
import { type Account, type ClusterMap, SecurityMode, Standing } from "../../src/core/wire/generated/messages.ts";
import { Accounts } from "../../src/supernode/membership/accounts.ts";
import { MapInForce } from "../../src/supernode/membership/map-in-force.ts";
import { testMap } from "../client/fakes.ts";
import { codeFrom } from "../support/refusal.ts";
import { newcomer } from "./newcomer.ts";

const account = (name: string, role: Account["role"]): Account => {
  return { name, role, key: new Uint8Array(44), prefixes: ["/"], untilMs: 0, madeAtMs: 0 };
};
const MAP = testMap({
  nextNode: 4,
  security: { recovery: new Uint8Array(0), mode: SecurityMode.SECURE },
  accounts: [account("admin", "admin"), ...[1, 2, 3].map((number) => account(`dn-${number}`, "datanode"))],
});
const namesIn = (map: ClusterMap) => accountsIn(map).map(({ name }) => name);

function accountsOf() {
  const runtime = new FakeRuntime();
  const ignore = () => {};
  const maps = new MapInForce({ runtime, store: new MemoryMapStore(), map: MAP, expect: 0, onFatal: ignore });
  const certify = async (server: string): Promise<string> => `certificate of ${server}`;
  const holder = { certify, s3: new S3Secrets(newTlsKey(), runtime.random) };
  return { maps, accounts: new Accounts(maps, runtime, holder, async () => {}) };
}

test("DataNodes lose their keys at once, but one after the other", async () => {
  const { maps, accounts } = accountsOf();
  await accounts.remove("dn-2");
  expect(namesIn(maps.map)).toEqual(["admin", "dn-1", "dn-3"]);
  expect(await codeFrom(accounts.remove("dn-3"))).toBe("WRONG_STATE");
  expect(await codeFrom(accounts.remove("admin"))).toBe("WRONG_STATE");
});

test("a cluster that is full of tokens still lets go of them", async () => {
  const { maps, accounts } = accountsOf();
  const guests = Array.from({ length: ACCOUNTS_MAX }, (_, index) => account(`guest-${index}`, "reader"));
  await maps.change((map) => ({ map: { ...map, accounts: [...accountsIn(MAP), ...guests].slice(0, ACCOUNTS_MAX) } }));
  const anna = { ...account("anna", "reader"), key: publicPartOf(keyFromSeed(Buffer.from("anna"))) };
  const add = async () => await accounts.add({ account: anna, secretKey: "" });
  expect(await codeFrom(add())).toBe("OVERLOADED");
  await accounts.remove("guest-0");
  expect((await add()).name).toBe("anna");
  expect(namesIn(maps.map)).not.toContain("guest-0");
});

test("only a member whose keys were revoked gets new ones, and keeps its number", async () => {
  const { maps, accounts } = accountsOf();
  const enroll = async (fill: number, diskId: string) => (await accounts.enroll(newcomer(fill, diskId))).server;
  const disk = MAP.nodes.find(({ number }) => number === 1)?.diskId ?? "";
  expect([await enroll(1, "new disk"), await enroll(1, "new disk")]).toEqual(["dn-4", "dn-4"]);
  expect(await codeFrom(enroll(2, disk))).toBe("DISK_REFUSED");
  await accounts.remove("dn-1");
  expect([await enroll(2, disk), await enroll(2, disk)]).toEqual(["dn-1", "dn-1"]);
  expect(await codeFrom(enroll(3, disk))).toBe("DISK_REFUSED");
  expect(maps.map.security?.revoked).toEqual([account("dn-1", "datanode").key]); // so is its certificate
  expect(maps.map.nextNode).toBe(5);
});

test("a key that cannot sign gets no account, because each proof with it would be an error", async () => {
  const { accounts } = accountsOf();
  const key = generateKeyPairSync("x25519").publicKey.export({ type: "spki", format: "der" });
  expect(await codeFrom(accounts.enroll({ ...newcomer(1), key }))).toBe("BAD_REQUEST");
  expect(await codeFrom(accounts.add({ account: { ...account("eve", "reader"), key } }))).toBe("BAD_REQUEST");
});

test("a newcomer cannot take the key of somebody else for its own, and so their name or their rights", async () => {
  const { maps, accounts } = accountsOf();
  const anna = { ...account("anna", "admin"), key: newcomer(2).key };
  await accounts.add({ account: anna });
  const before = maps.map;
  const { tlsKey, proof } = newcomer(1);
  for (const stolen of [
    { ...newcomer(1), key: anna.key },
    { ...newcomer(2), tlsKey },
    { ...newcomer(2), tlsKey, proof },
  ])
    expect(await codeFrom(accounts.enroll(stolen))).toBe("ACCESS_DENIED");
  expect(maps.map).toBe(before);
});

test("the key of a DataNode is worthless as soon as it is declared dead", () => {
  expect(namesIn(withStanding(MAP, 2, Standing.DEAD))).toEqual(["admin", "dn-1", "dn-3"]);
  expect(namesIn(withStanding(MAP, 2, Standing.DRAINING))).toEqual(namesIn(MAP));
});

test("on one machine, only the tokens whose time has passed are marked as expired", async () => {
  const { maps, accounts } = accountsOf();
  const nowMs = new FakeRuntime().clock.wallMs();
  const tokens = [0, nowMs - 1, nowMs + 1].map((untilMs, at) => ({ ...account(`guest-${at}`, "reader"), untilMs }));
  await maps.change((map) => ({
    map: { ...map, nodes: map.nodes.map((node) => ({ ...node, hostId: "one" })), accounts: tokens },
  }));
  await accounts.markExpired();
  expect(accountsIn(maps.map).map(({ expired }) => expired === true)).toEqual([false, true, false]);
});
