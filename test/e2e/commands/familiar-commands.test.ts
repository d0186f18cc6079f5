/**
 * What people type who know rclone, mc (MinIO's client) or Unix, and what happens: it works, or the answer says how. The
 * commands of rclone and mc are the commonest ones in their own documentation. The cluster is called `home`, as a remote or an
 * alias would be.
 */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { scratch, startSmallCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { withCommandsInProcess } from "../commands-in-process.ts";

const files = scratch();
let cluster: LocalCluster;

beforeAll(async () => {
  cluster = withCommandsInProcess(await startSmallCluster());
  mkdirSync(join(files.path, "photos"));
  for (const name of ["a.jpg", "b.jpg"]) writeFileSync(join(files.path, "photos", name), `photo ${name}`);
  await cluster.ok(["cluster", "add", "home", cluster.address]);
});

afterAll(async () => {
  await cluster.stop();
  files[Symbol.dispose]();
});

/** What is typed, the exit code, and a part of what is printed. `./` is a local directory. */
type Row = readonly [typed: string, exit: number, said: string];

const RCLONE: readonly Row[] = [
  ["config", 2, "use `qdfs cluster add home HOST:PORT`"],
  ["listremotes", 2, "use `qdfs cluster ls`"],
  ["mkdir home:backup", 0, "/backup"],
  ["copy ./photos home:backup", 2, "`qdfs put` and `qdfs get` copy from and to local files"],
  ["sync --dry-run ./photos home:backup", 0, "would be copied: 2 files"],
  ["sync -P ./photos home:backup", 0, "2 files"],
  ["check ./photos home:backup", 2, "see `qdfs help check`"],
  ["ls home:backup", 0, "/backup/a.jpg"],
  ["lsl home:backup", 2, "use `qdfs ls -lr`"],
  ["lsd home:", 2, "use `qdfs ls`"],
  ["tree home:backup", 0, "├── a.jpg"],
  ["size home:backup", 2, "use `qdfs du`"],
  ["cat home:backup/a.jpg", 0, "photo a.jpg"],
  ["copyto home:backup/a.jpg home:backup/c.jpg", 2, "use `qdfs cp`"],
  ["move home:backup home:old", 2, "use `qdfs mv`"],
  ["delete home:backup/a.jpg", 2, "use `qdfs rm`"],
  ["rmdir home:backup", 2, "use `qdfs rm -r`"],
  ["purge home:backup", 0, "`qdfs rm -r` deletes them"],
  ["rcat home:backup/d", 2, "`qdfs put - PATH` stores standard input"],
  ["ls nowhere:backup", 3, "/nowhere:backup does not exist"],
];

const MC: readonly Row[] = [
  ["alias set home http://10.0.0.9:9000 key secret", 2, "use `qdfs cluster add home HOST:PORT`"],
  ["mb home/docs", 2, "use `qdfs mkdir`"],
  ["ls home", 3, "/home does not exist"],
  ["ls home/backup", 3, "/home/backup does not exist"],
  ["cp ./photos/a.jpg home:/copies/", 0, "/copies/a.jpg@1"],
  ["cp --recursive ./photos home:/copies/", 0, "2 files"],
  ["ls home:/copies/photos", 0, "a.jpg"],
  ["rm --recursive home:/copies", 0, "3 files deleted"],
  ["put ./photos/a.jpg home:/docs/", 0, "/docs/a.jpg@1"],
  ["get home:/docs/a.jpg ./copy.jpg", 0, "/docs/a.jpg@1"],
  ["mirror ./photos home/docs", 2, "use `qdfs sync`"],
  ["sync --remove ./photos home:/docs", 2, "sync has no option --remove: use --delete"],
  ["find home:/docs --name *.jpg", 0, "/docs/a.jpg"],
  ["find home:/docs --older-than 7d", 2, "find has no option --older-than: use --older"],
  ["stat home:/docs/a.jpg", 0, "checksum"],
  ["head home:/docs/a.jpg", 2, "as in `qdfs cat PATH | head`"],
  ["du home:/docs", 0, "/docs  1 file"],
  ["mv --recursive home:/docs home:/papers", 0, "1 file"],
  ["rm --recursive --force home:/papers", 0, "1 file deleted"],
  ["undo home:/papers/a.jpg", 2, "use `qdfs restore`"],
  ["rb --force home:/papers", 2, "use `qdfs bucket rm`"],
  ["link home:/papers/a.jpg", 2, "use `qdfs share`"],
  ["quota set home/papers --size 1GiB", 2, "use `qdfs bucket set NAME --quota SIZE`"],
  ["admin info home", 2, "use `qdfs status`"],
];

const UNIX: readonly Row[] = [
  ["ls -la /backup", 0, "/backup/a.jpg"],
  ["ls -lh /backup", 0, "/backup/a.jpg"],
  ["ls -lt /backup", 0, "/backup/a.jpg"],
  ["ls -1 /backup", 0, "/backup/a.jpg"],
  ["put -n ./photos/a.jpg /backup/a.jpg", 2, "use --if-absent"],
  ["put -r --exclude *.jpg ./photos /x", 2, "put has no option --exclude"],
  ["get -r /back* ./copies/", 0, "2 files"],
  ["ls -R", 0, "/backup/a.jpg"],
  ["ls /backup/*.jpg /backup", 0, "/backup/b.jpg"],
  ["ls .", 0, "/backup"],
  ["cat /backup/a.jpg /backup/b.jpg", 0, "photo a.jpgphoto b.jpg"],
  ["du -sh /backup", 0, "/backup  2 files"],
  ["du -h", 0, "2 files"],
  ["mkdir -p /x/y /x", 0, "/x"],
  ["cp -a /backup /x", 0, "2 files"],
  ["cp -r /backup /x/again", 0, "2 files"],
  ["cp /backup/a.jpg .", 2, "to download, write qdfs:/backup/a.jpg as the source"],
  ["mv -f /x/again /x/more", 0, "2 files"],
  ["tree -L 1 /x", 0, "more  (2 files"],
  ["find /x -name *.jpg -type f", 0, "/x/more/a.jpg"],
  ["find /x -mtime -7", 2, "use --newer"],
  ["find *.jpg", 3, "/*.jpg does not exist"],
  ["tree --max-depth=1 /x", 2, "tree has no option --max-depth: use --depth"],
  ["remove /x/more/a.jpg", 3, "no DataNode at"],
  ["rm /x", 2, "use -r"],
  ["rm -rf /x /nowhere", 0, "deleted"],
  ["trash --limit 1 /x", 0, "deleted"],
  ["restore /x/more", 2, "/x/more was a directory: use -r"],
  ["restore -r /x/more", 0, "\n2 files restored\n"], // and the directory, after the lines of all three
];

/** The settings of a bucket do not move with its directory. */
const BUCKETS: readonly Row[] = [
  ["mkdir /limited", 0, "/limited"],
  ["bucket set limited --quota 1MiB", 0, "limited"],
  ["mv /limited /kept", 0, "these settings of the bucket stay with the name /limited: quota"],
  ["bucket set kept --versions on", 0, "kept"],
  ["mv /kept /other", 8, "/kept is a bucket with versioning, so it cannot be renamed"],
];

/** A row that only names our command changes nothing, and test/cli/subcommands.test.ts has one of its kind. */
const ROWS = [...RCLONE, ...MC, ...UNIX, ...BUCKETS].filter(([, , said]) => LONG || !said.startsWith("use `qdfs"));

test.each(ROWS)("qdfs %s: exit code %d, %s", async (typed, exit, said) => {
  const words = typed.split(" ").map((word) => (word.startsWith("./") ? join(files.path, word) : word));
  const result = await cluster.run(words);
  expect({ ...result, stdout: `${result.stdout}${result.stderr}` }).toMatchObject({
    exit,
    stdout: expect.stringContaining(said),
  });
});
