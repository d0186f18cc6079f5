/** Several gateway processes on one port. Every request here has a connection of its own, so it may reach any of them. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createPublicKey, X509Certificate } from "node:crypto";
import { copyFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "node:tls";
import { makeCaCertificate, makeServerCertificate } from "../../../src/core/access/certificates.ts";
import { newTlsKey, pemOf } from "../../../src/core/access/keys.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, isRunning, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { KEY, start } from "./gateway-port.ts";

const IS_LINUX = process.platform === "linux";
/** So many connections miss one of three gateways once in 10,000 runs, and then only test less. */
const MANY = 24;

const many = (action) => Promise.all(Array.from({ length: MANY }, (_, index) => action(index)));
const distinct = async (action) => [...new Set(await many(action))];

describe.if(IS_LINUX)("`qdfs server --gateways 3`", () => {
  const dir = scratch();
  const notified = [];
  let receiver: Bun.Server<undefined>;
  let server: Awaited<ReturnType<typeof start>>;
  const statusOf = async (...request) => (await server.send(...request)).status;
  const metric = async (series) => {
    const text = await (await fetch(`${server.endpoint}/.metrics`, { keepalive: false })).text();
    const lines = text.split("\n").filter((line) => line.startsWith(`${series} `));
    return lines.length === 1 ? Number(lines[0].split(" ").at(-1)) : lines;
  };
  const HEADS = 'qdfs_s3_request_duration_seconds_count{method="HEAD",status="200"}';

  beforeAll(async () => {
    const fetch = async (request) => new Response(String(notified.push((await request.json()).Records?.[0].s3.object.key)));
    receiver = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
    const flags = ["--address", "127.0.0.1:0", "--bucket", "data", "--webhook", `index=${receiver.url}`];
    server = await start(dir.path, ["server", ...flags]);
    expect(await statusOf("PUT", "/data/a", "hello")).toBe(200);
  });

  afterAll(async () => {
    await server[Symbol.asyncDispose]();
    await receiver.stop(true);
    dir[Symbol.dispose]();
  });

  test("every gateway reports the sum of all requests, and one start time", async () => {
    expect(await distinct(() => statusOf("HEAD", "/data/a"))).toEqual([200]);
    expect(await distinct(() => metric(HEADS))).toEqual([MANY]);
    expect(await distinct(() => metric('qdfs_s3_requests_total{operation="HeadObject"}'))).toEqual([MANY]);
    const [ofBucket] = /^qdfs_bucket_requests_total\S+/m.exec(await (await fetch(`${server.endpoint}/.metrics`)).text()) ?? [];
    expect(await distinct(() => metric(ofBucket))).toEqual([MANY + 1]);
    expect(await metric("qdfs_s3_gateways")).toBe(3);
    expect(await metric("process_start_time_seconds")).toBeLessThan(Date.now() / 1_000);
  });

  test("a changed setting applies to the very next request", async () => {
    const allows = async () => {
      const headers = { origin: "https://app.example.com", "access-control-request-method": "PUT" };
      return (await fetch(`${server.endpoint}/data/a`, { method: "OPTIONS", headers, keepalive: false })).ok;
    };
    const rule = "<CORSRule><AllowedOrigin>https://app.example.com</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>";
    expect(await distinct(allows)).toEqual([true]);
    expect(await statusOf("PUT", "/data?cors", `<CORSConfiguration>${rule}</CORSConfiguration>`)).toBe(200);
    expect(await distinct(allows)).toEqual([false]);
    expect(await statusOf("DELETE", "/data?cors")).toBe(204);
    expect(await distinct(allows)).toEqual([true]);
  });

  test("sessions, health checks and the web console work", async () => {
    const text = await (await server.send("POST", "/", "Action=AssumeRole")).text();
    const [accessKey, secretKey, token] = ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(
      (name) => text.match(`<${name}>(.*?)<`)[1],
    );
    const session = { accessKey, secretKey, token };
    expect(await distinct(() => statusOf("GET", "/data/a", undefined, session))).toEqual([200]);
    const health = (route) => async () => (await fetch(`${server.endpoint}/minio/health/${route}`, { keepalive: false })).status;
    expect([await distinct(health("cluster")), await distinct(health("cluster?maintenance=true"))]).toEqual([[200], [412]]);
    expect((await fetch(server.console)).status).toBe(200);
  });

  test("a listener hears of the reads of all gateways", async () => {
    const { body } = await server.send("GET", "/data?events=s3%3AObjectAccessed%3A%2A");
    const reader = body.pipeThrough(new TextDecoderStream()).getReader();
    await many(() => statusOf("GET", "/data/a"));
    await statusOf("HEAD", "/data/a");
    let heard = "";
    const count = (how) => heard.split(`"eventName":"s3:ObjectAccessed:${how}"`).length - 1;
    while (count("Get") < MANY || count("Head") < 1) heard += (await reader.read()).value;
    expect([count("Get"), count("Head")]).toEqual([MANY, 1]);
    await reader.cancel();
  });

  test.if(LONG)("a webhook is notified once of each write", async () => {
    const rule = "<Queue>arn:minio:sqs::index:webhook</Queue><Event>s3:ObjectCreated:*</Event>";
    const rules = `<NotificationConfiguration><QueueConfiguration>${rule}</QueueConfiguration></NotificationConfiguration>`;
    expect(await distinct(() => statusOf("PUT", "/data?notification", rules))).toEqual([200]);
    await many((index) => statusOf("PUT", `/data/n${index}`, "1"));
    await until(() => new Set(notified).size === MANY, "all notifications");
    expect(notified).toHaveLength(MANY);
  });

  test.if(LONG)("a revocation and a quota hold at every gateway after a second", async () => {
    const env = { HOME: dir.path, QDFS_SUPERNODE: server.supernode };
    const run = async (line) => {
      const { exit, stdout } = await runCommand(builtBinary(), line.split(" "), { env });
      expect(exit).toBe(0);
      await Bun.sleep(1_100); // the promised second
      return String(stdout);
    };
    const { accessKey, secretKey } = JSON.parse(await run("key create --name app --json"));
    const read = () => statusOf("GET", "/data/a", undefined, { accessKey, secretKey });
    expect(await distinct(read)).toEqual([200]);
    await run("token revoke app");
    expect(await distinct(read)).toEqual([403]);

    const write = (index) => statusOf("PUT", `/small/${index}`, "x".repeat(2_000));
    await run("bucket create small");
    expect(await distinct(write)).toEqual([200]);
    await run("bucket set small --quota 1KiB");
    expect(await distinct((index) => write(`more-${index}`))).toEqual([403]);
  });

  test("a second server cannot have the port, and no command line shows a secret", async () => {
    const flags = ["--supernode", server.supernode, "--port", new URL(server.endpoint).port, "--gateways", "2"];
    const second = await runCommand(builtBinary(), ["s3", ...flags], { env: { HOME: dir.path } });
    expect(second.stderr).toContain("is in use");
    const words = server.gateways().map((pid) => readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0").slice(1, -1));
    expect(words).toEqual(Array(2).fill(["s3", expect.stringMatching(/^--memory=\d+$/), "--json"]));
  });

  test("a gateway that dies is restarted, and its requests stay counted", async () => {
    const before = await metric(HEADS);
    for (const pid of server.gateways()) process.kill(pid, "SIGKILL");
    await until(() => server.log().match(/is running again/g)?.length === 2, "two restarts");
    expect(await distinct(() => statusOf("HEAD", "/data/a"))).toEqual([200]);
    const after = await Promise.all([HEADS, "qdfs_s3_gateways", "qdfs_s3_gateway_restarts_total"].map(metric));
    expect(after).toEqual([before + MANY, 3, 2]);
  });

  test.if(LONG)("requests wait for a sole DataNode that stalls", async () => {
    const { pid } = server.processes.find(({ role }) => role === "datanode");
    process.kill(pid, "SIGSTOP");
    const answers = Promise.all([
      statusOf("GET", "/data/a"),
      statusOf("PUT", "/data/b", "small"),
      statusOf("PUT", "/data/c", "large".repeat(100_000)),
    ]);
    await Bun.sleep(8_000); // the length of the freeze
    process.kill(pid, "SIGCONT");
    expect(await answers).toEqual([200, 200, 200]);
  });

  test("no gateway outlives a parent that is killed", async () => {
    const pids = [...server.gateways(), ...server.processes.map(({ pid }) => pid)];
    expect(pids).toHaveLength(4);
    server.child.kill("SIGKILL");
    await until(() => !pids.some(isRunning), "the end of all children");
  });
});

test.if(IS_LINUX && LONG)("all gateways of a secure cluster get its keys and a renewed certificate", async () => {
  using dir = scratch();
  const clusterKey = newTlsKey();
  const ca = await makeCaCertificate(clusterKey);
  const file = join(dir.path, "both.pem");
  const renew = async (serial) => {
    const key = newTlsKey();
    const cert = await makeServerCertificate({ clusterKey, ca, server: "dn-1", publicKey: createPublicKey(key), serial });
    writeFileSync(file, `${cert}\n${pemOf(key)}`);
    return new X509Certificate(cert).serialNumber;
  };
  const first = await renew("0011");
  await using up = await start(dir.path, ["up", "--secure", "--bucket", "data", "--tls-cert", file, "--tls-key", file]);
  const served = () =>
    new Promise((resolve, reject) => {
      const port = Number(new URL(up.endpoint).port);
      const socket = connect({ host: "127.0.0.1", port, ca, servername: "dn-1.qdfs.internal" }, () => {
        resolve(new X509Certificate(socket.getPeerCertificate().raw).serialNumber);
        socket.end();
      }).on("error", reject);
    });
  expect(await distinct(served)).toEqual([first]);
  const second = await renew("0022");
  await until(async () => (await many(served)).every((serial) => serial === second), "the new certificate everywhere");

  // Restarted gateways need neither the file nor the variables.
  writeFileSync(file, "damaged");
  for (const pid of up.gateways()) process.kill(pid, "SIGKILL");
  await until(() => up.log().match(/is running again/g)?.length === 2, "two restarts");
  expect(await distinct(served)).toEqual([second]);
  expect(await distinct(async () => (await up.send("PUT", "/data/a", "1")).status)).toEqual([200]);
});

test.if(IS_LINUX && LONG)("all gateways finish their uploads before the server stops", async () => {
  using dir = scratch();
  await using server = await start(dir.path, ["server", "--address", "127.0.0.1:0", "--bucket", "data"]);
  const pids = server.gateways();
  const bucket = new Bun.S3Client({
    accessKeyId: KEY.accessKey,
    secretAccessKey: KEY.secretKey,
    endpoint: server.endpoint,
    bucket: "data",
  });
  const { hostname, port, host } = new URL(server.endpoint);
  const uploads = await many(async (index) => {
    const { pathname, search } = new URL(bucket.presign(`o${index}`, { method: "PUT" }));
    const upload = { heard: "" };
    const data = (_, bytes) => {
      upload.heard += bytes;
    };
    upload.socket = await Bun.connect({ hostname, port: Number(port), socket: { data } });
    upload.socket.write(
      `PUT ${pathname}${search} HTTP/1.1\r\nHost: ${host}\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n`,
    );
    await until(() => upload.heard.includes("100 Continue"), "the request for the body");
    return upload;
  });
  server.child.kill("SIGTERM");
  await Bun.sleep(1_500); // the shutdown must wait this long for the bodies
  for (const { socket } of uploads) socket.write("hi");
  expect(await server.child.exited).toBe(0);
  expect(uploads.filter(({ heard }) => heard.includes("200 OK"))).toHaveLength(MANY);
  expect(pids.filter(isRunning)).toEqual([]);
  expect(server.log()).not.toContain("gateway-");
});

test.if(IS_LINUX && LONG)(
  "a gateway that hangs is replaced by the same program, although an upgrade has replaced the executable",
  async () => {
    using dir = scratch();
    const binary = join(dir.path, "qdfs");
    copyFileSync(builtBinary(), binary);
    await using server = await start(dir.path, ["server", "--address", "127.0.0.1:0", "--bucket", "data"], {}, binary);
    rmSync(binary);
    writeFileSync(binary, "#!/bin/sh\nexit 1\n", { mode: 0o755 });
    const [hanging, healthy] = server.gateways();
    process.kill(hanging, "SIGSTOP");
    await until(() => server.log().includes("is running again"), "the restart");
    expect([hanging, healthy].map(isRunning)).toEqual([false, true]);
    expect(await distinct(async () => (await server.send("PUT", "/data/a", "x".repeat(300_000))).status)).toEqual([200]);
  },
);
