/** The S3 endpoint of `qdfs up --secure`. */
import { expect, spyOn, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { administratorOf } from "../../../src/cli/administration/administrator.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { SecurityMode } from "../../../src/core/wire/generated/messages.ts";
import { serveS3 } from "../../../src/frontends/s3/serve.ts";
import { provision } from "../../../src/host/provisioning/provision.ts";
import { ServedS3 } from "./served.ts";

test("has an access key for everything, which is the same after the next start", async () => {
  const keys: string[] = [];
  const serve = async (admin: string) => {
    const served = await serveUpS3(realRuntime("quiet"), admin, 0);
    keys.push(`${served.accessKey} ${served.secretKey}`);
    return served;
  };
  await using s3 = await ServedS3.start({}, async (admin) => {
    await (await serve(admin)).drain();
    return await serve(admin);
  });
  expect(keys[0]).toMatch(/^QDFS[0-9A-F]{16} [0-9a-f]{40}$/);
  expect(keys[1]).toBe(keys[0] ?? "");
  expect((await s3.send("PUT", "/photos")).status).toBe(200);
  expect((await s3.send("PUT", "/photos/a", "hello")).status).toBe(200);
  expect(await s3.client.versions("/photos/a")).toMatchObject([{ by: "s3-of-up" }]);

  // The buckets of --bucket wait for a complete listing, for a limited time.
  const runtime = realRuntime("quiet");
  const partial = { entries: [], incomplete: "dn-2 has not reported" };
  using names = spyOn(s3.client, "names").mockResolvedValueOnce(partial);
  await provision(administratorOf(s3.client, [], runtime), { buckets: [{ name: "late" }] });
  expect((await s3.send("HEAD", "/late")).status).toBe(200);
  names.mockResolvedValue(partial);
  let nowMs = 0;
  const hurried = { ...runtime, clock: { ...runtime.clock, monotonicMs: () => (nowMs += 20_000) } };
  await expect(provision(administratorOf(s3.client, [], hurried), { buckets: [{ name: "never" }] })).rejects.toMatchObject({
    code: "CLUSTER_WAITING",
  });
});

test("a gateway without a token serves a cluster that was secure", async () => {
  await using s3 = await ServedS3.start({}, (admin) => serveUpS3(realRuntime("quiet"), admin, 0));
  const options = { host: "127.0.0.1", port: 0, addresses: s3.client.map.supernodes, region: "us-east-1" };
  for (const mode of [SecurityMode.MIXED, SecurityMode.OPEN]) {
    await s3.client.setSecurity(mode);
    await s3.gateway.drain();
    s3.gateway = await serveS3({ ...options, runtime: realRuntime("quiet") });
    expect((await s3.send("PUT", `/photos-${mode}`)).status).toBe(200);
  }
});
