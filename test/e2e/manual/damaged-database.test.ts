/** Follows "A damaged database" in docs/operations/runbooks.md on real servers whose node.db has been overwritten in places. */
import { expect, test } from "bun:test";
import { closeSync, mkdirSync, openSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { dropCachedPages } from "../../../src/adapters/storage/files/file-copy.ts";
import { withReadOnly } from "../../../src/adapters/storage/sqlite/read-only.ts";
import { block } from "../../install/shell.ts";
import { canLosePower, PowerDisks } from "../../power/power-disks.ts";
import { freePorts } from "../../support/free-ports.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { expectTranscript } from "../../support/transcript.ts";

const PAGE = "docs/operations/runbooks.md";
const temporary = temporaryDirs();

/** A stopped store with a backup, which lacks only draft.txt. An earlier release can be the `founder` of a single disk. */
async function savedStore(disks: number) {
  const home = temporary();
  for (let disk = 1; disk <= disks; disk++) mkdirSync(join(home, `d${disk}`));
  const flags = ["--port", String(await freePorts())];
  const address = disks === 1 ? { QDFS_SUPERNODE: `127.0.0.1:${flags[1]}` } : { QDFS_SERVER_DIR: join(home, "d1") };
  const env = { HOME: home, ...address, PATH: `${dirname(builtBinary())}:${process.env.PATH}` };
  const shell = (commands: string) => Bun.$`sh -ec ${`exec 2>&1; ${commands}`}`.env(env).cwd(home).quiet().nothrow();
  const run = async (commands: string, succeeds = true): Promise<string> => {
    const { exitCode, stdout } = await shell(commands.replaceAll(" /mnt/backup", ` ${home}`).replace(" /data", ` ${home}/d1`));
    expect(exitCode === 0, `${commands}: ${stdout}`).toBe(succeeds);
    return stdout.toString();
  };
  const databaseOn = (disk: string): string => join(home, ...new Bun.Glob(`${disk}/**/node.db`).scanSync(home));
  const store = {
    home,
    run,
    databaseOn,
    async start(binary = builtBinary()) {
      const server = await launch(join(home, disks === 1 ? "d1" : `d{1...${disks}}`), flags, binary, { HOME: home });
      await server.ready;
      return server;
    },
    async type(name: string, { succeeds = true } = {}): Promise<void> {
      let said = "";
      for (const line of block(PAGE, name).trim().split("\n"))
        said += await run(line.replace("node1:/mnt/disk2", join(home, "d2")), succeeds);
      expectTranscript(readFileSync(join(import.meta.dir, "../../..", PAGE), "utf8"), name, said);
    },
    damageHeads(disk: string, paths: readonly string[]): void {
      const file = databaseOn(disk);
      const bytes = readFileSync(file);
      const rows = withReadOnly(file, undefined, (connection) => connection.prepare("SELECT path, head FROM accepted").all());
      for (const { head } of rows.filter(({ path, head }) => paths.includes(path) && head.length > 8))
        for (let at = bytes.indexOf(head); at !== -1; at = bytes.indexOf(head, at + 1)) bytes.fill(0xff, at, at + 8);
      writeFileSync(file, bytes);
    },
    async expectRestored(): Promise<void> {
      await run("qdfs cat /photos/cat.jpg | cmp - new; qdfs cat /photos/cat.jpg@1 | cmp - old; qdfs user ls | grep viewer");
    },
  };
  await using _ = await store.start();
  await until(async () => (await shell("qdfs status --json").text()).includes('"state":"ok"'), "the store is healthy");
  await run(`
    head -c 200000 /dev/urandom > old; echo cat > new
    qdfs bucket create photos --versions on; qdfs user add viewer --policy readonly
    qdfs put old /photos/cat.jpg; qdfs put new /photos/cat.jpg
    qdfs backup --to /mnt/backup/store --backup-key ~/backup.key --init
    qdfs put new /photos/draft.txt; qdfs ls /photos`);
  return store;
}

test.if(LONG)("damaged records are restored or given up", async () => {
  const store = await savedStore(1);
  store.damageHeads("d1", ["/photos/cat.jpg", "/photos/draft.txt"]);
  {
    await using server = await store.start();
    const { endpoint, accessKey: accessKeyId, secretKey: secretAccessKey } = server;
    const s3 = new Bun.S3Client({ endpoint, bucket: "photos", accessKeyId, secretAccessKey });
    for (const method of ["GET", "HEAD", "PUT", "DELETE"] as const)
      expect((await fetch(s3.presign("cat.jpg", { method }), { method })).status, method).toBe(500);
    await store.type("find", { succeeds: false });
    expect(await store.run("qdfs repair /photos/cat.jpg --node dn-1", false)).not.toContain("all copies are good");
    await store.type("restore-record");
    expect(await store.run("qdfs backup --to /mnt/backup/store --backup-key ~/backup.key", false)).toContain("draft.txt");
    for (const name of ["give-up", "check"]) await store.type(name);
  }
  await using _ = await store.start();
  await store.expectRestored();
  await store.run("qdfs put new /photos/draft.txt");
});

test.if(LONG)("the only disk is salvaged, and its files, settings and users return from the backup", async () => {
  const store = await savedStore(1);
  store.damageHeads("d1", ["/photos/cat.jpg", "bucket /photos", "users"]);
  for (const name of ["dry-run", "salvage"]) await store.type(name);
  await using _ = await store.start();
  for (const name of ["restore-salvaged", "confirm", "check"]) await store.type(name);
  await store.expectRestored();
  await store.run("qdfs cat /photos/draft.txt | cmp - new");
});

test.if(LONG)("with replicas, the scrub repairs a record, and a replaced disk loses nothing", async () => {
  const store = await savedStore(3);
  store.damageHeads("d2", ["/photos/cat.jpg"]);
  {
    await using _ = await store.start();
    await store.run("qdfs scrub --until-done");
  }
  renameSync(join(store.home, "d2"), join(store.home, "old-disk"));
  mkdirSync(join(store.home, "d2"));
  await using _ = await store.start();
  await store.type("replace-disk");
  await store.type("check");
  await store.expectRestored();
});

test.if(LONG && canLosePower)("a disk with a read error is copied whole, while a plain copy is reported as cut off", async () => {
  const store = await savedStore(1);
  {
    await using _ = await store.start();
    await store.run("mkdir many; for n in $(seq 200); do head -c 1500 /dev/urandom > many/$n; done; qdfs put -r many /many");
  }
  await using disks = new PowerDisks();
  const failing = disks.add("failing");
  await store.run(`cp -r d1/. ${failing}`);
  const database = readFileSync(store.databaseOn("d1"));
  const badOffset = database.indexOf(readFileSync(join(store.home, "many/20")).subarray(0, 100));
  disks.spoilSector(/dn1\/node\.db$/, badOffset);
  const file = openSync(join(failing, "dn1/node.db"), "r");
  dropCachedPages(file);
  closeSync(file);

  expect(await store.run(`cp -a ${failing} plain`, false)).toContain("Input/output error");
  expect(await store.run("qdfs salvage plain --dry-run")).toMatch(/^warning: .*is cut off .*old disk may still have the rest/);

  rmSync(join(store.home, "d1"), { recursive: true });
  const commands = block(PAGE, "failing-disk").replace("/data1", failing).replaceAll("/mnt/new", join(store.home, "d1"));
  const copied = await store.run(commands);
  expect(copied).toMatch(/dd: error reading .*node\.db/);
  expect(copied).not.toContain("FAILED");
  const sector = badOffset - (badOffset % 4096);
  expect(readFileSync(store.databaseOn("d1")).equals(database.fill(0, sector, sector + 4096))).toBe(true);
  expect(statSync(store.databaseOn("d1")).mode).toBe(statSync(join(failing, "dn1/node.db")).mode);
  expect(await store.run("qdfs salvage /data --accept-lost-settings")).not.toContain("cut off");
  await using _ = await store.start();
  const intact = await store.run(
    "qdfs get -r /many back >/dev/null 2>&1 || true; for n in $(seq 200); do cmp -s many/$n back/$n && echo || true; done",
  );
  expect(intact.length).toBeWithin(190, 200);
});
