/** Programs whose files refer to each other keep working during a backup, and must be able to use what it restores. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/tools/run-command.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { ok } from "../../host/minio/answers.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { BEFORE_READING, openBusySite } from "./busy-site.ts";

const newDir = temporaryDirs();

async function run(machine, program: string, ...args: string[]): Promise<string> {
  const forRestic = { RESTIC_REPOSITORY: `s3:${machine.endpoint}/restic`, RESTIC_PASSWORD: "secret", RESTIC_CACHE_DIR: newDir() };
  const { exit, stdout, stderr } = await runCommand(program, args, { env: { ...process.env, ...machine.env, ...forRestic } });
  expect(exit, `${program} ${args.join(" ")}: ${stderr}`).toBe(0);
  return stdout.toString().trim();
}

const delta = (machine, step: string) => run(machine, "uv", "run", "--script", join(import.meta.dir, "delta-table.py"), step);

test.if(LONG).each(["the default trash", "--keep"])(
  "restic prunes and delta-rs writes during a backup, with %s",
  async (past) => {
    await installClients();
    await using site = await openBusySite(newDir);
    const [original, restored] = await Promise.all([site.newMachine(), site.newMachine()]);
    for (const bucket of ["restic", "delta"]) {
      await ok(original, "PUT", bucket);
      if (past === "--keep") await original.qdfs("bucket", "set", bucket, "--keep", "30d");
    }
    const [home, recovered] = [newDir(), newDir()];
    for (const name of "abcd") writeFileSync(join(home, name), randomBytes(300_000));
    await run(original, "restic", "init");
    await run(original, "restic", "backup", "--tag", "first", home);
    for (const name of "ac") rmSync(join(home, name));
    await run(original, "restic", "backup", home);
    await delta(original, "create");

    const rewrite = () =>
      Promise.all([run(original, "restic", "forget", "--keep-last", "1", "--prune"), delta(original, "rewrite")]);
    const [[pruning], rows] = await Promise.all([
      site.hold(BEFORE_READING, rewrite),
      original.rows("backup", "--to", site.target, "--init"),
    ]);
    expect(pruning).toMatch(/removing \d+ old packs/);
    expect(rows.at(-1).inexact).toEqual([]);

    await restored.qdfs("restore-backup", "--from", site.target);
    await run(restored, "restic", "check", "--read-data");
    await run(restored, "restic", "restore", "latest", "--tag", "first", "--verify", "--target", recovered);
    expect(readdirSync(join(recovered, home)).sort()).toEqual([..."abcd"]);
    expect(await delta(restored, "print")).toBe("[0, 1, 2]");
  },
);

test.if(LONG)("the run, --list and doctor name a bucket that has lost its past, until their advice is followed", async () => {
  await using site = await openBusySite(newDir);
  const machine = await site.newMachine();
  await ok(machine, "PUT", "cache");
  await machine.qdfs("bucket", "set", "cache", "--trash", "off");
  const write = () => ok(machine, "PUT", "cache/a", { body: "a" });
  const reports = async (...flags: string[]) => {
    const [, { stderr }] = await Promise.all([
      site.hold(BEFORE_READING, write),
      machine.qdfs("backup", "--to", site.target, ...flags),
    ]);
    const { stdout } = await machine.qdfs("backup", "--list", site.target);
    return [stderr, stdout.trim().split("\n").at(-1), await machine.start("doctor").stdout.text()];
  };
  await write();
  for (const text of await reports("--init")) expect(text).toMatch(/one moment.*qdfs bucket set cache --trash on/s);
  await machine.qdfs("bucket", "set", "cache", "--trash", "on");
  for (const text of await reports()) expect(text).not.toContain("one moment");
});
