/** One start of the servers in one directory: decides their order and arguments, and waits until all serve. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { KeyFiles } from "../../adapters/storage/files/key-file.ts";
import { pinOwnCluster, unpinOwnCluster } from "../../client/cluster/own-cluster.ts";
import type { Client } from "../../client/connect.ts";
import { formatToken, tokenIn } from "../../core/access/token.ts";
import { untilSharedMs } from "../../core/base/concurrency/rest.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { formatAddress, parseAddress } from "../../core/base/units.ts";
import { isLeaderless, superNodeName } from "../../core/cluster/map/supernodes.ts";
import { CLUSTER_START_MS, CONNECT_MS } from "../../core/limits.ts";
import { NodeState, SecurityMode } from "../../core/wire/generated/messages.ts";
import type { ReadyLine } from "./child-protocol.ts";
import { type DirectoryProblem, DirectoryReport } from "./directory-report.ts";
import { formerPort } from "./former-port.ts";
import type { KeptServer, Launch } from "./kept-server.ts";
import type { OwnNetwork } from "./own-network.ts";
import type { RestartPolicy } from "./restart-loop.ts";
import { ServerGroup } from "./server-group.ts";
import { upDataNodes } from "./up-datanodes.ts";
import { ownNodeFilter, SUPER } from "./up-directory.ts";
import { superNodeDirectories, type UpSuperNode, upSuperNodes } from "./up-supernodes.ts";

/** The first DataNode's port is this much above the SuperNode's. */
const NODE_PORT_OFFSET = 101;
const POLL_MS = 20;
const VOUCH_MS = 200;
const DISK_WATCH_MS = 1_000;
/** The pause doubles only with starts that fail. Every successful start resets it. */
const RESTARTS: RestartPolicy = { pauseMs: 500, pauseMsMax: 30_000, steadyMs: 0 };

function lostSuperNode(dataDir: string, member: string): QdfsError {
  const lost = join(dataDir, SUPER);
  const why = `${lost} is missing, but ${join(dataDir, member)} belongs to a cluster`;
  const hint = `to rebuild it, start the DataNodes with \`qdfs datanode\`, then \`${shellCommand`qdfs supernode --data ${lost} --recover-from HOST:PORT`}\``;
  return new QdfsError("DATA_DIR_UNUSABLE", why, { hint });
}

/** The cluster's addresses, or its administrator's token if it is secure. A stored token is unused if security is off again. */
async function addressOf(supernodes: readonly ReadyLine[], keyFiles: KeyFiles | undefined): Promise<string> {
  const { readAdminToken, writeAdminToken } = await import("../../adapters/storage/files/server-keys.ts");
  const { keyOf } = await import("../../adapters/storage/data-dir.ts");
  const addresses = supernodes.map(({ grpc }) => grpc);
  const dirs = supernodes.map(({ dataDir: path }) => ({ path, key: keyOf(path, keyFiles) }));
  const kept = dirs.map(readAdminToken);
  const text = kept.find((one) => one !== undefined);
  const token = text === undefined ? undefined : tokenIn([text]);
  if (text === undefined || token === undefined) return addresses.join(",");
  // Any SuperNode may be removed, so each keeps the token.
  for (const [index, dir] of dirs.entries()) if (kept[index] === undefined) writeAdminToken(dir, text);
  const { findHttpPort } = await import("../../adapters/transport/server-hints.ts");
  const port = await findHttpPort(addresses[0] ?? "", AbortSignal.timeout(CONNECT_MS));
  return port?.server === undefined ? addresses.join(",") : formatToken({ ...token, addresses });
}

