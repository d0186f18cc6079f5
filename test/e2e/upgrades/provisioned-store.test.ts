/** A store that uses the features of 0.6.0 is upgraded, goes back, and is upgraded again. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, bytesOf, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_6_0, RELEASE_0_7_0, RELEASE_0_8_0, RELEASE_0_9_0, releaseOf } from "../../support/old-release.ts";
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

test.if(LONG).each([
  ["0.6.0", RELEASE_0_6_0],
  ["0.7.0", RELEASE_0_7_0],
  ["0.8.0", RELEASE_0_8_0],
  ["0.9.0", RELEASE_0_9_0],
])("a provisioned store of %s keeps its files, rights, strict quota and level in both directions", async (_, { commit }) => {
  using dir = scratch();
  const binaries = [releaseOf(commit), builtBinary()];
  for (const [turn, binary] of [...binaries, ...binaries].entries()) {
    await using server = await launch(join(dir.path, "data"), [], binary, VARIABLES);
    const env = { HOME: dir.path, QDFS_SUPERNODE: (await server.ready).supernode };
    const send = (key, method, name, body = undefined) =>
      new S3Caller(server).as(key).send(method, `/photos/${name}`, { body, keepalive: false });
    // No later start may undo this change, although the file still declares the user.
    if (turn === 0) expect(await runCommand(binary, ["user", "rm", "bert"], { env })).toMatchObject({ exit: 0 });
    else expect((await send(BERT, "GET", 0)).status).toBe(403);

    expect((await send(ANNA, "PUT", turn, bytesOf(100_000, turn))).status).toBe(200);
    for (let earlier = 0; earlier <= turn; earlier++)
      expect(bytesOf(100_000, earlier).equals(await (await send(ANNA, "GET", earlier)).bytes())).toBe(true);
    for (const client of binaries) {
      const refused = await runCommand(client, ["put", "-", "/photos/large"], { env, stdin: bytesOf(3 * 2 ** 20) });
      expect([refused.exit > 0, refused.stderr]).toEqual([true, expect.stringMatching(/quota/i)]);
      const status = await runCommand(client, ["status", "--json"], { env });
      expect(JSON.parse(String(status.stdout)).storeLevel).toBe(4);
    }
  }
});

test.if(LONG)("neither an upgrade nor an edit during a rollback reopens a bucket, but a later edit does", async () => {
  using dir = scratch();
  const [old, current] = [releaseOf(RELEASE_0_7_0.commit), builtBinary()];
  const turns: [binary: string, bucket: string, status: number][] = [
    [old, "site:public", 200],
    [current, "site:public", 403],
    [current, "site", 403],
    [old, "site:public", 200],
    [current, "site:public", 403],
    [current, "site", 403],
    [current, "site", 403],
    [current, "site:public", 200],
    [current, "site:public", 403],
  ];
  for (const [turn, [binary, bucket, status]] of turns.entries()) {
    // The file makes 0.7.0 rewrite the record.
    const variables = turn === 3 ? { QDFS_PROVISION_TEXT: "[buckets.other]" } : {};
    await using server = await launch(join(dir.path, "data"), ["--bucket", bucket], binary, variables);
    const env = { HOME: dir.path, QDFS_SUPERNODE: (await server.ready).supernode };
    expect(await runCommand(binary, ["put", "-", "/site/a"], { env, stdin: bytesOf(10) })).toMatchObject({ exit: 0 });
    const answer = await new S3Caller(server).as(undefined).send("GET", "/site/a", { keepalive: false });
    expect(answer.status, `turn ${turn}`).toBe(status);
    expect(await runCommand(binary, ["bucket", "set", "site", "--public", "none"], { env })).toMatchObject({ exit: 0 });
  }
});
