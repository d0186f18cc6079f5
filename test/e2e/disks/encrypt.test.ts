/** `qdfs encrypt` on the directories of real servers. test/power/encrypt.test.ts interrupts it at many moments. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { chmodSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { S3 } from "@aws-sdk/client-s3";
import { MIB } from "../../../src/core/limits.ts";
import { StoreConversion } from "../../../src/host/supervisor/store-conversion.ts";
import { run, runCommand } from "../../../src/tools/run-command.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_9_0, releaseOf } from "../../support/old-release.ts";
import { ROOT_KEY } from "../../support/qdfs-server.ts";
import { onSmallDisk } from "../../support/small-disk.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { contentsOf, filesIn, filesWithSecret, SECRET, TestStore } from "../../support/test-store.ts";
import { StoredObjects, untilSettled } from "../machine-objects.ts";
import { ROOT_KEY as MACHINE_KEY, TestNetwork, WITH_MACHINES } from "../machines.ts";

useFewPartitions();

const temporary = temporaryDirs();

/** Puts an object, and returns the encryption that the answer reports. */
async function askForAes256(endpoint: string, key = ROOT_KEY, Bucket = "data") {
  const credentials = { accessKeyId: key.accessKey, secretAccessKey: key.secretKey };
  const s3 = new S3({ endpoint, region: "us-east-1", forcePathStyle: true, credentials, maxAttempts: 1 });
  const put = s3.putObject({ Bucket, Key: "asked", Body: "text", ServerSideEncryption: "AES256" });
  return (await put.finally(() => s3.destroy())).ServerSideEncryption;
}

async function setUp(disks: number, top = temporary()) {
  const home = temporary();
  const [keyFile, otherKey] = [join(home, "key"), join(home, "other key")];
  for (const file of [keyFile, otherKey]) writeFileSync(file, randomBytes(32));
  const directories = Array.from({ length: disks }, (_, at) => join(top, `d${at + 1}`));
  const store = await TestStore.at(home, directories);
  const encryptWith = async (...args: string[]) => {
    const { exit, stdout, stderr } = await runCommand(builtBinary(), ["encrypt", ...args], { env: { HOME: home } });
    return { exit, stdout: stdout.toString(), stderr };
  };
  return {
    top,
    store,
    directories,
    keyFile,
    otherKey,
    flags: ["--encrypt", "--key-file", keyFile],
    encryptWith,
    encrypt: (...flags: string[]) => encryptWith(...directories, "--key-file", keyFile, ...flags),
    /** Stops a conversion after its first database. */
    interrupt: async () => {
      using conversion = new StoreConversion({ words: directories, keyFiles: { current: keyFile }, skipsMissing: false });
      await expect(conversion.run(() => expect.unreachable("interrupted"))).rejects.toThrow("interrupted");
    },
    /** Hashes the bytes of all files. */
    snapshot: () => filesIn([top]).map((path) => `${path} ${Bun.hash(readFileSync(path))}`),
  };
}

const failure = (exit: number, text: string) => ({ exit, stderr: expect.stringContaining(text) });

