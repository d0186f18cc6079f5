/**
 * Damaged, missing and outdated copies on this node. Damage is an alarm (alarms.ts) until it is repaired. The latest findings are
 * kept for reports (scrub, repair) and metrics.
 *
 * Only a failed check of content raises the alarm. An outdated value or a copy that has not arrived yet does not, because every
 * restart misses writes. Anti-entropy reports values that a disk has lost.
 */
import type { Path } from "../../core/base/ids.ts";
import type { Alarm } from "../../core/wire/generated/messages.ts";
import { ALARMS_MAX, type Alarms } from "./alarms.ts";

/** The number of recent faults that a DataNode remembers for reports. Each takes about 300 bytes. */
const FINDINGS_MAX = 200;

/** A damaged, missing or outdated part of a file on this node. */
export interface CopyFault {
  /** The faulty part. "version" means that this replica has an older value than the others, or none. */
  readonly what: "chunk" | "shard" | "content" | "head" | "version";
  /** The affected file. Empty for a shard until its holder has asked a replica, which it does for reports. */
  readonly path: Path;
  /** The id of a chunk, the name of a shard, the version of content as in `@3`, or empty. */
  readonly name: string;
  readonly why: string;
}

export interface RecordedFault extends CopyFault {
  /** The sequence number of this fault since the process started, beginning at 0. */
  readonly serial: number;
  why: string;
  path: Path;
  repaired: boolean;
  isObsolete?: boolean;
}

type FaultId = Omit<CopyFault, "why">;

export class CopyFaults {
  readonly #alarms: Alarms;
  /** The faults that are not repaired yet, by the file, chunk or shard that they concern. */
  readonly #open = new Map<string, readonly RecordedFault[]>();
  #findings: RecordedFault[] = [];
  /** The number of faults that were found since the process started. */
  foundCount = 0;
  repairedCount = 0;
  /** The number of faults that are not repaired yet. */
  openCount = 0;
  /** The number of faults that were only missed writes when they were found. */
  olderCount = 0;

  constructor(alarms: Alarms) {
    this.#alarms = alarms;
  }

  /** Records that stored content has failed a check, and raises its alarm, unless that is raised already. */
  damaged(fault: CopyFault): void {
    if (this.#alarms.isRaised("corrupt", keyOf(fault))) return;
    const finding = this.#find(fault) ?? this.#record(fault);
    finding.why = fault.why;
    this.#alarms.raise("corrupt", keyOf(fault), `${formatFault(fault)} is not repaired yet: ${fault.why}`);
  }

  /** Records a write that this node has missed, and has not fetched yet. Reports list it, but it raises no alarm. */
  missed(fault: CopyFault): void {
    if (this.#find(fault) !== undefined) return;
    this.#record(fault);
    this.olderCount += 1;
  }

  #find(fault: FaultId): RecordedFault | undefined {
    return this.#open.get(subjectOf(fault))?.find((other) => isSame(other, fault));
  }

  #record(fault: CopyFault): RecordedFault {
    const open = this.#open.get(subjectOf(fault)) ?? [];
    const finding = { ...fault, serial: this.foundCount, repaired: false };
    this.foundCount += 1;
    this.openCount += 1;
    this.#open.set(subjectOf(fault), [...open, finding]);
    this.#findings.push(finding);
    if (this.#findings.length > 2 * FINDINGS_MAX) this.#findings = this.#findings.slice(-FINDINGS_MAX);
    return finding;
  }

  /** Clears a fault, because the copy is repaired. */
  repaired(fault: FaultId): void {
    const finding = this.#close(fault);
    if (finding === undefined) return;
    finding.repaired = true;
    this.repairedCount += 1;
  }

  /** Clears a fault, because the copy is no longer needed. */
  obsolete(fault: FaultId): void {
    const finding = this.#close(fault);
    if (finding !== undefined) finding.isObsolete = true;
  }

  #close(fault: FaultId): RecordedFault | undefined {
    const subject = subjectOf(fault);
    const open = this.#open.get(subject) ?? [];
    const finding = open.find((other) => isSame(other, fault));
    if (finding === undefined) return undefined;
    if (open.length === 1) this.#open.delete(subject);
    else this.#open.set(subject, open.toSpliced(open.indexOf(finding), 1));
    this.openCount -= 1;
    this.#alarms.clear("corrupt", keyOf(fault));
    return finding;
  }

  /** Call this after a check of the file. It clears all of the file's faults except those in `left` and those of its chunks. */
  checked(path: Path, left: readonly CopyFault[]): void {
    for (const finding of this.ofRegister(path)) if (!left.some((fault) => isSame(fault, finding))) this.repaired(finding);
  }

  /** The unrepaired faults of a file's value, head and inline bytes. */
  ofRegister(path: Path): readonly RecordedFault[] {
    return this.#open.get(`register ${path}`) ?? [];
  }

  /** The unrepaired faults of these files, including those of their chunks. */
  openOf(paths: ReadonlySet<Path>): readonly RecordedFault[] {
    return [...this.#open.values()].flat().filter(({ path }) => paths.has(path));
  }

  /** Adds some of the affected files to an alarm about damaged copies, so that `qdfs doctor` can examine them. */
  withPaths(alarm: Alarm): Alarm {
    if (alarm.kind !== "corrupt") return alarm;
    const paths = new Set<Path>();
    for (const faults of this.#open.values()) {
      const path = faults.find((fault) => this.#alarms.isRaised("corrupt", keyOf(fault)))?.path;
      if (path && paths.add(path).size === ALARMS_MAX) break;
    }
    return { ...alarm, paths: [...paths] };
  }

  /** The faults from this sequence number on, oldest first. Only the last FINDINGS_MAX are remembered. */
  since(serial: number): readonly RecordedFault[] {
    return this.#findings.filter((finding) => finding.serial >= serial).slice(-FINDINGS_MAX);
  }
}

/** The key under which a fault is stored. Files can share a chunk, so the key of a chunk's fault does not include the file. */
function subjectOf({ what, path, name }: FaultId): string {
  return what === "chunk" || what === "shard" ? `${what} ${name}` : `register ${path}`;
}

function keyOf({ what, path, name }: FaultId): string {
  return what === "chunk" || what === "shard" ? `${what} ${name}` : `${what} ${name} ${path}`;
}

function isSame(a: FaultId, b: FaultId): boolean {
  return keyOf(a) === keyOf(b);
}

function formatFault({ what, path, name }: CopyFault): string {
  switch (what) {
    case "chunk":
      return `chunk ${name} of ${path}`;
    case "shard":
      return `shard ${name}`;
    case "content":
      return `content of ${path}${name}`;
    case "head":
      return `head of ${path}`;
    case "version":
      return `current version of ${path}`;
  }
}
