/**
 * The interfaces between the logic of qdfs and the outside world. `runtime`, `transport` and `storage` implement them,
 * for production and in memory. The simulator has its own implementations. SuperNode, DataNode and client read clocks, draw
 * random numbers, and open sockets and files only through them.
 */

import type { Rest } from "./base/concurrency/rest.ts";
import type { QdfsError } from "./base/errors.ts";
import type { ChunkId, NodeNumber, Path } from "./base/ids.ts";
import type { JournalStore } from "./base/journal.ts";
import type { BufferPool } from "./base/memory/buffer-pool.ts";
import type { AnswerOf, Api, CallName, RequestOf, SuperNodeCall } from "./wire/calls.ts";
import type {
  AnswerBody,
  Chosen,
  ClusterMap,
  Grant as GrantMessage,
  Hello,
  Request,
  RequestBody,
  Stripe,
} from "./wire/generated/messages.ts";

// ----------------------------------------------------------------------------------------- time, chance, words

export interface Clock {
  /** For durations and deadlines. Starts at any value and never goes back. */
  monotonicMs(): number;
  /**
   * Unix epoch. It may be wrong, and it may jump, so no data is deleted by it. Inside of servers and gateways it is the cluster
   * time (P59).
   */
  wallMs(): number;
  /** The machine's own clock, if `wallMs` is the cluster time. */
  systemMs?(): number;
  /** The time for signatures, links and sessions, if it can differ from `wallMs` (P59). */
  signingMs?(): number;
  /** The time since the machine booted. Unlike `monotonicMs`, it also advances while the machine is suspended. */
  uptimeMs?(): number;
}

export type Cancel = () => void;

export interface Timers {
  after(delayMs: number, run: () => void): Cancel;
  /** Runs when everything that arrived in this turn of the event loop has been handled. Batches are closed then. */
  soon(run: () => void): void;
}

export interface Random {
  /** Uniform in [0, 1). */
  unit(): number;
  /** `digits` hex digits. */
  hex(digits: number): string;
}

export interface Log {
  debug(message: string, fields?: Readonly<Record<string, unknown>>): void;
  info(message: string, fields?: Readonly<Record<string, unknown>>): void;
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void;
}

/** What a span records besides its times. */
export interface Step {
  readonly name: string;
  /** client: it waits for a server. server: it answers a request. */
  readonly kind: "internal" | "server" | "client";
  /** The valid `traceparent` of the step that has caused it (base/trace-context.ts). Undefined: a new trace begins. */
  readonly parent: string | undefined;
  readonly attributes: Readonly<Record<string, string | number>>;
}

/** A step of a traced operation. It has begun. */
export interface Span {
  /** The `traceparent` for whatever this step causes. */
  readonly context: string;
  /** To be called once. `outcome`: "done", or an error code. */
  end(outcome: string): void;
}

/** Records traces. */
export interface Tracer {
  /** Undefined: this trace is not recorded. */
  begin(step: Step): Span | undefined;
  /** The step takes as long as `work`, which gets the `traceparent` for its requests. Rejects as `work` does. */
  during<Result>(step: Step, work: (context: string | undefined) => Promise<Result>): Promise<Result>;
  /** For /metrics. */
  metrics(): string;
}

export interface Runtime {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  readonly rest: Rest;
  /** Undefined: nobody wants traces. Then they cost nothing. */
  readonly tracer?: Tracer | undefined;
  /** Set only for a simulated process that plays another release (P45). */
  readonly storeLevel?: number | undefined;
}

/** The Lamport counter of this process. Every batch carries it, and the receiver continues from the higher one. */
export interface LamportCounter {
  current(): number;
  observe(counter: number): void;
}

