/**
 * Everything in a DataNode's database besides files and chunks: the identity and incarnations of its disk, the ceiling, the map,
 * the SuperNode that it follows, what it has heard of other disks, log cursors, and the state of the scrub.
 */

import type { DetailsOf } from "../../../core/base/error-details.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { withIncarnation } from "../../../core/cluster/map/lineage.ts";
import type { DiskState, NodeWrites } from "../../../core/datanode-ports.ts";
import { mapCodec } from "../../../core/wire/codec.ts";
import { diskStateAfter } from "../commit-rules.ts";
import type { Database } from "../sqlite/sqlite.ts";
import {
  followedIn,
  followedText,
  heardIn,
  heardText,
  incarnationsIn,
  incarnationsText,
  isCount,
  movedText,
  recoveryText,
  storedCount,
  storedMap,
} from "../stored-values.ts";
import type { NodeStatements } from "./node-schema.ts";

export class NodeMeta {
  readonly #database: Database;
  readonly #sql: NodeStatements;
  #committed: DiskState;

  /** @throws QdfsError DATA_DIR_UNUSABLE if it is damaged or belongs to another disk than `diskId` */
  constructor(database: Database, sql: NodeStatements, diskId: string) {
    this.#database = database;
    this.#sql = sql;
    this.#claim(diskId);
    const meta = (name: string) => sql.meta.row(name)?.[0];
    const [map, scrub, refused] = [meta("map"), meta("scrub"), meta("refused")];
    this.#committed = {
      ceiling: storedCount(meta("ceiling") ?? 0, "ceiling", database.path),
      map: map === undefined ? undefined : storedMap(map, database.path),
      followed: followedIn(meta("followed"), meta("recovery"), database.path),
      scrub: typeof scrub === "string" ? scrub : undefined,
      purgedThroughMs: Number(meta("purged")) || undefined,
      restoredAsOfMs: Number(meta("restored")) || undefined,
      spaceSamples: meta("space")?.toString(),
      unfinishedPuts: meta("puts")?.toString(),
      unloggedCommits: storedCount(meta("facts") ?? 0, "count of commits", database.path),
      incarnations: incarnationsIn(meta("runs"), meta("moved"), database.path),
      heard: heardIn(meta("heard")),
      refused: refused === undefined ? undefined : String(refused),
      writtenAtMs: storedCount(meta("written") ?? 0, "time of the last commit", database.path),
      clockJumpMs: storedCount(meta("clock-jump") ?? 0, "jump of the clock", database.path),
      clockSteps: meta("clock-steps")?.toString(),
    };
  }

  get committed(): DiskState {
    return this.#committed;
  }

  addIncarnation(id: string, from: number): void {
    const incarnations = withIncarnation(this.#committed.incarnations, id, from);
    const write = (): unknown => this.#sql.putMeta.run("runs", incarnationsText(incarnations));
    this.#database.withReserve(() => this.#database.transaction(write, this.#database.pageBytes));
    this.#database.syncNow();
    this.#committed = { ...this.#committed, incarnations };
  }

  cursor(diskId: string): number {
    const sequence = this.#database.reading(() => this.#sql.cursor.row(diskId)?.[0] ?? 0);
    return isCount(sequence) ? sequence : 0; // damaged: read the log from the start again
  }

  /** Writes the metadata of a commit. Must run within a transaction. */
  write(writes: NodeWrites): void {
    const { incarnations, unloggedCommits, clockJumpMs, clockSteps } = diskStateAfter(this.#committed, writes);
    if (writes.ceiling !== undefined) this.#sql.putMeta.run("ceiling", writes.ceiling);
    if (writes.map !== undefined) this.#sql.putMeta.run("map", mapCodec.encode(writes.map));
    if (writes.followed !== undefined) {
      this.#sql.putMeta.run("followed", followedText(writes.followed));
      this.#sql.putMeta.run("recovery", recoveryText(writes.followed));
    }
    for (const { diskId, sequence } of writes.cursors ?? []) this.#sql.putCursor.run(diskId, sequence);
    if (writes.scrub !== undefined) this.#sql.putMeta.run("scrub", writes.scrub);
    if (writes.purgedThroughMs !== undefined) this.#sql.putMeta.run("purged", writes.purgedThroughMs);
    if (writes.spaceSamples !== undefined) this.#sql.putMeta.run("space", writes.spaceSamples);
    if (writes.unfinishedPuts !== undefined) this.#sql.putMeta.run("puts", writes.unfinishedPuts);
    if (writes.restoredAsOfMs !== undefined) this.#sql.putMeta.run("restored", writes.restoredAsOfMs);
    if (writes.heard !== undefined) this.#sql.putMeta.run("heard", heardText(writes.heard));
    if (writes.moved) this.#sql.putMeta.run("moved", movedText(incarnations));
    if (writes.refused === "") this.#sql.dropMeta.run("refused");
    else if (writes.refused !== undefined) this.#sql.putMeta.run("refused", writes.refused);
    if (writes.writtenAtMs !== undefined) this.#sql.putMeta.run("written", writes.writtenAtMs);
    if (clockJumpMs !== this.#committed.clockJumpMs) this.#sql.putMeta.run("clock-jump", clockJumpMs);
    if (clockSteps && clockSteps !== this.#committed.clockSteps) this.#sql.putMeta.run("clock-steps", clockSteps);
    if (unloggedCommits !== this.#committed.unloggedCommits) this.#sql.putMeta.run("facts", unloggedCommits);
  }

  /** Called when these writes are durable. */
  keep(writes: NodeWrites): void {
    this.#committed = diskStateAfter(this.#committed, writes);
  }

  /** A database that belongs to another disk must not be used: this node never made its promises. */
  #claim(diskId: string): void {
    const owner = this.#sql.meta.row("disk")?.[0];
    if (owner === undefined) {
      this.#database.transaction(() => this.#sql.putMeta.run("disk", diskId), this.#database.pageBytes);
    } else if (owner !== diskId) {
      throw new QdfsError(
        "DATA_DIR_UNUSABLE",
        `${this.#database.path} belongs to disk ${owner}, not to this directory's disk ${diskId}`,
        { foreignDisk: String(owner) } satisfies DetailsOf<"DATA_DIR_UNUSABLE">,
      );
    }
  }
}
