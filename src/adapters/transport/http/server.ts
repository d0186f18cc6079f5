/**
 * The HTTP port of a server, which our own programs use: control calls (control.ts), /healthz and /readyz for probes,
 * and /metrics for monitoring. DataNodes also serve sessions (web-socket-session.ts) and chunks (bulk-server.ts).
 */

import { constants } from "node:crypto";
import { messageOf, QdfsError } from "../../../core/base/errors.ts";
import { isForwarded } from "../../../core/base/forwarding.ts";
import { checkedTraceparent } from "../../../core/base/trace-context.ts";
import { formatAddress, isLoopback } from "../../../core/base/units.ts";
import { CHUNK_BYTES_MAX, DRAIN_MS, HTTP_IDLE_MS, MESSAGE_BYTES_MAX } from "../../../core/limits.ts";
import type { BulkHandler, Caller, Gate, Runtime, Tracer } from "../../../core/ports.ts";
import { EventLoopWatch, processMetrics } from "../../telemetry/process-metrics.ts";
import { traffic } from "../../telemetry/traffic.ts";
import { authenticateCaller } from "../callers.ts";
import { CLUSTER_HEADER, requireMeantCluster } from "../cluster-header.ts";
import { ConnectionGuard } from "../connection-guard.ts";
import type { ControlApi } from "../control-methods.ts";
import { listenFailure } from "../listen-failure.ts";
import { cookieToken, enterWithLink } from "../owner/link.ts";
import { isOwnClient, isOwnSocket, type Owner } from "../owner/owner.ts";
import type { Endpoint } from "../owner/socket-users.ts";
import { describeWanted, OWNER_TOKEN_HEADER } from "../owner/tokens.ts";
import { INTRODUCTION_TARGET, SERVER_HEADER } from "../server-hints.ts";
import { SessionHost } from "../session/host.ts";
import type { ServedSession } from "../session/served-session.ts";
import type { ServerWire, SessionService } from "../session/wire.ts";
import { answerBulk } from "./bulk-server.ts";
import { CONTROL_PREFIX, ControlHandler } from "./control.ts";
import { errorResponse, errorText } from "./errors.ts";
import { HttpListener, type ListeningServer } from "./listener.ts";
import { type PollHandler, PollHost } from "./poll-host.ts";
import { POLL_TARGET } from "./poll-socket.ts";
import { TlsSniffer } from "./tls-sniffer.ts";
import { UnsentAnswers } from "./unsent-answers.ts";
import { SESSION_TARGET } from "./web-socket-session.ts";

/** Serves the web console. `http` is this server's address. Resolves to undefined for other requests. Rejects with QdfsError. */
export type PageHandler = (request: Request, caller: Caller, http: string) => Promise<Response | undefined>;

export interface HttpServerOptions {
  readonly host: string;
  /** 0 means any free port. */
  readonly port: number;
  /** The text of /metrics besides the process metrics, in the Prometheus exposition format. */
  readonly metrics: () => string;
  readonly bulk?: BulkHandler;
  readonly sessions?: SessionService;
  readonly control?: ControlApi;
  /** The cluster to which the server belongs. Empty: none yet. */
  readonly clusterId?: () => string;
  /** What /readyz answers. A server listens before it serves. */
  readonly isServing?: () => boolean;
  readonly page?: PageHandler | undefined;
  /**
   * Set in a secure cluster. The port then requires TLS and authentication, unless the cluster is still being secured (mixed).
   */
  readonly gate?: Gate | undefined;
  /** If set, callers without a proof must be this user or root. Health checks and /metrics stay open. */
  readonly owner?: Owner | undefined;
  /**
   * If true, the port has no web console, and wants a header that only our programs send. Otherwise an application that fetches
   * URLs for others, and that runs as the owner or as root, could be made to read the store (SSRF).
   */
  readonly isForPrograms?: boolean | undefined;
}

export interface HttpServer {
  /** `HOST:PORT`. */
  readonly address: string;
  /**
   * Closes the sessions of callers whose access has changed, and starts or stops accepting unencrypted connections. Call it after
   * every change of access.
   */
  recheck(): void;
  /** Refuses new requests. Resolves when those in progress have ended, or after DRAIN_MS. */
  drain(): Promise<void>;
  /** Stops the server immediately, without waiting for requests in progress. */
  stop(): void;
}

/** Only TLS 1.3 is accepted. */
const TLS_1_3 = constants.SSL_OP_NO_TLSv1 | constants.SSL_OP_NO_TLSv1_1 | constants.SSL_OP_NO_TLSv1_2;

