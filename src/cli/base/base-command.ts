/**
 * The base classes of all commands: common flags, the connection to a cluster, the time limit. If a flag takes a value, its
 * description begins with the value's name in capitals; `qdfs help` shows it after the flag.
 */

import { Command, Option } from "clipanion";
import type { Client, connect } from "../../client/connect.ts";
import type { FileAccess } from "../../client/file-access.ts";
import type { RuleWarning } from "../../client/types.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { codeOf, type ErrorCode, type Exit, isOperatingFailure, QdfsError, withDetails } from "../../core/base/errors.ts";
import { shellQuote } from "../../core/base/shell.ts";
import { oneLine } from "../../core/base/text.ts";
import { parseAddress, parseAddresses, parseSeconds } from "../../core/base/units.ts";
import { RETRY_MAX_MS } from "../../core/limits.ts";
import { processTimers } from "../../host/supervisor/time-limit.ts";
import { refuseMisspelledStore } from "../config/misspelled-store.ts";
import { supernodeOfVariable } from "../config/token-file.ts";
import { parseLogFormat } from "../flags/log-format-flag.ts";
import { supernodeFileOption, supernodeOfFlags } from "../flags/supernode-flags.ts";
import { addressesOf, type Location, readClusters } from "../locations/clusters.ts";
import type { NamedPaths } from "../locations/named-paths.ts";
import { Output } from "../output/output.ts";
import type { CommandContext } from "../parsing/verb.ts";
import { adviceIfInterrupted } from "../process/signals.ts";
import { withTracer } from "../process/tracing.ts";
import { blockedNodesHint, blockedPortError } from "./blocked-ports.ts";
import { howToComplete, howToStart } from "./start-advice.ts";

/** The longest --timeout: three weeks, because timers count milliseconds in 32 bits. */
const TIMEOUT_MS_MAX = 21 * 24 * 3_600_000;

export const DEFAULT_SUPERNODE = "127.0.0.1:7000";

/** After --timeout expires, the client library has this long to fail with its own error, which is more informative. */
const TIMEOUT_GRACE_MS = 500;

/** Without --wait, a command reports after this long that no SuperNode is running. */
const ABSENT_MS = 1_000;

/** Overrides for a command that needs a client with unusual options. */
export type ClientOptions = NonNullable<Parameters<typeof connect>[0]>;

/** Files has no call for the state of the cluster, but a read of any path fails while the cluster waits for DataNodes. */
async function isServing(files: FileAccess): Promise<boolean> {
  try {
    await files.head("/ready");
    return true;
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return !["CLUSTER_WAITING", "CLUSTER_UNREACHABLE", "QUORUM_UNAVAILABLE"].includes(codeOf(error) ?? "");
  }
}

/** The address of this container's server, if it had to leave the default port to another store. */
async function findChosenAddress(): Promise<string | undefined> {
  const { QDFS_HEALTH_FILE } = process.env;
  if (!QDFS_HEALTH_FILE) return undefined;
  const address = (await import("../../host/supervisor/address-note.ts")).findNotedAddress(QDFS_HEALTH_FILE);
  return address === DEFAULT_SUPERNODE ? undefined : address;
}

/** The token of the store in the directory that QDFS_SERVER_DIR names, or its address if it is open. */
async function findStoreIn(directory: string): Promise<string | undefined> {
  const { findLocalToken } = await import("../../host/supervisor/local-machine.ts");
  return await findLocalToken().catch(async (error: unknown) => {
    const isTokenMissing = detailsOf(error, "ACCESS_DENIED").hasNoToken;
    const address = isTokenMissing ? await (await import("./local-stores.ts")).findOpenStoreIn(directory) : undefined;
    if (address === undefined) throw error;
    return address;
  });
}

export abstract class QdfsCommand extends Command<CommandContext> {
  readonly json = Option.Boolean("--json", false, { description: "print results as NDJSON, one object per line" });
  readonly quiet = Option.Boolean("-q,--quiet", false, { description: "print nothing but errors and warnings" });
  readonly verbose = Option.Boolean("-v,--verbose", false, { description: "print details on stderr" });
  /** Only commands that run a server have this flag (flags/log-format-flag.ts). */
  readonly logFormat: string | undefined = undefined;