/** What DataNodes exchange about their disks on every session (cluster/map/lineage.ts). */
export interface DiskWitness {
  /** The commit count of our own disk (P34). Every batch carries it. 0: this DataNode does not serve yet. */
  commits(): number;
  /** The latest count that we have signed (access/signed-count.ts). Each session sends it once. Undefined in an open cluster. */
  signedCommits(): string | undefined;
  /**
   * Why we refuse the disk of this DataNode (DISK_REFUSED); undefined: we accept it. The error's detail `proof` is what that
   * DataNode had signed. Any other error ends only the session, as between the sides of a fork.
   */
  met(hello: Hello): QdfsError | undefined;
  /**
   * A batch brought the commit count of another DataNode, which serves. From now on, we remember its incarnation. `from`: its
   * hello at the start of the session.
   */
  heard(from: Hello, commits: number, signed?: string): void;
  /**
   * This DataNode has refused our disk, with such an error. `at`: the address where we had dialed it; undefined: it has dialed
   * us.
   */
  refused(by: NodeNumber, error: QdfsError, at?: string): void;
}

// ------------------------------------------------------------------------------------------------ quorum plane

/**
 * A connection to one peer: a long-lived stream that is opened on first use, kept alive, and reopened with backoff.
 *
 * * `ready`: connected and answering.
 * * `connecting`: not tried yet, or in progress.
 * * `silent`: connected, but a request is unanswered and no ping was answered for SILENT_MS. This happens when a peer is
 *   frozen, not when it is busy.
 * * `unreachable`: the last attempt failed, or the peer was silent until the session was closed.
 */
export type SessionState = "ready" | "connecting" | "silent" | "unreachable";

export interface Session {
  readonly address: string;
  readonly state: SessionState;
  /** Requests sent and not yet answered. */
  readonly inFlight: number;
  /** Smoothed response time, ms; 0 until the first answer. */
  readonly latencyMs: number;
  /**
   * Sends one request and resolves with its answer.
   * @throws QdfsError NODE_UNREACHABLE or OVERLOADED: the request was never sent. NODE_SILENT: it was sent, but no answer
   * came within `timeoutMs`, or the connection broke. Any other code: the peer's answer. For a request that waits for the
   * peer's disk, `timeoutMs` counts from the peer's last sign of life, within SLOW_DISK_GRACE_MS.
   */
  call(configuration: number, body: RequestBody, timeoutMs: number): Promise<AnswerBody>;
  /** Sends a hint with the next batch, or alone after HINT_DELAY_MS; an urgent one in this turn. One way, may be lost. */
  hint(chosen: Chosen, isUrgent?: boolean): void;
  /** Pending calls fail with NODE_SILENT. */
  close(): void;
}

export interface SessionDialer {
  /**
   * The session to an address. The same arguments give the same session until it is closed. Never throws, never waits.
   * With `node`, the session is for that DataNode only: if another process answers at this address, it gets no requests,
   * and calls fail with NODE_UNREACHABLE. Without `node`, any server may answer.
   */
  session(address: string, node?: NodeNumber): Session;
  close(): void;
}

/** The IP addresses between which a connection would run. */
export interface Route {
  readonly from: string;
  readonly to: string;
}

/** The IP addresses of this machine. */
export interface OwnHosts {
  /** Those that other machines may reach: no loopback or link-local ones. */
  all(): readonly string[];
  /** `address`: HOST:PORT. Sends nothing to it. @throws QdfsError CLUSTER_UNREACHABLE: unknown name, or no route */
  routeTo(address: string): Promise<Route>;
}

/** Who sent a request. */
export interface Caller {
  /** The address from which the request came. Its port means nothing. */
  readonly address: string;
  /** The number of a DataNode. 0: anybody else. */
  readonly node: NodeNumber;
  /**
   * What the caller has proved to be, and so may do (access/table.ts). Undefined: it has proved nothing, and everything is
   * allowed, because the cluster is open, or only becoming secure.
   */
  readonly grant?: Grant | undefined;
  /** With what it has proved that. Set together with `grant`. */
  readonly proved?: ProvedKey | undefined;
  /** Writes into the audit log of this server what the caller has done, or was refused. Undefined: there is no such log. */
  readonly note?: ((event: AuditEvent) => void) | undefined;
}

