import { expect, spyOn, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { Output } from "../../../../src/cli/output/output.ts";
import * as stderr from "../../../../src/cli/output/stderr.ts";
import { backUpStore } from "../../../../src/cli/transfers/backup-store.ts";
import { readTarget } from "../../../../src/frontends/buckets/backup-runs.ts";
import { Buckets } from "../../../../src/frontends/buckets/buckets.ts";
import { ServedS3 } from "../../../frontends/s3/served.ts";
import { useLightClusters } from "../../../support/light-clusters.ts";
import { MemoryTarget } from "./memory-target.ts";

useLightClusters();

test("a backup that is not one moment counts as saved, and exits with 13 unless the bucket has no trash", async () => {
  await using s3 = await ServedS3.start();
  using _ = spyOn(stderr, "printAside").mockImplementation(() => {});
  const { client } = s3;
  await new Buckets(client, realRuntime("quiet")).create("cache", "", false, { hasNoTrash: true });
  const [target, names] = [new MemoryTarget(), client.names.bind(client)];
  const exitIfLost = async (path: string, inits: boolean): Promise<number> => {
    await client.put(path, Buffer.from("a"));
    using spy = spyOn(client, "names").mockImplementation(async (prefix, options) => {
      if (options?.stamps) {
        spy.mockImplementation(names);
        await client.remove(path, { trash: false });
      }
      return await names(prefix, options);
    });
    const output = new Output({ json: false, quiet: true, verbose: false });
    const request = { typed: "/target", locate: async () => target, keyFile: undefined, inits };
    return await output.conclude(() => backUpStore(client, output, request)).catch((error) => error.exit);
  };
  expect(await exitIfLost("/cache/a", true)).toBe(0);
  expect(await exitIfLost("/photos/a", false)).toBe(13);
  const record = await readTarget(client, "/target");
  expect([record.problem, record.newest?.number]).toEqual([undefined, 2]);
});
