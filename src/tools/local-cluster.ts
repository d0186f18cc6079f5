/**
 * A real cluster on this machine, used from outside: server processes of one executable, signals, and commands as a user would
 * type them. For the benchmarks and the end-to-end tests.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realRuntime } from "../adapters/runtime/runtime.ts";
import { defaultCacheDir } from "../client/cluster/map-cache-files.ts";
import { type Client, connect } from "../client/connect.ts";
import { messageOf } from "../core/base/errors.ts";
import { nodeRow, quorumRow } from "../core/views/cluster.ts";
import { type SuperNodeRow, superNodeRows } from "../core/views/supernodes.ts";
import { freePort } from "./free-port.ts";
import { type CommandOptions, type CommandResult, runCommand } from "./run-command.ts";
import { ServerProcess } from "./server-process.ts";

/** A status costs a SuperNode as much CPU time as a second without requests, so long waits ask less often. */
const POLL_MS_MAX = 1_000;

/** The fields of `qdfs status --json` that callers wait for. */
export interface ClusterStatus {
  /** ok, degraded or unavailable. */
  readonly state: string;
  readonly files: number;
  readonly nodes: readonly {
    readonly id: string;
    readonly state: string;
    readonly standing: string;
    readonly partitions: number;
    readonly files: number;
    readonly leads: number;
  }[];
  readonly supernodes: readonly SuperNodeRow[];
  readonly supernodesMayFail: number;
  readonly rebalance: { readonly moving: number; readonly waitsFor: readonly string[] } | null;
  readonly alarms: readonly string[];
  readonly garbage: {
    readonly tombstones: number;
    readonly orphanChunks: number;
    readonly collectedChunks: number;
    readonly waitsFor: string;
  } | null;
  readonly quorum: {
    readonly n: number;
    readonly w: number;
    readonly r: number;
    readonly name: string;
    readonly inForce: boolean;
    readonly since: string | null;
  };
}

export interface LocalClusterOptions {
  readonly binary: string;
  readonly supernodes?: number;
  readonly nodes?: number;
  readonly quorum?: string;
  /** Additional flags of the SuperNode. */
  readonly superFlags?: readonly string[];
  /** Data directories by node index, if not in the cluster's own directory. */
  readonly dataDirs?: Readonly<Record<number, string>>;
  /** The SuperNode's data directory. */
  readonly superDataDir?: string;
  /** Additional environment variables of servers and commands. */
  readonly env?: Readonly<Record<string, string>>;
  /** Whether to wait until the cluster is healthy. Default true. */
  readonly wait?: boolean;
}

export class LocalCluster {
  /** The executable of commands and of servers that are added. */
  binary: string;
  /** Contains data, logs and the user's home. Removed with the cluster. */
  readonly dir: string;
  /** The environment of servers and commands. In a secure cluster, commands have the token of its administrator. */
  env: Readonly<Record<string, string>>;
  /** The first SuperNode. */
  readonly supernode: ServerProcess;
  readonly supernodes: ServerProcess[] = [];
  readonly nodes: ServerProcess[] = [];
  readonly #dataDirs: Readonly<Record<number, string>>;
  /** The address at which DataNodes join, or their token in a secure cluster. */
  #entrance: string;
  #recoveryKey: string | undefined;
  readonly #superDataDir: string;

