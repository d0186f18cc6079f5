/**
 * Replicates what a SuperNode records besides the map: events, when tokens were last used, the time of the last backup, and the
 * hashes of audit logs. These records travel with the leader's heartbeats and the replies. They do not go through consensus, so a
 * failover can lose the last half second of them.
 */
import type { AuditLog } from "../../core/access/audit-log.ts";
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { Log } from "../../core/ports.ts";
import type { BackupSource, EventStore } from "../../core/supernode-ports.ts";
import type { LeadRequest, VoteReply } from "../../core/wire/generated/messages.ts";
import type { LastSeenAccounts } from "../membership/last-seen.ts";

/** A new leader resends this many events, because an earlier leader may have used their serial numbers for other events. */
const EVENTS_RESENT = 100;

export interface RecordsParts {
  readonly events: EventStore;
  /** Undefined if this SuperNode has no file to back up. */
  readonly backups?: BackupSource | undefined;
  /** `audit` and `lastSeen` exist only in a secure cluster. */
  readonly audit?: AuditLog | undefined;
  readonly lastSeen?: LastSeenAccounts | undefined;
}

/** How much of the leader's records a member has received. A field is undefined while that is unknown. */
export interface RecordsSent {
  event?: number;
  lastSeenRevision?: number | undefined;
}

interface Offer {
  readonly fields: Pick<LeadRequest, "events" | "lastSeen" | "backedUpAtMs">;
  /** Call this when the member with this name has acknowledged the heartbeat. */
  readonly taken: (name: string, reply: VoteReply) => void;
}

export class SharedRecords {
  readonly #log: Log;
  readonly #parts: RecordsParts;
  #reportedRevision: number | undefined;

  constructor(log: Log, parts: RecordsParts) {
    this.#log = log;
    this.#parts = parts;
  }

  /** Returns the records that the leader adds to its next heartbeat to a member. */
  offer(sent: RecordsSent): Offer {
    const { events: store, backups, audit, lastSeen } = this.#parts;
    const { event } = sent;
    const events = event === undefined ? [] : store.find({ after: event, sinceMs: 0, limit: 0 });
    const revision = lastSeen?.revision;
    const seen = revision === sent.lastSeenRevision ? undefined : lastSeen?.list();
    return {
      fields: { events, lastSeen: seen ?? null, backedUpAtMs: backups?.backedUpAtMs ?? 0 },
      taken: (name, reply) => {
        const held = Math.min(reply.lastEvent ?? 0, events.at(-1)?.serial ?? event ?? store.last);
        sent.event = event === undefined ? Math.max(0, held - EVENTS_RESENT) : held;
        sent.lastSeenRevision = revision;
        if (reply.lastSeen) lastSeen?.merge(reply.lastSeen);
        if (reply.audit) audit?.anchor(name, reply.audit);
      },
    };
  }

  /** Runs on a standby: stores the records from the leader's heartbeat, and returns the standby's own records for the reply. */
  exchange({ events = [], lastSeen: seen, backedUpAtMs = 0 }: LeadRequest): Pick<VoteReply, "lastEvent" | "audit" | "lastSeen"> {
    const { events: store, backups, audit, lastSeen } = this.#parts;
    if (seen) lastSeen?.merge(seen);
    try {
      store.replace(events);
      if (backups !== undefined && backedUpAtMs > backups.backedUpAtMs) backups.noteBackup(backedUpAtMs);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#log.debug("the records of the leader could not be stored", { error: messageOf(error) });
    }
    const revision = lastSeen?.revision;
    const own = revision === this.#reportedRevision ? undefined : lastSeen?.list();
    this.#reportedRevision = revision;
    return { lastEvent: store.last, audit: audit?.sealed ?? null, lastSeen: own ?? null };
  }
}
