/** The flags shared by `supernode` and `datanode`. */

import { existsSync } from "node:fs";
import { isIPv6 } from "node:net";
import { join, resolve } from "node:path";
import { Option } from "clipanion";
import type { FoundingSecrets } from "../../core/access/founding.ts";
import { routinePause } from "../../core/base/concurrency/rest.ts";
import { type Exit, QdfsError } from "../../core/base/errors.ts";
import { formatAddress, isLoopback, parseAddress, parseCount, parseTypedAddress } from "../../core/base/units.ts";
import type { Audience } from "../../core/cluster/map/audience.ts";
import { isWildcard } from "../../core/cluster/map/hosts.ts";
import type { Runtime } from "../../core/ports.ts";
import type { Launch } from "../../core/wire/generated/messages.ts";
import type { ReadyLine } from "../../host/supervisor/child-protocol.ts";
import { accessLogOptions, openedAccessLog } from "../flags/access-log-flags.ts";
import { allowOtherOption, applyAllowOther } from "../flags/allow-other-flag.ts";
import { auditOptions } from "../flags/audit-flags.ts";
import { DEFAULTS, HOST_DEFAULT } from "../flags/defaults.ts";
import { encryptionOptions } from "../flags/encryption-flags.ts";
import { memoryOption } from "../flags/memory-flag.ts";
import { PORT_MAX, validateHost } from "../flags/options.ts";
import type { Output } from "../output/output.ts";
import { processRest } from "../process/process-rest.ts";
import { awaitHosts, awaitMount, hasRunIn } from "./late-boot.ts";
import { withPortOwner } from "./other-servers.ts";
import { ServedPage } from "./served-page.ts";
import { READY_ROUTE, ServiceCommand } from "./service-command.ts";
import { serveUntilStopped } from "./serving.ts";
import { type ServerRole, type ServerStart, trialDirectory } from "./trial-directory.ts";

/** A server's HTTP port is this much above its gRPC port, unless --http-port says otherwise. */
export const HTTP_PORT_OFFSET = 80;
const DISK_WATCH_MS = 1_000;
/** On a network or FUSE volume, each check sends requests. Processes check at the same moment, so that they share look-ups. */
const REMOTE_DISK_WATCH_MS = 60_000;
/** The largest number of DataNodes that a flag may name. */
export const NODES_MAX = 1_000;

interface Server {
  readonly id: string;
  readonly clusterId: string;
  readonly isNew: boolean;
  readonly grpc: string;
  readonly http: string;
  drain(): Promise<void>;
}

export interface ListenAddresses {
  readonly host: string;
  readonly port: number;
  readonly httpPort: number;
  readonly advertise: string | undefined;
  readonly advertiseHttp: string | undefined;
}

export function portOption(role: ServerRole): string {
  const { port } = DEFAULTS[role];
  return Option.String("--port", String(port), { description: `PORT gRPC port; 0: any free port (default: ${port})` });
}

export abstract class ServerCommand extends ServiceCommand {
  abstract readonly port: string;
  readonly httpPort = Option.String("--http-port", {
    description: `PORT HTTP port; 0: any free port (default: --port + ${HTTP_PORT_OFFSET})`,
  });
  readonly host = Option.String("--host", HOST_DEFAULT, {
    description: `HOST address to listen on, where others reach this server (default: ${HOST_DEFAULT})`,
  });
  readonly advertise = Option.String("--advertise", {
    description:
      "HOST[:PORT] address at which others reach the gRPC port, for example behind a proxy or NAT; without PORT, the host also applies to the HTTP port",
  });
  readonly advertiseHttp = Option.String("--advertise-http", {
    description: "HOST[:PORT] address at which others reach the HTTP port, for example behind a proxy or NAT",
  });
  readonly allowOther = allowOtherOption();
  readonly insecure = Option.Boolean("--insecure", false, {
    description: "listen beyond loopback without TLS and authentication: everybody who can reach the server has full access",
  });
  /** `qdfs server` sets this, because its web console has a port with a sign-in. */
  readonly programsOnly = Option.Boolean("--programs-only", false, { hidden: true });

  readonly memory = memoryOption();
  readonly audit = auditOptions.audit();
  readonly auditSize = auditOptions.auditSize();
  readonly accessLog = accessLogOptions.accessLog();
  readonly accessLogSize = accessLogOptions.accessLogSize();
  readonly encrypt = encryptionOptions.encrypt();
  readonly keyFile = encryptionOptions.keyFile();
  readonly oldKeyFile = encryptionOptions.oldKeyFile();
  /** `qdfs server` sets this for the servers of a list of directories. */
  readonly listed = Option.Boolean("--listed", false, { hidden: true });
  /** `qdfs up` and `qdfs server DIR` set this to the number of their DataNodes, if they restart servers that exit. */
  readonly supervisedNodes = Option.String("--supervised-nodes", { hidden: true });
  /** `qdfs up` and `qdfs server DIR` set these to their data directory, their name and their --nodes. */
  readonly storeData = Option.String("--store-data", { hidden: true });
  readonly storeCommand = Option.String("--store-command", { hidden: true });
  readonly storeNodes = Option.String("--store-nodes", { hidden: true });
  /** `qdfs server` sets these if its settings name a second data directory. */
  readonly servedData = Option.String("--served-data", { hidden: true });
  readonly unservedData = Option.String("--unserved-data", { hidden: true });
  #page: ServedPage | undefined;

