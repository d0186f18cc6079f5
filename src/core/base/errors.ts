/**
 * All error codes, each with one exit code, one gRPC status and one retry rule. An operating failure is a QdfsError and
 * is handled. A broken invariant is an `assert` and stops the process.
 */

/** Exit codes of the command line (`qdfs help exit-codes`). */
export const Exit = {
  DONE: 0,
  BUG: 1,
  USAGE: 2,
  NOT_FOUND: 3,
  PRECONDITION: 4,
  UNAVAILABLE: 5,
  UNKNOWN: 6,
  LOCAL: 7,
  DENIED: 8,
  CORRUPT: 9,
  FULL: 10,
  VIOLATION: 11,
  INCOMPLETE: 12,
  NOT_ONE_MOMENT: 13,
  INTERRUPTED: 130,
} as const;
export type Exit = (typeof Exit)[keyof typeof Exit];

/** What a caller may do: nothing; repeat the operation later; first find out whether it was done. */
export type Retry = "never" | "later" | "check";

interface Row {
  readonly exit: Exit;
  /** The canonical gRPC status code. */
  readonly grpc: number;
  readonly retry: Retry;
  /** One line for `qdfs help exit-codes`. */
  readonly meaning: string;
}

const row = (exit: Exit, grpc: number, retry: Retry, meaning: string): Row => ({ exit, grpc, retry, meaning });

export const ERRORS = {
  BUG: row(Exit.BUG, 13, "never", "a bug in qdfs"),
  BAD_USAGE: row(Exit.USAGE, 3, "never", "an unknown command or flag, or a bad value"),
  BAD_PATH: row(Exit.USAGE, 3, "never", "an invalid path"),
  BAD_QUORUM: row(Exit.USAGE, 3, "never", "an invalid quorum specification"),
  BAD_REQUEST: row(Exit.USAGE, 3, "never", "a message that breaks the protocol or its limits"),
  ADDRESS_IN_USE: row(Exit.USAGE, 3, "never", "another process uses the port"),
  WRONG_CLUSTER: row(Exit.USAGE, 9, "never", "the server or client belongs to another cluster"),
  NOT_FOUND: row(Exit.NOT_FOUND, 5, "never", "no such file or version"),
  ALREADY_EXISTS: row(Exit.PRECONDITION, 6, "never", "the file already exists"),
  VERSION_DIFFERS: row(Exit.PRECONDITION, 9, "never", "the file's current version is not the expected version"),
  WRONG_STATE: row(Exit.PRECONDITION, 9, "never", "the state of the cluster or a DataNode does not allow the operation"),
  QUORUM_UNAVAILABLE: row(Exit.UNAVAILABLE, 14, "later", "too few replicas answered; nothing was done"),
  CLUSTER_UNREACHABLE: row(Exit.UNAVAILABLE, 14, "later", "no server answers at the given addresses"),
  CLUSTER_WAITING: row(Exit.UNAVAILABLE, 14, "later", "the cluster still has too few DataNodes, or a server is not ready yet"),
  LISTING_INCOMPLETE: row(Exit.UNAVAILABLE, 14, "later", "a listing may lack recent changes, and so may all that builds on it"),
  NODE_UNREACHABLE: row(Exit.UNAVAILABLE, 14, "later", "one server cannot be reached; nothing was sent to it"),
  NODE_SILENT: row(Exit.UNAVAILABLE, 4, "check", "one server did not answer a request"),
  CONFIGURATION_STALE: row(Exit.UNAVAILABLE, 9, "later", "sender and receiver have different cluster maps"),
  CONFLICT: row(Exit.UNAVAILABLE, 10, "later", "too many conflicts with other writers of the file"),
  STALE_STAMP: row(Exit.UNAVAILABLE, 10, "later", "the operation's logical timestamp is out of range; nothing was done"),
  CHUNKS_MISSING: row(Exit.UNAVAILABLE, 9, "later", "too few replicas hold one of the file's chunks"),
  OVERLOADED: row(Exit.UNAVAILABLE, 8, "later", "a queue is full; nothing was done"),
  SHUTTING_DOWN: row(Exit.UNAVAILABLE, 14, "later", "the server is stopping; nothing was done"),
  DEADLINE: row(Exit.UNAVAILABLE, 4, "later", "the operation timed out; nothing was done"),
  OUTCOME_UNKNOWN: row(Exit.UNKNOWN, 2, "check", "the operation may or may not have taken effect"),
  LOCAL_FILE: row(Exit.LOCAL, 9, "never", "a local file is missing, unreadable, changing or cannot be written"),
  DATA_DIR_LOCKED: row(Exit.LOCAL, 9, "never", "another process uses the data directory"),
  DATA_DIR_UNUSABLE: row(
    Exit.LOCAL,
    15,
    "never",
    "the data directory is damaged, incomplete or an older copy, or has a newer format",
  ),
  SUPERSEDED: row(Exit.DENIED, 9, "never", "another SuperNode has replaced this one, and the DataNodes follow it"),
  DISK_REFUSED: row(
    Exit.DENIED,
    7,
    "never",
    "the data directory is refused: it is a copy, is outdated, or belongs to a removed DataNode",
  ),
  WRONG_KEY: row(Exit.DENIED, 7, "never", "the data directory or backup is encrypted, and its key file is missing or wrong"),
  CLIENT_TOO_OLD: row(Exit.DENIED, 9, "never", "this version of qdfs does not know the formats that the cluster uses"),
  NOT_ALLOWED: row(Exit.DENIED, 7, "never", "this server or this file does not allow the request"),
  ACCESS_DENIED: row(
    Exit.DENIED,
    16,
    "never",
    "the store belongs to another user, or your token is missing or does not allow this",
  ),
  CORRUPT: row(Exit.CORRUPT, 15, "never", "no replica has an undamaged copy of the data"),
  STORAGE_FULL: row(Exit.FULL, 8, "later", "the DataNodes have no free space; nothing was done"),
  UNDECIDED: row(Exit.UNKNOWN, 2, "never", "a check found no violation, but could not verify everything"),
  VIOLATION: row(Exit.VIOLATION, 13, "never", "a check found a broken guarantee, `doctor` a problem, or `diff` a difference"),
  INCOMPLETE: row(Exit.INCOMPLETE, 9, "never", "a part of the job is not done, and the message says which; the rest is done"),
  NOT_ONE_MOMENT: row(Exit.NOT_ONE_MOMENT, 9, "never", "the backup is saved, but some of its files are from a later moment"),
  INTERRUPTED: row(Exit.INTERRUPTED, 1, "check", "the command was interrupted, for example by Ctrl-C"),
} as const satisfies Record<string, Row>;