export interface UpClusterOptions {
  readonly nodes: number;
  /** The number of SuperNodes. Default: as at the last start, or one for a new cluster. */
  readonly supernodes?: number | undefined;
  /** The first SuperNode's port; 0: free ports for all servers. */
  readonly port: number;
  readonly dataDir: string;
  readonly temporary: boolean;
  /** The keys of all data directories, if they are encrypted. */
  readonly keyFiles: KeyFiles | undefined;
  readonly restart: boolean;
  /** Whether the cluster is, or is to become, secure. */
  readonly secure: boolean;
  readonly network: OwnNetwork;
  /** True for `qdfs server`, and false for `qdfs up`. */
  readonly isServer: boolean;
  /** Creates the token with which new DataNodes join a secure cluster. */
  readonly joinToken: (client: Client, addresses: readonly string[]) => Promise<string>;
  /** Called once all DataNodes are serving, for example to set the erasure code. */
  readonly onServing?: (client: Client, serving: readonly ReadyLine[]) => Promise<void>;
  /** All disks were restored from a snapshot. */
  readonly restored: boolean;
  /** Passed on to every DataNode. */
  readonly nodeFlags: readonly string[];
  /** Passed on to every SuperNode. */
  readonly superFlags: readonly string[];
  /** Called when the first SuperNode serves for the first time. */
  readonly onSuperNode?: (ready: ReadyLine) => void;
  /** Called if every server has exited because its directory is unusable, and none is restarted. */
  readonly onDataGone?: () => void;
  /** Shows a text. `server`: the child that wrote this line on stderr. */
  readonly say: (text: string, server?: string) => void;
}

export class UpCluster {
  readonly #options: UpClusterOptions;
  readonly #group: ServerGroup;
  readonly #report: DirectoryReport;
  #address = "";
  /** Resolves with the error of a server that has exited, if a restart would fail in the same way. */
  readonly #refusal = Promise.withResolvers<QdfsError>();

