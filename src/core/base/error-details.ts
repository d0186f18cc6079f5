/**
 * The types of the error details on which code makes decisions, for each error code. `QdfsError.details` is untyped in the
 * library's interface, and may have come from another server, so `detailsOf` checks the type of each value. An error may have
 * further details, which are only shown. Code that creates an error can check its details with `satisfies DetailsOf<"CODE">`.
 */
import { type ErrorCode, QdfsError } from "./errors.ts";

interface Types {
  readonly boolean: boolean;
  readonly number: number;
  readonly string: string;
  readonly object: object;
}
type Fields = Readonly<Record<string, keyof Types>>;

/** Details that an error with any code may have. */
const COMMON = {
  path: "string",
  version: "number",
  /** The server that could not be reached, or that has refused the connection. */
  address: "string",
  /** The ID of the failed change, and of its trace. */
  operation: "string",
  trace: "string",
  /** The next step that the command line suggests. */
  hint: "string",
  /** The addresses of the DataNodes that the message names, as a line for people. */
  legend: "string",
  /** The file or variable with the bad setting, if the message already names it. */
  origin: "string",
} as const satisfies Fields;

/** The HTTP status and S3 error code with which the source of an import has refused a request. */
const S3_REFUSAL = { status: "number", s3Code: "string" } as const satisfies Fields;

const BY_CODE = {
  // An open store belongs to another user of this machine. `hasNoToken`: a data directory was read, and holds no token.
  ACCESS_DENIED: { isOtherUser: "boolean", hasNoToken: "boolean" },
  // A version has too many extents, a file would be too large, or a directory has too many entries to be moved.
  BAD_USAGE: { extents: "number", sizeBytesMax: "number", entries: "number" },
  // `archived`: the version is in a register of its own. `kept`: the numbers of the versions that the file still has.
  NOT_FOUND: { archived: "boolean", kept: "object", ...S3_REFUSAL },
  // `rival`: the name has gone to a directory instead of a file, or the other way round.
  ALREADY_EXISTS: { rival: "boolean" },
  // A move has written its target, but its source has changed since.
  VERSION_DIFFERS: { from: "string", to: "string" },
  // `lease` is "gone". `isSilent`: the leader cannot connect back to a SuperNode that wants to join.
  // `isSafetyUnknown`: the leader does not know yet whether giving up a DataNode loses data.
  WRONG_STATE: { lease: "string", isSilent: "boolean", isSafetyUnknown: "boolean" },
  // `lease` is "blocked" or "full". `claimed`: another client is moving the file.
  CONFLICT: { lease: "string", claimed: "boolean" },
  // `isKnown`: this client has reached the cluster before. `isUntrusted`: the server's certificate was rejected.
  // `otherLevel`: the server runs, but has this store level, which is not the caller's (P45).
  CLUSTER_UNREACHABLE: { isKnown: "boolean", isUntrusted: "boolean", otherLevel: "number" },
  // `need`: the number of DataNodes required. `moved`: the DataNode's disk has moved. `diskId`: of a SuperNode that is starting.
  CLUSTER_WAITING: { need: "number", moved: "boolean", diskId: "string" },
  // `behind`: the server that refuses has the older map.
  CONFIGURATION_STALE: { behind: "boolean", mapGeneration: "number", mapVersion: "number" },
  // `isOpen`: some replicas had not answered yet when the failures of the others decided the outcome.
  QUORUM_UNAVAILABLE: { isOpen: "boolean" },
  // `forgotten`: the file's head no longer remembers operations as old as this one (P12).
  OUTCOME_UNKNOWN: { forgotten: "boolean" },
  // `sqlite`: the error code of SQLite. `damaged`: a stored value is invalid.
  // `isKnown`: the DataNode has recorded the damage, and goes on serving what is intact.
  // `foreignDisk`: the database names this other disk as its owner.
  DATA_DIR_UNUSABLE: {
    isKnown: "boolean",
    sqlite: "string",
    damaged: "boolean",
    isPartlyEncrypted: "boolean",
    foreignDisk: "string",
  },
  // `isFreeing`: the disk is nearly full, but purging (P60), encoding or the end of other writes may let this one in.
  OVERLOADED: { isFreeing: "boolean" },
  // `expectsRoom`: whether waiting may help, because the coordinator's own disk may soon have room again, or a holder of a chunk
  // may return.
  // `comingSpace`: advice for the user, if erasure coding will free space on the disk.
  // `hasReserve`: the replica would take the refused accept if it came again with `useReserve` (P6).
  STORAGE_FULL: { expectsRoom: "boolean", comingSpace: "string", hasReserve: "boolean" },
  CLIENT_TOO_OLD: { clusterId: "string" },
  NODE_UNREACHABLE: { retryAfterMs: "number", otherLevel: "number", ...S3_REFUSAL },
  // `sealed`: the file, or the object at the source, is encrypted with a client's key (SSE-C).
  NOT_ALLOWED: { sealed: "boolean", ...S3_REFUSAL },
} as const satisfies Partial<Record<ErrorCode, Fields>>;

type Typed<Of extends Fields> = { readonly [Name in keyof Of]?: Types[Of[Name]] | undefined };
export type DetailsOf<Code extends ErrorCode> = Typed<typeof COMMON> &
  (Code extends keyof typeof BY_CODE ? Typed<(typeof BY_CODE)[Code]> : unknown);

/**
 * The details of `error` if it has one of these codes, and otherwise none. Without codes, the common details of any QdfsError.
 * A value of the wrong type counts as missing.
 */
export function detailsOf<Code extends ErrorCode = "BUG">(error: unknown, ...codes: readonly Code[]): DetailsOf<Code> {
  const isMatch = error instanceof QdfsError && (codes.length === 0 || codes.some((code) => code === error.code));
  const byCode: Partial<Record<ErrorCode, Fields>> = BY_CODE;
  const fields: Fields = isMatch ? { ...COMMON, ...byCode[error.code] } : {};
  const valid = Object.entries(isMatch ? error.details : {}).filter(
    ([name, value]) => value !== null && typeof value === fields[name],
  );
  return Object.fromEntries(valid) as DetailsOf<Code>;
}

/** The requested version still exists, but has to be read from the archive. */
export function isArchivedVersion(error: unknown): boolean {
  return detailsOf(error, "NOT_FOUND").archived === true;
}

/** The change was refused because another client has claimed the file for a move. */
export function isBeingMoved(error: unknown): boolean {
  return detailsOf(error, "CONFLICT").claimed === true;
}

/** The server's TLS certificate was rejected, usually because the server belongs to another cluster. */
export function isUntrustedServer(error: unknown): boolean {
  return detailsOf(error, "CLUSTER_UNREACHABLE").isUntrusted === true;
}

/** The DataNode's disk has moved, and the SuperNode makes it wait until its former location is fenced off. */
export function isAwaitingFence(error: unknown): boolean {
  return detailsOf(error, "CLUSTER_WAITING").moved === true;
}

/** Why a change was refused on account of a mount's file locks, if it was. */
export function leaseRefusalOf(error: unknown): "blocked" | "full" | "gone" | undefined {
  const { lease } = detailsOf(error, "CONFLICT", "WRONG_STATE");
  return lease === "blocked" || lease === "full" || lease === "gone" ? lease : undefined;
}
