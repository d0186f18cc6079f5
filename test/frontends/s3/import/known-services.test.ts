/** How a source's kind of service is recognized. */
import { expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { isAwsOrCeph } from "../../../../src/frontends/s3-client/connection.ts";
import { RemoteBucket } from "../../../../src/frontends/s3-client/remote-bucket.ts";

test.each([
  ["MinIO", true],
  ["Silo", true],
  ["RustFS", false],
  ["", false],
  ["Ceph Object Gateway (squid)", false],
])("the Server header %j tells whether a source is MinIO", async (server, isMinio) => {
  const fetch = () => new Response("<VersioningConfiguration/>", { headers: server ? { server } : {} });
  await using service = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  const key = { accessKey: "key", secretKey: "secret", region: "us-east-1" };
  const remote = new RemoteBucket({ ...key, endpoint: service.url, bucket: "old", runtime: realRuntime("quiet") });
  await remote.setting("versioning");
  expect(remote.isMinio).toBe(isMinio);
});

test.each([
  ["s3.amazonaws.com", "AmazonS3", true],
  ["s3.eu-central-1.amazonaws.com", "AmazonS3", true],
  ["s3-fips.dualstack.us-east-1.amazonaws.com", "AmazonS3", true],
  ["bucket.vpce-1a2b.s3.us-east-1.vpce.amazonaws.com", "AmazonS3", true],
  ["s3.cn-north-1.amazonaws.com.cn", "AmazonS3", true],
  ["s3.example.com", "AmazonS3", false],
  ["ec2-192-0-2-1.compute-1.amazonaws.com", "AmazonS3", false],
  ["s3-1234.us-east-1.elb.amazonaws.com", "MinIO", false],
])("%s with the Server header %s is AWS: %p", (host, server, isAws) => {
  expect(isAwsOrCeph(new URL(`https://${host}`), server)).toBe(isAws);
});
