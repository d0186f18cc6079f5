/**
 * Replaces a head that no replica can read, at an administrator's request. This is the only proposal that does not build on the
 * value of phase 1, so it needs the promises of all replicas. The file keeps what is intact: an older head of a replica that was
 * behind, or else its archived versions (P67).
 */
import { sumBy } from "../../core/base/arithmetic.ts";
import { codeOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { archivedName, archivedVersionIn, isInternalName, isWritableWhenFull } from "../../core/base/register-name.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import { OPERATION_BUDGET_MS } from "../../core/limits.ts";
import { fromArchive, lastNumber, olderWith } from "../../core/register/archived.ts";
import { isDamagedEverywhere, newestIntact } from "../../core/register/damaged-head.ts";
import { absentHead, isInline } from "../../core/register/head.ts";
import { readableHead } from "../../core/wire/codec.ts";
import { savedBytesOf } from "../../core/wire/extents.ts";
import type { Configuration, GiveUpReply, Head, Version } from "../../core/wire/generated/messages.ts";
import { pathPages, type Source } from "../replica/store-pages.ts";
import { Attempt } from "./attempt.ts";
import { isChunkLost } from "./chunk-confirmer.ts";
import type { FileChangeParts } from "./file-change.ts";
import { encodeValue, type Promises, type Try } from "./rounds.ts";

type Parts = FileChangeParts & Pick<Source, "store">;

interface Replacement {
  readonly head: Head;
  readonly contents: readonly Uint8Array[];
}

const NOTHING: Replacement = { head: absentHead(0), contents: [] };

/** Leaves a register alone if any replica has it intact. @throws QdfsError QUORUM_UNAVAILABLE unless all replicas answer */
export function giveUp(parts: Parts, path: Path): Promise<GiveUpReply> {
  const { runtime, queues, rounds } = parts;
  const attempt = new Attempt(runtime, path, OPERATION_BUDGET_MS);
  const tryOnce = async (at: Try): Promise<GiveUpReply | "retry"> => {
    const prepared = await rounds.prepare(attempt, { ...at, configuration: askingAll(at.configuration) });
    if (prepared === "retry") return "retry";
    const replacement = await replacementOf(parts, path, at.configuration, prepared);
    if (replacement === undefined)
      return { changed: attempt.mayHaveChanged, version: readableHead(prepared.head)?.current.version ?? 0 };
    // The list of recent operations is lost, so none that began earlier may be applied (P12).
    const head = { ...replacement.head, combined: 0, forgotten: Math.max(replacement.head.forgotten, at.ballot.counter) };
    attempt.mayChange();
    const proposed = await rounds.propose(attempt, at, encodeValue(head, replacement.contents), () => undefined);
    if (proposed.kind !== "chosen") return await rounds.failed(attempt, proposed);
    runtime.log.warn("an administrator has given up a damaged record", { path, remainingVersion: head.current.version });
    return { changed: true, version: head.current.version };
  };
  return queues.run(path, () => rounds.untilDone(attempt, tryOnce));
}

function askingAll(configuration: Configuration): Configuration {
  return { ...configuration, sets: configuration.sets.map((set) => ({ ...set, r: set.nodes.length })) };
}

/** Returns undefined if the register must stay as it is. */
async function replacementOf(
  parts: Parts,
  path: Path,
  configuration: Configuration,
  prepared: Promises,
): Promise<Replacement | undefined> {
  const copies = [...prepared.promises.values()];
  const intact = newestIntact(copies);
  const head = intact && readableHead(intact.head);
  const isSetting = isWritableWhenFull(path);
  if (isDamagedEverywhere(copies, replicasOf(configuration).length)) {
    // Older settings or users could bring back access that was revoked.
    if (isSetting) return NOTHING;
    const contents = head && (await contentsOf(parts, path, head.current));
    if (head && contents) return { head, contents };
    return isInternalName(path) ? NOTHING : await fromArchivedVersions(parts, path);
  }
  // A salvage drops a damaged head, but keeps the file's archive.
  if (!isInternalName(path) && (head === undefined || lastNumber(head) === 0)) {
    const rebuilt = await fromArchivedVersions(parts, path);
    return rebuilt === NOTHING ? undefined : rebuilt;
  }
  // A file with lost content can be overwritten, but every change of a setting reads it first.
  if (!isSetting || head === undefined || (await contentsOf(parts, path, head.current)) !== undefined) return undefined;
  return { ...NOTHING, head: { ...NOTHING.head, older: olderWith(0, lastNumber(head), [], 0) } };
}

/** The inline bytes that a proposal of this version needs. Undefined if all replicas have lost them. */
async function contentsOf({ contents, maps }: Parts, path: Path, version: Version): Promise<readonly Uint8Array[] | undefined> {
  if (!isInline(version)) return [];
  const configuration = maps.configurationOf(path);
  try {
    return [await contents.inlineBytes(path, configuration, version)];
  } catch (error) {
    if (codeOf(error) !== "QUORUM_UNAVAILABLE") throw error;
    const found = await contents.find(path, configuration, version);
    if ("lost" in found && found.lost) return undefined;
    throw error;
  }
}

/** The newest readable version of the archive becomes current. A number without a register counts as discarded (P37). */
async function fromArchivedVersions(parts: Parts, path: Path): Promise<Replacement> {
  const sizes = await archivedSizes(parts, path);
  const numbers = [...sizes.keys()].sort((a, b) => a - b);
  for (let number = numbers.pop(); number !== undefined; number = numbers.pop()) {
    const register = archivedName(path, number);
    const stored = await parts.archive.stored(path, number);
    if (stored === undefined) continue;
    const current = fromArchive(stored, number);
    const contents = await contentsOf(parts, register, current);
    if (contents === undefined) continue;
    try {
      if (current.extents.length > 0) await parts.chunks.confirm(path, current, register);
    } catch (error) {
      if (isChunkLost(error)) continue;
      throw error;
    }
    const ranges = numbers[0] === undefined ? [] : [numbers[0], number - 1];
    const sumOf = (field: keyof ArchivedSize): number => sumBy(numbers, (one) => sizes.get(one)?.[field] ?? 0);
    const older = olderWith(number, number, ranges, sumOf("sizeBytes"), sumOf("savedBytes"));
    return { head: { ...NOTHING.head, current, older }, contents };
  }
  return NOTHING;
}

interface ArchivedSize {
  readonly sizeBytes: number;
  readonly savedBytes: number;
}

function sizeOf(version: Version): ArchivedSize {
  return { sizeBytes: version.sizeBytes, savedBytes: savedBytesOf(version) };
}

/** The sizes of a file's archived versions by their numbers. Those that are damaged everywhere are given up, too. */
async function archivedSizes(parts: Parts, path: Path): Promise<ReadonlyMap<number, ArchivedSize>> {
  const { archive, replica, store } = parts;
  const sizes = new Map<number, ArchivedSize>();
  for await (const page of pathPages(parts, { prefix: archivedName(path, 0).replace(/0+$/, "") })) {
    for (const register of page) {
      const number = archivedVersionIn(register, path);
      const row = await replica.readBetweenCommits(() => store.register(register));
      if (number === undefined || row === undefined) continue;
      const head = readableHead(row.head);
      if (head === undefined) await giveUp(parts, register);
      sizes.set(number, sizeOf((head ?? NOTHING.head).current));
    }
  }
  // This replica may have missed registers at either end.
  const numbers = [...sizes.keys()];
  for (const step of [1, -1]) {
    for (let number = (numbers.at(step > 0 ? -1 : 0) ?? 0) + step; number > 0; number += step) {
      const stored = await archive.stored(path, number);
      if (stored === undefined) break;
      sizes.set(number, sizeOf(stored));
    }
  }
  return sizes;
}