/** The id of a key (access/keys.ts), and the S3 key's owner or file credential for which its holder speaks, if any. */
export interface ProvedKey {
  readonly keyId: string;
  readonly owner: string;
}

/** What a caller did, or wanted to do. */
export interface AuditEvent {
  /** As in "put" or "drain dn-3". */
  readonly what: string;
  readonly path?: Path | undefined;
  /** The file that was copied to `path`. */
  readonly source?: Path | undefined;
  /** The version that was created. */
  readonly version?: number | undefined;
  /** The settings that a bucket has after the change. */
  readonly value?: string | undefined;
  /** The author that the client names. It is logged only if the caller may act for users (cluster/user-authors.ts). */
  readonly by?: string | undefined;
  /** "done", or an error code. */
  readonly outcome: string;
  /** It changed nothing. There are many of these, so equal ones are counted, and most logs leave them out. */
  readonly isRead?: boolean | undefined;
}

/** What a caller may do, with what only servers need to know. */
export interface Grant extends GrantMessage {
  /** Unix epoch. 0 and undefined: for ever. */
  readonly untilMs?: number;
  /** Its account ends with the former cluster key. So it must not create accounts that outlive that key. */
  readonly isFormer?: boolean | undefined;
  /** It may change the policies of its buckets. */
  readonly policies?: boolean | undefined;
}

/** How a process recognises the servers of a secure cluster, and proves to them who it is. */
export interface Credentials {
  /** The certificate of the CA by which to verify this server, in PEM. `server`: as below. */
  caOf(server: string): string;
  /**
   * The value of the header `authorization` for requests to this server, by the name in its certificate (access/server-names.ts).
   * Other servers do not accept it.
   */
  proofFor(server: string): string;
  /**
   * Checks a map that any server has sent, and learns from it which certificates were revoked.
   * @throws QdfsError BAD_REQUEST: it does not come from the SuperNode
   */
  checkMap(map: ClusterMap): void;
  /** Learns from a map of our own, which is newer than the last one, whom to trust. */
  know(map: Pick<ClusterMap, "security" | "accounts">): void;
  /** Whether the server with this name in its certificate must not be trusted any more. */
  isRevoked(server: string): boolean;
  /** Whether open servers may be used, too, because the cluster is only becoming secure. They get no proof. */
  allowsOpen?(): boolean;
}

/** What a server of a secure cluster needs to listen. */
export interface Gate {
  /** The server's own name, as in its certificate. */
  readonly server: string;
  /** In PEM. */
  readonly tls: { readonly ca: string; readonly cert: string; readonly key: string };
  /** Whether the server also takes plain connections, and requests without a proof. */
  readonly isMixed?: boolean;
  /**
   * The caller behind a request from this address, by its header `authorization`.
   * @throws QdfsError ACCESS_DENIED
   */
  callerOf(authorization: string | null, address: string): Caller;
  /** The caller who presents this file credential (access/file-credential.ts). @throws QdfsError ACCESS_DENIED */
  bearerOf?(credential: string, address: string): Caller;
  /**
   * A control call waits for this before `callerOf`. If the caller is unknown, the server makes sure that its accounts are the
   * newest ones. Undefined: there is nothing to wait for.
   * @throws QdfsError SUPERSEDED: it cannot find that out
   */
  catchUpFor?(authorization: string | null): Promise<void> | undefined;
  /** What newcomers need besides the CA. Anybody can read it. Must fit into JSON. */
  introduction?(): Readonly<Record<string, unknown>>;
}

/** The receiving side of sessions. */
export interface SessionHandler {
  /** Throws QdfsError WRONG_CLUSTER to end the stream with that error. */
  hello(hello: Hello): void;
  /** Must call `answer` exactly once, at any time. */
  request(request: Request, answer: (body: AnswerBody) => void, caller: Caller): void;
  chosen(hint: Chosen): void;
}

