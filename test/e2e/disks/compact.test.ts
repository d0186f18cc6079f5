/** `qdfs compact` on a directory of 0.4.0, and a real disk that runs out of inodes. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { existsSync, statfsSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { forEachConcurrently } from "../../../src/core/base/concurrency/parallel.ts";
import { MIB } from "../../../src/core/limits.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_4_0, releaseOf } from "../../support/old-release.ts";
import { onSmallDisk } from "../../support/small-disk.ts";
import { BUCKET as Bucket, startServer } from "../s3-server.ts";

const findingOf = async (server, wanted: string) => (await server.json("doctor")).findings.find(({ kind }) => kind === wanted);

test.if(LONG).each([false, true])("a database of 0.4.0 is rewritten, and shrinks from then on (encrypted: %p)", (isEncrypted) =>
  onSmallDisk(400 * MIB, async (disk) => {
    const [directory, keyFile] = [join(disk.path, "data"), join(disk.path, "key")];
    const database = join(directory, "dn1", "node.db");
    writeFileSync(keyFile, randomBytes(32), { mode: 0o600 });
    const flags = isEncrypted ? ["--encrypt", "--key-file", keyFile] : [];
    const compact = () => Bun.spawn([builtBinary(), "compact", directory, ...flags], { stderr: "pipe" });
    const Body = randomBytes(60_000);
    const keys = Array.from({ length: 600 }, (_, at) => `${at}`);
    const old = releaseOf(RELEASE_0_4_0.commit);
    {
      await using server = await startServer(directory, flags, old);
      await forEachConcurrently(keys, 8, (Key) => server.s3.putObject({ Bucket, Key, Body }));
    }
    {
      await using server = await startServer(directory, flags);
      expect((await findingOf(server, "database-needs-rewrite")).fix[0]).toStartWith("qdfs compact DIR");
      expect(await compact().stderr.text()).toContain("stop the server first");
    }
    disk.fill();
    expect(await compact().stderr.text()).toMatch(/needs .* of free space/);
    disk.empty();
    const killed = compact();
    while (!existsSync(`${database}-compact`) && killed.exitCode === null) await Bun.sleep(1);
    killed.kill("SIGKILL");
    await killed.exited;
    expect(await compact().exited).toBe(0);
    {
      await using server = await startServer(directory, flags);
      await forEachConcurrently(keys, 8, async (Key) => {
        expect(Body.equals(await (await server.s3.getObject({ Bucket, Key })).Body.transformToByteArray())).toBe(true);
      });
      await server.s3.deleteObjects({ Bucket, Delete: { Objects: keys.slice(0, 200).map((Key) => ({ Key })) } });
    }
    await using server = await startServer(directory, flags);
    expect(await findingOf(server, "database-needs-rewrite")).toBeUndefined();
    const beforeBytes = statSync(database).size;
    await server.text("purge", "/");
    await until(() => statSync(database).size < beforeBytes - 8 * MIB, "the database has shrunk");
  }),
);

test.if(LONG)("without free inodes, the doctor says so, and deleted objects give way", () =>
  onSmallDisk(1024 * MIB, async (disk) => {
    await using server = await startServer(join(disk.path, "data"));
    const put = (Key: string) => server.s3.putObject({ Bucket, Key, Body: randomBytes(300_000) }); // too large to be inline
    const keys = Array.from({ length: 80 }, (_, at) => `${at}`);
    await forEachConcurrently(keys, 8, put);
    const { files, ffree } = statfsSync(disk.path);
    expect(Bun.spawnSync(["mount", "-o", `remount,nr_inodes=${files - ffree}`, disk.path]).exitCode).toBe(0);
    await until(async () => Boolean((await findingOf(server, "disk-full"))?.what.includes("inodes")), "the doctor names inodes");
    expect(await server.text("doctor")).not.toContain("All files can be read and written");
    await expect(put("new")).rejects.toMatchObject({ name: "InsufficientStorage" });
    await server.s3.deleteObjects({ Bucket, Delete: { Objects: keys.map((Key) => ({ Key })) } });
    await until(() => statfsSync(disk.path).ffree >= 70, "the trash has given way");
    await put("new");
  }),
);
