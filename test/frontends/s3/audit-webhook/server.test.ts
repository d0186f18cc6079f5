/** Audit webhooks of the executable, with several gateway processes. */
import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { builtBinary } from "../../../support/harness.ts";
import { LONG } from "../../../support/long.ts";
import { until } from "../../../support/patience.ts";
import { launch } from "../../../support/qdfs-server.ts";
import { S3Caller } from "../../../support/s3-caller.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { startCollector } from "./collector.ts";

const newDir = temporaryDirs();
type Server = Awaited<ReturnType<typeof launch>>;
type Collector = ReturnType<typeof startCollector>;

const variables = (settings: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(
    Object.entries({ ENABLE: "on", ...settings }).map(([name, value]) => [`MINIO_AUDIT_WEBHOOK_${name}`, value]),
  );

/** Each request has a connection of its own, so that all gateways get some. Returns their IDs. */
async function request(server: Server, count: number): Promise<string[]> {
  const caller = new S3Caller({ ...server, region: "us-east-1" });
  const send = () => caller.send("GET", "/", { headers: { connection: "close" } });
  const answers = await Promise.all(Array.from({ length: count }, send));
  return answers.map(({ headers }) => headers.get("x-amz-request-id") ?? "").sort();
}

const idsIn = (collector: Collector): string[] => [...new Set(collector.entries().map(({ requestID }) => requestID))].sort();

async function doctor(server: Server, root: string): Promise<string> {
  const env = { HOME: `${root}/.qdfs/home`, QDFS_SUPERNODE: (await server.ready).supernode };
  return await Bun.$`${builtBinary()} doctor --json`.env(env).nothrow().text();
}

async function stop({ child, exited }: Server): Promise<void> {
  child.kill("SIGTERM");
  await exited;
}

test.if(LONG)("the doctor and the metrics count what all gateways drop, and the other webhook gets everything", async () => {
  await using failing = startCollector();
  await using working = startCollector();
  failing.status = 503;
  const root = newDir();
  const env = { ...variables({ ENDPOINT: `${failing.url}?key=hush`, QUEUE_SIZE: "3" }), QDFS_AUDIT_WEBHOOK_TOKEN: "token" };
  const flags = ["--gateways", "2", "--public-metrics", "--audit-webhook", working.url];
  await using server = await launch(root, flags, builtBinary(), env);
  await server.ready;
  const ids = await request(server, 60);
  await until(async () => (await doctor(server, root)).includes("webhook _: 54 dropped"), "both gateways report", 30_000);
  expect(await doctor(server, root)).toContain("webhook _: the collector answers with status 503");
  const metrics = await (await fetch(`${server.endpoint}/minio/v2/metrics/cluster`)).text();
  expect(metrics).toMatch(/^qdfs_audit_webhook_dropped_total\{.*webhook="_".*\} 54$/m);
  failing.status = 200;
  await until(async () => !(await doctor(server, root)).includes("audit-webhook-fails"), "the failure has ended", 30_000);
  ids.push(...(await request(server, 20)));
  await stop(server);
  expect(idsIn(working)).toEqual(ids.sort());
  expect(working.posts[0]?.authorization).toBe("Bearer token");
  expect(server.log()).not.toContain("hush");
});

test.if(LONG)(
  "with QUEUE_DIR, entries survive an outage and a restart, and reach a collector that wants a certificate",
  async () => {
    const [root, certs, queue] = [newDir(), newDir(), newDir()];
    const subject = ["-subj", "/CN=collector", "-addext", "subjectAltName=IP:127.0.0.1"];
    await Bun.$`openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out cert ${subject}`.cwd(certs).quiet();
    const [cert = "", key = ""] = ["cert", "key"].map((name) => readFileSync(join(certs, name), "utf8"));
    mkdirSync(join(certs, "CAs"));
    writeFileSync(join(certs, "CAs", "collector.crt"), cert);
    await using collector = startCollector({ cert, key, ca: cert, requestCert: true, rejectUnauthorized: true });
    const start = (more: Record<string, string>) =>
      launch(
        root,
        ["--gateways", "2", "--certs-dir", certs],
        builtBinary(),
        variables({ ENDPOINT: collector.url, QUEUE_DIR: queue, ...more }),
      );

    await using refused = await start({});
    await refused.ready;
    const ids = await request(refused, 60);
    await stop(refused);
    expect(collector.posts).toEqual([]);
    await using accepted = await start({ CLIENT_CERT: join(certs, "cert"), CLIENT_KEY: join(certs, "key") });
    await accepted.ready;
    await until(() => readdirSync(queue).length === 0, "the queue is delivered", 30_000);
    expect(idsIn(collector)).toEqual(ids);
  },
);
