/**
 * Moves one file or marker of a directory that is being moved (P48). It has no claim of its own, so any number of movers may work
 * on it, and any of them may have stopped anywhere. Two rules make that safe:
 * * A mover removes the source only after it has written the target itself, even if it finds a copy there.
 * * So a target that only one mover has written is needed by no other. That mover takes it back if the source disappears.
 */
import type { Path } from "../../base/ids.ts";
import { isMarker } from "../../base/register-name.ts";
import { OVERTAKEN_TRIES_MAX } from "../../limits.ts";
import { fileIdOf } from "../../register/file-id.ts";
import type { Version } from "../../wire/messages.ts";
import { IF_ABSENT, ifCurrent, isSameVersion, type MoveSteps, unlessOvertaken } from "./move-steps.ts";
import { versionsOf } from "./versions.ts";

/** How far back the source is searched for the version that a stopped mover has copied. */
const EARLIER_VERSIONS_MAX = 100;

export class EntryMove {
  readonly #steps: MoveSteps;
  readonly #from: Path;
  readonly #to: Path;
  readonly #keepAlive: () => Promise<void>;
  /** What the target has got, if the source is ready to be removed. */
  #copied: { readonly source: Version; readonly copy: Version } | undefined;
  /** The current version of the target, if all its versions since it was absent are ours. */
  #ownTarget: Version | undefined;

  /** `keepAlive` is called before each step, and throws if the mover must stop. */
  constructor(steps: MoveSteps, from: Path, to: Path, keepAlive: () => Promise<void>) {
    this.#steps = steps;
    this.#from = from;
    this.#to = to;
    this.#keepAlive = keepAlive;
  }

  /** Copies the current version, unless somebody else's file is at the target. */
  async copy(): Promise<void> {
    this.#copied = undefined;
    let target = this.#ownTarget;
    for (let tries = 1; tries <= OVERTAKEN_TRIES_MAX; tries += 1) {
      const source = await this.#source();
      if (source === undefined) return await this.#takeBack();
      const isOurs = target === undefined || isSameVersion(target, this.#ownTarget);
      if (target !== undefined && !isOurs && !(await this.#isCopyOf(source, target))) {
        // Somebody has made a directory of this name. It serves as well.
        if (isMarker(this.#from) && source.sizeBytes === 0) this.#copied = { source, copy: source };
        return;
      }
      const copied = await unlessOvertaken(
        this.#steps.copy(this.#from, source, this.#to, target ? ifCurrent(target) : IF_ABSENT),
      );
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
    for (let tries = 1; this.#copied !== undefined && tries <= OVERTAKEN_TRIES_MAX; tries += 1) {
      await this.#keepAlive();
      if (await this.#steps.remove(this.#from, this.#copied, this.#to)) return;
      await this.copy();
    }
  }

  /** Waits for whoever moves the file alone. It does not wait for the movers of directories, which might wait for us. */
  async #source(): Promise<Version | undefined> {
    await this.#keepAlive();
    return await (isMarker(this.#from) ? this.#steps.read(this.#from) : this.#steps.readWhenFree(this.#from, this.#keepAlive));
  }

  /** Somebody has removed the source, or moved it elsewhere. */
  async #takeBack(): Promise<void> {
    if (this.#ownTarget === undefined) return;
    const { by, ports } = this.#steps;
    const remove = { writtenAtMs: ports.runtime.clock.wallMs(), by };
    await unlessOvertaken(this.#steps.change(this.#to, { remove }, ifCurrent(this.#ownTarget)));
  }

  /** Whether the target holds nothing but what the source has, or has replaced. */
  async #isCopyOf(source: Version, target: Version): Promise<boolean> {
    if (holdsTheSame(source, target)) return true;
    const { ports, budgetMs: timeoutMs } = this.#steps;
    const earlier = await unlessOvertaken(versionsOf(ports, this.#from, { limit: EARLIER_VERSIONS_MAX, timeoutMs }));
    return (earlier ?? []).some((one) => holdsTheSame(one, target) && one.modifiedAtMs === target.modifiedAtMs);
  }
}

/** The same file with the same content. A version that was assembled from parts has no checksum, but its chunks have. */
function holdsTheSame(a: Version, b: Version): boolean {
  const chunkSums = ({ extents }: Version) => Buffer.concat(extents.map(({ checksums }) => checksums));
  return (
    fileIdOf(a) === fileIdOf(b) && a.sizeBytes === b.sizeBytes && a.checksum === b.checksum && chunkSums(a).equals(chunkSums(b))
  );
}
