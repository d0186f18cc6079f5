/** Starts a server with three gateways on one port. Each request has a connection of its own, so it may reach any of them. */
import { join } from "node:path";
import { sign } from "aws4";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { builtBinary, readLines } from "../../support/harness.ts";

export const KEY = { accessKeyId: "root", secretAccessKey: "secret-of-root" };

export async function start(home, args, more = {}, binary = builtBinary()) {
  const env = { HOME: home, MINIO_ROOT_USER: KEY.accessKeyId, MINIO_ROOT_PASSWORD: KEY.secretAccessKey, ...more };
  const flags = ["--data", join(home, "data"), "--nodes", "1", "--port", "0", "--gateways", "3", "--json"];
  const child = Bun.spawn([binary, ...args, ...flags], { env, stdout: "pipe", stderr: "pipe" });
  endWithThisProcess(child);
  const first = Promise.withResolvers();
  const said = [];
  void readLines(child.stdout, (line) => first.resolve(JSON.parse(line)));
  void readLines(child.stderr, (line) => said.push(line)).then(() => first.reject(new Error(said.join("\n"))));
  const ready = await first.promise;
  const { endpoint } = ready.s3;
  const send = (method, path, body = undefined, key = KEY) => {
    const service = method === "POST" ? "sts" : "s3";
    const { headers } = sign({ service, region: "us-east-1", method, host: new URL(endpoint).host, path, body }, key);
    return fetch(endpoint + path, { method, headers, body, keepalive: false, tls: { rejectUnauthorized: false } });
  };
  const gateways = () =>
    Bun.spawnSync(["ps", "-ww", "-o", "pid=,args=", "--ppid", String(child.pid)])
      .stdout.toString()
      .split("\n")
      .filter((line) => line.includes(" s3 "))
      .map((line) => Number.parseInt(line, 10));
  const stop = async () => {
    child.kill("SIGTERM");
    await child.exited;
  };
  return { ...ready, child, endpoint, said, send, gateways, [Symbol.asyncDispose]: stop };
}
