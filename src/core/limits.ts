/**
 * Limits that several files share, or that docs/reference/limits.md lists. A limit with one user is in that file.
 * test/core/limits.test.ts says how limits depend on each other.
 */

export const US_PER_MS = 1000;
export const KIB = 1024;
export const MIB = 1024 * KIB;

// ------------------------------------------------------------------------------------------------------- names
/** Length of a name, UTF-8 bytes. S3 allows 1,024 for a key and 63 for a bucket's name. */
export const PATH_BYTES_MAX = 1100;
/** Length of the name of a DataNode's zone or host. */
export const ZONE_CHARS_MAX = 64;
/** A DataNode's share of the files, relative to the other DataNodes. */
export const NODE_WEIGHT_MAX = 1_000;
/** User metadata of one version, keys and values together. Heads must stay small. */
export const METADATA_BYTES_MAX = 4 * KIB;
/** The content type and the author of one version together. */
export const TYPE_AND_AUTHOR_CHARS_MAX = 4 * KIB;
/** HTTP headers of one version, keys and values together. S3 has tags of up to 4 KiB. */
export const HEADERS_BYTES_MAX = 8 * KIB;
/**
 * The header of a version that is encrypted with a client's key (register/customer-key.ts). It takes up to 22 bytes for each
 * part.
 */
export const KEY_ENVELOPE_BYTES_MAX = 256 * KIB;

// ------------------------------------------------------------------------------------------------------ content
/** Content up to this size is sent with the accept and stored with the head. Larger content is cut into chunks. */
export const INLINE_BYTES_MAX = 64 * KIB;
/** The same for a store with one DataNode, or with thin rows (inline-limit.ts). */
export const LARGE_INLINE_BYTES_MAX = 255 * KIB;
/** The initial chunk size. It doubles for files that would need more than CHUNKS_MAX. Larger copies are no faster. */
export const CHUNK_BYTES_DEFAULT = 4 * MIB;
/** With direct shards, the chunks of S3's uploads are this many times as large, because each has the cost of k+m files. */
export const LARGE_CHUNK_FACTOR = 2;
export const CHUNK_BYTES_MAX = 64 * MIB;
/** The fewest data shards of an erasure code. With one, the shards would be copies. */
export const DATA_SHARDS_MIN = 2;
/** The most data shards of an erasure code. A read or a rebuild of one chunk needs so many DataNodes. */
export const DATA_SHARDS_MAX = 16;
/** The most parity shards of an erasure code. */
export const PARITY_SHARDS_MAX = 4;
/** The most shards or stripes in one request. */
export const SHARDS_ASKED_MAX = 256;
/** The most inline versions that a replica is asked to check in one request (P75). */
export const PIECES_ASKED_MAX = 256;
/** Chunks of one version; each takes 8 bytes in the head, or 12 with compression. */
export const CHUNKS_MAX = 32_768;
/** The size of a file whose size is known when its upload begins. */
export const FILE_BYTES_MAX: number = CHUNKS_MAX * CHUNK_BYTES_MAX;
/** Extents of one version. Each takes up to EXTENT_BYTES in the head besides its checksums. */
export const EXTENTS_MAX = 10_000;
export const EXTENT_BYTES = 40;
/** Parts of a multipart upload. */
export const PARTS_MAX = 10_000;
/** An unfinished upload is deleted this long after it began. */
export const UPLOAD_KEPT_MS = 7 * 24 * 3_600_000;
/** The latest date that JavaScript can represent, ms after 1970. The earliest is as far before 1970. */
export const DATE_MS_MAX = 8.64e15;
/** Earlier versions that a head keeps, not counting the current one. */
export const KEEP_VERSIONS_DEFAULT = 10;
/** Size of a stored head: the current version's extents, the history, and the list of recent operations. */
export const HEAD_BYTES_MAX = 1.25 * MIB;
/** With this many ranges of archived versions, an old one is discarded only if that leaves no gap. Each may take 16 bytes. */
export const ARCHIVED_RANGES_MAX = 2_000;
/** Mounts that can lock one file, or wait for its locks, at a time. */
export const LEASES_MAX = 128;
/** Byte ranges that can be locked in one file while several mounts use its locks. */
export const LEASED_LOCKS_MAX = 1024;
/** The locks of a mount can be taken over when it has not renewed them for this long. */
export const LEASE_MS = 20_000;

