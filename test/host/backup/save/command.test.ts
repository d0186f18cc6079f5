/** `qdfs backup --to` with real servers, disks and buckets. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, readdirSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../../src/core/base/errors.ts";
import { runBackupProcess } from "../../../../src/host/backup-schedule/backup-process.ts";
import type { LocalCluster } from "../../../../src/tools/local-cluster.ts";
import { builtBinary, fails, putText, startCluster, until } from "../../../support/harness.ts";
import { LONG } from "../../../support/long.ts";
import { S3Gateway } from "../../../support/s3-gateway.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";

const temporary = temporaryDirs();
const ONE = { nodes: 1, quorum: "n=1,w=1,r=1" };

describe.if(LONG)("qdfs backup --to", () => {
  let store: LocalCluster;
  let other: LocalCluster;
  beforeAll(async () => {
    [store, other] = await Promise.all([startCluster(ONE), startCluster(ONE)]);
    await putText(store, "/photos/a", "a".repeat(5_000_000));
    await putText(other, "/other/b", "b");
  });
  afterAll(() => Promise.all([store?.stop(), other?.stop()]));
  const backup = (...args) => store.rows(["backup", ...args]);

  test("only --init creates anything, and only in a safe place", async () => {
    const dir = temporary();
    const [to, key] = [join(dir, "b"), join(dir, "key")];
    for (const [exit, ...args] of [
      [Exit.NOT_FOUND, "--to", to, "--backup-key", key],
      [Exit.LOCAL, "--to", join(dir, "unmounted/b"), "--init", "--backup-key", key],
      [Exit.USAGE, "--to", to, "--init"],
      [Exit.USAGE, "--to", to, "--init", "--backup-key", join(to, "key")],
      [Exit.USAGE, "--to", join(store.dir, "dn1/b"), "--init", "--backup-key", key],
      [Exit.USAGE, to, "--backup-key", key],
      [Exit.USAGE, "--verify", to, "--sample", "0%"],
    ])
      await fails(store, exit, ["backup", ...args]);
    expect(readdirSync(dir)).toEqual([]);
    await backup("--to", to, "--init", "--backup-key", key);
    expect([statSync(key).mode & 0o777, existsSync(join(to, "read.py"))]).toEqual([0o600, true]);
    for (const used of [to, dir]) await fails(store, Exit.PRECONDITION, ["backup", "--to", used, "--init", "--plain"]);
    truncateSync(join(to, "packs", readdirSync(join(to, "packs"))[0]), 10);
    await fails(store, Exit.CORRUPT, ["backup", "--verify", to, "--backup-key", key, "--sample", "1%"]);
  });

  test("another cluster needs --adopt, and is then saved incrementally", async () => {
    const to = temporary();
    await backup("--to", to, "--init", "--plain");
    const ofOther = ["--to", to, "--supernode", other.address];
    await fails(store, Exit.USAGE, ["backup", ...ofOther]);
    expect(await backup(...ofOther, "--adopt")).toMatchObject([{ generation: 2, addedBytes: 1, pins: [{ generation: 1 }] }]);
    expect(await backup(...ofOther)).toMatchObject([{ changedFiles: 0, addedBytes: 0 }]);
    await putText(other, "/other/b", "c");
    expect(await backup(...ofOther)).toMatchObject([{ changedFiles: 1, addedBytes: 1 }]);
    expect((await backup("--list", to)).map(({ pinned }) => pinned !== null)).toEqual([true, false, true, false]);
  });

  test("a bucket of another store is a target, and one of the same store is not", async () => {
    await using gateway = await S3Gateway.start(store);
    const { accessKey, secretKey, endpoint } = gateway.ready;
    const env = {
      AWS_ACCESS_KEY_ID: accessKey,
      AWS_SECRET_ACCESS_KEY: secretKey,
      QDFS_BACKUP_KEY_FILE: join(temporary(), "key"),
    };
    const to = `${endpoint}/backups/a b+ü`;
    expect((await store.run(["backup", "--to", to, "--init"], { env })).stderr).toContain("inside the store");
    await putText(other, "/other/large", "x".repeat(13_000_000));
    for (const flags of [["--init"], []]) await store.ok(["backup", "--to", to, "--supernode", other.address, ...flags], { env });
    expect(await store.rows(["backup", "--verify", to], { env })).toMatchObject([{ generations: 2, damaged: [] }]);
  });

  test("on a terminal, no result is appended to the progress line", async () => {
    const to = temporary();
    await backup("--to", to, "--init", "--plain");
    let screen = "";
    await using terminal = new Bun.Terminal({ data: (_, bytes) => (screen += Buffer.from(bytes).toString()) });
    const command = [builtBinary(), "restore-backup", "--from", to, "--dry-run", "--supernode", store.address];
    await Bun.spawn(command, { terminal, env: { ...process.env, TERM: "xterm" } }).exited;
    await until(() => screen.includes("would restore"), "the summary");
    expect(screen).toContain("\u001b[2Kgeneration 1");
  });

  test("a scheduled run sends heartbeats, and one that hangs is stopped, so that the next one succeeds", async () => {
    const to = temporary();
    await backup("--to", to, "--init", "--plain");
    expect((await store.ok(["backup", "--to", to], { env: { QDFS_BACKUP_HEARTBEAT: "1" } })).stdout.toString()).toStartWith("\n");
    const hung = join(to, "generations/00000003-0000000000000000");
    Bun.spawnSync(["mkfifo", hung]);
    const { signal } = new AbortController();
    const options = { program: [builtBinary()], flags: ["--to", to], address: store.address, signal, say() {} };
    expect(await runBackupProcess({ ...options, stallMs: 3_000 })).toContain("no progress");
    await Bun.file(hung).delete();
    expect(await runBackupProcess(options)).toBeUndefined();
  });

  test("SIGTERM releases the lock", async () => {
    const to = temporary();
    await backup("--to", to, "--init", "--plain");
    Bun.spawnSync(["mkfifo", join(to, "generations/00000002-0000000000000000")]); // the run waits when it reads this
    await using run = Bun.spawn([builtBinary(), "backup", "--to", to, "--supernode", store.address], { stderr: "ignore" });
    await until(() => readdirSync(join(to, "locks")).some((name) => !name.endsWith(".part")), "the lock");
    run.kill();
    expect([await run.exited, readdirSync(join(to, "locks"))]).toEqual([Exit.INTERRUPTED, []]);
  });
});
