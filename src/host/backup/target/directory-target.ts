/** A backup in a local directory, which may be on a removable disk or a network file system. */

import { randomBytes } from "node:crypto";
import { mkdir, open, readdir, rename, rm, rmdir, stat, statfs, unlink } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { flushFile } from "../../../adapters/runtime/flush.ts";
import { DirectorySync } from "../../../adapters/storage/files/directory-sync.ts";
import { NewFile } from "../../../adapters/storage/files/new-file.ts";
import { QdfsError, systemCode, withDetails } from "../../../core/base/errors.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { isVolumeEntry } from "../../../core/base/volume-entries.ts";
import { asLocalFailure } from "../../local/local-failure.ts";
import { assertDeletable, type ByteRange, FILE_BYTES_MAX, HEADER_FILE, type Target, type TargetFile } from "./target.ts";

/** Linux's numbers for ext4, XFS and Btrfs. */
const DISK_FILE_SYSTEMS: readonly number[] = [0xef53, 0x58465342, 0x9123683e];

export class DirectoryTarget implements Target {
  readonly address: string;
  readonly #sync = new DirectorySync();
  /** The device on which a file was first found. After an unmount, the same path leads to another one. */
  #device: number | undefined;
  #isOwnerChecked = false;

  constructor(directory: string) {
    this.address = resolve(directory);
  }

  /** The parent must exist, because a missing one usually means that a disk is not mounted. */
  async create(): Promise<void> {
    await this.#at("..", () => this.#makeDirectory(this.address));
  }

  async put(name: string, bytes: Uint8Array): Promise<void> {
    await this.#at(name, async (path) => {
      if (this.#device !== undefined && (await stat(this.address)).dev !== this.#device)
        throw new QdfsError("LOCAL_FILE", `${this.address} is no longer on the same disk; was it unmounted?`);
      if (!this.#isOwnerChecked) await this.#requireOwner();
      this.#isOwnerChecked = true;
      let directory = this.address;
      for (const folder of name.split("/").slice(0, -1)) {
        directory = join(directory, folder);
        await this.#makeDirectory(directory);
      }
      const temporary = temporaryFor(path);
      try {
        await writeNewFile(temporary, bytes);
        await rename(temporary, path);
      } catch (error) {
        await rm(temporary, { force: true }).catch(() => {});
        throw error;
      }
      await this.#flush(directory);
    });
  }

  async get(name: string, range?: ByteRange): Promise<Buffer | undefined> {
    return await this.#at(name, async (path) => {
      const file = await open(path).catch(ignoring("ENOENT"));
      if (file === undefined) return undefined;
      try {
        this.#device ??= (await stat(this.address)).dev;
        const { offset, length } = range ?? { offset: 0, length: (await file.stat()).size };
        if (length > FILE_BYTES_MAX) throw new QdfsError("CORRUPT", `${path} is too large for a file of a backup`);
        const bytes = Buffer.allocUnsafeSlow(length);
        for (let filled = 0; filled < length;) {
          const { bytesRead } = await file.read(bytes, filled, length - filled, offset + filled);
          if (bytesRead === 0) return bytes.subarray(0, filled);
          filled += bytesRead;
        }
        return bytes;
      } finally {
        await file.close();
      }
    });
  }

  async *list(folder: string): AsyncGenerator<TargetFile> {
    const entries = await this.#at(folder, (path) => readdir(path).catch(ignoring("ENOENT")));
    for (const entry of entries ?? []) {
      const name = folder + entry;
      if (isVolumeEntry(entry)) continue;
      const found = await this.#at(name, (path) => stat(path).catch(ignoring("ENOENT")));
      if (found?.isDirectory()) yield* this.list(`${name}/`);
      else if (found !== undefined) yield { name, sizeBytes: found.size, modifiedAtMs: found.mtimeMs };
    }
  }

  async delete(name: string): Promise<void> {
    assertDeletable(name);
    await this.#at(name, async (path) => {
      await unlink(path).catch(ignoring("ENOENT"));
      await this.#flush(dirname(path)).catch(ignoring("ENOENT"));
      // The top folders stay, because another process may be about to write into them.
      if (name.split("/").length > 2) await rmdir(dirname(path)).catch(ignoring("ENOENT", "ENOTEMPTY", "EEXIST"));
    });
  }

  /**
   * The owner of a backup could not read what root adds to it, so all of the owner's later runs would fail. Root does not hand
   * its files over instead, because the owner could redirect them with a symbolic link.
   */
  async #requireOwner(): Promise<void> {
    if (process.geteuid?.() !== 0) return;
    const header = join(this.address, HEADER_FILE);
    const owner = (await stat(header).catch(ignoring("ENOENT")))?.uid ?? 0;
    if (owner === 0) return;
    // Some file systems, such as exFAT and many network shares, give all files the same owner.
    const probe = temporaryFor(header);
    await writeNewFile(probe, new Uint8Array());
    if ((await stat(probe).finally(() => unlink(probe))).uid === owner) return;
    throw new QdfsError("LOCAL_FILE", `${this.address} belongs to user ${owner}, who could not read what root adds to it`, {
      hint: `run the command as that user. If only root will use this backup: ${shellCommand`chown -R 0 ${`${this.address}/`}`}`,
    });
  }

  async #makeDirectory(path: string): Promise<void> {
    await mkdir(path, { mode: 0o700 }).then(() => this.#flush(dirname(path)), ignoring("EEXIST"));
  }

  /** Some network file systems cannot flush a directory, because their servers make each change durable. */
  async #flush(directory: string): Promise<void> {
    await this.#sync.durable(directory).catch(ignoring("EINVAL", "ENOTSUP"));
  }

  async #at<Result>(name: string, work: (path: string) => Promise<Result>): Promise<Result> {
    const path = join(this.address, name);
    try {
      return await work(path);
    } catch (error) {
      const failure = asLocalFailure(error, path);
      if (systemCode(error) !== "EACCES") throw failure;
      throw withDetails(failure, { denied: true, hint: "the user who runs this command must own the backup and all its files" });
    }
  }
}

function temporaryFor(path: string): string {
  return `${path}.${randomBytes(4).toString("hex")}.part`;
}

/** Direct writes save CPU time, but need a second descriptor, which file systems such as `rclone mount` refuse. */
async function writeNewFile(path: string, bytes: Uint8Array): Promise<void> {
  const isOnDisk = await statfs(dirname(path)).then(
    ({ type }) => DISK_FILE_SYSTEMS.includes(type >>> 0),
    () => false,
  );
  await (isOnDisk ? writeDirectly : writeSequentially)(path, bytes);
}

async function writeSequentially(path: string, bytes: Uint8Array): Promise<void> {
  const file = await open(path, "wx");
  try {
    for (let written = 0; written < bytes.length;)
      written += (await file.write(bytes, written, bytes.length - written)).bytesWritten;
    await flushFile(file.fd, "data");
  } finally {
    await file.close();
  }
}

async function writeDirectly(path: string, bytes: Uint8Array): Promise<void> {
  const file = await NewFile.create(path);
  try {
    await file.append(bytes);
    await file.flush();
  } finally {
    file.close();
  }
}

function ignoring(...codes: readonly string[]): (error: unknown) => undefined {
  return (error) => {
    if (!codes.includes(systemCode(error))) throw error;
  };
}
