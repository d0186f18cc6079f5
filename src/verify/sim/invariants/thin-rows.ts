/**
 * I16: Thin rows are enough. Once a replica has thinned a version, and while the newest chosen head names it, its content can be
 * read without any W-1 replicas. That is checked after every commit that thins a row or adopts a map. What counts is what the
 * disks have written, because the simulated faults then take away as much as the quorum allows.
 */

import { type NodeNumber, nodeName, type Path } from "../../../core/base/ids.ts";
import { thinPiecesIn } from "../../../core/cluster/capacity/thin-rows.ts";
import { configurationOf, partitionOf, replicasOf } from "../../../core/cluster/map/map.ts";
import type { NodeWrites } from "../../../core/datanode-ports.ts";
import { Pieces, piecesNeeded, placeOf } from "../../../core/erasure/row-shard.ts";
import { sameBallot } from "../../../core/register/ballot.ts";
import { versionsOf } from "../../../core/register/holdings.ts";
import { headCodec, readableHead } from "../../../core/wire/codec.ts";
import type { Head } from "../../../core/wire/generated/messages.ts";
import { mayBeThin } from "../../../datanode/thinning/thin-batch.ts";
import type { Disk } from "../disk.ts";
import type { Violations } from "../violation.ts";
import { agreedHead } from "./convergence.ts";
import type { DiskView } from "./disk-view.ts";

/** Whole bytes have k = 1. */
interface Piece {
  readonly k: number;
  readonly place: number;
}

const WHOLE: Piece = { k: 1, place: 0 };

export class ThinRowInvariants {
  readonly #violations: Violations;
  readonly #view: DiskView;
  readonly #newestChosen: (path: Path) => Head | undefined;
  /** What each node has written last, by register and then by the operation that created the version. */
  readonly #written = new Map<Path, Map<string, Map<NodeNumber, Piece>>>();
  /** Has the number of rows that were thinned, once there is one. */
  readonly steps = new Map<"thinned", number>();

  constructor(violations: Violations, view: DiskView, newestChosen: (path: Path) => Head | undefined) {
    this.#violations = violations;
    this.#view = view;
    this.#newestChosen = newestChosen;
  }

  durable(disk: Disk, { dropped = [], accepts, contents = [], map }: NodeWrites): void {
    for (const path of dropped) for (const pieces of this.#written.get(path)?.values() ?? []) pieces.delete(disk.number);
    for (const accept of accepts) {
      for (const { operationId, content } of [...(accept.earlier ?? []), accept])
        if (content !== null) this.#piecesOf(accept.path, operationId).set(disk.number, WHOLE);
    }
    for (const { path, operationId, head, content, thinsAt } of contents) {
      if (thinsAt === undefined) this.#piecesOf(path, operationId).set(disk.number, WHOLE);
      else if (disk.store.content(path, operationId) === content) {
        const k = piecesNeeded(content, headCodec.decode(head).current) ?? 0;
        const isCurrent = sameBallot(disk.store.register(path)?.ballot ?? thinsAt, thinsAt);
        const words = (): string => `${disk.key} has thinned ${path} to a wrong shard, or after it had accepted another ballot`;
        this.#violations.check(k > 1 && isCurrent, "I16", words);
        this.#piecesOf(path, operationId).set(disk.number, { k, place: placeOf(content) });
        this.steps.set("thinned", (this.steps.get("thinned") ?? 0) + 1);
        this.#check(path);
      }
    }
    if (map !== undefined && this.steps.size > 0) for (const path of this.#written.keys()) this.#check(path);
  }

  #piecesOf(path: Path, operationId: string): Map<NodeNumber, Piece> {
    return this.#written.getOrInsertComputed(path, () => new Map()).getOrInsertComputed(operationId, () => new Map());
  }

  #check(path: Path): void {
    const { map } = this.#view;
    const [set, changing] = configurationOf(map, partitionOf(map, path)).sets;
    const head = this.#newestChosen(path);
    if (set === undefined || changing !== undefined || head === undefined) return;
    for (const { version, operation } of versionsOf(head)) {
      const written = this.#piecesOf(path, operation.random);
      const pieces = set.nodes.flatMap((node) => written.get(node) ?? []);
      const shards = Map.groupBy(
        pieces.filter(({ k }) => k > 1),
        ({ k }) => k,
      );
      // The worst loss takes the whole copies first.
      const spare = pieces.filter(({ k }) => k === 1).length - (set.w - 1);
      const isEnough =
        spare > 0 || shards.entries().some(([k, alike]) => new Set(alike.map(({ place }) => place)).size + spare >= k);
      const words = (): string => {
        const held = set.nodes.map((node) => `${nodeName(node)}: ${formatPiece(written.get(node))}`);
        return `${path}@${version} would not survive the loss of ${set.w - 1} replicas (${held.join(", ")})`;
      };
      this.#violations.check(shards.size === 0 || isEnough, "I16", words);
    }
  }
}

function formatPiece(piece: Piece | undefined): string {
  if (piece === undefined) return "nothing";
  return piece.k === 1 ? "whole" : `place ${piece.place} with k=${piece.k}`;
}

/** Describes a row that does not have the form that the map wants, some time after the faults. A wiped disk excuses its files. */
export function notThinned(view: DiskView, paths: readonly Path[]): string | undefined {
  const { map } = view;
  for (const path of paths) {
    const [configuration, head] = [configurationOf(map, partitionOf(map, path)), agreedHead(view, path)];
    const disks = replicasOf(configuration).map((node) => view.diskOfNode(node));
    if (head === undefined || configuration.sets.length > 1 || !disks.every((disk) => disk !== undefined)) continue;
    const wanted = thinPiecesIn(map, configuration);
    for (const version of versionsOf(head).filter((one) => mayBeThin(map, path, one))) {
      for (const { key, store } of disks) {
        const piece = store.content(path, version.operation.random);
        const k = piece && piecesNeeded(piece, version);
        if (k !== wanted) return `${key} holds ${path}@${version.version} with k=${k} instead of ${wanted}`;
      }
    }
  }
  return undefined;
}

/** Whether these disks together have the inline bytes of the version that an operation has created. */
export function holdContent(disks: readonly Disk[], path: Path, operationId: string): boolean {
  let pieces: Pieces | undefined;
  for (const { store } of disks) {
    const row = store.rows.find(path, operationId);
    const version = row && readableHead(row.head)?.current;
    if (!version || !row.content) continue;
    pieces ??= new Pieces(version);
    pieces.add(row.content);
  }
  return pieces?.content !== undefined;
}