export type ErrorCode = keyof typeof ERRORS;

export function isErrorCode(text: string): text is ErrorCode {
  return Object.hasOwn(ERRORS, text);
}

export type Details = Readonly<Record<string, unknown>>;

/** The base class of the errors that report an operating failure or a refused request with a code. */
export abstract class ExpectedError extends Error {}

export class QdfsError extends ExpectedError {
  readonly code: ErrorCode;
  readonly details: Details;

  constructor(code: ErrorCode, message: string, details: Details = {}) {
    super(message);
    this.name = "QdfsError";
    this.code = code;
    this.details = details;
  }

  get exit(): Exit {
    return ERRORS[this.code].exit;
  }

  get retry(): Retry {
    return ERRORS[this.code].retry;
  }
}

/** The same failure with further details. Anything else stays as it is. */
export function withDetails(error: unknown, details: Details): unknown {
  if (!(error instanceof QdfsError)) return error;
  const detailed = new QdfsError(error.code, error.message, { ...error.details, ...details });
  if (error.stack !== undefined) detailed.stack = error.stack;
  return detailed;
}

/**
 * Whether this is a failure that can happen, as opposed to a bug. A `catch` must throw every other error again. Code that also
 * handles the refusals of buckets or S3 uses `isExpected` instead.
 */
export function isOperatingFailure(error: unknown): boolean {
  return error instanceof QdfsError;
}

/** Whether this is an operating failure, or a refusal of a bucket or S3. Other errors must not be swallowed. */
export function isExpected(error: unknown): boolean {
  return error instanceof ExpectedError;
}

/** The code of a QdfsError, or undefined for any other error. */
export function codeOf(error: unknown): ErrorCode | undefined {
  return error instanceof QdfsError ? error.code : undefined;
}

/** The code of a system error, such as `ENOENT`. Empty for an error without a code. */
export function systemCode(error: unknown): string {
  return error instanceof Error && "code" in error && typeof error.code === "string" ? error.code : "";
}

/** A predicate for errors with this code, as a retry policy takes it. */
export function hasCode(code: ErrorCode): (error: unknown) => boolean {
  return (error) => codeOf(error) === code;
}

/** For `promise.catch(ignoreFailure)`: an operating failure becomes undefined, and a bug is thrown again. */
export function ignoreFailure(error: unknown): undefined {
  if (!isOperatingFailure(error)) throw error;
}

/** True if a conditional write has failed because another writer came first. Nothing was done, so it can be retried. */
export function lostRace(error: unknown): boolean {
  return codeOf(error) === "VERSION_DIFFERS" || codeOf(error) === "ALREADY_EXISTS";
}

/** True for codes that guarantee that nothing was done and nothing will be. */
export function isDefinite(code: ErrorCode): boolean {
  return ERRORS[code].retry !== "check" && code !== "BUG";
}

const FAULTS: ReadonlySet<Exit> = new Set([Exit.BUG, Exit.UNAVAILABLE, Exit.UNKNOWN, Exit.CORRUPT, Exit.FULL]);
/** Transient errors: clients get these whenever the map changes or a server stops, and retry elsewhere. */
const PASSING: ReadonlySet<ErrorCode> = new Set(["CONFIGURATION_STALE", "STALE_STAMP", "SHUTTING_DOWN", "CLUSTER_WAITING"]);

/** True if the cluster has failed, and not the caller. Then servers log the id of the operation, and the error has it, too. */
export function isFault(code: ErrorCode): boolean {
  return FAULTS.has(ERRORS[code].exit) && !PASSING.has(code);
}

export class AssertionFailed extends Error {}

/** Checks an invariant. A broken one is a bug in qdfs and ends the process, in production, too. */
export function assert(condition: boolean, invariant: string): asserts condition {
  if (!condition) throw new AssertionFailed(invariant);
}

/** For the default branch of an exhaustive switch. */
export function unreachable(value: never): never {
  throw new AssertionFailed(`unexpected value ${String(value)}`);
}

/** The message of anything thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
