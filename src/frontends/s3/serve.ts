/**
 * Serves the gateway over HTTP. It uses node:http, because Bun's own server rewrites paths and drops the Content-Length of
 * streamed answers.
 */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createSecureServer, type Server as SecureServer } from "node:https";
import { hostname } from "node:os";
import { localChunkFiles } from "../../adapters/same-machine/own-files.ts";
import { residentReader } from "../../adapters/same-machine/page-cache-read.ts";
import { zeroCopySource } from "../../adapters/same-machine/zero-copy-pipes.ts";
import { ZeroCopyResponses } from "../../adapters/same-machine/zero-copy-send.ts";
import { type AccessLogOptions, openAccessLog } from "../../adapters/storage/files/access-log-file.ts";
import { SealingKey } from "../../adapters/storage/files/sealing-key.ts";
import { diskSpills, temporaryDirectories } from "../../adapters/storage/files/spill-file.ts";
import { volumeOf } from "../../adapters/storage/files/volume.ts";
import { EventLoopWatch, processMetrics } from "../../adapters/telemetry/process-metrics.ts";
import {
  type Certificate,
  type CertificateFiles,
  readCertificate,
  validityOf,
  watchCertificate,
} from "../../adapters/transport/certificate-files.ts";
import { ConnectionGuard } from "../../adapters/transport/connection-guard.ts";
import type { Client } from "../../client/client.ts";
import { CacheGroup } from "../../client/cluster/cache-group.ts";
import { connect } from "../../client/connect.ts";
import { tokenIn } from "../../core/access/token.ts";
import { parseAddressRange } from "../../core/base/address-range.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { assert, isOperatingFailure, QdfsError, systemCode } from "../../core/base/errors.ts";
import { formatAddress, isLoopback } from "../../core/base/units.ts";
import { targetId } from "../../core/bucket-settings/notification-rules.ts";
import { hostOf, isWildcard } from "../../core/cluster/map/hosts.ts";
import { DRAIN_MS, S3_SOLE_REPLICA_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { GatewayPort } from "../../core/wire/generated/messages.ts";
import { Buckets } from "../buckets/buckets.ts";
import { type AccessKeys, keysOfAccounts, type PendingKey } from "../iam/access-keys.ts";
import type { AccessKey } from "../iam/keys/open-keys.ts";
import type { LdapConfig } from "../iam/ldap/config.ts";
import { DirectoryWatch } from "../iam/ldap/watch.ts";
import type { ProviderConfig } from "../iam/oidc/config.ts";
import { AdminApi } from "./admin/admin-api.ts";
import type { TraceCall } from "./admin/trace.ts";
import { BackupMetrics } from "./backup-metrics.ts";
import { BucketMetrics } from "./bucket-metrics.ts";
import { GatewayCache } from "./cache.ts";
import { certificateMetrics } from "./certificate-metrics.ts";
import { ClusterMetrics, type MetricsAccess } from "./cluster-metrics.ts";
import { connectionLimits, OpenResponses, superviseConnections } from "./connections.ts";
import { Gateway, type GatewayAuthority, type GatewayParts } from "./gateway/gateway.ts";
import { openKeys } from "./gateway/open-keys.ts";
import type { News, Siblings } from "./gateway/siblings.ts";
import { Health } from "./health.ts";
import { knownPlaces } from "./known-places.ts";
import { ldapMetrics } from "./ldap-metrics.ts";
import { listenOn } from "./listen-on.ts";
import type { AuditWebhookNews, AuditWebhooks } from "./log/audit-webhook/audit-webhooks.ts";
import type { AuditWebhookOptions } from "./log/audit-webhook/options.ts";
import { RequestLog, requestLogMetrics } from "./log/request-log.ts";
import { ownMachineMetrics } from "./machine-metrics.ts";
import { MirrorMetrics } from "./mirror/metrics.ts";
import { type EventSource, EventSources } from "./notifications/event-sources.ts";
import { TargetFormats } from "./notifications/formats.ts";
import { webhookMetrics } from "./notifications/metrics.ts";
import { Notifier } from "./notifications/notifier.ts";
import { ReadNotifier } from "./notifications/read-notifier.ts";
import { Target, type TargetOptions } from "./notifications/target.ts";
import { PortReporter } from "./port-reporter.ts";
import { ProvisionMetrics } from "./provision-metrics.ts";
import { requestMemory } from "./request-memory.ts";
import { gatewayCountMetrics, RequestMeter } from "./request-meter.ts";
import { respond } from "./respond.ts";
import { answerServiceRoute, type ServiceRoutes } from "./service-routes.ts";
import { SuperNodeLink } from "./supernode-link.ts";
import { TraceFeed } from "./trace/feed.ts";
import { currentTraceparent } from "./tracing.ts";

/**
 * The process ends DRAIN_MS after the signal. Requests leave the last part of that time to the audit webhooks, which leave the
 * last part of theirs for saving or counting what they could not send.
 */
const AUDIT_STOP = { reservedMs: 2_500, savingMs: 1_000 };
/** How long a request may take to notice that its connection was closed. */
const CUT_OFF_MS = 500;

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
  /** The region that the operator has set, if any. Events in MinIO's format name no other. */
  readonly configuredRegion?: string | undefined;
  readonly domain?: string | undefined;
  /** An access key that clients already use. Only for an open cluster. */
  readonly key?: AccessKey | undefined;
  /** A new root key that replaces the stored one in this gateway. Only for a secure cluster. */
  readonly pendingKey?: PendingKey | undefined;
  /** Web pages from these origins may use buckets that have no CORS rules. */
  readonly corsOrigins?: readonly string[];
  /** A form upload without a content type gets the type that its key suggests. */
  readonly guessesFormTypes?: boolean;
  /** Reverse proxies in these ranges, such as 10.0.0.0/24, are trusted to report a client's address and protocol. */
  readonly trustedProxies?: readonly string[];
  /** The whole cluster runs together with this gateway, and stops with it. */
  readonly isWholeCluster?: boolean;
  /** The DataNodes at this host name stop together with this gateway, which prefers their copies of chunks. */
  readonly machine?: string;
  /** If set, the endpoint speaks HTTPS. When the files change, new connections get the new certificate. */
  readonly tls?: CertificateFiles | undefined;
  /** The URL under which clients reach this gateway, such as that of a proxy. `qdfs share` puts it into links. */
  readonly publicUrl?: string | undefined;
  /** Where a web console listens that uses this gateway's keys and certificate. */
  readonly consoleAt?: Pick<GatewayPort, "host" | "port"> | undefined;
  /** The public URL of that console, to which browsers are redirected. The default is its port. False turns the redirect off. */
  readonly consoleUrl?: string | false | undefined;
  /** The webhooks and queues that buckets may notify. All gateways of a cluster need the same ones. */
  readonly targets?: readonly TargetOptions[];
  /** Without this, requests for SSE-KMS are refused. */
  readonly kms?: GatewayParts["kms"];
  /** The OpenID Connect providers. All gateways of a cluster need the same ones. */
  readonly providers?: readonly ProviderConfig[] | undefined;
  readonly ldap?: LdapConfig | undefined;
  /** The directory with the certificate authorities that this process trusts, for the further gateway processes of the port. */
  readonly authoritiesDir?: string | undefined;
  /** Who may read the metrics of the whole cluster through this gateway. */
  readonly metricsAccess?: MetricsAccess;
  readonly accessLog?: AccessLogOptions | undefined;
  /** The collectors that get an entry for each request. */
  readonly auditWebhooks?: readonly AuditWebhookOptions[] | undefined;
  /** The on-disk cache for chunks that were read. */
  readonly cache?: CacheOptions | undefined;
  /** Downloads are always copied, and never sent from the page cache. */
  readonly noZeroCopy?: boolean | undefined;
  /** The data directory of a DataNode on this machine. If the cluster has no other, the gateway uses its chunk files directly. */
  readonly nodeDirectory?: string | undefined;
  /** The data key of that directory, if it is encrypted. Only the supervisor of its DataNode sets it, never a flag. */
  readonly nodeKey?: Uint8Array | undefined;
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
  clusterId(): string;
  /** For a web console in the same process. */
  authority(): GatewayAuthority;
  /** Refuses new connections, and closes each open one after its request in progress. Waits for that at most DRAIN_MS. */
  drain(): Promise<void>;
}

