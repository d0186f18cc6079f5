/**
 * The gRPC port of a server, for programs in other languages (docs/guides/library.md): Files, sessions, control calls, health
 * checks and reflection. Our own programs use the HTTP port (http/server.ts), except for commands with --grpc.
 */
import type { Socket, Server as TcpServer } from "node:net";
import { Server, ServerCredentials, type ServerDuplexStream } from "@grpc/grpc-js";
import { assert } from "../../../core/base/errors.ts";
import { formatAddress } from "../../../core/base/units.ts";
import { BATCH_BYTES_MAX, DRAIN_MS } from "../../../core/limits.ts";
import type { Caller, Gate, Runtime } from "../../../core/ports.ts";
import type { ControlApi } from "../control-methods.ts";
import { listenFailure } from "../listen-failure.ts";
import type { Owner } from "../owner/owner.ts";
import { SessionHost } from "../session/host.ts";
import type { ServerWire, SessionService } from "../session/wire.ts";
import { admitting, authorizationIn, type CallerOf, callersBehind, callersOrBearers, Peers } from "./callers.ts";
import { addControlService } from "./control.ts";
import { dropDistantDeadlines } from "./distant-deadlines.ts";
import { FILES_SERVICE, type FilesFrontEnd, FilesService } from "./files.ts";
import { Health } from "./health.ts";
import { http2ServerOf } from "./internals.ts";
import { methodDefinition, SERVER_OPTIONS } from "./options.ts";
import { listenForGrpc } from "./port.ts";
import { widenUploadWindows } from "./receive-windows.ts";
import { addReflection } from "./reflection.ts";
import { SESSION_PATH } from "./session.ts";
import { limitSlowRequests } from "./slow-requests.ts";
import { statusOf } from "./status.ts";

export interface GrpcServerOptions {
  readonly host: string;
  /** 0 means any free port. */
  readonly port: number;
  /** Serves `DataNode.Session`. If undefined, that service is not available. */
  readonly sessions?: SessionService;
  /** The control calls that this server handles. */
  readonly control?: ControlApi;
  /** Opens the front end of the service Files. If undefined, that service is not available. */
  readonly files?: (() => Promise<FilesFrontEnd>) | undefined;
  /** Where HTTP/1 requests are redirected to: `HOST:PORT`, or `:PORT` on the same host. */
  readonly http?: string;
  /** The cluster that those redirects name. Empty: none yet. */
  readonly clusterId?: () => string;
  /** Set in a secure cluster, where gRPC requires TLS and authentication. */
  readonly gate?: Gate | undefined;
  /** If set, callers without a proof must be this user or root. Health checks stay open. */
  readonly owner?: Owner | undefined;
  /** A certificate for the gate's key, in PEM, which this port presents instead of the gate's own. */
  readonly certificate?: string | undefined;
}

type Stream = ServerDuplexStream<Buffer, Buffer>;

export class GrpcServer {
  readonly #runtime: Runtime;
  readonly #options: GrpcServerOptions;
  readonly #server: Server;
  readonly #health: Health;
  readonly #sessions: SessionHost | undefined;
  readonly #files: FilesService | undefined;
  readonly #peers: Peers;
  #port: TcpServer | undefined;
  /** Adds health checks and reflection at the first connection. Building their definitions would take a quarter of the start. */
  #addStandardServices: (() => void) | undefined;

