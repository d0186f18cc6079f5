/** Reads heads and inline content: strong (P11) or eventual. */

import { detailsOf } from "../../core/base/error-details.ts";
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { isCachedAsSettings, isSetting } from "../../core/base/register-name.ts";
import { thinPiecesIn } from "../../core/cluster/capacity/thin-rows.ts";
import { nodeOf, replicasOf } from "../../core/cluster/map/map.ts";
import { Pieces } from "../../core/erasure/row-shard.ts";
import { QUORUM_TIMEOUT_MS, READ_HEDGE_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { isArchived } from "../../core/register/archived.ts";
import { ABSENT, isAbsent } from "../../core/register/ballot.ts";
import { keptVersion } from "../../core/register/head.ts";
import { mostNeeded, reaches, readNeed, writeNeed } from "../../core/register/quorum.ts";
import { decodeHeld, readRegister, type SentShard } from "../../core/register/reader.ts";
import { isAway } from "../../core/routing/away.ts";
import { readableHead } from "../../core/wire/codec.ts";
import {
  type AnswerBody,
  type Ballot,
  type Configuration,
  type Head,
  type Held,
  Kind,
  type RequestBody,
  type Version,
  Want,
} from "../../core/wire/generated/messages.ts";
import { askWithHedging } from "../cluster/ask.ts";
import type { BadCopyReports } from "../cluster/bad-copy-reports.ts";
import type { CacheGroup } from "../cluster/cache-group.ts";
import { askReplicas, waitBeforeRetry } from "../cluster/fresh-map.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import type { Peers } from "../cluster/peers.ts";
import type { Router } from "../cluster/router.ts";
import type { DoubtOptions } from "../objects.ts";
import { hasMetDamage, requireRepairable } from "./damaged-record.ts";
import { notArrived } from "./preconditions.ts";

/** An attempt that fails this close to its deadline has run out of time. Timers may fire slightly early. */
const DEADLINE_MARGIN_MS = 50;

export interface ReadPorts {
  readonly holder: MapHolder;
  readonly peers: Peers;
  readonly router: Router;
  readonly runtime: Runtime;
  readonly badCopies: BadCopyReports;
  readonly cacheGroup?: CacheGroup | undefined;
}

export interface ReadRequest extends DoubtOptions {
  readonly path: Path;
  /** 0 means the current version. */
  readonly version: number;
  readonly want: "head" | "content";
  readonly budgetMs: number;
  /** Called for every request when it ends. One that has failed has no time. */
  readonly onAnswer?: (node: NodeNumber, elapsedMs: number | undefined, answer: string) => void;
}

export interface HeadRead {
  readonly ballot: Ballot;
  /** Undefined if the file was never written, or was erased. */
  readonly head: Head | undefined;
  /** The inline bytes, or a shard of them, which `inlineContent` verifies. */
  readonly content: Uint8Array | undefined;
  readonly shards?: readonly SentShard[];
  readonly node: NodeNumber;
  readonly configuration: Configuration;
  readonly settled: boolean;
  /** For eventual reads: how old the answer may be, if the replica knows. */
  readonly ageMs?: number;
}

/**
 * The file's head, linearizable unless the request accepts doubt. If a replica refuses our map as stale, fetches a newer one and
 * starts again.
 * @throws QdfsError QUORUM_UNAVAILABLE with the counts, CLUSTER_WAITING, CORRUPT
 */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: this retry loop handles each kind of failure
export async function readStrong(ports: ReadPorts, request: ReadRequest): Promise<HeadRead> {
  const { holder, router, runtime } = ports;
  const { clock, timers } = runtime;
  const startedMs = clock.monotonicMs();
  let limitMs = holder.retryTimeoutMs;
  let failure: unknown;
  const acceptsDoubt = request.acceptsDoubt ?? isSetting(request.path);
  const doubt = acceptsDoubt ? { isAway: (node: NodeNumber) => isAway(ports.peers.session(node)) } : undefined;
  for (let tries = 0; ; tries += 1) {
    const configuration = holder.knownConfigurationOf(request.path) ?? (await holder.configurationOf(request.path));
    const budgetMs = tries === 0 ? request.budgetMs : Math.max(1, request.budgetMs - (clock.monotonicMs() - startedMs));
    let staleAt: NodeNumber | undefined;
    router.began();
    const order = router.readOrder(replicasOf(configuration));
    probeUnusedReplica(ports, request, configuration, order);
    try {
      const read = await readRegister({
        path: request.path,
        configuration,
        want: request.want,
        version: request.version,
        asksForShards: request.want === "content" && thinPiecesIn(holder.map, configuration) > 1,
        order,
        pace: router,
        call: (node, body, timeoutMs) => observed(ports, request, node, configuration, body, timeoutMs),
        stale: (node) => {
          staleAt = node;
        },
        settle: (budget) => settle(ports, request.path, configuration, budget),
        doubt,
        timers,
        clock,
        budgetMs: Math.min(budgetMs, limitMs),
      });
      ports.badCopies.behind(read.behind, request.path);
      return { ...read, configuration };
    } catch (error) {
      if (hasMetDamage(error)) await requireRepairable(ports.peers, request.path, configuration);
      const code = codeOf(error);
      const elapsedMs = clock.monotonicMs() - startedMs;
      // A read waits behind the commits of its file. If it times out although the replicas answer pings, their disks are slow.
      const hasTimedOut = Math.round(elapsedMs - (request.budgetMs - budgetMs)) >= QUORUM_TIMEOUT_MS;
      limitMs = hasTimedOut && areAlive(ports, configuration) ? request.budgetMs : holder.retryTimeoutMs;
      // A retry that was cut short would blame healthy replicas, and hide why the earlier attempts have failed.
      const isLate = elapsedMs > request.budgetMs - DEADLINE_MARGIN_MS;
      const isCutShort = code === "QUORUM_UNAVAILABLE" && (isLate || (lacksAnswers(error) && !lacksAnswers(failure)));
      if (!isCutShort || codeOf(failure) !== code) failure = error;
      if (code === undefined || elapsedMs >= Math.min(limitMs, request.budgetMs)) throw failure;
      if (staleAt !== undefined) await holder.refresh(nodeOf(holder.map, staleAt).grpc);
      else if (code === "CONFIGURATION_STALE") await holder.refresh();
      else if (code === "QUORUM_UNAVAILABLE") void holder.refresh();
      else if (code !== "CONFLICT" && code !== "OVERLOADED") throw error;
      await waitBeforeRetry(ports, request.path, configuration, tries);
    }
  }
}

/** Whether an attempt has ended before all replicas had answered or failed. */
function lacksAnswers(error: unknown): boolean {
  return detailsOf(error, "QUORUM_UNAVAILABLE").isOpen === true;
}

/** Whether enough replicas answer to read a file, and to settle it. */
function areAlive({ peers }: ReadPorts, configuration: Configuration): boolean {
  const alive = new Set(replicasOf(configuration).filter((node) => peers.session(node).state === "ready"));
  return reaches(configuration, readNeed, alive) && reaches(configuration, writeNeed, alive);
}

/**
 * The first answer of any replica. A replica without the file may just be behind, so "absent" counts only if no other replica has
 * it.
 * @throws QdfsError QUORUM_UNAVAILABLE if none answers
 */
export async function readEventual(ports: ReadPorts, request: ReadRequest): Promise<HeadRead> {
  const want = request.want === "content" ? Want.CONTENT : Want.HEAD;
  const body = { read: { path: request.path, want, version: request.version, age: true } };
  let isDamaged = false;
  let absent: { readonly node: NodeNumber; readonly configuration: Configuration } | undefined;
  try {
    const {
      node,
      configuration,
      answer: { held, head },
    } = await askReplicas(ports, {
      path: request.path,
      budgetMs: request.budgetMs,
      ask: async (replica, configuration, timeoutMs) => {
        try {
          const { held } = await observed(ports, request, replica, configuration, body, timeoutMs);
          if (!held) throw new QdfsError("BAD_REQUEST", "unexpected answer to a read");
          if (!isAbsent(held.ballot)) return { held, head: decodeHeld(held.head) };
        } catch (error) {
          isDamaged ||= hasMetDamage(error);
          throw error;
        }
        absent ??= { node: replica, configuration };
        throw new QdfsError("NOT_FOUND", "it does not hold the file");
      },
      what: `eventual read of ${request.path}`,
    });
    const content = held.contentHeld ? held.content : undefined;
    const age = held.ageKnown ? { ageMs: held.ageMs ?? 0 } : {};
    return { ballot: held.ballot, head, content, node, configuration, settled: false, ...age };
  } catch (error) {
    if (absent === undefined || isDamaged || !isOperatingFailure(error)) throw error;
    return { ballot: ABSENT, head: undefined, content: undefined, ...absent, settled: false };
  }
}

/**
 * The verified inline bytes of a version: from the pieces that came with the read, and if those are too few, from other replicas.
 * @throws QdfsError CORRUPT if all replicas together have too few intact pieces, QUORUM_UNAVAILABLE if some do not answer
 */
export async function inlineContent(
  ports: ReadPorts,
  request: ReadRequest,
  read: HeadRead,
  version: Version,
): Promise<Uint8Array> {
  const { peers, badCopies } = ports;
  const pieces = new Pieces(version);
  const isIntact = read.content !== undefined && pieces.add(read.content);
  if (!isIntact && !read.settled) badCopies.bad(read.node, request.path);
  for (const { node, bytes } of read.shards ?? []) if (!pieces.content && !pieces.add(bytes)) badCopies.bad(node, request.path);
  if (pieces.content) return pieces.content;
  const body = { fetch: { path: request.path, random: version.operation.random } };
  const { answer } = await askReplicas(ports, {
    path: request.path,
    budgetMs: request.budgetMs,
    ask: async (replica, configuration, timeoutMs) => {
      const { fetched } = await peers.call(replica, configuration, body, timeoutMs);
      if (fetched?.held && pieces.add(fetched.content)) {
        if (pieces.content) return pieces.content;
        throw new QdfsError("CORRUPT", "it holds only a shard, and too few others are intact");
      }
      badCopies.bad(replica, request.path);
      throw new QdfsError("CORRUPT", fetched?.held ? "the bytes do not match their checksum" : "it does not hold the content");
    },
    what: `reading the content of ${request.path}`,
  });
  return answer;
}

/**
 * Also asks a replica that reads have not used for a while, without waiting for the answer. It may have become the better choice.
 */
function probeUnusedReplica(
  ports: ReadPorts,
  { path }: ReadRequest,
  configuration: Configuration,
  order: readonly NodeNumber[],
): void {
  const { peers, router, runtime } = ports;
  const node = router.toMeasure(order, mostNeeded(configuration, readNeed));
  if (node === undefined) return;
  const { clock } = runtime;
  const startedMs = clock.monotonicMs();
  const measured = () => router.measured(node, clock.monotonicMs() - startedMs);
  const body = { read: { path, want: Want.BALLOT, version: 0 } };
  peers.call(node, configuration, body, QUORUM_TIMEOUT_MS).then(measured, (error: unknown) => {
    const code = codeOf(error);
    if (code === undefined) throw error;
    if (code === "NODE_SILENT") measured();
  });
}

/** The `ageMs` of a result, if known. */
export function ageOf({ ageMs }: HeadRead): { readonly ageMs?: number } {
  return ageMs === undefined ? {} : { ageMs };
}

/**
 * The requested version, if it is kept and not a deletion.
 * @throws QdfsError NOT_FOUND, with the versions that are kept; WRONG_STATE as requireArrived
 */
export function versionIn(read: HeadRead, path: Path, version: number): { readonly head: Head; readonly version: Version } {
  const { head } = read;
  requireArrived(head, path, version);
  if (head === undefined || head.current.version === 0) throw new QdfsError("NOT_FOUND", `${path} does not exist`, { path });
  const found = keptVersion(head, version);
  if (found !== undefined && !found.tombstone && found.kind !== Kind.DELETED) return { head, version: found };
  if (found === undefined && isArchived(head, version))
    throw new QdfsError("NOT_FOUND", `${path}@${version} is archived`, { path, version, archived: true });
  const kept = keptNumbers(head);
  const instead = kept.length === 0 ? "no version is kept" : `kept: ${kept.map((number) => `@${number}`).join(" ")}`;
  const what = found === undefined ? `${path}@${version} is not kept` : `${path} was deleted by version ${found.version}`;
  throw new QdfsError("NOT_FOUND", `${what}; ${instead}`, { path, version, kept });
}

/** Of a left-out object, only the versions that have been fetched can be read, by number. @throws QdfsError WRONG_STATE */
export function requireArrived(head: Head | undefined, path: Path, version: number): void {
  if (head?.leftOut && (version === 0 || version > head.current.version)) throw notArrived(path);
}

/** Numbers of the readable versions, newest first. */
function keptNumbers(head: Head): readonly number[] {
  return [head.current, ...head.history].filter((version) => !version.tombstone).map((version) => version.version);
}

/**
 * The head, accepted at a new ballot. After that, no change can be chosen whose coordinator has read an older head.
 * @throws QdfsError QUORUM_UNAVAILABLE
 */
export async function settledAnew(ports: ReadPorts, path: Path, budgetMs: number): Promise<Head> {
  const { answer } = await askReplicas(ports, {
    path,
    budgetMs,
    ask: async (node, configuration, timeoutMs) => {
      const settle = { path, budgetMs: timeoutMs, anew: true };
      const { settled } = await ports.peers.call(node, configuration, { settle }, timeoutMs);
      if (!settled) throw new QdfsError("BAD_REQUEST", "unexpected answer to a settle");
      return decodeHeld(settled.head);
    },
    what: `settling ${path}`,
  });
  return answer;
}

/** Makes a coordinator settle the file (write its newest head to a quorum). Asks in write order; repeating is safe. */
async function settle(ports: ReadPorts, path: Path, configuration: Configuration, budgetMs: number) {
  const { peers, router, runtime } = ports;
  const { answer } = await askWithHedging({
    order: router.writeOrder(replicasOf(configuration)),
    hedge: 4 * READ_HEDGE_MS,
    budgetMs,
    runtime,
    ask: async (node, timeoutMs) => {
      const { settled } = await peers.call(node, configuration, { settle: { path, budgetMs: timeoutMs } }, timeoutMs);
      if (!settled) throw new QdfsError("BAD_REQUEST", "unexpected answer to a settle");
      return settled;
    },
    what: `settling ${path}`,
  });
  return answer;
}

function observed(
  ports: ReadPorts,
  request: ReadRequest,
  node: NodeNumber,
  configuration: Configuration,
  asked: RequestBody,
  timeoutMs: number,
): Promise<AnswerBody> {
  const { onAnswer, path } = request;
  const cacheGroup = ports.cacheGroup?.id;
  const body = cacheGroup && asked.read && isCachedAsSettings(path) ? { read: { ...asked.read, cacheGroup } } : asked;
  if (onAnswer === undefined) return ports.peers.call(node, configuration, body, timeoutMs);
  return callAndReportAnswer(ports, onAnswer, node, configuration, body, timeoutMs);
}

async function callAndReportAnswer(
  { peers, runtime }: ReadPorts,
  onAnswer: NonNullable<ReadRequest["onAnswer"]>,
  node: NodeNumber,
  configuration: Configuration,
  body: RequestBody,
  timeoutMs: number,
): Promise<AnswerBody> {
  const startedMs = runtime.clock.monotonicMs();
  try {
    const answer = await peers.call(node, configuration, body, timeoutMs);
    onAnswer(node, runtime.clock.monotonicMs() - startedMs, describe(body, answer));
    return answer;
  } catch (error) {
    onAnswer(node, undefined, messageOf(error));
    throw error;
  }
}

/** Describes a replica's answer for `qdfs explain`, without protocol terms. */
function describe(body: RequestBody, { held }: AnswerBody): string {
  if (!held) return "answered";
  if (isAbsent(held.ballot)) return "does not hold the file";
  const what =
    body.read?.want !== Want.BALLOT && held.contentHeld ? `the version and ${formatContent(body, held)}` : "the version";
  return held.chosen ? `${what}, known to be safe` : what;
}

function formatContent({ read }: RequestBody, { head, content }: Held): string {
  const decoded = read?.want === Want.CONTENT ? readableHead(head) : undefined;
  const sizeBytes = decoded && keptVersion(decoded, read?.version ?? 0)?.sizeBytes;
  return read?.want === Want.SHARD || content.length < (sizeBytes ?? 0) ? "a shard of its content" : "its content";
}