// ----------------------------------------------------------------------------------------------------- protocol
/** Partitions of the key space. The number never changes in the life of a cluster. */
export const PARTITIONS = 1024;
/** Replicas of a partition. */
export const REPLICAS_MAX = 9;
/** Servers may use the cached settings of a bucket for this long after reading them. */
export const SETTINGS_KNOWN_MS = 1_000;
/** The largest leap of a counter that a client or SuperNode believes, and the most that a DataNode allows (leap-budget.ts). */
export const COUNTER_LEAP_MAX = 2 ** 40;
/** How far ahead the durable ceiling is raised (P3): one small write per million ballots. */
export const CEILING_STEP = 2 ** 20;

// ------------------------------------------------------------------------------------------------------- queues
/** Operations that wait for one file at one coordinator. Further ones are refused with OVERLOADED. */
export const FILE_QUEUE_MAX = 1024;
/** Bytes written to a session that the socket has not taken yet. At this limit, writing pauses until the socket drains. */
export const SESSION_BUFFER_BYTES_MAX = 16 * MIB;
/** Size of one message of a session, well below the receiver's limit. */
export const BATCH_BYTES_MAX = 1 * MIB;
/** The largest message that a server accepts. */
export const MESSAGE_BYTES_MAX = 4 * MIB;
/** Accounts and revoked keys of a secure cluster. They are in the map, which every server gets whenever it changes. */
export const ACCOUNTS_MAX = 1_000;
/** The S3 users of a cluster. The same limit applies to groups, to named policies and to service accounts. */
export const USERS_MAX = 10_000;
/** The people of an LDAP directory who have a key or a recent session. */
export const LDAP_PEOPLE_MAX = 20_000;
/** How often a gateway compares those people with the directory. Two periods fit into the 90 s within which access ends. */
export const LDAP_CHECK_MS = 40_000;
/** The size of all users, groups, named policies and service accounts together, after compression. */
export const USERS_BYTES_MAX = 4 * MIB;
/** Their size before compression, and the size of a file that `qdfs user import` reads. */
export const USERS_TEXT_BYTES_MAX = 64 * MIB;
/** The named policies that are attached to one user or one group. */
export const ATTACHED_POLICIES_MAX = 100;
/** A gateway may use the users that it has read for this long after the read began. A change waits as long before it returns. */
export const USERS_KNOWN_MS = 1_000;
/** Size of one answer to a control call: the longest page of a listing with the longest paths. */
export const CONTROL_REPLY_BYTES_MAX = 16 * MIB;
/** Requests in one batch of a replica: one SQLite transaction and one fsync. Neither fewer nor waiting for more is faster. */
export const COMMIT_REQUESTS_MAX = 4096;
/** Entries in one answer of the change log. */
export const CHANGES_MAX = 2000;
/** Entries of a change log that a DataNode examines at a time. */
export const CATCH_UP_BATCH = 500;
/** Suspicious files that wait to be checked, about 200 bytes each. Further ones are left to the scrub. */
export const SUSPECTED_FILES_MAX = 20_000;
/** Files that one repair call may name. */
export const REPAIR_PATHS_MAX = 100;
/** Entries on one page of a listing. */
export const LIST_PAGE_MAX = 5000;
/** Chunks that a transfer moves at a time. 3 copies of 4 chunks of 4 MiB stay below the client's 200 MiB. More are no faster. */
export const CHUNKS_IN_FLIGHT = 4;
/** Buffers of one transfer, bytes in total, including the one that is being filled. A copy is two transfers. */
export const TRANSFER_BUFFER_BYTES_MAX = 16 * MIB;
/** Chunks of ordinary size that a client has read and not yet sent, of all its uploads together. */
export const UPLOAD_BYTES_MAX = 48 * MIB;
/** Besides that, for chunks whose content arrives slowly, if they cannot spill to a disk. */
export const UPLOAD_RESERVE_BYTES_MAX = 256 * MIB;
/** Slow uploads spill only to a disk with this much free space. */
export const SPILL_FREE_BYTES_MIN = 256 * MIB;
/** Bytes that a client has fetched and its readers have not taken yet, of all its downloads together. */
export const DOWNLOAD_BYTES_MAX = 128 * MIB;
/** What a download may always hold besides that. */
export const DOWNLOAD_PIECE_BYTES = 64 * KIB;
/** How long a new request waits for memory, before it is refused. */
export const REQUEST_MEMORY_WAIT_MS = 10_000;
/** How long a transfer in progress waits for the memory for a whole chunk. */
export const CHUNK_MEMORY_WAIT_MS = 50_000;
/** How often a read of the current version starts over if that version is replaced and dropped while it is being read. */
export const RACE_ATTEMPTS_MAX = 5;
/** Files that a recursive command processes at a time. */
export const FILES_IN_FLIGHT = 64;
/** The number of archived versions that one request reads (P37). */
export const ARCHIVE_READ_MAX = 256;

