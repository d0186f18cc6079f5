/**
 * Temporary files for the unfinished chunks of slow uploads. They have no names, so nothing is left after a crash. They are
 * encrypted with a key that is only in memory, because the cluster's disks may be encrypted.
 */
import { createCipheriv, randomBytes, randomUUID } from "node:crypto";
import { constants, type FileHandle, open, rm, statfs } from "node:fs/promises";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { messageOf, QdfsError, systemCode } from "../../../core/base/errors.ts";
import { freeBytes } from "../../../core/base/memory/free-bytes.ts";
import { KIB, MIB, SPILL_FREE_BYTES_MIN } from "../../../core/limits.ts";
import type { Log, OpenSpill, Spill } from "../../../core/ports.ts";
import { spaceIn } from "./disk-space.ts";
import { KEY_BYTES, transform } from "./sealing-key.ts";

/** Bytes are encrypted and moved in steps of this size, between which other requests are served. */
const STEP_BYTES = 256 * KIB;
/** The free space is checked again when a file has grown by this much. */
const CHECK_EVERY_BYTES = MIB / 2;
/** Linux's numbers for the type of a tmpfs, and for the flag that creates a file without a name. */
const TMPFS_MAGIC = 0x0102_1994;
const O_TMPFILE = 0o2000_0000 | constants.O_DIRECTORY;

/** Limits the encrypted copies in memory, and leaves threads for other file operations. */
const writes = new Semaphore(8);

/** TMPDIR if it is set. Otherwise /var/tmp is used too, because /tmp is often in memory. */
export function temporaryDirectories(): readonly string[] {
  return process.env.TMPDIR ? [process.env.TMPDIR] : ["/tmp", "/var/tmp"];
}

/** Opens spills in the first of these directories that can be used. It logs a warning the first time that there is none. */
export function diskSpills(directories: readonly string[], log: Log): OpenSpill {
  let hasWarned = false;
  return async () => {
    const problems: string[] = [];
    for (const directory of directories) {
      try {
        if ((await statfs(directory)).type === TMPFS_MAGIC) problems.push(`${directory} is in memory`);
        else if (!(await hasRoom(directory))) problems.push(`${directory} is nearly full`);
        else return new SpillFile(await openUnnamed(directory), directory);
      } catch (error) {
        if (systemCode(error) === "") throw error;
        problems.push(messageOf(error));
      }
    }
    if (!hasWarned) log.warn("slow uploads cannot use temporary files, so fewer fit at a time", { why: problems.join("; ") });
    hasWarned = true;
    return undefined;
  };
}

async function hasRoom(directory: string): Promise<boolean> {
  return spaceIn(await statfs(directory)).freeBytes >= SPILL_FREE_BYTES_MIN;
}

async function openUnnamed(directory: string): Promise<FileHandle> {
  // Some file systems do not support O_TMPFILE.
  const unnamed =
    process.platform === "linux" && (await open(directory, O_TMPFILE | constants.O_RDWR, 0o600).catch(() => false as const));
  if (unnamed) return unnamed;
  const path = join(directory, `.qdfs-upload-${randomUUID()}`);
  const file = await open(path, "wx+", 0o600);
  try {
    await rm(path);
  } catch (error) {
    await file.close();
    throw error;
  }
  return file;
}

export class SpillFile implements Spill {
  readonly #file: FileHandle;
  readonly #directory: string;
  readonly #key = randomBytes(KEY_BYTES);
  readonly #cipher = this.#newCipher();
  #sizeBytes = 0;
  /** The chunk gets its checksum only later, so this one has to detect damage to the file. */
  #crc = 0;
  #checkAtBytes = CHECK_EVERY_BYTES;

  constructor(file: FileHandle, directory: string) {
    this.#file = file;
    this.#directory = directory;
  }

  async append(bytes: Uint8Array): Promise<boolean> {
    const endBytes = this.#sizeBytes + bytes.length;
    try {
      if (endBytes >= this.#checkAtBytes) {
        if (!(await hasRoom(this.#directory))) return false;
        this.#checkAtBytes = endBytes + CHECK_EVERY_BYTES;
      }
      for (let at = 0; at < bytes.length; at += STEP_BYTES) {
        if (!(await writes.run(() => this.#write(bytes.subarray(at, at + STEP_BYTES), this.#sizeBytes + at)))) return false;
      }
    } catch (error) {
      if (systemCode(error) === "") throw error;
      return false;
    }
    this.#crc = crc32(bytes, this.#crc);
    this.#sizeBytes = endBytes;
    return true;
  }

  async readInto(target: Uint8Array): Promise<void> {
    const cipher = this.#newCipher();
    let crc = 0;
    for (let at = 0; at < this.#sizeBytes;) {
      const reading = this.#file.read(target, at, Math.min(STEP_BYTES, this.#sizeBytes - at), at);
      const { bytesRead } = await reading.catch((error: unknown) => this.#fail(messageOf(error)));
      if (bytesRead === 0) this.#fail("it is too short");
      const part = target.subarray(at, at + bytesRead);
      transform(cipher, part, part);
      crc = crc32(part, crc);
      at += bytesRead;
    }
    if (crc !== this.#crc) this.#fail("it is damaged");
  }

  close(): void {
    this.#file.close().catch(() => {}); // its bytes are no longer needed
  }

  async #write(bytes: Uint8Array, position: number): Promise<boolean> {
    const encrypted = this.#cipher.update(bytes);
    const { bytesWritten } = await this.#file.write(encrypted, 0, bytes.length, position);
    freeBytes(encrypted);
    return bytesWritten === bytes.length;
  }

  /** In counter mode, encrypting and decrypting are the same. Each file has its own key, so the counter can start at zero. */
  #newCipher(): { update(bytes: Uint8Array): Buffer } {
    return createCipheriv("aes-256-ctr", this.#key, new Uint8Array(16));
  }

  #fail(why: string): never {
    throw new QdfsError("LOCAL_FILE", `the temporary file of an upload cannot be read: ${why}`, { path: this.#directory });
  }
}
