/**
 * The archive of a file (P37): old versions that must stay although the head has no room for them. Each gets a register of its
 * own, in the file's partition. It has the version's content, attributes and time, and owns its chunks.
 *
 * **Moving a version.** The coordinator first writes the registers. Then it proposes a head that lists the numbers instead of
 * the versions. In between, each version is in both places. If the coordinator is interrupted there, the next one writes the
 * registers again.
 *
 * **Only the head counts** (register/archived.ts). A register whose number the head does not list is a leftover.
 *
 * **Slow coordinators.** Each change of a register carries the counter of the ballot at which the coordinator read the head.
 * A register refuses a change that is older than its last one (register/head.ts). So a coordinator that was overtaken cannot
 * bring back a discarded version, or undo an amendment. It reads the head again.
 *
 * **Discarding a version.** First its register is deleted, then the head forgets the number. A number without a register
 * counts as discarded. So a crash in between leaves nothing to clean up.
 */

import { NO_BYTES } from "../../base/bytes.ts";
import { codeOf } from "../../base/errors.ts";
import type { Path } from "../../base/ids.ts";
import { archivedName } from "../../base/register-name.ts";
import { OPERATION_BUDGET_MS } from "../../limits.ts";
import type { Runtime } from "../../ports.ts";
import { archivedBelow, fromArchive, toArchive } from "../../register/archived.ts";
import { isInline, isLive } from "../../register/head.ts";
import type { Discard, Head, Mutate, Mutated, OperationId, Version } from "../../wire/messages.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { ContentSource } from "./content-source.ts";
import type { Settler } from "./settler.ts";

export interface Archived {
  readonly version: Version;
  /** The inline bytes. */
  readonly content: Uint8Array;
}

interface ArchiveParts {
  readonly runtime: Runtime;
  readonly maps: AdoptedMap;
  readonly contents: ContentSource;
  readonly settler: Settler;
  /** A register of the archive is changed like any file. */
  readonly mutate: (mutate: Mutate) => Promise<Mutated>;
}

export class Archive {
  readonly #parts: ArchiveParts;

  constructor(parts: ArchiveParts) {
    this.#parts = parts;
  }

  /**
   * Writes the registers of versions that leave the head, whatever is there: a leftover may be older than the last amendment.
   * `counter` is that of the ballot at which the head was read. False: the head must be read again. @throws as Coordinator.mutate
   */
  async store(path: Path, versions: readonly Version[], counter: number): Promise<boolean> {
    const done = await Promise.all(versions.map((version) => this.#store(path, version, counter)));
    return done.every((isDone) => isDone);
  }

  /** False if no replica that answers has intact bytes of one of these versions. */
  async canRead(path: Path, versions: readonly Version[]): Promise<boolean> {
    try {
      await Promise.all(versions.map((version) => this.#contentOf(path, version)));
      return true;
    } catch (error) {
      if (codeOf(error) !== "QUORUM_UNAVAILABLE") throw error;
      return false;
    }
  }

  async #store(path: Path, version: Version, counter: number): Promise<boolean> {
    const content = await this.#contentOf(path, version);
    const put = { version: toArchive(version), content, upload: path };
    const operation = { stamp: counter, random: version.operation.random };
    return (await this.#change(archivedName(path, version.version), operation, { put })) === "";
  }

  async #contentOf(register: Path, version: Version): Promise<Uint8Array> {
    const { contents, maps } = this.#parts;
    return isInline(version) ? await contents.inlineBytes(register, maps.configurationOf(register), version) : NO_BYTES;
  }

  /** Returns the refusal, if there is one. */
  async #change(register: Path, operation: OperationId, change: Pick<Mutate, "put" | "remove" | "discard">): Promise<string> {
    const mutate = { path: register, operation, attempt: 1, budgetMs: OPERATION_BUDGET_MS, ack: 0, ...change };
    try {
      return (await this.#parts.mutate(mutate)).outcome.refusal;
    } catch (error) {
      if (codeOf(error) === "STALE_STAMP") return "STALE_STAMP";
      throw error;
    }
  }

  /** An archived version as its register holds it. Undefined: it has no register. */
  async stored(path: Path, version: number): Promise<Version | undefined> {
    const head = await this.#parts.settler.settledHead(archivedName(path, version), "settle");
    return isLive(head) ? head.current : undefined;
  }

  /** What is known of an archived version. Undefined: it has no register. */
  async attributesOf(path: Path, version: number): Promise<Version | undefined> {
    const stored = await this.stored(path, version);
    return stored && fromArchive(stored, version);
  }

  /** The newest archived version. Undefined: the archive is empty. */
  async newest(path: Path, head: Head): Promise<Archived | undefined> {
    for (const number of archivedBelow(head, Number.POSITIVE_INFINITY)) {
      const stored = await this.stored(path, number);
      if (stored === undefined) continue;
      return { version: fromArchive(stored, number), content: await this.#contentOf(archivedName(path, number), stored) };
    }
    return undefined;
  }

  /**
   * Deletes the register of a version that is about to be discarded. `stored`: what it holds. For `counter` and the result, see
   * `store`. `isLeftover`: the head still holds the version, so a lock in the register does not count.
   */
  async remove(
    path: Path,
    { version, bypass }: Discard,
    stored: Version,
    counter: number,
    isLeftover: boolean,
  ): Promise<boolean> {
    const operation = { stamp: counter, random: this.#parts.runtime.random.hex(16) };
    const change = isLeftover
      ? { remove: { writtenAtMs: stored.writtenAtMs, by: "" } } // a version that is archived after all keeps its time
      : { discard: { version: stored.version, random: stored.operation.random, bypass } };
    const refusal = await this.#change(archivedName(path, version), operation, change);
    return refusal === "" || refusal === "NOT_FOUND";
  }
}
