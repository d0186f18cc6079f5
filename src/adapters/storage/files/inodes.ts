/** Counts the inodes of a file system. Without a free one, no file can be created, however many bytes are free. */
import { rmSync, type StatsFs, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { systemCode } from "../../../core/base/errors.ts";
import { type Inodes, inodeGoalOf, UNLIMITED_INODES } from "../../../core/base/inodes.ts";
import { isOutOfSpace } from "./file-failure.ts";

function reportedInodes(directory: string): Inodes {
  return inodesIn(statfsSync(directory));
}

export function inodesIn({ files, ffree }: StatsFs): Inodes {
  return { total: Number(files), free: Number(ffree) };
}

/**
 * Some network and FUSE file systems report constants, such as no free inodes at all. So a low count is believed only after
 * a new file has changed it, or has been refused.
 */
export class InodeCounter {
  readonly #directory: string;
  readonly #report: typeof reportedInodes;
  #isBelieved = false;
  /** The last count that a probe did not confirm. */
  #doubted: number | undefined;

  constructor(directory: string, report: typeof reportedInodes = reportedInodes) {
    this.#directory = directory;
    this.#report = report;
  }

  /** `inodes`: what the file system reports, if the caller has asked it already. */
  count(inodes: Inodes = this.#report(this.#directory)): Inodes {
    if (inodes.total <= 0 || inodes.free < 0 || inodes.free === this.#doubted) return UNLIMITED_INODES;
    if (this.#isBelieved || inodes.free >= inodeGoalOf(inodes).goal) return inodes;
    this.#isBelieved = this.#probe(inodes.free);
    this.#doubted = this.#isBelieved ? undefined : inodes.free;
    return this.#isBelieved ? inodes : UNLIMITED_INODES;
  }

  #probe(freeBefore: number): boolean {
    const probe = join(this.#directory, "inode-probe");
    try {
      writeFileSync(probe, "");
      const { free } = this.#report(this.#directory);
      rmSync(probe);
      return free !== freeBefore || free !== this.#report(this.#directory).free;
    } catch (error) {
      if (systemCode(error) === "") throw error;
      // A disk without free bytes may refuse the file, too, which says nothing about its inodes.
      return isOutOfSpace(error) && statfsSync(this.#directory).bavail > 0;
    }
  }
}
