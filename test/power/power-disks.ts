/** Disks that can lose power. README.md says how they work. */

import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CLAIM_FILE } from "../../src/adapters/storage/claims/claim-file.ts";
import { messageOf } from "../../src/core/base/errors.ts";
import { MUST_NOT_SKIP } from "../support/long.ts";
import type { FlushBehaviour, Order } from "./orders.ts";

/**
 * Starts the server ($1 $2), and cleans up when standard input ends. Standard input is a pipe from the test process, so it ends
 * however that process ends. Signals from the terminal are for the test process alone.
 */
const KEEPER = `trap '' INT TERM HUP
"$1" "$2" & exec 3<&-
read -r _
kill -KILL $!; wait $! 2>/dev/null
umount -l "$3"; rmdir "$3"`;

export class PowerDisks implements AsyncDisposable {
  readonly #mount: string;
  readonly #keeper: Bun.Subprocess<"pipe", "inherit", "inherit">;

  /** @throws Error: nothing can be mounted here, and why */
  constructor() {
    const { path, device } = mounted();
    this.#mount = path;
    this.#keeper = Bun.spawn(["sh", "-c", KEEPER, "power-disks", process.execPath, join(import.meta.dir, "server.ts"), path], {
      stdio: ["pipe", "inherit", "inherit", device],
    });
    closeSync(device);
  }

  /** Makes an empty disk. @returns its path */
  add(disk: string): string {
    this.#order({ do: "add", disk });
    return join(this.#mount, disk);
  }

  /**
   * Takes away what was not flushed. With a seed, a random part of it survives. Kill the processes that use the disk first: they
   * lose power, too. @returns the path of the disk
   */
  losePower(disk: string, seed: number | null): string {
    this.#order({ do: "lose-power", disk, seed });
    return join(this.#mount, disk);
  }

  /** Changes what a flush does to files and directories whose path matches. A path begins with the name of the disk. */
  flushes(path: RegExp, flush: FlushBehaviour): void {
    this.#order({ do: "flush-rule", path: path.source, flush });
  }

  /** Reads of this byte fail with an I/O error, unless the system has cached it. */
  spoilSector(path: RegExp, offset: number): void {
    this.#order({ do: "bad-sector", path: path.source, offset });
  }

  /** Writes to files whose path matches fail as with a quota that is used up. Null: no more. */
  useUpQuota(path: RegExp | null): void {
    this.#order({ do: "quota", path: path?.source ?? null });
  }

  /**
   * Keeps what a power loss would leave at many moments, while `work` goes on undisturbed. `work` notes what was acknowledged so
   * far. Then `judge` gets each copy of the disk with the note of its moment. `chance`: how likely a write, a rename or a flush
   * is such a moment.
   * @returns how many moments there were
   */
  async atManyMoments(options: {
    readonly disk: string;
    readonly chance: number;
    readonly seed: number;
    readonly work: (note: (text: string) => void) => Promise<void>;
    readonly judge: (path: string, note: string) => Promise<void> | void;
  }): Promise<number> {
    const { disk, chance, seed, work, judge } = options;
    this.#order({ do: "note", text: "" });
    this.#order({ do: "watch", disk, chance, seed });
    await work((text) => this.#order({ do: "note", text }));
    const moments = Number(this.#order({ do: "end-watch" }));
    for (let moment = 0; moment < moments; moment++) {
      const note = this.#order({ do: "show", moment, disk: "after" });
      await judge(join(this.#mount, "after"), note);
    }
    return moments;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#keeper.stdin.end();
    await this.#keeper.exited;
  }

  #order(order: Order): string {
    const control = join(this.#mount, "control");
    writeFileSync(control, JSON.stringify(order));
    return readFileSync(control, "utf8");
  }
}

/**
 * Lets the next server start at once, as it would on a local disk. On a FUSE volume, it would first wait ten seconds for an
 * answer from the server that has lost power.
 */
export function dropClaim(dataDir: string): void {
  rmSync(join(dataDir, CLAIM_FILE), { force: true });
}

/**
 * Mounts a file system. Whoever holds `device` must serve it.
 * @throws Error: it cannot be done here, and why
 */
function mounted(): { readonly path: string; readonly device: number } {
  try {
    // Containers often lack this file, although the kernel has the device.
    if (!existsSync("/dev/fuse")) Bun.spawnSync(["mknod", "/dev/fuse", "c", "10", "229"]);
    const device = openSync("/dev/fuse", "r+");
    const path = mkdtempSync(join(tmpdir(), "qdfs-power-"));
    const options = "fd=3,rootmode=40000,user_id=0,group_id=0";
    const { exitCode, stderr } = Bun.spawnSync(["mount", "-i", "-t", "fuse", "-o", options, "qdfs-power", path], {
      stdio: ["ignore", "ignore", "pipe", device],
    });
    if (exitCode === 0) return { path, device };
    closeSync(device);
    rmdirSync(path);
    throw new Error(stderr.toString().trim());
  } catch (error) {
    throw new Error(`power loss can be tested only on Linux, as root, with /dev/fuse: ${messageOf(error)}`);
  }
}

/** False if nothing can be mounted here; stderr then says so. In CI as root it is always true, so that the tests fail instead. */
export const canLosePower = MUST_NOT_SKIP || mayMount();

function mayMount(): boolean {
  try {
    const { path, device } = mounted();
    closeSync(device);
    Bun.spawnSync(["umount", "-l", path]);
    rmdirSync(path);
    return true;
  } catch (error) {
    process.stderr.write(`\n*** SKIPPED: ${messageOf(error)}\n`);
    return false;
  }
}
