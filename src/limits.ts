/**
 * Limits of a cluster, with units and reasons. test/limits.test.ts says how they depend on each other. A limit that only concerns
 * one file may be there instead.
 */

const KIB = 1024;
const MIB = 1024 * KIB;

// ------------------------------------------------------------------------------------------------------- names
/** Length of a name, UTF-8 bytes. S3 allows 1,024 for a key and 63 for a bucket's name. */
export const PATH_BYTES_MAX = 1100;
/** Length of the name of a DataNode's zone or host. */
export const ZONE_CHARS_MAX = 64;
/** A DataNode's share of the files, relative to the other DataNodes. */
export const NODE_WEIGHT_MAX = 1_000;
/** User metadata of one version, keys and values together. Heads must stay small. */
export const METADATA_BYTES_MAX = 4 * KIB;
/** HTTP headers of one version, keys and values together. S3 has tags of up to 4 KiB. */
export const HEADERS_BYTES_MAX = 8 * KIB;

// ------------------------------------------------------------------------------------------------------ content
/** Content up to this size is sent with the accept and stored with the head. Larger content is cut into chunks. */
export const INLINE_BYTES_MAX = 64 * KIB;
/** The initial chunk size. It doubles for files that would need more than CHUNKS_MAX. Larger chunks are no faster. */
export const CHUNK_BYTES_DEFAULT = 4 * MIB;
export const CHUNK_BYTES_MAX = 64 * MIB;
/** Chunks of one version; each takes 8 bytes in the head. */
export const CHUNKS_MAX = 32 * KIB;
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
/** Size of the history in a head, bytes. The oldest versions are dropped first. */
export const HISTORY_BYTES_MAX = 512 * KIB;
/** Size of a stored head: the current version's extents, the history, and the list of recent operations. */
export const HEAD_BYTES_MAX = 1.25 * MIB;

// ----------------------------------------------------------------------------------------------------- protocol
/** Partitions of the key space. The number never changes in the life of a cluster. */
export const PARTITIONS = 1024;
/** Replicas of a partition. */
export const REPLICAS_MAX = 7;
/** Servers may use the cached settings of a bucket for this long after reading them. */
export const SETTINGS_KNOWN_MS = 1_000;
/** Operation ids that a head remembers (P12). With more concurrent writers of ONE file, some must send their operation again. */
export const WINDOW_OPERATIONS = 32;
/** The largest leap of a counter that a client or SuperNode believes, and the most that a DataNode allows (leap-budget.ts). */
export const COUNTER_LEAP_MAX = 2 ** 40;
/** How far ahead the durable ceiling is raised (P3): one small write per million ballots. */
export const CEILING_STEP = 2 ** 20;
/** Inline bytes of combined changes (P38) in one accept, not counting those of the first. */
export const COMBINED_BYTES_MAX = 256 * KIB;
/** Promises that are kept one by one (P2) until an accept follows. An evicted promise raises the floor of its bucket. */
export const PROMISES_MAX = 64 * KIB;
export const PROMISE_BUCKETS = 4096;

