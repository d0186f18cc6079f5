/**
 * Puts a version from a backup back into its place in the history, with its number, ID and time. The head must still list the
 * version, so nothing returns that was discarded. A version whose record exists gets only its content, and keeps its attributes.
 */
import { codeOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { archivedName } from "../../core/base/register-name.ts";
import { isLocked } from "../../core/cluster/retention/locks.ts";
import { OPERATION_BUDGET_MS } from "../../core/limits.ts";
import { isArchived } from "../../core/register/archived.ts";
import { isInline, keptVersion } from "../../core/register/head.ts";
import { plainExtents } from "../../core/wire/extents.ts";
import type { Configuration, Head, ReinstateRequest, Version } from "../../core/wire/generated/messages.ts";
import { Attempt } from "./attempt.ts";
import { isChunkLost } from "./chunk-confirmer.ts";
import type { FileChangeParts } from "./file-change.ts";
import { encodeValue, type Try } from "./rounds.ts";

/** The reconciler, which writes all content that does not arrive with an accept. */
export interface ContentWriter {
  storeContent(path: Path, configuration: Configuration, version: Version, content: Uint8Array): Promise<void>;
}

type Parts = FileChangeParts & { readonly writer: ContentWriter };
type Done = "done" | "retry";

/**
 * `register` holds the version under `number`. The new chunks belong to the request's file.
 * @throws QdfsError VERSION_DIFFERS if the file has no such version; NOT_ALLOWED if it is locked and intact; as a mutation
 */
export function reinstate(
  parts: Parts,
  request: ReinstateRequest,
  register: Path = request.path,
  number: number = request.version.version,
): Promise<Done> {
  const { runtime, queues, rounds, archive } = parts;
  const attempt = new Attempt(runtime, register, OPERATION_BUDGET_MS);
  const tryOnce = async (at: Try): Promise<Done> => {
    const prepared = await rounds.prepare(attempt, at, { willPropose: true });
    if (prepared === "retry") return "retry";
    if (!prepared.knownChosen) {
      await rounds.settle(attempt, at, prepared);
      return "retry";
    }
    const head = rounds.headFound(register, prepared.accepted, prepared);
    const kept = keptVersion(head, number);
    if (kept !== undefined || !isArchived(head, number)) return await replaceContent(parts, request, attempt, at, head, kept);
    const stored = await archive.stored(register, number);
    if (stored !== undefined) return await reinstate(parts, request, archivedName(register, number), stored.version);
    if (await archive.write(register, request, at.ballot.counter)) return "done";
    await attempt.backOff();
    return "retry";
  };
  return queues.run(register, () => rounds.untilDone(attempt, tryOnce));
}

async function replaceContent(
  parts: Parts,
  { path, version, content }: ReinstateRequest,
  attempt: Attempt,
  at: Try,
  base: Head,
  kept: Version | undefined,
): Promise<Done> {
  const { chunks, contents, rounds } = parts;
  const register = attempt.path;
  if (kept === undefined || !isSameVersion(kept, version))
    throw new QdfsError("VERSION_DIFFERS", `${path} has no version ${version.version} with this content`);
  if (isLocked(kept.headers, parts.clusterTime.lockTimeMs(kept), false) && (await hasContent(parts, register, kept)))
    throw new QdfsError(
      "NOT_ALLOWED",
      `version ${version.version} of ${path} is locked, and its content is not known to be lost`,
    );
  // A version that was uploaded in parts has no checksum, but inline bytes need one.
  const checksum = isInline(version) ? version.checksum : kept.checksum;
  const healed: Version = { ...kept, checksum, extents: plainExtents(version.extents) };
  if (!isInline(kept) || !isInline(healed)) {
    if (!isInline(healed)) await chunks.confirm(register, healed, register === path ? undefined : path);
    const swap = (one: Version): Version => (one === kept ? healed : one);
    const head = { ...base, current: swap(base.current), history: base.history.map(swap) };
    const needsBytes = head.current !== healed && isInline(head.current);
    const bytes = needsBytes ? await contents.inlineBytes(register, at.configuration, head.current) : content;
    await rounds.requireReachable(at.configuration);
    const proposed = await rounds.propose(attempt, at, encodeValue(head, isInline(head.current) ? [bytes] : []), () => undefined);
    if (proposed.kind !== "chosen") return await rounds.failed(attempt, proposed);
    // The alarms about the old chunks last until those are collected.
    parts.dropped(register, { versions: [kept], reason: "discarded", isErasable: false });
  }
  // The other replicas fetch inline bytes from this one when they repair the file.
  if (isInline(healed)) await parts.writer.storeContent(register, at.configuration, healed, content);
  return "done";
}

function isSameVersion(kept: Version, offered: Version): boolean {
  if (kept.tombstone || offered.tombstone || kept.operation.random !== offered.operation.random) return false;
  return kept.sizeBytes === offered.sizeBytes && (kept.checksum === "" || kept.checksum === offered.checksum);
}

/** Chunks on a silent DataNode count as present. */
async function hasContent({ chunks, contents, maps }: FileChangeParts, register: Path, version: Version): Promise<boolean> {
  try {
    if (isInline(version)) await contents.inlineBytes(register, maps.configurationOf(register), version);
    else await chunks.confirm(register, version, undefined);
    return true;
  } catch (error) {
    if (codeOf(error) !== "CHUNKS_MISSING" && codeOf(error) !== "QUORUM_UNAVAILABLE") throw error;
    return !isInline(version) && !isChunkLost(error);
  }
}