// --------------------------------------------------------------------------------- changes of configurations
/** Partitions that change at a time. Each replica scans its files once for all changes that begin together. */
export const PARTITIONS_CHANGING_MAX = 256;
/** Files or chunks per page of a scan: less than 4 ms of work. Pages of 4,096 delay other requests by up to 33 ms. */
export const SCAN_PAGE_MAX = 512;
/** The most files that one DataNode migrates per second while clients are active. Without clients there is no limit. */
export const MIGRATION_FILES_PER_SEC = 2_000;
/** The most bytes that one DataNode rebalances per second, unless `--rebalance-rate` sets another limit. */
export const MIGRATION_BYTES_PER_SEC = 256 * MIB;
/** Chunks that one request asks a DataNode to fetch. */
export const TAKE_CHUNKS_MAX = 4;

// -------------------------------------------------------------------------------------------------------- times
/** Time limit of an operation, unless the caller gives one. */
export const OPERATION_BUDGET_MS = 30_000;
/** How long a coordinator waits for replicas before it answers QUORUM_UNAVAILABLE, with the numbers. */
export const QUORUM_TIMEOUT_MS = 1_500;
/** If a coordinator is silent for this long, the change is sent to another replica: same operation id, next attempt number. */
export const HEDGE_MS = 250;
/** HEDGE_MS for reads, until enough latencies were observed. Also how often a waiting read is checked. */
export const READ_HEDGE_MS = 80;
/** A prepare that is unanswered for this long goes to one more replica, until enough latencies were observed. */
export const PREPARE_HEDGE_MS = 50;
/** After a quorum has become impossible, how long to wait for answers under way, so that the error counts them. */
export const LAST_ANSWERS_MS = 20;
/** Pause before reconnecting to a server that refuses: random between half and all of base × 2^tries, up to the maximum. */
export const RECONNECT_BASE_MS = 50;
export const RECONNECT_MAX_MS = 1_000;
/** Time limit of a connection attempt. */
export const CONNECT_MS = 4_000;
/** How long a client retries after definite failures before it reports one. Too few replicas are reported within about 5 s. */
export const UNAVAILABLE_TIMEOUT_MS = 3_000;
/** Pause before a failed replica is asked again: random between half and all of base × 2^tries, up to the maximum. */
export const RETRY_BASE_MS = 25;
export const RETRY_MAX_MS = 400;
/** How long to wait for a server that is only asked whether it answers, or what it holds. */
export const PROBE_MS = 500;
/** If buffers run out, a chunk that is already durable at W may keep its buffer for this long to reach the remaining replicas. */
export const CHUNK_STRAGGLE_MS = 1_000;
/** Time limit of a control call. */
export const CONTROL_CALL_MS = 5_000;
/** If there is nothing new, a watch is answered after this long, well within CONTROL_CALL_MS. */
export const WATCH_WAIT_MS = 2_500;
/** A SuperNode holds back its answer to the report of a gateway for at most this long, well within HTTP_IDLE_MS. */
export const REPORT_WAIT_MS = 50_000;
/** If the catalogue of one of several SuperNodes is older than this, callers turn to another. */
export const CATALOGUE_BEHIND_MS = 10_000;
/** Erasures kept in a change log. A reader that is further behind misses the older ones. */
export const ERASED_KEPT_MAX = 65_536;
/** Time between two heartbeats of a DataNode. */
export const HEARTBEAT_MS = 500;
/** A DataNode may vanish this often before it is held back (cluster/health/flap-damping.ts). */
export const FLAPS_FREE = 2;
/** It is held back until it has been steady for this long. The time doubles with every further flap, up to the maximum. */
export const FLAP_HOLD_MS = 5_000;
export const FLAP_HOLD_MS_MAX = 60_000;
/** A DataNode follows a generation at most this much above its own (P17). A damaged number could use up all generations. */
export const GENERATION_LEAP_MAX = 1_000;
/** Pause between two tries of a SuperNode to make enough DataNodes follow it. */
export const RECOVERY_RETRY_MS = 500;
/** If there is nothing new, a request for the change log is answered after this long. */
export const CHANGES_WAIT_MS = 1_000;
/** A DataNode that catches up waits this long for recent writes, which usually arrive by themselves. */
export const CATCH_UP_GRACE_MS = 500;
/** A DataNode with fewer operations per second than this is idle. */
export const QUIET_OPERATIONS_PER_SEC = 50;
/** Time limits for a DataNode to fetch all data of one file, and a few chunks, from the others. After that it is asked again. */
export const COMPLETE_MS = 10_000;
export const TAKE_MS = 10_000;
/** `drain`, `replace` and similar commands fail after this long without progress, if the cluster names a reason. */
export const STALLED_CHANGE_MS = 120_000;
/** The same if the reason is damage that the DataNodes have not been able to repair. */
export const UNREPAIRED_DAMAGE_MS = 20_000;
/** A DataNode that has left a partition drops its data after this long, when clients know the new map. */
export const LEFT_PARTITION_MS = 60_000;
/** A DataNode's copies are re-created elsewhere after this downtime: longer than a reboot, before a second failure is likely. */
export const REPLACE_AFTER_MS = 600_000;
/** How long a SuperNode that is being rebuilt waits for enough DataNodes to follow it. */
export const RECOVERY_TIMEOUT_MS = 60_000;
/** What the audit log records and how large it may grow, unless flags say otherwise. */
export const AUDIT_DEFAULTS = { noted: "writes", sizeBytesMax: 4 * 2 ** 30 } as const;
/** How often the SuperNode checks the progress of changes. */
export const REBALANCE_LOOK_MS = 100;
/** How long a deleted file stays in the trash, unless the policy says otherwise. */
export const TOMBSTONE_GRACE_DEFAULT_MS = 7 * 24 * 3_600_000;
/** How long a chunk that no version names is kept, unless the policy says otherwise. New chunks of its upload extend it. */
export const ORPHAN_AGE_DEFAULT_MS = 3_600_000;
/** How long the write of a chunk waits for space that is being freed (P60). Many S3 clients give up after 60 s. */
export const FREEING_WAIT_MS = 50_000;
/** Chunk owners that one DataNode examines per second. Collecting garbage is a background job. */
export const GARBAGE_OWNERS_PER_SEC = 200;
/** After SIGTERM, how long requests in progress may take before the process ends anyway. */
export const DRAIN_MS = 10_000;
/** How long `qdfs up` waits until its servers are ready. */
export const CLUSTER_START_MS = 30_000;
/** A transfer of one chunk whose server shows no sign of life for this long is aborted and repeated elsewhere. */
export const CHUNK_STALL_MS = 5_000;
/** Status line and headers of an HTTP response. */
export const HTTP_HEAD_BYTES_MAX = 16 * KIB;
/** Body of an HTTP error response. */
export const HTTP_FAILURE_BYTES_MAX = 64 * KIB;
/** The server closes an HTTP connection that is idle for this long, which is more than it takes to store a chunk. */
export const HTTP_IDLE_MS = 60_000;

