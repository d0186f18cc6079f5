import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { defaultCacheDir } from "../../src/client/cluster/map-cache-files.ts";
import { ServedS3 } from "../frontends/s3/served.ts";

test("a gateway in the test's process leaves no map in the user's cache", async () => {
  const directory = defaultCacheDir(process.env);
  const s3 = await ServedS3.start();
  await s3[Symbol.asyncDispose]();
  expect(existsSync(join(directory, `${s3.client.map.clusterId}.map.json`))).toBe(false);
});