// ------------------------------------------------------------------------------------------------------- queues
/** Operations that wait for one file at one coordinator. Further ones are refused with OVERLOADED. */
export const FILE_QUEUE_MAX = 1024;
/** Operations in progress at one coordinator. */
export const COORDINATOR_OPERATIONS_MAX = 16 * KIB;
/** Requests in flight on one session. Further ones fail with OVERLOADED at the sender. */
export const SESSION_IN_FLIGHT_MAX = 64 * KIB;
/** Bytes written to a session that the socket has not taken yet. At this limit, writing pauses until the socket drains. */
export const SESSION_BUFFER_BYTES_MAX = 16 * MIB;
/** Size of one message of a session, well below the receiver's limit. */
export const BATCH_BYTES_MAX = 1 * MIB;
/** The largest message that a server accepts. */
export const MESSAGE_BYTES_MAX = 4 * MIB;
/** Distinct configurations that are cached in decoded form, about 400 bytes each: those of one map, and of some before it. */
export const INTERNED_MAX = 4 * KIB;
/** Largest encoded configuration that is cached, bytes. One with two sets of REPLICAS_MAX replicas is smaller. */
export const INTERNED_BYTES_MAX = 128;
/** Hints about chosen values that wait for a batch. Further ones are dropped, which at worst makes a read slower. */
export const HINTS_MAX = 4 * KIB;
/** Accounts and revoked keys of a secure cluster. They are in the map, which every server gets whenever it changes. */
export const ACCOUNTS_MAX = 1_000;
/** Size of the request of a control call over HTTP: a repair call with the longest paths takes 110 KB. */
export const CONTROL_REQUEST_BYTES_MAX = 1 * MIB;
/** Size of one answer to a control call: the longest page of a listing with the longest paths. */
export const CONTROL_REPLY_BYTES_MAX = 16 * MIB;
/** Requests in one batch of a replica: one SQLite transaction and one fsync. Neither fewer nor waiting for more is faster. */
export const COMMIT_REQUESTS_MAX = 4096;
/** Requests that wait for the next batches of a replica. Further ones are refused with OVERLOADED. */
export const REPLICA_QUEUE_MAX = 64 * KIB;
/** Heads and inline bytes of the waiting requests. A stalled disk must not fill the memory with new writes. */
export const REPLICA_QUEUE_BYTES_MAX = 128 * MIB;
/** Overwritten files that a replica remembers, to trim old versions when the new one is known to be chosen. */
export const SUPERSEDED_MAX = 64 * KIB;
/** Recent accepts whose files a DataNode keeps in memory (up to twice as many) for readers that follow its log closely. */
export const RECENT_ACCEPTS = 32 * KIB;
/** Tombstones that a DataNode watches at a time. The others wait in its change log. */
export const TOMBSTONES_WATCHED_MAX = 64 * KIB;
/** Uploads with unreferenced chunks that a store watches at a time. The others are found in a later round. */
export const ORPHANS_WATCHED_MAX = 16 * KIB;
/** Erasures kept in a change log. A reader that is further behind misses the older ones. */
export const ERASED_KEPT_MAX = 64 * KIB;
/** Entries in one answer of the change log. */
export const CHANGES_MAX = 2000;
/** Entries of a peer's change log that a DataNode examines at a time to catch up, and files that it fetches at a time. */
export const CATCH_UP_BATCH = 500;
export const CATCH_UP_IN_FLIGHT = 16;
/** Items that an alarm lists one by one. */
export const ALARMS_MAX = 20;
/** Recent findings of damage that a DataNode remembers for reports, about 300 bytes each. */
export const FINDINGS_MAX = 200;
/** Files and chunks that a DataNode repairs at a time. Repair is a background job. */
export const FILE_REPAIRS_IN_FLIGHT = 4;
export const CHUNK_REPAIRS_IN_FLIGHT = 2;
/** Suspicious files that wait to be checked, about 200 bytes each. Further ones are left to the scrub. */
export const SUSPECTED_FILES_MAX = 20_000;
/** Reports per second that a client sends about replicas that are merely behind. Under load, these are common. */
export const BAD_COPY_REPORTS_PER_SEC = 10;
/** Files that one repair call may name. */
export const REPAIR_PATHS_MAX = 100;
/** Entries on one page of a listing. */
export const LIST_PAGE_MAX = 5000;
/** Chunks that a transfer moves at a time. 3 copies of 4 chunks of 4 MiB stay below the client's 200 MiB. More are no faster. */
export const CHUNKS_IN_FLIGHT = 4;
/** Chunks that a client sends at a time, of all its uploads together. */
export const CHUNKS_SENT_MAX = 4;
/** Chunks that a client fetches before they are needed, for all its downloads together. */
export const CHUNKS_AHEAD_MAX = 16;
/** Buffers of one transfer, bytes in total, including the one that is being filled. A copy is two transfers. */
export const TRANSFER_BUFFER_BYTES_MAX = 16 * MIB;
/** Chunks that a client has read and not yet sent, of all its uploads together. */
export const UPLOAD_BYTES_MAX = 48 * MIB;
/** Chunk bodies that a DataNode receives in one piece at a time. Beyond this limit they arrive in small pieces. */
export const BODIES_WHOLE_BYTES_MAX = 64 * MIB;
/** Chunk bytes that a process moves before it requests a garbage collection. At 24 MiB, this takes a third of its CPU time. */
export const COLLECT_EVERY_BYTES = 64 * MIB;
/** How often a read of the current version starts over if that version is replaced and dropped while it is being read. */
export const OVERTAKEN_TRIES_MAX = 5;
/** Files that a recursive command processes at a time. */
export const FILES_IN_FLIGHT = 64;

