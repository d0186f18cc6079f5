/** Upgrades to the next store level (P45) in a simulated cluster. Its old release is this program with a lower level. */
import { afterEach, beforeAll, expect, test } from "bun:test";
import type { Client } from "../../src/client/client.ts";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { codeOf, messageOf } from "../../src/core/base/errors.ts";
import { STORE_LEVEL } from "../../src/core/cluster/levels/store-level.ts";
import { standingOf } from "../../src/core/cluster/map/standing.ts";
import { diagnose } from "../../src/core/doctor/diagnose.ts";
import { LeaveStep, Standing } from "../../src/core/wire/generated/messages.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const REPLACE_AFTER_MS = 20_000;
const UPGRADE_NOW = "runs an older qdfs, and is refused. Upgrade all servers now";

let cluster: MemoryCluster;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

function start(nodes = 3): void {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes, partitions: 8, upgrades: true, replaceAfterMs: REPLACE_AFTER_MS });
}

function upgrade(...servers: readonly (number | "supernode")[]): void {
  for (const server of servers) cluster.upgrade(server);
  cluster.upgradeClients();
  cluster.runtime.advance(7_000);
}

const put = (client: Client, path: string, text: string) =>
  cluster.until(client.put(path, Buffer.from(text)).then(() => "done", codeOf));
const read = async (client: Client, path: string) => String(Buffer.from((await cluster.until(client.read(path))).bytes));
const standings = () => cluster.map.nodes.map(standingOf);

test("the old servers serve until two of three are upgraded, and the new ones from then on", async () => {
  start();
  const old = await cluster.client("old");
  const large = "large ".repeat(2_000);
  upgrade(1);
  expect([await put(old, "/small", "first"), await put(old, "/large", large)]).toEqual(["done", "done"]);
  expect(cluster.member(1).store.register("/small")).toBeUndefined();
  const client = await cluster.client("new");
  expect(await put(client, "/other", "early")).toBe("QUORUM_UNAVAILABLE");
  upgrade(2);
  expect(await put(old, "/small", "second")).toBe("QUORUM_UNAVAILABLE");
  expect([await read(client, "/small"), await read(client, "/large")]).toEqual(["first", large]);
  expect(await put(client, "/other", "late")).toBe("done");
});

test("the first leader of a level raises the map without the others, and a running old client stops for good", async () => {
  start();
  const old = await cluster.client("old");
  cluster.crash(3);
  upgrade("supernode", 1, 2);
  expect(cluster.member(1).store.diskState.map?.storeLevel).toBe(STORE_LEVEL);
  await put(old, "/a", "first"); // it fetches the map meanwhile
  const error = await cluster.until(old.put("/a", Buffer.from("second")).catch((error) => error));
  expect([error.code, error.message]).toEqual(["CLIENT_TOO_OLD", expect.stringContaining("Upgrade qdfs on this machine")]);
  expect(await cluster.until(old.status().catch(codeOf))).toBe("CLIENT_TOO_OLD");
  expect(await put(await cluster.client("new"), "/a", "third")).toBe("done");
});

test("a client that is stopped while its change is under way says that the outcome is unknown", async () => {
  start();
  const old = await cluster.client("old", 60_000);
  await put(old, "/a", "first");
  for (const node of [1, 2, 3]) cluster.network.link(`dn-${node}:1`, "old").cut = true; // the answers are lost
  const outcome = old.put("/a", Buffer.from("second"), { timeoutMs: 60_000 }).catch((error) => error);
  cluster.runtime.advance(100);
  upgrade("supernode", 1, 2, 3);
  const { code, message } = await cluster.until(outcome);
  expect([code, message]).toEqual(["OUTCOME_UNKNOWN", expect.stringContaining("refuses this older program")]);
  expect(await read(await cluster.client("new"), "/a")).toBe("second");
});

test("what old servers have acknowledged after the level rose is kept, even if one of them is lost", async () => {
  start(5);
  const old = await cluster.client("old");
  for (const other of ["super", "dn-1", "dn-2"]) cluster.network.setCut("old", `${other}:1`, true); // so it is not stopped
  upgrade("supernode", 1, 2);
  const written: string[] = [];
  for (let at = 0; at < 8; at += 1) if ((await put(old, `/f${at}`, `content ${at}`)) === "done") written.push(`${at}`);
  expect(written.length).toBeGreaterThan(0);
  cluster.crash(5);
  upgrade(3, 4);
  cluster.runtime.advance(2 * REPLACE_AFTER_MS);
  const client = await cluster.client("new");
  for (const at of written) expect(await read(client, `/f${at}`)).toBe(`content ${at}`);
});

test("a new leader replaces a missing DataNode, but not an old one, nor one that is off for its upgrade", async () => {
  start(5);
  cluster.crash(5);
  upgrade("supernode", 1, 2, 3);
  cluster.runtime.advance(2 * REPLACE_AFTER_MS);
  const expected = [...Array(4).fill(Standing.MEMBER), Standing.REPLACED];
  expect(standings()).toEqual(expected);
  cluster.crash(4);
  cluster.runtime.advance(REPLACE_AFTER_MS / 2);
  expect(standings()).toEqual(expected);
  cluster.runtime.advance(REPLACE_AFTER_MS);
  expect(standings()[3]).toBe(Standing.REPLACED);
});

test("an operator cannot give up a DataNode that is merely old", async () => {
  start(4);
  upgrade("supernode", 1, 2, 3);
  const { superNode } = cluster;
  const request = { dryRun: false, acceptLoss: true };
  const refusal = (call: Promise<unknown>) => cluster.until(call.catch(messageOf));
  const why = `dn-4 has not failed: it ${UPGRADE_NOW}`;
  expect(await refusal(superNode.leave({ node: 4, step: LeaveStep.REMOVE_DEAD, ...request }))).toStartWith(why);
  expect(await refusal(superNode.vacate({ nodes: [4], cancel: false, ...request }))).toStartWith(why);
});

test("status and the doctor name the old servers, and the doctor advises nothing else", async () => {
  start(4);
  cluster.crash(4);
  upgrade("supernode", 1, 2);
  const client = await cluster.client("new");
  const { alarms } = await cluster.until(client.status());
  expect(alarms.filter((alarm) => /^dn-[34]/.test(alarm))).toEqual([
    expect.stringContaining(`dn-3: ${UPGRADE_NOW}`),
    expect.stringContaining("dn-4: down"),
  ]);
  const [first, ...others] = diagnose(await cluster.until(client.examine()));
  expect([first?.kind, first?.what]).toEqual(["upgrade-unfinished", expect.stringMatching(/^dn-3 runs an older qdfs/)]);
  expect(others.filter(({ kind }) => kind === "node-down").map(({ what }) => what.slice(0, 4))).toEqual(["dn-4"]);
  expect(others.flatMap(({ fix }) => fix)).toEqual([]);
});

test("a DataNode takes no map of a lower level than its own", async () => {
  start();
  upgrade("supernode", 1, 2, 3);
  const { node, store } = cluster.member(1);
  const { version } = cluster.map;
  await cluster.until(node.adopt({ ...cluster.map, version: version + 1, storeLevel: STORE_LEVEL - 1 }));
  expect(store.diskState.map?.version).toBe(version);
});
