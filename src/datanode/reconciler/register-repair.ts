/**
 * One check of one file's register on this node. It finds three kinds of faults, and has the reconciler repair them:
 * * The value is outdated: another replica has a higher ballot.
 * * The head is damaged: it does not decode, or is not the head of its row's version. A head that decodes to something else is
 *   noticed only if other replicas agree on different bytes at the same ballot (one ballot, one value: I3).
 * * Inline bytes are missing, or do not match their checksum in the head.
 *
 * Every request and write names the configuration that was in force when the check began. If the replicas change meanwhile, they
 * refuse (P5, P15), and the file is checked again. Only chosen values and verified bytes are written (reconciler.ts). So every
 * count of a joint configuration (P10) is based on an accept or a verified copy.
 *
 * A replica that *joins* lacks what the migration has not copied yet. That is not a fault: before the replica counts alone, the
 * migration brings everything, verified (P16). Only damaged data that it already holds is repaired.
 */
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import type { NodeStore, StoredRow } from "../../core/datanode-ports.ts";
import { CATCH_UP_GRACE_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { compareBallots, sameBallot } from "../../core/register/ballot.ts";
import { roleIn, versionsOf } from "../../core/register/holdings.ts";
import { readableHead } from "../../core/wire/codec.ts";
import { type Configuration, type Head, type Version, Want } from "../../core/wire/generated/messages.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { CopyFault, CopyFaults } from "../health/copy-faults.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { Replica } from "../replica/replica.ts";
import { absenceHere } from "./erased-here.ts";
import { mostCommonHead, type OtherCopy, otherCopies } from "./other-copies.ts";
import type { Reconciler } from "./reconciler.ts";

export interface RegisterRepairParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly replica: Replica;
  readonly coordinator: Coordinator;
  readonly reconciler: Reconciler;
  readonly copyFaults: CopyFaults;
}

/** The faults that a step could not repair. */
type Unrepaired = readonly CopyFault[];

const MISSING_BYTES = "the bytes are missing";
const BAD_BYTES = "the bytes do not match their checksum";

/** The check waits for writes of the file to end. These are the number of times that it polls, and the interval. */
const WRITE_POLLS_MAX = 20;
const WRITE_POLL_MS = 25;

export class RegisterRepair {
  readonly #parts: RegisterRepairParts;
  readonly #path: Path;
  readonly #configuration: Configuration;

  constructor(parts: RegisterRepairParts, path: Path, configuration: Configuration) {
    this.#parts = parts;
    this.#path = path;
    this.#configuration = configuration;
  }