  constructor(options: UpClusterOptions) {
    this.#options = options;
    this.#report = new DirectoryReport(options.port);
    this.#group = new ServerGroup({
      policy: options.restart ? RESTARTS : undefined,
      isFinal: (failure, server) => this.#isRemoved(failure, server),
      parent: options.temporary ? "temporary" : "kept",
      onEnd: (server) => this.#ended(server),
      say: options.say,
    });
  }

  /** The cluster's address, with its administrator's token if it is secure. Available after `start`. */
  get address(): string {
    return this.#address;
  }

  /**
   * Starts the SuperNodes, then the DataNodes, then the SuperNodes that join. Resolves when all of them serve.
   * @throws QdfsError the error of the first child that failed or was refused; CLUSTER_WAITING after CLUSTER_START_MS;
   * DATA_DIR_UNUSABLE: the SuperNode's directory is lost; as upSuperNodes
   */
  async start(): Promise<readonly ReadyLine[]> {
    const started = await Promise.race([this.#start(), this.#refusal.promise]);
    if (started instanceof QdfsError) throw started;
    return started;
  }

  async #start(): Promise<readonly ReadyLine[]> {
    const { nodes, port, dataDir, keyFiles, restored, secure, network } = this.#options;
    const places = Array.from({ length: nodes }, (_, index) => `dn${index + 1}`);
    if (existsSync(join(dataDir, SUPER)) && !existsSync(join(dataDir, SUPER, "map.db"))) {
      const { replaceLostMap } = await import("../../adapters/storage/lost-map.ts");
      const dataNodes = places.map((name) => join(dataDir, name));
      replaceLostMap(join(dataDir, SUPER), dataNodes, keyFiles);
    }
    const { removed, fresh } = await upDataNodes(dataDir, places, keyFiles);
    for (const name of removed)
      this.#options.say(
        `the DataNode in ${join(dataDir, name)} was removed, and is not started. If you move that directory away, a new DataNode joins there`,
      );
    const names = places.filter((name) => !removed.includes(name));
    const isNew = (name: string): boolean => fresh.includes(name);
    const member = names.find((name) => !isNew(name));
    // Refuse to start without the SuperNode's directory, because a new SuperNode would create a different cluster.
    if (member !== undefined && superNodeDirectories(dataDir).length === 0) throw lostSuperNode(dataDir, member);
    const planned = await upSuperNodes(this.#options);
    const [first, ...standbys] = planned.members;
    const dataNode = (name: string, at: string, freePort = 0, firstArgs: readonly string[] = []): Promise<ReadyLine> => {
      const own = port === 0 ? freePort : port + NODE_PORT_OFFSET + places.indexOf(name);
      const args = [...this.#options.nodeFlags, ...network.nodeFlags];
      return this.#keep(name, { role: "datanode", name, port: own, args, supernode: at }, firstArgs);
    };
    const needsMembers = member !== undefined && standbys.length === 0 && (await this.#needsMembers(first));
    // The only DataNode loads its code while the SuperNode starts, unless it needs a port or a token from that.
    const isHeld = !needsMembers && nodes === 1 && standbys.length === 0 && port !== 0 && !secure;
    const early = needsMembers || isHeld ? names.filter((name) => !isNew(name)) : [];
    // Pass --restored at the first start only, because it would be refused later, while the DataNodes are running.
    const starting = this.#startSuperNode(first, restored ? ["--restored"] : []);
    const startingEarly = early.map((name) =>
      dataNode(name, formatAddress(network.name, first.port), 0, isHeld ? ["--held"] : []),
    );
    const [supernode, others, served] = await Promise.all([
      starting.then((ready) => {
        if (isHeld) this.#group.all("datanode")[0]?.tell("begin");
        if (network.moved.length > 0) void this.#admitMoved(ready, names.length).catch(ignoreFailure);
        return ready;
      }),
      Promise.all(standbys.map((one) => this.#startSuperNode(one, []))),
      Promise.all(startingEarly),
    ]);
    const supernodes = [supernode, ...others];
    this.#options.onSuperNode?.(supernode);
    const addresses = supernodes.map(({ grpc }) => grpc);
    pinOwnCluster(supernode.clusterId ?? "", addresses);
    this.#address = await addressOf(supernodes, keyFiles);
    const joining = await this.#joining(supernode, names.some(isNew));
    const isAlone = port === 0 && nodes === 1 && member !== undefined && !restored;
    const freePort = isAlone ? await formerPort(this.#address, join(dataDir, member)) : 0;
    const members = names
      .filter((name) => !isNew(name) && !early.includes(name))
      .map((name) => dataNode(name, joining.members, freePort));
    // Members may need each other to start, so they start together. New DataNodes start in turn, so that numbers and ports match.
    const ready = await Promise.all([...served, ...members]);
    for (const name of names.filter(isNew)) ready.push(await dataNode(name, joining.newcomers));
    const keys = tokenIn([this.#address]) === undefined ? [] : ["--keys-from", supernode.dataDir];
    for (const one of planned.newcomers) supernodes.push(await this.#startSuperNode(one, ["--join", supernode.grpc, ...keys]));
    if (planned.newcomers.length > 0) this.#address = await addressOf(supernodes, keyFiles);
    await this.#allServe([...supernodes, ...ready]);
    for (const name of planned.removed)
      this.#options.say(
        `the SuperNode in ${join(dataDir, name)} is a member no more. You can delete that directory, unless you need its audit log`,
      );
    if (this.#options.restart) void this.#watchDisk();
    return [...supernodes, ...ready.map(this.#named)];
  }

  /** Tells commands on this machine where the administrator's token is. */
  async offerToken(): Promise<void> {
    await this.#report.offerToken(this.#options.dataDir, this.#options.say);
  }

  /** Vouches for the DataNodes of this directory whose host has changed, until they serve. */
  async #admitMoved(supernode: ReadyLine, count: number): Promise<void> {
    const { dataDir, keyFiles, network } = this.#options;
    const [{ vouchFor }, { connect }] = await Promise.all([import("./closing.ts"), import("../../client/connect.ts")]);
    const moved = network.moved.filter(await ownNodeFilter(dataDir));
    const client = await connect({ addresses: [await addressOf([supernode], keyFiles)], cacheDir: null });
    try {
      const isWaiting = (): boolean => this.#group.all("datanode").filter(({ serving }) => serving).length < count;
      for (; !this.#group.isStopped && isWaiting(); await Bun.sleep(VOUCH_MS)) await vouchFor(client, moved);
    } finally {
      await client.close();
    }
  }

  async #watchDisk(): Promise<void> {
    let wasHung = false;
    for (; !this.#group.isStopped; await Bun.sleep(untilSharedMs(Date.now(), DISK_WATCH_MS))) {
      const problem = this.#diskProblem();
      // All other problems are logged with the restarts.
      if (problem?.fault === "hung" && !wasHung) this.#options.say(`${problem.directory}: ${problem.error}`);
      wasHung = problem?.fault === "hung";
      this.#report.set(problem);
    }
  }

  /** This looks only at the processes, because a call on the disk could block the gateway. */
  #diskProblem(): DirectoryProblem | undefined {
    const ailing = [...this.#group.all("datanode"), ...this.#group.all("supernode")].filter(
      ({ isBlocked, failure }) => isBlocked || failure?.code === "DATA_DIR_UNUSABLE",
    );
    const [first] = ailing;
    if (first === undefined) return undefined;
    const disk = { directory: this.#options.dataDir, addresses: ailing.flatMap(({ ready }) => ready?.grpc ?? []) };
    if (first.failure === undefined) return { ...disk, fault: "hung", error: "a call on its disk does not return" };
    return { ...disk, fault: "failed", error: first.failure.message };
  }

  #startSuperNode({ directory, port }: UpSuperNode, firstArgs: readonly string[]): Promise<ReadyLine> {
    const { nodes, superFlags, network } = this.#options;
    const name = directory === SUPER ? "supernode" : directory;
    const args = ["--expect", String(nodes), ...superFlags, ...network.superFlags];
    return this.#keep(directory, { role: "supernode", name, port, args }, firstArgs).then(this.#named);
  }

  /** A server reports the address on which it listens, which may be a wildcard. */
  readonly #named = (ready: ReadyLine): ReadyLine => {
    const at = (address: string): string => formatAddress(this.#options.network.name, parseAddress(address).port);
    return { ...ready, grpc: at(ready.grpc), http: at(ready.http) };
  };

  /**
   * Whether the SuperNode will ask the members before it is ready, so that they must start with it. One that was rebuilt from a
   * backup asks for what it lacks. After a restart of the machine, it waits some seconds to hear of its former process (P36).
   */
  async #needsMembers({ directory, port }: UpSuperNode): Promise<boolean> {
    const { dataDir, restored, secure } = this.#options;
    if (restored || port === 0) return false;
    const [{ hasSameStamp, DIRECTORY_STAMP_FILE }, { LOCK }] = await Promise.all([
      import("../../adapters/storage/files/directory-stamp.ts"),
      import("../../adapters/storage/data-dir.ts"),
    ]);
    const path = join(dataDir, directory);
    if (!existsSync(join(path, DIRECTORY_STAMP_FILE))) return true;
    // With --secure, the members may need a token, which only the running SuperNode has.
    return !secure && existsSync(join(path, LOCK)) && !hasSameStamp(path, LOCK);
  }

  /** Where DataNodes join: the address of the SuperNode, or a token, with which members of an open cluster get their keys. */
  async #joining({ join: token, grpc }: ReadyLine, hasNewcomers: boolean): Promise<Record<"newcomers" | "members", string>> {
    if (token !== undefined) return { newcomers: token, members: token };
    if (tokenIn([this.#address]) === undefined || !(hasNewcomers || this.#options.secure))
      return { newcomers: grpc, members: grpc };
    const { connect } = await import("../../client/connect.ts");
    const addresses = [this.#address];
    const client = await connect({ addresses });
    try {
      const isSecure = client.map.security?.mode === SecurityMode.SECURE;
      if (isSecure && !hasNewcomers) return { newcomers: grpc, members: grpc };
      const made = await this.#options.joinToken(client, addresses);
      return { newcomers: made, members: isSecure ? grpc : made };
    } finally {
      await client.close();
    }
  }

  async stop(): Promise<void> {
    this.#report.close();
    await this.#group.stop();
    unpinOwnCluster();
  }

  kill(): void {
    this.#report.close();
    this.#group.kill();
  }

  /** A restart keeps the ports of the first start, but not `firstArgs`. */
  #keep(directory: string, launch: Launch, firstArgs: readonly string[]): Promise<ReadyLine> {
    const { dataDir, temporary, restart, nodes, isServer } = this.#options;
    const path = join(dataDir, directory);
    const command = isServer ? "server" : "up";
    const store = [`--store-data=${dataDir}`, `--store-command=${temporary ? "temp" : command}`, `--store-nodes=${nodes}`];
    const args = ["--data", path, ...store, ...(restart ? [`--supervised-nodes=${nodes}`] : []), ...launch.args];
    return this.#group.at(path).keep((last) => {
      if (last === undefined) return { ...launch, args: [...args, ...firstArgs] };
      // A server that has served has data. If its directory is empty later, the disk is not mounted.
      const laterArgs = ["--http-port", String(parseAddress(last.http).port), "--existing"];
      return { ...launch, name: last.id, port: parseAddress(last.grpc).port, args: [...args, ...laterArgs] };
    });
  }

  #isRemoved({ code }: QdfsError, { role }: KeptServer): boolean {
    return role === "supernode" && code === "SUPERSEDED" && this.#group.all(role).length > 1;
  }

  #ended(server: KeptServer): void {
    const { restart, say, onDataGone } = this.#options;
    const { failure } = server;
    if (failure !== undefined && this.#isRemoved(failure, server)) return;
    if (failure?.retry === "never") this.#refusal.resolve(failure);
    if (restart) return;
    say("--restart-nodes restarts servers that end");
    if (this.#group.all().every((one) => one.failure?.code === "DATA_DIR_UNUSABLE")) onDataGone?.();
  }

  async #allServe(serving: readonly ReadyLine[]): Promise<void> {
    const deadlineMs = performance.now() + CLUSTER_START_MS;
    const { connect } = await import("../../client/connect.ts");
    const client = await connect({ addresses: [this.#address] });
    try {
      for (;;) {
        const waitingFor = this.#group.isStopped ? undefined : await this.#whatIsMissing(client);
        if (this.#group.isStopped) return;
        if (waitingFor === undefined) return await this.#options.onServing?.(client, serving);
        if (performance.now() > deadlineMs) {
          throw new QdfsError("CLUSTER_WAITING", `the cluster is not ready after ${CLUSTER_START_MS / 1000} s: ${waitingFor}`);
        }
        await Bun.sleep(POLL_MS);
      }
    } finally {
      await client.close();
    }
  }

  /** What the cluster still waits for; undefined: all DataNodes serve. */
  async #whatIsMissing(client: Client): Promise<string | undefined> {
    try {
      const status = await client.status();
      const { nodes, state, waitingFor, supernodes = [] } = status;
      const voters = supernodes.filter(({ votes }) => votes).length;
      // The leader reports a SuperNode that has just joined as down until it has heard from it.
      const serving = this.#group.serving.map(({ id }) => id);
      const allRun = supernodes.every(({ number, up }) => up || serving.includes(superNodeName(number)));
      const isChanging = allRun && voters < supernodes.length - 1 + (supernodes.length % 2);
      if (isLeaderless(status)) return "no SuperNode leads (`qdfs help recovery`)";
      if (isChanging) return `only ${voters} of ${supernodes.length} SuperNodes vote`;
      // Until a heartbeat brings its version, the state of a DataNode is that of the stored map, and its disk may yet be refused.
      const up = nodes.filter(({ node, version }) => node.state === NodeState.UP && (version !== "" || nodes.length > 1)).length;
      const started = this.#group.all("datanode").length;
      if (waitingFor === "" && up >= started) {
        if (state !== "ok") this.#options.say(`the cluster is ${state}: \`qdfs status\` says why`);
        return undefined;
      }
      return waitingFor || `${up} of ${started} DataNodes are up, the cluster is ${state}`;
    } catch (error) {
      if (error instanceof QdfsError && error.retry === "later") return error.message;
      throw error;
    }
  }
}