/** The files of an audit log (access/audit-log.ts). */
export interface AuditFiles {
  /** What the last run has written, from its last whole seal on (access/audit-chain.ts). */
  readonly end: string;
  /** Appends all of the text or nothing. @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE */
  append(text: Uint8Array): void;
  /** When it resolves, everything appended before this call survives a power loss. @throws as append */
  flush(): Promise<void>;
  /** Called between two batches, so that no batch is in two files. `batch`: the number of the next one. */
  beginBatch(batch: number): void;
  /** The last batch in files that should go, because there are too many; 0: none. */
  readonly surplus: number;
  /** The size of the files as a part of their limit. */
  readonly usedPart: number;
  /** Removes the files with the batches up to this one. @throws as append */
  remove(upTo: number): void;
  /**
   * A part of the log. `from`: `next` of the part before; "": the first file that was written to since `sinceMs`. `next`: "" at
   * the end. @throws as append
   */
  read(from: string, sinceMs: number): Promise<{ readonly lines: Uint8Array; readonly next: string }>;
  close(): void;
}

// ----------------------------------------------------------------------------------------------- control plane

// The calls are declared in the .proto files, and access/control-calls.ts says who may make them.

export type SuperNodeApi = Api<SuperNodeCall>;

/** Calls as a server handles them. A handler rejects with QdfsError. */
export type Handlers<Names extends CallName> = {
  readonly [Name in Names]: (request: RequestOf<Name>, caller: Caller) => Promise<AnswerOf<Name>>;
};

/** A server of either kind. Calls that it does not serve fail with NOT_ALLOWED. */
export interface ControlConnection extends Api<CallName> {
  /** The name of the server that gave the last answer, as in "dn-3". Only servers of a secure cluster prove it. */
  readonly server?: string | undefined;
  /** The cluster that the server at the address has named, even if the call then failed. Empty: it is still being asked. */
  readonly claimedCluster?: string | undefined;
  /** The server's Prometheus metrics. Undefined: it does not answer in time. Only connections over HTTP have this method. */
  metrics?(): Promise<string | undefined>;
  close(): void;
}

/** Calls to one server. A failed call rejects with QdfsError: CLUSTER_UNREACHABLE, or the server's answer. */
export interface ControlDialer {
  connect(address: string): ControlConnection;
  /** Whether the server's kernel accepts a connection in time, which it does even if the process is stalled. Never rejects. */
  isListening?(address: string, timeoutMs: number): Promise<boolean>;
}

// -------------------------------------------------------------------------------------------------- bulk plane

export interface Receipt {
  readonly chunk: ChunkId;
  readonly diskId: string;
  readonly sizeBytes: number;
  readonly checksum: string;
  /** The configuration number of the chunk's partition when the chunk was durable. Absent for shards. */
  readonly configuration?: number | undefined;
  /** For a writer's new shard: the holder's sealed statement, which the writer passes to the replicas (P79). */
  readonly voucher?: string | undefined;
}

/** The file of a chunk or shard, which is in this machine's page cache. */
export interface CachedFile {
  /** Undefined: the file is encrypted, so its pages cannot be sent. */
  readonly path?: string;
  /** Fills `target` with unverified bytes, without waiting. Returns false if they are no longer in the page cache. */
  read(target: Uint8Array): boolean;
}

/** A chunk, or some sections of a shard, in the page cache. */
export interface CachedChunk {
  /** One copy, or the data shards in order. */
  readonly files: readonly CachedFile[];
  /** Where the bytes begin in each file. */
  readonly fileStart: number;
  readonly sizeBytes: number;
  /** Compares all of the bytes with their checksums. */
  isIntact(bytes: Uint8Array): boolean;
}