test("refusals change nothing, no server starts in between, and the result has everything", async () => {
  const { top, store, directories, keyFile, otherKey, flags, encrypt, encryptWith, interrupt, snapshot } = await setUp(1);
  const [data] = directories;
  {
    await using server = store.start();
    await server.ready;
    await store.putSome("old");
    await expect(askForAes256(store.endpoint)).rejects.toThrow("qdfs encrypt DIR");
    expect((await encrypt()).stderr).toContain("another process uses");
  }
  const [bytes, contents] = [snapshot(), contentsOf(top)];
  expect(await encryptWith(data)).toMatchObject(failure(2, "a key is required"));
  expect(await encryptWith(join(data, "dn1"), "--key-file", keyFile)).toMatchObject(failure(2, "only a part of a store"));
  expect(await encryptWith(join(top, "typo"), "--key-file", keyFile)).toMatchObject(failure(2, "no data of qdfs"));
  expect(await encrypt("--dry-run")).toMatchObject({ exit: 0, stdout: expect.stringContaining("dn1: would encrypt") });
  expect(snapshot()).toEqual(bytes);

  await interrupt();
  for (const given of [[], flags])
    await expect(store.start({ flags: given }).ready).rejects.toThrow(`qdfs encrypt ${data} --key-file ${keyFile}`);
  expect(await encryptWith(data, "--key-file", otherKey)).toMatchObject(failure(8, "is not the key of"));

  const stray = join(data, "dn1", "node.db-wal-set-aside");
  writeFileSync(stray, SECRET);
  const incomplete = await encrypt();
  expect(incomplete).toMatchObject(failure(4, `${stray} is not converted`));
  expect(incomplete.stdout).not.toContain("Everything is encrypted");
  expect(filesWithSecret([top])).toEqual([stray]);
  renameSync(stray, `${otherKey}-stray`);
  const rows = (await encrypt("--json")).stdout.trim().split("\n");
  expect(JSON.parse(rows.at(-1))).toMatchObject({
    isComplete: true,
    readable: [],
    note: expect.stringContaining("Freed blocks"),
  });
  expect(contentsOf(top, { current: keyFile })).toEqual(contents);

  await using server = store.start({ flags });
  await server.ready;
  await store.expectAll("old");
  expect(await askForAes256(store.endpoint)).toBe("AES256");
  await store.putSome("new");
  await store.expectAll("new");
  expect(filesWithSecret([top])).toEqual([]);
});

test.if(LONG)("a killed server's log is applied, a damaged database is refused, and root keeps the files' owner", async () => {
  const { top, store, directories, flags, encrypt } = await setUp(1);
  const server = store.start({ flags: ["--secure"] });
  const { processes } = await server.ready;
  await store.putSome("old");
  for (const pid of [server.child.pid, ...processes.map((one) => one.pid)]) process.kill(pid, "SIGKILL");
  await server.exited;
  const database = join(directories[0], "dn1", "node.db");
  expect(statSync(`${database}-wal`).size).toBeGreaterThan(0);

  const intact = readFileSync(database);
  renameSync(`${database}-wal`, join(top, "log"));
  expect((await encrypt()).stderr).toContain("node.db-wal is missing");
  renameSync(join(top, "log"), `${database}-wal`);
  const log = readFileSync(`${database}-wal`);
  writeFileSync(database, Buffer.alloc(intact.length, 1));
  expect((await encrypt()).stderr).toContain("qdfs salvage");
  expect(readFileSync(join(directories[0], "super", "identity.json"), "utf8")).toMatch(/"format": \d01,/);
  writeFileSync(database, intact);
  writeFileSync(`${database}-wal`, log);

  const isRoot = process.getuid() === 0;
  if (isRoot) run(["chown", "-R", "1234:1234", directories[0]]);
  chmodSync(database, 0o640);
  expect(await encrypt()).toMatchObject({ exit: 0 });
  expect(filesIn([top]).filter((path) => isRoot && statSync(path).uid !== 1234)).toEqual([]);
  expect(statSync(database).mode & 0o777).toBe(0o640);
  await using again = store.start({ flags: [...flags, "--secure"] });
  await again.ready;
  await store.expectAll("old");
});

test.if(LONG)("without room for a copy of the database, nothing is changed", () =>
  onSmallDisk(400 * MIB, async (disk) => {
    const { store, encrypt, directories } = await setUp(1, disk.path);
    {
      await using server = store.start();
      await server.ready;
      await store.putSome("old");
    }
    const before = contentsOf(directories[0]);
    disk.fill();
    for (const flags of [["--dry-run"], []]) expect(await encrypt(...flags)).toMatchObject(failure(10, "Nothing was changed"));
    expect(contentsOf(directories[0])).toEqual(before);
    disk.empty();
    expect(await encrypt()).toMatchObject({ exit: 0 });
  }),
);