// --------------------------------------------------------------------------------- changes of configurations
/** Partitions that change at a time. Each replica scans its files once for all changes that begin together. */
export const PARTITIONS_CHANGING_MAX = 256;
/** Files or chunks per page of a scan: less than 4 ms of work. Pages of 4,096 delay other requests by up to 33 ms. */
export const SCAN_PAGE_MAX = 512;
/** Files and groups of chunks that one DataNode copies at a time for a change, and its limits per second. */
export const MIGRATION_FILES_IN_FLIGHT = 8;
export const MIGRATION_FILES_PER_SEC = 2_000;
export const MIGRATION_BYTES_PER_SEC = 64 * MIB;
/** Share of these limits at which copying begins (25 files per second), and its minimum however slow everything is (8). */
export const MIGRATION_SHARE_FIRST = 1 / 80;
export const MIGRATION_SHARE_MIN = 1 / 250;
/** Changing partitions that a status lists. */
export const JOINT_SHOWN_MAX = 20;
/** A change is stuck if nothing was copied for this long (`qdfs doctor`). Missing chunks were requested many times by then. */
export const STANDSTILL_MS = 120_000;
/** Chunks that one request asks a DataNode to fetch. */
export const TAKE_CHUNKS_MAX = 4;

// ----------------------------------------------------------------------------------------------- anti-entropy
/** Files or chunks in the ranges that are compared first, and the number of parts that a differing range is split into. */
export const COMPARE_PAGE = 4 * KIB;
export const COMPARE_FAN_OUT = 16;
/** Names that a replica examines for one question, and ranges in its answer. */
export const COMPARE_LOOK_MAX = 4 * KIB;
export const COMPARE_RANGES_MAX = 64;
/** Time for one such answer. Each step waits for the current commit, and the asking side waits only for CONTROL_CALL_MS. */
export const COMPARE_ANSWER_MS = 1_000;
/** Names that are read at a time, and files examined in one turn of the event loop, which takes about a millisecond. */
export const COMPARE_SLICE = 256;
export const COMPARE_TURN = 24;
/** Names per second that a DataNode compares: RETURN once with its peers after a restart, STEADY all the time from then on. */
export const COMPARE_RETURN_PER_SEC = 4_000;
export const COMPARE_STEADY_PER_SEC = 500;
/** Slowdown while clients are active. 500 names per second double the p99 latency of a light load on five DataNodes. */
export const COMPARE_BUSY_FACTOR = 8;
/** A difference is checked again after this long, because the file may just have been written. */
export const COMPARE_AGAIN_MS = 2_000;
/** Differences examined at a time, and bytes per second that are fetched to repair them. */
export const COMPARE_REPAIRS_IN_FLIGHT = 8;
export const COMPARE_BYTES_PER_SEC = 32 * MIB;
/** Pause between two comparisons with all peers, and before an interrupted comparison continues. */
export const COMPARE_PAUSE_MS = 30_000;
export const COMPARE_RETRY_MS = 5_000;

