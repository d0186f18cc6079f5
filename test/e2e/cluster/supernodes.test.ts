/** Several SuperNodes as real processes: keys, take-overs, a lost majority, and growing out of the release before. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { HttpControlDialer } from "../../../src/adapters/transport/http/control.ts";
import { askCertificate } from "../../../src/adapters/transport/http/introduction.ts";
import { type Client, connect } from "../../../src/client/connect.ts";
import { credentialsOf } from "../../../src/core/access/credentials.ts";
import { keyFromSeed } from "../../../src/core/access/keys.ts";
import { tokenIn } from "../../../src/core/access/token.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { ServerProcess } from "../../../src/tools/server-process.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { builtBinary, fails, putText, scratch, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

useFewPartitions();

/** The SuperNodes of a cluster, and a client that watches them. */
class Members implements AsyncDisposable {
  readonly all: ServerProcess[];
  readonly #cluster: LocalCluster;
  #client: Client | undefined;

  constructor(cluster: LocalCluster) {
    this.#cluster = cluster;
    this.all = [cluster.supernode];
  }

  /** A further one, not started yet. */
  add(...flags: readonly string[]): ServerProcess {
    const data = join(this.#cluster.dir, `member-${this.all.length + 1}`);
    const args = (port: string) => ["--port", port, "--http-port", "0", "--data", data, ...flags];
    const member = new ServerProcess(builtBinary(), "supernode", args, data, this.#cluster.env);
    this.all.push(member);
    return member;
  }

  /** Waits until one leads, and this many more may fail. Resolves with the leader. */
  async leader(mayFail: number, except?: ServerProcess): Promise<ServerProcess> {
    this.#client ??= await connect({ addresses: [this.#cluster.address], cacheDir: null, runtime: realRuntime("quiet") });
    return await until(async () => {
      const status = await this.#client.status().catch(() => undefined);
      const address = status?.supernodes.find(({ leads }) => leads)?.address;
      const leader = this.all.find((member) => member.running && member !== except && member.ready.grpc === address);
      return status?.supernodesMayFail === mayFail && leader;
    }, `a leader, and ${mayFail} that may fail`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client?.close();
    await Promise.all(this.all.map((member) => member.stop()));
  }
}

describe("a secure cluster with three SuperNodes", () => {
  let cluster: LocalCluster;
  let members: Members;
  /** The same token, for one server only. */
  const at = (token: string, { ready }: ServerProcess) => ({ env: { QDFS_SUPERNODE: token.replace(/@.*/, `@${ready.grpc}`) } });

  beforeAll(async () => {
    cluster = await startCluster({ superFlags: ["--secure"] });
    members = new Members(cluster);
  });
  afterAll(async () => {
    await members?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  test("they join at the same time with the recovery key, and nobody joins without it", async () => {
    const { grpc, recoveryKey } = cluster.supernode.ready;
    const keyless = ["supernode", "--port", "0", "--http-port", "0", "--data", join(cluster.dir, "keyless"), "--join", grpc];
    expect((await fails(cluster, Exit.DENIED, keyless)).stderr).toContain("--recovery-key");
    const joining = [members.add("--join", grpc), members.add("--join", grpc)];
    const ready = await Promise.all(joining.map((member) => member.start("--recovery-key", recoveryKey)));
    expect(ready.map(({ id }) => id).sort()).toEqual(["sn-2", "sn-3"]);
    expect(await members.leader(1)).toBe(cluster.supernode);
    expect((await cluster.run(["security", "mixed"])).stderr).toContain("one SuperNode");
  });

  test("a call that is passed on has the rights of its caller, and is audited under that name", async () => {
    const [{ token }] = await cluster.rows<{ token: string }>(["token", "create", "--role", "reader", "--name", "anna"]);
    const standby = members.all[1];
    const call = await controlAt(token, standby);
    expect((await call.status({ eventual: true })).supernodes.map(({ leads }) => leads)).toEqual([true, false, false]);
    await expect(call.removeSuperNode({ number: 3, dryRun: false })).rejects.toMatchObject({ code: "ACCESS_DENIED" });
    await (await controlAt(cluster.address, standby)).removeAccount({ name: "anna" });
    await expect(call.status({ eventual: true })).rejects.toMatchObject({ code: "ACCESS_DENIED" });
    const entries = await cluster.rows<{ server: string; who: string; what: string }>(["audit"]);
    expect(entries.filter(({ what }) => what === "token revoke anna")).toMatchObject([{ server: "sn-1", who: "admin" }]);
  });

  test.if(LONG).each(["SIGKILL", "SIGSTOP", "SIGTERM"] as const)(
    "after %s of the leader, another one takes over",
    async (signal) => {
      const old = await members.leader(1);
      old.signal(signal);
      await putText(cluster, `/${signal}`, signal);
      await members.leader(0, old);
      expect((await cluster.ok(["ls", "/"])).stdout.toString()).toContain(signal);
      await cluster.ok(["token", "create", "--role", "reader", "--name", signal]);
      if (signal === "SIGSTOP") old.signal("SIGCONT");
      else await old.stop().then(() => old.start()); // without the recovery key
      await members.leader(1, old);
      await cluster.ok(["token", "revoke", signal], at(cluster.address, old));
    },
  );

  test.if(LONG)("the audit logs of all of them are whole, and a new DataNode joins at one that stands by", async () => {
    const logs = await cluster.rows<{ server: string }>(["audit", "verify"]);
    expect(logs.map(({ server }) => server).slice(0, 3)).toEqual(["sn-1", "sn-2", "sn-3"]);
    const leader = await members.leader(1);
    const [{ token }] = await cluster.rows<{ token: string }>(["token", "create", "--node"]);
    const standby = members.all.find((member) => member !== leader);
    const data = join(cluster.dir, "dn4");
    const flags = ["--http-port", "0", "--data", data, "--supernode", at(token, standby).env.QDFS_SUPERNODE];
    const node = new ServerProcess(builtBinary(), "datanode", (port) => ["--port", port, ...flags], data, cluster.env);
    cluster.nodes.push(node);
    expect((await node.start()).id).toBe("dn-4");
  });

  test.if(LONG)("without a majority files and listings work, and --without-others goes on alone", async () => {
    const [first, second, third] = members.all;
    await Promise.all([first.stop(), second.stop()]);
    await putText(cluster, "/minority", "still");
    expect((await cluster.ok(["ls", "/"])).stdout.toString()).toContain("minority");
    await until(async () => (await cluster.run(["status"])).stdout.includes("there is no majority"), "the alarm");
    await third.stop("SIGTERM");
    await third.start("--without-others");
    await cluster.ok(["token", "create", "--role", "reader", "--name", "later"]);
    await first.start().catch(() => undefined); // it may end before it is ready
    await until(() => !first.running, "the end of a member that was struck off");
    expect([first.stderr().includes("sn-1 was removed"), await textOf(cluster, "/minority")]).toEqual([true, "still"]);
  });
});

/** A connection to this very server, with the rights of a token. */
async function controlAt(text: string, { ready }: ServerProcess) {
  const runtime = realRuntime("quiet");
  const token = { ...tokenIn([text]), addresses: [ready.grpc] };
  const credentials = credentialsOf(await askCertificate(runtime, token), keyFromSeed(token.seed));
  return new HttpControlDialer(runtime, credentials).connect(ready.grpc);
}

test.if(LONG)("encrypted SuperNodes keep their votes sealed, and each can make a backup that the same key opens", async () => {
  using keys = scratch();
  writeFileSync(join(keys.path, "key"), randomBytes(32), { mode: 0o600 });
  const encrypt = ["--encrypt", "--key-file", join(keys.path, "key")];
  await using cluster = await startCluster({ superFlags: encrypt });
  await using members = new Members(cluster);
  const joining = ["--join", cluster.address];
  await expect(members.add(...joining).start()).rejects.toThrow("--encrypt");
  for (const _ of [2, 3]) await members.add(...joining, ...encrypt).start();
  await members.leader(1);
  await cluster.supernode.stop();
  await members.leader(0);
  const file = join(cluster.dir, "backup");
  await cluster.ok(["backup", "--map-only", file], { env: { QDFS_SUPERNODE: members.all[2].ready.grpc } });
  await cluster.ok(["restore-backup", file, "--data", join(cluster.dir, "restored"), ...encrypt]);
  await members.all[2].stop("SIGTERM");
  expect(readFileSync(join(cluster.dir, "member-3", "map.db")).includes(cluster.node(0).ready.grpc)).toBe(false);
});

test.if(LONG)(
  "new keys at one of three SuperNodes strike off the others, and empty ones join with the new recovery key",
  async () => {
    await using cluster = await startCluster({ superFlags: ["--secure"] });
    await using members = new Members(cluster);
    const { grpc, recoveryKey } = cluster.supernode.ready;
    for (const _ of [2, 3]) await members.add("--join", grpc).start("--recovery-key", recoveryKey);
    await members.leader(1);
    await putText(cluster, "/a", "before");
    await Promise.all(members.all.map((member) => member.stop("SIGTERM")));
    const [, second, third] = members.all;
    renameSync(join(second.ready.dataDir, "keys.json"), join(second.ready.dataDir, "old-keys.json"));
    const renewed = await second.start("--new-keys");
    expect(renewed.id).toBe("sn-2");
    await third.start().catch(() => undefined); // it may end before it is ready
    await until(() => !third.running, "the end of a member with the old keys");
    const fourth = members.add("--join", renewed.grpc, "--recovery-key", renewed.recoveryKey);
    await expect(fourth.start()).rejects.toThrow("qdfs security secure");
    const admin = { env: { QDFS_SUPERNODE: renewed.admin } };
    for (const node of cluster.nodes) {
      await node.stop("SIGTERM");
      await node.start("--supernode", renewed.join);
    }
    await cluster.ok(["security", "secure"], admin);
    await fourth.start();
    expect(await textOf(cluster, "/a", admin)).toBe("before");
  },
);

test.if(LONG).each([[[]], [["--secure"]]])(
  "after --restored, another SuperNode does not start, and is told to join (%j)",
  async (superFlags) => {
    await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1", superFlags });
    await using members = new Members(cluster);
    const { grpc, recoveryKey } = cluster.supernode.ready;
    const key = recoveryKey === undefined ? [] : ["--recovery-key", recoveryKey];
    for (const _ of [2, 3]) await members.add("--join", grpc).start(...key);
    await members.leader(1);
    await Promise.all([...members.all, cluster.node(0)].map((server) => server.stop("SIGKILL")));
    await cluster.supernode.start("--restored");
    await expect(members.all[1].start()).rejects.toThrow("`qdfs supernode --join HOST:PORT --data DIR`, with an empty DIR");
    await cluster.node(0).start();
    await members.add("--join", grpc).start(...key);
  },
);
