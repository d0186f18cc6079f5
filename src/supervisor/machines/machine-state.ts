/** The record of a machine that is a member, and what its directories held when they were last inspected. */
import { isDeepStrictEqual } from "node:util";
import { asFailure } from "../../base/failure.ts";
import type { KeyFiles } from "../../storage/files/key-file.ts";
import { asDataDirFailure } from "../up-directory.ts";
import { clusterIdsOf, type Directory, inspectDirectory, isMember } from "./directories.ts";
import { assignSlots, followDisks } from "./disk-plan.ts";
import { type MachineRecord, writeMachineRecord } from "./machine-record.ts";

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
  readonly #keyFiles: KeyFiles | undefined;
  #record: MachineRecord;
  #directories: readonly Directory[];

  /**
   * Stores the record in every directory that lacks it.
   * @throws QdfsError LOCAL_FILE if no directory has the machine's credentials afterwards; BAD_USAGE: there are too many
   */
  constructor(record: MachineRecord, directories: readonly Directory[], keyFiles: KeyFiles | undefined) {
    this.#keyFiles = keyFiles;
    this.#record = record;
    this.#directories = directories;
    // After a rotation of the key file, the records must be sealed again.
    this.update({ revision: record.revision + (keyFiles?.old === undefined ? 0 : 1) });
    const [failure] = this.#store();
    if (failure !== undefined && this.#directories.every((directory) => directory.record?.token !== record.token)) throw failure;
  }

  get record(): MachineRecord {
    return this.#record;
  }

  get directories(): readonly Directory[] {
    return this.#directories;
  }

  /** Inspects the chosen directories again. Others are left alone, because a call on a failing disk can block this process. */
  inspect(isChosen: (directory: Directory) => boolean): void {
    const hasData = ({ dataNodes, superNode }: Directory): boolean => [superNode, ...dataNodes].some(isMember);
    const wasEmpty = !this.#directories.some(hasData);
    this.#directories = this.#directories.map((one) => (isChosen(one) ? inspectDirectory(one.path, this.#keyFiles) : one));
    // A machine that has started before its disks were mounted has only guessed where its servers are. The disks know it.
    const { clusterId, name } = this.#record;
    const stored = wasEmpty ? this.#directories.find(hasData)?.record : undefined;
    if (stored?.clusterId !== clusterId || stored.name !== name) this.update({});
    else this.update({ slots: stored.slots, disks: stored.disks, superNodeIn: stored.superNodeIn });
  }

  /** A full or failing disk keeps its older copy, and gets the new one with a later update. */
  update(change: Partial<MachineRecord>): void {
    const wanted = { ...this.#record, ...change };
    const layout = followDisks(wanted, disksIn(this.#directories, wanted.clusterId));
    const slots = assignSlots(layout.slots, placesOf(this.#directories));
    const disks = Object.fromEntries(Object.entries(layout.disks ?? {}).filter(([place]) => place in slots));
    const changed = { ...wanted, ...layout, slots, disks };
    if (!isDeepStrictEqual(changed, this.#record)) this.#record = { ...changed, revision: changed.revision + 1 };
    this.#store();
  }

  /** Returns the failures. */
  #store(): readonly unknown[] {
    const record = this.#record;
    const failures: unknown[] = [];
    this.#directories = this.#directories.map((directory) => {
      const isOwn = directory.failure === undefined && clusterIdsOf(directory).every((id) => id === record.clusterId);
      if (!isOwn || (directory.record?.revision === record.revision && directory.record.token === record.token)) return directory;
      try {
        writeMachineRecord(directory.root, record, this.#keyFiles);
        return { ...directory, record };
      } catch (error) {
        failures.push(asFailure(asDataDirFailure(error, directory.root)));
        return directory;
      }
    });
    return failures;
  }
}
