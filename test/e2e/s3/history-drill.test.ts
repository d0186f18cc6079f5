/** Getting a bucket with `--keep` back, with real clients. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { builtBinary, bytesOf, makeTree, scratch, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";

test.if(LONG)("a restic repository that the root key has ruined is intact in a view, and after a restore", async () => {
  await installClients();
  await using cluster = await startCluster();
  await using gateway = await S3Gateway.start(cluster);
  using dir = scratch();
  makeTree(join(dir.path, "tree"), 30);
  writeFileSync(join(dir.path, "tree/large"), bytesOf(6 * 2 ** 20));
  const env = {
    ...cluster.env,
    HOME: dir.path,
    PATH: `${dirname(builtBinary())}:${process.env.PATH}`,
    AWS_ENDPOINT_URL: gateway.ready.endpoint,
    AWS_ACCESS_KEY_ID: gateway.ready.accessKey,
    AWS_SECRET_ACCESS_KEY: gateway.ready.secretKey,
    AWS_EC2_METADATA_DISABLED: "true",
  };
  const script = join(import.meta.dir, "history-drill.sh");
  const { exitCode, stdout } = await Bun.$`bash -euxo pipefail ${script} 2>&1`.cwd(dir.path).env(env).quiet().nothrow();
  expect(exitCode, stdout.toString().slice(-3_000)).toBe(0);
});