/**
 * @throws QdfsError ADDRESS_IN_USE, BAD_USAGE, CLUSTER_UNREACHABLE; WRONG_STATE: some DataNodes do not support objects yet;
 * ACCESS_DENIED: this is not the token of a gateway; LOCAL_FILE: the certificate or the cache cannot be used
 */
export async function serveS3(options: S3Options): Promise<S3Server> {
  const resources = await openResources(options);
  try {
    resources.cache?.follow(resources.client);
    const parts = await assembleGateway(options, resources);
    const listener = new S3Listener(options, parts);
    const endpoint = await listener.start();
    return {
      endpoint,
      region: options.region,
      ...parts.newestKey,
      clusterId: () => resources.client.map.clusterId,
      authority: () => parts.gateway.authority(),
      drain: () => listener.drain(),
    };
  } catch (error) {
    await closeResources(resources);
    throw asListenFailure(error, options.host, options.port);
  }
}

/** Of the gateways that share a port, only the first writes the access log, notifies of changes and watches the certificate. */
function isFirstOnPort({ siblings }: S3Options): boolean {
  return siblings === undefined || siblings.number === 1;
}

/** The files and connections that the options name. */
interface Resources {
  readonly certificate: Certificate | undefined;
  readonly writeAccessLog: ((lines: string) => Promise<void>) | undefined;
  readonly cache: GatewayCache | undefined;
  readonly cacheGroup: CacheGroup;
  readonly client: Client;
}

