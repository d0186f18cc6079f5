/** Takes and keeps claims on data directories (claim-protocol.ts). Directories on local disks need none. */
import { randomBytes } from "node:crypto";
import { existsSync, lstatSync, readdirSync, renameSync, rmSync } from "node:fs";
import { hostname } from "node:os";
import { join, resolve } from "node:path";
import { adviseOnLock } from "../../../core/base/container-advice.ts";
import { isOperatingFailure, QdfsError, systemCode } from "../../../core/base/errors.ts";
import { MIB } from "../../../core/limits.ts";
import { endProcess } from "../../runtime/runtime.ts";
import { fileStampOf } from "../files/directory-stamp.ts";
import { syncDirectoryNow } from "../files/directory-sync.ts";
import { copyDurably, shareOwner } from "../files/file-copy.ts";
import { fileFailure } from "../files/file-failure.ts";
import { heldClaims, requireClaim } from "../files/held-claims.ts";
import { type Volume, volumeOf } from "../files/volume.ts";
import { CLAIM_FILE, ClaimFile, type ClaimLocation } from "./claim-file.ts";
import { acquire, CLAIM_VALID_MS, defend, holderIn, release } from "./claim-protocol.ts";
import type { ClaimWatch } from "./claim-worker.ts";

/** In the executable, only entry points keep their folders. This file is at the root there. */
const WORKER = import.meta.url.endsWith("/claims/claim.ts") ? "./claim-worker.ts" : "./adapters/storage/claims/claim-worker.ts";
/** Copying a larger file would delay the start after a crash too much. */
const FENCED_BYTES_MAX = 256 * MIB;
/** By default, FUSE caches the names and attributes of files for a second. */
const FUSE_CACHE_MS = 1_100;
const LOCAL_LOCK_OPTIONS = ["nolock", "local_lock=all", "local_lock=posix", "nobrl"];

/**
 * Claims a directory, which can block for some seconds. The caller has locked the file `lock`. Returns the function that releases
 * the claim.
 * @throws QdfsError DATA_DIR_LOCKED; or the error of a system call
 */
export function claimDirectory(path: string, lock: string, volume: Volume = volumeOf(path)): () => void {
  if (volume.kind === "local") return () => undefined;
  const directory = resolve(path);
  const location = { directory, isDirect: /^(nfs|cifs|smb)/.test(volume.type) };
  const stamp = fileStampOf(lock);
  const name = `${encodeURIComponent(hostname())} ${randomBytes(16).toString("hex")} ${stamp ?? "unknown"}`;
  // If the owner had locked the same file in the same kernel, the caller's lock proves that it has ended.
  const hasEnded = (owner: string): boolean => stamp !== undefined && owner.endsWith(` ${stamp}`);
  using file = new ClaimFile(location, true);
  unlessFailing(() => shareOwner(lock, join(directory, CLAIM_FILE)));
  const former = volume.kind === "fuse" ? file.read().owner : "";
  const outcome = acquire(file, { name, hasEnded, sleep: Bun.sleepSync });
  if (outcome.kind === "refused") {
    const message = `another process uses the data directory ${path}: it runs on ${hostIn(outcome.by)}`;
    throw new QdfsError("DATA_DIR_LOCKED", message, { path, hint: adviseOnLock() });
  }
  const claim = new Claim(location, name);
  heldClaims.set(directory, claim);
  try {
    if (outcome.kind === "seized") fenceDatabases(directory);
    // This mount may still show a log that the former owner has just deleted through another one.
    else if (former !== "" && !hasEnded(former)) Bun.sleepSync(FUSE_CACHE_MS);
    syncDirectoryNow(directory); // opening a directory also makes NFS check the names that it has cached
  } catch (error) {
    claim.release();
    throw error;
  }
  return () => claim.release();
}

/**
 * Whether some of these directories are claimed through another mount, and none through this one. A supervisor holds no claim
 * itself, and learns from this that its servers have lost theirs. The other process may have ended since.
 */
export function areClaimedElsewhere(directories: readonly string[]): boolean {
  const areOwn = directories
    .filter((directory) => existsSync(join(directory, CLAIM_FILE)))
    .flatMap((directory) => {
      using file = new ClaimFile({ directory, isDirect: false });
      const bootAndDevice = fileStampOf(join(directory, CLAIM_FILE))?.split(" ", 2).join(" ") ?? "unknown";
      return holderIn(file.read())?.concat(" ").includes(` ${bootAndDevice} `) ?? [];
    });
  return areOwn.length > 0 && !areOwn.includes(true);
}

