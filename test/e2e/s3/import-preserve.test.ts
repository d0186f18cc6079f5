/** `qdfs import --preserve` from a real MinIO into a secure cluster, where the policy needs an S3 key as its author. */
import { expect, test } from "bun:test";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { fails, scratch, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";

test.if(LONG)("an import from MinIO keeps times, version IDs, the policy and the quota on request", async () => {
  using dir = scratch();
  await using minio = await startMinio(dir.path);
  const send = async (method: string, path: string, body?: string) => {
    const answer = await new S3Caller(minio).send(method, path, { body, signsBody: true });
    expect([path, answer.ok]).toEqual([path, true]);
    return answer;
  };
  await send("PUT", "/photos");
  await send("PUT", "/photos/a", "before versioning");
  await send("PUT", "/photos?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
  const id = (await send("PUT", "/photos/a", "one")).headers.get("x-amz-version-id");
  await send("DELETE", "/photos/a");
  await send("PUT", "/photos/a", "two");
  const Statement = [
    { Effect: "Allow", Principal: { AWS: ["*"] }, Action: ["s3:GetObject"], Resource: ["arn:aws:s3:::photos/a"] },
  ];
  await send("PUT", "/photos?policy", JSON.stringify({ Version: "2012-10-17", Statement }));
  await send("PUT", "/minio/admin/v3/set-bucket-quota?bucket=photos", '{"quota":1000000,"size":1000000,"quotatype":"hard"}');

  await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1", superFlags: ["--secure"] });
  const command = ["import", "--preserve", "all", `${minio.endpoint}/photos`];
  const env = { AWS_ACCESS_KEY_ID: minio.accessKey, AWS_SECRET_ACCESS_KEY: minio.secretKey };
  expect((await fails(cluster, 4, command, { env })).stderr).toContain("qdfs key create");
  const [key] = await cluster.rows(["key", "create", "--role", "writer", "--policies"]);
  expect((await cluster.rows(command, { env })).at(-1)).toMatchObject({ copied: 4, failed: 0 });
  expect((await cluster.rows(command, { env })).at(-1)).toMatchObject({ copied: 0, failed: 0 });
  expect((await cluster.ok(["token", "ls"])).stdout.toString()).not.toContain("temporary-");
  expect(await cluster.rows(["bucket", "ls"])).toMatchObject([{ quotaBytes: 1_000_000 }]);

  const [{ token }] = await cluster.rows(["token", "create", "--role", "gateway"]);
  await using gateway = await S3Gateway.start(cluster, { QDFS_SUPERNODE: token });
  const get = async (path: string) => await (await gateway.as(key).send("GET", path)).text();
  const timesIn = (listing: string) => listing.match(/(?<=<LastModified>)[^<]+/g).sort();
  expect(timesIn(await get("/photos?versions"))).toEqual(timesIn(await (await send("GET", "/photos?versions")).text()));
  expect([await get(`/photos/a?versionId=${id}`), await get("/photos/a?versionId=null")]).toEqual(["one", "before versioning"]);
  expect(await (await fetch(`${gateway.ready.endpoint}/photos/a`)).text()).toBe("two");
});
