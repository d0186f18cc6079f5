/**
 * Decides what exists, because a drive that was away still has deleted objects, old tags and revoked users. Within a set, a
 * version exists if half of the drives have it, and is otherwise gone if half of them lack it. Anything else is undecided.
 * Missing drives and unreadable files abstain, and a drive that is being healed or lacks the bucket cannot vote against.
 */
import { QdfsError } from "../../core/base/errors.ts";
import { bucketRecordPath, bucketsOn } from "./directory.ts";
import { type Drive, type DriveSet, type Drives, hasQuorum, quorumOf } from "./drives.ts";
import { metadataFileIn } from "./metadata-file.ts";
import { etagOf, readObject, type StoredObject } from "./stored-object.ts";
import { isAbsent, reasonOf } from "./unreadable.ts";
import type { StoredVersion } from "./xl-meta.ts";

/** What one drive has of an object. */
export interface DriveCopy extends StoredObject {
  readonly root: string;
  /** It has a version that was outvoted. */
  readonly isStale: boolean;
}

/** Its checksum covers `xl.meta` on all drives. It has no versions if it is gone. */
export interface VotedObject extends StoredObject {
  readonly copies: readonly DriveCopy[];
  /** No drive is missing, is being healed, or has an unreadable `xl.meta`. */
  readonly hasEveryVote: boolean;
}

export type Verdict = "exists" | "gone" | "undecided";

export interface VotedBucket {
  readonly name: string;
  readonly isLink: boolean;
  readonly verdict: Verdict;
}

interface Voter {
  readonly drive: Drive;
  readonly object: StoredObject | undefined;
}

/** One drive's vote for a version. */
interface Vote {
  readonly drive: Drive;
  readonly directory: string;
  readonly version: StoredVersion;
}

/**
 * One undecided version makes the whole object undecided, because a doubtful delete marker would uncover the version below it.
 * @throws QdfsError CORRUPT: it is undecided; as `readObject`, if too few drives can be read
 */
export function readVoted(drives: Drives, path: string): VotedObject {
  const voters: Voter[] = [];
  const newest = new Map<string, StoredVersion>();
  for (const set of drives.sets) {
    const ofSet = readVoters(set, path);
    voters.push(...ofSet);
    for (const version of electVersions(set, ofSet, path)) newest.set(version.id, chooseNewer(version, newest.get(version.id)));
  }
  const isOutvoted = ({ id, modifiedAtNs }: StoredVersion): boolean => newest.get(id)?.modifiedAtNs !== modifiedAtNs;
  const copies = voters.flatMap(({ drive, object }) =>
    object === undefined ? [] : { ...object, root: drive.root, isStale: object.versions.some(isOutvoted) },
  );
  const versions = [...newest.values()];
  if (copies.length > 1) versions.sort((a, b) => Number(a.modifiedAtNs - b.modifiedAtNs));
  return {
    directory: copies[0]?.directory ?? `${drives.root}/${path}`,
    checksum: copies.map(({ checksum }) => checksum).join(),
    versions,
    copies,
    hasEveryVote: voters.filter(({ drive }) => !drive.isHealing).length === drives.roots.length + drives.missing,
  };
}

/** An `xl.meta` that has no versions on any drive is not gone: it is an object without content. */
export function isGone({ versions, copies, hasEveryVote }: VotedObject): boolean {
  return versions.length === 0 && (copies.length === 0 || !hasEveryVote || copies.some(({ isStale }) => isStale));
}

/** Fewer voters than a quorum could all have missed the latest version. */
function readVoters(set: DriveSet, path: string): readonly Voter[] {
  const voters: Voter[] = [];
  const failedRoots: string[] = [];
  for (const drive of set.drives)
    try {
      const isMissing = isAbsent(metadataFileIn(`${drive.root}/${path}`));
      voters.push({ drive, object: isMissing ? undefined : readObject(drive.root, path) });
    } catch (error) {
      reasonOf(error);
      failedRoots.push(drive.root);
      if (!hasQuorum(set, failedRoots)) throw error;
    }
  return voters;
}

function* electVersions(set: DriveSet, voters: readonly Voter[], path: string): Generator<StoredVersion> {
  const quorum = quorumOf(set);
  const all = voters.flatMap(({ drive, object }) => object?.versions.map((version) => ({ ...object, drive, version })) ?? []);
  for (const [id, votes] of Map.groupBy(all, ({ version }) => version.id)) {
    const holders = findWinners(votes, quorum, identityOf);
    if (holders === undefined) {
      const others = voters.filter(({ drive }) => !votes.some((vote) => vote.drive === drive));
      if (countComplete(set, others, path) >= quorum) continue;
      throw undecided(`whether the version ${id} was written, replaced or deleted`);
    }
    // Tags and locks change without a new time. A drive that has missed such a change still has a valid shard.
    const winner = findWinners(holders, quorum, headersOf)?.[0];
    if (winner === undefined) throw undecided(`which tags and lock the version ${id} has`);
    yield attachShards(winner.version, holders);
  }
}