/** Verified bytes that the kernel holds in its page cache. Each can be taken once, in order. */
export interface ZeroCopyBytes {
  readonly leftBytes: number;
  /** Passes up to `bytesMax` bytes to the socket with this descriptor, without waiting or copying. Returns how many. */
  sendTo(socket: number, bytesMax: number): number;
  /** Takes as many bytes as fit into `target`, and returns that part of it. */
  copyTo(target: Uint8Array): Uint8Array;
  /** Takes over the files from which the bytes come. The caller must close them, even after `release`. */
  takeFiles(): ZeroCopyFiles;
  /** Drops the bytes that are left, and closes the files unless they were taken. */
  release(): void;
}

/** The files behind zero-copy bytes. They are open, so it does not matter whether they are moved, replaced or deleted. */
export interface ZeroCopyFiles {
  /** Whether one was changed in place after the verification. That also changes bytes which a socket has not sent yet. */
  haveChanged(): boolean;
  close(): void;
}

/** Verifies a chunk, and holds the pages of its bytes start … end (inclusive). Undefined: it is damaged, or must be copied. */
export type ZeroCopySource<Pages = ZeroCopyBytes> = (chunk: CachedChunk, start: number, end: number) => Pages | undefined;

export interface ChunkRequest {
  /** The caller has another way to get the bytes, so a slow server gets no more time than a dead one. */
  readonly isOptional?: boolean;
  /** Bytes `start … end` (inclusive) of the chunk; undefined: all of it. */
  readonly range?: { readonly start: number; readonly end: number } | undefined;
  readonly signal?: AbortSignal;
  /**
   * Returns a buffer of exactly this size, which may be written to until the call has ended. If the call for a whole chunk fails,
   * the buffer must not be reused, because a read of a local file cannot be cancelled. Default: a new one.
   */
  readonly allocate?: (sizeBytes: number) => Uint8Array;
  /**
   * If given without a range, a replica that has no copy sends the chunk's stripe instead of gathering the shards. The call then
   * ends as this function does. The stripe is not validated yet.
   */
  readonly readStripe?: (stripe: Stripe) => Promise<Uint8Array>;
  /** If the bytes are in this machine's page cache, they are not read yet. This is called instead, and the result is empty. */
  readonly onCached?: ((file: CachedFile) => void) | undefined;
  /** See Span.context. */
  readonly trace?: string | undefined;
}

/**
 * `signal` aborts a transfer that is no longer needed, because another copy was faster. The call then fails with
 * NODE_SILENT and releases the buffer.
 */
export interface BulkClient {
  /**
   * Stores one chunk durably on the DataNode with this HTTP address. `trace`: see Span.context. A writer stores a shard
   * in the same way, with its `ticket` (P57).
   * @throws QdfsError NODE_UNREACHABLE, NODE_SILENT, STORAGE_FULL, CORRUPT (damaged in transit), BAD_REQUEST
   */
  putChunk(
    http: string,
    chunk: ChunkId,
    owner: Path,
    bytes: Uint8Array,
    checksum: string,
    signal?: AbortSignal,
    trace?: string,
    ticket?: string,
  ): Promise<Receipt>;
  /**
   * Reads a chunk or a range of it. The caller verifies whole chunks.
   * @throws QdfsError NODE_UNREACHABLE, NODE_SILENT, NOT_FOUND, CORRUPT (the node knows that its copy is damaged)
   */
  getChunk(http: string, chunk: ChunkId, request?: ChunkRequest): Promise<Uint8Array>;
  /**
   * A shard from `start` on, if that byte is in this machine's page cache, without a request to its holder. Whoever knows a
   * shard's name may read it. Undefined if the holder has to be asked.
   */
  cachedShard?(http: string, shard: string, start: number): CachedFile | undefined;
  /** The SHA-256 of a stored chunk in hex, computed from its bytes. @throws as getChunk */
  chunkDigest(http: string, chunk: ChunkId, signal?: AbortSignal): Promise<string>;
  /** Reports a damaged copy to its DataNode, which then checks, quarantines and replaces it. Best effort. */
  reportChunk(http: string, chunk: ChunkId): Promise<void>;
  close(): void;
}