  /** Parses the flags, does the work and prints the result. Failures are thrown; run.ts reports them. */
  abstract run(output: Output): Promise<Exit>;

  /** Says how the command line was understood, where that may surprise. */
  protected announce(_output: Output): void {}

  override async execute(): Promise<Exit> {
    const { json, quiet, verbose } = this;
    const output = new Output({ json, quiet, verbose, logFormat: parseLogFormat(this.logFormat) });
    return await output.conclude(async () => {
      this.announce(output);
      return await this.run(output);
    });
  }
}

/** A command that talks to a cluster. */
export abstract class ClientCommand extends QdfsCommand {
  supernode = Option.String("--supernode", {
    description: `HOST:PORT[,…] addresses of SuperNodes, or of any DataNodes of the cluster (default: QDFS_SUPERNODE, then the first saved cluster, then your usual store on this machine, at first ${DEFAULT_SUPERNODE})`,
  });
  readonly supernodeFile = supernodeFileOption();
  readonly cluster = Option.String("-c,--cluster", {
    description: "NAME use the cluster of this name (see `qdfs help cluster`)",
  });
  readonly timeout = Option.String("--timeout", { description: "DURATION timeout for the whole command, as in 30s" });

  readonly wait = Option.String("--wait", {
    description: "DURATION wait up to this long for the cluster to become ready, as in 1m",
  });

  /** Only the commands that the gRPC service Files can serve have this flag (`grpcFlag`). */
  readonly grpc: boolean = false;

  /** True for commands that change something: after a timeout their outcome is unknown. */
  protected readonly mutates: boolean = false;
  /** True if the command changes the cluster's configuration rather than files. */
  protected readonly changesCluster: boolean = false;
  /** True if the command reports an outage, so that --wait does not make it wait for DataNodes. */
  protected readonly reportsOutage: boolean = false;
  /** True if the command may refuse a path that names no cluster. It calls `announceUnnamed` once it has accepted the path. */
  protected readonly mayRefuseUnnamed: boolean = false;

  /** True if the command can cost data in the wrong store, so that it does not choose between two on this machine. */
  protected get needsNamedStore(): boolean {
    return false;
  }

  /** The token or address of the `qdfs server` on this machine, if the command names no other cluster. */
  #localServer: string | undefined;
  /** Why that token cannot be read. It is thrown only when the command needs the default cluster. */
  #localRefusal: unknown;
  /** The port of the usual store. It is set if nothing selects a cluster, until the command has reached one. */
  #usualPort: number | undefined;
  #hasReached = false;
  #namedPaths: NamedPaths | undefined;
  #output: Output | undefined;
  /** The reasons for waiting that the user has been told. */
  readonly #explained = new Set<ErrorCode>();
  readonly #warned = new Set<string>();
  /** Looks up addresses in each cluster that the command has used, by cluster ID. */
  readonly #legends = new Map<string, Output["legendOf"]>();

  /** Tells the command which cluster its arguments named before the parser got them. */
  setNamedPaths(named: NamedPaths | undefined): void {
    this.#namedPaths = named;
  }

  override async execute(): Promise<Exit> {
    this.supernode = supernodeOfFlags(this);
    await this.#lookForLocalServer();
    await this.requireOneCluster();
    return await super.execute();
  }

  protected override announce(output: Output): void {
    this.#output = output;
    output.legendOf = (text) => this.#legendOf(text);
    if (!this.mayRefuseUnnamed) this.announceUnnamed(output);
  }

  protected announceUnnamed(output: Output): void {
    const { cluster, unnamed } = this.#namedPaths ?? {};
    if (unnamed !== undefined && !this.json)
      output.notice(`${shellQuote(unnamed)} is taken as a path in the cluster ${cluster}, too`);
  }

