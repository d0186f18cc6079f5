/** The complete list of kinds of events that a SuperNode remembers (`qdfs events`), with their severities. Pure. */

export const EVENT_KINDS = {
  "supernode-started": "note",
  "supernode-joined": "note",
  "supernode-removed": "note",
  /** One of several SuperNodes has taken over. */
  "supernode-leads": "note",
  "supernode-down": "warning",
  "supernode-up": "note",
  "node-joined": "note",
  "node-moved": "note",
  "node-up": "note",
  "node-stopped": "note",
  "node-down": "warning",
  /** A DataNode is flapping, and other nodes are preferred until it is steady. */
  "node-held": "warning",
  "node-steady": "note",
  /** A DataNode is drained, replaced, declared dead, or a member again. */
  "node-standing": "note",
  "node-removed": "note",
  "files-unavailable": "critical",
  /** Files are unavailable, but only because DataNodes were stopped on purpose. */
  "files-stopped": "note",
  "files-available": "note",
  "alarm-raised": "warning",
  "alarm-cleared": "note",
  "copies-repaired": "note",
  /** Automatic purging has taken deleted files or old versions before their time. */
  "trash-shortened": "note",
  "rebalance-started": "note",
  "rebalance-ended": "note",
  "quorum-changing": "note",
  "quorum-changed": "note",
  "storage-changing": "note",
  "storage-changed": "note",
  "stripes-unreadable": "critical",
  "stripes-readable": "note",
  "store-level": "note",
  "encryption-required": "note",
  backup: "note",
} as const satisfies Readonly<Record<string, "note" | "warning" | "critical">>;

export type EventKind = keyof typeof EVENT_KINDS;
