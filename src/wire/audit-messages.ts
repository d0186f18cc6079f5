/** The messages about audit logs (src/access/audit-log.ts). See messages.ts. */

/** Identifies everything in an audit log up to one of its batches. */
export interface Seal {
  /** Batches are counted from 1. */
  readonly batch: number;
  /** SHA-256 in hex; "" before the first batch. */
  readonly hash: string;
}

export interface AuditRequest {
  /** `next` of the page before; "": the first page. */
  readonly from: string;
  /** Unix epoch. Leaves out files that were not written to since then. */
  readonly sinceMs: number;
}

export interface AuditPage {
  /** NDJSON. A line can continue on the next page. */
  readonly lines: Uint8Array;
  /** "": this was the last page. */
  readonly next: string;
  /** The last batch, as the server remembers it. */
  readonly written: Seal | null;
}
