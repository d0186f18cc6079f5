/** Reads the change feed of a mirror's target, to find the objects that somebody else may have changed. */
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { markerOf } from "../../../core/base/register-name.ts";
import { currentVersion } from "../../buckets/versions.ts";
import { originIn } from "../../s3-protocol/attributes.ts";
import { BOUNDS } from "../import/copy-bucket.ts";
import type { Item, MirrorParts } from "./target.ts";

/** After more updates than this, the mirror assumes that it has written every object. */
const EXPECTED_MAX = 50_000;
/** One read ends after this many pages or suspects, so that the changes of the source do not wait long. */
const PAGES_MAX = 25;
const SUSPECTS_MAX = 200;

export interface TargetChanges {
  readonly suspects: ReadonlySet<string>;
  readonly position: string;
  readonly isGap: boolean;
  readonly hasMore: boolean;
}

export class ForeignChanges {
  readonly #parts: MirrorParts;
  /** What the mirror has made of each key since the feed was last read to its end. */
  readonly #expected = new Map<string, "copied" | "deleted">();

  constructor(parts: MirrorParts) {
    this.#parts = parts;
  }

  /** Announces an update by the mirror, so that it causes no further request to the source. */
  expect({ key, versions }: Item): void {
    const isDeleted = versions?.length === 0 || versions?.at(-1)?.isDeleteMarker;
    if (this.#expected.size < EXPECTED_MAX || this.#expected.has(key)) this.#expected.set(key, isDeleted ? "deleted" : "copied");
  }

  async read(after: string): Promise<TargetChanges> {
    const { client, bucket } = this.#parts;
    const suspects = new Set<string>();
    for (let pages = 1, position = after; ; pages += 1) {
      const page = await client.revisions(`/${bucket}`, position);
      position = page.position;
      await forEachConcurrently(page.paths, BOUNDS.count, async (path) => {
        const key = path.slice(markerOf(`/${bucket}`).length);
        if (key !== "" && !(await this.#isAsExpected(key, path))) suspects.add(key);
      });
      if (!page.more) this.#expected.clear();
      if (!page.more || pages === PAGES_MAX || suspects.size >= SUSPECTS_MAX)
        return { suspects, position, isGap: page.gap, hasMore: page.more };
    }
  }

  async #isAsExpected(key: string, path: string): Promise<boolean> {
    if (!this.#expected.has(key) && this.#expected.size < EXPECTED_MAX) return false;
    const current = await currentVersion(this.#parts, path);
    if (this.#expected.get(key) === "deleted") return current === undefined;
    return current !== undefined && originIn(current.headers) !== undefined;
  }
}
