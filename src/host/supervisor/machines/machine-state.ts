/** The record of a machine that is a member, and what its directories held when they were last inspected. */
import { isDeepStrictEqual } from "node:util";
import { settlesWithin } from "../time-limit.ts";
import { type Directory, hasData, unlessForeign } from "./directories.ts";
import { assignSlots, followDisks } from "./disk-plan.ts";
import type { Disks } from "./disks.ts";
import type { MachineRecord } from "./machine-record.ts";

/** How often the directories of running servers are inspected. */
const WATCH_MS = 2_000;
/** The same while the machine rests. Running servers notice an unmounted disk sooner by themselves, and their end wakes it. */
const RESTING_WATCH_MS = 60_000;
/** An inspection sends dozens of requests to a NAS. Its running servers notice a lost or stalled volume sooner by themselves. */
const REMOTE_WATCH_MS = 300_000;
/** How long a command on this machine waits for the disks, and for the record on a new one. It gives up after CONNECT_MS. */
const ANSWER_MS = 2_500;
const STORE_MS = 1_000;

export function placesOf(directories: readonly Directory[]): readonly string[] {
  return directories.flatMap(({ dataNodes }) => dataNodes.map(({ place }) => place));
}

/** The IDs of the disks of this cluster's members, by their places. */
function disksIn(directories: readonly Directory[], clusterId: string): ReadonlyMap<string, string> {
  const dataNodes = directories.flatMap((directory) => directory.dataNodes);
  return new Map(
    dataNodes.flatMap(({ place, identity }) => (identity?.clusterId === clusterId ? [[place, identity.diskId]] : [])),
  );
}

export class MachineState {
  readonly #disks: Disks;
  #record: MachineRecord;
  #directories: readonly Directory[];
  #remoteWatchedMs = performance.now();
  #watchedMs = performance.now();
  /** Only the loop that starts the servers calls `inspect`. */
  #isServing = false;

  private constructor(record: MachineRecord, disks: Disks) {
    this.#disks = disks;
    this.#record = record;
    this.#directories = this.#seen();
  }

  /**
   * Stores the record in the directories that lack it. A machine without a usable directory keeps it in memory.
   * @throws QdfsError LOCAL_FILE if that fails everywhere; BAD_USAGE: there are too many directories
   */
  static async open(record: MachineRecord, disks: Disks): Promise<MachineState> {
    await disks.inspect();
    const state = new MachineState(record, disks);
    state.update({});
    await state.persist();
    const failure = disks.directories.find(({ writeFailure }) => writeFailure)?.writeFailure;
    if (failure !== undefined && disks.directories.every((directory) => directory.record?.token !== record.token)) throw failure;
    state.#adopt();
    return state;
  }

  get record(): MachineRecord {
    return this.#record;
  }

  get directories(): readonly Directory[] {
    return this.#directories;
  }

  /** Takes over the results of earlier inspections, and begins new ones: of the chosen directories, and now and then of all. */
  inspect(isChosen: (directory: Directory) => boolean, isResting = false): void {
    this.#isServing = true;
    this.#adopt();
    const isAll = performance.now() - this.#watchedMs >= (isResting ? RESTING_WATCH_MS : WATCH_MS);
    if (isAll) this.#watchedMs = performance.now();
    const isRemoteDue = performance.now() - this.#remoteWatchedMs >= REMOTE_WATCH_MS;
    if (isRemoteDue) this.#remoteWatchedMs = performance.now();
    for (const one of this.#directories)
      if (((one.isRemote ? isRemoteDue : isAll) || isChosen(one)) && !this.#disks.isBusy(one.path))
        void this.#disks.visit(one.path);
  }

  /** Inspects all directories now. */
  async refresh(): Promise<void> {
    await this.#disks.inspect();
    this.#adopt();
  }

  /** Where a command finds the record. A disk may just have begun to hang, so those that have answered now come first. */
  async recordRoots(): Promise<readonly string[]> {
    const answering = await this.#disks.answering(ANSWER_MS);
    if (this.#seen().every(({ record }) => record === undefined)) await settlesWithin(STORE_MS, this.persist());
    const rank = (one: Directory): number =>
      2 * Number(answering.includes(one.path)) + Number(one.record?.token === this.#record.token);
    const holders = this.#seen().filter(({ record }) => record !== undefined);
    return holders.sort((a, b) => rank(b) - rank(a)).map(({ root }) => root);
  }

  #adopt(): void {
    const wasEmpty = !this.#directories.some(hasData);
    this.#directories = this.#seen();
    // A machine that has started before its disks were mounted has only guessed where its servers are. The disks know it.
    const { clusterId, name } = this.#record;
    const stored = wasEmpty ? this.#directories.find(hasData)?.record : undefined;
    if (stored?.clusterId !== clusterId || stored.name !== name) this.update({});
    else this.update({ slots: stored.slots, disks: stored.disks, superNodeIn: stored.superNodeIn });
  }

  /** Writes the record in the background. A full or failing disk keeps its older copy until a later update. */
  update(change: Partial<MachineRecord>): void {
    const wanted = { ...this.#record, ...change };
    const layout = followDisks(wanted, disksIn(this.#directories, wanted.clusterId));
    const slots = assignSlots(layout.slots, placesOf(this.#directories));
    const disks = Object.fromEntries(Object.entries(layout.disks ?? {}).filter(([place]) => place in slots));
    const changed = { ...wanted, ...layout, slots, disks };
    if (!isDeepStrictEqual(changed, this.#record)) this.#record = { ...changed, revision: changed.revision + 1 };
    for (const { path } of this.#outdated()) if (!this.#disks.isBusy(path)) void this.#store(path);
  }

  /** Writes the current record, and resolves when it is durable on all disks that take it. */
  async persist(): Promise<void> {
    await Promise.all(this.#outdated().map(({ path }) => this.#store(path)));
  }

  #store(path: string): Promise<void> {
    return this.#disks.visit(path, () => ({
      record: this.#record,
      evenIfEmpty: !this.#seen().some(hasData),
      isServing: this.#isServing,
    }));
  }

  #seen(): readonly Directory[] {
    return this.#disks.directories.map((directory) => unlessForeign(directory, this.#record));
  }

  /** The record has secrets, and any empty directory may be a mount point, so that gets it only if no other one has data. */
  #outdated(): readonly Directory[] {
    const { revision, token } = this.#record;
    const usable = this.#seen().filter(({ failure }) => failure === undefined);
    const holders = usable.some(hasData) ? usable.filter((one) => hasData(one) || one.record !== undefined) : usable;
    return holders.filter(({ record }) => record?.revision !== revision || record.token !== token);
  }
}
