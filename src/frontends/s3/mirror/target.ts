/** The mirror target is the bucket that a mirror fills. This compares its objects with the source's, and updates them. */

import { isDeepStrictEqual } from "node:util";
import type { Client } from "../../../client/client.ts";
import type { FileVersion } from "../../../client/types.ts";
import { forEachConcurrently, inParallel } from "../../../core/base/concurrency/parallel.ts";
import { retry } from "../../../core/base/concurrency/retry.ts";
import { assert, codeOf, lostRace, QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { isMarker } from "../../../core/base/register-name.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { rulesInForce } from "../../../core/bucket-settings/settings.ts";
import type { Runtime } from "../../../core/ports.ts";
import { Buckets } from "../../buckets/buckets.ts";
import { completeAtMs, type MirrorState, mirrorRegister } from "../../buckets/mirrors.ts";
import { type Condition, ifUnchanged } from "../../buckets/unchanged.ts";
import { storedId, storedVersions } from "../../buckets/versions.ts";
import { parseEtag } from "../../s3-client/etag.ts";
import type { RemoteObject } from "../../s3-client/listing.ts";
import {
  etagOf,
  fingerprintOf,
  metadataOf,
  ORIGINS,
  originHeaders,
  originIn,
  originsIn,
  parseOrigins,
} from "../../s3-protocol/attributes.ts";
import { importedAttributes } from "../import/attributes.ts";
import { BOUNDS, weigh } from "../import/copy-bucket.ts";
import { SOURCE_TIME_ERROR_MS } from "../import/foreign-writes.ts";
import { amendmentFor } from "../import/labels.ts";
import { isCopy, matcher, originMatcher, timeOf } from "../import/matching.ts";
import { copyVersion, taggingAndLock } from "../import/objects.ts";
import { keyOf, type Pair, pairsOf, pathOf, type Scope } from "../import/pairing.ts";
import { hidingKeyOf, whyUnlisted } from "../import/unlisted.ts";
import { originTimeOf, type Plan, planFor, withEarlierVersions } from "./plan.ts";
import type { MirrorSource, SourceKey, SourceVersion } from "./source.ts";

/** The author of the versions in an open cluster. In a secure one, DataNodes name the token. */
export const MIRROR_AUTHOR = "mirror";
/** How often an object is listed again at once, if it changes while it is copied. */
const TRIES_MAX = 3;

export interface MirrorParts {
  readonly client: Client;
  readonly runtime: Pick<Runtime, "clock" | "timers" | "random" | "rest">;
  readonly source: MirrorSource;
  /** The bucket in this cluster. */
  readonly bucket: string;
  readonly signal: AbortSignal;
}

/** Of which versions the tags, lock and metadata are read. "changed": of those that the feed's fingerprints point at. */
export type Depth = "none" | "changed" | "all";

/** An object to look at. Without `versions`, the source is asked for them. */
export type Item = Pick<SourceKey, "key"> & Partial<SourceKey>;

interface Amendment {
  readonly version: FileVersion;
  readonly headers: FileVersion["headers"];
}

export interface Difference extends Plan {
  readonly versions: readonly SourceVersion[];
  /** The versions of the target that were read, newest first. */
  readonly stored: readonly FileVersion[];
  /** New tags and locks. */
  readonly amendments: readonly Amendment[];
  /** New origins, for versions that the source knows by another ID since it was restored or moved. */
  readonly newOrigins: readonly Amendment[];
}

export function isSame({ missing, removes, amendments, newOrigins }: Difference): boolean {
  return missing.length === 0 && !removes && amendments.length === 0 && newOrigins.length === 0;
}

/** Whether the target should have every version of its source, which it does unless its own rules discard old versions. */
export async function keepsAllVersions({ client, runtime, bucket }: MirrorParts): Promise<boolean> {
  const settings = await new Buckets(client, runtime).requireCurrent(bucket);
  return rulesInForce(settings).every(({ discardAfterMs }) => discardAfterMs === undefined);
}

interface TargetOptions {
  readonly hasVersions: boolean;
  /** At the depth "all", versions are also fetched if they are older than the newest one of the target. */
  readonly fetchesEarlier?: boolean;
}

export interface UpdateOptions {
  readonly depth: Depth;
  /** What happens to an update that would delete the current object, or set it back to an older version. */
  readonly losses: "withhold" | "apply";
}

export class MirrorTarget {
  readonly #parts: MirrorParts;
  readonly #scope: Scope;
  /** Whether the source has versioning. */
  readonly hasVersions: boolean;
  readonly #fetchesEarlier: boolean;

  constructor(parts: MirrorParts, { hasVersions, fetchesEarlier = false }: TargetOptions) {
    this.#fetchesEarlier = fetchesEarlier;
    this.#parts = parts;
    this.#scope = { prefix: "", directory: `/${parts.bucket}` };
    this.hasVersions = hasVersions;
  }

  pathOf(key: string): Path {
    return pathOf(this.#scope, key);
  }

  /**
   * Visits every object of the source and of the target, several at a time. `looksSame`: both listings show the same write.
   * `isListingTrusted`: the version listing is known to skip no object between its pages, unlike that of SeaweedFS.
   */
  async visitAll(
    { isListingTrusted }: { readonly isListingTrusted: boolean },
    visit: (item: Item, looksSame: boolean) => Promise<void>,
  ): Promise<void> {
    const { client, source, signal } = this.#parts;
    const unlisted = new Map<Path, number>();
    const visitPairs = (pairs: AsyncIterable<Pair>, work: (key: string, pair: Pair) => Promise<void>) =>
      inParallel(pairs, BOUNDS, weigh, async (pair) => {
        throwIfAborted(signal);
        await work(keyOf(this.#scope, pair.path), pair);
      });
    await visitPairs(pairsOf(client, source.list("", this.hasVersions), this.#scope, unlisted), (key, pair) =>
      visit({ key, versions: pair.versions }, looksSame(pair)),
    );
    if (this.hasVersions && !isListingTrusted)
      await visitPairs(pairsOf(client, source.list("", false), this.#scope), async (key, pair) => {
        if (unlisted.delete(pair.path) || !looksSame(pair)) await visit({ key }, false);
      });
    await forEachConcurrently(unlisted.keys(), BOUNDS.count, (path) =>
      visit({ key: keyOf(this.#scope, path), versions: [] }, false),
    );
  }

  /** Changes nothing. @throws QdfsError WRONG_STATE: somebody else has written the current version of the target */
  async compare(item: Item, depth: Depth): Promise<Difference> {
    const { source, signal } = this.#parts;
    throwIfAborted(signal);
    const { key, isPartial } = item;
    const listed: readonly SourceVersion[] = item.versions ?? (await source.versionsOf(key, this.hasVersions));
    if (listed.at(-1)?.isLatest === false) throw changedMeanwhile("the source has listed old versions without the current one");
    const stored = await this.#stored(key, listed, depth);
    const [top] = stored;
    if (top !== undefined && !top.tombstone && originIn(top.headers) === undefined)
      throw new QdfsError(
        "WRONG_STATE",
        `it was written at the copy, and is not overwritten. Move or delete it there, after: ${shellCommand`qdfs bucket set ${this.#parts.bucket} --strict off`}`,
      );
    const versions = depth === "all" ? await this.#withOrigins(listed, stored) : listed;
    const plan = planFor(versions, stored);
    if (plan.removes && top !== undefined && (await this.#mayBeHidden(key, top))) {
      // An object that was written again after the listing looks the same. A hidden one exists before and after a listing.
      const relisted = await source.versionsOf(key, this.hasVersions);
      if (relisted.length > 0) return await this.compare({ key, versions: relisted }, depth);
      if (await source.has(key))
        return { missing: [], removes: false, isLoss: false, versions, stored, amendments: [], newOrigins: [] };
    }
    const indexOf = originMatcher(versions);
    if (isPartial && stored.every((version) => indexOf(version) === -1)) return await this.compare({ key }, depth);
    const { hasOtherMetadata, ...changes } = await this.#compareHeaders(versions, stored, depth);
    const whole = this.#fetchesEarlier && depth === "all" ? withEarlierVersions(plan, versions, stored) : plan;
    const missing = hasOtherMetadata && whole.missing.length === 0 ? versions.slice(-1) : whole.missing;
    return { ...whole, ...changes, missing, versions, stored };
  }

  /** Asks the source for the origins of the versions that may be stored here under another ID. */
  async #withOrigins(listed: readonly SourceVersion[], stored: readonly FileVersion[]): Promise<readonly SourceVersion[]> {
    const known = new Set(stored.map(originMatcher(listed)));
    const unknown = new Set(listed.filter((_, at) => !known.has(at)).map(({ etag }) => etag));
    const etags = new Set(stored.map(etagOf).filter((etag) => unknown.has(etag)));
    const versions = [...listed];
    for (const [at, version] of listed.entries())
      if (etags.has(version.etag))
        versions[at] = { ...version, origins: parseOrigins((await this.#parts.source.headers(version)).get(ORIGINS)) };
    return versions;
  }

  /**
   * Whether the source seems to have this version still, and has a reason not to list it. Services that keep objects in
   * directories answer for a directory, too, and MinIO hides `a/b` while there is an object `a`.
   */
  async #mayBeHidden(key: string, { headers, sizeBytes }: FileVersion): Promise<boolean> {
    const { source } = this.#parts;
    if (!key.includes("/") || !(await source.has(key))) return false;
    if (isMarker(this.pathOf(key))) return true;
    if ((await hidingKeyOf(source, key)) === undefined) return false;
    const object = { key, sizeBytes, etag: "" };
    return isCopy(headers.etag, sizeBytes, { ...object, etag: parseEtag((await source.headers(object)).get("etag")) });
  }

  /** The target's versions, newest first, as far down as they can match one of `versions` that matters at this depth. */
  async #stored(key: string, versions: readonly RemoteObject[], depth: Depth): Promise<readonly FileVersion[]> {
    const indexOf = originMatcher(versions);
    const unmatched = new Set(versions.flatMap(({ isDeleteMarker }, at) => (isDeleteMarker ? [] : [at])));
    // After a restore or a repair, neither the times nor the order of the versions need to be those of the source.
    const needsAll = depth === "all" && this.hasVersions && unmatched.size > 0;
    const oldestMs = versions[0] === undefined ? Number.POSITIVE_INFINITY : (timeOf(versions[0]) ?? 0);
    const stored: FileVersion[] = [];
    for await (const version of storedVersions(this.#parts, this.pathOf(key))) {
      stored.push(version);
      const at = indexOf(version);
      unmatched.delete(at);
      const isOlder = (originTimeOf(version) ?? oldestMs) < oldestMs;
      if (needsAll ? unmatched.size === 0 : at === 0 || (at > 0 && depth === "none") || isOlder) break;
    }
    return stored;
  }

  async #compareHeaders(versions: readonly SourceVersion[], stored: readonly FileVersion[], depth: Depth) {
    const { source, runtime } = this.#parts;
    const indexOf = matcher(versions);
    const seen = new Set<number>();
    const recordedAt = originMatcher(versions);
    const amendments: Amendment[] = [];
    const newOrigins: Amendment[] = [];
    let hasOtherMetadata = false;
    for (const version of depth === "none" ? [] : stored) {
      const at = indexOf(version);
      const object = versions[at];
      if (object === undefined || seen.has(at)) continue;
      seen.add(at);
      const isLatest = at === versions.length - 1;
      if (depth === "changed" && !isLatest && object.fingerprint === fingerprintOf(version.headers)) continue;
      const answer = await source.headers(object);
      const isReplaced = object.versionId === undefined && object.etag !== "" && parseEtag(answer.get("etag")) !== object.etag;
      if (isReplaced) throw changedMeanwhile("the object was replaced at the source");
      const headers = amendmentFor(version.headers, await taggingAndLock(source, object, answer), runtime.clock.wallMs());
      if (Object.keys(headers).length > 0) amendments.push({ version, headers });
      if (depth === "all" && recordedAt(version) !== at) {
        const earlier = [...(object.origins ?? []), ...originsIn(version.headers)];
        newOrigins.push({ version, headers: originHeaders(object, earlier, { ...version.headers, ...headers }) });
      }
      // A mount changes the metadata of a file without making a new version.
      const { metadata } = importedAttributes(answer);
      if (isLatest) hasOtherMetadata = !isDeepStrictEqual(metadataOf(version), metadata);
    }
    return { amendments, newOrigins, hasOtherMetadata };
  }

  /**
   * Brings an object of the target up to date. Resolves with "withheld", and changes nothing, if that would be a loss that must
   * be withheld. `confirmLease` rejects if this mirror may no longer write.
   */
  async update(
    item: Item,
    { depth, losses }: UpdateOptions,
    confirmLease: () => Promise<MirrorState>,
  ): Promise<"done" | "withheld"> {
    let next = item;
    const on = (error: unknown): boolean => lostRace(error) || codeOf(error) === "NOT_FOUND";
    return await retry<"done" | "withheld">({ limit: TRIES_MAX, on }, async () => {
      const asked = next;
      next = { key: item.key };
      const difference = await this.compare(asked, depth);
      if (isSame(difference)) return "done";
      if (difference.isLoss && losses === "withhold") return "withheld";
      // The target was read before the lease is confirmed, and every write depends on what was read. So the mirror cannot
      // overwrite what a client writes after `qdfs mirror end`, however long it is frozen in between.
      const completeMs = difference.stored.length > 0 ? completeAtMs(await confirmLease()) : 0;
      await this.#write(item.key, difference, completeMs - SOURCE_TIME_ERROR_MS);
      if (difference.removes) await this.#remove(item.key, difference, losses);
      return "done";
    });
  }

  /** A version from before `earliestMs` gets the present time, so a source cannot change what `--at` finds by backdating it. */
  async #write(key: string, { missing, setBack, amendments, newOrigins, stored }: Difference, earliestMs: number): Promise<void> {
    const { client, source, signal } = this.#parts;
    const path = this.pathOf(key);
    const by = MIRROR_AUTHOR;
    for (const { version, headers } of [...amendments, ...newOrigins])
      await client.amend(path, storedId(version), headers, { by, bypass: true });
    let condition: Condition = ifUnchanged(stored[0]);
    for (const version of missing) {
      throwIfAborted(signal);
      const { version: number, random } = await copyVersion(client, source, version, path, by, {
        ...condition,
        keepsTime: true,
        acceptsUnencrypted: async () => {
          const needs = (await mirrorRegister(client, this.#parts.bucket).read())?.value.needsEncryption;
          return !(needs === "always" || (needs && source.isMinio));
        },
        isSetBack: setBack?.has(version) || (timeOf(version) ?? 0) < earliestMs,
        signal,
      });
      condition = { ifVersion: { version: number, random } };
    }
  }

  async #remove(key: string, { versions, missing, stored }: Difference, losses: UpdateOptions["losses"]): Promise<void> {
    const { client, source } = this.#parts;
    const [current] = stored;
    const { ifVersion } = ifUnchanged(current);
    assert(losses === "apply", "a mirror deletes nothing while it withholds losses");
    assert(versions.length === 0 && missing.length === 0, "a mirror deletes only objects of which the source lists no version");
    assert(current !== undefined && originIn(current.headers) !== undefined, "a mirror deletes only what came from a source");
    assert(ifVersion !== undefined, "a mirror deletes only the version that it has read");
    // A listing can look whole and still lack objects.
    if (await source.has(key)) throw changedMeanwhile(`the source ${await whyUnlisted(source, key)}`);
    await client.remove(this.pathOf(key), { ifVersion, by: MIRROR_AUTHOR });
  }
}

function looksSame({ versions, file }: Pair): boolean {
  const latest = versions.at(-1);
  if (latest === undefined || file === undefined || file === "unknown" || latest.isDeleteMarker) return false;
  // Several versions with the same content can have one time, most of all at a service that counts whole seconds.
  const isOnlyOne = versions.at(-2)?.modifiedAt !== latest.modifiedAt;
  return isOnlyOne && file.writtenAtMs === timeOf(latest) && isCopy(file.etag, file.sizeBytes, latest);
}

function changedMeanwhile(why: string): QdfsError {
  return new QdfsError("VERSION_DIFFERS", why);
}

export function throwIfAborted(signal: AbortSignal): void {
  if (signal.aborted) throw new QdfsError("INTERRUPTED", "the mirror is stopping");
}
