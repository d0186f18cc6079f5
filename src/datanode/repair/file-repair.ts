/**
 * Repairs single files on this node. It compares what the head of a file names with what is on the disk, and fetches missing,
 * damaged or outdated data from the replicas that have it. Reads, the scrub and `qdfs repair` start it.
 *
 * How damage is detected:
 * * Inline bytes and chunks have a checksum in the head.
 * * An outdated value has a lower ballot than the others' values.
 * * A head is damaged if it does not decode, or is not the head of the version that its row belongs to. A head that decodes to
 *   something else is noticed only if other replicas that hold the same ballot agree on different bytes (one ballot, one value:
 *   I3).
 *
 * No copy from here is used to repair others before its checksum was verified.
 *
 * While a partition changes its replicas, every request and write is bound to the configuration that was in force when the check
 * began. Peers with another configuration refuse to answer, and the replica refuses to write (P5, P15). The file is then checked
 * again. Only two things are written: values that are known to be chosen, which is not a vote (Acceptor.learns), and bytes that
 * match a checksum. So every count of a joint configuration (P10) is based on an accept or a verified copy.
 *
 * A replica that *joins* lacks what the migration has not copied yet. That is no damage: before the replica counts alone, the
 * migration brings everything, verified (P16). Only damaged data that it already holds is repaired. A replica that has *left*
 * will drop its data, so nothing of it is checked, and earlier findings are forgotten.
 */
import { checksumOf } from "../../base/checksum.ts";
import { codeOf, messageOf, QdfsError } from "../../base/errors.ts";
import type { NodeNumber, Path } from "../../base/ids.ts";
import { sleep } from "../../base/sleep.ts";
import { isReplica, partitionOf, replicasOf } from "../../cluster/map.ts";
import type { NodeStore, StoredRow } from "../../datanode-ports.ts";
import { CATCH_UP_GRACE_MS, CHUNK_LOOKUPS, FILE_REPAIRS_IN_FLIGHT, SUSPECTED_FILES_MAX } from "../../limits.ts";
import type { ChunkId, Runtime } from "../../ports.ts";
import { compareBallots, sameBallot } from "../../register/ballot.ts";
import { holdingsOf, roleIn, versionsOf } from "../../register/holdings.ts";
import { readableHead } from "../../wire/codec.ts";
import { chunksOf } from "../../wire/extents.ts";
import { type Configuration, type Head, type Version, Want } from "../../wire/messages.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { CopyFault, CopyFaults } from "../health/copy-faults.ts";
import { RetryQueue } from "../health/retry-queue.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { Replica } from "../replica/replica.ts";
import type { ChunkRepair } from "./chunk-repair.ts";
import { absenceHere } from "./erased-here.ts";
import { type OtherCopy, otherCopies, usualHead } from "./other-copies.ts";
import type { Reconciler } from "./reconciler.ts";

export interface FileRepairParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly replica: Replica;
  readonly coordinator: Coordinator;
  readonly reconciler: Reconciler;
  readonly chunkRepair: ChunkRepair;
  readonly copyFaults: CopyFaults;
  readonly onFatal: (error: unknown) => void;
}

type Found = Omit<CopyFault, "path">;

const BAD_BYTES = "the bytes do not match their checksum";

/** A file that is being written is checked later. This is how often and how long to wait for that. */
const WRITING_LOOKS = 20;
const WRITING_LOOK_MS = 25;

export class FileRepair {
  readonly #parts: FileRepairParts;
  readonly #queue: RetryQueue<Path>;
  /** Findings of the last checks that may not be repaired yet. A check that ends without one of them ends its alarm. */
  readonly #open = new Map<Path, readonly Found[]>();
  /** Files that need a deep check, which also reads their chunks and compares their heads. */
  readonly #deep = new Set<Path>();