// -------------------------------------------------------------------------------------------------------- times
/** Time limit of an operation, unless the caller gives one. */
export const OPERATION_BUDGET_MS = 30_000;
/** How long a coordinator waits for replicas before it answers QUORUM_UNAVAILABLE, with the numbers. */
export const QUORUM_PATIENCE_MS = 1_500;
/** If a coordinator is silent for this long, the change is sent to another replica: same operation id, next attempt number. */
export const HEDGE_MS = 250;
/** The same limit if the coordinator answers other requests. It may have many earlier writers of the file to serve. */
export const BUSY_PATIENCE_MS = 1_000;
/** HEDGE_MS for reads, until enough latencies were observed. Also how often a waiting read is checked. */
export const READ_HEDGE_MS = 80;
/** A prepare that is unanswered for this long goes to one more replica, until enough latencies were observed. */
export const PREPARE_HEDGE_MS = 50;
/** After a quorum has become impossible, how long to wait for answers under way, so that the error counts them. */
export const LAST_ANSWERS_MS = 20;
/** A session is silent if a request is unanswered and nothing has arrived for this long. Others are then asked first. */
export const SILENT_MS = 200;
/** A session sends a ping if a request is unanswered and nothing has arrived for this long. */
export const SESSION_PING_MS = 100;
/** If pings are not answered for this long, the session is closed and opened again (a stalled runtime, a frozen peer). */
export const SESSION_STALL_MS = 4_000;
/** A client loses its session if the buffer is full and it reads none of the waiting answers for this long. */
export const SLOW_READER_MS = 10_000;
/** Backoff after a conflict: random between 0 and base × 2^tries, up to the maximum. */
export const CONFLICT_BACKOFF_BASE_MS = 2;
export const CONFLICT_BACKOFF_MAX_MS = 200;
/** Pause before reconnecting to a server that refuses: random between half and all of base × 2^tries, up to the maximum. */
export const RECONNECT_BASE_MS = 50;
export const RECONNECT_MAX_MS = 1_000;
/** How often a DataNode says that it still waits to be admitted. */
export const JOIN_REMINDER_MS = 30_000;
/** A session stops dialing an address after this many failures in a row (about 45 s) if no request needed it meanwhile. */
export const UNUSED_DIALS_MAX = 60;
/** Time limit of a connection attempt. */
export const CONNECT_MS = 4_000;
/** How long a client retries after definite failures before it reports one. Too few replicas are reported within about 5 s. */
export const UNAVAILABLE_PATIENCE_MS = 3_000;
/** Pause before a failed replica is asked again: random between half and all of base × 2^tries, up to the maximum. */
export const RETRY_BASE_MS = 25;
export const RETRY_MAX_MS = 400;
/** A client that uses a cluster map older than this fetches it again in the background, with the load hints. */
export const MAP_MAX_AGE_MS = 5_000;
/** Half-life of a load hint. The client's own measurements gradually replace it. */
export const LOAD_HINT_HALF_LIFE_MS = 3_000;
/** How long to wait for a server that is only asked whether it answers, or what it holds. */
export const PROBE_MS = 500;
/** A chunk read that is unanswered for this long, or four times the usual time if longer, is repeated at another replica. */
export const CHUNK_HEDGE_MS = 500;
/** If buffers run out, a chunk that is already durable at W may keep its buffer for this long to reach the remaining replicas. */
export const CHUNK_STRAGGLE_MS = 1_000;
/** A DataNode that exceeded this limit gets chunks only where W needs it, for this long. Repair brings it the others. */
export const CHUNK_LAGGARD_MS = 10_000;
/** How long a closing client waits for the remaining copies of chunks that are durable at W. */
export const CLOSE_PATIENCE_MS = 1_000;
/** How long a client tries to reach a cluster before it reports CLUSTER_UNREACHABLE. Users wait for that less than 5 s. */
export const REACH_CLUSTER_MS = 4_500;
/** How long a client that has the map looks for a SuperNode. A live one answers a listing within LISTING_WAIT_MS. */
export const REACH_SUPERNODE_MS = 4_300;
/** The time between pings on a gRPC connection, and how long to wait for the answer before it is closed. */
export const KEEPALIVE_MS = 10_000;
export const KEEPALIVE_TIMEOUT_MS = 5_000;
/** Control calls in progress on one gRPC connection. Further ones wait. */
export const CONTROL_CALLS_MAX = 2;
/** Time limit of a control call. */
export const CONTROL_CALL_MS = 5_000;
export const HEARTBEAT_MS = 500;
/** Levels of phi (cluster/phi-detector.ts): one silence in a hundred, or in a hundred million, would still end by itself. */
export const SUSPECT_PHI = 2;
export const DOWN_PHI = 8;
/** Heartbeat intervals that phi is computed from. With fewer than the minimum, HEARTBEAT_MS is taken instead. */
export const PHI_INTERVALS = 100;
export const PHI_INTERVALS_MIN = 10;
/** The mean interval is taken to be between HEARTBEAT_MS and this. */
export const PHI_MEAN_MS_MAX = 1_000;
/** Bounds of the mean lateness. With them, a node is suspect after 1.7 to 3.3 s of silence, and down after 5.1 to 10.2 s. */
export const PHI_LATENESS_MS_MIN = 250;
export const PHI_LATENESS_MS_MAX = 500;
/** After this much silence, every node is down. */
export const DOWN_AFTER_MS_MAX = PHI_MEAN_MS_MAX + DOWN_PHI * Math.LN10 * PHI_LATENESS_MS_MAX;
/** A DataNode may vanish this often before it is held back (cluster/flap-damping.ts). */
export const FLAPS_FREE = 2;
/** It is held back until it has been steady for this long. The time doubles with every further flap, up to the maximum. */
export const FLAP_HOLD_MS = 5_000;
export const FLAP_HOLD_MS_MAX = 60_000;
/** After this long without a flap, all earlier ones are forgotten. */
export const FLAP_MEMORY_MS = 600_000;
/** Size of a SuperNode's backup. A map fits an answer, and a backup file is not much larger. */
export const BACKUP_BYTES_MAX = CONTROL_REPLY_BYTES_MAX;
/** A DataNode follows a generation at most this much above its own (P17). A damaged number could use up all generations. */
export const GENERATION_LEAP_MAX = 1_000;
/** More DataNode numbers than a SuperNode that lost its disk can have assigned without anyone else hearing of them. */
export const NODE_NUMBERS_LOST_MAX = 1_000;
/** How long a SuperNode that is being rebuilt waits for enough DataNodes to follow it, and the pause between two tries. */
export const RECOVERY_PATIENCE_MS = 60_000;
export const RECOVERY_RETRY_MS = 500;
/** How long one try waits for answers. Later answers count for the next try. */
export const RECOVERY_ANSWER_MS = 1_000;
/** How long a starting SuperNode waits for enough DataNodes of every replica set (P36). */
export const CLAIM_PATIENCE_MS = 5_000;
/** If there is nothing new, a request for the change log is answered after this long. */
export const CHANGES_WAIT_MS = 1_000;
/** How long a listing waits for the change logs before it reports what may be missing. */
export const LISTING_WAIT_MS = 3_000;
/** If fewer than W replicas report a change for this long, the SuperNode has it settled (P20). */
export const UNSETTLED_AFTER_MS = 1_000;
/** A DataNode that catches up waits this long for recent writes, which usually arrive by themselves. */
export const CATCH_UP_GRACE_MS = 500;
/** How often an idle DataNode checks whether it has missed anything. */
export const CATCH_UP_EVERY_MS = 60_000;
/** The same for a busy DataNode. After an absence, it has to examine at most the changes of this period again. */
export const CATCH_UP_BUSY_EVERY_MS = 300_000;
/** A DataNode with fewer operations per second than this is idle. */
export const QUIET_OPERATIONS_PER_SEC = 50;
/** Time limits for a DataNode to fetch all data of one file, and a few chunks, from the others. After that it is asked again. */
export const COMPLETE_MS = 10_000;
export const TAKE_MS = 10_000;
/** Pause before a file or chunk that could not be copied is tried again. */
export const MIGRATION_RETRY_MS = 300;
/** If chunks are still missing after this long, the inventory is taken again. They may have been collected as garbage. */
export const INVENTORY_AGAIN_MS = 5_000;
/** Pause after a search for a newer map that found none. */
export const SEEK_PAUSE_MS = 50;
/** How long a request that was sent under a newer map waits for that map to arrive. */
export const MAP_WAIT_MS = 100;
/** A DataNode that has left a partition drops its data after this long, when clients know the new map. */
export const LEFT_PARTITION_MS = 60_000;
/** An automatic change of the quorum is taken back if it makes no progress for this long. */
export const QUORUM_CHANGE_PATIENCE_MS = 30_000;
/** After a change of the plan, such as a new DataNode, rebalancing waits this long, because several often come together. */
export const REBALANCE_CALM_MS = 2_000;
/** A DataNode's copies are re-created elsewhere after this downtime: longer than a reboot, before a second failure is likely. */
export const REPLACE_AFTER_MS = 600_000;
/** How often the SuperNode checks which DataNodes to replace, and which dead ones hold nothing any more. */
export const LEAVING_LOOK_MS = 1_000;
/** How often the SuperNode checks the progress of changes, and, if there are none, whether one can begin. */
export const REBALANCE_LOOK_MS = 100;
/** Minimum time between two maps while partitions move, because every server reads, checks and stores each map. */
export const REBALANCE_STEP_MS = 5_000;
export const REBALANCE_IDLE_MS = 1_000;
/** Pause before searching for a good copy again: random between half and all of base × 2^tries, up to the maximum. */
export const REPAIR_RETRY_BASE_MS = 1_000;
export const REPAIR_RETRY_MAX_MS = 30_000;
/** A repair call answers with its progress after this long, well within CONTROL_CALL_MS. */
export const REPAIR_ANSWER_MS = 2_500;
/** How long a deleted file stays in the trash, unless the policy says otherwise. */
export const TOMBSTONE_GRACE_DEFAULT_MS = 7 * 24 * 3_600_000;
/** A tombstone's home watches it for at least this long, or the grace time if that is shorter, because clocks may be wrong. */
export const TOMBSTONE_WATCH_MS = 3_600_000;
/** How long a chunk that no version names is kept, unless the policy says otherwise. New chunks of its upload extend it. */
export const ORPHAN_AGE_DEFAULT_MS = 3_600_000;
/** How often a DataNode looks for garbage: every quarter of the time that garbage is left alone, within these bounds. */
export const GARBAGE_LOOK_MS_MIN = 200;
export const GARBAGE_LOOK_MS_MAX = 600_000;
/** Files that one DataNode erases per second, and chunk owners that it examines. Collecting garbage is a background job. */
export const ERASE_FILES_PER_SEC = 200;
export const GARBAGE_OWNERS_PER_SEC = 200;
/** How often a DataNode does its housekeeping: free space, checkpoints, peers that returned. */
export const HOUSEKEEPING_MS = 500;
/** How long hints about chosen values wait for a batch. */
export const HINT_DELAY_MS = 20;
/** After SIGTERM, how long requests in progress may take before the process ends anyway. */
export const DRAIN_MS = 10_000;
/** How long `qdfs up` waits until its servers are ready. */
export const CLUSTER_START_MS = 30_000;
/** A transfer of one chunk that makes no progress for this long is aborted and repeated elsewhere. */
export const CHUNK_STALL_MS = 5_000;
/** Status line and headers of an HTTP response. */
export const HTTP_HEAD_BYTES_MAX = 16 * KIB;
/** Idle connections to one DataNode that are kept for the next GET. */
export const HTTP_KEPT_CONNECTIONS_MAX = 8;
/** Body of an HTTP error response. */
export const HTTP_FAILURE_BYTES_MAX = 64 * KIB;
/** How often a client checks whether the socket has taken the last batches. The standard WebSocket has no event for this. */
export const WEB_SOCKET_LOOK_MS = 1;
/** The server closes an HTTP connection that is idle for this long, which is more than it takes to store a chunk. */
export const HTTP_IDLE_MS = 60_000;

