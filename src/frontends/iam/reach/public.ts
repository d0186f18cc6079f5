/** Finds what requests without a key may do in a bucket. */
import type { Client } from "../../../client/client.ts";
import { codeOf, ignoreFailure } from "../../../core/base/errors.ts";
import { asQdfsError } from "../../../core/bucket-settings/bucket-error.ts";
import type { Runtime } from "../../../core/ports.ts";
import { combined, formatReach, mayChange, type Reach, type Region } from "../../../core/views/reach.ts";
import { type BucketLister, Buckets } from "../../buckets/buckets.ts";
import { AccessKeys } from "../access-keys.ts";
import type { AuditedBucket } from "../effective-grants.ts";
import { listedKeys } from "../listed-keys.ts";
import { clusterAccessOf, Owners } from "../owners.ts";
import { ANY_TEXT, fixedBeginning, type Pattern } from "../policy/pattern.ts";
import { sampleKeys } from "../policy/sample-keys.ts";
import { placeAt, reachAt, UNKNOWN_REACH } from "./places.ts";
import { Probe } from "./probe.ts";

/**
 * What the authorizer needs to decide about requests without a key in these buckets. A client that may not list the keys
 * assumes that the authors of the policies still exist, so it never reports less than is public.
 */
export async function ownersFor(client: Client, runtime: Runtime, buckets: readonly string[]): Promise<Owners> {
  const { policies } = clusterAccessOf(client, runtime);
  const authors = (await Promise.all(buckets.map((bucket) => policies.of(bucket)))).flatMap((policy) => policy?.author ?? []);
  const listed = authors.length === 0 ? undefined : await unlessDenied(listedKeys(client, runtime));
  const assumed = new Map(authors.map((author) => [author.accessKey, { ...author, secret: new Map() }]));
  return new Owners(client, runtime, listed?.keys ?? new AccessKeys(async () => assumed, assumed, runtime.clock));
}

export function unlessDenied<Result>(work: Promise<Result>): Promise<Result | undefined> {
  return work.catch((error: unknown) => (codeOf(error) === "ACCESS_DENIED" ? undefined : Promise.reject(error)));
}

/** Divides the bucket at each prefix that its policy names. */
export async function publicRegions(audited: AuditedBucket): Promise<readonly Region[]> {
  const probe = new Probe(audited, undefined);
  const [top, { patterns }] = [`${audited.bucket}/`, probe];
  const named = patterns.map((one) => fixedBeginning(one)).filter((one) => one.startsWith(top));
  const beginnings = [...new Set([top, ...named])].sort((a, b) => b.length - a.length);
  const borders = beginnings.map((one): Pattern => [one, ANY_TEXT]);
  const { keys, isComplete } = sampleKeys(audited.bucket, [...patterns, ...borders], undefined);
  const regions = beginnings.map((beginning) => ({ beginning, found: isComplete ? [] : [UNKNOWN_REACH] }));
  for (const key of keys)
    regions.find(({ beginning }) => (top + key).startsWith(beginning))?.found.push(await probe.reachOf(key));
  return regions.map(({ beginning, found }) => ({ path: `/${beginning}`, reach: combined(found) }));
}

/** The whole bucket as a place, for questions about requests without a key. */
export async function publicPlace(client: Client, runtime: Runtime, bucket: string): ReturnType<typeof placeAt> {
  return await placeAt(await ownersFor(client, runtime, [bucket]), `/${bucket}/`, runtime.clock.wallMs());
}

interface PublicWrite {
  readonly bucket: string;
  readonly reach: Reach;
  /** The reach as a verb phrase. */
  readonly allowed: string;
}

/** The buckets that can be changed without a key. Those that the client cannot examine are left out. */
export async function publicWrites(
  client: Client,
  runtime: Runtime,
  lister: BucketLister = new Buckets(client, runtime),
): Promise<readonly PublicWrite[]> {
  const skip = (error: unknown) => ignoreFailure(asQdfsError(error));
  const found: PublicWrite[] = [];
  for (const { name, publicGrants } of (await lister.list().catch(skip)) ?? []) {
    if (!publicGrants?.byPolicy) continue;
    const reach = await publicPlace(client, runtime, name)
      .then((place) => reachAt(place, undefined))
      .catch(skip);
    if (reach !== undefined && mayChange(reach)) found.push({ bucket: name, reach, allowed: formatReach(reach) });
  }
  return found;
}
