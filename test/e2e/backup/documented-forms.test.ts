/**
 * Runs every example in the help of the commands that copy a store through the executable. Two stores serve all of them, so each
 * test goes on from the one before. The last test fails if an example was left out.
 */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { VERBS } from "../../../src/cli/entry/verbs.ts";
import { runnablesOf } from "../../../src/cli/parsing/subcommands.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { MockBucket } from "../../frontends/s3/mock-bucket.ts";
import { send } from "../../host/minio/requests.ts";
import { MinioWriter, policyOf, statement, uuid, VERSIONED } from "../../host/minio/writer.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { ROOT_KEY } from "../../support/qdfs-server.ts";
import { spawnServer } from "../../support/spawn-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { startServer } from "../s3-server.ts";

type Store = Awaited<ReturnType<typeof startServer>>;
/** What stands for the places that the examples name. */
type Places = Readonly<Record<string, string>>;

const COMMANDS = ["backup", "restore-backup", "import", "mirror"];
const KEY = "--backup-key backup.key";
const newDir = temporaryDirs();
const ran = new Set<string>();
/** `home` is saved and copied. `away` has the bucket for backups, and receives the copies. */
let home: Store;
let away: Store;
let work: string;

beforeAll(async () => {
  work = newDir();
  [home, away] = await Promise.all([startServer(newDir()), startServer(newDir())]);
  await away.s3.createBucket({ Bucket: "backups" });
  for (const Bucket of ["photos", "cache"]) await home.s3.createBucket({ Bucket });
  for (const path of ["photos/2025/a", "cache/a"]) await put(path);
});
afterAll(() => Promise.all([home, away].map((store) => store?.[Symbol.asyncDispose]())));

async function put(path: string): Promise<void> {
  const [Bucket, ...key] = path.split("/");
  await home.s3.putObject({ Bucket, Key: key.join("/"), Body: path });
}

async function textAway(path: string): Promise<string | undefined> {
  const answer = await send(away, "GET", path);
  return answer.status === 200 ? answer.text() : undefined;
}

/** The arguments and the environment of an example at a store. `s3://` means the store `service`. */
async function prepare(store: Store, example: string, places: Places, service: Store) {
  ran.add(example);
  const all = { "backup.key": join(work, "backup.key"), ...places };
  const names = new RegExp(Object.keys(all).map(RegExp.escape).join("|"), "g");
  const env = {
    HOME: work,
    QDFS_SUPERNODE: (await store.ready).supernode,
    QDFS_BACKUP_KEY_FILE: places.keyFile,
    AWS_ENDPOINT_URL: service.endpoint,
    AWS_ACCESS_KEY_ID: ROOT_KEY.accessKey,
    AWS_SECRET_ACCESS_KEY: ROOT_KEY.secretKey,
  };
  return { args: example.replace(names, (name) => all[name]).split(" "), env };
}

/** Returns what the command prints. */
async function run(store: Store, example: string, places: Places = {}, { service = away, exit = 0 } = {}): Promise<string> {
  const { args, env } = await prepare(store, example, places, service);
  const result = await runCommand(builtBinary(), args, { env });
  const said = `${result.stdout}${result.stderr}`;
  expect(result.exit, `${args.join(" ")}: ${said}`).toBe(exit);
  return said;
}