  constructor(runtime: Runtime, options: GrpcServerOptions) {
    this.#runtime = runtime;
    this.#options = options;
    const { sessions, control, files, gate } = options;
    const peers = new Peers(options.owner);
    this.#peers = peers;
    this.#files = files && new FilesService(runtime, files, gate, peers);
    const interceptors = [...(this.#files ? [this.#files.interceptor] : []), limitSlowRequests(runtime)];
    this.#server = new Server({ ...SERVER_OPTIONS, interceptors });
    this.#files?.addTo(this.#server);
    const callerOf = callersBehind(gate, peers);
    const services: string[] = [];
    if (files !== undefined) services.push(FILES_SERVICE);
    if (sessions !== undefined) services.push("qdfs.v1.DataNode");
    if (control !== undefined) services.push("qdfs.v1.Cluster");
    if (control !== undefined && "follow" in control) services.push("qdfs.v1.Member", "qdfs.v1.Maintenance");
    if (control !== undefined && "join" in control) services.push("qdfs.v1.SuperNode");
    this.#health = new Health(services);
    this.#sessions = sessions && new SessionHost(runtime, sessions);
    if (this.#sessions !== undefined) this.#addSessions(this.#sessions, callerOf);
    if (control !== undefined) addControlService(this.#server, control, callerOf, gate);
    this.#addStandardServices = () => {
      this.#health.addTo(this.#server);
      addReflection(
        this.#server,
        [...services, "grpc.health.v1.Health", "grpc.reflection.v1.ServerReflection"],
        callersOrBearers(gate, peers),
        gate,
      );
    };
  }

  /**
   * Starts to listen. Resolves with `HOST:PORT`.
   * @throws QdfsError ADDRESS_IN_USE, BAD_USAGE (the host is not an address of this machine, or not allowed), LOCAL_FILE
   */
  async start(): Promise<string> {
    const { host, port, http, clusterId, gate, owner, certificate } = this.#options;
    const { injectConnection } = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
    const listener = http2ServerOf(this.#server);
    dropDistantDeadlines(listener);
    widenUploadWindows(listener);
    const grpc = (socket: Socket): void => {
      this.#peers.add(socket);
      this.#addStandardServices?.();
      this.#addStandardServices = undefined;
      injectConnection(socket);
    };
    try {
      this.#port = await listenForGrpc({ host, port, http, clusterId, gate, owner, certificate, grpc });
    } catch (error) {
      throw listenFailure(error, host, port);
    }
    const bound = this.#port.address();
    assert(typeof bound === "object" && bound !== null, "a TCP server has an address");
    this.#peers.listensAt(bound);
    return formatAddress(host, bound.port);
  }

  /** The status that health checks see. True from the start. */
  setServing(serving: boolean): void {
    this.#health.setServing(serving);
  }

  /** Closes the sessions of callers whose access has changed or was revoked. Call it after every change of accounts. */
  recheck(): void {
    if (this.#options.gate !== undefined) this.#sessions?.recheck(this.#options.gate);
  }

  /** Finishes the calls of Files. Call this before the rest of the server drains, because they need its HTTP port. */
  async drainFiles(): Promise<void> {
    this.#health.setServing(false);
    await this.#files?.drain(DRAIN_MS / 4);
  }

  /** Refuses new requests, waits up to `spanMs` for those in progress, and closes. */
  async drain(spanMs: number): Promise<void> {
    this.#health.setServing(false);
    const cancel = this.#runtime.timers.after(spanMs, () => this.stop());
    await this.#close();
    cancel();
    this.stop();
  }

  /** Stops the server immediately, without waiting for requests in progress. */
  stop(): void {
    void this.#files?.drain(0);
    this.#sessions?.stop();
    this.#port?.close();
    this.#server.forceShutdown();
  }

  async #close(): Promise<void> {
    this.#port?.close();
    await this.#sessions?.drain();
    this.#health.endWatches();
    await new Promise<void>((resolve) => this.#server.tryShutdown(() => resolve()));
  }

  #addSessions(sessions: SessionHost, callerOf: CallerOf): void {
    const session = admitting(this.#options.gate, callerOf, (stream: Stream, caller) => serve(stream, sessions, caller));
    this.#server.addService({ session: methodDefinition(SESSION_PATH, true) }, { session });
  }
}

function serve(stream: Stream, sessions: SessionHost, caller: Caller): void {
  const session = sessions.begin(wireOver(stream, caller, () => session.drained()));
  const gone = (): void => sessions.gone(session);
  stream.on("data", (batch: Buffer) => session.received(batch));
  stream.on("end", () => void session.finish());
  stream.on("cancelled", gone);
  stream.on("close", gone);
  stream.on("error", gone);
}

/** Counts the bytes that the client has not taken. A stream of grpc-js is only full after 16 messages, whatever their size. */
function wireOver(stream: Stream, caller: Caller, drained: () => void): ServerWire {
  let unsentBytes = 0;
  let full = false;
  return {
    caller,
    authorization: authorizationIn(stream),
    write: (batch) => {
      unsentBytes += batch.length;
      full = unsentBytes >= BATCH_BYTES_MAX;
      stream.write(batch, () => {
        unsentBytes -= batch.length;
        if (!full || unsentBytes > 0) return;
        full = false;
        drained();
      });
      return !full;
    },
    end: (error) => {
      if (error === undefined) stream.end();
      else stream.emit("error", statusOf(error));
    },
    pause: () => void stream.pause(),
    resume: () => void stream.resume(),
  };
}