// ---------------------------------------------------------------------------------------------------- catalogue
/** An alarm is raised for a DataNode with less free space than this, well before it refuses data at FREE_BYTES_MIN. */
export const LOW_SPACE_BYTES = 512 * MIB;
/** Events that a SuperNode remembers, about 150 bytes each. */
export const EVENTS_KEPT_MAX = 10_000;

// ------------------------------------------------------------------------------------------------------ storage
/** If less space than this is free, a DataNode refuses new data. The rest is for the change log, settles and deletes. */
export const FREE_BYTES_MIN = 64 * MIB;
/** If the disk is full and the database has fewer reusable bytes than this, small files are refused, too. */
export const REUSABLE_BYTES_MIN = FREE_BYTES_MIN / 8;
/** The free space for rewriting a database. The copy may be slightly larger than the pages in use, and others need room, too. */
export function rewriteRoomBytes(usedBytes: number): number {
  return Math.ceil(usedBytes * 1.01) + 4 * MIB;
}
/** Disk space that a server holds in a file, for the time when another program has filled the disk (storage/files/reserve.ts). */
export const DATANODE_RESERVE_BYTES = 16 * MIB;
export const SUPERNODE_RESERVE_BYTES = 8 * MIB;

// -------------------------------------------------------------------------------------------------------- scrub
/** Every stored byte is read again within this time (`--scrub-period`): well before a second copy is likely to be damaged. */
export const SCRUB_PERIOD_MS = 14 * 24 * 3_600_000;

