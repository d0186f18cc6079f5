/** Compares a mirror target with its source, and changes nothing: the work of `qdfs mirror verify`. */

import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { sleep } from "../../../core/base/concurrency/sleep.ts";
import { isExpected, messageOf } from "../../../core/base/errors.ts";
import { formatMany } from "../../../core/base/units.ts";
import { TAGGING } from "../../s3-protocol/attributes.ts";
import { BOUNDS } from "../import/copy-bucket.ts";
import { lackingVersions } from "./plan.ts";
import { hasVersioning, unreadableOfObjects } from "./settings.ts";
import { type Item, keepsAllVersions, type MirrorParts, MirrorTarget } from "./target.ts";

/** An object that differs is compared again after this time, because its change may have been on its way. */
const SECOND_LOOK_MS = 3_000;
/** Further differences are reported without a second look. */
const SECOND_LOOKS_MAX = 10_000;

export interface MirrorVerification {
  readonly compared: number;
  readonly different: number;
  /** What was not compared, because the key may not read it. */
  readonly unreadable: readonly string[];
}

/** Compares the versions, tags, locks and metadata of all objects. The content is compared by its size and ETag. */
export async function verifyCopy(
  parts: MirrorParts,
  onDifferent: (key: string, what: string) => void,
): Promise<MirrorVerification> {
  const { runtime, source } = parts;
  const target = new MirrorTarget(parts, { hasVersions: await hasVersioning(source) });
  const keepsAll = await keepsAllVersions(parts);
  const differenceOf = async (item: Item): Promise<string | undefined> => {
    try {
      const { versions, stored, missing, removes, amendments } = await target.compare(item, "all");
      if (removes) return "only the copy has it";
      if (missing.at(-1)?.isDeleteMarker) return "it is deleted at the source";
      if (missing.length > 0) return stored[0]?.tombstone === false ? "the source has another version" : "the copy lacks it";
      if (amendments.length > 0)
        return amendments.some(({ headers }) => TAGGING in headers) ? "its tags differ" : "its lock is weaker";
      const lacking = keepsAll ? lackingVersions(versions, stored).length : 0;
      return lacking === 0 ? undefined : `the copy lacks ${formatMany(lacking, "earlier version")}`;
    } catch (error) {
      if (!isExpected(error)) throw error;
      return messageOf(error);
    }
  };
  const counts = { compared: 0, different: 0 };
  const report = (key: string, what: string | undefined): void => {
    if (what === undefined) return;
    counts.different += 1;
    onDifferent(key, what);
  };
  const suspects = new Set<string>();
  await target.visitAll({ isListingTrusted: false }, async (item) => {
    // An item without versions is a second visit, for a listing that may have skipped the object.
    if (item.versions !== undefined) counts.compared += 1;
    const what = await differenceOf(item);
    if (what !== undefined && suspects.size < SECOND_LOOKS_MAX) suspects.add(item.key);
    else if (!suspects.has(item.key) && item.versions !== undefined) report(item.key, what);
  });
  if (suspects.size > 0) await sleep(runtime.timers, SECOND_LOOK_MS);
  await forEachConcurrently(suspects, BOUNDS.count, async (key) => report(key, await differenceOf({ key })));
  return { ...counts, unreadable: await unreadableOfObjects(source, target.hasVersions) };
}