async function openResources(options: S3Options): Promise<Resources> {
  const { addresses, tls, nodeDirectory, nodeKey, machine, siblings, runtime } = options;
  const certificate = tls && (siblings?.certificate ?? readCertificate(tls));
  const toFirst = async (lines: string): Promise<void> => await siblings?.tell({ kind: "accessLog", lines });
  const writeAccessLog = options.accessLog && (isFirstOnPort(options) ? openAccessLog(options.accessLog) : toFirst);
  const cache = options.cache && (await openCache(options.cache, runtime));
  // On a network or FUSE volume, any file call can block, and the gateway must answer its liveness probe meanwhile.
  const isDirect = nodeDirectory !== undefined && volumeOf(nodeDirectory).kind === "local";
  const local = { key: nodeKey && new SealingKey(nodeKey), noZeroCopy: options.noZeroCopy || tls !== undefined };
  const localFiles = isDirect ? (disk: string) => localChunkFiles(nodeDirectory, disk, runtime, local) : undefined;
  const groupId = siblings?.cacheGroupId ?? runtime.random.hex(32);
  const cacheGroup = new CacheGroup(groupId, runtime.timers, siblings && (() => siblings.dropCaches()));
  const connecting = connect({
    cacheGroup,
    addresses,
    runtime,
    localFiles,
    ...(machine !== undefined && { isLocal: (http) => hostOf(http) === machine, readResident: residentReader() }),
    chunkCache: cache,
    traceparent: currentTraceparent,
    soleReplicaTimeoutMs: S3_SOLE_REPLICA_MS,
    openSpill: diskSpills([...temporaryDirectories(), ...(options.spillDirectories ?? [])], runtime.log),
  });
  const client = await connecting.catch(async (error: unknown) => {
    await cache?.close();
    throw error;
  });
  return { certificate, writeAccessLog, cache, cacheGroup, client };
}

async function closeResources({ cache, client }: Resources): Promise<void> {
  await Promise.all([cache?.close(), client.close()]);
}

interface AssembledGateway extends Resources {
  readonly gateway: Gateway;
  readonly keys: AccessKeys;
  readonly newestKey: AccessKey;
  readonly sources: EventSources | undefined;
  readonly formats: TargetFormats;
  readonly readNotifier: ReadNotifier;
  /** Empty until the port is bound, and in all gateways but the first. */
  readonly notifiers: Notifier[];
  readonly requestLog: RequestLog;
  readonly stopping: AbortController;
}