/** A drive that lacks an existing bucket may have been emptied, so it does not show that anything in it was deleted. */
function countComplete(set: DriveSet, voters: readonly Voter[], path: string): number {
  const withBucket = set.drives.filter(({ root }) => !isAbsent(`${root}/${path.split("/")[0]}`));
  const witnesses = withBucket.length >= quorumOf(set) ? withBucket : set.drives;
  return voters.filter(({ drive }) => !drive.isHealing && witnesses.includes(drive)).length;
}

/** The votes for the only value that has a quorum. */
function findWinners(votes: readonly Vote[], quorum: number, keyOf: (version: StoredVersion) => string): Vote[] | undefined {
  const groups = [...Map.groupBy(votes, ({ version }) => keyOf(version)).values()].filter(({ length }) => length >= quorum);
  return groups.length === 1 ? groups[0] : undefined;
}

/** Shards fit together if their versions have the same identity. */
function identityOf({ modifiedAtNs, content }: StoredVersion): string {
  if (content === undefined) return String(modifiedAtNs);
  const { code, sizeBytes, blockBytes, parts } = content;
  const laterParts = parts.slice(1).map((part) => part.sizeBytes);
  return `${modifiedAtNs} ${code.k}+${code.m} ${blockBytes} ${sizeBytes} ${laterParts} ${etagOf(content)}`;
}

function headersOf({ content }: StoredVersion): string {
  return JSON.stringify([...(content?.headers ?? [])].sort(([a], [b]) => (a < b ? -1 : 1)));
}

function attachShards(version: StoredVersion, holders: readonly Vote[]): StoredVersion {
  if (version.content === undefined) return version;
  for (const holder of holders) requireOriginalPosition(holder);
  const shards = holders.flatMap(({ drive, directory, version: { content } }) => {
    // If k is 1, every shard is a whole copy, so the indexes only have to differ.
    const index = content?.code.k === 1 ? drive.position : content?.code.indexes[drive.position];
    return content === undefined || index === undefined ? [] : { directory, index, inline: content.inline, parts: content.parts };
  });
  // Each drive decides for itself whether its shard is inline. The version counts as inline only if all of them are.
  const { inline, parts } = shards.find((shard) => shard.inline === undefined) ?? version.content;
  return { ...version, content: { ...version.content, inline, parts, shards: shards.sort((a, b) => a.index - b.index) } };
}

/** A MinIO that has lost `format.json` numbers the drives anew. Shards in a wrong order have valid hashes, and often parity. */
function requireOriginalPosition({ drive: { root, position }, version: { content } }: Vote): void {
  if (content?.recordedIndex === undefined || content.code.k === 1 || content.sizeBytes === 0) return;
  if (content.recordedIndex === content.code.indexes[position] || content.recordedIndex === position) return;
  const warning = "If the order of the drives has changed, MinIO serves wrong content, so do not fetch it from there";
  throw new QdfsError("CORRUPT", `${root} has the shard of another drive. ${warning}`);
}

/** Two pools may have a version with the same ID. */
function chooseNewer(version: StoredVersion, other: StoredVersion | undefined): StoredVersion {
  if (other === undefined || version.modifiedAtNs > other.modifiedAtNs) return version;
  if (version.modifiedAtNs < other.modifiedAtNs || headersOf(version) === headersOf(other)) return other;
  throw undecided(`which tags and lock the version ${version.id} has`);
}

function undecided(question: string): QdfsError {
  return new QdfsError("CORRUPT", `MinIO's drives disagree, so it cannot be decided ${question}`);
}

/** The buckets on any drive, sorted. @throws QdfsError LOCAL_FILE */
export function votedBuckets(drives: Drives): readonly VotedBucket[] {
  const { roots, sets, missing } = drives;
  return bucketsOn(drives).map(({ name, isLink, holders }) => {
    const has = ({ root }: Drive): boolean => holders.includes(root);
    const verdicts = sets.map((set): Verdict => {
      if (set.drives.filter(has).length >= quorumOf(set)) return "exists";
      return set.drives.filter((drive) => !has(drive) && !drive.isHealing).length >= quorumOf(set) ? "gone" : "undecided";
    });
    // Sets may disagree, as when a pool has just been added. A bucket that any of them has is never dropped silently.
    const unanimous = new Set(verdicts).size === 1 ? verdicts[0] : undefined;
    const verdict = unanimous ?? (2 * holders.length >= roots.length + missing ? "exists" : "undecided");
    return { name, isLink, verdict: verdict === "gone" && hasSettings(sets, name) ? "undecided" : verdict };
  });
}

/** MinIO deletes the settings with their bucket. If they remain, the drives may have lost the bucket in another way. */
function hasSettings(sets: readonly DriveSet[], bucket: string): boolean {
  const hasRecord = ({ root }: Drive): boolean => !isAbsent(metadataFileIn(`${root}/${bucketRecordPath(bucket)}`));
  return sets.some((set) => set.drives.filter(hasRecord).length >= quorumOf(set));
}
