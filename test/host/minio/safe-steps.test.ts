/** The steps that the guide and the dry run advise for a move from MinIO publish nothing, and decide nothing in advance. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { until } from "../../support/patience.ts";
import { launch } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { statusOf } from "./requests.ts";
import { hashesIn, MinioWriter, policyOf, statement } from "./writer.ts";

const newDir = temporaryDirs();
const slow = test.if(LONG);

/** Each bucket has the objects `secret` and `open/a`. Its value is the pattern of keys that anybody may read. */
function volumeWith(buckets: Record<string, string | undefined>): string {
  const minio = new MinioWriter(newDir());
  for (const [name, open] of Object.entries(buckets)) {
    const policy = open && policyOf(statement("Allow", "GetObject", `${name}/${open}`, { Principal: { AWS: ["*"] } }));
    minio.bucket(name, policy ? { PolicyConfigJSON: JSON.stringify(policy) } : {});
    for (const key of ["secret", "open/a"]) minio.object(`${name}/${key}`, { body: key });
  }
  return minio.root;
}

async function ask(server, ...args: string[]) {
  const { endpoint, accessKey, secretKey } = server;
  const keys = { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey, AWS_ENDPOINT_URL: endpoint };
  const env = { HOME: newDir(), QDFS_SUPERNODE: (await server.ready).supernode, ...keys };
  const { exit, stdout, stderr } = await runCommand(builtBinary(), args, { env });
  return { exit, text: stdout.toString() + stderr };
}

function anonymousReads({ endpoint }, ...paths: string[]): Promise<number[]> {
  return Promise.all(paths.map((path) => statusOf({ endpoint }, "GET", path)));
}

slow("an import closes the buckets that only MINIO_DEFAULT_BUCKETS has opened, and refuses other public ones", async () => {
  const volume = volumeWith({ stale: undefined, part: "open/*", whole: "*", flag: undefined, chosen: undefined });
  const MINIO_DEFAULT_BUCKETS = ["stale", "part", "whole", "flag", "chosen"].map((name) => `${name}:download`).join();
  const directory = newDir();
  const start = () => launch(directory, ["--bucket", "flag:public"], builtBinary(), { MINIO_DEFAULT_BUCKETS });
  const paths = ["stale/secret", "part/secret", "part/open/a", "whole/secret", "flag/secret", "chosen/secret"];
  {
    await using server = await start();
    await ask(server, "bucket", "set", "chosen", "--public", "read");
    for (const name of ["chosen", "flag"]) {
      expect(await ask(server, "import", volume)).toEqual({ exit: 4, text: expect.stringContaining(`into the bucket ${name}`) });
      await ask(server, "bucket", "set", name, "--public", "none");
    }
    const { exit, text } = await ask(server, "import", volume);
    expect(exit, text).toBe(0);
    expect(text.match(/(?<=has made the bucket )\w+/g)).toEqual(["part", "stale"]);
    for (const name of ["chosen", "flag"]) await ask(server, "bucket", "set", name, "--public", "read");
    await until(async () => (await anonymousReads(server, "flag/secret"))[0] === 200, "the gateway knows the setting");
    expect(await anonymousReads(server, ...paths)).toEqual([403, 403, 200, 200, 200, 200]);

    const into = (target: string) => ask(server, "import", "--dry-run", `${server.endpoint}/stale`, target);
    expect((await into("/flag/more")).text).toContain("into the bucket flag");
    expect((await into("/private")).text).not.toContain("into the bucket");
  }
  await using restarted = await start();
  await restarted.ready;
  expect(await anonymousReads(restarted, ...paths)).toEqual([403, 403, 200, 200, 200, 200]);
});

slow("such a bucket that already serves objects stays public, and gets nothing until its owner has decided", async () => {
  const volume = volumeWith({ site: undefined });
  await using server = await launch(newDir(), [], builtBinary(), { MINIO_DEFAULT_BUCKETS: "site:public" });
  await ask(server, "put", import.meta.path, "/site/own");
  expect(await ask(server, "import", volume)).toEqual({
    exit: 4,
    text: expect.stringContaining("bucket set site --public none"),
  });
  const [own, secret] = await anonymousReads(server, "site/own", "site/secret");
  expect([own, secret === 200]).toEqual([200, false]);
  await ask(server, "bucket", "set", "site", "--public", "none");
  expect((await ask(server, "import", volume)).exit).toBe(0);
});