async function assembleGateway(options: S3Options, resources: Resources): Promise<AssembledGateway> {
  const { addresses, region, configuredRegion, domain, key, tls, targets = [], siblings, runtime } = options;
  const { client, writeAccessLog: access } = resources;
  const isSecure = tokenIn(addresses) !== undefined; // not what the map says: an open cluster can still have accounts
  if (isSecure && key !== undefined) throw foreignKey();
  const { keys, newest } = isSecure
    ? { keys: await keysOfAccounts(client, runtime, options.pendingKey), newest: { accessKey: "", secretKey: "" } }
    : await openKeys(client, runtime, key);
  const names = new Set(targets.map(targetId));
  const forward = (operation: string, source: EventSource): void => void siblings?.tell({ kind: "source", operation, source });
  const sources = targets.length === 0 ? undefined : new EventSources(isFirstOnPort(options) ? undefined : forward);
  const formats = new TargetFormats(client, targets, { region, configuredRegion, keys });
  const readNotifier = new ReadNotifier(targets, runtime, formats);
  const notifiers: Notifier[] = [];
  const onNotificationRules = (bucket: string): void => {
    for (const notifier of notifiers) notifier.readRulesOf(bucket);
    if (!isFirstOnPort(options)) void siblings?.tell({ kind: "notificationRules", bucket });
  };
  const common = {
    client,
    runtime,
    region,
    onNotificationRules,
    sources,
    readNotifier,
    providers: options.providers,
    ldap: options.ldap,
    kms: options.kms,
  };
  const proxies = (options.trustedProxies ?? []).map(parseAddressRange);
  const isTrustedProxy = (address: string): boolean => proxies.some((isInside) => isInside?.(address));
  const { corsOrigins, guessesFormTypes } = options;
  const web = { domain, corsOrigins, guessesFormTypes, isTrustedProxy, isSecure: tls !== undefined };
  const stopping = new AbortController();
  const openTrace: TraceCall["open"] = (filter) => client.gateways.trace(filter);
  const adminFor: GatewayParts["adminFor"] = (callers, owners, runtime) =>
    new AdminApi({ callers, owners, runtime, siblings, targets: names, openTrace, stopping: stopping.signal });
  const audit = isSecure ? client.auditSender(Number.parseInt(runtime.random.hex(4), 16)) : undefined;
  const requestLog = new RequestLog(runtime, { access, audit });
  const gateway = new Gateway({ requestLog, adminFor, ...common, ...web, keys, configuredRegion, targets: names, siblings });
  return { ...resources, stopping, gateway, keys, newestKey: newest, sources, formats, readNotifier, notifiers, requestLog };
}

