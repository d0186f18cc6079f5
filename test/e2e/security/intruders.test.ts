/** What attackers achieve in a secure cluster of real processes. Each attack was once done to an open cluster. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import { connect } from "../../../src/client/connect.ts";
import { onBehalfOf } from "../../../src/core/access/credentials.ts";
import type { Credentials } from "../../../src/core/ports.ts";
import { Want } from "../../../src/core/wire/generated/messages.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { bytesOf, putText, startCluster, until } from "../../support/harness.ts";
import {
  calls,
  commands,
  credentialsIn,
  forgeries,
  Intruder,
  impostures,
  type KnownReplicaState,
  refusals,
  refuseDisk,
  stolenFrom,
  strangers,
} from "../../support/intruder.ts";
import { codeFrom } from "../../support/refusal.ts";

const PAY = "/secret/pay";

let cluster: LocalCluster;
/** The tokens of a reader of everything, of a writer in /photos, and of an S3 gateway. */
let reader = "";
let writer = "";
let gateway = "";
let known: KnownReplicaState;
let before: unknown;
beforeAll(async () => {
  cluster = await startCluster({ superFlags: ["--secure"] });
  [reader, writer, gateway] = await Promise.all([
    tokenFor("--role", "reader", "--name", "anna"),
    tokenFor("--role", "writer", "--prefix", "/photos", "--name", "camera"),
    tokenFor("--role", "gateway", "--name", "s3"),
    tokenFor("--s3", "--role", "writer", "--name", "backup"),
    putText(cluster, PAY, "pay Alice 10 EUR"),
    cluster.ok(["put", "-", "/secret/large"], { stdin: bytesOf(100_000) }),
  ]);
  using anna = new Intruder(await credentialsIn(reader));
  const { grpc } = cluster.node(0).ready;
  const { map } = await anna.server(grpc).getMap();
  const { held } = await anna.ask(grpc, { read: { path: PAY, want: Want.HEAD, version: 0 } });
  if (!held) throw new Error("the replica does not hold the file");
  known = { path: PAY, held, map };
  before = await state();
});
afterAll(() => cluster?.stop());

async function tokenFor(...flags: readonly string[]): Promise<string> {
  const [made] = await cluster.rows<{ readonly token: string }>(["token", "create", ...flags, "--wait", "5m"]);
  return made?.token ?? "";
}

/** All that the attacks would change. */
async function state(): Promise<unknown> {
  using admin = new Intruder(await credentialsIn(cluster.address));
  const maps = [cluster.supernode, ...cluster.nodes].map(async ({ ready }) => {
    const { map } = await admin.server(ready.grpc).getMap();
    const { clusterId, generation, policy, nodes, gone, accounts = [] } = map;
    const members = nodes.map(({ number, diskId, grpc, standing }) => ({ number, diskId, grpc, standing }));
    return { clusterId, generation, policy, members, gone, accounts: accounts.map(({ name }) => name).sort() };
  });
  const shown = [
    ["ls", "-r", "/"],
    ["versions", PAY],
    ["cat", PAY],
  ].map((args) => cluster.ok(args));
  return { maps: await Promise.all(maps), shown: (await Promise.all(shown)).map(({ stdout }) => stdout.toString()) };
}

async function attacksBy(credentials: Credentials) {
  using who = new Intruder(credentials);
  const { grpc, http } = cluster.node(0).ready;
  const supernode = cluster.supernode.ready.grpc;
  return await refusals({
    ...who.askAll(grpc, { ...forgeries(known, 0), ...commands(known) }),
    ...calls(who, supernode, grpc, known),
    ...impostures(who, supernode, known),
    chunk: who.putChunk(http, PAY),
  });
}

const allDenied = (codes: Readonly<Record<string, unknown>>) =>
  expect(codes).toEqual(Object.fromEntries(Object.keys(codes).map((name) => [name, "ACCESS_DENIED"])));

test("nobody without a token changes anything", async () => {
  for (const stranger of await strangers(reader)) allDenied(await attacksBy(stranger));
  expect(await state()).toEqual(before);
});

test("a reader and a writer change nothing beyond their directories", async () => {
  for (const token of [reader, writer]) allDenied(await attacksBy(await credentialsIn(token)));
  expect(await state()).toEqual(before);
});

test("every attack fails for an S3 gateway, whomever it names, and for somebody who names the owner of an S3 key", async () => {
  const own = await credentialsIn(gateway);
  const others = [onBehalfOf("admin", own), onBehalfOf("dn-1", own), onBehalfOf("backup", await credentialsIn(writer))];
  for (const credentials of [own, ...others]) allDenied(await attacksBy(credentials));
  expect(await state()).toEqual(before);
});

test("a reader cannot hide a request behind one that it may send", async () => {
  const { grpc } = cluster.node(0).ready;
  const harmless = [{ suspect: { path: PAY } }, { read: { path: PAY, want: Want.BALLOT, version: 0 } }];
  const hidden = { settle: { settle: { path: PAY, budgetMs: 1_000 } }, ...forgeries(known, 0), ...commands(known) };
  for (const shown of harmless) {
    for (const [name, body] of Object.entries(hidden)) {
      using who = new Intruder(await credentialsIn(reader));
      expect([name, await codeFrom(who.ask(grpc, { ...body, ...shown }))]).toEqual([name, "NODE_SILENT"]); // the session has ended
    }
  }
  expect(await state()).toEqual(before);
});

