/**
 * Lets one run at a time write to a backup. A run writes its lock, lists all locks, and yields if there is another one. Ages are
 * differences between the target's own timestamps, so the clocks of the machines need not agree.
 */
import { randomBytes } from "node:crypto";
import { readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";
import * as v from "valibot";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { assert, ignoreFailure, QdfsError, systemCode, withDetails } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
import type { Cancel, Timers } from "../../../core/ports.ts";
import { concernsAllFiles } from "../../local/local-failure.ts";
import { LOCKS } from "../format/records.ts";
import type { Target, TargetFile } from "../target/target.ts";

const RENEW_MS = 5 * 60_000;
/** A holder that could not renew its lock for this long gives up, well before another run may remove the lock. */
const GIVE_UP_MS = 25 * 60_000;
export const LAPSE_MS: number = 30 * 60_000;
const LOCK_NAME = /^locks\/[0-9a-f]{32}$/;

const Holder = v.object({ host: v.string(), pid: v.pipe(v.number(), v.integer(), v.minValue(1)), pidSpace: v.string() });
type Holder = v.InferOutput<typeof Holder>;

/** Another run is writing to the backup, and this one has changed nothing. */
export class BackupInUse extends QdfsError {}

export class BackupLock {
  readonly name: string = LOCKS + randomBytes(16).toString("hex");
  readonly #holder: Holder = { host: hostname(), pid: process.pid, pidSpace: ownPidSpace() };
  readonly #target: Target;
  readonly #timers: Timers;
  readonly #mutex = new Semaphore(1);
  /** By the target's clock. Undefined while the lock is not held. */
  #renewedAtMs: number | undefined;
  #cancelRenewal: Cancel = () => {};

  constructor(target: Target, timers: Timers) {
    this.#target = target;
    this.#timers = timers;
  }

  /** @throws BackupInUse */
  async holding<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      await this.#mutex.run(() => this.#acquire());
      return await work();
    } finally {
      await this.release();
    }
  }

  get isHeld(): boolean {
    return this.#renewedAtMs !== undefined;
  }

  /** Throws if the lock is already known to be lost. @throws QdfsError CONFLICT */
  requireHeld(): void {
    if (this.isHeld) return;
    throw new QdfsError("CONFLICT", `this run has lost its lock on ${this.#target.address}`, {
      hint: "it was paused for too long, or the target was unavailable. Run the backup again",
    });
  }

  /** Renews the lock, and proves that it was held without a gap until now. @throws QdfsError CONFLICT */
  async confirm(): Promise<void> {
    await this.#mutex.run(async () => {
      const beforeMs = this.#renewedAtMs;
      if (beforeMs === undefined) return;
      const nowMs = (await this.#target.get(this.name)) && (await this.#write()).nowMs;
      this.#renewedAtMs = nowMs !== undefined && Math.abs(nowMs - beforeMs) < GIVE_UP_MS ? nowMs : undefined;
    });
    this.requireHeld();
  }

  /** A lock that cannot be deleted lapses, so that is not a failure. */
  async release(): Promise<void> {
    await this.#mutex.run(async () => {
      this.#cancelRenewal();
      this.#renewedAtMs = undefined;
      await this.#target.delete(this.name).catch(ignoreFailure);
    });
  }

  async #acquire(): Promise<void> {
    const { nowMs, others } = await this.#write();
    for (const { name, modifiedAtMs } of others) {
      const hasLapsed = Math.abs(nowMs - modifiedAtMs) > LAPSE_MS;
      if (!hasLapsed) await this.#requireEnded(name);
      await deleteLock(this.#target, name);
    }
    this.#renewedAtMs = nowMs;
    this.#renewLater();
  }

  async #requireEnded(name: string): Promise<void> {
    const bytes = await this.#target.get(name);
    if (bytes === undefined) return;
    const holder = parseJson(bytes.toString());
    const isKnown = v.is(Holder, holder);
    if (isKnown && holder.pidSpace !== "" && holder.pidSpace === this.#holder.pidSpace && hasEnded(holder.pid)) return;
    const who = isKnown ? ` (process ${holder.pid} on ${JSON.stringify(holder.host)})` : "";
    throw new BackupInUse("CONFLICT", `another backup${who} is writing to ${this.#target.address}`, {
      hint: `if it has crashed, its lock lapses within ${LAPSE_MS / 60_000} minutes, or you can delete ${name} there`,
    });
  }

  /** Making room needs the lock, too, and a full target often still takes an empty file. */
  async #put(bytes: Uint8Array): Promise<void> {
    try {
      await this.#target.put(this.name, bytes);
    } catch (error) {
      if (!(error instanceof QdfsError && concernsAllFiles(error))) throw error;
      if (bytes.length > 0) return await this.#put(new Uint8Array());
      const remedy = error.code === "STORAGE_FULL" ? "Raise its quota" : "Make it writable or raise its quota";
      throw withDetails(error, {
        hint: `the target refuses even an empty lock, without which nothing is deleted. ${remedy}. If it is full, \`qdfs backup --expire TARGET --keep DURATION\` then makes room`,
      });
    }
  }

  async #write(): Promise<{ readonly nowMs: number; readonly others: readonly TargetFile[] }> {
    await this.#put(Buffer.from(JSON.stringify(this.#holder)));
    const locks = await Array.fromAsync(this.#target.list(LOCKS));
    const nowMs = locks.find(({ name }) => name === this.name)?.modifiedAtMs;
    if (nowMs === undefined || Number.isNaN(nowMs))
      throw new QdfsError("WRONG_STATE", `${this.#target.address} does not list a file that was just written, with its time`);
    return { nowMs, others: locks.filter(({ name }) => name !== this.name && LOCK_NAME.test(name)) };
  }

  #renewLater(): void {
    this.#cancelRenewal = this.#timers.after(RENEW_MS, () => {
      this.#renewLater();
      if (this.#mutex.free > 0) void this.confirm().catch(ignoreFailure);
    });
  }
}

/** Deletes a lock that nobody holds any more. @throws QdfsError of the target */
export async function deleteLock(target: Target, name: string): Promise<void> {
  assert(LOCK_NAME.test(name), "only a lock is deleted as a lock");
  try {
    await target.delete(name);
  } catch (error) {
    if (!(error instanceof QdfsError && error.code === "NOT_ALLOWED")) throw error;
    throw withDetails(error, {
      hint: "a backup has to delete its locks and old generations, so allow s3:DeleteObject for its key",
    });
  }
}

/** Identifies the kernel and the namespace in which process IDs can be compared. Empty if they are unknown. */
function ownPidSpace(): string {
  try {
    return `${readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim()} ${readlinkSync("/proc/self/ns/pid")}`;
  } catch {
    return "";
  }
}

function hasEnded(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch (error) {
    return systemCode(error) === "ESRCH";
  }
}