  /** How this server was started. The doctor chooses the commands that it suggests by this. @throws QdfsError BAD_USAGE */
  protected launch(): Launch {
    const supervisedNodes = parseCount(this.supervisedNodes ?? "0", "--supervised-nodes", 0, NODES_MAX);
    const { servedData = "", unservedData = "", storeData = "" } = this;
    return {
      listed: this.listed,
      unit: process.env.QDFS_SYSTEMD_UNIT ?? "",
      supervisedNodes,
      servedData,
      unservedData,
      storeData,
      storeCommand: this.storeCommand ?? "",
      storeNodes: parseCount(this.storeNodes ?? "0", "--store-nodes", 0, NODES_MAX),
      isExposed: !isLoopback(this.host),
      helmRelease: process.env.QDFS_HELM_RELEASE ?? "",
    };
  }

  /** @throws QdfsError BAD_USAGE */
  protected listening(): ListenAddresses {
    const port = parseCount(this.port, "--port", 0, PORT_MAX);
    const above = port + HTTP_PORT_OFFSET;
    const httpPortDefault = port === 0 || above > PORT_MAX ? 0 : above;
    const httpPort = this.httpPort === undefined ? httpPortDefault : parseCount(this.httpPort, "--http-port", 0, PORT_MAX);
    validateHost(this.host);
    return { host: this.host, port, httpPort, ...parseAdvertised(this, { port, httpPort }) };
  }

  /** Who may use this server while its cluster is open. It also applies to the connections that the server makes. */
  protected async applyAudience(): Promise<Audience> {
    if (isLoopback(this.host)) await applyAllowOther(this);
    return { host: this.host, isInsecure: this.insecure, allowsOthers: this.allowOther, isForPrograms: this.programsOnly };
  }

  /** The data directory of a start without --data. @throws QdfsError BAD_USAGE */
  protected defaultDataDir(start: Pick<ServerStart, "role" | "peers" | "flags">): string {
    const flags = { "--config": this.config, "--advertise": this.advertise, "--advertise-http": this.advertiseHttp };
    return trialDirectory({ ...this.listening(), ...start, flags: { ...flags, ...start.flags } });
  }

  /** Waits for a late disk and address. With --existing, a directory without data is refused instead. */
  protected async awaitBoot(output: Output, dataDir: string, existing: boolean): Promise<void> {
    if (!existing) await awaitMount(output, dataDir);
    await awaitHosts(output, [this.host], () => hasRunIn(dataDir));
  }

  /**
   * Checks the ports before the first start with a data directory. TLS needs a certificate. So before they listen, a SuperNode
   * makes the keys of a secure cluster, and a DataNode gets an account there. A port in use must not leave these behind.
   * @throws QdfsError ADDRESS_IN_USE, BAD_USAGE
   */
  protected async requirePorts({ host, port, httpPort }: ListenAddresses, dataDir: string): Promise<void> {
    if (existsSync(join(dataDir, "identity.json"))) return;
    const { requireFree } = await import("../../adapters/transport/listen-failure.ts");
    await requireFree(host, port);
    await requireFree(host, httpPort, "HTTP port");
  }

  /** Throws the error of a failed start. If a port is in use, the error says by which server. */
  protected async failStart(runtime: Runtime, error: unknown): Promise<never> {
    if (!(error instanceof QdfsError) || error.code !== "ADDRESS_IN_USE") throw error;
    throw await withPortOwner(runtime, error);
  }

  /** Creates the handler that serves the web console on this server's HTTP port. */
  protected async pageFor({ host, advertise, advertiseHttp }: ListenAddresses, runtime: Runtime): Promise<ServedPage["answer"]> {
    const names = [advertise, advertiseHttp].flatMap((address) => (address === undefined ? [] : [parseAddress(address).host]));
    this.#page = new ServedPage(runtime, [host, ...names], await openedAccessLog(this));
    return this.#page.answer;
  }

  /** The link to the web console, if a browser needs a token to get in. */
  protected async consoleLines(http: string): Promise<readonly string[]> {
    const { consoleLink } = await import("../../adapters/transport/owner/owner.ts");
    const link = consoleLink(http, process.stdout.isTTY === true);
    return this.allowOther || link === `http://${http}` ? [] : [`  to see it in your browser: ${link}`];
  }

