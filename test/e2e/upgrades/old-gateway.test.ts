/** Gateways, commands and servers of older releases, beside today's. They must err on the safe side. */
import { expect, test } from "bun:test";
import { SETTINGS_KNOWN_MS } from "../../../src/core/limits.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_1_0, RELEASE_0_3_0, RELEASE_0_5_0, releaseOf } from "../../support/old-release.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";

test.if(LONG)(
  "an old gateway serves nothing of a bucket with a Deny, and an old command that turns public off ends anonymous reads",
  async () => {
    const binary = releaseOf(RELEASE_0_1_0.commit);
    await using cluster = await startCluster();
    await using gateway = await S3Gateway.start(cluster);
    await using old = await S3Gateway.start({ binary, env: cluster.env });
    const effects = { denying: "Deny", granting: "Allow" };
    for (const [bucket, Effect] of Object.entries(effects)) {
      await gateway.send("PUT", `/${bucket}`);
      await gateway.send("PUT", `/${bucket}/a`, { body: "text" });
      await gateway.send("PUT", `/${bucket}/by-acl`, { body: "text", headers: { "x-amz-acl": "public-read" } });
      const body = JSON.stringify({
        Statement: { Effect, Principal: "*", Action: "s3:*Object", Resource: `arn:aws:s3:::${bucket}/a` },
      });
      expect((await gateway.send("PUT", `/${bucket}?policy`, { body })).status).toBe(204);
    }
    const statuses = (answers) => Promise.all(answers.map(async (answer) => (await answer).status));
    expect(await statuses(["GET", "PUT", "DELETE"].map((method) => old.send(method, "/denying/a")))).toEqual([500, 500, 500]);
    expect(await statuses([old.send("GET", "/granting/a")])).toEqual([200]);

    const anonymous = () => statuses(["a", "by-acl"].map((key) => fetch(`${gateway.ready.endpoint}/granting/${key}`)));
    expect(await anonymous()).toEqual([200, 200]);
    expect((await runCommand(binary, ["bucket", "set", "granting", "--public", "none"], { env: cluster.env })).exit).toBe(0);
    await Bun.sleep(SETTINGS_KNOWN_MS);
    expect(await anonymous()).toEqual([403, 403]);
  },
);

test.if(LONG)(
  "an old gateway refuses writes after a crashed deletion, until a new gateway writes or an old command deletes it",
  async () => {
    await using cluster = await startCluster({ binary: releaseOf(RELEASE_0_5_0.commit), nodes: 1, quorum: "n=1,w=1,r=1" });
    const env = { ...process.env, ...cluster.env };
    await using old = await S3Gateway.start(cluster);
    await using gateway = await S3Gateway.start({ binary: builtBinary(), env: cluster.env });
    const remedies = {
      written: () => gateway.send("PUT", "/written/new", { body: "text" }),
      again: () =>
        cluster.ok(["bucket", "rm", "again"]).then(() => cluster.ok(["bucket", "create", "again", "--versions", "on"])),
    };
    for (const [name, remedy] of Object.entries(remedies)) {
      await cluster.ok(["bucket", "create", name, "--versions", "on"]);
      const deletion = Bun.spawn([builtBinary(), "bucket", "rm", name], { env });
      while (deletion.exitCode === null && (await (await old.send("GET", "/")).text()).includes(name)) await Bun.sleep(10);
      deletion.kill("SIGKILL");
      await Bun.sleep(SETTINGS_KNOWN_MS);
      expect((await old.send("PUT", `/${name}/a`, { body: "text" })).status).toBe(403);
      await remedy();
      await Bun.sleep(SETTINGS_KNOWN_MS);
      expect((await old.send("PUT", `/${name}/a`, { body: "text" })).status).toBe(200);
      expect(await (await old.send("GET", `/${name}?versioning`)).text()).toContain("Enabled");
    }
  },
);

test.if(LONG)("a new quota counts deleted objects on old servers, and old programs keep working with it", async () => {
  await using cluster = await startCluster({ binary: releaseOf(RELEASE_0_3_0.commit), nodes: 1, quorum: "n=1,w=1,r=1" });
  const { env } = cluster;
  const today = async (...words: string[]) =>
    JSON.parse(String((await runCommand(builtBinary(), [...words, "--json"], { env })).stdout));
  await cluster.ok(["bucket", "create", "team", "--versions", "on", "--quota", "10"]);
  await using old = await S3Gateway.start(cluster);
  await old.send("PUT", "/team/a", { body: "12345678" });
  await old.send("DELETE", "/team/a");
  for (const words of [["du"], ["bucket", "ls"]])
    expect(await today(...words)).toMatchObject({ currentBytes: 0, oldVersionBytes: 0, trashBytes: 8 });
  const { stdout } = await runCommand(builtBinary(), ["du", "--reclaimable"], { env });
  expect(String(stdout)).toContain("trash: 8 B");
  expect((await today("doctor")).findings.map(({ kind }) => kind)).toContain("quota-misses-versions");

  await today("bucket", "set", "team", "--quota", "10");
  await cluster.ok(["bucket", "set", "team", "--public", "read"]);
  await using gateway = await S3Gateway.start({ binary: builtBinary(), env });
  expect((await gateway.send("PUT", "/team/b", { body: "12345678" })).status).toBe(403);
  expect((await old.send("PUT", "/team/b", { body: "12345678" })).status).toBe(200);
});
