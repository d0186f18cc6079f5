/** Limits of the tools `qdfs bench`, `doctor` and `check`, and of the S3 protocol. Those of the system are in limits.ts. */

const KIB = 1024;
const MIB = 1024 * KIB;

// -------------------------------------------------------------------------------------------------------- bench
/** Operations in progress in one bench process. Below the session's limit, so that the bench never measures its own refusals. */
export const BENCH_IN_FLIGHT_MAX = 16 * KIB;
/** Content size of one operation. Each operation in progress holds its content in memory. */
export const BENCH_SIZE_BYTES_MAX = 64 * MIB;
/** Files of a run. Their paths are held in memory, about 100 bytes each. */
export const BENCH_FILES_MAX = 10_000_000;
/** Files that the preload writes at a time: enough to fill group commits. */
export const BENCH_PRELOAD_IN_FLIGHT = 64;

/** Client processes of one run (`--procs`). Each takes about 60 MB and a connection to every node. */
export const BENCH_PROCESSES_MAX = 128;
/** Rows in a run's time series: one per second for up to an hour, longer intervals for longer runs. */
export const BENCH_SERIES_ROWS_MAX = 3_600;
/** Time limit for client processes to start and connect, when all of them start at once. */
export const BENCH_PROCESS_START_MS = 60_000;
/** The start time is announced this long in advance, so that all client processes begin at the same moment. */
export const BENCH_START_LEAD_MS = 50;
/** How often each client process is asked for its clock. The narrowest answer bounds the error of its times. */
export const BENCH_CLOCK_QUESTIONS = 30;

/** Operations that `--check` keeps in memory, about 150 bytes each. */
export const BENCH_HISTORY_MAX = 2_000_000;
/** Entries of listings that it keeps, about 100 bytes each. */
export const BENCH_LISTED_ENTRIES_MAX = 1_000_000;

// ------------------------------------------------------------------------------------------------------- doctor
/** Time limit for a server to report its clock, and number of questions. The fastest answer gives the best bound. */
export const DOCTOR_ANSWER_MS = 2_000;
export const DOCTOR_CLOCK_QUESTIONS = 3;
/** Files whose replicas are compared by default, which takes about two seconds. */
export const DOCTOR_FILES_DEFAULT = 10_000;
export const DOCTOR_FILES_IN_FLIGHT = 256;
/** A replica that is behind is checked again after this long, because the write may still have been on its way. */
export const DOCTOR_LOOK_AGAIN_MS = 1_500;
/** Examples that a finding lists. */
export const DOCTOR_EXAMPLES_MAX = 10;
/** A larger difference between clocks, beyond the measurement error, is reported, because it shows in listings. */
export const DOCTOR_CLOCK_SKEW_MS = 1_000;
/** Tokens that nobody has used for this long are reported, and those in use that expire within this time. */
export const DOCTOR_TOKEN_UNUSED_MS = 90 * 24 * 3_600_000;
export const DOCTOR_TOKEN_ENDS_MS = 14 * 24 * 3_600_000;
/** A DataNode that uses more than this share of its capacity is reported. */
export const DOCTOR_FILLING_SHARE = 0.9;

// ------------------------------------------------------------------------------------------------------- checks
/** Steps beyond one per operation that may be spent on judging one file, and all files of a history: seconds, not hours. */
export const CHECK_FILE_STEPS_MAX = 1_000_000;
export const CHECK_STEPS_MAX = 5_000_000;
/** Steps per attempt to leave operations out of a violation, and number of attempts. What remains is shown as it is. */
export const CHECK_SHRINK_STEPS_MAX = 20_000;
export const CHECK_SHRINK_TRIES_MAX = 300;
/** Characters of visited positions that the search of one file remembers. */
export const CHECK_MEMORY_CHARACTERS_MAX = 64 * MIB;
/** Operations and entries of listings that `qdfs check` accepts. They are held in memory, about 300 bytes each. */
export const CHECK_RECORDS_MAX = 5_000_000;
/** Violations that a verdict shows, one per file. */
export const CHECK_VIOLATIONS_MAX = 10;

// ---------------------------------------------------------------------------------------------------------- S3
/** Difference between the clocks of a client and a gateway. */
export const S3_SKEW_MS_MAX = 15 * 60_000;
/** A connection is closed if nothing moves on it for this long. The client has gone, or it reads less than 7 KiB a second. */
export const S3_STALLED_MS = 10 * 60_000;
/** How long a connection may be idle. Proxies close theirs earlier, so they never send a request on a closed one. */
export const S3_IDLE_MS = 2 * 60_000;
/** A body is cut off if its client sends nothing for this long, because it takes up memory that other uploads need. */
export const S3_SILENT_MS = 60_000;
/** A thread hashes bodies that are larger than a block. The blocks are the memory that it shares with the main thread. */
export const HASH_BLOCK_BYTES = 256 * KIB;
export const HASH_BLOCKS = 16;
/** How long a presigned URL may be valid. */
export const S3_PRESIGNED_SEC_MAX = 7 * 24 * 3_600;
/** Size of an XML document. 1,000 names of 1,024 bytes must fit, even if each byte is written as six: `&quot;`. */
export const XML_BYTES_MAX = 1_000 * (6 * 1_024 + 256);
/** Elements of a document. 10,000 parts with an ETag and all kinds of checksums have 80,000. */
export const XML_TAGS_MAX = 100_000;
export const XML_DEPTH_MAX = 16;
/** The line before a chunk of an upload: its size and its signature, about 90 bytes. */
export const CHUNK_LINE_BYTES_MAX = 256;
/** The lines after the last chunk: checksums and a signature. */
export const TRAILER_BYTES_MAX = 4 * KIB;
/** Everything before the file in a form. */
export const FORM_BYTES_MAX = 20 * KIB;
