/**
 * Serves the gateway over HTTP. It uses node:http, because Bun's own server rewrites paths and drops the Content-Length of
 * streamed answers.
 */

import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { localChunkFiles } from "../../adapters/storage/datanode/local-chunk-files.ts";
import { type AccessLogOptions, openAccessLog } from "../../adapters/storage/files/access-log-file.ts";
import { systemCode } from "../../adapters/storage/files/file-failure.ts";
import { diskSpills, temporaryDirectories } from "../../adapters/storage/files/spill-file.ts";
import { EventLoopWatch, processMetrics } from "../../adapters/telemetry/process-metrics.ts";
import {
  type Certificate,
  type CertificateFiles,
  readCertificate,
  validityOf,
  watchCertificate,
} from "../../adapters/transport/certificate-files.ts";
import { ConnectionGuard } from "../../adapters/transport/connection-guard.ts";
import { connect } from "../../client/connect.ts";
import { tokenIn } from "../../core/access/token.ts";
import { parseAddressRange } from "../../core/base/address-range.ts";
import { codeOf, QdfsError } from "../../core/base/errors.ts";
import { formatAddress, isLoopback } from "../../core/base/units.ts";
import { DRAIN_MS, S3_SOLE_REPLICA_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { GatewayPort } from "../../core/wire/messages.ts";
import { Buckets } from "../buckets/buckets.ts";
import { type KeyAlias, keysOfAccounts } from "../iam/access-keys.ts";
import type { AccessKey } from "../iam/keys/open-keys.ts";
import { parseRequest } from "../s3-protocol/request.ts";
import { AdminApi } from "./admin/admin-api.ts";
import { GatewayCache } from "./cache.ts";
import { certificateMetrics } from "./certificate-metrics.ts";
import { ClusterMetrics, type MetricsAccess } from "./cluster-metrics.ts";
import { connectionLimits, OpenResponses, superviseConnections } from "./connections.ts";
import { consoleLocation } from "./console-redirect.ts";
import { Gateway, type GatewayAuthority, type GatewayParts } from "./gateway/gateway.ts";
import { type KeyUse, openKeys } from "./gateway/open-keys.ts";
import type { News, Siblings } from "./gateway/siblings.ts";
import { Health } from "./health.ts";
import { listenOn } from "./listen-on.ts";
import { RequestLog, requestLogMetrics } from "./log/request-log.ts";
import { MirrorMetrics } from "./mirror/metrics.ts";
import { PortReporter } from "./port-reporter.ts";
import { requestMemory } from "./request-memory.ts";
import { gatewayCountMetrics, RequestMeter } from "./request-meter.ts";
import { respond } from "./respond.ts";
import { currentTraceparent } from "./tracing.ts";
import { webhookMetrics } from "./webhooks/metrics.ts";
import { Notifier } from "./webhooks/notifier.ts";
import { ReadNotifier } from "./webhooks/read-notifier.ts";
import { SourceAddresses } from "./webhooks/source-addresses.ts";
import { Webhook, type WebhookOptions } from "./webhooks/webhook.ts";

interface CacheOptions {
  readonly directory: string;
  /** Size limit of the cache on disk. */
  readonly sizeBytes: number;
}

/** Further gateways on the port get a copy of these options, so new ones must be plain data (cli/serve/gateway-link.ts). */
export interface S3Options {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** HOST:PORT of the cluster's servers. */
  readonly addresses: readonly string[];
  /** The region that the gateway reports to clients. */
  readonly region: string;
  /** The only region that clients may use. By default, any will do, as with MinIO, because it has no meaning here. */
  readonly requiredRegion?: string | undefined;
  readonly domain?: string | undefined;
  /** An access key that clients already use. Only for an open cluster. */
  readonly key?: AccessKey | undefined;
  /** Whether `key` is added to the cluster's keys or replaces earlier ones. The default is "added". */
  readonly keyUse?: KeyUse;
  /** Web pages from these origins may use buckets that have no CORS rules. */
  readonly corsOrigins?: readonly string[];
  /** Reverse proxies in these ranges, such as 10.0.0.0/24, are trusted to report a client's address and protocol. */
  readonly trustedProxies?: readonly string[];
  /** The whole cluster runs together with this gateway, and stops with it. */
  readonly isWholeCluster?: boolean;
  /** The DataNodes at this host name stop together with this gateway. */
  readonly machine?: string;
  /** If set, the endpoint speaks HTTPS. When the files change, new connections get the new certificate. */
  readonly tls?: CertificateFiles | undefined;
  /** Where a web console listens that uses this gateway's keys and certificate. */
  readonly consoleAt?: Pick<GatewayPort, "host" | "port"> | undefined;
  /** The public URL of that console, to which browsers are redirected. The default is its port. False turns the redirect off. */
  readonly consoleUrl?: string | false | undefined;
  /** The webhooks that buckets may notify. All gateways of a cluster need the same ones. */
  readonly webhooks?: readonly WebhookOptions[];
  /** Who may read the metrics of the whole cluster through this gateway. */
  readonly metricsAccess?: MetricsAccess;
  readonly accessLog?: AccessLogOptions | undefined;
  /** The on-disk cache for chunks that were read. */
  readonly cache?: CacheOptions | undefined;
  /** The data directory of a DataNode on this machine. If the cluster has no other, the gateway uses its chunk files directly. */
  readonly nodeDirectory?: string | undefined;
  /** Where slow uploads keep their unfinished chunks if the directory for temporary files cannot be used. */
  readonly spillDirectories?: readonly string[] | undefined;
  /** The other gateways that share the port. */
  readonly siblings?: Siblings | undefined;
  readonly runtime: Runtime;
}

/** In a secure cluster, each client has an access key of its own. The key here is then empty. */
export interface S3Server extends AccessKey {
  /** `http://HOST:PORT`, or with https */
  readonly endpoint: string;
  readonly region: string;
  /** Makes the gateways on this port accept one more key. False: a stored key has the same access key. */
  addAlias(alias: KeyAlias): Promise<boolean>;
  /** For a web console in the same process. */
  authority(): GatewayAuthority;
  /** Refuses new connections, and closes each open one after its request in progress. Waits for that at most DRAIN_MS. */
  drain(): Promise<void>;
}

/** The path of the gateway's own metrics. It is not a valid bucket name, so it cannot collide with one. */
const METRICS_TARGET = "/.metrics";

/**
 * @throws QdfsError ADDRESS_IN_USE, BAD_USAGE, CLUSTER_UNREACHABLE; WRONG_STATE: some DataNodes do not support objects yet;
 * ACCESS_DENIED: this is not the token of a gateway; LOCAL_FILE: the certificate or the cache cannot be used
 */
export async function serveS3(options: S3Options): Promise<S3Server> {
  const { host, port, addresses, region, requiredRegion, domain, key, tls, webhooks = [], siblings, runtime } = options;
  const isFirst = siblings === undefined || siblings.number === 1;
  const certificate = tls && (siblings?.certificate ?? readCertificate(tls));
  const toFirst = async (lines: string): Promise<void> => await siblings?.tell({ kind: "accessLog", lines });
  const access = options.accessLog && (isFirst ? openAccessLog(options.accessLog) : toFirst);
  const cache = options.cache && (await openCache(options.cache, runtime));
  const { nodeDirectory } = options;
  const localFiles =
    nodeDirectory === undefined ? undefined : (disk: string) => localChunkFiles(nodeDirectory, disk, runtime.log);
  const connecting = connect({
    addresses,
    runtime,
    localFiles,
    chunkCache: cache,
    traceparent: currentTraceparent,
    soleReplicaTimeoutMs: S3_SOLE_REPLICA_MS,
    openSpill: diskSpills([...temporaryDirectories(), ...(options.spillDirectories ?? [])], runtime.log),
  });
  const client = await connecting.catch(async (error: unknown) => {
    await cache?.close();
    throw error;
  });
  const close = () => Promise.all([cache?.close(), client.close()]);
  try {
    cache?.follow(client);
    const isSecure = tokenIn(addresses) !== undefined; // not what the map says: an open cluster can still have accounts
    if (isSecure && key !== undefined) throw foreignKey();
    const { keys, newest } = isSecure
      ? { keys: await keysOfAccounts(client, runtime.clock), newest: { accessKey: "", secretKey: "" } }
      : await openKeys(client, runtime, key, options.keyUse);
    const names = new Set(webhooks.map(({ name }) => name));
    const forward = (operation: string, address: string): void => void siblings?.tell({ kind: "source", operation, address });
    const sources = webhooks.length === 0 ? undefined : new SourceAddresses(isFirst ? undefined : forward);
    const readNotifier = new ReadNotifier(webhooks, runtime, region);
    const common = { client, runtime, region, sources, readNotifier };
    const proxies = (options.trustedProxies ?? []).map(parseAddressRange);
    const isTrustedProxy = (address: string): boolean => proxies.some((isInside) => isInside?.(address));
    const web = { domain, corsOrigins: options.corsOrigins, isTrustedProxy, isSecure: tls !== undefined };
    const adminFor: GatewayParts["adminFor"] = (callers, owners, runtime) =>
      new AdminApi({ callers, owners, runtime, requiredRegion, siblings, webhooks: names });
    const audit = isSecure ? client.auditSender(Number.parseInt(runtime.random.hex(4), 16)) : undefined;
    const requestLog = (access ?? audit) && new RequestLog(runtime, { access, audit });
    const gateway = new Gateway({ requestLog, adminFor, ...common, ...web, keys, requiredRegion, webhooks: names, siblings });
    const health = new Health(client, runtime.clock, options.isWholeCluster ?? false, options.machine);
    const meter = new RequestMeter();
    let validity = certificate && validityOf(certificate);
    const reporter = new PortReporter(client, runtime, portsOf(options));
    let notifiers: readonly Notifier[] = [];
    let loop: EventLoopWatch | undefined;
    const ownMetrics = (): string => {
      const ofRequests = meter.metrics() + requestMemory().metrics() + requestLogMetrics(requestLog);
      const ofWebhooks = webhookMetrics(notifiers, client.timeMs());
      return ofRequests + (cache?.metrics() ?? "") + ofWebhooks + (loop?.metrics() ?? "") + processMetrics(runtime.tracer);
    };
    const mirrors = new MirrorMetrics(client, runtime);
    const ofPort = async () => {
      const text = siblings === undefined ? ownMetrics() + gatewayCountMetrics(1, 0) : await siblings.metrics();
      return text === undefined ? undefined : text + (validity ? certificateMetrics(validity) : "") + (await mirrors.text());
    };
    const clusterMetrics = new ClusterMetrics({
      ...options.metricsAccess,
      client,
      callers: gateway.callers,
      clock: runtime.clock,
      own: ofPort,
    });
    const responses = new OpenResponses();
    const answer = (request: IncomingMessage, response: ServerResponse, begin: () => void) => {
      const { method = "", url = "", headers, socket } = request;
      responses.add(response);
      const location = consoleLocation(request, options);
      if (location !== undefined) {
        response.writeHead(307, { location, "content-length": 0 }).end();
        return;
      }
      const { remoteAddress = "", remotePort = 0 } = socket;
      const isForOwnMetrics =
        url === METRICS_TARGET && headers.authorization === undefined && (isLoopback(remoteAddress) || remoteAddress === host);
      const arrival = () => gateway.arrivalOf(parseRequest("GET", "/", request.rawHeaders), { address: remoteAddress });
      const checked = isForOwnMetrics
        ? clusterMetrics.ofGateway()
        : (health.answer(method, url, headers.authorization) ??
          clusterMetrics.answer(method, url, arrival, headers.authorization));
      if (checked !== undefined) {
        void checked.then(({ status, text }) => {
          const length = Buffer.byteLength(text) + 1;
          const type = isForOwnMetrics ? "text/plain; charset=utf-8" : "text/plain";
          response.writeHead(status, { "content-type": type, "content-length": length, "cache-control": "no-store" });
          response.end(`${text}\n`);
        });
        return;
      }
      const onAccepted = (): void => guard.proved(remoteAddress, remotePort);
      const onChecked = guard.spare(remoteAddress, remotePort);
      respond(gateway, meter, runtime, request, response, { begin, onAccepted, onChecked }).catch((error: unknown) => {
        onChecked();
        // When a client disconnects, a write may fail before the response is marked as destroyed.
        const hasLeft = response.destroyed || ["ERR_STREAM_DESTROYED", "ECONNRESET", "EPIPE"].includes(systemCode(error));
        if (!hasLeft) runtime.log.warn("an answer was not sent completely", { error });
        // The status has been sent, so only a broken connection can report the failure. If it has not, response.destroy() would
        // send status 200.
        request.socket.destroy();
      });
    };
    const limits = connectionLimits();
    const onRequest = (request: IncomingMessage, response: ServerResponse) => answer(request, response, () => {});
    const secure = certificate && createSecureServer({ ...limits, ...certificate }, onRequest);
    const server = secure ?? createServer(limits, onRequest);
    superviseConnections(server);
    server.on("checkContinue", (request, response) => answer(request, response, () => response.writeContinue()));
    const use = (renewed: Certificate): void => {
      secure?.setSecureContext(renewed);
      validity = validityOf(renewed);
    };
    const hear = (news: News): void => {
      if (news.kind === "alias") keys.addAlias(news.alias);
      else if (news.kind === "certificate") use(news.certificate);
      else if (news.kind === "accessLog") requestLog?.append(news.lines);
      else if (news.kind === "source") sources?.add(news.operation, news.address);
      else gateway.hear(news);
    };
    siblings?.join({ hear, metrics: ownMetrics });
    const own = await listenOn(server, options, runtime.timers, siblings);
    loop = new EventLoopWatch(runtime);
    const buckets = new Buckets(client, runtime);
    if (isFirst)
      notifiers = webhooks.map((webhook) => new Notifier({ ...common, buckets, webhook: new Webhook(webhook, runtime) }));
    const guard = new ConnectionGuard(runtime, own);
    const share = (current: Certificate): void => void siblings?.tell({ kind: "certificate", certificate: current });
    const renew = (renewed: Certificate): void => {
      use(renewed);
      share(renewed);
      reporter.report(validity);
    };
    const stopWatching = isFirst ? tls && certificate && watchCertificate(runtime, tls, certificate, renew) : undefined;
    if (isFirst && certificate !== undefined) share(certificate);
    if (isFirst) reporter.report(validity);
    const stopReading = keys.keepFresh(runtime.timers);
    const drain = async () => {
      responses.drain();
      gateway.drain();
      loop?.stop();
      guard.stop();
      reporter.stop();
      stopReading();
      stopWatching?.();
      const late = new Promise<void>((resolve) => runtime.timers.after(DRAIN_MS, resolve));
      const closed = new Promise<void>((resolve) => server.close(() => resolve())).then(() => readNotifier.flush());
      await Promise.race([Promise.all([closed, ...notifiers.map((notifier) => notifier.stop())]), late]);
      server.closeAllConnections();
      await requestLog?.flush();
      await close();
    };
    const addAlias = async (alias: KeyAlias): Promise<boolean> => {
      await siblings?.tell({ kind: "alias", alias });
      return keys.addAlias(alias);
    };
    const endpoint = `${secure ? "https" : "http"}://${formatAddress(host, own)}`;
    return { endpoint, region, ...newest, addAlias, authority: () => gateway.authority(), drain };
  } catch (error) {
    await close();
    throw asListenFailure(error, host, port);
  }
}

/** Only a gateway with a cache loads SQLite, for the lock of its directory. */
async function openCache({ directory, sizeBytes }: CacheOptions, runtime: Runtime): Promise<GatewayCache> {
  const { openChunkCache } = await import("../../adapters/storage/cache/chunk-cache.ts");
  return new GatewayCache(openChunkCache(directory, { diskBytes: sizeBytes }, runtime.log), runtime);
}

function foreignKey(): QdfsError {
  const instead = "qdfs key create --access-key KEY --secret-key SECRET";
  return new QdfsError("BAD_USAGE", `this cluster is secure, so QDFS_S3_ACCESS_KEY cannot be used. Add the key with ${instead}`);
}

export function asListenFailure(error: unknown, host: string, port: number, flag = "--port"): unknown {
  if (codeOf(error) !== undefined || !(error instanceof Error) || !("code" in error)) return error;
  if (error.code === "EADDRINUSE")
    return new QdfsError("ADDRESS_IN_USE", `port ${port} is in use; choose another one with ${flag}`, { host, port });
  return new QdfsError("BAD_USAGE", `cannot listen on ${host}:${port}: ${error.message}`, { host, port });
}

function portsOf({ host, port, consoleAt, tls }: S3Options): readonly GatewayPort[] {
  const s3 = { host, port, tls: tls !== undefined, console: false };
  return consoleAt === undefined ? [s3] : [s3, { ...s3, ...consoleAt, console: true }];
}
