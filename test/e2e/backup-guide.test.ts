/** Follows docs/operations/backup.md on machines in namespaces. The backup disk is a directory that all of them see. */
import { expect, test } from "bun:test";
import { readdirSync, readFileSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { block } from "../install/shell.ts";
import { builtBinary, bytesOf, scratch, until } from "../support/harness.ts";
import { expectTranscript } from "../support/transcript.ts";
import { ROOT_KEY, type TestMachine, TestNetwork, WITH_MACHINES } from "./machines.ts";

const PAGE = readFileSync(new URL("../../docs/operations/backup.md", import.meta.url), "utf8");

const photosAt = ({ s3 }: TestMachine, { accessKey, secretKey } = ROOT_KEY) =>
  new Bun.S3Client({ endpoint: s3, bucket: "photos", accessKeyId: accessKey, secretAccessKey: secretKey });
const AGE = /^qdfs_store_backup_age_seconds{.*\/store".*} \d+$/m;
const metricsOf = async ({ s3 }: TestMachine) => await (await fetch(`${s3}/minio/v2/metrics/cluster`)).text();
const doctorOf = async (machine: TestMachine) => JSON.parse((await machine.run(["doctor", "--json"])).stdout.toString());
const problemsOf = async (machine: TestMachine) => (await doctorOf(machine)).findings.filter(({ kind }) => /^backup-/.test(kind));

/** Waits for the next minute, and returns it as a time of day at which no backup has run. */
async function missedTime(): Promise<string> {
  await Bun.sleep(60_100 - (Date.now() % 60_000));
  return new Date().toISOString().slice(11, 16);
}

// This test and the next one wait for the clock.
test.concurrent.if(WITH_MACHINES)(
  "a machine is lost, and its programs continue on a new one with their data and keys",
  async () => {
    using disk = scratch();
    await using network = await TestNetwork.create(2);
    const [lost, next] = network.machines;
    const keyFile = join(disk.path, "backup.key");
    const typed = (name: string) =>
      block("docs/operations/backup.md", name)
        .replaceAll("/mnt/backup", disk.path)
        .replace("~/backup.key", keyFile)
        .replace(" /data", ` ${network.mount}/data`);
    const serverArguments = (name: string) =>
      typed(name)
        .replace(/.*qdfs server /, "")
        .trim()
        .split(" ");
    const type = async (machine: TestMachine, name: string) => {
      const { exit, stdout: said } = await machine.exec([
        "sh",
        "-ec",
        `exec 2>&1; PATH=${dirname(builtBinary())}:$PATH; ${typed(name)}`,
      ]);
      if (process.env.QDFS_SHOW_LOGS) process.stderr.write(`$ ${typed(name)}${said}`);
      expect(exit, said.toString()).toBe(0);
      expectTranscript(PAGE, name, said.toString().replaceAll(keyFile, "/root/backup.key").replaceAll(disk.path, "/mnt/backup"));
    };

    await lost.start(serverArguments("new-server")).ready;
    await lost.ok(["bucket", "create", "photos", "--versions", "on"]);
    const [, secretKey] = /AWS_SECRET_ACCESS_KEY='?([^\s']+)/.exec(
      await lost.ok(["user", "add", "viewer", "--policy", "readonly"]),
    );
    const large = bytesOf(9_000_000);
    await photosAt(lost).write("2025/cat.jpg", large, { type: "image/x-cat" });
    await photosAt(lost).write("notes.txt", "one");
    expect(await lost.ok(["doctor"])).toContain("no backup of the files is recorded");
    await type(lost, "first-backup");
    for (const { variables } of network.machines) Object.assign(variables, { QDFS_BACKUP_KEY_FILE: keyFile, TZ: "UTC" });
    await photosAt(lost).write("notes.txt", "two");
    await type(lost, "next-backup");
    await photosAt(lost).write("notes.txt", "three");

    await lost.stop();
    const server = lost.start([...serverArguments("scheduled").slice(0, -1), await missedTime(), "--public-metrics"]);
    await server.says("the backup has ");
    expect(server.log()).toContain("the backup has succeeded");
    expect(await lost.ok(["doctor"])).toMatch(/backup to \S+store, daily at \d\d:\d\d: the last success was/);
    expect(await metricsOf(lost)).toMatch(AGE);
    await lost.crash();
    lost.wipe();

    await type(next, "check-backup");
    // The new server has the old flags, and must not back up its empty store.
    await next.start(serverArguments("scheduled")).says("the backup has failed");
    expect(readdirSync(join(disk.path, "store/generations"))).toHaveLength(3);
    await type(next, "restore-all");
    const asViewer = photosAt(next, { accessKey: "viewer", secretKey });
    await until(() => asViewer.exists("notes.txt").catch(() => false), "the gateway knows the user");
    expect(large.equals(await asViewer.file("2025/cat.jpg").bytes())).toBe(true);
    expect((await asViewer.stat("2025/cat.jpg")).type).toBe("image/x-cat");
    await expect(asViewer.write("notes.txt", "four")).rejects.toMatchObject({ code: "AccessDenied" });
    expect(await next.ok(["cat", ...[1, 2, 3].map((version) => `/photos/notes.txt@${version}`)])).toBe("onetwothree");
    expect(await problemsOf(next)).toMatchObject([{ kind: "backup-failed", severity: "warning" }]);
    await type(next, "take-over");
    expect(await problemsOf(next)).toEqual([]);
    await type(next, "restore-part");
    expect(await next.ok(["ls", "-r", "/recovered"])).toContain("cat.jpg");
  },
);