/** The port in an address as `:PORT`. */
export function portOf(address: string): string {
  return address.slice(address.lastIndexOf(":"));
}

interface ListenAddress {
  readonly hostname: string;
  readonly port: number;
  readonly reusePort?: boolean;
}

interface SocketData {
  readonly caller: Caller | QdfsError;
  readonly authorization: string | undefined;
  /** Set for a poll socket, which has no session. */
  readonly poll?: PollHandler;
  session?: ServedSession;
}

type Socket = Bun.ServerWebSocket<SocketData>;

/** @throws QdfsError ADDRESS_IN_USE, BAD_USAGE (the host is not an address of this machine, or not allowed), LOCAL_FILE */
export function startHttpServer(runtime: Runtime, options: HttpServerOptions): HttpServer {
  const { host, port, sessions, gate, owner, control, clusterId } = options;
  const controlled = control && new ControlHandler(control, clusterId);
  const polls = new PollHost();
  const hosted = sessions && new SessionHost(runtime, sessions);
  const metrics = () => options.metrics() + loop.metrics() + processMetrics(runtime.tracer);
  const unsent = new UnsentAnswers(runtime.timers, () => listener.openRequests);
  const answer = traced(runtime.tracer, answering({ ...options, metrics }, controlled, unsent));
  const isMixed = (): boolean => gate?.isMixed ?? false;
  /** Starts one Bun server. `behind` returns the listener that owns it. */
  const serve = (place: ListenAddress, isSecure: boolean, behind: () => ListeningServer): Bun.Server<SocketData> =>
    Bun.serve<SocketData>({
      ...place,
      tls: isSecure ? gate && { cert: gate.tls.cert, key: gate.tls.key, secureOptions: TLS_1_3 } : undefined,
      maxRequestBodySize: CHUNK_BYTES_MAX,
      idleTimeout: HTTP_IDLE_MS / 1000,
      fetch: (request, self) => {
        const listening = behind();
        const { from, fromPort, isOwn } = senderOf(self.requestIP(request), listening, bound);
        const identify = (): Caller => {
          const authorization = request.headers.get("authorization");
          owner?.admit(authorization !== null, bound, isOwn, () => tokenIn(request, bound.port));
          const caller = authenticateCaller(gate, authorization, from);
          guard.proved(from, fromPort);
          return caller;
        };
        if (hosted && isUpgrade(request, SESSION_TARGET))
          return openSession(request, gate, () => self.upgrade(request, { data: socketData(request, identify) }));
        if (controlled && isUpgrade(request, POLL_TARGET) && polls.hasRoom && !listener.isRetired(listening)) {
          const data = { ...socketData(request, identify), poll: controlled.forPolls(request, from, gate) };
          if (self.upgrade(request, { data })) return undefined;
        }
        const answered = answer(request, from, formatAddress(host, listener.port), identify).catch(failed);
        return listener.isRetired(listening) ? answered.then(closing) : answered;
      },
      websocket: {
        perMessageDeflate: false,
        maxPayloadLength: MESSAGE_BYTES_MAX,
        backpressureLimit: 0, // a session limits itself
        idleTimeout: HTTP_IDLE_MS / 1000,
        open: (socket) => {
          const { caller, poll } = socket.data;
          // A refused upgrade would not tell the client why. So refuse the session instead.
          if (caller instanceof QdfsError) endWith(socket, caller);
          else if (poll) polls.begin(socket, poll);
          else socket.data.session = hosted?.begin(wireOver(socket, caller));
        },
        message: (socket, message) => {
          const { session, poll } = socket.data;
          if (poll) return void polls.received(socket, message).catch(failed);
          traffic.receivedBytes += message.length;
          if (message instanceof Buffer) session?.received(message);
          else session?.end(new QdfsError("BAD_REQUEST", "a session has no text messages"));
        },
        drain: ({ data: { session } }) => session?.drained(),
        close: (socket) => {
          const { session } = socket.data;
          polls.gone(socket);
          if (session) hosted?.gone(session);
        },
      },
    });
  let isSniffing = false;
  /** The IP address and the port, also if `host` is a name. */
  let bound: Endpoint = { address: host, port };
  const begin = (port: number, reusePort: boolean): ListeningServer => {
    isSniffing = reusePort && isMixed(); // the first listener only takes the port
    const listening: ListeningServer = isSniffing
      ? new TlsSniffer({ host, port, serve: (hostname, isSecure) => serve({ hostname, port: 0 }, isSecure, () => listening) })
      : serve({ hostname: host, port, reusePort }, gate !== undefined, () => listening);
    if (!reusePort) bound = listening.address ?? bound;
    return listening;
  };
  const listener = listen(host, port, () => new HttpListener(runtime, port, gate !== undefined, begin));
  const loop = new EventLoopWatch(runtime);
  const guard = new ConnectionGuard(runtime, listener.port, { isPrivate: isLoopback(host) });
  const stop = (): void => {
    loop.stop();
    guard.stop();
    hosted?.stop();
    void listener.stop(true);
  };
  try {
    owner?.listensAt(bound);
  } catch (error) {
    stop();
    throw error;
  }
  return {
    address: formatAddress(host, listener.port),
    recheck: () => {
      owner?.update(runtime.log);
      if (isMixed() !== isSniffing) polls.endAll();
      if (isMixed() && !isSniffing) listener.change();
      else if (!isMixed() && isSniffing) listener.renew();
      if (gate) hosted?.recheck(gate);
    },
    drain: async () => {
      const cancel = runtime.timers.after(DRAIN_MS, stop);
      polls.drain();
      await hosted?.drain();
      await listener.stop(false);
      loop.stop();
      guard.stop();
      cancel();
    },
    stop,
  };
}

