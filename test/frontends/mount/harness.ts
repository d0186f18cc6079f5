/**
 * Real mounts for tests. Each is served by a process of the executable, so the test itself may use its files. No mount outlives
 * the test's process, however that ends.
 */
import { closeSync, mkdtempSync, openSync, readFileSync, realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mountAt } from "../../../src/adapters/runtime/mount-table.ts";
import { messageOf } from "../../../src/core/base/errors.ts";
import { requireFuse } from "../../../src/frontends/mount/fuse/attach.ts";
import { Child } from "../../../src/host/supervisor/child.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";

/** False if nothing can be mounted here; stderr then says so. */
export const canMount = mayMount();

function mayMount(): boolean {
  try {
    requireFuse();
    closeSync(openSync("/dev/fuse", "r+"));
    return true;
  } catch (error) {
    process.stderr.write(`SKIPPED: the tests of real mounts need Linux and /dev/fuse: ${messageOf(error)}\n`);
    return false;
  }
}

/** Waits for the end of its input. Forcing ends the connection, and so the mount's process and all who wait for it. */
const CLEAN_UP = `trap '' TERM; read -r line
while umount -c -f -l "$0" || fusermount3 -u -z "$0"; do :; done 2>/dev/null
rmdir "$0"`;

/** An empty directory. At the end, whatever is mounted there is removed, and so is the directory. */
export class MountPoint implements AsyncDisposable {
  /** It is outside the cluster's directory, whose removal would otherwise enter the mount. */
  readonly path = realpathSync(mkdtempSync(join(tmpdir(), "qdfs-mount-")));
  readonly #cleaner = new Child(["sh", "-c", CLEAN_UP, this.path], {
    env: process.env,
    stdout: "/dev/null",
    stderr: "/dev/null",
    endsWithInput: true,
  });

  /** Also if the mount is dead. */
  get isMounted(): boolean {
    return mountAt(this.path) !== undefined;
  }

  /** As a user does it. Throws if the mount is busy. */
  async unmount(): Promise<void> {
    const command = process.getuid?.() === 0 ? ["umount", "-c", this.path] : ["fusermount3", "-u", this.path];
    const child = Bun.spawn(command, { stderr: "pipe" });
    if ((await child.exited) !== 0) throw new Error(await new Response(child.stderr).text());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#cleaner.closeInput();
    await this.#cleaner.exited;
  }
}

let mounts = 0;

/** A running `qdfs mount`. */
export class TestMount implements AsyncDisposable {
  readonly point = new MountPoint();
  readonly path = this.point.path;
  readonly #cluster: LocalCluster;
  readonly #args: readonly string[];
  readonly #logFile: string;
  #child: Child | undefined;

  /** Mounts the directory `root` of the cluster, which must exist. */
  static async start(cluster: LocalCluster, root = "/", flags: readonly string[] = []): Promise<TestMount> {
    const mount = new TestMount(cluster, root, flags);
    try {
      await mount.restart();
    } catch (error) {
      await mount[Symbol.asyncDispose]();
      throw error;
    }
    return mount;
  }

  private constructor(cluster: LocalCluster, root: string, flags: readonly string[]) {
    mounts += 1;
    this.#cluster = cluster;
    this.#args = ["mount", root, this.path, "--json", ...flags];
    this.#logFile = join(cluster.dir, `mount-${mounts}.log`);
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** The stderr of all its processes so far. */
  get log(): string {
    return readFileSync(this.#logFile, "utf8");
  }

  /** Starts it at the same place again, after it has ended. Resolves when it is mounted. */
  async restart(): Promise<void> {
    let ready: string | undefined;
    const { binary, env, dir } = this.#cluster;
    const child = new Child([binary, ...this.#args], { env, cwd: dir, stdout: (line) => (ready = line), stderr: this.#logFile });
    this.#child = child;
    endWithThisProcess(child);
    if ((await child.until(() => ready)) === undefined) throw new Error(`qdfs mount: ${await child.exited}: ${this.log}`);
  }

  /** Resolves when its process has ended: with `exit code 0`, or the like, or a signal. */
  async ended(): Promise<string | undefined> {
    return await this.#child?.exited;
  }

  /** SIGKILL leaves a dead mount. Resolves as `ended` does. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<string | undefined> {
    this.#child?.kill(signal);
    return await this.ended();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child?.kill("SIGKILL");
    await this.point[Symbol.asyncDispose]();
    await this.ended();
  }
}
