/** Each of these mistakes misreads MinIO's drives, or the set-up with which a server or a command starts. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

export const TAKEOVER_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/cli/flags/source-flag.ts", "test/cli/source-flag.test.ts", [
    ["every command acts like a start", "text === undefined", "false", "like a start"],
  ]),
  ...disabledGuards("src/cli/serve/server-port.ts", "test/cli/minio-set-ups.test.ts", [
    ["a store chooses its port at every start", "chosen !== undefined", "false", "chosen port"],
  ]),
  ...disabledGuards("src/cli/serve/minio-certs.ts", "test/cli/start-settings.test.ts", [
    ["required HTTPS falls back to HTTP", "if (problem !== undefined) throw", "if (false) throw", "a start with"],
  ]),
  ...disabledGuards("src/cli/machines/stray-words.ts", "test/cli/stray-words.test.ts", [
    ["a comment hides a disk with data", "candidates.length === 0", "true", "stays a disk"],
    ["a stray word becomes a disk", "stray === undefined", "true", "does not grow"],
  ]),
  ...disabledGuards("src/host/provisioning/deleted-bucket.ts", "test/host/provisioning/starts.test.ts", [
    ["a closed bucket returns public", "wasPublic === false", "false", "returns as declared"],
    ["a bucket with an unknown past returns public", "wasPublic === undefined", "false", "former access"],
  ]),
  ...disabledGuards("src/cli/serve/minio-env-file.ts", "test/cli/minio-set-ups.test.ts", [
    ["the file of variables replaces a given key", "env[KMS_VARIABLE] ||", "", "other commands"],
  ]),
  ...disabledGuards("src/host/local/path-ranges.ts", "test/host/supervisor/machines.test.ts", [
    ["a mistyped range becomes a directory", '/[{}]/.test(texts[0] ?? "")', "false", "the list"],
  ]),
  ...disabledGuards("src/cli/machines/minio-drives.ts", "test/host/minio/in-place.test.ts", [
    ["a list takes over a single drive", "openMinioDrives(paths).sets[0]?.size === 1", "false", "left untouched"],
    ["a move begins beside an unusable directory", "!failure.details.isMinio", "false", "left untouched"],
  ]),
  ...disabledGuards("src/host/minio/bare-objects.ts", "test/host/minio/in-place.test.ts", [
    ["an empty store begins on bare objects", "existsSync(metadataFileIn(directory))", "false", "no store begins"],
  ]),
  ...disabledGuards("src/host/minio/readiness.ts", "test/host/minio/in-place.test.ts", [
    ["the originals go while a disk is away", "away.length > 0", "false", "removal waits"],
    ["the originals go while shards are missing", "storage.moving + storage.waitingPlaces > 0", "false", "removal waits"],
  ]),
  ...disabledGuards("src/host/minio/vote.ts", "test/host/minio/contradictions.test.ts", [
    ["the order of the pools decides about a lock", "headersOf(version) === headersOf(other)", "true", "two pools"],
  ]),
  ...disabledGuards("src/host/minio/vote.ts", "test/host/minio/drives.test.ts", [
    ["no remnant is outvoted", "countComplete(set, others, path) >= quorum", "false", "a stale drive"],
  ]),
  ...disabledGuards("src/host/minio/drives.ts", "test/host/minio/contradictions.test.ts", [
    ["drives may disagree about their sets", "new Set(ids).size < ids.length", "false", "their order"],
  ]),
  ...disabledGuards("src/host/minio/transform.ts", "test/fuzz/minio-transforms.test.ts", [
    ["a decoded part may exceed its size", "missingBytes < 0", "false", "too long"],
  ]),
  ...disabledGuards("src/host/minio/transform.ts", "test/host/minio/unseal.test.ts", [
    ["an unknown compression counts as S2", "!COMPRESSIONS.includes(text(COMPRESSION))", "false", "known format"],
  ]),
  ...disabledGuards("src/host/minio/unseal.ts", "test/host/minio/unseal.test.ts", [
    ["objects are decrypted onto plain disks", "!canEncrypt", "false", "is refused"],
    ["an unknown seal is opened", "sealing.get(SEALING.algorithm) !== SEAL_ALGORITHM", "false", "is refused"],
  ]),
];