  constructor(parts: FileRepairParts) {
    this.#parts = parts;
    this.#queue = new RetryQueue({
      runtime: parts.runtime,
      run: (path) => this.#run(path),
      inFlight: FILE_REPAIRS_IN_FLIGHT,
      onFatal: parts.onFatal,
    });
  }

  /**
   * Reports a file that seems to be missing, outdated or damaged here. It is checked soon, after writes under way have arrived.
   */
  suspect(path: Path): void {
    if (this.#queue.size < SUSPECTED_FILES_MAX || this.#queue.has(path)) this.#queue.add(path, CATCH_UP_GRACE_MS);
  }

  /** Call this after the current value of a file was fetched. Its earlier versions may be missing. */
  async tookOver(path: Path): Promise<void> {
    const { replica, store } = this.#parts;
    const newest = replica.isWriting(path) ? undefined : store.rowsOf(path).find(({ held }) => held !== undefined);
    const head = newest && readableHead(newest.head);
    if (head === undefined || !(await this.holdsAll(head, path, newest?.held ?? []))) this.suspect(path);
  }

  /**
   * Whether this node holds everything in the head that it should hold, according to the indexes. `held`: the operations of the
   * file's rows.
   */
  async holdsAll(head: Head, path: Path, held: readonly string[]): Promise<boolean> {
    const { chunkRepair, maps } = this.#parts;
    const { register, contents, chunks } = holdingsOf(maps.map, maps.self, path, head);
    const isHeld = ({ sizeBytes, operation }: Version): boolean => sizeBytes === 0 || held.includes(operation.random);
    if (register === "serving" && !contents.every(isHeld)) return false;
    for await (const { role, ...chunk } of this.#paced(chunks)) {
      if (role === "serving" && !chunkRepair.holds({ ...chunk, owner: path })) return false;
    }
    return true;
  }

  /** Whether more files can be reported. */
  get hasRoom(): boolean {
    return this.#queue.size < SUSPECTED_FILES_MAX;
  }

  /**
   * Compares everything that this node holds of the file, chunks included, with its head and with the other replicas, and repairs
   * it. True if nothing is wrong any more. False if repairs continue in the background.
   */
  async repair(path: Path): Promise<boolean> {
    this.#deep.add(path);
    const repaired = await this.#queue.now(path);
    const chunks = await this.#chunksOf(path);
    const all = await Promise.all((chunks ?? []).map((chunk) => this.#parts.chunkRepair.replaceNow(chunk)));
    return repaired && chunks !== undefined && all.every(Boolean);
  }

  /** The chunks of every kept version. Undefined if no replica answers. */
  async #chunksOf(path: Path): Promise<readonly ChunkId[] | undefined> {
    try {
      const head = await this.#headOf(path);
      if (head === undefined) return [];
      return versionsOf(head).flatMap((version) => [...chunksOf(version)].map(({ chunk }) => chunk));
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      return undefined;
    }
  }

  /** Files whose first check has not ended. */
  get untried(): number {
    return this.#queue.untried;
  }

  /** A peer is back: retries failed repairs at once. */
  hurry(): void {
    this.#queue.hurry();
  }

  stop(): Promise<void> {
    return this.#queue.stop();
  }

  async #run(path: Path): Promise<boolean> {
    const deep = this.#deep.delete(path);
    let found: Found[];
    try {
      found = await this.#look(path, deep);
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      this.#parts.runtime.log.debug("a file could not be checked yet", { path, why: messageOf(error) });
      if (deep) this.#deep.add(path);
      return false;
    }
    const still = new Set(found.map(({ what, name }) => `${what} ${name}`));
    for (const { what, name } of this.#openOf(path)) {
      if (!still.has(`${what} ${name}`)) this.#parts.copyFaults.repaired({ what, path, name });
    }
    if (found.length === 0) this.#open.delete(path);
    else this.#open.set(path, found);
    return found.length === 0;
  }

  /** Checks the file and repairs what it can. Returns what is left. */
  async #look(path: Path, deep: boolean): Promise<Found[]> {
    const { chunkRepair, maps } = this.#parts;
    const configuration = this.#configurationOf(path);
    const mine = configuration !== undefined && isReplica(configuration, maps.self);
    const found = mine ? await this.#register(path, configuration, deep) : [];
    if (mine) found.push(...(await this.#contents(path, configuration)));
    const head = await this.#headOf(path);
    if (head === undefined) return found;
    const { chunks } = holdingsOf(maps.map, maps.self, path, head);
    for await (const { role, ...chunk } of this.#paced(chunks))
      if (role !== "none") await chunkRepair.check({ ...chunk, owner: path }, deep);
    return found;
  }

  /** Pauses after every few chunks, so that a file with 100,000 of them does not hold up everything else. */
  async *#paced<T>(all: Iterable<T>): AsyncGenerator<T> {
    let count = 0;
    for (const one of all) {
      if (++count % CHUNK_LOOKUPS === 0) await sleep(this.#parts.runtime.timers, 1);
      yield one;
    }
  }

  // ------------------------------------------------------------------------------------------------------ register

  /** Brings the register up to date with the other replicas, and repairs its head. Returns what is left. */
  async #register(path: Path, configuration: Configuration, deep: boolean): Promise<Found[]> {
    const damage = await this.#headDamage(path);
    const openHeads = () => this.#openOf(path).filter(({ what }) => what === "head");
    const compares = deep || openHeads().length > 0; // only a comparison shows that a head is right again
    const want = compares || damage !== undefined ? Want.HEAD : Want.BALLOT;
    const others = await otherCopies(this.#parts.peers, path, configuration, want);
    const [best] = others;
    if (best === undefined) return this.#withoutOthers(path, configuration, damage);
    if (this.#isBehind(path, best)) return await this.#takeNewer(path, configuration, best);
    const why = damage ?? (compares ? this.#differs(path, others) : undefined);
    if (why !== undefined) return await this.#replaceHead(path, configuration, others, why);
    // Too few may have answered to outvote a head that is known to be wrong. It is right if another replica has the same.
    return this.#agrees(path, others) ? [] : openHeads();
  }

  /** Nobody can say now whether the value here is outdated or differs. If it did before, it still does. */
  #withoutOthers(path: Path, configuration: Configuration, damage: string | undefined): Found[] {
    if (damage !== undefined) return [this.#note(path, { what: "head", name: "", why: damage })];
    return replicasOf(configuration).length === 1 ? [] : this.#openOf(path).filter(({ what }) => what !== "content");
  }

  #isBehind(path: Path, { ballot }: OtherCopy): boolean {
    return compareBallots(ballot, this.#parts.replica.accepted(path).ballot) > 0;
  }

  /** A missing value is not a fault if a migration brings it, if it was erased here, or if its write is still under way. */
  async #takeNewer(path: Path, configuration: Configuration, newer: OtherCopy): Promise<Found[]> {
    if (roleIn(configuration, this.#self) === "joining") return [];
    if ((await absenceHere(this.#parts, { path, peer: newer.node, ballot: newer.ballot })) === "erased") return [];
    await sleep(this.#parts.runtime.timers, CATCH_UP_GRACE_MS);
    if (!this.#isBehind(path, newer)) return [];
    const found = this.#note(path, { what: "version", name: "", why: "another replica holds a newer value" });
    await this.#parts.reconciler.takeFrom(newer.node, path);
    return this.#leftOf(path, found, !this.#isBehind(path, newer));
  }

  async #replaceHead(path: Path, configuration: Configuration, others: readonly OtherCopy[], why: string): Promise<Found[]> {
    const { reconciler, replica } = this.#parts;
    const found = this.#note(path, { what: "head", name: "", why });
    const isReplaced = await reconciler.replaceHead(path, configuration, replica.accepted(path).ballot, others);
    return this.#leftOf(path, found, isReplaced && (await this.#headDamage(path)) === undefined);
  }

  /** Ends the alarm of a repaired finding at once, because the rest of the check may fail. */
  #leftOf(path: Path, found: Found, isRepaired: boolean): Found[] {
    if (isRepaired) this.#parts.copyFaults.repaired({ path, ...found });
    return isRepaired ? [] : [found];
  }

  /** What is wrong with the stored head, without comparing it. Undefined if nothing is. */
  async #headDamage(path: Path): Promise<string | undefined> {
    const row = (await this.#rowsOf(path)).find(({ held }) => held !== undefined);
    return row === undefined ? undefined : headFlaw(row);
  }

  /** Whether another replica holds the same value with the same bytes. */
  #agrees(path: Path, others: readonly OtherCopy[]): boolean {
    const { ballot, head } = this.#parts.replica.accepted(path);
    return others.some((other) => sameBallot(other.ballot, ballot) && Buffer.compare(other.head, head) === 0);
  }

  /**
   * Reports a difference if other replicas hold different bytes at the same ballot, and more of them agree with each other than
   * with this one.
   */
  #differs(path: Path, others: readonly OtherCopy[]): string | undefined {
    const { ballot, head } = this.#parts.replica.accepted(path);
    const isSame = (other: Uint8Array): boolean => Buffer.compare(other, head) === 0;
    const agreeing = others.filter((other) => sameBallot(other.ballot, ballot) && isSame(other.head)).length;
    const most = usualHead(others, ballot);
    if (most === undefined || isSame(most.head) || most.count <= agreeing + 1) return undefined;
    return `${most.count} replicas hold another head at the same ballot`;
  }

  // ------------------------------------------------------------------------------------------------------ contents

  /**
   * Fetches missing or damaged inline bytes of every version in the head. Returns what is left. The bytes of the current version
   * arrive with the head, so if they are missing, they were lost. Those of an earlier version may never have arrived, because a
   * write needs only W replicas. That is reported only if they cannot be fetched.
   */
  async #contents(path: Path, configuration: Configuration): Promise<Found[]> {
    const { copyFaults, maps, reconciler } = this.#parts;
    const current = this.#ownHead(path)?.current.operation.random;
    if (current === undefined) return [];
    // The migration brings what a joining replica lacks.
    const brings = roleIn(configuration, maps.self) === "joining" ? "damaged" : "all";
    const left: Found[] = [];
    for await (const { version, wasMissing, failure } of reconciler.contents(path, configuration, brings)) {
      if (wasMissing && version.sizeBytes === 0) continue;
      const found: Found = {
        what: "content",
        name: `@${version.version}`,
        why: wasMissing ? "the bytes are missing" : BAD_BYTES,
      };
      if (failure !== undefined) left.push(this.#note(path, { ...found, why: failure.message }));
      else {
        if (!wasMissing || version.operation.random === current) this.#note(path, found);
        copyFaults.repaired({ path, ...found });
      }
    }
    return left;
  }

  #openOf(path: Path): readonly Found[] {
    return this.#open.get(path) ?? [];
  }

  /** Raises the alarm. The finding is recorded at once, because the check may fail before it returns. */
  #note(path: Path, found: Found): Found {
    this.#parts.copyFaults.damaged({ path, ...found });
    const others = this.#openOf(path).filter(({ what, name }) => what !== found.what || name !== found.name);
    this.#open.set(path, [...others, found]);
    return found;
  }

  // ------------------------------------------------------------------------------------------------------- look-ups

  get #self(): NodeNumber {
    return this.#parts.maps.self;
  }

  #configurationOf(path: Path): Configuration | undefined {
    const { map } = this.#parts.maps;
    return map.partitions[partitionOf(map, path)];
  }

  /** The rows of a file, read when no write of it is under way. @throws QdfsError OVERLOADED if the writes do not pause */
  async #rowsOf(path: Path): Promise<readonly StoredRow[]> {
    const { replica, runtime, store } = this.#parts;
    for (let looks = 0; replica.isWriting(path) && looks < WRITING_LOOKS; looks += 1)
      await sleep(runtime.timers, WRITING_LOOK_MS);
    if (replica.isWriting(path)) throw new QdfsError("OVERLOADED", `${path} is being written without a pause`);
    return store.rowsOf(path);
  }

  /** The head of the value accepted here. Undefined if the file is absent or its head is damaged. */
  #ownHead(path: Path): Head | undefined {
    return readableHead(this.#parts.replica.accepted(path).head);
  }

  /**
   * The file's head from this node, or else from the replicas that answer. @throws QdfsError QUORUM_UNAVAILABLE if none answers
   */
  async #headOf(path: Path): Promise<Head | undefined> {
    const configuration = this.#configurationOf(path);
    if (configuration === undefined) return undefined;
    if (roleIn(configuration, this.#self) === "serving") return this.#ownHead(path);
    const others = await otherCopies(this.#parts.peers, path, configuration, Want.HEAD);
    if (others.length === 0) throw new QdfsError("QUORUM_UNAVAILABLE", `no replica of ${path} answers`);
    return others.map(({ head }) => readableHead(head)).find((head) => head !== undefined);
  }
}

/** What is wrong with the inline bytes. Undefined if nothing is. */
export function contentFlaw(content: Uint8Array | null | undefined, version: Version): string | undefined {
  if (content === null || content === undefined) return version.sizeBytes === 0 ? undefined : "the bytes are missing";
  return checksumOf(content) === version.checksum ? undefined : BAD_BYTES;
}

/** What is wrong with a row's head, without comparing it. Undefined if nothing is. */
export function headFlaw({ head, random }: Pick<StoredRow, "head" | "random">): string | undefined {
  const found = readableHead(head);
  if (found === undefined) return "it cannot be decoded";
  return found.current.operation.random === random ? undefined : "it is the head of another version";
}
