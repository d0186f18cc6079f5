/** S3 tools and a webhook use a gateway, while the leader of three SuperNodes is killed, and the next one frozen. */
import { expect, test } from "bun:test";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "../../../src/client/connect.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { Receiver } from "../../frontends/s3/receiver.ts";
import { bytesOf, makeTree, scratch, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";

const RULES = `<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::index:webhook</Queue>
  <Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>`;
const FAULTS = ["SIGKILL", "SIGSTOP"] as const;

/** In a secure cluster, with a token and an S3 key of its own. */
async function startGateway(cluster: LocalCluster, isSecure: boolean, flags: readonly string[]): Promise<S3Gateway> {
  if (!isSecure) return await S3Gateway.start(cluster, {}, flags);
  const [{ token }] = await cluster.rows(["token", "create", "--role", "gateway", "--name", "gateway"]);
  const [key] = await cluster.rows(["token", "create", "--s3", "--role", "writer", "--policies", "--name", "tools"]);
  return (await S3Gateway.start(cluster, { QDFS_SUPERNODE: token }, flags)).as(key);
}

/** Runs a script in bash, with rclone and restic set up for the gateway. rclone does not try anything twice. */
function toolsOf({ ready }: S3Gateway, dir: string) {
  const env = {
    ...{ PATH: process.env.PATH, HOME: dir, AWS_EC2_METADATA_DISABLED: "true" },
    ...{ AWS_ACCESS_KEY_ID: ready.accessKey, AWS_SECRET_ACCESS_KEY: ready.secretKey },
    ...{ RCLONE_CONFIG: "/dev/null", RCLONE_RETRIES: "1", RCLONE_LOW_LEVEL_RETRIES: "1", RCLONE_CONFIG_S3_TYPE: "s3" },
    ...{ RCLONE_CONFIG_S3_PROVIDER: "Other", RCLONE_CONFIG_S3_ENV_AUTH: "true", RCLONE_CONFIG_S3_ENDPOINT: ready.endpoint },
    ...{ RESTIC_REPOSITORY: `s3:${ready.endpoint}/restic`, RESTIC_PASSWORD: "secret" },
  };
  return async (script: string) => {
    const { exit, stderr } = await runCommand("bash", ["-ec", `cd; ${script}`], { env, timeoutMs: 600_000 });
    expect({ script, exit, errors: stderr.match(/.*(error|retrying).*/gi) }).toEqual({ script, exit: 0, errors: null });
  };
}

test.if(LONG).each(["open", "secure"])("in a cluster that is %s, nobody notices a take-over", async (kind) => {
  await installClients();
  using receiver = new Receiver();
  using dir = scratch();
  await using cluster = await startCluster({ supernodes: 3, superFlags: kind === "secure" ? ["--secure"] : [] });
  await using stack = new AsyncDisposableStack();
  const admin = stack.adopt(await connect({ addresses: [cluster.address], cacheDir: null }), (client) => client.close());
  const gateway = stack.use(await startGateway(cluster, kind === "secure", ["--webhook", `index=${receiver.url}`]));
  for (const bucket of ["web", "rclone", "restic"]) expect((await gateway.send("PUT", `/${bucket}`)).status).toBe(200);
  expect((await gateway.send("PUT", "/web?notification", { body: RULES })).status).toBe(200);
  if (kind === "secure") {
    // This token is older than two of the SuperNodes.
    await cluster.ok(["login", cluster.supernode.ready.admin]);
    const [{ addresses }] = await cluster.rows(["cluster", "ls"]);
    expect(addresses.toSorted()).toEqual(cluster.supernodes.map(({ ready }) => ready.grpc).toSorted());
  }
  const run = toolsOf(gateway, dir.path);
  for (const tree of ["synced", "saved"]) makeTree(join(dir.path, tree), 40);
  await run("restic init");

  const keys: string[] = [];
  const steps: Record<string, (round: number) => Promise<unknown>> = {
    rclone: async (round) => {
      rmSync(join(dir.path, "synced", `round ${round - 1}`), { force: true });
      writeFileSync(join(dir.path, "synced", `round ${round}`), bytesOf(100_000, round));
      await run("rclone sync synced s3:rclone; rclone check synced s3:rclone");
    },
    restic: async (round) => {
      writeFileSync(join(dir.path, "saved", `round ${round}`), bytesOf(100_000, round));
      await run("restic backup saved");
    },
    objects: async (round) => {
      const key = `object-${String(round).padStart(6, "0")}`;
      expect((await gateway.send("PUT", `/web/${key}`, { body: key })).status).toBe(200);
      keys.push(key);
      expect(await (await gateway.send("GET", `/web/${key}`)).text()).toBe(key);
      expect(await (await gateway.send("GET", `/web?list-type=2&prefix=${key}`)).text()).toContain(`<Key>${key}</Key>`);
    },
  };
  const rounds = { rclone: 0, restic: 0, objects: 0 };
  let failure: unknown;
  let isOver = false;
  const users = Object.entries(steps).map(async ([name, step]) => {
    try {
      for (; !isOver; await Bun.sleep(100)) await step(++rounds[name]);
    } catch (error) {
      failure ??= error;
    }
  });
  /** Until each user has begun and ended another round. */
  const untilAllGoOn = async (what: string) => {
    const before = { ...rounds };
    await until(() => failure !== undefined || Object.keys(rounds).every((name) => rounds[name] > before[name] + 1), what);
    if (failure !== undefined) throw failure;
  };

  try {
    for (const [at, signal] of FAULTS.entries()) {
      await untilAllGoOn("rounds with all members");
      const leader = await cluster.leader();
      if (signal === "SIGKILL") await leader.stop(signal);
      else leader.signal(signal);
      const newContainer = { env: { XDG_CACHE_HOME: join(dir.path, `cache-${at}`) } };
      expect((await cluster.ok(["ls", "/"], newContainer)).stderr).toBe("");
      await admin.setQuorum({ n: 3, w: 2, r: 2, name: at % 2 === 0 ? "custom" : "majority", dryRun: false });
      await untilAllGoOn(`rounds after ${signal}`);
      await until(() => receiver.events.includes(`Put ${keys.at(-20) ?? keys[0]}`), `notifications after ${signal}`);
      if (signal === "SIGKILL") await leader.start();
      else leader.signal("SIGCONT");
      await cluster.waitFor(({ supernodesMayFail }) => supernodesMayFail === 1);
    }
  } finally {
    isOver = true;
    await Promise.all(users);
  }
  if (failure !== undefined) throw failure;

  await run("restic check --read-data; restic restore latest --target copy; diff -r saved copy/saved");
  await until(() => keys.every((key) => receiver.events.includes(`Put ${key}`)), "all notifications");
  // After gaps, it would have been told of all objects again at each take-over.
  expect(receiver.events.filter((event) => event === `Put ${keys[0]}`).length).toBeLessThan(1 + FAULTS.length);
});