test.each(["directory", "bucket"])("backup and restore-backup with a %s", async (kind) => {
  const root = kind === "bucket" ? "s3://backups" : work;
  const places = { "/mnt/usb": root, "s3://backups": root };
  const backup = (words: string) => run(home, `backup ${words}`, places);
  expect(await backup(`--to /mnt/usb/store --init ${KEY}`)).toContain("generation 1: 2 files");
  expect(await backup("--to /mnt/usb/plain --init --plain")).toContain("not encrypted");
  expect(await backup(`--to /mnt/usb/store ${KEY}`)).toContain("generation 2: 2 files");
  expect(await backup(`--to s3://backups/store ${KEY} --keep 90d`)).toContain("generation 3");
  expect(await backup(`--to /mnt/usb/store ${KEY} --keep-monthly 12`)).toContain("generation 4");
  expect(await backup(`--to /mnt/usb/store ${KEY} --exclude cache`)).toContain("generation 5: 1 file");
  expect(await backup(`--list /mnt/usb/store ${KEY}`)).toMatch(/^\s*5\s/m);
  expect(await backup(`--verify /mnt/usb/store ${KEY} --sample 5%`)).toMatch(/no damage found/);
  expect(await backup(`--expire /mnt/usb/store ${KEY} --keep 7d`)).toContain("generation");

  await run(away, `restore-backup --from /mnt/usb/store ${KEY}`, places);
  expect(await textAway("photos/2025/a")).toBe("photos/2025/a");
  await away.s3.deleteObject({ Bucket: "photos", Key: "2025/a" });
  await run(away, "restore-backup --activate");
  const earlier = { ...places, "3d": new Date().toISOString(), "/old": `/old-${kind}`, keyFile: join(work, "backup.key") };
  await run(away, "restore-backup --from /mnt/usb/store /photos/2025 --at 3d --into /old", earlier);
  expect(await textAway(`old-${kind}/a`)).toBe("photos/2025/a");
});

test("a plain backup does not begin in a public bucket", async () => {
  await away.s3.createBucket({ Bucket: "site" });
  const anybody = statement("Allow", "GetObject", "site/*", { Principal: "*" });
  await away.s3.putBucketPolicy({ Bucket: "site", Policy: JSON.stringify(policyOf(anybody)) });
  const said = await run(
    home,
    "backup --to /mnt/usb/plain --init --plain",
    { "/mnt/usb": "s3://site" },
    { exit: Exit.PRECONDITION },
  );
  expect(said).toContain("anybody can read");
});

test("backup and restore-backup of the cluster map", async () => {
  await run(home, "backup --map-only /backups/super.qdfs", { "/backups": work });
  await run(home, "restore-backup /backups/super.qdfs --data ./super-2", { "/backups": work, "./super-2": `${work}/super-2` });
  expect(existsSync(join(work, "super-2/map.db"))).toBe(true);
});

test("import from a service", async () => {
  const places = { "http://10.0.0.7:9000": home.endpoint, photos: "imported" };
  await home.s3.createBucket({ Bucket: "imported" });
  await put("imported/a");
  await run(away, "import http://10.0.0.7:9000/photos", places);
  await put("imported/b");
  await run(away, "import --preserve all http://10.0.0.7:9000/photos", places);
  expect([await textAway("imported/a"), await textAway("imported/b")]).toEqual(["imported/a", "imported/b"]);
  await home.s3.deleteObject({ Bucket: "imported", Key: "a" });
  await run(away, "import --delete http://10.0.0.7:9000/photos", places);
  expect(await textAway("imported/a")).toBeUndefined();

  mkdirSync(join(work, ".aws"));
  const keys = `aws_access_key_id = ${ROOT_KEY.accessKey}\naws_secret_access_key = ${ROOT_KEY.secretKey}\n`;
  writeFileSync(join(work, ".aws/config"), `[profile work]\nendpoint_url = ${home.endpoint}\n${keys}`);
  await run(away, "import --profile work s3://photos/2025/ /photos/2025", { " /photos": " /part" }, { service: home });
  expect(await textAway("part/2025/a")).toBe("photos/2025/a");
});

