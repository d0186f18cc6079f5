/** Mounts a real ext4 on a loop device. For a modelled disk, the device's file is served by server.ts. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withAdminPath } from "../../../verify/chaos/processes/own-namespaces.ts";
import { DiskModel, STATE_BYTES } from "./model.ts";

/**
 * Runs the server ($1 $2), and keeps its disk mounted at $3 until standard input ends. That is a pipe from the benchmark, so the
 * disk is unmounted however the benchmark ends.
 */
const KEEPER = `truncate -s 32G image
mkfs.ext4 -q -E lazy_journal_init=1 image
touch device
exec 3<> /dev/fuse
mount -i -t fuse -o fd=3,rootmode=100000,user_id=0,group_id=0 qdfs-disk device
trap 'umount -l device; wait' EXIT
"$1" "$2" > /dev/null &
exec 3<&-
mount -t ext4 -o loop,noinit_itable device "$3"
echo mounted
read -r _ || umount -l "$3"`;

/** Like KEEPER, for a plain file system in a sparse file. */
const IMAGE_KEEPER = `truncate -s 32G image
mkfs.ext4 -q -E lazy_journal_init=1 image
mount -t ext4 -o loop,noinit_itable image "$1"
echo mounted
read -r _ || umount -l "$1"`;

/** The disk has no delays until it is given a kind. The programs that use it must have ended when `cleanup` reaches it. */
export async function mountDisk(path: string, cleanup: AsyncDisposableStack): Promise<DiskModel> {
  const cwd = makeDirectories(path);
  writeFileSync(join(cwd, "state"), new Uint8Array(STATE_BYTES));
  const model = new DiskModel(Bun.mmap(join(cwd, "state")));
  const args = [process.execPath, join(import.meta.dir, "server.ts"), path];
  if (!(await keepMounted(KEEPER, args, cwd, cleanup)))
    throw new Error("a modelled disk needs root, /dev/fuse, a loop device and mkfs.ext4");
  cleanup.defer(() => {
    model.kind = undefined;
  });
  return model;
}

/** Mounts an empty file system that is as fast as the one that `path` is on. */
export async function mountImage(path: string, cleanup: AsyncDisposableStack): Promise<void> {
  if (!(await keepMounted(IMAGE_KEEPER, [path], makeDirectories(path), cleanup)))
    throw new Error("separate file systems need root, loop devices and mkfs.ext4");
}

/** Makes the mount point, and returns a new directory for the disk's image. */
function makeDirectories(path: string): string {
  const cwd = `${path}.disk`;
  for (const directory of [path, cwd]) mkdirSync(directory, { recursive: true });
  return cwd;
}

/** Resolves with whether the script has mounted its disk. */
async function keepMounted(
  script: string,
  args: readonly string[],
  cwd: string,
  cleanup: AsyncDisposableStack,
): Promise<boolean> {
  const keeper = Bun.spawn(["setsid", "sh", "-ec", script, "disk", ...args], {
    cwd,
    env: withAdminPath(process.env),
    stdio: ["pipe", "pipe", "inherit"],
  });
  cleanup.defer(async () => {
    await keeper.stdin.end();
    await keeper.exited;
    rmSync(cwd, { recursive: true });
  });
  return !(await keeper.stdout.getReader().read()).done;
}
