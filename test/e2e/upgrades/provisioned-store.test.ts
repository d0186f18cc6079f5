/** An upgrade undoes nothing that was changed by hand after a provisioning file or a flag had declared it. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, bytesOf, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_6_0, RELEASE_0_7_0, RELEASE_0_10_0, releaseOf } from "../../support/old-release.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";

const [ANNA, BERT] = ["anna", "bert"].map((accessKey) => ({ accessKey, secretKey: "a-shared-secret" }));
const FILE = `[buckets.photos]
quota = "2MiB"
[users.anna]
secret-key-env = "SECRET"
write = ["photos"]
[users.bert]
secret-key-env = "SECRET"
read = ["photos"]
`;
const VARIABLES = { SECRET: ANNA.secretKey, QDFS_PROVISION_TEXT: FILE };

test.if(LONG).each([RELEASE_0_6_0.commit, RELEASE_0_7_0.commit, RELEASE_0_10_0.commit])(
  "in a provisioned store of %s, a removed user stays removed, a closed bucket closed, and a quota strict",
  async (commit) => {
    using dir = scratch();
    for (const binary of [releaseOf(commit), builtBinary(), builtBinary()]) {
      await using server = await launch(join(dir.path, "data"), ["--bucket", "site:public"], binary, VARIABLES);
      const env = { HOME: dir.path, QDFS_SUPERNODE: (await server.ready).supernode };
      const statusOf = async (key, method, path) =>
        (await new S3Caller(server).as(key).send(method, path, { keepalive: false })).status;
      if (binary !== builtBinary()) {
        expect(await statusOf(server, "PUT", "/site/a")).toBe(200);
        expect([await statusOf(BERT, "GET", "/photos"), await statusOf(undefined, "GET", "/site/a")]).toEqual([200, 200]);
        for (const args of ["user rm bert", "bucket set site --public none"])
          expect(await runCommand(binary, args.split(" "), { env })).toMatchObject({ exit: 0 });
        continue;
      }
      expect([await statusOf(BERT, "GET", "/photos"), await statusOf(undefined, "GET", "/site/a")]).toEqual([403, 403]);
      expect(await statusOf(ANNA, "PUT", "/photos/a")).toBe(200);
      const refused = await runCommand(binary, ["put", "-", "/photos/large"], { env, stdin: bytesOf(3 * 2 ** 20) });
      expect([refused.exit > 0, refused.stderr]).toEqual([true, expect.stringMatching(/quota/i)]);
    }
  },
);
