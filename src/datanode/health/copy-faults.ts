/**
 * Damaged, missing and outdated copies on this node. Each is an alarm (alarms.ts) until it is repaired. The latest findings are
 * kept for reports (scrub, repair) and metrics.
 */
import type { Path } from "../../base/ids.ts";
import type { AlarmKind } from "../../cluster/alarm.ts";

import type { Alarms } from "./alarms.ts";

/** Recent findings of damage that a DataNode remembers for reports, about 300 bytes each. */
const FINDINGS_MAX = 200;

/** A damaged, missing or outdated part of a file on this node. */
export interface CopyFault {
  /** `version`: this replica has an older value than the others, or none. */
  readonly what: "chunk" | "shard" | "content" | "head" | "version";
  /** Empty for a shard, whose holder does not know its files. */
  readonly path: Path;
  /** The id of a chunk, the name of a shard, the version of content as in `@3`, or empty. */
  readonly name: string;
  readonly why: string;
}

export interface RecordedFault extends CopyFault {
  /** Counts the findings since the process started, from 0. */
  readonly serial: number;
  repaired: boolean;
}

type FaultId = Omit<CopyFault, "why">;

export class CopyFaults {
  readonly #alarms: Alarms;
  /** Findings that are not repaired yet, by `subjectOf`. */
  readonly #open = new Map<string, readonly RecordedFault[]>();
  #findings: RecordedFault[] = [];
  /** Findings since the process started. */
  foundCount = 0;
  repairedCount = 0;
  /** Findings of outdated values, which mean that replicas have diverged. */
  olderCount = 0;

  constructor(alarms: Alarms) {
    this.#alarms = alarms;
  }

  /** Records a finding, unless it is open already. */
  damaged(fault: CopyFault): void {
    const open = this.#open.get(subjectOf(fault)) ?? [];
    if (open.some((other) => isSame(other, fault))) return;
    const finding = { ...fault, serial: this.foundCount, repaired: false };
    this.foundCount += 1;
    if (fault.what === "version") this.olderCount += 1;
    this.#open.set(subjectOf(fault), [...open, finding]);
    this.#findings.push(finding);
    if (this.#findings.length > 2 * FINDINGS_MAX) this.#findings = this.#findings.slice(-FINDINGS_MAX);
    this.#alarms.raise(kindOf(fault), keyOf(fault), `${formatFault(fault)} is not repaired yet: ${fault.why}`);
  }

  /** The copy is repaired, or not needed any more. */
  repaired(fault: FaultId): void {
    const subject = subjectOf(fault);
    const open = this.#open.get(subject) ?? [];
    const finding = open.find((other) => isSame(other, fault));
    if (finding === undefined) return;
    if (open.length === 1) this.#open.delete(subject);
    else this.#open.set(subject, open.toSpliced(open.indexOf(finding), 1));
    finding.repaired = true;
    this.repairedCount += 1;
    this.#alarms.clear(kindOf(fault), keyOf(fault));
  }

  /** A check of the file has ended, and only these faults are left. This says nothing about its chunks. */
  checked(path: Path, left: readonly CopyFault[]): void {
    for (const finding of this.ofRegister(path)) if (!left.some((fault) => isSame(fault, finding))) this.repaired(finding);
  }

  get openCount(): number {
    return this.foundCount - this.repairedCount;
  }

  /** Open findings of a file's value, head and inline bytes. */
  ofRegister(path: Path): readonly RecordedFault[] {
    return this.#open.get(`register ${path}`) ?? [];
  }

  /** Open findings of these files, with those of their chunks. */
  openOf(paths: ReadonlySet<Path>): readonly RecordedFault[] {
    return [...this.#open.values()].flat().filter(({ path }) => paths.has(path));
  }

  /** The findings from that serial on, oldest first: at most the last FINDINGS_MAX. */
  since(serial: number): readonly RecordedFault[] {
    return this.#findings.filter((finding) => finding.serial >= serial).slice(-FINDINGS_MAX);
  }
}

/** An outdated value is divergence. All other findings are damaged or missing copies. */
function kindOf({ what }: Pick<CopyFault, "what">): AlarmKind {
  return what === "version" ? "divergent" : "corrupt";
}

/** Files can share a chunk, so its fault does not depend on the file. */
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
