/** The folders that a NAS adds to a share disturb nothing, and users' own data with such names is kept. */
import { expect, test } from "bun:test";
import { chmodSync, chownSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { DiskChunkFiles } from "../../src/adapters/storage/datanode/chunk-files.ts";
import { bucketDirectories } from "../../src/cli/serve/minio-settings.ts";
import { initBackup } from "../../src/host/backup/save/init.ts";
import { DirectoryTarget } from "../../src/host/backup/target/directory-target.ts";
import { refuseBareObjects } from "../../src/host/minio/bare-objects.ts";
import { openDrives } from "../../src/host/minio/drives.ts";
import { Pace } from "../../src/host/minio/pace.ts";
import { MoveProgress } from "../../src/host/minio/progress.ts";
import { MinioVolume } from "../../src/host/minio/volume.ts";
import { walkDrives } from "../../src/host/minio/walk.ts";
import { findSetAside, moveSuperNode, setAside } from "../../src/host/supervisor/machines/supernode-directory.ts";
import { ServedS3 } from "../frontends/s3/served.ts";
import { useLightClusters } from "../support/light-clusters.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";
import { hashesIn, MinioWriter } from "./minio/writer.ts";

useLightClusters();

const newDir = temporaryDirs();
const runtime = realRuntime("quiet");
const FOLDERS = ["#recycle", "#snapshot", "@Recently-Snapshot", "@Recycle", "@eaDir", "$RECYCLE.BIN", ".@__thumb"];
const NOBODY = 65534;

function addFiles(root: string, paths: readonly string[]): string {
  for (const path of paths) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), "x");
  }
  return root;
}

test("a move skips a NAS's folders and leaves them alone, but copies objects and buckets with such names", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  const own = [...FOLDERS.map((name) => `photos/${name}/a`), "photos/Thumbs.db", "desktop.ini/a"];
  for (const path of [...own, ...FOLDERS.map((name) => `${name}/photos/old`)]) minio.object(path, { body: path });
  const hashes = () => FOLDERS.map((name) => hashesIn(join(minio.root, name)));
  const before = hashes();
  const { client, gateway } = s3;
  const policyAuthor = { client, caller: { name: gateway.accessKey, accessKey: gateway.accessKey } };
  const output = { options: { json: false }, row() {}, notice() {}, warning() {}, explain() {} };
  const parts = { rootUser: "admin", runtime, pace: new Pace(), progress: new MoveProgress(), output, leavesOut: false };
  const volume = new MinioVolume(minio.root, { ignoreMinio: false, removeMinio: false });
  await volume.copyInto({ client, by: "test", policyAuthor }, { ...parts, onObstacle() {} });
  // An original is deleted only after its copy has been read and compared.
  expect(await volume.removeOriginals(client, new Pace())).toMatchObject({ deletedObjects: own.length, keptObjects: 0 });
  expect(hashes()).toEqual(before);
});

test.if(process.geteuid?.() === 0)("a closed folder inside a bucket is skipped only if MinIO cannot have written it", () => {
  const minio = new MinioWriter(newDir());
  for (const bucket of ["nas", "own", "other"]) minio.object(`${bucket}/a`, { body: "a" });
  for (const path of ["nas/@eaDir", "own/@eaDir", "other/private"]) mkdirSync(join(minio.root, path), { mode: 0o700 });
  for (const path of [".minio.sys/format.json", "own/@eaDir"]) chownSync(join(minio.root, path), 1000, 1000);
  for (const path of [minio.root, dirname(minio.root)]) chmodSync(path, 0o755);
  const drives = openDrives([minio.root]);
  process.seteuid(NOBODY);
  try {
    expect([...walkDrives(drives, "nas")]).toEqual([{ kind: "object", path: "nas/a" }]);
    expect(() => [...walkDrives(drives, "own")]).toThrow("own/@eaDir");
    expect(() => [...walkDrives(drives, "other")]).toThrow("other/private");
  } finally {
    process.seteuid(0);
  }
});

test.if(process.geteuid?.() === 0)("a DataNode starts although it cannot delete a NAS's index among its temporary files", () => {
  const data = newDir();
  chmodSync(dirname(data), 0o755);
  chownSync(data, NOBODY, NOBODY);
  const start = (): void => {
    process.seteuid(NOBODY);
    try {
      DiskChunkFiles.open(data, undefined, "id");
    } finally {
      process.seteuid(0);
    }
  };
  start();
  const incoming = addFiles(join(data, "chunks/incoming"), ["left", "for-id/left", "for-id/@eaDir/index"]);
  start();
  expect(readdirSync(incoming, { recursive: true }).sort()).toEqual(["for-id", "for-id/@eaDir", "for-id/@eaDir/index"]);
  addFiles(incoming, ["other/file"]);
  expect(start).toThrow();
});

test("MinIO's deleted objects in a recycle bin do not stop a new store", () => {
  const share = addFiles(newDir(), ["#recycle/photos/a/xl.meta"]);
  refuseBareObjects(share);
  expect(() => refuseBareObjects(addFiles(share, ["photos/#recycle/xl.meta"]))).toThrow("has objects of MinIO");
});

test("a directory that holds only a NAS's index still asks for a bucket", () => {
  const share = addFiles(newDir(), ["photos/@eaDir/index", "films/a"]);
  expect(bucketDirectories(share)).toEqual({ empty: ["photos"], filled: ["films"] });
});

test("a backup begins beside a NAS's folders but not beside other files, and lists none of them", async () => {
  await using s3 = await ServedS3.start();
  const share = addFiles(newDir(), [...FOLDERS.map((name) => `${name}/deleted`), "notes"]);
  const target = new DirectoryTarget(share);
  await expect(initBackup(s3.client, runtime, target, undefined)).rejects.toThrow('it has "notes"');
  rmSync(join(share, "notes"));
  await initBackup(s3.client, runtime, target, undefined);
  addFiles(share, ["packs/a", "packs/@eaDir/a@SynoEAStream", "packs/.DS_Store"]);
  expect(await Array.fromAsync(target.list("packs/"), ({ name }) => name)).toEqual(["packs/a"]);
});

test.if(process.geteuid?.() === 0)("a SuperNode moves to another disk although its directory has a closed index", async () => {
  const root = addFiles(newDir(), ["old/identity.json", "old/@eaDir/index"]);
  const [from, to] = ["old", "new"].map((name) => ({ path: join(root, name), place: name, identity: undefined }));
  chmodSync(dirname(root), 0o755);
  chmodSync(join(from.path, "@eaDir"), 0o700);
  for (const path of [root, from.path]) chownSync(path, NOBODY, NOBODY);
  process.seteuid(NOBODY);
  await moveSuperNode(from, to).finally(() => process.seteuid(0));
  expect([readdirSync(to.path), await findSetAside({ root })]).toEqual([["identity.json"], undefined]);
  const aside = await setAside({ ...to, identity: { diskId: "1" } });
  expect(await findSetAside({ root })).toBe(aside);
});