async function prepare(volume: string, ...flags: string[]): Promise<string> {
  const args = ["server", volume, "--prepare", "--port", "0", "--address", "127.0.0.1:0", ...flags];
  const { exit, stdout, stderr } = await runCommand(builtBinary(), args, { env: { HOME: newDir() } });
  expect(exit, stderr).toBe(0);
  const [, secretsFile] = /recovery key of this cluster are in (\S+)\. /.exec(stderr) ?? [];
  return secretsFile === undefined ? stdout.toString() : readFileSync(secretsFile, "utf8");
}

slow.each(["", "--tombstone-grace 30d", "--keep-versions 5", "--auto-purge off"])(
  "a start with the flags '%s' has the same retention after a preparation without them",
  async (flags) => {
    const retentionOn = async (volume: string) => {
      await using server = await launch(volume, flags.split(" ").filter(Boolean));
      return (await ask(server, "status", "--json")).text.match(/"(autoPurge|keep\w+|tombstoneGrace\w*)":\w+/g);
    };
    const prepared = volumeWith({ site: undefined });
    await prepare(prepared);
    const retention = await retentionOn(prepared);
    expect(retention).toContain(`"autoPurge":${flags === ""}`);
    expect(retention).toEqual(await retentionOn(volumeWith({ site: undefined })));
  },
);

slow("the first real start shows the recovery key of a preparation again, and then forgets it", async () => {
  const [volume, secrets] = [volumeWith({ site: undefined }), join(newDir(), "secrets")];
  const [key] = /qdfs-recovery-\S+/.exec(await prepare(volume, "--secure"));
  await prepare(volume, "--secure");
  const kept = join(volume, ".qdfs/super/unshown-recovery-key");
  expect(existsSync(kept)).toBe(true);
  await using server = await launch(volume, ["--secure", "--secrets-file", secrets]);
  await server.ready;
  expect([readFileSync(secrets, "utf8"), existsSync(kept)]).toEqual([expect.stringContaining(key), false]);
});

slow("an encrypted store keeps that key sealed, and starts even if its file is damaged", async () => {
  const [volume, keyFile] = [volumeWith({ site: undefined }), join(newDir(), "key")];
  writeFileSync(keyFile, randomBytes(32), { mode: 0o600 });
  const flags = ["--secure", "--encrypt", "--key-file", keyFile];
  const [key] = /qdfs-recovery-\S+/.exec(await prepare(volume, ...flags));
  const kept = join(volume, ".qdfs/super/unshown-recovery-key");
  const sealed = readFileSync(kept);
  expect(sealed.includes(key)).toBe(false);
  writeFileSync(kept, Buffer.alloc(sealed.length));
  {
    await using server = await launch(volume, flags);
    await server.ready;
    await server.says("the recovery key cannot be shown again");
  }
  writeFileSync(kept, sealed);
  const secrets = join(newDir(), "secrets");
  await using server = await launch(volume, [...flags, "--secrets-file", secrets]);
  await server.ready;
  expect([readFileSync(secrets, "utf8"), existsSync(kept)]).toEqual([expect.stringContaining(key), false]);
});

slow("--remove-minio deletes nothing after a salvage, until that is confirmed", async () => {
  const volume = volumeWith({ site: undefined });
  const before = hashesIn(volume);
  {
    await using server = await launch(volume);
    await server.ready;
  }
  expect((await runCommand(builtBinary(), ["salvage", volume], { env: { HOME: newDir() } })).exit).toBe(0);
  {
    await using server = await launch(volume, ["--remove-minio"]);
    await server.says("only copies of some versions");
    expect(hashesIn(volume)).toEqual(before);
    await ask(server, "confirm-restore");
  }
  await using server = await launch(volume, ["--remove-minio"]);
  await server.says("--remove-minio deleted");
});