  /** @throws QdfsError BAD_USAGE: --supernode, -c and the paths do not all mean the same cluster */
  protected async requireOneCluster(): Promise<void> {
    const { cluster, inDefault } = this.#namedPaths ?? {};
    for (const name of new Set([this.cluster, cluster])) await this.#requireFlagsAgree(name, this.cluster);
    if (cluster === undefined || inDefault === undefined || this.supernode) return;
    const hint = `begin each path with ${cluster}: to work there; \`qdfs sync\` copies between clusters`;
    await this.#requireSame(cluster, this.#addressesOf(undefined), `${shellQuote(inDefault)} is in the default cluster`, hint);
  }

  /** Requires that a connection to `selected`, which --supernode overrides, leads to the cluster `name`. */
  async #requireFlagsAgree(name: string | undefined, selected: string | undefined): Promise<void> {
    if (name === undefined) return;
    const flag = this.supernode || name === selected ? "--supernode" : "-c";
    const hint = `leave out ${flag} or the name; QDFS_SUPERNODE selects a cluster only for paths that name none`;
    await this.#requireSame(name, this.addresses(selected), `${flag} selects a cluster`, hint);
  }

  /** A cluster has many addresses, so if the two lists have none in common, the servers are asked for their cluster's id. */
  async #requireSame(name: string, others: readonly string[], subject: string, hint: string): Promise<void> {
    const saved = addressesOf(name);
    if (saved === undefined || saved.some((address) => others.includes(address))) return;
    if (this.grpc) throw new QdfsError("BAD_USAGE", `${subject}, and --grpc cannot check that it is ${name}`, { hint });
    const idAt = async (addresses: readonly string[]): Promise<string> => {
      const client = await this.connectServing(name, { addresses });
      await client.close();
      return client.map.clusterId;
    };
    const [id, otherId] = await Promise.all([saved, others].map(idAt)).catch((error: unknown) => {
      if (!(error instanceof QdfsError)) throw error;
      throw new QdfsError(error.code, `${subject}, which may not be ${name}: ${error.message}`, { ...error.details, hint });
    });
    if (id !== otherId) throw new QdfsError("BAD_USAGE", `${subject}, which is not ${name}`, { hint });
  }

  /** Returns whether it has found a store whose token or address was not known yet. */
  async #lookForLocalServer(): Promise<boolean> {
    const { QDFS_SUPERNODE, QDFS_SUPERNODE_FILE, QDFS_SERVER_DIR } = process.env;
    if (this.supernode || QDFS_SUPERNODE || QDFS_SUPERNODE_FILE || this.#hasReached || !this.#hasNoSavedCluster()) return false;
    const before = this.#localServer;
    try {
      this.#localServer = QDFS_SERVER_DIR ? await findStoreIn(QDFS_SERVER_DIR) : await this.#findUnnamedStore();
      this.#localRefusal = undefined;
      return this.#localServer !== before;
    } catch (error) {
      this.#localRefusal = error;
      return codeOf(error) === "CLUSTER_UNREACHABLE";
    }
  }

  async #findUnnamedStore(): Promise<string> {
    const [chosen, { findLocalToken }, { findUsualPort }] = await Promise.all([
      findChosenAddress(),
      import("../../host/supervisor/local-machine.ts"),
      import("../../host/supervisor/usual-store.ts"),
    ]);
    const port = chosen === undefined ? await findUsualPort() : parseAddress(chosen).port;
    this.#usualPort = chosen === undefined ? port : undefined;
    const explain = async (error: unknown) => await (await import("./local-stores.ts")).failBesideOthers(error, port);
    return (await findLocalToken(port).catch(explain)) ?? `127.0.0.1:${port}`;
  }

  #hasNoSavedCluster(): boolean {
    try {
      return readClusters().size === 0;
    } catch {
      return false; // `addresses` reports this
    }
  }

  /**
   * The addresses of a cluster.
   * @throws QdfsError BAD_USAGE, LOCAL_FILE; ACCESS_DENIED: this user may not use the server on this machine without a token
   */
  addresses(cluster = this.cluster): readonly string[] {
    return this.#addressesOf(cluster);
  }

  /**
   * Like `addresses`, for a server or a child process that connects by itself. It can then reach only the usual store.
   * @throws QdfsError as `addresses`; CLUSTER_UNREACHABLE
   */
  async addressesToPassOn(): Promise<readonly string[]> {
    const [addresses, port] = [this.addresses(), this.#usualPort];
    if (port !== undefined) await (await import("./local-stores.ts")).holdToUsual(port, addresses);
    return addresses;
  }

  #addressesOf(cluster: string | undefined): readonly string[] {
    const typed = this.supernode ?? (cluster === undefined ? supernodeOfVariable() : undefined);
    if (!typed && cluster === undefined && !process.env.QDFS_SERVER_DIR) refuseMisspelledStore(process.env);
    const named = typed ? parseAddresses(typed) : addressesOf(cluster);
    if (named === undefined && this.#localRefusal !== undefined) throw this.#localRefusal;
    return named ?? parseAddresses(this.#localServer ?? DEFAULT_SUPERNODE);
  }

  /**
   * --timeout in ms; undefined: the library's defaults apply.
   * @throws QdfsError BAD_USAGE
   */
  timeoutMs(): number | undefined {
    if (this.timeout === undefined) return undefined;
    const timeoutMs = parseSeconds(this.timeout);
    if (timeoutMs < 1) throw new QdfsError("BAD_USAGE", "--timeout must be at least 1ms");
    return Math.min(timeoutMs, TIMEOUT_MS_MAX);
  }

  #waitMs(): number {
    return this.wait === undefined ? 0 : parseSeconds(this.wait);
  }

  /**
   * Connects to the cluster that the flags name, or to another one. The caller closes the client.
   * @throws QdfsError BAD_USAGE, CLUSTER_UNREACHABLE
   */
  async connectClient(cluster = this.cluster, own: ClientOptions = {}): Promise<Client> {
    const open = (addresses: readonly string[]) => this.#connectTo(addresses, own);
    return await this.#amongLocalStores(own.addresses ?? this.addresses(cluster), open, ({ map }) => map.clusterId);
  }

  /** Connects with `open`. If the user has selected no cluster, this accepts only the usual store, and points out the others. */
  async #amongLocalStores<Files extends FileAccess>(
    addresses: readonly string[],
    open: (addresses: readonly string[]) => Promise<Files>,
    clusterOf?: (files: Files) => string,
  ): Promise<Files> {
    const [output, port, timeoutMs] = [this.#output, this.#usualPort, this.timeoutMs()];
    const isUsual = addresses.join() === parseAddresses(this.#localServer ?? DEFAULT_SUPERNODE).join();
    if (!isUsual || port === undefined || output === undefined) return await open(addresses);
    const { failBesideOthers, findLocalStores, holdToUsual, refuseToChoose, sayReached } = await import("./local-stores.ts");
    const [files, stores] = await Promise.all([
      open(addresses).catch((error: unknown) => failBesideOthers(error, port, timeoutMs)),
      findLocalStores(port, timeoutMs),
    ]);
    try {
      // The usual store may have started while the connection waited for it, so this looks again.
      if (this.needsNamedStore && stores.others.length > 0) refuseToChoose(await findLocalStores(port, timeoutMs));
      await holdToUsual(port, addresses, clusterOf?.(files));
    } catch (error) {
      await files.close();
      throw error;
    }
    [this.#usualPort, this.#hasReached] = [undefined, true];
    sayReached(output, stores);
    return files;
  }

  async #connectTo(addresses: readonly string[], own: ClientOptions): Promise<Client> {
    const port = this.#usualPort;
    const isHopeless = port === undefined ? undefined : (await import("./local-stores.ts")).nothingStartsWithin(ABSENT_MS, port);
    const options: ClientOptions = {
      addresses,
      onWaiting: (reason, map) => {
        if (map === undefined && isHopeless?.()) throw reason;
        void this.#explainWait(reason, addresses, map ? howToComplete(map) : howToStart(reason, addresses));
      },
      timeoutMs: this.timeoutMs(),
      absentMs: Math.max(ABSENT_MS, this.#waitMs()),
    };
    const [{ connect }, { realRuntime }] = await Promise.all([
      import("../../client/connect.ts"),
      import("../../adapters/runtime/runtime.ts"),
    ]);
    const advise = async (error: unknown): Promise<never> => {
      const blocked = await blockedPortError(error, addresses);
      if (blocked !== undefined) throw blocked;
      const hint = howToStart(error, addresses);
      throw hint === undefined ? error : withDetails(error, { hint });
    };
    if (own.runtime !== undefined) return await connect({ ...options, ...own }).catch(advise);
    // Without --verbose, a command does not report an unreachable trace collector.
    const { tracer } = await withTracer(realRuntime(this.verbose ? "info" : "quiet"), "qdfs");
    const traceparent = () => process.env.TRACEPARENT;
    return await connect({ ...options, runtime: { ...realRuntime(), tracer }, traceparent, ...own }).catch(advise);
  }

  /**
   * Tells a person at once why the command waits. It cannot fail at once instead: a script that has just started the servers
   * relies on the wait, and may run on a terminal, too.
   */
  async #explainWait(reason: QdfsError, addresses: readonly string[], hint: string | undefined): Promise<void> {
    const { code, message } = reason;
    if (!process.stderr.isTTY || this.json || this.wait !== undefined || this.#explained.has(code)) return;
    this.#explained.add(code);
    const blocked = await blockedPortError(reason, addresses);
    const lines = [
      ...(blocked ? [blocked.message] : [message, hint]),
      "retrying for a few seconds, in case the cluster is just starting (Ctrl-C to stop)",
    ];
    this.#output?.notice(lines.filter(Boolean).join("\n  "));
  }

  /** Connects, does the work and closes the client, all within --timeout. */
  async withClient<Result>(work: (client: Client) => Promise<Result>, cluster = this.cluster): Promise<Result> {
    return await this.#withinTimeout(() => this.#connected(work, cluster));
  }

  /** Like withClient, but with --grpc the work goes through the service Files. */
  async withFiles<Result>(work: (files: FileAccess) => Promise<Result>): Promise<Result> {
    if (!this.grpc) return await this.withClient(work);
    return await this.#withinTimeout(async () => {
      const files = await this.#untilServing(() => this.connectFiles(), isServing);
      try {
        return await work(files);
      } finally {
        await files.close();
      }
    });
  }

  /** Connects to the service Files of one server. The caller closes the connection. @throws QdfsError CLUSTER_UNREACHABLE */
  async connectFiles(): Promise<FileAccess> {
    const { connectFiles } = await import("../../frontends/files-service/connect.ts");
    const onWarning = (warning: RuleWarning): void => this.warnOfRule(warning);
    return await this.#amongLocalStores(this.addresses(), (addresses) =>
      connectFiles({ addresses, timeoutMs: this.timeoutMs(), onWarning }),
    );
  }

  /** Takes the values of the flags that Files cannot serve, by name. @throws QdfsError BAD_USAGE: one is given with --grpc */
  protected refuseWithGrpc(flags: Readonly<Record<string, unknown>>): void {
    const [name] = Object.entries(flags).find(([, value]) => value !== undefined && value !== false) ?? [];
    if (!this.grpc || name === undefined) return;
    const hint = "leave out --grpc, on a machine that reaches the ports of all servers";
    throw new QdfsError("BAD_USAGE", `${name} cannot be combined with --grpc`, { hint });
  }

  /** Reports a rule of a bucket that a change has bypassed. A warning that many files share is printed once. */
  protected warnOfRule(warning: RuleWarning): void {
    const key = `${warning.rule} ${warning.bucket}`;
    if (!this.#warned.has(key)) this.#output?.warning(`warning: ${oneLine(warning.message)}`, warning);
    this.#warned.add(key);
  }

  async #withinTimeout<Result>(work: () => Promise<Result>): Promise<Result> {
    const timeoutMs = this.timeoutMs();
    const working = work();
    if (timeoutMs === undefined) return await working;
    const code = this.mutates ? "OUTCOME_UNKNOWN" : "DEADLINE";
    const usualHint = this.changesCluster ? "`qdfs status` shows whether it was done, and whether a SuperNode leads" : undefined;
    return await withTimeout(processTimers, timeoutMs + TIMEOUT_GRACE_MS, working, () => {
      throw new QdfsError(code, `not finished within --timeout ${this.timeout}`, {
        timeoutMs,
        hint: adviceIfInterrupted() ?? usualHint,
      });
    });
  }

  /** Like withClient, for two locations, which may be in different clusters. An undefined location is local. */
  async withClients<Result>(
    a: Location | undefined,
    b: Location | undefined,
    work: (clientOfA: Client, clientOfB: Client) => Promise<Result>,
  ): Promise<Result> {
    for (const name of new Set([a?.cluster, b?.cluster])) await this.#requireFlagsAgree(name, name);
    const workBoth = async (client: Client) => {
      if (a === undefined || b === undefined || a.cluster === b.cluster) return await work(client, client);
      return await this.#connected((other) => work(client, other), b.cluster);
    };
    return await this.withClient(workBoth, (a ?? b)?.cluster);
  }

  async #connected<Result>(work: (client: Client) => Promise<Result>, cluster: string | undefined): Promise<Result> {
    const { addressLegend } = await import("../../core/cluster/membership/address-legend.ts");
    const client = await this.connectServing(cluster);
    this.#legends.set(client.map.clusterId, (text) => addressLegend(text, client.map));
    try {
      return await work(client);
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      const { IF_DAMAGED, SALVAGE_RUNBOOK, salvageAdvice } = await import("../../core/cluster/map/salvage.ts");
      const salvage = error.message.includes(SALVAGE_RUNBOOK) ? undefined : salvageAdvice(client.map);
      const hints: Partial<Record<ErrorCode, string | undefined>> = {
        CLUSTER_UNREACHABLE: "`qdfs doctor` works without a SuperNode, and says how to start it", // some server has let us connect
        CLUSTER_WAITING: howToComplete(client.map) ?? salvage,
        QUORUM_UNAVAILABLE: salvage ?? (error.details.hasDamage ? IF_DAMAGED : undefined),
        LISTING_INCOMPLETE: salvage,
        NODE_UNREACHABLE: salvage,
        NODE_SILENT: salvage,
        WRONG_STATE: this.changesCluster ? salvage : undefined,
      };
      const hint = hints[error.code] ?? (await blockedNodesHint(error.code, client.map));
      const legend = this.#legendOf(error.message);
      throw (hint ?? legend) === undefined ? error : withDetails(error, { hint, legend, ...error.details });
    } finally {
      await client.close();
    }
  }

  /** The addresses of the DataNodes in a message. With two clusters, it is not known whose DataNodes they are. */
  #legendOf(message: string): string | undefined {
    const [legendOf, other] = this.#legends.values();
    return other === undefined ? legendOf?.(message) : undefined;
  }

  /** Connects, and with --wait tries again until the cluster serves. The rest of the wait is for restarting DataNodes. */
  protected async connectServing(cluster: string | undefined, own?: ClientOptions): Promise<Client> {
    const deadlineMs = performance.now() + Math.min(this.#waitMs(), TIMEOUT_MS_MAX);
    const client = await this.#untilServing(
      () => this.connectClient(cluster, own),
      ({ map }) => map.partitions.length > 0,
    );
    const needsNodes = this.wait !== undefined && !this.changesCluster && !this.reportsOutage;
    if (needsNodes) client.waitForNodes(Math.ceil(deadlineMs - performance.now()));
    return client;
  }

  async #untilServing<Files extends FileAccess>(
    open: () => Promise<Files>,
    serves: (files: Files) => boolean | Promise<boolean>,
  ): Promise<Files> {
    const deadlineMs = performance.now() + this.#waitMs();
    for (;;) {
      const isLast = performance.now() >= deadlineMs;
      try {
        const client = await open();
        if (isLast || (await serves(client))) return client;
        await client.close();
      } catch (error) {
        // The server on this machine may have started since the command has.
        const isWorthRetrying = !isLast && ((await this.#lookForLocalServer()) || codeOf(error) === "CLUSTER_UNREACHABLE");
        if (!isWorthRetrying) throw error;
      }
      await Bun.sleep(RETRY_MAX_MS);
    }
  }
}