test.if(LONG)("four disks with direct shards are converted together, and get no readable shards afterwards", async () => {
  const { top, store, directories, keyFile, flags, encrypt, encryptWith, interrupt } = await setUp(4);
  {
    await using server = store.start();
    await server.ready;
    await store.useCode();
    await store.putSome("old");
    await store.expectAll("old");
  }
  expect(await encryptWith(...directories.slice(1), "--key-file", keyFile)).toMatchObject(
    failure(2, `${directories[0]} is missing`),
  );
  await interrupt();
  for (const given of [[], flags]) await expect(store.start({ flags: given }).ready).rejects.toThrow("is partly encrypted");

  // A disk fails for good in between, and comes back later after all.
  renameSync(directories[3], `${keyFile}-disk`);
  mkdirSync(directories[3]);
  expect(await encrypt()).toMatchObject(failure(2, "--skip-missing"));
  const skipping = await encrypt("--skip-missing");
  expect(skipping).toMatchObject(failure(0, `${directories[3]} is missing, and was skipped`));
  expect(skipping.stdout).toContain("a skipped one may still hold readable data");
  expect((await encrypt("--skip-missing", "--json")).stdout).toContain('"isComplete":false');
  renameSync(`${keyFile}-disk`, directories[3]);
  await expect(store.start({ flags }).ready).rejects.toThrow("is partly encrypted");
  expect(await encryptWith(join(top, "d{1...4}"), "--key-file", keyFile)).toMatchObject({ exit: 0 });

  await using server = store.start({ flags });
  await server.ready;
  await store.expectAll("old");
  await store.putSome("new");
  await store.expectAll("new");
  await store.untilShardsAreDirect();
  await store.ok("scrub", "--until-done");
  expect(await store.ok("audit", "verify")).toContain("as they were written");
  expect(filesIn([top]).filter((path) => path.includes("/quarantine/"))).toEqual([]);
  expect(filesWithSecret([top])).toEqual([]);
});

test.if(LONG).each([1, 4])("a store of 0.9.0 is encrypted without a start in between (%d disks)", async (disks) => {
  const { store, flags, encrypt, interrupt } = await setUp(disks);
  const binary = releaseOf(RELEASE_0_9_0.commit);
  {
    await using server = store.start({ binary });
    await server.ready;
    await store.putSome("old");
  }
  await interrupt();
  for (const given of [[], flags])
    await expect(store.start({ binary, flags: given }).ready).rejects.toThrow(/newer|not encrypted/);
  expect(await encrypt()).toMatchObject({ exit: 0 });
  await using server = store.start({ flags });
  await server.ready;
  expect(await askForAes256(store.endpoint)).toBe("AES256");
  await store.expectAll("old");
});

test.if(WITH_MACHINES)("a cluster with direct shards is converted one machine at a time while it serves", async () => {
  await using network = await TestNetwork.create(3);
  const { machines } = network;
  const [list, objects] = [[...network.list(3), "--bucket", "objects"], new StoredObjects()];
  const keyFile = `${network.secretFile}-key`;
  writeFileSync(keyFile, randomBytes(32));
  await network.startAll(list);
  await untilSettled(machines[0], 3);
  await machines[0].ok(["storage", "set", "2+1", "--direct-shards", "--accept-risk", "--drop-copies-after", "0", "--until-done"]);
  for (const [at, machine] of machines.entries()) {
    const other = machines[(at + 1) % 3];
    await objects.putSome(machine);
    await machine.stop();
    await machine.ok(["encrypt", list[0], "--key-file", keyFile]);
    await objects.putSome(other);
    await machine.start([...list, "--encrypt", "--key-file", keyFile]).ready;
    await until(async () => (await other.status()).nodes.every(({ state }) => state === "up"), "all DataNodes are up");
    for (const each of [machine, other]) {
      await objects.putSome(each);
      await objects.compare(each);
    }
  }
  await machines[0].ok(["scrub", "--until-done"]);
  expect(filesIn(machines.map(({ disks }) => disks)).filter((path) => path.includes("/quarantine/"))).toEqual([]);
  expect(await askForAes256(machines[0].s3, MACHINE_KEY, "objects")).toBe("AES256");
});