// ------------------------------------------------------------------------------------------------------ clocks
/** How often a DataNode reads the clocks of the other machines (P59). */
export const CLOCK_CHECK_MS = 2_000;
/** Clocks that differ by at most this much agree. */
export const CLOCK_AGREEMENT_MS = 60_000;
/** With one or two machines, a larger jump of the clock needs an operator's confirmation. */
export const CLOCK_JUMP_MS_MAX = 15 * 60_000;
/** With one or two machines, a longer time without a running server counts as a jump of the clock. */
export const CLOCK_OFF_MS_MAX = 70 * 24 * 3_600_000;

// ---------------------------------------------------------------------------------------------------------- S3
/** Difference between the clocks of a client and a gateway. */
export const S3_SKEW_MS_MAX = 15 * 60_000;
/** How long a connection may be idle. Proxies close theirs earlier, so they never send a request on a closed one. */
export const S3_IDLE_MS = 2 * 60_000;
/** A body is cut off if its client sends nothing for this long, because it takes up memory that other uploads need. */
export const S3_SILENT_MS = 60_000;
/** With N = 1, how long a request waits for a DataNode that is overloaded or restarting, before it fails with 503. */
export const S3_SOLE_REPLICA_MS = 15_000;
/** How long a presigned URL may be valid. */
export const S3_PRESIGNED_SEC_MAX = 7 * 24 * 3_600;

// ------------------------------------------------------------------------------------------------------- tools
/** Time limit for a server to answer `qdfs doctor`. */
export const DOCTOR_ANSWER_MS = 2_000;
/** Violations that a verdict shows, one per file. */
export const CHECK_VIOLATIONS_MAX = 10;

/** The OpenID Connect providers of a gateway. */
export const PROVIDERS_MAX = 32;
/** The longest session of somebody who signs in through such a provider. Revocations must be kept for this long. */
export const PROVIDER_SESSION_MS_MAX: number = 7 * 24 * 3_600_000;
/** The record of recent sign-ins has at most this many subjects, and shows each for this long. */
export const RECENT_SIGN_INS_MAX = 1_000;
export const RECENT_SIGN_IN_MS: number = 30 * 24 * 3_600_000;

// ----------------------------------------------------------------------------------------------------- history
/** The longest history that a bucket can keep: a hundred years. */
export const KEEP_MS_MAX: number = 100 * 366 * 86_400_000;