  /** Reports that the server is ready, and runs it until it is stopped. The output for people also has the line `next`. */
  protected async serve(
    output: Output,
    role: ReadyLine["role"],
    server: Server,
    dataDir: string,
    next: string,
    founded?: FoundingSecrets,
  ): Promise<Exit> {
    const { id, grpc, http, clusterId, isNew } = server;
    const { admin, join, recoveryKey } = founded ?? {};
    const ready: ReadyLine = {
      event: "ready",
      role,
      id,
      grpc,
      http,
      pid: process.pid,
      dataDir,
      clusterId,
      isNew,
      admin,
      join,
      recoveryKey,
    };
    this.noteHealth(output, http, READY_ROUTE);
    const serving = serveUntilStopped(output, ready, formatReady(ready, next), async () => {
      await this.#page?.close();
      await server.drain();
    });
    return await Promise.race([serving, failOnceGone(dataDir)]);
  }
}

/** The server then ends without draining, which would write to the lost path. @throws QdfsError DATA_DIR_UNUSABLE */
async function failOnceGone(path: string): Promise<never> {
  const isUnmounted = (await import("../../adapters/storage/files/same-disk.ts")).watchDisk(path);
  const { directoryRemoved, watchRemoval } = await import("../../adapters/storage/files/removed-directory.ts");
  const isRemoved = watchRemoval(path);
  const isLocal = (await import("../../adapters/storage/files/volume.ts")).volumeOf(path).kind === "local";
  const { timers, rest } = (await import("../../adapters/runtime/runtime.ts")).realRuntime();
  const runtime = { timers, rest: processRest() ?? rest };
  while (!isUnmounted() && !isRemoved()) {
    if (isLocal) await routinePause(runtime, DISK_WATCH_MS);
    else await Bun.sleep(REMOTE_DISK_WATCH_MS - (Date.now() % REMOTE_DISK_WATCH_MS));
  }
  if (!isUnmounted()) throw directoryRemoved(path);
  throw new QdfsError("DATA_DIR_UNUSABLE", `the disk of ${path} was unmounted`, { path });
}

/** @throws QdfsError BAD_USAGE */
export function parseDataDir(text: string): string {
  if (text === "") throw new QdfsError("BAD_USAGE", "--data DIR is required: where this server keeps its data");
  return resolve(text);
}

type Advertised = Pick<ListenAddresses, "advertise" | "advertiseHttp">;

/**
 * A host alone gets the port on which the server listens. In --advertise, it stands for both ports.
 * @throws QdfsError BAD_USAGE
 */
export function parseAdvertised(typed: Advertised, { port, httpPort }: Pick<ListenAddresses, "port" | "httpPort">): Advertised {
  const { advertise, advertiseHttp = advertise !== undefined && isHostAlone(advertise) ? advertise : undefined } = typed;
  return {
    advertise: advertisedAddress(advertise, port, "--port"),
    advertiseHttp: advertisedAddress(advertiseHttp, httpPort, "--http-port"),
  };
}

function isHostAlone(text: string): boolean {
  return /^(?:[^:]+|\[.*\])$/.test(text) || isIPv6(text);
}

function advertisedAddress(text: string | undefined, ownPort: number, portFlag: string): string | undefined {
  if (text === undefined) return undefined;
  if (isHostAlone(text) && ownPort === 0)
    throw new QdfsError("BAD_USAGE", `to advertise a host without a port, choose a ${portFlag} other than 0`);
  const { host, port } = parseAddress(isHostAlone(text) ? parseTypedAddress(text, ownPort) : text);
  if (isWildcard(host)) throw new QdfsError("BAD_USAGE", `nobody can connect to ${host}. Advertise an address that others reach`);
  return formatAddress(host, port);
}

/** The ready line as text, followed by the line `next`. */
export function formatReady(ready: ReadyLine, next: string): string {
  return [
    `qdfs ${ready.role} ${ready.id} is running on ${ready.grpc} (HTTP ${ready.http}, data in ${ready.dataDir}, pid ${ready.pid})`,
    next,
  ].join("\n");
}

/** The port of the server with this index, if the first one has `port`. 0 stays 0: any free port. @throws QdfsError BAD_USAGE */
export function nthPort(port: number, index: number): number {
  if (port + index > PORT_MAX)
    throw new QdfsError("BAD_USAGE", `there is no port ${port + index}: choose a first port below ${port}`);
  return port === 0 ? 0 : port + index;
}

/** Like nthPort, for an address. @throws QdfsError BAD_USAGE */
export function nthAddress(address: string | undefined, index: number): string | undefined {
  if (address === undefined) return undefined;
  const { host, port } = parseAddress(address);
  return formatAddress(host, nthPort(port, index));
}
