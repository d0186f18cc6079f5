/** Checks values read from a database. A value that cannot be right means that the database is damaged. */
import { codeOf, messageOf } from "../../core/base/errors.ts";
import { checkedMap } from "../../core/cluster/levels/check-map.ts";
import type { FollowedSuperNode } from "../../core/datanode-ports.ts";
import { mapCodec } from "../../core/wire/codec.ts";
import type { Ballot, ClusterMap, HeardDisk, Run } from "../../core/wire/generated/messages.ts";
import { damaged } from "./sqlite/sqlite.ts";

const UINT32_MAX = 2 ** 32 - 1;

/** @throws QdfsError DATA_DIR_UNUSABLE, CLIENT_TOO_OLD */
export function storedMap(bytes: unknown, database: string): ClusterMap {
  if (!(bytes instanceof Uint8Array)) throw damaged(database, "its cluster map is not readable");
  try {
    return checkedMap(mapCodec.decode(bytes));
  } catch (error) {
    throw codeOf(error) === "BAD_REQUEST" ? damaged(database, messageOf(error)) : error;
  }
}

/** A non-negative safe integer. @throws QdfsError DATA_DIR_UNUSABLE */
export function storedCount(value: unknown, what: string, database: string): number {
  if (typeof value === "number" && isCount(value)) return value;
  throw damaged(database, `its ${what} is ${String(value).slice(0, 80)}`);
}

const FOLLOWED = /^(\d{1,10}) (\S+) (\S+)$/;

export function followedText({ generation, incarnation, supernode }: FollowedSuperNode): string {
  return `${generation} ${incarnation} ${supernode}`;
}

/** Marks the followed SuperNode as a recovery. The mark repeats `followedText`, and applies only while the two are equal. */
export function recoveryText(followed: FollowedSuperNode): string {
  return followed.isRecovery ? followedText(followed) : "";
}

/**
 * Parses the stored record of the SuperNode that this DataNode follows. Undefined if none is stored.
 * @throws QdfsError DATA_DIR_UNUSABLE
 */
export function followedIn(value: unknown, recovery: unknown, database: string): FollowedSuperNode | undefined {
  if (value === undefined) return undefined;
  const [, generation, incarnation, supernode] = FOLLOWED.exec(String(value)) ?? [];
  if (generation === undefined || incarnation === undefined || supernode === undefined)
    throw damaged(database, `it follows ${String(value).slice(0, 80)}`);
  return { generation: Number(generation), incarnation, supernode, ...(recovery === value && { isRecovery: true }) };
}

const INCARNATION = /^(\S+):(\d{1,16})$/;

export function incarnationsText(incarnations: readonly Run[]): string {
  return incarnations.map(({ id, from }) => `${id}:${from}`).join(" ");
}

export function movedText(incarnations: readonly Run[]): string {
  return incarnations.flatMap(({ id, moved }) => (moved ? [id] : [])).join(" ");
}

/** `movedIds`: the ids of the incarnations that have moved. @throws QdfsError DATA_DIR_UNUSABLE */
export function incarnationsIn(value: unknown, movedIds: unknown, database: string): readonly Run[] {
  if (value === undefined) return [];
  const moved = new Set(String(movedIds ?? "").split(" "));
  return String(value)
    .split(" ")
    .map((word) => {
      const [, id, from] = INCARNATION.exec(word) ?? [];
      if (id === undefined || from === undefined) throw damaged(database, `a run of ${word.slice(0, 80)}`);
      return { id, from: Number(from), ...(moved.has(id) ? { moved: true } : {}) };
    });
}

/** Serializes what was heard of other disks. It uses JSON, because the IDs come from other servers. */
export function heardText(heard: readonly HeardDisk[]): string {
  return JSON.stringify(
    heard.map(({ node, run, commits, signed = "", diskId, refusedRuns = [], runs = [] }) => [
      node,
      run,
      commits,
      signed,
      diskId,
      refusedRuns,
      runs,
    ]),
  );
}

/** Parses the result of `heardText`. Invalid entries are skipped, because the other DataNodes will report them again. */
export function heardIn(value: unknown): readonly HeardDisk[] {
  return heardRows(String(value ?? "")).flatMap((row) => {
    const [node, run, commits, signed, diskId, refusedRuns, runs] = Array.isArray(row) ? row : [];
    const heard = {
      node: Number(node),
      diskId: text(diskId),
      run: text(run),
      commits: Number(commits),
      signed: text(signed) || undefined,
      ...(Array.isArray(refusedRuns) && refusedRuns.length > 0 && { refusedRuns: refusedRuns.map(text) }),
      ...(Array.isArray(runs) && runs.length > 0 && runs.every(isRun) && { runs }),
    };
    return isUint32(heard.node) && heard.run !== "" && isCount(heard.commits) ? [heard] : [];
  });
}

function isRun(value: Partial<Run> | null): boolean {
  return typeof value?.id === "string" && isCount(value.from ?? -1);
}

function heardRows(stored: string): readonly unknown[] {
  // The older form is NODE:RUN:COMMITS …
  if (!stored.startsWith("[")) return stored.split(" ").map((word) => word.split(":"));
  try {
    return JSON.parse(stored);
  } catch {
    return [];
  }
}

function text(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** @throws QdfsError DATA_DIR_UNUSABLE */
export function storedBallot(configuration: number, counter: number, node: number, database: string): Ballot {
  if (isCount(counter) && isUint32(configuration) && isUint32(node)) return { configuration, counter, node };
  throw damaged(database, `a ballot of ${configuration}.${counter}.${node}`);
}

export function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

function isUint32(value: number): boolean {
  return isCount(value) && value <= UINT32_MAX;
}