  /**
   * Checks and repairs the register. With `deep`, it compares the head with those of the other replicas even if it looks right.
   */
  async run(deep: boolean): Promise<Unrepaired> {
    return [...(await this.#value(deep)), ...(await this.#contents())];
  }

  // --------------------------------------------------------------------------------------------------------- value

  async #value(deep: boolean): Promise<Unrepaired> {
    const damage = await this.#headDamage();
    const compares = deep || this.#open("head").length > 0; // only a comparison shows that a head is right again
    const want = compares || damage !== undefined ? Want.HEAD : Want.BALLOT;
    const others = await otherCopies(this.#parts.peers, this.#path, this.#configuration, want);
    const [newest] = others;
    if (newest === undefined) return this.#faultsWithoutPeers(damage);
    if (this.#isBehind(newest)) return await this.#takeNewer(newest);
    const why = damage ?? (compares ? this.#outvoted(others) : undefined);
    if (why !== undefined) return await this.#replaceHead(others, why);
    // Too few replicas may have answered to outvote a head that was found wrong before. It is right if another replica agrees.
    return this.#agreeing(others) > 0 ? [] : this.#open("head");
  }

  /** The faults that remain if no other replica answers. A value that was outdated or different before is assumed to still be. */
  #faultsWithoutPeers(damage: string | undefined): Unrepaired {
    if (damage !== undefined) return [this.#raise("head", damage)];
    return replicasOf(this.#configuration).length === 1 ? [] : this.#open("head", "version");
  }

  /**
   * Fetches a newer value from another replica. Its absence here is not a fault if a migration will copy it, if it was erased
   * here, or if its write is still in progress.
   */
  async #takeNewer(newer: OtherCopy): Promise<Unrepaired> {
    if (this.#isJoining) return [];
    if ((await absenceHere(this.#parts, { path: this.#path, peer: newer.node, ballot: newer.ballot })) === "erased") return [];
    await sleep(this.#parts.runtime.timers, CATCH_UP_GRACE_MS);
    if (!this.#isBehind(newer)) return [];
    const fault = this.#missed("version", "another replica holds a newer value");
    await this.#parts.reconciler.takeFrom(newer.node, this.#path);
    return this.#unlessRepaired(fault, !this.#isBehind(newer));
  }

  async #replaceHead(others: readonly OtherCopy[], why: string): Promise<Unrepaired> {
    const fault = this.#raise("head", why);
    const isReplaced = await this.#parts.reconciler.replaceHead(this.#path, this.#configuration, this.#accepted.ballot, others);
    return this.#unlessRepaired(fault, isReplaced && (await this.#headDamage()) === undefined);
  }

  #isBehind({ ballot }: OtherCopy): boolean {
    return compareBallots(ballot, this.#accepted.ballot) > 0;
  }

  /** The number of other replicas that hold the same ballot and the same head. */
  #agreeing(others: readonly OtherCopy[]): number {
    const { ballot, head } = this.#accepted;
    return others.filter((other) => sameBallot(other.ballot, ballot) && Buffer.compare(other.head, head) === 0).length;
  }

  /** Describes the fault if more replicas agree on another head than on ours. Our own copy counts as a vote. */
  #outvoted(others: readonly OtherCopy[]): string | undefined {
    const most = mostCommonHead(others, this.#accepted.ballot)?.count ?? 0;
    return most > this.#agreeing(others) + 1 ? `${most} replicas hold another head at the same ballot` : undefined;
  }

  /**
   * What is wrong with the stored head, without comparing it. It is read when no write of the file is under way.
   * @throws QdfsError OVERLOADED if the writes do not pause
   */
  async #headDamage(): Promise<string | undefined> {
    const { replica, runtime, store } = this.#parts;
    for (let polls = 0; replica.isWriting(this.#path); polls += 1) {
      if (polls === WRITE_POLLS_MAX) throw new QdfsError("OVERLOADED", `${this.#path} is being written without a pause`);
      await sleep(runtime.timers, WRITE_POLL_MS);
    }
    const row = store.acceptedRow(this.#path);
    return row && validateHead(row);
  }

  // ------------------------------------------------------------------------------------------------------ contents

  /**
   * Verifies and restores the inline bytes of all versions. Those of the current version arrive with the head, so if they are
   * missing, they were lost. Those of an earlier version may never have arrived, because a write needs only W replicas. That is a
   * fault only if they cannot be fetched, and an alarm only if no replica has them.
   */
  async #contents(): Promise<Unrepaired> {
    const current = readableHead(this.#accepted.head)?.current.operation.random;
    if (current === undefined) return [];
    const restored = this.#parts.reconciler.contents(this.#path, this.#configuration, this.#isJoining ? "damaged" : "all");
    const left: CopyFault[] = [];
    for await (const { version, wasMissing, failure, isLost } of restored) {
      if (wasMissing && version.sizeBytes === 0) continue;
      const name = `@${version.version}`;
      const isDamaged = !wasMissing || version.operation.random === current || (isLost && (await this.#isKept(version)));
      if (failure === undefined) {
        if (isDamaged) this.#raise("content", wasMissing ? MISSING_BYTES : BAD_BYTES, name);
        this.#parts.copyFaults.repaired({ what: "content", path: this.#path, name });
      } else if (isDamaged) left.push(this.#raise("content", failure.message, name));
      else left.push(this.#missed("content", failure.message, name));
    }
    return left;
  }

  /** Whether the file certainly still has the version. The other replicas may have dropped it in a write that this one missed. */
  async #isKept({ operation }: Version): Promise<boolean> {
    const head = await this.#parts.coordinator.settledHead(this.#path, "settle").catch(ignoreFailure);
    return head !== undefined && versionsOf(head).some((kept) => kept.operation.random === operation.random);
  }

  // -------------------------------------------------------------------------------------------------------- alarms

  #raise(what: CopyFault["what"], why: string, name = ""): CopyFault {
    const fault = { what, path: this.#path, name, why };
    this.#parts.copyFaults.damaged(fault);
    return fault;
  }

  #missed(what: CopyFault["what"], why: string, name = ""): CopyFault {
    const fault = { what, path: this.#path, name, why };
    this.#parts.copyFaults.missed(fault);
    return fault;
  }

  /**
   * Returns the fault unless it is repaired. A repaired fault's alarm is cleared at once, because the rest of the check may fail.
   */
  #unlessRepaired(fault: CopyFault, isRepaired: boolean): Unrepaired {
    if (isRepaired) this.#parts.copyFaults.repaired(fault);
    return isRepaired ? [] : [fault];
  }

  #open(...kinds: CopyFault["what"][]): Unrepaired {
    return this.#parts.copyFaults.ofRegister(this.#path).filter(({ what }) => kinds.includes(what));
  }

  get #accepted() {
    return this.#parts.replica.accepted(this.#path);
  }

  get #isJoining(): boolean {
    return roleIn(this.#configuration, this.#parts.maps.self) === "joining";
  }
}

/** What is wrong with a row's head, without comparing it. Undefined if nothing is. `found` is the decoded head. */
export function validateHead(
  { head, operationId }: Pick<StoredRow, "head" | "operationId">,
  found: Head | undefined = readableHead(head),
): string | undefined {
  if (found === undefined) return "it cannot be decoded";
  return found.current.operation.random === operationId ? undefined : "it is the head of another version";
}
