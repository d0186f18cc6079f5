/**
 * The gRPC port of a server, for programs in other languages (docs/guides/grpc.md): sessions, control calls, health checks and
 * reflection. Our own programs use the HTTP port (http/server.ts).
 */
import type { Server as TcpServer } from "node:net";
import { Server, ServerCredentials, type ServerDuplexStream } from "@grpc/grpc-js";
import { formatAddress } from "../../base/units.ts";
import { BATCH_BYTES_MAX } from "../../limits.ts";
import type { Caller, Gate, Runtime } from "../../ports.ts";
import type { ControlApi } from "../control-methods.ts";
import { listenFailure } from "../listen-failure.ts";
import { SessionHost } from "../session/host.ts";
import type { ServerWire, SessionService } from "../session/wire.ts";
import { admit, authorizationIn, type CallerOf, callersBehind } from "./callers.ts";
import { addControlService } from "./control.ts";
import { Health } from "./health.ts";
import { methodDefinition, SERVER_OPTIONS } from "./options.ts";
import { listenForGrpc } from "./port.ts";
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
  /** Where HTTP/1 requests are redirected to: `HOST:PORT`, or `:PORT` on the same host. */
  readonly http?: string;
  /** Set in a secure cluster, where gRPC requires TLS and authentication. */
  readonly gate?: Gate | undefined;
}

type Stream = ServerDuplexStream<Buffer, Buffer>;

export class GrpcServer {
  readonly #runtime: Runtime;
  readonly #options: GrpcServerOptions;
  readonly #server: Server;
  readonly #health: Health;
  readonly #sessions: SessionHost | undefined;
  #port: TcpServer | undefined;

  constructor(runtime: Runtime, options: GrpcServerOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#server = new Server({ ...SERVER_OPTIONS, interceptors: [limitSlowRequests(runtime)] });
    const { sessions, control, gate } = options;
    const callerOf = callersBehind(gate);
    const services: string[] = [];
    if (sessions !== undefined) services.push("qdfs.v1.DataNode");
    if (control !== undefined) services.push("qdfs.v1.Cluster");
    if (control !== undefined && "follow" in control) services.push("qdfs.v1.Member", "qdfs.v1.Maintenance");
    if (control !== undefined && "join" in control) services.push("qdfs.v1.SuperNode");
    this.#health = new Health(services);
    this.#sessions = sessions && new SessionHost(runtime, sessions);
    if (this.#sessions !== undefined) this.#addSessions(this.#sessions, callerOf);
    if (control !== undefined) addControlService(this.#server, control, callerOf, gate);
    this.#health.addTo(this.#server);
    addReflection(this.#server, [...services, "grpc.health.v1.Health", "grpc.reflection.v1.ServerReflection"], callerOf);
  }

  /**
   * Starts to listen. Resolves with `HOST:PORT`.
   * @throws QdfsError ADDRESS_IN_USE, BAD_USAGE (the host is not an address of this machine, or not allowed)
   */
  async start(): Promise<string> {
    const { host, port, http, gate } = this.#options;
    const { injectConnection } = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
    try {
      this.#port = await listenForGrpc({ host, port, http, gate, grpc: injectConnection });
    } catch (error) {
      throw listenFailure(error, host, port);
    }
    const bound = this.#port.address();
    return formatAddress(host, typeof bound === "object" && bound !== null ? bound.port : port);
  }

  /** The status that health checks see. True from the start. */
  setServing(serving: boolean): void {
    this.#health.setServing(serving);
  }

  /** Closes the sessions of callers whose access has changed or was revoked. Call it after every change of accounts. */
  recheck(): void {
    if (this.#options.gate !== undefined) this.#sessions?.recheck(this.#options.gate);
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
    const session = (stream: Stream): void => {
      const caller = admit(stream, callerOf);
      if (caller !== undefined) serve(stream, sessions, caller);
    };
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