interface Sender {
  readonly from: string;
  readonly fromPort: number;
  /** Bun does not tell which requests share a connection, and another user may reuse a port. So this asks the kernel anew. */
  isOwn(): boolean;
}

function senderOf(peer: Endpoint | null, listening: ListeningServer, bound: Endpoint): Sender {
  if (!(listening instanceof TlsSniffer))
    return { from: peer?.address ?? "", fromPort: peer?.port ?? 0, isOwn: () => peer !== null && isOwnClient(peer, bound) };
  const client = peer === null ? undefined : listening.clientOf(peer);
  return {
    from: client?.remoteAddress ?? "",
    fromPort: client?.remotePort ?? 0,
    isOwn: () => client !== undefined && isOwnSocket(client),
  };
}

function tokenIn(request: Request, port: number): string | undefined {
  return request.headers.get(OWNER_TOKEN_HEADER) ?? cookieToken(request, port);
}

function listen<T>(host: string, port: number, start: () => T): T {
  try {
    return start();
  } catch (error) {
    throw listenFailure(error, host, port, "HTTP port");
  }
}

/** Upgrades the request. If its key is unknown, the server first gets the newest accounts. */
function openSession(
  request: Request,
  gate: Gate | undefined,
  upgrade: () => boolean,
): Promise<Response | undefined> | Response | undefined {
  const open = (): Response | undefined =>
    upgrade() ? undefined : failed(new QdfsError("BAD_REQUEST", "a session needs a WebSocket"));
  return gate?.catchUpFor?.(request.headers.get("authorization"))?.then(open).catch(failed) ?? open();
}

function socketData(request: Request, identify: () => Caller): SocketData {
  const authorization = request.headers.get("authorization");
  try {
    return { caller: identify(), authorization: authorization ?? undefined };
  } catch (error) {
    if (error instanceof QdfsError) return { caller: error, authorization: undefined };
    throw error;
  }
}

function endWith(socket: Socket, error?: QdfsError): void {
  if (error !== undefined) socket.sendText(errorText(error));
  socket.close();
}

function wireOver(socket: Socket, caller: Caller): ServerWire {
  return {
    caller,
    authorization: socket.data.authorization,
    write: (batch) => {
      traffic.sentBytes += batch.length;
      return socket.sendBinary(batch) !== -1;
    },
    end: (error) => endWith(socket, error),
    pause: () => socket.pause(),
    resume: () => socket.resume(),
  };
}

/** The text for people who open a secure server in a browser, which neither trusts its certificate nor can authenticate. */
const SECURE_HINT = "This is a server of a secure qdfs cluster. To see the cluster in your browser, run: qdfs console\n";

const FOR_PROGRAMS =
  "this port is only for the programs of qdfs, in the server's version. The web console has a port of its own, or run: qdfs console";

/** Handles one request. `identify` authenticates the caller, and throws QdfsError ACCESS_DENIED. */
type Answering = (request: Request, from: string, http: string, identify: () => Caller) => Promise<Response>;

/** Requests that carry a `traceparent` are steps of its trace. */
function traced(tracer: Tracer | undefined, answer: Answering): Answering {
  if (tracer === undefined) return answer;
  return async (request, from, http, identify) => {
    const parent = checkedTraceparent(request.headers.get("traceparent"));
    if (parent === undefined) return await answer(request, from, http, identify);
    const pathname = URL.parse(request.url)?.pathname ?? "/";
    const attributes = { "url.path": pathname, "server.address": http };
    const step = { name: `${request.method} /${pathname.split("/", 2)[1]}`, kind: "server", parent, attributes } as const;
    return await tracer.during(step, () => answer(request, from, http, identify));
  };
}

