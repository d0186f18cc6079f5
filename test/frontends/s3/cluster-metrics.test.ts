/** Prometheus reads the metrics of all servers from a gateway, at MinIO's URL. */
import { expect, spyOn, test } from "bun:test";
import { createHmac } from "node:crypto";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { mergeExpositions } from "../../../src/core/base/metrics/exposition.ts";
import * as managing from "../../../src/frontends/iam/managing.ts";
import { ClusterMetrics } from "../../../src/frontends/s3/cluster-metrics.ts";
import { S3Error } from "../../../src/frontends/s3-protocol/s3-error.ts";
import { until } from "../../support/patience.ts";
import { ServedS3 } from "./served.ts";

const scrape = ({ gateway }, bearer?) =>
  fetch(`${gateway.endpoint}/minio/v2/metrics/cluster`, { headers: bearer ? { authorization: `Bearer ${bearer}` } : {} });

function webToken(secret, claims) {
  const signed = [{ alg: "HS512", typ: "JWT" }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
  return [...signed, createHmac("sha512", secret).update(signed.join(".")).digest("base64url")].join(".");
}

async function expectAllServers(answer) {
  const text = (await answer.text()).replace(/,machine="[^"]*",place="[^"]*"/g, "");
  for (const server of ["sn-1", "dn-1"]) expect(text).toContain(`qdfs_server_scraped{server="${server}"} 1\n`);
  for (const server of ["sn-1", "dn-1", "gateway"]) expect(text).toContain(`\nprocess_cpu_seconds_total{server="${server}"} `);
  expect(text).toContain('qdfs_node_up{server="sn-1",node="dn-1"');
  expect(text).toContain(`\nminio_cluster_health_status{server="${new URL(answer.url).host}"} 1\n`);
  expect(text).toMatch(/^minio_cluster_capacity_usable_free_bytes\S+ [1-9]/m);
  expect(text.match(/^# TYPE process_cpu_seconds_total/gm)).toHaveLength(1);
}

test("the metrics need a token that was signed with a secret key", async () => {
  await using s3 = await ServedS3.start();
  const { accessKey, secretKey } = s3.gateway;
  const claims = { sub: accessKey, iss: "prometheus", exp: Date.now() / 1000 + 3600 };
  await expectAllServers(await scrape(s3, webToken(secretKey, claims)));
  const wrong = [{ exp: 1 }, { iss: "other" }, { sub: "nobody" }].map((change) => webToken(secretKey, { ...claims, ...change }));
  for (const bearer of [undefined, "x", "..", webToken("another secret", claims), ...wrong])
    expect([bearer, (await scrape(s3, bearer)).status]).toEqual([bearer, 403]);
});

test("while the users cannot be read, a token keeps the result of its last check", async () => {
  const failing = (code) => () => Promise.reject(new S3Error(code, "failed"));
  const known = async () => ({ caller: { kind: "key" }, secret: "secret" });
  const callers = { identify: known, identifyNew: () => callers.identify() };
  const { clock, timers } = realRuntime("warn");
  const metrics = new ClusterMetrics({ callers, clock, timers, own: async () => "" });
  const claims = { sub: "chief", iss: "prometheus", exp: Date.now() / 1000 + 3600 };
  const statusWith = async (identify, secret = "secret") => {
    callers.identify = identify;
    return (await metrics.answer("GET", "/minio/v2/metrics/node", () => ({}), `Bearer ${webToken(secret, claims)}`)).status;
  };
  const unreadable = failing("ServiceUnavailable");
  expect([await statusWith(unreadable), await statusWith(known), await statusWith(unreadable)]).toEqual([403, 200, 200]);
  expect(await statusWith(unreadable, "another secret")).toBe(403);
  expect([await statusWith(failing("InvalidAccessKeyId")), await statusWith(unreadable)]).toEqual([403, 403]);
});

test("public metrics do not wait long for the signer of a token", async () => {
  const { clock, timers } = realRuntime("warn");
  const callers = { identifyNew: () => new Promise(() => {}) };
  const metrics = new ClusterMetrics({ isPublic: true, callers, clock, timers, own: async () => "" });
  const bearer = `Bearer ${webToken("secret", { sub: "chief", iss: "prometheus", exp: Date.now() / 1000 + 3600 })}`;
  expect((await metrics.answer("GET", "/minio/v2/metrics/node", () => ({}), bearer)).status).toBe(200);
});

test.each([
  { what: "has not been used lately", stepMinutes: 20, endMinutes: 20 },
  { what: "was last checked a day ago", stepMinutes: 10, endMinutes: 24 * 60 },
  { what: "has expired", stepMinutes: 1, endMinutes: 3, exp: 150 },
  { what: "belongs to a service account that has expired", stepMinutes: 1, endMinutes: 3, expiresAtMs: 150_000 },
])(
  "while the users cannot be read, a token is refused if it $what",
  async ({ stepMinutes, endMinutes, exp = 1e9, expiresAtMs = 0 }) => {
    let minutes = 0;
    const identify = async () => {
      if (minutes > 0) throw new S3Error("ServiceUnavailable", "failed");
      return { caller: { kind: "user", serviceAccount: { expiresAtMs } }, secret: "secret" };
    };
    using _ = spyOn(managing, "isManager").mockReturnValue(true);
    const clock = { wallMs: () => minutes * 60_000, monotonicMs: () => minutes * 60_000 };
    const metrics = new ClusterMetrics({
      callers: { identify, identifyNew: identify },
      clock,
      timers: realRuntime("warn").timers,
      own: async () => "",
    });
    const bearer = `Bearer ${webToken("secret", { sub: "chief", iss: "prometheus", exp })}`;
    for (; minutes <= endMinutes; minutes += stepMinutes)
      expect((await metrics.answer("GET", "/minio/v2/metrics/node", () => ({}), bearer)).status).toBe(
        minutes < endMinutes ? 200 : 403,
      );
  },
);

test("every job of `mc admin prometheus generate` can be scraped, and only with the token", async () => {
  await using s3 = await ServedS3.start({ metricsAccess: { token: "right" } });
  const get = (path, token) => fetch(`${s3.gateway.endpoint}/minio/${path}`, { headers: { authorization: `Bearer ${token}` } });
  for (const path of ["metrics/v3", "metrics/v3/cluster"])
    expect(await (await get(path, "right")).text()).toContain("qdfs_cluster_ok");
  for (const path of ["v2/metrics/resource", "metrics/v3/system/cpu"]) {
    const answer = await get(path, "right");
    expect([answer.status, await answer.text()]).toEqual([200, expect.stringMatching(/^# .*\/minio\/v2\/metrics\/cluster/)]);
    expect((await get(path, "wrong")).status).toBe(403);
  }
  // Without a token, the path names an object.
  await s3.send("PUT", "/minio");
  await s3.honorAcls("minio");
  await s3.send("PUT", "/minio/metrics/v3", "an object", { "x-amz-acl": "public-read" });
  expect(await (await fetch(`${s3.gateway.endpoint}/minio/metrics/v3`)).text()).toBe("an object");
});

test("public metrics need no token, and a bucket called minio still works", async () => {
  await using s3 = await ServedS3.start({ metricsAccess: { isPublic: true } });
  await expectAllServers(await scrape(s3));
  await s3.send("PUT", "/minio");
  await s3.send("PUT", "/minio/v2/metrics/cluster", "an object");
  expect((await s3.send("GET", "/minio/v2/metrics/cluster")).text).toBe("an object");
});

test("in a secure cluster, the gateway's own token opens the metrics", async () => {
  const metricsAccess = { token: "a-long-token" };
  await using s3 = await ServedS3.start({}, (admin) => serveUpS3(realRuntime("warn"), admin, 0, { metricsAccess }));
  await expectAllServers(await scrape(s3, "a-long-token"));
  expect((await scrape(s3, "a-long-tokem")).status).toBe(403);
});

test("samples about a DataNode name its machine, and for a token also its disk", async () => {
  await using s3 = await ServedS3.start({ metricsAccess: { isPublic: true, token: "right" } });
  const withToken = async () => await (await scrape(s3, "right")).text();
  await until(async () => (await withToken()).includes(s3.root));
  const text = await withToken();
  const [, machine] = /^qdfs_machine_up\{machine="(.+)"\} 1$/m.exec(text);
  const labels = `"dn-1",machine="${machine}",place="dn-1 (${machine}:${s3.root}/dn1)"}`;
  expect(text).toContain(`\nqdfs_free_bytes{server=${labels} `);
  expect(text).toContain(`\nqdfs_node_up{server="sn-1",node=${labels} 1\n`);
  for (const bearer of [undefined, "wrong"]) {
    const open = await (await scrape(s3, bearer)).text();
    expect(open).toContain(`place="dn-1 (${machine})"`);
    expect(open).not.toContain(s3.root);
  }
});

test("merged metrics keep each family together", () => {
  const text = (value) => `# HELP a A.\n# TYPE a gauge\na ${value}\n# HELP b B.\n# TYPE b histogram\nb_bucket{le="1"} ${value}\n`;
  expect(
    mergeExpositions([
      ['s="x"', text(1)],
      ['s="y"', text(2)],
    ]),
  ).toBe(
    '# HELP a A.\n# TYPE a gauge\na{s="x"} 1\na{s="y"} 2\n# HELP b B.\n# TYPE b histogram\nb_bucket{s="x",le="1"} 1\nb_bucket{s="y",le="1"} 2\n',
  );
});
