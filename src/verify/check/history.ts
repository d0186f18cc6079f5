/**
 * What a recorder writes about operations on files, so that a checker can judge them. These are the lines of `bench --history`,
 * with additional fields for conditional operations, restores and listings.
 *
 * Times are nanoseconds since any common start. Only their order matters. An operation precedes another if it returns before the
 * other is called. Equal times count as concurrent. In virtual time, many events share one moment. There, a recorder must number
 * its events: each call and each return gets the next number. Otherwise the operations of a single client could be reordered.
 *
 * A history begins with files that were never written.
 */

export interface RecordedOperation {
  /** Only shown to people. The checker ignores it. */
  readonly client: number;
  readonly kind: "put" | "get" | "rm" | "restore" | "discard";
  readonly path: string;
  /**
   * For a successful change: the version that it created, or null if unknown. For a successful get: the version that it returned;
   * if this and valueId are null, it found nothing. For a refusal: the current version that it named, or null. Otherwise null.
   */
  readonly version: number | null;
  /**
   * Identifies a content. No two puts in a history write the same one. For a put this is what it wrote, for a get what it read.
   * Null means unknown, which matches anything (rm, most restores, contents too short for an id).
   */
  readonly valueId: string | null;
  readonly callNs: number;
  /** Null if and only if the outcome is unknown. */
  readonly returnNs: number | null;
  /**
   * `ok`: done, at one moment between call and return. This includes a get that found nothing. `fail`: not done, and never will
   * be. With a `refusal`, it saw the reason at one moment between call and return. Without one, it left no trace. `unknown`: it
   * may take effect once, at any time after its call, or never.
   */
  readonly outcome: "ok" | "fail" | "unknown";
  /** The condition of the change. Only for put and rm. Left out if there is none. */
  readonly precondition?: Precondition;
  /**
   * For a get: the requested version, if not the current one. For a restore: the version that becomes current again. For a
   * discard: the version that is deleted permanently.
   */
  readonly of?: number;
  /** The kind of refusal. Only with the outcome `fail`. */
  readonly refusal?: Refusal;
  /** The requested guarantee. Left out for linearizable. */
  readonly guarantee?: RecordedGuarantee;
}

/** `absent`: the file must not exist. `version`: this must be the current version, which may be that of a removal. */
export type Precondition = { readonly absent: true } | { readonly version: number };

/** The answers ALREADY_EXISTS, VERSION_DIFFERS and NOT_FOUND to a change. */
export type Refusal = "exists" | "version-differs" | "not-found";

/** As the client library labels its results. `early-ack` and `eventual` promise less than linearizability. */
export type RecordedGuarantee = "linearizable" | "early-ack" | "eventual";

/** A complete listing of all files under `path`, with all its pages. */
export interface RecordedListing {
  readonly client: number;
  readonly kind: "ls";
  /** The directory. It was empty before the history began. */
  readonly path: string;
  readonly callNs: number;
  readonly returnNs: number;
  /** Existing files with their versions, without directories. */
  readonly entries: readonly { readonly path: string; readonly version: number }[];
  /** False if the listing reported that something may be missing. Left out for true. */
  readonly complete?: boolean;
  /** Left out for linearizable. */
  readonly guarantee?: RecordedGuarantee;
}
