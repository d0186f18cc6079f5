/** Monthly generations and left-out buckets, through a server's schedule and the manual's commands. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { Backup } from "../../../src/host/backup/format/backup.ts";
import { DirectoryTarget } from "../../../src/host/backup/target/directory-target.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { block } from "../../install/shell.ts";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";

test.if(LONG)("a backup keeps monthly generations, leaves buckets out, and gets a new key", async () => {
  using dir = scratch();
  const [to, key, data, file] = ["store", "backup.key", "data", "file"].map((name) => join(dir.path, name));
  for (const one of [to, data]) mkdirSync(one);
  for (const one of [key, file]) writeFileSync(one, randomBytes(32), { mode: 0o600 });
  await Backup.create(new DirectoryTarget(to), key);
  const flags = ["--bucket", "cache", "--backup-to", to, "--backup-key", key, "--backup-keep-monthly", "6"];
  await using server = await launch(data, flags, builtBinary(), { QDFS_BACKUP_EXCLUDE: "cache,logs" });
  const env = { HOME: dir.path, QDFS_SUPERNODE: (await server.ready).supernode, QDFS_BACKUP_KEY_FILE: key };
  const run = async (args: readonly string[]) => {
    const { exit, stdout, stderr } = await runCommand(builtBinary(), args, { env });
    expect(exit, stderr).toBe(Exit.DONE);
    return stdout.toString() + stderr;
  };
  const follow = async (name: string) => {
    const text = block("docs/operations/backup.md", name).replace(/\/mnt\/backup|~/g, dir.path);
    let said = "";
    for (const line of text.trim().split("\n")) said += await run(line.split(" ").slice(1));
    return said;
  };
  const leftOut = 'leaves out the files of "/cache/", "/logs/"';
  await server.says("the backup has ");
  for (const path of ["/cache/a", "/docs/a"]) await run(["put", file, path]);
  expect(await follow("monthly")).toContain(leftOut);
  expect((await runCommand(builtBinary(), ["doctor"], { env })).stdout.toString()).toContain(leftOut);
  expect(await run(["restore-backup", "--from", to, "--overwrite"])).toContain("1 unchanged");
  expect(await run(["restore-backup", "--from", to, "/docs", "--into", "/again"])).toContain("restored 1 file");

  expect(await run(["backup", "--to", to, "--keep", "30d"])).not.toContain("warning");
  const listed = await run(["backup", "--list", to]);
  expect(listed).toContain(`complete, monthly; ${leftOut}`);
  expect(listed).toContain("monthly generations are kept for 12 months");
  expect(await run(["backup", "--to", to, "--unexclude", "cache"])).toContain("3 files");
  expect(await follow("exclude")).toContain("2 files");

  expect(await follow("new-key")).toContain("no damage found");
  await expect(Backup.open(new DirectoryTarget(`${to}-2`), key)).rejects.toMatchObject({ code: "WRONG_KEY" });
});
