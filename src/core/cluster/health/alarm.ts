/**
 * The complete list of alarm kinds. Code that raises an alarm names its kind here. Heartbeats, `qdfs status`, metrics
 * and the log treat all kinds alike; `src/core/doctor/storage.ts` says how to fix each. Pure.
 */
import type { NodeNumber } from "../../base/ids.ts";
import type { Alarm, StatusReply } from "../../wire/generated/messages.ts";

export const ALARM_KINDS = {
  /** Raised by DataNodes. */
  "disk-full": "new bytes are refused until there is room",
  "full-soon": "the disk will be full within a month if it keeps filling",
  corrupt: "copies are damaged, missing or unreadable, and not repaired yet",
  "read-error": "files in its directory cannot be read now, but may be intact",
  divergent: "files differ from the other replicas, though they should not",
  unreadable: "the store cannot be read",
  "damaged-database": "its database is damaged, so files may be unreadable, and some garbage is not collected",
  "scrub-late": "data was not verified within the scrub period",
  audit: "the audit log cannot be written",
  refused: "its disk is refused, because it is a copy or lacks changes",
  restored: "its directory was salvaged or restored from a backup, and nobody has confirmed that yet",
  "restore-conflict": "a restore could not prove that it has kept the newest state of some files",
  "file-copy": "a file copy of its directory, as by tar or rsync, may not start",
  "database-replaced": "another program, such as a cache mover, replaced its open database",
  "missing-log": "it has started without the write-ahead log of its database, so writes may be lost",
  forged: "another DataNode invents cluster maps, so it is probably compromised",
  clock: "the clock of its machine is wrong",
  "cluster-time": "the time is in doubt, so expiry and the end of object locks may be delayed",
  /** Raised by both. */
  "repair-waits": "repair or rebalancing waits, because the remaining disk space is kept for clients",
  /** Raised by the SuperNode about a DataNode. */
  "replacement-waits": "it has been down for long, but no other DataNode may take its place",
  suspect: "heartbeats are late",
  down: "no heartbeats arrive",
  "other-level": "it runs a qdfs of another store level, so an upgrade is unfinished",
  unreachable: "its heartbeats arrive, but it cannot be reached at its address",
  flapping: "the DataNode comes and goes, and is held back",
  "low-space": "little disk space is left",
  log: "a problem with its change log",
  elsewhere: "it follows another SuperNode, and refuses the maps of this one",
  "not-admitted": "the DataNode runs at a new address, and waits to be admitted",
} as const;

export type AlarmKind = keyof typeof ALARM_KINDS;

/** Formats an alarm as one line of text for each affected item. */
export function formatAlarm({ kind, count, words }: Alarm): readonly string[] {
  const more = count - words.length;
  return more > 0 ? [...words, words.length === 0 ? `${kind}: ${count}` : `and ${more} more of kind ${kind}`] : words;
}

/** This DataNode's alarm of one of these kinds. */
export function alarmAbout(
  status: Pick<StatusReply, "raised"> | undefined,
  about: NodeNumber,
  ...kinds: readonly AlarmKind[]
): Alarm | undefined {
  return status?.raised.find(({ node, alarm }) => node === about && kinds.some((kind) => kind === alarm.kind))?.alarm;
}
