/** Starts a server with three gateways on one port. Each request has a connection of its own, so it may reach any of them. */
import { join } from "node:path";
import { builtBinary } from "../../support/harness.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { spawnServer } from "../../support/spawn-server.ts";

export const KEY = { accessKey: "root", secretKey: "secret-of-root" };

export async function start(home, args, more = {}, binary = builtBinary()) {
  const env = { HOME: home, MINIO_ROOT_USER: KEY.accessKey, MINIO_ROOT_PASSWORD: KEY.secretKey, ...more };
  const flags = ["--data", join(home, "data"), "--nodes", "1", "--port", "0", "--gateways", "3", "--json"];
  const server = spawnServer([binary, ...args, ...flags], { env });
  const ready = await server.ready;
  const { endpoint } = ready.s3;
  const send = (method, path, body = undefined, key = KEY) => {
    const service = method === "POST" ? "sts" : "s3";
    const options = { service, body, signsBody: true, keepalive: false, tls: { rejectUnauthorized: false } };
    return new S3Caller({ endpoint, ...key }).send(method, path, options);
  };
  const gateways = () =>
    Bun.spawnSync(["ps", "-ww", "-o", "pid=,args=", "--ppid", String(server.child.pid)])
      .stdout.toString()
      .split("\n")
      .filter((line) => line.includes(" s3 "))
      .map((line) => Number.parseInt(line, 10));
  return { ...ready, ...server, endpoint, send, gateways };
}
