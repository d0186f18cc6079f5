/**
 * `map.copy` in the directory of a SuperNode: a second copy of the state in map.db, from which map-repair.ts restores that. It is
 * written after each commit and before anybody learns of the change, so it lacks nothing that the SuperNode has acted on.
 *
 * The file holds a SHA-256 of the rest, a byte of flags, the map's length (32 bits, big-endian), the map and the vote.
 */
import { createHash } from "node:crypto";
import { existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { systemCode } from "../../../core/base/errors.ts";
import { codecOf, mapCodec } from "../../../core/wire/codec.ts";
import type { ClusterMap, StoredVote } from "../../../core/wire/generated/messages.ts";
import { DIRECTORY_STAMP_FILE, wasCopied } from "../files/directory-stamp.ts";
import { syncDirectoryNow } from "../files/directory-sync.ts";
import { fileFailure } from "../files/file-failure.ts";
import { requireClaim } from "../files/held-claims.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { replaceSmallFile } from "../files/small-file.ts";
import { storedMap } from "../stored-values.ts";

export const MAP_COPY = "map.copy";
const SUM_BYTES = 32;
const HEADER_BYTES = 5;
/** The flags. A copy is KEPT if only programs that keep it up to date can serve its directory. */
const [BACKUP, KEPT] = [1, 2];
/** A program that copies a directory gives its files new times, in any order. */
const COPYING_MS = 60_000;
const voteCodec = codecOf("StoredVote");

export interface MapState {
  readonly map: ClusterMap;
  readonly vote: StoredVote;
  readonly isBackup: boolean;
}

const sumOf = (bytes: Uint8Array): Buffer => createHash("sha256").update(bytes).digest();

/**
 * Replaces the copy. If that fails, as on a full disk, the outdated copy is deleted, and the failure is returned.
 * @throws QdfsError DATA_DIR_UNUSABLE if the outdated copy stays
 */
export function writeMapCopy(directory: string, key: SealingKey | undefined, { map, vote, isBackup }: MapState): unknown {
  const [header, mapBytes] = [Buffer.alloc(HEADER_BYTES), Buffer.from(mapCodec.encode(map))];
  header.writeUInt8(KEPT | (isBackup ? BACKUP : 0));
  header.writeUInt32BE(mapBytes.length, 1);
  const body = Buffer.concat([header, mapBytes, voteCodec.encode(vote)]);
  const bytes = Buffer.concat([sumOf(body), body]);
  try {
    replaceSmallFile(directory, MAP_COPY, key?.seal(MAP_COPY, bytes) ?? bytes, 0o600);
    return undefined;
  } catch (error) {
    deleteMapCopy(directory);
    return error;
  }
}

function deleteMapCopy(directory: string): void {
  try {
    requireClaim(directory);
    rmSync(join(directory, MAP_COPY), { force: true });
    syncDirectoryNow(directory);
  } catch (error) {
    throw fileFailure(error, directory);
  }
}

/** Returns undefined if the copy is missing, unreadable, damaged or outdated. @throws QdfsError as storedMap */
export function readMapCopy(directory: string, key: SealingKey | undefined): MapState | undefined {
  const path = join(directory, MAP_COPY);
  let stored: Buffer;
  try {
    stored = readFileSync(path);
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return undefined;
  }
  const bytes = key === undefined ? stored : key.open(MAP_COPY, stored);
  if (bytes === undefined) return undefined;
  const body = bytes.subarray(SUM_BYTES);
  if (body.length < HEADER_BYTES || !sumOf(body).equals(bytes.subarray(0, SUM_BYTES))) return undefined;
  const flags = body.readUInt8(0);
  if ((flags & KEPT) === 0 && hasServedSinceCopy(directory)) return undefined;
  const mapEnd = HEADER_BYTES + body.readUInt32BE(1);
  const map = storedMap(body.subarray(HEADER_BYTES, mapEnd), path);
  return { map, vote: voteCodec.decode(body.subarray(mapEnd)), isBackup: (flags & BACKUP) !== 0 };
}

/** Every SuperNode writes the stamp when it begins to serve. One that keeps a copy without KEPT writes that afterwards. */
function hasServedSinceCopy(directory: string): boolean {
  const timeOf = (name: string): number => statSync(join(directory, name), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const lagMs = timeOf(DIRECTORY_STAMP_FILE) - timeOf(MAP_COPY);
  const isCopied = (): boolean => !existsSync(join(directory, "lock.db")) || wasCopied(directory, "lock.db");
  return lagMs > 0 && !(lagMs < COPYING_MS && isCopied());
}
