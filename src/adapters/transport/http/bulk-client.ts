/** The client side of chunk transfers over HTTP. Connections are kept and shared: see connections.ts. */

import { unlessAborted } from "../../../core/base/concurrency/abort.ts";
import { isOperatingFailure, QdfsError } from "../../../core/base/errors.ts";
import type { ChunkId, Path } from "../../../core/base/ids.ts";
import { formatDuration } from "../../../core/base/units.ts";
import { otherLevelError, STORE_LEVEL } from "../../../core/cluster/levels/store-level.ts";
import {
  CHUNK_BYTES_DEFAULT,
  CHUNK_BYTES_MAX,
  CHUNK_STALL_MS,
  CONNECT_MS,
  HTTP_FAILURE_BYTES_MAX,
  KIB,
} from "../../../core/limits.ts";
import type { BulkClient, CachedFile, ChunkRequest, Credentials, Receipt, Runtime } from "../../../core/ports.ts";
import { CLUSTER_HEADER } from "../cluster-header.ts";
import type { FetchRequest } from "../fetch-options.ts";
import { HttpRequests, HttpTimeout, httpFailure } from "../http-requests.ts";
import { refusingLevelIn } from "../level-path.ts";
import { ask, findLink, type Link, openLink } from "../links.ts";
import {
  ACCEPT_STRIPE_HEADER,
  CHECKSUM_HEADER,
  chunkTarget,
  OWNER_HEADER,
  parseReceipt,
  STRIPE_STATUS,
  stripeCodec,
  TICKET_HEADER,
} from "./bulk-wire.ts";
import { HttpConnections } from "./connections.ts";
import { errorIn } from "./errors.ts";
import { LivenessProbe } from "./liveness-probe.ts";

/** A transfer with a live server may be this slow. A chunk of the default size must take less than HTTP_IDLE_MS at this rate. */
export const TRANSFER_BYTES_PER_SEC_MIN: number = 100 * KIB;
/** How often the time limit of a transfer may begin again because the client itself was held up. */
const RENEWALS_MAX = 4;

/** Time limit for a transfer with a live server. A small chunk may wait behind large ones, so it gets as long as they do. */
function slowSpanMs(sizeBytes: number): number {
  return (Math.max(sizeBytes, CHUNK_BYTES_DEFAULT) * 1000) / TRANSFER_BYTES_PER_SEC_MIN;
}

/** How long a transfer of this size continues without a sign of life from its server. */
function spanMs(sizeBytes: number): number {
  return CHUNK_STALL_MS * Math.max(1, Math.ceil(sizeBytes / CHUNK_BYTES_DEFAULT));
}

interface Limits {
  readonly sentBytes: number;
  /** The caller can do without the answer, so a slow server gets no more time than a dead one. */
  readonly isOptional?: boolean;
  readonly signal?: AbortSignal;
}

function fresh(sizeBytes: number): Uint8Array {
  return new Uint8Array(sizeBytes);
}

/** Returns the size of a response if it is within the limit. @throws QdfsError CORRUPT */
function checkSize(sizeBytes: number, sizeBytesMax: number, http: string, chunk: ChunkId): number {
  if (sizeBytes > sizeBytesMax) throw new QdfsError("CORRUPT", `the answer is too large: ${sizeBytes} bytes`, { http, chunk });
  return sizeBytes;
}

/** The error in a response. If another cluster answers, our DataNode is unreachable, and a newer map may say where it is. */
function failureAt(http: string, status: number, text: string): QdfsError {
  const error = errorIn(status, text);
  const server = refusingLevelIn(error);
  if (server !== undefined) return otherLevelError("NODE_UNREACHABLE", { server, caller: STORE_LEVEL }, `the server at ${http}`);
  return error.code === "WRONG_CLUSTER" ? new QdfsError("NODE_UNREACHABLE", error.message, { http }) : error;
}

function isGood(status: number): boolean {
  return status >= 200 && status < 300;
}