test.concurrent.if(WITH_MACHINES)("a secure cluster of three machines makes each backup once", async () => {
  using disk = scratch();
  await using network = await TestNetwork.create(3);
  const [first, , third] = network.machines;
  const [prepared, target] = [join(disk.path, "prepared"), join(disk.path, "store")];
  for (const { variables } of network.machines) variables.QDFS_BACKUP_KEY_FILE = join(disk.path, "key");
  await network.startAll([...network.list(3), "--bucket", "photos"]);
  await photosAt(first).write("a", "one");
  await first.ok(["backup", "--to", prepared, "--init"]);
  // The store knows of no backup under the new name, so one is due at once.
  renameSync(prepared, target);
  await Promise.all(network.machines.map((machine) => machine.stop()));
  const servers = network.machines.map((machine) =>
    machine.start([...network.list(3), "--backup-to", target, "--public-metrics"]),
  );
  await Promise.all(servers.map(({ ready }) => ready));
  const log = () => servers.map((server) => server.log()).join("");
  await until(() => log().includes("the backup has "), "a backup has ended");
  expect(log()).toContain("the backup has succeeded");
  await missedTime(); // every machine checks the schedule again
  expect((await doctorOf(third)).backups).toContainEqual(expect.objectContaining({ target, schedule: "03:00", problem: null }));
  expect(log().match(/backing up to/g)).toHaveLength(1);
  expect(await metricsOf(third)).toMatch(AGE);
});

test.concurrent.if(WITH_MACHINES)(
  "a missing backup disk stops no server, and the failure is remembered after a restart",
  async () => {
    await using network = await TestNetwork.create(1);
    const [machine] = network.machines;
    const args = [`${network.mount}/data`, "--bucket", "photos"];
    await machine.start([...args, "--backup-to", `${network.mount}/usb`]).says("the backup has failed");
    await photosAt(machine).write("a", "one");
    expect(readdirSync(machine.disks)).toEqual(["data"]);
    await machine.stop();
    await machine.start(args).ready;
    expect(await photosAt(machine).file("a").text()).toBe("one");
    expect(await problemsOf(machine)).toMatchObject([{ kind: "backup-failed" }]);
  },
);
