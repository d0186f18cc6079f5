/** Strict buckets and a binding retention beside version 0.5.0. */
import { expect, test } from "bun:test";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, scratch, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_5_0, releaseOf } from "../../support/old-release.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";

const ONE_NODE = { nodes: 1, quorum: "n=1,w=1,r=1" };

async function retain(gateway: S3Gateway, days: number): Promise<void> {
  const rule = `<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>${days}</Days></DefaultRetention></Rule>`;
  const body = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>${rule}</ObjectLockConfiguration>`;
  expect((await gateway.send("PUT", "/work?object-lock", { body })).status).toBe(200);
}

test.if(LONG)("0.5.0 keeps and restores a binding retention, and its servers rule out --strict", async () => {
  const binary = releaseOf(RELEASE_0_5_0.commit);
  using dir = scratch();
  await using cluster = await startCluster({ binary, ...ONE_NODE });
  const today = (words: string[], env = cluster.env) => runCommand(builtBinary(), words, { env });
  const exemptions = async (env = cluster.env): Promise<string> => {
    const { exit, stderr } = await today(["bucket", "access", "work"], env);
    expect(exit).toBe(0);
    return String(stderr);
  };
  await cluster.ok(["bucket", "create", "work", "--versions", "on"]);
  await using old = await S3Gateway.start(cluster);
  await using gateway = await S3Gateway.start({ binary: builtBinary(), env: cluster.env });
  await retain(old, 1);
  await retain(gateway, 1);
  expect(await exemptions()).toContain("the default retention of the bucket work does not bind");
  await retain(gateway, 2);
  await cluster.ok(["bucket", "set", "work", "--public", "read"]);
  expect(String((await today(["bucket", "set", "work", "--quota", "1MiB", "--strict", "on"])).stderr)).toContain("WRONG_STATE");
  expect(await exemptions()).not.toContain("does not bind");

  const [backup, key] = [`${dir.path}/backup`, { QDFS_BACKUP_KEY_FILE: `${dir.path}/key` }];
  expect(await today(["backup", "--to", backup, "--init"], { ...cluster.env, ...key })).toMatchObject({ exit: 0 });
  expect(await today(["backup", "--to", backup], { ...cluster.env, ...key })).toMatchObject({ exit: 0 });
  await using restored = await startCluster(ONE_NODE);
  const env = { ...restored.env, ...key };
  expect(await runCommand(binary, ["restore-backup", "--from", backup], { env })).toMatchObject({ exit: 0 });
  expect(await exemptions(env)).not.toContain("does not bind");
  await restored.ok(["bucket", "set", "work", "--strict", "on"]);
  expect(await runCommand(binary, ["bucket", "set", "work", "--quota", "1MiB"], { env })).toMatchObject({ exit: 0 });
  expect(await exemptions(env)).not.toContain("does not bind");
});
