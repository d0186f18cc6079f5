/**
 * The control plane over HTTP, between our own processes. A call is a POST to the path of the gRPC method, with the same
 * messages. Frequent calls move to a WebSocket (poll-socket.ts). Other programs use gRPC (grpc/control.ts).
 */

import { isSuperNode } from "../../../core/access/server-names.ts";
import type { DetailsOf } from "../../../core/base/error-details.ts";
import { isOperatingFailure, QdfsError } from "../../../core/base/errors.ts";
import { formatDuration } from "../../../core/base/units.ts";
import { CONNECT_MS, CONTROL_CALL_MS, CONTROL_REPLY_BYTES_MAX, MIB } from "../../../core/limits.ts";
import type { Caller, ControlConnection, ControlDialer, Credentials, Gate, Runtime } from "../../../core/ports.ts";
import { authenticateCaller } from "../callers.ts";
import { type ControlApi, calledApi, type ServedMethod, servedMethods } from "../control-methods.ts";
import { HttpRequests, HttpTimeout, httpFailure } from "../http-requests.ts";
import { ask, findLink, type Link } from "../links.ts";
import { acceptsConnection } from "../tcp.ts";
import { receivedBytes } from "./bodies.ts";
import { errorIn } from "./errors.ts";
import type { PollHandler } from "./poll-host.ts";
import { PollSocket } from "./poll-socket.ts";

/** Size of the request of a control call over HTTP: a repair call with the longest paths takes 110 KB. */
const CONTROL_REQUEST_BYTES_MAX = 1 * MIB;

/** The timeout for fetching a server's metrics, well below the 10 s scrape timeout of Prometheus. */
const METRICS_MS = 3_000;

/** The paths of all control calls begin like this. */
export const CONTROL_PREFIX = "/qdfs.v1.";
const SUPERNODE_PREFIX = `${CONTROL_PREFIX}SuperNode/`;

/** The header that names the expected cluster, because another cluster may have been created at the same address. */
const CLUSTER_HEADER = "x-qdfs-cluster";

/** Answers the control calls of a server. */
export class ControlHandler {
  readonly #methods: ReadonlyMap<string, ServedMethod>;
  readonly #clusterId: () => string;

  /** `clusterId` returns the server's cluster, or "" if it has none yet. */
  constructor(api: ControlApi, clusterId = () => "") {
    this.#methods = new Map(servedMethods(api).map((method) => [method.path, method]));
    this.#clusterId = clusterId;
  }

  /** @throws QdfsError */
  async answer(path: string, request: Request, caller: Caller): Promise<Response> {
    const method = this.#method(path, request.headers.get(CLUSTER_HEADER));
    const sizeBytesMax = method.isLarge ? CONTROL_REPLY_BYTES_MAX : CONTROL_REQUEST_BYTES_MAX;
    return new Response(await method.run(await receivedBytes(request, caller, sizeBytesMax), caller));
  }

  /** The handler for the poll socket that this request opens. It checks each call as if it had the request's headers. */
  forPolls({ headers }: Request, from: string, gate: Gate | undefined): PollHandler {
    const [authorization, cluster] = [headers.get("authorization"), headers.get(CLUSTER_HEADER)];
    return async (path, request) => {
      await gate?.catchUpFor?.(authorization);
      const caller = authenticateCaller(gate, authorization, from);
      return await this.#method(path, cluster).run(request, caller);
    };
  }

  #method(path: string, cluster: string | null): ServedMethod {
    const method = this.#methods.get(path);
    if (method === undefined) throw new QdfsError("NOT_ALLOWED", `this is another kind of server: it does not know ${path}`);
    requireOwn(cluster, this.#clusterId());
    return method;
  }
}

/** Rejects a request that is meant for another cluster. @throws QdfsError WRONG_CLUSTER */
function requireOwn(meant: string | null, own: string): void {
  if (!meant || own === "" || meant === own) return;
  const why = `the server belongs to cluster ${own}, not to ${meant}. Was it started with an empty or wrong directory?`;
  throw new QdfsError("WRONG_CLUSTER", why);
}

/** Sends one request to a server and returns its answer. @throws QdfsError */
type Exchange = (path: string, request: Buffer) => Promise<Uint8Array>;

class Connection {
  readonly #runtime: Runtime;
  readonly #address: string;
  readonly #requests: HttpRequests;
  readonly #polls: PollSocket | undefined;
  readonly #credentials: Credentials | undefined;
  readonly #clusterId: () => string;
  /** The transport to the server (HTTP or gRPC). It is detected at the first call, and again after a failure. */
  #exchange: Promise<Exchange> | undefined;
  /** See ControlConnection. */
  server: string | undefined;