/** The warning for a volume that is mounted with locks which other machines do not see. */
export function localLocksWarning({ mountPoint, options }: Volume): string | undefined {
  const option = LOCAL_LOCK_OPTIONS.find((one) => options.includes(one));
  if (option === undefined) return undefined;
  return `${mountPoint} is mounted with ${option}, so other machines do not see this server's locks. A claim file keeps a second server out. Stop this server before you start it on another machine`;
}

class Claim {
  readonly #watch: ClaimWatch;
  /** The wall clock counts, too, because the monotonic one stands still while the machine is suspended. */
  #confirmedAt = { monotonicMs: Number.NEGATIVE_INFINITY, wallMs: 0 };
  #loss: QdfsError | undefined;

  constructor(location: ClaimLocation, name: string) {
    this.#watch = { ...location, name, released: new Int32Array(new SharedArrayBuffer(4)) };
    const { Worker } = process.getBuiltinModule("node:worker_threads");
    const worker = new Worker(new URL(WORKER, import.meta.url), { workerData: this.#watch });
    worker.on("error", endProcess);
    worker.on("exit", () => {
      if (Atomics.load(this.#watch.released, 0) === 0) this.#lose("another process has taken it over");
    });
    worker.unref();
  }

  require(ageMsMax: number = CLAIM_VALID_MS): void {
    if (this.#loss !== undefined) throw this.#loss;
    if (this.#ageMs() < ageMsMax) return;
    this.#confirm();
    // A reply after a stall may be out of date. One more read is the limit, or a slow volume could never be written.
    if (this.#ageMs() >= CLAIM_VALID_MS) this.#confirm();
  }

  #ageMs(): number {
    return Math.max(performance.now() - this.#confirmedAt.monotonicMs, Date.now() - this.#confirmedAt.wallMs);
  }

  #confirm(): void {
    const { directory, name } = this.#watch;
    const beganAt = { monotonicMs: performance.now(), wallMs: Date.now() };
    try {
      using file = new ClaimFile(this.#watch);
      const owner = defend(file, name);
      if (owner !== name) throw this.#lose(`a process on ${hostIn(owner)} has taken it over`);
    } catch (error) {
      throw systemCode(error) === "ENOENT" ? this.#lose("it was removed, moved or unmounted") : fileFailure(error, directory);
    }
    this.#confirmedAt = beganAt;
  }

  #lose(why: string): QdfsError {
    if (this.#loss !== undefined) return this.#loss;
    const path = this.#watch.directory;
    const hint = "run only one server on this directory";
    this.#loss = new QdfsError("DATA_DIR_UNUSABLE", `this process has lost its claim on ${path}: ${why}`, { path, hint });
    endProcess(this.#loss);
    return this.#loss;
  }

  release(): void {
    const { directory, name, released } = this.#watch;
    Atomics.store(released, 0, 1);
    Atomics.notify(released, 0);
    if (this.#loss !== undefined) return;
    heldClaims.delete(directory);
    // After a failure, the next start waits as it does after a crash.
    unlessFailing(() => {
      using file = new ClaimFile(this.#watch);
      release(file, name);
    });
  }
}

function hostIn(name: string): string {
  return JSON.stringify(name.split(" ")[0]?.slice(0, 80));
}

/**
 * Replaces the databases and their logs with copies. A former owner that was cut off from the NAS may have writes under way, and
 * these then go to the deleted files. A file that cannot be copied, as on a full disk, stays.
 */
function fenceDatabases(directory: string): void {
  const copy = join(directory, `${CLAIM_FILE}-copy`);
  for (const name of readdirSync(directory).filter((one) => /(?<!^lock)\.db(-wal)?$/.test(one))) {
    const path = join(directory, name);
    unlessFailing(() => {
      const stats = lstatSync(path);
      // The log of a linked database is beside the link's target, so a copy here would lack it.
      if (!stats.isFile() || stats.size > FENCED_BYTES_MAX) return;
      copyDurably(path, copy);
      requireClaim(directory);
      renameSync(copy, path);
    });
    rmSync(copy, { force: true });
  }
}

function unlessFailing(act: () => void): void {
  try {
    act();
  } catch (error) {
    if (isOperatingFailure(error) || systemCode(error) === "") throw error;
  }
}