// ---------------------------------------------------------------------------------------------------- catalogue
/** Pause between two reads of a change log while no listing waits. A few large batches are cheap. */
export const FOLLOW_PAUSE_MS = 80;
/** UNSETTLED_AFTER_MS while a listing waits for the change. */
export const SETTLE_FOR_LISTING_MS = 150;
/** If the coordinator's log has not delivered a chosen change's head after this long, ask for it. Sooner if a listing waits. */
export const HEAD_FETCH_AFTER_MS = 250;
export const HEAD_FETCH_FOR_LISTING_MS = 30;
/** Pause between two commits of the catalogue while no listing waits. */
export const CATALOGUE_COMMIT_MS = 400;
/** How often the SuperNode does deferred work: storing cursors, checkpoints. */
export const SUPERNODE_MAINTENANCE_MS = 1_000;
/** An alarm is raised for a DataNode with less free space than this, well before it refuses data at FREE_BYTES_MIN. */
export const LOW_SPACE_BYTES = 512 * MIB;
/** How often waiting changes are checked for overdue ones. */
export const SWEEP_MS = 100;
/** A file that could not be settled is tried again after UNSETTLED_AFTER_MS × 2^tries, up to the maximum. */
export const SETTLE_BACKOFF_MAX_MS = 30_000;
/** Settles and head reads of the SuperNode in progress, as a background job. */
export const SETTLES_IN_FLIGHT = 64;
/** Changes of one DataNode that were read but not listed, about 300 bytes each. At this limit, reading its log pauses. */
export const PENDING_CHANGES_MAX = 32 * KIB;
/** Ballots of one file that wait to be listed. The lowest is dropped first, because a higher one will supersede it. */
export const CANDIDATES_MAX = 16;
/** Listed files whose ballot is cached, so that a late replica's report needs no look-up. About 200 bytes each. */
export const RECENT_LISTED_MAX = 32 * KIB;
/** Events that a SuperNode remembers, about 150 bytes each. */
export const EVENTS_KEPT_MAX = 10_000;
/** If a DataNode has not reported the current sequence of its log after this long, a listing treats it as unreachable. */
export const LISTING_ANSWER_MS = 1_000;