  /**
   * Starts a SuperNode and its DataNodes. Resolves when all are ready and the cluster is healthy. The flag --secure of the
   * SuperNode is enough to make it secure.
   */
  static async start(options: LocalClusterOptions): Promise<LocalCluster> {
    const cluster = new LocalCluster(options, await freePort());
    try {
      const { admin, join, recoveryKey } = await cluster.supernode.start();
      cluster.#recoveryKey = recoveryKey;
      if (admin !== undefined) cluster.env = { ...cluster.env, QDFS_SUPERNODE: admin };
      if (join !== undefined) cluster.#entrance = join;
      for (let index = 0; index < (options.nodes ?? 3); index++) await cluster.addNode().start();
      while (cluster.supernodes.length < (options.supernodes ?? 1)) await cluster.joinSuperNode();
      if (options.wait !== false)
        await cluster.waitFor(
          ({ state, nodes, supernodesMayFail }) =>
            state === "ok" &&
            nodes.filter((node) => node.state === "up").length >= cluster.nodes.length &&
            supernodesMayFail === Math.floor((cluster.supernodes.length - 1) / 2),
        );
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  private constructor(options: LocalClusterOptions, port: number) {
    const { binary, quorum = "majority", superFlags = [], dataDirs = {}, env = {} } = options;
    this.binary = binary;
    this.dir = mkdtempSync(join(tmpdir(), "qdfs-"));
    this.#dataDirs = dataDirs;
    this.env = {
      PATH: process.env.PATH ?? "",
      HOME: this.dir,
      XDG_CACHE_HOME: join(this.dir, "cache"),
      QDFS_SUPERNODE: `127.0.0.1:${port}`,
      NO_COLOR: "1",
      ...env,
    };
    this.#entrance = this.address;
    this.#superDataDir = options.superDataDir ?? join(this.dir, "super");
    const args = ["--port", String(port), "--http-port", "0", "--data", this.#superDataDir, "--quorum", quorum, ...superFlags];
    this.supernode = new ServerProcess(binary, "supernode", () => args, join(this.dir, "super"), this.env);
    this.supernodes.push(this.supernode);
  }

  /** Starts a further SuperNode. Commands get its address, too. */
  async joinSuperNode(): Promise<ServerProcess> {
    const number = this.supernodes.length + 1;
    const members = this.supernodes.map(({ ready }) => ready.grpc).join(",");
    const args = (port: string) => ["--port", port, "--http-port", "0", "--data", `${this.#superDataDir}${number}`];
    const server = new ServerProcess(this.binary, "supernode", args, join(this.dir, `super${number}`), this.env);
    this.supernodes.push(server);
    const key = this.#recoveryKey === undefined ? [] : ["--recovery-key", this.#recoveryKey];
    const { grpc } = await server.start("--join", members, ...key);
    this.env = { ...this.env, QDFS_SUPERNODE: `${this.address},${grpc}` };
    return server;
  }

  /** Waits until a SuperNode leads. */
  async leader(): Promise<ServerProcess> {
    const { supernodes } = await this.waitFor((status) => status.supernodes.some(({ leads }) => leads));
    const name = supernodes.find(({ leads }) => leads)?.id;
    const leader = this.supernodes.find(({ ready }) => ready.id === name);
    if (leader === undefined) throw new Error(`${name} leads, but was not started here`);
    return leader;
  }

  /** Adds a DataNode without starting it. */
  addNode(...extra: readonly string[]): ServerProcess {
    const index = this.nodes.length;
    const data = this.#dataDirs[index] ?? join(this.dir, `dn${index + 1}`);
    const args = (port: string) => ["--port", port, "--http-port", "0", "--data", data, "--supernode", this.#entrance, ...extra];
    const node = new ServerProcess(this.binary, "datanode", args, join(this.dir, `dn${index + 1}`), this.env);
    this.nodes.push(node);
    return node;
  }

  node(index: number): ServerProcess {
    const node = this.nodes[index];
    if (node === undefined) throw new Error(`there is no node ${index}`);
    return node;
  }

  /** The addresses of the SuperNodes, or the administrator's token. */
  get address(): string {
    return this.env.QDFS_SUPERNODE ?? "";
  }

  /** Ends all processes and removes all files (with KEEP=1, keeps the files). */
  async stop(): Promise<void> {
    await Promise.all([...this.nodes, ...this.supernodes].map((server) => server.stop()));
    if (process.env.KEEP === "1") process.stderr.write(`kept ${this.dir}\n`);
    else rmSync(this.dir, { recursive: true, force: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  /** Runs `qdfs ARGS` to its end. Rejects only if it does not end in time. */
  run(args: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
    return runCommand(this.binary, args, { ...options, env: { ...this.env, ...options.env } });
  }

  /** Like `run`, but rejects unless the command exits with 0. */
  async ok(args: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
    const result = await this.run(args, options);
    if (result.exit !== 0) throw new Error(`qdfs ${args.join(" ")}: exit ${result.exit}: ${result.stderr.slice(-600)}`);
    return result;
  }

  /** The rows that a command prints with --json. Rejects if the command fails. */
  async rows<Row>(args: readonly string[], options: CommandOptions = {}): Promise<Row[]> {
    const { stdout } = await this.ok([...args, "--json"], options);
    return stdout
      .toString()
      .split("\n")
      .filter(Boolean)
      .map((line): Row => JSON.parse(line));
  }

  async status(): Promise<ClusterStatus> {
    // The command also prints its row if it fails because files are unavailable.
    const { stdout, stderr } = await this.run(["status", "--json"]);
    if (stdout.length === 0) throw new Error(`qdfs status printed nothing: ${stderr.slice(-600)}`);
    return JSON.parse(stdout.toString());
  }

  /**
   * Resolves with the first status that meets the condition. It uses one client for all polls, because a command per poll would
   * keep a CPU busy while a test waits.
   */
  async waitFor(
    condition: (status: ClusterStatus) => boolean,
    timeoutMs = 180_000,
    options: CommandOptions = {},
  ): Promise<ClusterStatus> {
    const startMs = performance.now();
    let client: Client | undefined;
    let last = "none";
    const failed = (error: unknown): undefined => {
      last = messageOf(error);
    };
    try {
      while (performance.now() < startMs + timeoutMs) {
        client ??= await this.#connect(options).catch(failed);
        const answer = await client?.status().catch(failed);
        if (answer !== undefined) {
          const status = statusRow(answer);
          if (condition(status)) return status;
          last = JSON.stringify(status);
        }
        await Bun.sleep(Math.min(100 + (performance.now() - startMs) / 10, POLL_MS_MAX));
      }
    } finally {
      await client?.close();
    }
    throw new Error(`the cluster did not reach the expected status within ${timeoutMs} ms; the last one: ${last.slice(0, 800)}`);
  }

  async #connect({ env }: CommandOptions): Promise<Client> {
    const environment: Readonly<Record<string, string>> = { ...this.env, ...env };
    const addresses = (environment.QDFS_SUPERNODE ?? "").split(",");
    return await connect({ addresses, cacheDir: defaultCacheDir(environment), runtime: realRuntime("quiet") });
  }
}

/** What `qdfs status --json` would say. */
function statusRow(status: Awaited<ReturnType<Client["status"]>>): ClusterStatus {
  const members = { supernodes: superNodeRows(status), supernodesMayFail: status.supernodesMayFail ?? 0 };
  return { ...status, ...members, garbage: status.garbage ?? null, nodes: status.nodes.map(nodeRow), quorum: quorumRow(status) };
}