export class HttpBulkClient implements BulkClient {
  readonly #runtime: Runtime;
  readonly #connections: HttpConnections;
  readonly #requests: HttpRequests;
  readonly #livenessProbe: LivenessProbe;
  readonly #credentials: Credentials | undefined;
  readonly #clusterId: () => string;
  /** Caches the TLS link of each secure server by its HTTP address, until a connection fails. */
  readonly #links = new Map<string, Promise<Link>>();

  /** `clusterId` returns the expected cluster, or "" to accept any. */
  constructor(
    runtime: Runtime,
    credentials?: Credentials,
    connections: HttpConnections = new HttpConnections(),
    clusterId = () => "",
  ) {
    this.#clusterId = clusterId;
    this.#runtime = runtime;
    this.#connections = connections;
    this.#requests = new HttpRequests(runtime, RENEWALS_MAX);
    this.#livenessProbe = new LivenessProbe(runtime.timers, (link) =>
      this.#requests.run(CHUNK_STALL_MS, async (signal) => (await ask(link, "/healthz", { method: "GET", signal })).text()),
    );
    this.#credentials = credentials;
  }

  async putChunk(
    http: string,
    chunk: ChunkId,
    owner: Path,
    bytes: Uint8Array,
    checksum: string,
    signal?: AbortSignal,
    trace?: string,
    ticket?: string,
  ): Promise<Receipt> {
    let headers = `${OWNER_HEADER}: ${encodeURIComponent(owner)}\r\n${CHECKSUM_HEADER}: ${checksum}\r\n`;
    headers += this.#commonHeaders(trace);
    if (ticket !== undefined) headers += `${TICKET_HEADER}: ${ticket}\r\n`;
    const { status, body } = await this.#within(http, { sentBytes: bytes.length, signal }, (link, signal) => {
      const request = { target: chunkTarget(chunk), headers, body: bytes };
      const bufferFor = (_: number, sizeBytes: number) => fresh(checkSize(sizeBytes, HTTP_FAILURE_BYTES_MAX, http, chunk));
      return this.#connections.send(link, request, bufferFor, signal);
    });
    if (!isGood(status)) throw failureAt(http, status, Buffer.from(body).toString());
    const receipt = parseReceipt(Buffer.from(body).toString());
    if (receipt?.chunk === chunk && receipt.checksum === checksum) return receipt;
    throw new QdfsError("CORRUPT", "the receipt does not match the chunk", { http, chunk });
  }

  async getChunk(http: string, chunk: ChunkId, request: ChunkRequest = {}): Promise<Uint8Array> {
    const { range, signal, allocate = fresh, onCached, trace, isOptional } = request;
    const readStripe = range === undefined ? request.readStripe : undefined;
    let headers = range === undefined ? "" : `range: bytes=${range.start}-${range.end}\r\n`;
    if (readStripe !== undefined) headers += `${ACCEPT_STRIPE_HEADER}: 1\r\n`;
    headers += this.#commonHeaders(trace);
    const { status, body } = await this.#within(http, { sentBytes: 0, signal, isOptional }, async (link, signal, expect) => {
      const bufferFor = (status: number, sizeBytes: number): Uint8Array => {
        const isChunk = isGood(status);
        checkSize(sizeBytes, isChunk ? CHUNK_BYTES_MAX : HTTP_FAILURE_BYTES_MAX, http, chunk);
        expect(sizeBytes);
        return isChunk ? allocate(sizeBytes) : fresh(sizeBytes);
      };
      return await this.#connections.send(link, { target: chunkTarget(chunk), headers, onCached }, bufferFor, signal);
    });
    if (status === STRIPE_STATUS && readStripe !== undefined) return await readStripe(stripeCodec.decode(body));
    if (!isGood(status)) throw failureAt(http, status, Buffer.from(body).toString());
    return body;
  }

  cachedShard(http: string, shard: string, start: number): CachedFile | undefined {
    return this.#connections.cachedShard(http, shard, start);
  }

  async chunkDigest(http: string, chunk: ChunkId, signal?: AbortSignal): Promise<string> {
    const target = chunkTarget(chunk, "/sha256");
    return await this.#exchange(http, target, { method: "GET" }, { sentBytes: 0, signal }, (response) => response.text());
  }

  async reportChunk(http: string, chunk: ChunkId): Promise<void> {
    try {
      await this.#exchange(http, chunkTarget(chunk, "/report"), { method: "POST" }, { sentBytes: 0 }, async () => {});
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#runtime.log.debug("a bad copy could not be reported", { http, chunk, error });
    }
  }

  close(): void {
    this.#requests.close();
    this.#connections.close();
  }

  #commonHeaders(trace: string | undefined): string {
    return `${CLUSTER_HEADER}: ${this.#clusterId()}\r\n${trace === undefined ? "" : `traceparent: ${trace}\r\n`}`;
  }

  /** Sends one request. `take` reads a successful response. */
  async #exchange<T>(
    http: string,
    target: string,
    asked: Omit<FetchRequest, "signal" | "headers">,
    limits: Limits,
    take: (response: Response) => Promise<T>,
  ): Promise<T> {
    return await this.#within(http, { ...limits, isOptional: true }, async (link, signal) => {
      const response = await ask(link, target, { ...asked, headers: { [CLUSTER_HEADER]: this.#clusterId() }, signal });
      if (!response.ok) throw failureAt(http, response.status, await response.text());
      return await take(response);
    });
  }

  /** Runs `run` with a time limit. `run` calls `expect` when it knows the size of the answer, which sets a new limit. */
  async #within<T>(
    http: string,
    limits: Limits,
    run: (link: Link, signal: AbortSignal, expect: (sizeBytes: number) => void) => Promise<T>,
    mayRetry = this.#links.has(http),
  ): Promise<T> {
    const { sentBytes, signal, isOptional } = limits;
    if (this.#requests.closed) throw new QdfsError("NODE_UNREACHABLE", "the client was closed", { http });
    const credentials = this.#credentials;
    const { clock } = this.#runtime;
    const beganMs = clock.monotonicMs();
    try {
      return await this.#requests.run(
        spanMs(sentBytes),
        async (signal, within) => {
          const link = credentials ? await unlessAborted(this.#linkTo(http, credentials), signal) : openLink(http);
          let [sizeBytes, sinceMs] = [sentBytes, beganMs];
          const extend = (): void =>
            within(Math.max(1, Math.min(spanMs(sizeBytes), sinceMs + slowSpanMs(sizeBytes) - clock.monotonicMs())));
          const cancel = isOptional ? undefined : this.#livenessProbe.watch(link, extend);
          try {
            return await run(link, signal, (answerBytes) => {
              [sizeBytes, sinceMs] = [answerBytes, clock.monotonicMs()];
              extend();
            });
          } finally {
            cancel?.();
          }
        },
        signal,
      );
    } catch (error) {
      if (isOperatingFailure(error)) throw error;
      if (signal?.aborted) throw new QdfsError("NODE_SILENT", "cancelled", { http });
      this.#links.delete(http);
      // The cached name is outdated if a new DataNode has replaced the one at this address. Nothing was sent to it.
      if (mayRetry && httpFailure(error).isUntrusted) return await this.#within(http, limits, run, false);
      throw this.#failure(http, error, clock.monotonicMs() - beganMs);
    }
  }

  #linkTo(http: string, credentials: Credentials): Promise<Link> {
    const known = this.#links.get(http);
    if (known !== undefined) return known;
    const link = this.#requests.run(CONNECT_MS, async (signal) => {
      return (await findLink(http, signal, credentials)) ?? openLink(http);
    });
    this.#links.set(http, link);
    const forget = (): void => void this.#links.delete(http);
    link.then(({ tls }) => tls ?? forget(), forget); // an open server may get keys at any time
    return link;
  }

  #failure(http: string, error: unknown, tookMs: number): QdfsError {
    if (this.#requests.closed) return new QdfsError("NODE_SILENT", "the client was closed", { http });
    if (error instanceof HttpTimeout) return new QdfsError("NODE_SILENT", `timed out after ${formatDuration(tookMs)}`, { http });
    const { reason, sent } = httpFailure(error);
    return new QdfsError(sent ? "NODE_SILENT" : "NODE_UNREACHABLE", reason, { http });
  }
}
