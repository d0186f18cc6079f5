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
 * A register refuses a change that is older than its last one (register/decide.ts). So a coordinator that lost a race cannot
 * bring back a discarded version, or undo an amendment. It reads the head again.
 *
 * **Discarding a version.** First its register is deleted, then the head forgets the number. A number without a register
 * counts as discarded. So a crash in between leaves nothing to clean up.
 */

import { NO_BYTES } from "../../core/base/bytes.ts";
import { codeOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { archivedName } from "../../core/base/register-name.ts";
import { OPERATION_BUDGET_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { archivedBelow, fromArchive, toArchive } from "../../core/register/archived.ts";
import { isInline, isLive } from "../../core/register/head.ts";
import type { Discard, Head, Mutate, Mutated, OperationId, Version } from "../../core/wire/generated/messages.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { ContentSource } from "./content-source.ts";
import type { Settler } from "./settler.ts";

export interface ArchivedVersion {
  readonly version: Version;
  /** The content of the version, if it is small enough to be stored inline. */
  readonly content: Uint8Array;
}

interface ArchiveParts {
  readonly runtime: Runtime;
  readonly maps: AdoptedMap;
  readonly contents: ContentSource;
  readonly settler: Settler;
  /** Changes a register of the archive, in the same way as a file. */
  readonly mutate: (mutate: Mutate) => Promise<Mutated>;
}

export class Archive {
  readonly #parts: ArchiveParts;

  constructor(parts: ArchiveParts) {
    this.#parts = parts;
  }

  /**
   * Writes a register for each version that leaves the head. An existing register is overwritten, because it may be a leftover
   * from before the version's last amendment. `counter` is the counter of the ballot at which the head was read. Returns false if
   * another coordinator has changed the archive since, so that the head must be read again.
   * @throws as Coordinator.mutate
   */
  async store(path: Path, versions: readonly Version[], counter: number): Promise<boolean> {
    const done = await Promise.all(versions.map((version) => this.#store(path, version, counter)));
    return done.every((isDone) => isDone);
  }

  /** Whether the content of all these versions can be read. False if no reachable replica has an intact copy of one of them. */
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
    return await this.write(path, { version, content: await this.#contentOf(path, version) }, counter);
  }

  /** Like `store`, for one version whose inline bytes the caller has. */
  async write(path: Path, { version, content }: ArchivedVersion, counter: number): Promise<boolean> {
    const put = { version: toArchive(version), content, upload: path };
    const operation = { stamp: counter, random: version.operation.random };
    return (await this.#change(archivedName(path, version.version), operation, { put })) === "";
  }

  async #contentOf(register: Path, version: Version): Promise<Uint8Array> {
    const { contents, maps } = this.#parts;
    return isInline(version) ? await contents.inlineBytes(register, maps.configurationOf(register), version) : NO_BYTES;
  }

  /** Applies a change to a register of the archive. Returns the reason if the change was refused. */
  async #change(register: Path, operation: OperationId, change: Pick<Mutate, "put" | "remove" | "discard">): Promise<string> {
    const mutate = { path: register, operation, attempt: 1, budgetMs: OPERATION_BUDGET_MS, ack: 0, ...change };
    try {
      return (await this.#parts.mutate(mutate)).outcome.refusal;
    } catch (error) {
      if (codeOf(error) === "STALE_STAMP") return "STALE_STAMP";
      throw error;
    }
  }

  /** Reads an archived version in the form in which its register stores it. Undefined if it has no register. */
  async stored(path: Path, version: number): Promise<Version | undefined> {
    const head = await this.#parts.settler.settledHead(archivedName(path, version), "settle");
    return isLive(head) ? head.current : undefined;
  }

  /** Reads the attributes of an archived version. Undefined if it has no register. */
  async attributesOf(path: Path, version: number): Promise<Version | undefined> {
    const stored = await this.stored(path, version);
    return stored && fromArchive(stored, version);
  }

  /** Reads the newest archived version. Undefined if the archive is empty. */
  async newest(path: Path, head: Head): Promise<ArchivedVersion | undefined> {
    for (const number of archivedBelow(head, Number.POSITIVE_INFINITY)) {
      const stored = await this.stored(path, number);
      if (stored === undefined) continue;
      return { version: fromArchive(stored, number), content: await this.#contentOf(archivedName(path, number), stored) };
    }
    return undefined;
  }

  /**
   * Deletes the register of a version that is about to be discarded. `stored` is the version in that register. `counter` is the
   * counter of the ballot at which the head was read; the result is false if the head must be read again. `isLeftover` means that
   * the head still holds the version, so that an object lock in the register is ignored.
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