// ------------------------------------------------------------------------------------------------------ storage
/** If less space than this is free, a DataNode refuses new data. The rest is for the change log, settles and deletes. */
export const FREE_BYTES_MIN = 64 * MIB;
/** A longer write-ahead log is checkpointed while no request waits. This takes 50-100 ms. */
export const WAL_CHECKPOINT_BYTES = 32 * MIB;
/** The same for a DataNode's registers, after a commit. It takes about 10 ms, and later commits wait for the disk. */
export const NODE_CHECKPOINT_BYTES = 16 * MIB;
/** If the server was never idle and the log is longer than this, a commit makes a checkpoint itself. This bounds the log. */
export const WAL_BYTES_MAX = 128 * MIB;
/** SQLite's page cache. It must be small, because each commit walks its table. The operating system caches the rest. */
export const PAGE_CACHE_BYTES = 16 * MIB;
/** Recent accepts whose entries in the path index are kept in memory. They are written to disk together. */
export const YOUNG_ROWS_MAX = 4 * KIB;
/** Size of a DataNode's in-memory filter of the paths in that index: enough for 16 million files. */
export const PATH_FILTER_BYTES = 64 * MIB;
/** Accepted values that are cached in decoded form: heads, and inline bytes once they were read or written. */
export const REGISTER_CACHE_BYTES = 64 * MIB;
/** Up to this size a database is checked completely when it is opened (about a second); above it, only header and schema. */
export const QUICK_CHECK_BYTES_MAX = 256 * MIB;
/** Encoded size of the heads that a coordinator caches in decoded form, which take several times as much. */
export const HEADS_CACHE_BYTES = 4 * MIB;
/** Directory ids that the catalogue caches. A directory that was written to is likely to be written to again. */
export const DIRECTORIES_CACHED = 64 * KIB;
/** Entries on the pages that the catalogue and its clients cache, about 300 bytes each. At least one page fits. */
export const LISTED_CACHED = 4 * LIST_PAGE_MAX;