test("a reader cannot use up the counters for ballots (P4)", async () => {
  const { grpc } = cluster.node(0).ready;
  using who = new Intruder(await credentialsIn(reader), 0, { current: () => 2 ** 39, observe: () => {} });
  await who.ask(grpc, { read: { path: PAY, want: Want.BALLOT, version: 0 } });
  expect((await who.server(grpc).getMap()).counter).toBeLessThan(2 ** 39);
});

test("the keys of one DataNode are worth nothing against another, or against the cluster", async () => {
  const stolen = stolenFrom(join(cluster.dir, "dn1"));
  const supernode = cluster.supernode.ready.grpc;
  const { grpc } = cluster.node(1).ready;
  const { prepare = {}, forge = {} } = forgeries(known, 2);
  using posing = new Intruder(stolen, 2);
  expect(await codeFrom(posing.ask(grpc, forge))).toBe("ACCESS_DENIED");
  using who = new Intruder(stolen, 1);
  for (const body of [prepare, forge]) expect(await codeFrom(who.ask(grpc, body))).toBe("BAD_REQUEST"); // not its own ballot
  const { map = {}, rescan = {} } = commands(known);
  expect(await codeFrom(who.ask(grpc, map))).toBe("BAD_REQUEST"); // the SuperNode has not signed it
  allDenied(
    await refusals({
      rescan: who.ask(grpc, rescan),
      ...calls(who, supernode, grpc, known),
      ...impostures(who, supernode, known),
    }),
  );
  expect(await state()).toEqual(before);
});

test("a DataNode cannot use up the counters of another one (P4)", async () => {
  const { grpc } = cluster.node(0).ready;
  let counter = 0;
  const leaping = { current: () => (counter += 2 ** 39), observe: () => {} };
  using who = new Intruder(stolenFrom(join(cluster.dir, "dn3")), 3, leaping);
  for (let i = 0; i < 200; i += 1) await who.ask(grpc, { sequence: {} });
  expect((await who.server(grpc).getMap()).counter).toBeLessThan(2 ** 28);
  await putText(cluster, "/photos/after", "written");
});

test("two DataNodes cannot end another one by refusing its disk", async () => {
  const { grpc, id } = cluster.node(0).ready;
  for (const node of [2, 3])
    expect(await refuseDisk(grpc, node, stolenFrom(join(cluster.dir, `dn${node}`)))).toBe("it is a copy");
  for (const node of [2, 3]) {
    const warning = `dn-${node} refuses this disk, but cannot prove that it is right`;
    await until(() => cluster.node(0).stderr().includes(warning), `${id} warns of dn-${node}`);
  }
  await cluster.waitFor(({ state }) => state === "ok");
  expect(cluster.node(0).running).toBe(true);
});

test("a writer in one directory reaches nothing outside, whatever its client asks for", async () => {
  using admin = new Intruder(await credentialsIn(cluster.address));
  using camera = new Intruder(await credentialsIn(writer));
  const { grpc, http } = cluster.node(0).ready;
  const path = PAY;
  const client = await connect({ addresses: [cluster.address], cacheDir: null });
  const { version } = await client.stat("/secret/large");
  await client.close();
  const chunk = `${version.extents[0]?.upload}-0`;
  expect((await admin.bulk.getChunk(http, chunk)).length).toBe(100_000);
  const change = { operation: { stamp: 1, random: "0123456789abcdef" }, attempt: 1, budgetMs: 1_000, ack: 0 };
  const copy = { from: path, version: 1, random: "", writtenAtMs: 0, by: "" };
  const bodies = {
    read: { read: { path, want: Want.CONTENT, version: 0 } },
    fetch: { fetch: { path, random: "" } },
    settle: { settle: { path, budgetMs: 1_000 } },
    confirm: { confirm: { path, upload: "0123456789abcdef", indexes: [0], configurations: [1] } },
    suspect: { suspect: { path } },
    remove: { mutate: { ...change, path, remove: { writtenAtMs: 0, by: "" } } },
    copy: { mutate: { ...change, path: "/photos/stolen", copy } },
  };
  const control = camera.server(cluster.supernode.ready.grpc);
  const names = (prefix: string) =>
    control.names({ prefix, delimiter: "", after: "", limit: 0, deleted: false, eventual: false });
  const codes = await refusals({
    ...camera.askAll(grpc, bodies),
    usage: control.usage({ prefix: "/secret" }),
    names: names("/secret/"),
    neighbours: names("/photos"), // also begins /photos-private
    chunk: camera.bulk.getChunk(http, chunk),
    put: camera.putChunk(http, path),
  });
  allDenied(codes);
  const again = { mutate: { ...change, attempt: 2, path, remove: { writtenAtMs: 0, by: "" } } };
  expect(await codeFrom(camera.ask(grpc, again))).toBe("OUTCOME_UNKNOWN"); // the first attempt may have been allowed (P13)
});
