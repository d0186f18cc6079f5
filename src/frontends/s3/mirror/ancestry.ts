/** Recognises a source that was copied from the mirror's own bucket: a loop while its mirror runs, and a failback later. */
import { QdfsError } from "../../../core/base/errors.ts";
import { Buckets } from "../../buckets/buckets.ts";
import type { Ancestor } from "../../buckets/mirrors.ts";
import type { Changes } from "./source.ts";
import type { MirrorParts } from "./target.ts";

/** The longest chain of mirrors in which a loop is noticed. */
const ANCESTORS_MAX = 16;

/** The source is a copy of the bucket. Two sites that mirror all buckets of each other meet this for each bucket. */
export class OwnCopy extends QdfsError {
  constructor({ source, bucket }: MirrorParts) {
    super("WRONG_STATE", `${source.address} is a copy of the bucket ${bucket} of this cluster, so it is not copied back`, {
      hint: "to reverse the direction, run `qdfs mirror end` at the other site, and then mirror this one bucket by its URL",
    });
  }
}

/** The source's bucket, and then the buckets whose changes it still follows. */
export function ancestorsOf({ source }: MirrorParts, { identity, mirror }: Changes): Ancestor[] {
  const { clusterId, createdAt } = identity;
  const bucket = source.address.slice(source.address.lastIndexOf("/") + 1);
  return [{ clusterId, bucket, createdAt }, ...(mirror?.isEnded === false ? mirror.ancestors : [])].slice(0, ANCESTORS_MAX);
}

/** Whether this names the mirror's own bucket, or an earlier one with its name. */
export function isHere({ client, bucket }: MirrorParts, ancestor: Ancestor): boolean {
  return ancestor.clusterId === client.map.clusterId && ancestor.bucket === bucket;
}

/** Whether the mirror's own bucket is among these. A bucket that was deleted and created again is another one. */
async function includesOwn(parts: MirrorParts, ancestors: readonly Ancestor[]): Promise<boolean> {
  const here = ancestors.filter((ancestor) => isHere(parts, ancestor));
  if (here.length === 0) return false;
  const settings = await new Buckets(parts.client, parts.runtime).readSettings(parts.bucket);
  return here.some(({ createdAt }) => createdAt === undefined || Date.parse(createdAt) === settings?.createdAtMs);
}

/** @throws OwnCopy if the source still follows this bucket */
export async function refuseLoop(parts: MirrorParts, feed: Changes | undefined): Promise<void> {
  if (feed?.mirror?.isEnded === false && (await includesOwn(parts, feed.mirror.ancestors))) throw new OwnCopy(parts);
}

/** The time at which the source was last a complete copy of this bucket. 0: it never was one. */
export async function copiedFromHereAtMs(parts: MirrorParts, feed: Changes | undefined): Promise<number> {
  return feed?.mirror && (await includesOwn(parts, feed.mirror.ancestors.slice(0, 1))) ? feed.mirror.completeAtMs : 0;
}
