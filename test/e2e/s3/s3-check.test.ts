/** `qdfs bench --check` through real gateways, and through HTTP proxies with defects in front of them. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import type { S3CheckResult } from "../../../src/verify/s3/check.ts";
import type { S3Request } from "../../../src/verify/s3/service.ts";
import { startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";
import { SEED } from "../../support/seed.ts";
import {
  checksThenWrites,
  dropsConditions,
  RARE_DEFECTS,
  respond,
  type Send,
  staleReads,
} from "../../verify/s3/faulty-proxies.ts";

type Case = [name: string, defect: (send: Send) => Send, feature: string, verdict: string, exitCode: number];

describe.if(LONG)("qdfs bench --s3 --check", () => {
  let cluster: LocalCluster;
  let gateway: S3Gateway;

  beforeAll(async () => {
    cluster = await startCluster();
    gateway = await S3Gateway.start(cluster);
    await cluster.ok(["mkdir", "/photos"]);
    await gateway.bucket("photos").write("mine", "stays");
  });

  afterAll(async () => {
    await gateway[Symbol.asyncDispose]();
    await cluster.stop();
  });

  const forward: Send = async ({ method, key, query, headers, body }) => {
    const sent = { headers, ...(body?.length && { body: new Uint8Array(body) }) };
    // The proxy's server derives the length in its response to a HEAD from the body.
    const response = await gateway.send(method === "HEAD" ? "GET" : method, `/photos/${key}?${new URLSearchParams(query)}`, sent);
    const etag = response.headers.get("etag");
    return respond(response.status, await response.bytes(), etag === null ? {} : { etag });
  };

  test.each<Case>([
    ["no defect", (send: Send) => send, "mixed", "ok", 0],
    ["stale reads", staleReads, "put-get", "violated", 11],
    ["dropped conditions", dropsConditions, "put-if-match", "ignored", 11],
    ["a check before the write", checksThenWrites, "put-if-match", "racy", 11],
    ...RARE_DEFECTS.map(
      ([name, defect, feature, verdict]): Case => [
        `10 percent ${name}`,
        (send) => {
          const random = seededRandom(SEED);
          return defect(send, () => random.unit() < 0.1);
        },
        feature,
        verdict,
        11,
      ],
    ),
  ])("judges a proxy with %s, and removes only what it wrote", async (_, defect, feature, verdict, exitCode) => {
    await using proxy = serve(defect(forward));
    const env = { AWS_ACCESS_KEY_ID: "unchecked", AWS_SECRET_ACCESS_KEY: "unchecked" };
    const args = ["bench", "--s3", `${proxy.url}photos`, "--check", "--json"];
    const { exit, stdout, stderr } = await runCommand(cluster.binary, args, { env, timeoutMs: 300_000 });
    expect(exit, stderr).toBe(exitCode);
    const { check }: { check: S3CheckResult } = JSON.parse(stdout.toString().split("\n")[0] ?? "");
    expect(check.features, JSON.stringify(check.violations)).toContainEqual(expect.objectContaining({ feature, verdict }));
    expect((await gateway.bucket("photos").list()).contents?.map(({ key }) => key)).toEqual(["mine"]);
    expect(await (await gateway.send("GET", "/photos?uploads")).text()).not.toContain("<Upload>");
  });
});

function serve(send: Send): Bun.Server<undefined> {
  return Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    async fetch(request) {
      const { pathname, searchParams } = new URL(request.url);
      const { status, headers, body } = await send({
        method: request.method as S3Request["method"],
        key: pathname.slice("/photos/".length),
        query: Object.fromEntries(searchParams),
        headers: Object.fromEntries([...request.headers].filter(([name]) => name.startsWith("if-"))),
        body: await request.bytes(),
      });
      return new Response(new Uint8Array(body), { status, headers: headers.etag === undefined ? {} : { etag: headers.etag } });
    },
  });
}
