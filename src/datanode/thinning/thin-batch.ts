/**
 * Gives some rows of this replica the form that the map wants. Whole bytes become this replica's shard once all replicas have
 * confirmed a piece (P75). A shard of another k becomes whole bytes again (P76). A batch takes one request to each of the other
 * replicas, and one commit.
 */

import { isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { holdsUserContent, thinBytesMin, thinPiecesIn, thinPlaceOf } from "../../core/cluster/capacity/thin-rows.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import type { StoredRow } from "../../core/datanode-ports.ts";
import { isRowShardOf, ROW_PLACES, rowShardOf } from "../../core/erasure/row-shard.ts";
import { CONTROL_CALL_MS, MIB, PIECES_ASKED_MAX } from "../../core/limits.ts";
import { sameBallot } from "../../core/register/ballot.ts";
import { isInline } from "../../core/register/head.ts";
import { descriptionIn } from "../../core/register/part.ts";
import { readableHead } from "../../core/wire/codec.ts";
import type { ClusterMap, Configuration, Version, WantedPiece } from "../../core/wire/generated/messages.ts";
import { operationsNamed } from "../../core/wire/head-summary.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Peers } from "../membership/peers.ts";
import type { Reconciler } from "../reconciler/reconciler.ts";
import type { PieceChecks, PieceChecksParts } from "./piece-checks.ts";

/** The content of one batch. Its commit blocks the event loop for some milliseconds. */
const BATCH_CONTENT_BYTES = 4 * MIB;

export interface ThinBatchParts extends PieceChecksParts {
  readonly peers: Peers;
  readonly reconciler: Reconciler;
  readonly checks: PieceChecks;
}

type Row = Pick<StoredRow, "sequence" | "path" | "head">;

interface Step {
  readonly row: Row;
  readonly version: Version;
  readonly configuration: Configuration;
  readonly wanted: WantedPiece;
  /** Undefined if the row must become whole. */
  readonly shard: Uint8Array | undefined;
}

/** Whether the bytes of this version are ever stored as thin rows. */
export function mayBeThin({ policy }: ClusterMap, register: Path, version: Version): boolean {
  if (!isInline(version) || version.sizeBytes < thinBytesMin(policy)) return false;
  return holdsUserContent(register, descriptionIn(version) !== undefined);
}

export class ThinBatch {
  readonly #parts: ThinBatchParts;
  readonly #worker: Worker;
  readonly #steps: Step[] = [];
  #contentBytes = 0;
  /** The sequences of the rows that may succeed in a moment. */
  readonly failed: number[] = [];
  /** The sequences of the rows that need another map, or a DataNode that is away. */
  readonly blocked: number[] = [];
  /** The DataNodes for which they wait. */
  readonly awaited = new Set<NodeNumber>();

  constructor(parts: ThinBatchParts, worker: Worker) {
    this.#parts = parts;
    this.#worker = worker;
  }

  get isFull(): boolean {
    return this.#contentBytes >= BATCH_CONTENT_BYTES || this.#steps.length >= PIECES_ASKED_MAX;
  }

  /** Examines a row, and prepares what it needs. Call it between commits. */
  add(row: Row): void {
    try {
      this.#add(row);
    } catch (error) {
      this.#worker.recordOrThrow(error);
      this.failed.push(row.sequence);
    }
  }

  #add(row: Row): void {
    const { checks, maps, peers, replica } = this.#parts;
    const { path, sequence } = row;
    const version = readableHead(row.head)?.current; // the scrub names a row again when its damaged head is restored
    if (version === undefined || !mayBeThin(maps.map, path, version) || maps.numberOf(path) === undefined) return;
    const { ballot, head } = replica.accepted(path);
    const { sizeBytes, checksum, operation } = version;
    if (!operationsNamed(head).includes(operation.random)) return;
    const configuration = maps.configurationOf(path);
    const replicas = replicasOf(configuration);
    const k = thinPiecesIn(maps.map, configuration);
    const away = k > 1 ? replicas.filter((node) => peers.doubtful(node)) : [];
    for (const node of away) this.awaited.add(node);
    if (configuration.sets.length > 1 || away.length > 0) return void this.blocked.push(sequence);
    const wanted = { path, configuration: configuration.number, ballot, random: operation.random, sizeBytes, checksum };
    const piece = checks.read(wanted); // the write of a repair brings a damaged row here again
    this.#contentBytes += sizeBytes;
    if (piece === undefined || piece.k === k) return;
    const step = { row, version, configuration, wanted };
    if (piece.k > 1) return void this.#steps.push({ ...step, shard: undefined });
    const place = thinPlaceOf(maps.self, replicas, ROW_PLACES);
    if (place === undefined) return;
    const shard = rowShardOf(piece.bytes, version, k, place);
    if (!isRowShardOf(shard, piece.bytes, version))
      throw new QdfsError("CORRUPT", "a wrong shard was computed, and was not stored; test the memory of this machine");
    this.#steps.push({ ...step, shard });
  }

  async run(): Promise<void> {
    const unconfirmed = await this.#unconfirmed(this.#steps.filter(({ shard }) => shard !== undefined));
    await Promise.all(
      this.#steps.map(async (step) => {
        const isDone = !unconfirmed.has(step) && (await this.#write(step).catch((error) => this.#worker.recordOrThrow(error)));
        if (isDone) this.#worker.advance();
        else this.failed.push(step.row.sequence);
      }),
    );
  }

  /** The steps for which some other replica has not confirmed a piece. */
  async #unconfirmed(steps: readonly Step[]): Promise<ReadonlySet<Step>> {
    const { peers } = this.#parts;
    const unconfirmed = new Set<Step>();
    const ask = async (node: NodeNumber): Promise<void> => {
      const shared = steps.filter(({ configuration }) => replicasOf(configuration).includes(node));
      const request = { checkPieces: { pieces: shared.map(({ wanted }) => wanted) } };
      const answer = await peers.call(node, 0, request, CONTROL_CALL_MS).catch((error: unknown) => {
        if (!isOperatingFailure(error)) throw error;
      });
      const missing = answer?.checkedPieces?.missing;
      for (const [at, step] of shared.entries()) if (missing === undefined || missing.includes(at)) unconfirmed.add(step);
    };
    const others = new Set(steps.flatMap(({ configuration }) => replicasOf(configuration)));
    others.delete(peers.self);
    await Promise.all([...others].map(ask));
    return unconfirmed;
  }

  /** Returns false if the file has changed since the replicas were asked. The store has then left the row as it is. */
  async #write({ row: { path }, version, configuration, wanted, shard }: Step): Promise<boolean> {
    const { reconciler, replica } = this.#parts;
    if (this.#worker.isStopped) return false;
    if (shard === undefined) {
      await reconciler.makeWhole(path, configuration, version);
      return true;
    }
    const { ballot } = wanted;
    await reconciler.storeContent(path, configuration, version, shard, ballot);
    return sameBallot(replica.accepted(path).ballot, ballot);
  }
}
