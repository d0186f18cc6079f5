/** A store that a provisioning file has pruned goes back to release 0.6.0, and returns. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_6_0, releaseOf } from "../../support/old-release.ts";
import { foundWith, launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";

const SECRET = "secret-of-all";
const PRUNE = "prune = true";

test.if(LONG)("release 0.6.0 brings back nothing that was pruned, and pruning goes on after the return", async () => {
  using dir = scratch();
  const path = join(dir.path, "store.toml");
  const [old, current] = [releaseOf(RELEASE_0_6_0.commit), builtBinary()];
  const start = async (binary: string, top: string, users: readonly string[]) => {
    const tables = users.map((name) => `[users.${name}]\nsecret-key-env = "SECRET"\nread = ["docs"]`);
    writeFileSync(path, [top, "[buckets.docs]", ...tables].join("\n"));
    await using server = await launch(join(dir.path, "data"), [], binary, { SECRET, QDFS_PROVISION: path });
    await server.ready;
    const readers: string[] = [];
    for (const accessKey of ["anna", "bert", "carl"]) {
      const caller = new S3Caller({ endpoint: server.endpoint }).as({ accessKey, secretKey: SECRET });
      const answer = await caller.send("GET", "/docs", { signsBody: true, keepalive: false });
      await answer.arrayBuffer();
      if (answer.ok) readers.push(accessKey);
    }
    return { readers, log: server.log() };
  };
  await foundWith(old, join(dir.path, "data"));
  await start(current, PRUNE, ["anna", "bert"]);
  expect((await start(current, PRUNE, ["anna"])).readers).toEqual(["anna"]);
  expect(await start(old, PRUNE, ["anna"])).toEqual({
    readers: ["anna"],
    log: expect.stringContaining("starts without applying"),
  });
  expect((await start(old, "", ["anna", "bert", "carl"])).readers).toEqual(["anna", "carl"]);
  expect(await start(current, PRUNE, ["bert"])).toEqual({
    readers: ["bert", "carl"],
    log: expect.stringContaining("no longer states users.carl, which is still in force"),
  });
});