// -------------------------------------------------------------------------------------------------------- scrub
/** Every stored byte is read again within this time (`--scrub-period`): well before a second copy is likely to be damaged. */
export const SCRUB_PERIOD_MS = 14 * 24 * 3_600_000;
export const SCRUB_PERIOD_MS_MIN = 1_000;
/** One year. This keeps a period in ms exact, and longer ones make no sense. */
export const SCRUB_PERIOD_MS_MAX = 365 * 24 * 3_600_000;
/** A pass aims to finish after this share of the period. Until then it yields to client load; afterwards it keeps its pace. */
export const SCRUB_AIM_SHARE = 0.5;
/** Bounds of the scrub rate, bytes per second. A small store is soon done, and a disk reads ten times the maximum. */
export const SCRUB_RATE_MIN_BYTES = 1 * MIB;
export const SCRUB_RATE_MAX_BYTES = 32 * MIB;
/** Largest share of the time for a scrub while clients are active, and its rate otherwise if requested by hand. */
export const SCRUB_BUSY_SHARE = 0.05;
export const SCRUB_FORCED_RATE_BYTES = 256 * MIB;
/** Database rows read at a time. This blocks the event loop for well under 10 ms. */
export const SCRUB_ROWS = 32;
/** Bytes of chunk files read before the next pause, approximately. */
export const SCRUB_STEP_BYTES = 4 * MIB;
/** Rows of the chunk index read at a time. Their files are read one by one. */
export const SCRUB_CHUNKS = 64;
/** Chunks looked up in the index at a time, about 10 µs each. A huge file has tens of thousands. */
export const CHUNK_LOOKUPS = 256;
/** How often the scrub saves its position. After a crash it reads everything since then again. */
export const SCRUB_SAVE_MS = 10_000;
/** How long the scrub waits when it yields to client load. */
export const SCRUB_ASIDE_MS = 1_000;