/** Answers everything but sessions. */
function answering(options: HttpServerOptions, controlled: ControlHandler | undefined, unsent: UnsentAnswers): Answering {
  const { host, metrics, bulk, page, gate, isForPrograms } = options;
  const answerCaller = async (request: Request, pathname: string, caller: Caller, http: string): Promise<Response> => {
    if (isForPrograms && caller.grant === undefined && !request.headers.has(CLUSTER_HEADER))
      throw new QdfsError("ACCESS_DENIED", FOR_PROGRAMS);
    if (controlled && request.method === "POST" && pathname.startsWith(CONTROL_PREFIX) && !isFromWebPage(request))
      return await controlled.answer(pathname, request, caller);
    const answer = bulk && (await answerBulk(pathname, request, bulk, caller, unsent));
    if (answer) return answer;
    const shown = gate === undefined && !isForPrograms ? await page?.(request, caller, http) : undefined;
    if (shown) return shown;
    throw new QdfsError("NOT_FOUND", `unknown request: ${request.method} ${pathname}`);
  };
  return async (request, from, http, identify) => {
    const pathname = pathIn(request.url);
    const reading = request.method === "GET" || request.method === "HEAD";
    const publicAnswer = reading && answerPublicRead(options, request, pathname, http);
    if (publicAnswer) return publicAnswer;
    // Control calls are checked by their handler, which also serves poll sockets.
    if (!pathname.startsWith(CONTROL_PREFIX)) requireMeantCluster(request.headers.get(CLUSTER_HEADER), options.clusterId?.());
    // These metrics name no bucket or file, so all users of the machine may scrape them, under any host name.
    const isMetrics = pathname === "/metrics" && reading;
    // If a server listens only on an external address, requests from its own machine come from that address.
    if (isMetrics && (isLoopback(from) || from === host) && !isForwarded((name) => request.headers.get(name)))
      return new Response(metrics());
    if (gate) await gate.catchUpFor?.(request.headers.get("authorization"));
    const caller = identify();
    return isMetrics ? new Response(metrics()) : await answerCaller(request, pathname, caller, http);
  };
}

/** Answers the GET and HEAD requests that anybody may send without authentication. Undefined for all other paths. */
function answerPublicRead(options: HttpServerOptions, request: Request, pathname: string, http: string): Response | undefined {
  const { isServing, gate, owner } = options;
  if (pathname === "/healthz") return new Response("ok\n");
  if (pathname === "/readyz") return isServing?.() === false ? new Response("starting\n", { status: 503 }) : new Response("ok\n");
  if (gate && pathname === INTRODUCTION_TARGET)
    return Response.json({ ...gate.introduction?.(), ca: gate.tls.ca, server: gate.server });
  if (pathname !== "/" || !(gate || owner?.wantsToken)) return undefined;
  if (request.method === "GET") return gate ? new Response(SECURE_HINT) : owner && enterWithLink(request, owner, http);
  // These headers tell our clients how to get in (server-hints.ts). For a while after the cluster has become secure, the old
  // listener still gets some of these probes.
  const headers = {
    ...(gate && { [SERVER_HEADER]: gate.server }),
    ...(owner?.wantsToken && { [OWNER_TOKEN_HEADER]: describeWanted() }),
  };
  return new Response(null, { headers });
}

/** Tells the client to open a new connection for its next request. */
function closing(response: Response): Response {
  response.headers.set("connection", "close");
  return response;
}

function isUpgrade(request: Request, target: string): boolean {
  return request.headers.has("upgrade") && URL.parse(request.url)?.pathname === target && !isFromWebPage(request);
}

/** Detects browser requests. They are kept from the cluster API, or any web site could change a reachable cluster (CSRF). */
function isFromWebPage(request: Request): boolean {
  return request.headers.has("origin");
}

/** Bun builds the URL from the Host header. If that is invalid, so is the URL. @throws QdfsError BAD_REQUEST */
function pathIn(url: string): string {
  const parsed = URL.parse(url);
  if (parsed === null) throw new QdfsError("BAD_REQUEST", "the URL of the request is malformed; check its Host header");
  return parsed.pathname;
}

function failed(error: unknown): Response {
  if (error instanceof QdfsError) return errorResponse(error);
  // Bun would answer 500 and go on. But this is a bug, so it must stop the process.
  queueMicrotask(() => {
    throw error;
  });
  return errorResponse(new QdfsError("BUG", messageOf(error)));
}