  constructor(
    runtime: Runtime,
    address: string,
    credentials: Credentials | undefined,
    clusterId: () => string,
    usesPollSocket: boolean,
  ) {
    this.#runtime = runtime;
    this.#clusterId = clusterId;
    this.#address = address;
    this.#credentials = credentials;
    this.#requests = new HttpRequests(runtime);
    this.#polls = usesPollSocket ? new PollSocket(runtime.timers, this.#requests) : undefined;
  }

  close(): void {
    this.#requests.close();
    this.#polls?.close();
  }

  /** Fails at once if the connection is refused, and after CONTROL_CALL_MS if the call is not answered. */
  async call(path: string, request: Buffer): Promise<Uint8Array> {
    this.#exchange ??= this.#find();
    const found = this.#exchange;
    let exchange: Exchange | undefined;
    try {
      exchange = await found;
      return await exchange(path, request);
    } catch (error) {
      // Detect the transport again after a failure or denial: the server may have switched to TLS while the cluster was secured.
      const isAnswer = exchange !== undefined && error instanceof QdfsError && error.code !== "ACCESS_DENIED";
      if (!isAnswer && this.#exchange === found) this.#exchange = undefined;
      if (isOperatingFailure(error)) throw error;
      const { reason, isUntrusted } = httpFailure(error);
      const why = error instanceof HttpTimeout ? `timed out after ${formatDuration(error.afterMs)}` : reason;
      const address = this.#address;
      throw new QdfsError("CLUSTER_UNREACHABLE", `no server answers at ${address}: ${why}`, {
        address,
        isUntrusted,
      } satisfies DetailsOf<"CLUSTER_UNREACHABLE">);
    }
  }

  async metrics(): Promise<string | undefined> {
    const fetchText = async (signal: AbortSignal): Promise<string | undefined> => {
      const link = await findLink(this.#address, signal, this.#credentials);
      const response = link && (await ask(link, "/metrics", { method: "GET", signal }));
      const text = await response?.text();
      return response?.ok ? text : undefined;
    };
    return await this.#requests.run(METRICS_MS, fetchText).catch(() => undefined);
  }

  async #find(): Promise<Exchange> {
    this.#polls?.close(); // the address may lead to another server now
    const link = await this.#requests.run(CONNECT_MS, (signal) => findLink(this.#address, signal, this.#credentials));
    if (link !== undefined) return (path, request) => this.#post(link, path, request);
    const { GrpcConnection } = await import("../grpc/control.ts");
    const older = new GrpcConnection(this.#runtime, this.#address);
    return (path, request) => older.call(path, request);
  }

  async #post(link: Link, path: string, request: Buffer): Promise<Uint8Array> {
    checkRole(link, path, this.#address);
    this.server = link.server;
    return await this.#requests.run(CONTROL_CALL_MS, async (signal) => {
      const polled = await this.#polls?.call(path, request, signal);
      if (polled !== undefined) return polled;
      const body = new Uint8Array(request.buffer, request.byteOffset, request.length);
      const headers = { [CLUSTER_HEADER]: this.#clusterId() };
      const response = await ask(link, path, { method: "POST", headers, body, signal });
      if (!response.ok) throw errorIn(response.status, await response.text());
      this.#polls?.noteAnswer(path, link, headers);
      return new Uint8Array(await response.arrayBuffer());
    });
  }
}

/** Refuses to send a SuperNode call to a DataNode, which could otherwise impersonate one. @throws QdfsError NOT_ALLOWED */
function checkRole({ server }: Link, path: string, address: string): void {
  if (server === undefined || isSuperNode(server) || !path.startsWith(SUPERNODE_PREFIX)) return;
  throw new QdfsError("NOT_ALLOWED", `the server at ${address} is ${server}, not a SuperNode`, { address });
}

export class HttpControlDialer implements ControlDialer {
  readonly #runtime: Runtime;
  readonly #credentials: Credentials | undefined;
  readonly #clusterId: () => string;
  readonly #usesPollSockets: boolean;

  /** `credentials` are needed for a secure cluster. `clusterId` returns the expected cluster, or "" to accept any. */
  constructor(runtime: Runtime, credentials?: Credentials, clusterId = () => "", usesPollSockets = true) {
    this.#usesPollSockets = usesPollSockets;
    this.#runtime = runtime;
    this.#credentials = credentials;
    this.#clusterId = clusterId;
  }

  isListening(address: string, timeoutMs: number): Promise<boolean> {
    return acceptsConnection(address, this.#runtime.timers, timeoutMs);
  }

  connect(address: string): ControlConnection {
    const connection = new Connection(this.#runtime, address, this.#credentials, this.#clusterId, this.#usesPollSockets);
    const api = calledApi((path, request) => connection.call(path, request), this.#credentials?.checkMap);
    return {
      ...api,
      get server() {
        return connection.server;
      },
      metrics: () => connection.metrics(),
      close: () => connection.close(),
    };
  }
}