/** Chunks that a client has had. They never change, so nothing in it is ever stale. */
export interface ChunkCache {
  /** The wanted bytes, copied or borrowed. Readers of the same key share one fetch. Rejects only as `fetch` does. */
  read(read: CacheRead): Promise<Uint8Array>;
  /** Copies a whole chunk at once. */
  put(key: string, chunk: Uint8Array): void;
}

/** How a reader uses what it gets from a cache. */
export interface CacheUse {
  /** It does not change the bytes, so it may get a view of the cache's memory. `freeBytes` lets the cache use that again. */
  readonly mayBorrow?: boolean;
  /** The chunk is part of a long read in order. Unless it was read like this before, it is kept only until it has been read. */
  readonly isStreamed?: boolean;
  /** The chunk is about to be replaced. If it has to be fetched, it is kept only until it has been read. */
  readonly isLastUse?: boolean;
}

export interface CacheRead extends CacheUse {
  /** Any text. The same key always means the same bytes. */
  readonly key: string;
  /** Of the whole chunk. */
  readonly sizeBytes: number;
  /** Bytes `start … end` (inclusive) are wanted. */
  readonly start: number;
  readonly end: number;
  /** Where the copy is taken from. Undefined: it is new memory. */
  readonly buffers: BufferPool | undefined;
  /** The one that ends `fetch`. Other readers then fetch for themselves. */
  readonly signal: AbortSignal;
  /** The whole chunk, verified, in one of these buffers. It then belongs to the cache. */
  fetch(buffers: BufferPool): Promise<Uint8Array>;
  /** Like `fetch`, but only for the wanted bytes. It resolves with undefined if `fetch` has to be used instead. */
  readonly fetchRange?: ((buffers: BufferPool) => Promise<Uint8Array | undefined>) | undefined;
}

export interface CacheCounts {
  /** Reads, and the bytes that they asked for. A miss has fetched its chunk, or a range of it. */
  readonly reads: Readonly<Record<"memory" | "disk" | "miss", { readonly count: number; readonly bytes: number }>>;
  readonly memoryBytes: number;
  readonly diskBytes: number;
}

/** A cache as the process sees it that has opened it. */
export interface OpenChunkCache extends ChunkCache {
  counts(): CacheCounts;
  /**
   * Removes what is on disk, also what ended processes have left beside it. From now on, all is encrypted there, with a key that
   * only this process knows. Further calls do nothing.
   */
  encrypt(): void;
  /** Resolves when nothing waits to be written to the disk. */
  written(): Promise<void>;
  /** Waits a moment for that, and lets another process have the directory. */
  close(): Promise<void>;
}

/** The chunk files of a DataNode, for a client on the same machine. A failure of the disk is not an error here. */
export interface LocalChunkFiles {
  /** Writes the bytes to a new file in the DataNode's staging directory, without flushing it. Undefined: that failed. */
  stage(bytes: Uint8Array, chunk: ChunkId, signal?: AbortSignal): Promise<StagedFile | undefined>;
  /**
   * Fills `target` from the chunk's file. The caller verifies the bytes. False: the file is missing, short or unreadable.
   * `isUncached` means that `isCached` has just failed, so the read may bypass the page cache.
   */
  read(chunk: ChunkId, target: Uint8Array, start?: number, isUncached?: boolean, signal?: AbortSignal): Promise<boolean>;
  /** Whether this byte of the chunk is in the page cache. */
  isCached(chunk: ChunkId, offset: number): boolean;
  /** The chunk's file from `start` on, to be read without waiting. */
  cachedFile(chunk: ChunkId, start: number): CachedFile;
}

/** The files of the DataNode with this HTTP address. Undefined: they are not to be used. */
export type FindLocalFiles = (http: string) => LocalChunkFiles | undefined;

/** Fills `target` from a file without any access to its disk. Returns false if that is not possible. */
export type ReadResident = (path: string, start: number, target: Uint8Array) => boolean;

export interface StagedFile {
  readonly name: string;
  /** Closes the file, and removes it unless the DataNode has taken it. */
  release(): void;
}