/** The HTTP server of a gateway, and the background work that runs while it listens. */
class S3Listener {
  readonly #options: S3Options;
  readonly #parts: AssembledGateway;
  readonly #meter = new RequestMeter();
  readonly #zeroCopyResponses = new ZeroCopyResponses(() =>
    this.#options.noZeroCopy ? undefined : zeroCopySource(this.#options.siblings?.count),
  );
  readonly #responses = new OpenResponses();
  /** The number of requests in progress, and who waits for their end. */
  #answering = 0;
  #onIdle: (() => void) | undefined;
  readonly #feed: TraceFeed;
  #link: SuperNodeLink | undefined;
  #reporter: PortReporter | undefined;
  #directory: DirectoryWatch | undefined;
  #audit: AuditWebhooks | undefined;
  readonly #mirrors: MirrorMetrics;
  readonly #backups: BackupMetrics;
  readonly #provision: ProvisionMetrics;
  readonly #buckets: BucketMetrics;
  readonly #routes: ServiceRoutes;
  readonly #server: Server;
  /** The same server, if it speaks HTTPS. */
  readonly #secure: SecureServer | undefined;
  #validity: ReturnType<typeof validityOf> | undefined;
  // The remaining fields are set as soon as the port is bound.
  #port = 0;
  #isDraining = false;
  #loop: EventLoopWatch | undefined;
  #guard: ConnectionGuard | undefined;
  #stopWatchingCertificate: (() => void) | undefined;
  #stopRefreshingKeys: (() => void) | undefined;

  constructor(options: S3Options, parts: AssembledGateway) {
    const { runtime } = options;
    const { client, gateway, certificate } = parts;
    this.#options = options;
    this.#parts = parts;
    const health = new Health(client, runtime.clock, options.isWholeCluster ?? false, options.machine);
    this.#validity = certificate && validityOf(certificate);
    this.#mirrors = new MirrorMetrics(client, runtime);
    this.#backups = new BackupMetrics(client, runtime);
    this.#provision = new ProvisionMetrics(client, runtime);
    this.#buckets = new BucketMetrics(client, runtime);
    const clusterMetrics = new ClusterMetrics({
      ...options.metricsAccess,
      client,
      callers: gateway.callers,
      clock: runtime.clock,
      timers: runtime.timers,
      buckets: this.#buckets,
      places: knownPlaces(client, runtime),
      machine: options.machine,
      address: () => formatAddress(options.machine ?? (isWildcard(options.host) ? "127.0.0.1" : options.host), this.#port),
      own: () => this.#portMetrics(),
    });
    this.#feed = new TraceFeed({
      timers: runtime.timers,
      log: parts.requestLog,
      process: options.siblings?.number ?? 1,
      send: (superNode, request) => client.gateways.at(superNode).feedTrace(request),
    });
    this.#routes = { options, gateway, health, clusterMetrics };
    const limits = connectionLimits();
    const onRequest = (request: IncomingMessage, response: ServerResponse) => this.#answer(request, response, () => {});
    this.#secure = certificate && createSecureServer({ ...limits, ...certificate }, onRequest);
    this.#server = this.#secure ?? createServer(limits, onRequest);
    superviseConnections(this.#server);
    this.#server.on("checkContinue", (request, response) => this.#answer(request, response, () => response.writeContinue()));
  }

  /** Binds the port, starts the background work, and returns the endpoint. */
  async start(): Promise<string> {
    const { host, siblings, runtime } = this.#options;
    siblings?.join({
      hear: (news) => this.#hear(news),
      dropCaches: () => this.#parts.cacheGroup.drop(),
      metrics: () => this.#ownMetrics(),
    });
    if (this.#options.auditWebhooks?.length) this.#audit = await this.#startAudit(this.#options.auditWebhooks);
    const port = await listenOn(this.#server, this.#options, runtime.timers, siblings).catch(async (error: unknown) => {
      await this.#audit?.stop();
      throw error;
    });
    this.#port = port;
    this.#loop = new EventLoopWatch(runtime);
    this.#guard = new ConnectionGuard(runtime, port);
    if (isFirstOnPort(this.#options)) {
      this.#startNotifiers();
      this.#watchCertificate();
      this.#link = this.#startLink();
      const { sso, ldap } = this.#parts.gateway.callers;
      this.#directory = ldap && new DirectoryWatch(ldap, () => this.#reporter?.report(this.#validity));
      this.#directory?.start();
      this.#reporter = new PortReporter(
        this.#link,
        runtime,
        portsOf({ ...this.#options, port }),
        sso,
        this.#directory,
        this.#audit,
      );
      this.#reporter.report(this.#validity);
    }
    this.#stopRefreshingKeys = this.#parts.keys.keepFresh(runtime.timers);
    return `${this.#secure ? "https" : "http"}://${formatAddress(host, port)}`;
  }

  async drain(): Promise<void> {
    const { runtime } = this.#options;
    const { gateway, readNotifier, notifiers, requestLog } = this.#parts;
    this.#isDraining = true;
    this.#responses.drain();
    gateway.drain();
    this.#parts.stopping.abort();
    this.#loop?.stop();
    this.#guard?.stop();
    this.#directory?.stop();
    this.#reporter?.stop();
    this.#stopRefreshingKeys?.();
    this.#stopWatchingCertificate?.();
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve())).then(() =>
      Promise.all([readNotifier.flush(), gateway.callers.flushSignIns()]),
    );
    const endMs = runtime.clock.monotonicMs() + DRAIN_MS;
    const requestsMs = DRAIN_MS - (this.#audit === undefined ? 0 : AUDIT_STOP.reservedMs);
    await withTimeout(runtime.timers, requestsMs, Promise.all([closed, ...notifiers.map((notifier) => notifier.stop())]));
    this.#server.closeAllConnections();
    readNotifier.close();
    // The requests that have been cut off are logged, too.
    if (this.#answering > 0)
      await withTimeout(
        runtime.timers,
        CUT_OFF_MS,
        new Promise<void>((resolve) => {
          this.#onIdle = resolve;
        }),
      );
    const sendingMs = Math.max(0, endMs - runtime.clock.monotonicMs() - AUDIT_STOP.savingMs);
    await Promise.all([requestLog.flush(), this.#audit?.stop(sendingMs)]);
    await this.#feed.close();
    await this.#link?.stop();
    await closeResources(this.#parts);
  }

  #answer(request: IncomingMessage, response: ServerResponse, begin: () => void): void {
    this.#responses.add(response);
    if (answerServiceRoute(this.#routes, request, response)) return;
    const { runtime } = this.#options;
    runtime.rest.use("an S3 request");
    const { gateway } = this.#parts;
    const { remoteAddress = "", remotePort = 0 } = request.socket;
    const guard = this.#guard;
    assert(guard !== undefined, "requests arrive only after the port is bound");
    const onAccepted = (): void => guard.proved(remoteAddress, remotePort);
    const onChecked = guard.spare(remoteAddress, remotePort);
    const events = { begin, onAccepted, onChecked };
    this.#answering += 1;
    respond(gateway, this.#meter, this.#zeroCopyResponses, runtime, request, response, events).then(this.#answered, (error) => {
      this.#answered();
      onChecked();
      // When a client disconnects, a write may fail before the response is marked as destroyed.
      const hasLeft = response.destroyed || ["ERR_STREAM_DESTROYED", "ECONNRESET", "EPIPE"].includes(systemCode(error));
      if (!hasLeft) runtime.log.warn("an answer was not sent completely", { error });
      // The status has been sent, so only a broken connection can report the failure. If it has not, response.destroy() would
      // send status 200.
      request.socket.destroy();
    });
  }

  readonly #answered = (): void => {
    this.#answering -= 1;
    if (this.#answering === 0) this.#onIdle?.();
  };

  #hear(news: News): void {
    const { requestLog, sources, gateway, notifiers } = this.#parts;
    if (news.kind === "certificate") this.#useCertificate(news.certificate);
    else if (news.kind === "traces") this.#feed.follow(news.target);
    else if (news.kind === "accessLog") requestLog.append(news.lines);
    else if (news.kind === "auditWebhooks") this.#hearOfAudit(news);
    else if (news.kind === "source") sources?.add(news.operation, news.source);
    else if (news.kind === "notificationRules") for (const notifier of notifiers) notifier.readRulesOf(news.bucket);
    else if (news.kind === "traffic") this.#meter.buckets.merge(news.buckets, this.#options.runtime.clock.monotonicMs());
    else gateway.hear(news);
  }

  #startLink(): SuperNodeLink {
    const { host, machine, siblings, runtime } = this.#options;
    const name = formatAddress(machine ?? (isWildcard(host) || isLoopback(host) ? hostname() : host), this.#port);
    this.#feed.collect(name);
    return new SuperNodeLink({
      runtime,
      calls: this.#parts.client.gateways,
      gateway: { id: runtime.random.hex(16), name, processes: siblings?.count ?? 1 },
      onTraces: (target) => {
        this.#feed.follow(target);
        void siblings?.tell({ kind: "traces", target });
      },
    });
  }

  async #startAudit(webhooks: readonly AuditWebhookOptions[]): Promise<AuditWebhooks> {
    const { AuditWebhooks } = await import("./log/audit-webhook/audit-webhooks.ts");
    const { siblings, runtime } = this.#options;
    const { client, requestLog } = this.#parts;
    const tell = (news: AuditWebhookNews): void => (isFirstOnPort(this.#options) ? this.#hear(news) : void siblings?.tell(news));
    const clusterId = (): string => client.map.clusterId;
    return new AuditWebhooks({ webhooks, requestLog, runtime, clusterId, gateway: siblings?.number ?? 1, tell });
  }

  #hearOfAudit(news: AuditWebhookNews): void {
    this.#audit?.hear(news);
    if (!this.#isDraining) this.#reporter?.report(this.#validity);
  }

  #startNotifiers(): void {
    const { targets = [], runtime } = this.#options;
    const { client, sources, formats, notifiers } = this.#parts;
    const common = { client, runtime, formats, sources, buckets: new Buckets(client, runtime) };
    for (const target of targets) notifiers.push(new Notifier({ ...common, target: new Target(target, runtime) }));
  }

  /** Passes the certificate on to the other gateways of the port, now and after each renewal. */
  #watchCertificate(): void {
    const { tls, siblings, runtime } = this.#options;
    const { certificate } = this.#parts;
    if (tls === undefined || certificate === undefined) return;
    const share = (current: Certificate): void => void siblings?.tell({ kind: "certificate", certificate: current });
    this.#stopWatchingCertificate = watchCertificate(runtime, tls, certificate, (renewed) => {
      this.#useCertificate(renewed);
      share(renewed);
      this.#reporter?.report(this.#validity);
    });
    share(certificate);
  }

  #useCertificate(renewed: Certificate): void {
    this.#secure?.setSecureContext(renewed);
    this.#validity = validityOf(renewed);
  }

  /** The metrics of this process. */
  #ownMetrics(): string {
    const { runtime } = this.#options;
    const { client, cache, requestLog } = this.#parts;
    const ofRequests = this.#meter.metrics() + this.#bucketTraffic() + requestMemory().metrics() + requestLogMetrics(requestLog);
    const ofWebhooks = webhookMetrics(this.#parts.notifiers, client.timeMs());
    const ofDirectory = this.#directory === undefined ? "" : ldapMetrics(this.#directory);
    return (
      ofRequests +
      (cache?.metrics() ?? "") +
      ofWebhooks +
      ofDirectory +
      (this.#audit?.metrics() ?? "") +
      (this.#loop?.metrics() ?? "") +
      processMetrics(runtime.tracer)
    );
  }

  /** A further gateway hands its counts to the first one, which gets them before it gets that gateway's metrics. */
  #bucketTraffic(): string {
    const { siblings, runtime } = this.#options;
    if (isFirstOnPort(this.#options)) return this.#meter.buckets.metrics(runtime.clock.monotonicMs());
    void siblings?.tell({ kind: "traffic", buckets: this.#meter.buckets.take() });
    return "";
  }

  /** The metrics of all gateways on the port. */
  async #portMetrics(): Promise<string | undefined> {
    const { siblings, machine } = this.#options;
    const text = siblings === undefined ? this.#ownMetrics() + gatewayCountMetrics(1, 0) : await siblings.metrics();
    if (text === undefined) return undefined;
    const ofStore = await Promise.all([this.#mirrors.text(), this.#backups.text(), this.#provision.text(), this.#buckets.text()]);
    const ofPort =
      ownMachineMetrics(this.#parts.client.map, machine) + (this.#validity ? certificateMetrics(this.#validity) : "");
    return text + ofPort + ofStore.join("");
  }
}

/** Only a gateway with a cache loads SQLite, for the lock of its directory. */
async function openCache({ directory, sizeBytes }: CacheOptions, runtime: Runtime): Promise<GatewayCache> {
  const { openChunkCache } = await import("../../adapters/storage/cache/chunk-cache.ts");
  return new GatewayCache(openChunkCache(directory, { diskBytes: sizeBytes }, runtime.log), runtime);
}

function foreignKey(): QdfsError {
  const instead = "QDFS_S3_SECRET_KEY=SECRET qdfs key create --access-key KEY";
  return new QdfsError("BAD_USAGE", `this cluster is secure, so QDFS_S3_ACCESS_KEY cannot be used. Add the key with ${instead}`);
}

export function asListenFailure(error: unknown, host: string, port: number, flag = "--port"): unknown {
  if (isOperatingFailure(error) || !(error instanceof Error) || !("code" in error)) return error;
  if (error.code === "EADDRINUSE")
    return new QdfsError("ADDRESS_IN_USE", `port ${port} is in use; choose another one with ${flag}`, { host, port });
  return new QdfsError("BAD_USAGE", `cannot listen on ${host}:${port}: ${error.message}`, { host, port });
}

function portsOf({ host, port, consoleAt, tls, region, publicUrl = "" }: S3Options): readonly GatewayPort[] {
  const s3 = { host, port, tls: tls !== undefined, console: false, region, publicUrl };
  return consoleAt === undefined ? [s3] : [s3, { ...s3, ...consoleAt, console: true }];
}
