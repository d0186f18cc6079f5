/**
 * The gRPC side of the service Files: authenticates each call, hands it to the front end in src/frontends/files-service, and
 * turns its outcome into a status. The front end uses the client, which a server may not import, so the command line passes it
 * in.
 */

import {
  Metadata,
  type Server,
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  status,
} from "@grpc/grpc-js";
import { bearerIn } from "../../../core/access/file-credential.ts";
import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { AssertionFailed, ERRORS, ignoreFailure, isDefinite, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { HeapCollector } from "../../../core/base/memory/heap-collector.ts";
import { STORE_LEVEL } from "../../../core/cluster/levels/store-level.ts";
import type { Caller, Credentials, Gate, Runtime } from "../../../core/ports.ts";
import { OpenLimit } from "../open-limit.ts";
import { addressOf, authorizationIn, type Call, type Peers } from "./callers.ts";
import { methodDefinition } from "./options.ts";
import { PulledCall } from "./pulled-call.ts";
import { FAILURE_KEY, type Status, statusOf } from "./status.ts";

export const FILES_SERVICE = "qdfs.v1.Files";
const METHODS = ["Put", "PutStream", "Get", "GetStream", "Stat", "List", "Delete", "Versions"] as const;
export type FilesMethod = (typeof METHODS)[number];
export const CHANGES: readonly FilesMethod[] = ["Put", "PutStream", "Delete"];
const METHOD_BY_PATH: ReadonlyMap<string, FilesMethod> = new Map(METHODS.map((name) => [`/${FILES_SERVICE}/${name}`, name]));

const CALLS_MAX = 1_024;
/** Clients refuse trailers above 8 KiB, and percent-encoding makes up to nine bytes of a character. */
const DETAILS_LENGTH_MAX = 700;
/** The room in the trailers for the message and the complete error together. */
const ERROR_BYTES_MAX = 7_000;
export const ERROR_KEY = "qdfs-error";
/** This trailer has the server's store level. Our commands refuse a lower one, because it may ignore fields of their requests. */
export const REVISION_KEY = "qdfs-revision";

export interface FilesCall {
  readonly method: FilesMethod;
  readonly caller: Caller;
  /** What lets this server act for the caller (access/file-credential.ts). It is undefined for an anonymous caller. */
  readonly delegation: string | undefined;
  readonly stream: Pick<PulledCall, "receive" | "send" | "signal">;
}

export interface FilesFrontEnd {
  /** Resolves when the last reply has been sent. @throws QdfsError */
  answer(call: FilesCall): Promise<void>;
  close(): Promise<void>;
}

/** The server in which a front end runs. */
export interface FilesHost {
  readonly runtime: Runtime;
  /** HOST:PORT of its HTTP port. */
  readonly http: string;
  readonly credentials: Credentials | undefined;
}

export type OpenFiles = (host: FilesHost) => Promise<FilesFrontEnd>;

export class FilesService {
  readonly #runtime: Runtime;
  readonly #open: () => Promise<FilesFrontEnd>;
  readonly #gate: Gate | undefined;
  readonly #peers: Peers;
  readonly #collector: HeapCollector;
  readonly #slots = new OpenLimit("calls of Files in progress", CALLS_MAX);
  readonly #calls = new Set<Promise<void>>();
  #frontEnd: Promise<FilesFrontEnd> | undefined;
  #isStopping = false;

  /** `open` is called at the first call that is let in. */
  constructor(runtime: Runtime, open: () => Promise<FilesFrontEnd>, gate: Gate | undefined, peers: Peers) {
    this.#runtime = runtime;
    this.#collector = new HeapCollector(runtime.clock, () => Bun.gc(true));
    this.#open = open;
    this.#gate = gate;
    this.#peers = peers;
  }

  /** Takes over the calls of Files, because only an interceptor can read messages one by one. */
  readonly interceptor: ServerInterceptor = ({ path }, call) => {
    const method = METHOD_BY_PATH.get(path);
    return new ServerInterceptingCall(call, method && { start: () => void this.#serve(method, call) });
  };

  /** grpc-js only intercepts methods that it knows. Their handlers never run. */
  addTo(server: Server): void {
    for (const path of METHOD_BY_PATH.keys()) server.addService({ call: methodDefinition(path, true) }, {});
  }

  /** Refuses new calls, waits up to `spanMs` for those in progress, and closes the front end. */
  async drain(spanMs: number): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    await withTimeout(this.#runtime.timers, spanMs, Promise.allSettled(this.#calls));
    await (await this.#frontEnd)?.close();
  }

  async #serve(method: FilesMethod, call: ServerInterceptingCallInterface): Promise<void> {
    const [peer, hasTls] = [call.getPeer(), this.#peers.hasTls(call)];
    const stream = new PulledCall(call, this.#runtime.timers, this.#collector);
    const begun = { getPeer: () => peer, metadata: await stream.metadata };
    const identify = (): Promise<Identity> => this.#identify(begun, hasTls);
    let identity: Identity | undefined;
    try {
      identity = await identify();
      await this.#answer({ method, stream, ...identity });
      stream.end({ code: status.OK, details: "OK", metadata: newTrailers() });
    } catch (error) {
      const failure = this.#failureOf(error, method);
      // The credential may have expired or been revoked during the call.
      const lacksRight = failure.code === "ACCESS_DENIED" && identity && (await identify().catch(ignoreFailure));
      stream.end({ ...filesStatusOf(failure), ...(lacksRight && { code: status.PERMISSION_DENIED }) });
    }
  }

  async #answer(call: FilesCall): Promise<void> {
    const { address } = call.caller;
    const refusal = this.#isStopping ? new QdfsError("SHUTTING_DOWN", "the server is stopping") : this.#slots.enter(address);
    if (refusal !== undefined) throw refusal;
    this.#frontEnd ??= this.#open();
    const answered = this.#frontEnd.then((frontEnd) => frontEnd.answer(call));
    this.#calls.add(answered);
    try {
      await answered;
    } finally {
      this.#calls.delete(answered);
      this.#slots.leave(address);
    }
  }

  /** @throws QdfsError ACCESS_DENIED, CLUSTER_WAITING, SUPERSEDED */
  async #identify(call: Call, hasTls: boolean): Promise<Identity> {
    const [gate, authorization, address] = [this.#gate, authorizationIn(call), addressOf(call)];
    this.#peers.admit(call);
    if (authorization === undefined && (gate === undefined || gate.isMixed))
      return { caller: gate?.callerOf(null, address) ?? { address, node: 0 }, delegation: undefined };
    if (gate?.bearerOf === undefined)
      throw new QdfsError("ACCESS_DENIED", "this server is open, and cannot check a credential. Call it without one");
    if (!hasTls) throw new QdfsError("ACCESS_DENIED", "Files takes a credential only over TLS");
    const credential = bearerIn(authorization) ?? "";
    await gate.catchUpFor?.(authorization ?? null);
    const caller = gate.bearerOf(credential, address);
    return { caller, delegation: caller.proved?.owner };
  }

  #failureOf(error: unknown, method: FilesMethod): QdfsError {
    if (error instanceof QdfsError) return error;
    if (error instanceof AssertionFailed) throw error;
    this.#runtime.log.warn(`a bug has ended a call of Files/${method}`, { error: messageOf(error) });
    return new QdfsError("BUG", messageOf(error));
  }
}

type Identity = Pick<FilesCall, "caller" | "delegation">;

function newTrailers(): Metadata {
  const metadata = new Metadata();
  metadata.set(REVISION_KEY, String(STORE_LEVEL));
  return metadata;
}

/**
 * A client's library reports a lost connection as UNAVAILABLE, too, so a status code alone cannot promise that nothing was done.
 * A trailer does. FAILED_PRECONDITION is kept for what a retry cannot change.
 */
export function filesStatusOf(error: QdfsError): Status {
  const { code, message } = error;
  const metadata = newTrailers();
  metadata.set(ERROR_KEY, code);
  metadata.set("qdfs-outcome", isDefinite(code) ? "refused" : "unknown");
  const details = message.slice(0, DETAILS_LENGTH_MAX).toWellFormed();
  for (const failure of statusOf(error).metadata.get(FAILURE_KEY))
    if (encodeURI(details).length + failure.toString("base64").length <= ERROR_BYTES_MAX) metadata.set(FAILURE_KEY, failure);
  const { grpc, retry } = ERRORS[code];
  if (retry === "check") return { code: status.UNKNOWN, details, metadata };
  const isTransient = code === "SUPERSEDED" || (retry === "later" && grpc === status.FAILED_PRECONDITION);
  return { code: isTransient ? status.UNAVAILABLE : grpc, details, metadata };
}
