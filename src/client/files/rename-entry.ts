/**
 * Moves one file or marker of a directory that is being moved (P48). It has no claim of its own, so any number of movers may work
 * on it, and any of them may have stopped anywhere. Two rules make that safe:
 * * A mover removes the source only after it has written the target itself, even if it finds a copy there.
 * * So a target that only one mover has written is needed by no other. That mover takes it back if the source disappears.
 */
import type { Path } from "../../core/base/ids.ts";
import { isMarker } from "../../core/base/register-name.ts";
import { RACE_ATTEMPTS_MAX } from "../../core/limits.ts";
import { fileIdOf } from "../../core/register/file-id.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { IF_ABSENT, ifCurrent, isSameVersion, type MoveSteps, unlessRaceLost } from "./rename-steps.ts";
import { versionsOf } from "./versions.ts";

/** How far back the source is searched for the version that a stopped mover has copied. */
const EARLIER_VERSIONS_MAX = 100;
/** A file with this many versions counts as having a history worth keeping, even if its earlier versions are empty. */
const HISTORY_VERSIONS = 4;

export class EntryMove {
  readonly #steps: MoveSteps;
  readonly #from: Path;
  readonly #to: Path;
  readonly #keepAlive: () => Promise<void>;
  /** The source version and its copy at the target. Set while the source is ready to be removed. */
  #copied: { readonly source: Version; readonly copy: Version } | undefined;
  /** The current version of the target, if all its versions since it was absent are ours. */
  #ownTarget: Version | undefined;
  /** False if the old name has nothing that the target lacks, so that a rename keeps it out of the trash. */
  #needsTrash = true;

  /** `keepAlive` is called before each step, and throws if the mover must stop. */
  constructor(steps: MoveSteps, from: Path, to: Path, keepAlive: () => Promise<void>) {
    this.#steps = steps;
    this.#from = from;
    this.#to = to;
    this.#keepAlive = keepAlive;
  }

  /** The source version and its copy at the target, or undefined if nothing was copied. */
  get copied(): { readonly from: Path; readonly source: Version; readonly copy: Version } | undefined {
    const copied = this.#copied;
    return copied && copied.copy !== copied.source ? { ...copied, from: this.#from } : undefined;
  }

  /** Copies the current version, unless somebody else's file is at the target. */
  async copy(): Promise<void> {
    this.#copied = undefined;
    let target = this.#ownTarget;
    for (let tries = 1; tries <= RACE_ATTEMPTS_MAX; tries += 1) {
      const source = await this.#source();
      if (source === undefined) return await this.#takeBack();
      const isOurs = target === undefined || isSameVersion(target, this.#ownTarget);
      if (target !== undefined && !isOurs && !(await this.#isCopyOf(source, target))) {
        // Another client has created a directory of this name at the target, which can stand in for the copy.
        if (isMarker(this.#from) && source.sizeBytes === 0) this.#copied = { source, copy: source };
        return;
      }
      const copied = await unlessRaceLost(this.#steps.copy(this.#from, source, this.#to, target ? ifCurrent(target) : IF_ABSENT));
      if (copied !== undefined) {
        this.#copied = copied;
        this.#ownTarget = isOurs ? copied.copy : undefined;
        return;
      }
      target = await this.#steps.read(this.#to);
    }
  }

  /** Removes the source. If it has changed, it is copied again first. */
  async remove(): Promise<void> {
    for (let tries = 1; this.#copied !== undefined && tries <= RACE_ATTEMPTS_MAX; tries += 1) {
      await this.#keepAlive();
      if (await this.#steps.remove(this.#from, this.#copied, { to: this.#to, trash: this.#needsTrash })) return;
      await this.copy();
    }
  }

  /** Reads the source, waiting for a single-file move of it to end. Waiting for directory moves could deadlock. */
  async #source(): Promise<Version | undefined> {
    const steps = this.#steps;
    await this.#keepAlive();
    this.#needsTrash = true;
    if (steps.isRename) {
      const [current, ...earlier] = await this.#versions(HISTORY_VERSIONS);
      if (current === undefined || current.tombstone) return undefined;
      if (!current.claim) {
        this.#needsTrash = earlier.length === HISTORY_VERSIONS - 1 || earlier.some(({ sizeBytes }) => sizeBytes > 0);
        return current;
      }
    }
    return await (isMarker(this.#from) ? steps.read(this.#from) : steps.readWhenFree(this.#from, this.#keepAlive));
  }

  /** The newest versions of the source. */
  async #versions(limit: number): Promise<readonly Version[]> {
    const { ports, budgetMs: timeoutMs } = this.#steps;
    return (await unlessRaceLost(versionsOf(ports, this.#from, { limit, timeoutMs }))) ?? [];
  }

  /** Removes our copy at the target, because another client has removed the source or moved it elsewhere. */
  async #takeBack(): Promise<void> {
    if (this.#ownTarget === undefined) return;
    const { by, ports } = this.#steps;
    const remove = { writtenAtMs: ports.runtime.clock.wallMs(), by };
    await unlessRaceLost(this.#steps.change(this.#to, { remove }, ifCurrent(this.#ownTarget)));
  }

  /** Whether the target has the content of the source's current version, or of one of its earlier versions. */
  async #isCopyOf(source: Version, target: Version): Promise<boolean> {
    if (holdsTheSame(source, target)) return true;
    const earlier = await this.#versions(EARLIER_VERSIONS_MAX);
    return earlier.some((one) => holdsTheSame(one, target) && one.modifiedAtMs === target.modifiedAtMs);
  }
}

/** The same file with the same content. A version that was assembled from parts has no checksum, but its chunks have. */
function holdsTheSame(a: Version, b: Version): boolean {
  const chunkSums = ({ extents }: Version) => Buffer.concat(extents.map(({ checksums }) => checksums));
  return (
    fileIdOf(a) === fileIdOf(b) && a.sizeBytes === b.sizeBytes && a.checksum === b.checksum && chunkSums(a).equals(chunkSums(b))
  );
}