// ------------------------------------------------------------------------------------------------------ routing
/** How fast a latency peak of a node fades. A pause of a few ms must not exclude a good node for seconds. */
export const PEAK_DECAY_MS = 300;
/** A replica that reads avoid is measured again after this long or this many reads, but no sooner than the minimum. */
export const MEASURE_AGAIN_MS = 1_000;
export const MEASURE_AGAIN_READS = 100;
export const MEASURE_AGAIN_MS_MIN = 20;
/** A request is hedged if it takes longer than this share of the recent ones. */
export const HEDGE_QUANTILE = 0.98;
/** Samples needed for that. Counts are halved every QUANTILE_WINDOW samples, to follow changes within some thousand answers. */
export const HEDGE_SAMPLES_MIN = 50;
export const QUANTILE_WINDOW = 2_000;
/** Bounds of the hedge delay: no shorter than timers can measure, and no longer than a person would notice. */
export const HEDGE_MS_MIN = 1;
export const HEDGE_MS_MAX = 500;
/** Hedges per request, and how many may be saved for a burst. So hedges never add more than this share of load. */
export const HEDGE_SHARE = 0.05;
export const HEDGE_RESERVE = 20;

// ----------------------------------------------------------------------------------------------- adaptive quorums
/** Copies that every acknowledged put has, whatever the load (or N, if that is less). */
export const ADAPTIVE_COPIES_MIN = 2;
/** How often the controller checks the load, and the half-life of the shares of reads and writes that it uses. */
export const ADAPTIVE_REVIEW_MS = 1_000;
export const ADAPTIVE_MIX_HALF_LIFE_MS = 10_000;
/** Decayed count of operations below which the mix says nothing. */
export const ADAPTIVE_OPERATIONS_MIN = 100;
/** A move must save at least this share of the current cost of an operation. */
export const ADAPTIVE_GAIN_MIN = 0.05;
/** The saving must last for this long without interruption. */
export const ADAPTIVE_CONFIRM_MS = 5_000;
/** Time between two moves or attempts. A move settles and copies every file, so it needs time to pay off. */
export const ADAPTIVE_DWELL_MS = 60_000;
/** Moves per hour, and how many of them are reserved for failures of nodes. */
export const ADAPTIVE_MOVES_PER_HOUR_MAX = 12;
export const ADAPTIVE_MOVES_RESERVED = 4;
/** A setting that needs every replica may be entered after all of them were up for this long. */
export const ADAPTIVE_CALM_MS = 300_000;