/** A file that a client has written to the DataNode's staging directory, as the client describes it. */
export interface StagedChunk {
  readonly name: string;
  readonly sizeBytes: number;
  readonly checksum: string;
}

/** The bytes of a chunk that is being stored. If they are in a `staged` file, the stream is empty. */
export interface ChunkBody extends AsyncIterable<Uint8Array> {
  readonly staged?: StagedChunk;
}

/** The receiving side of the bulk plane. The client's call fails with the same QdfsError as the handler. */
export interface BulkHandler {
  /**
   * Stores the bytes under the chunk's name; durable when it resolves. `body` throws if the sender aborts. Each of its
   * pieces is valid only until the next one is requested. A shard has an `owner` only if it comes from a writer.
   * @throws QdfsError CORRUPT (the bytes do not match `checksum`), STORAGE_FULL, BAD_REQUEST
   */
  putChunk(chunk: ChunkId, owner: Path, body: ChunkBody, checksum: string, caller?: Caller): Promise<Receipt>;
  /** Undefined: this node does not have the chunk. @throws QdfsError CORRUPT if the copy is known to be damaged. */
  openChunk(chunk: ChunkId): Promise<OpenedChunk | undefined>;
  /** A reader found the copy damaged. */
  reportChunk(chunk: ChunkId): Promise<void>;
  /** A client, not a DataNode, has stored or requested this many bytes. */
  noteClientBytes?(sizeBytes: number): void;
}

/** Bytes that have to be in memory before they can be sent: those of an encrypted file, or of a chunk that is in shards. */
export interface SealedBlob {
  readonly size: number;
  /** Reads the bytes, or a range of them. @throws QdfsError CORRUPT; QUORUM_UNAVAILABLE: too few shards are within reach */
  open(range?: ChunkRequest["range"]): Promise<Blob>;
}

export interface OpenedChunk {
  /** The whole chunk, not yet read. */
  readonly blob: Blob | SealedBlob;
  /** Await this before these bytes of a plain `blob` are sent. See ChunkFiles.prefetch. */
  prefetch?(start: number, length: number): Promise<string | undefined> | undefined;
  /** Some of the registers that own it. */
  readonly owners: readonly Path[];
  /** Searches all its owners. This is fast if a wanted one is at or below one of the `likely` paths. */
  readonly findOwner?: (isWanted: (owner: Path) => boolean, likely: readonly Path[]) => Path | undefined;
  readonly checksum: string;
  readonly sizeBytes: number;
  /** Only if this node has no copy. Then `blob` reads the chunk from the shards. */
  readonly stripe?: Stripe;
}

// ------------------------------------------------------------------------------------------------------- spool

/** Holds the unfinished chunk of a slow upload. Calls must not overlap. */
export interface Spill {
  /** Returns false if there is no room. The earlier bytes can then still be read, but no more may be appended. */
  append(bytes: Uint8Array): Promise<boolean>;
  /** Copies all bytes to the start of `target`. @throws QdfsError LOCAL_FILE */
  readInto(target: Uint8Array): Promise<void>;
  close(): void;
}

/** Resolves with undefined if there is no usable disk. */
export type OpenSpill = () => Promise<Spill | undefined>;

/** Holds what was written and is not in the cluster yet. */
export interface Spool extends JournalStore {
  /** Its user keeps the sizes of all its files within this. */
  readonly sizeBytesMax: number;
  /** An empty file that will never have more than `capacityBytes`. */
  create(capacityBytes: number): SpoolFile;
}

/** All methods but `remove` throw QdfsError LOCAL_FILE if the local disk fails, and STORAGE_FULL if it is full. */
export interface SpoolFile {
  write(offset: number, bytes: Uint8Array): void;
  /** Fills all of `target`. What was never written is zeros. */
  read(offset: number, target: Uint8Array): void;
  truncate(sizeBytes: number): void;
  /** Ends the file. */
  remove(): void;
}
