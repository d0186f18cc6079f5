/** Records events for changes in a DataNode's reports: its alarms, and the number of copies that it has repaired. */
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { DAY_MS, formatCount, formatDuration } from "../../core/base/units.ts";
import { hasLittleSpace } from "../../core/cluster/capacity/space-warning.ts";
import { ALARM_KINDS, type AlarmKind } from "../../core/cluster/health/alarm.ts";
import type { Clock } from "../../core/ports.ts";
import type { HeartbeatRequest, Policy } from "../../core/wire/generated/messages.ts";
import type { EventLog } from "./event-log.ts";

/** Copies are often repaired one by one. One event covers all repairs in this period. */
const REPAIRS_TOGETHER_MS = 60_000;

interface Known {
  readonly incarnation: string;
  readonly alarms: ReadonlySet<string>;
  /** Repaired copies that were already reported, and when. */
  readonly repaired: number;
  readonly toldMs: number;
}

export class NodeReports {
  readonly #clock: Clock;
  readonly #events: EventLog;
  readonly #known = new Map<NodeNumber, Known>();
  /** The reach of the trash in the latest event about it, and the time of that event. */
  #toldReach = { reachMs: Number.POSITIVE_INFINITY, atMs: 0 };

  constructor(clock: Clock, events: EventLog) {
    this.#clock = clock;
    this.#events = events;
  }

  heard(
    node: NodeNumber,
    { run, alarms, usedBytes, freeBytes, badCopiesRepaired, garbage }: HeartbeatRequest,
    policy: Policy,
  ): void {
    if (garbage?.trashReachMs) this.#trashShortened(node, garbage.trashReachMs);
    const before = this.#known.get(node);
    const kinds = new Set(alarms.map(({ kind }) => kind));
    // The DataNode itself only complains when its disk is full.
    if (hasLittleSpace(policy, { usedBytes, freeBytes })) kinds.add("low-space");
    for (const kind of kinds)
      if (!before?.alarms.has(kind)) this.#events.record("alarm-raised", node, `${nodeName(node)}: ${formatAlarmKind(kind)}`);
    for (const kind of before?.alarms ?? [])
      if (!kinds.has(kind)) this.#events.record("alarm-cleared", node, `${nodeName(node)}: no longer: ${formatAlarmKind(kind)}`);
    this.#known.set(node, { incarnation: run, alarms: kinds, ...this.#repaired(node, run, badCopiesRepaired, before) });
  }

  /** A cluster may purge all the time. So this is recorded once a day, and whenever the reach has halved. */
  #trashShortened(node: NodeNumber, reachMs: number): void {
    const atMs = this.#clock.monotonicMs();
    if (reachMs > this.#toldReach.reachMs / 2 && atMs - this.#toldReach.atMs < DAY_MS) return;
    this.#toldReach = { reachMs, atMs };
    const reach = `the trash and old versions reach back only ${formatDuration(reachMs)}`;
    this.#events.record("trash-shortened", node, `${reach}: older ones were purged to make room on ${nodeName(node)}`);
  }

  /** Repairs before the first report to this SuperNode may be of any age. */
  #repaired(node: NodeNumber, incarnation: string, count: number, before?: Known): Pick<Known, "repaired" | "toldMs"> {
    const nowMs = this.#clock.monotonicMs();
    if (before === undefined) return { repaired: count, toldMs: nowMs };
    const repaired = before.incarnation === incarnation ? before.repaired : 0;
    if (count <= repaired || nowMs - before.toldMs < REPAIRS_TOGETHER_MS) return { repaired, toldMs: before.toldMs };
    const copies = count - repaired === 1 ? "1 copy that was" : `${formatCount(count - repaired)} copies that were`;
    this.#events.record("copies-repaired", node, `${nodeName(node)} has repaired ${copies} damaged, missing or outdated`);
    return { repaired: count, toldMs: nowMs };
  }

  keep(members: ReadonlySet<NodeNumber>): void {
    for (const node of this.#known.keys()) if (!members.has(node)) this.#known.delete(node);
  }
}

/** Describes an alarm by its kind only, because its text can contain file names that not every user may see. */
function formatAlarmKind(kind: string): string {
  return Object.hasOwn(ALARM_KINDS, kind) ? ALARM_KINDS[kind as AlarmKind] : kind;
}