test("import from a directory of MinIO", async () => {
  const minio = new MinioWriter(newDir());
  const places = { "/old/minio": minio.root };
  minio.bucket("old", VERSIONED);
  minio.object("old/plain", { id: uuid(1), body: "plain" });
  expect(await run(away, "import --dry-run /old/minio", places)).toContain("1 object");
  await run(away, "import --prepare /old/minio", places);
  expect(await textAway("old/plain")).toBeUndefined();
  minio.object("old/odd", { id: uuid(1), body: "x", internal: { "X-Minio-Internal-unknown": "x" } });
  await run(away, "import --leave-out /old/minio", places);
  expect([await textAway("old/plain"), await textAway("old/odd")]).toEqual(["plain", undefined]);
  using running = await MockBucket.start(["odd"]);
  await run(away, "import --left-out http://10.0.0.7:9100", { "http://10.0.0.7:9100": running.endpoint });
  expect(await textAway("old/odd")).toBe("content of odd");
});

/** Starts a mirror, and waits until it has copied a new bucket. */
async function follow(example: string, Bucket: string) {
  await home.s3.createBucket({ Bucket });
  await put(`${Bucket}/a`);
  const places = { "https://home.example:9000": home.endpoint, "http://10.0.0.7:9000": home.endpoint, photos: Bucket };
  const { args, env } = await prepare(away, example, places, home);
  const mirror = spawnServer([builtBinary(), ...args], { env });
  await until(async () => mirror.child.exitCode !== null || (await textAway(`${Bucket}/a`)), "the object is copied");
  expect(await textAway(`${Bucket}/a`), mirror.log()).toBe(`${Bucket}/a`);
  return mirror;
}

test("mirror", async () => {
  const mirror = (words: string) => run(away, `mirror ${words}`, { photos: "first" });
  {
    await using _ = await follow("mirror run https://home.example:9000/photos", "first");
    await until(async () => /complete as of/.test(await away.text("mirror", "status")), "the copy is complete");
    expect(await mirror("status")).toContain("first");
    expect(JSON.parse(await mirror("status photos --json"))).toMatchObject({ bucket: "first" });
    await mirror("verify photos");
    await mirror("verify --repair photos");
    expect(await run(away, "mirror accept photos", { photos: "first" }, { exit: Exit.PRECONDITION })).toContain(
      "has not stopped",
    );
    await mirror("end photos");
    await until(async () => (await send(away, "PUT", "first/own")).status === 200, "the copy takes writes");
  }
  await using _close = await follow("mirror run --every 30s http://10.0.0.7:9000", "second");
  await _close[Symbol.asyncDispose]();
  await using _all = await follow("mirror run https://home.example:9000", "third");
});

test("import and mirror keep the encryption of a qdfs whose clients have never asked for it", async () => {
  writeFileSync(join(work, "store.key"), crypto.getRandomValues(new Uint8Array(32)), { mode: 0o600 });
  await using vault = await startServer(newDir(), ["--encrypt", "--key-file", join(work, "store.key")]);
  await vault.s3.createBucket({ Bucket: "vault" });
  await vault.s3.putObject({ Bucket: "vault", Key: "a", Body: "secret" });
  const places = { "https://home.example:9000": vault.endpoint, "http://10.0.0.7:9000": vault.endpoint, photos: "vault" };
  for (const example of ["mirror run https://home.example:9000/photos", "import http://10.0.0.7:9000/photos"])
    expect(await run(away, example, places, { exit: Exit.DENIED })).toContain("--accept-unencrypted");
  expect(await textAway("vault/a")).toBeUndefined();
  await run(away, "import http://10.0.0.7:9000/photos", { ...places, import: "import --accept-unencrypted" });
  expect(await textAway("vault/a")).toBe("secret");
});

test("every example of these commands has run", async () => {
  const runnables = await Promise.all(VERBS.filter(({ name }) => COMMANDS.includes(name)).map(runnablesOf));
  const examples = runnables.flat().flatMap(({ command }) => command.usage?.examples ?? []);
  const own = examples.map(([, line]) => line.replace("$0 ", "")).filter((line) => COMMANDS.includes(line.split(" ")[0]));
  expect([...ran].sort()).toEqual([...new Set(own)].sort());
});
