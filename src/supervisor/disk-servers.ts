/**
 * The DataNodes of one server, one for each disk. They are child processes, so a disk that fails ends only its own DataNode.
 * That DataNode is restarted after increasing pauses, because the disk may come back.
 */
import { type ErrorCode, QdfsError } from "../base/errors.ts";
import { asFailure, worseOf } from "../base/failure.ts";
import { formatDuration } from "../base/units.ts";
import { DRAIN_MS } from "../limits.ts";
import type { Ready } from "./child-protocol.ts";
import { ChildServer } from "./child-server.ts";

/** The pause before a DataNode is started again. It doubles each time, up to the maximum. */
const PAUSE_MS = 1_000;
const PAUSE_MS_MAX = 300_000;
/** After a DataNode has served for this long, its restart backoff is reset. */
const STEADY_MS = 600_000;
/** A DataNode that takes longer than this to stop is killed, since it may hang on a dead disk. This exceeds the drain timeout. */
const STOP_MS = DRAIN_MS + 2_000;

/** After these errors a DataNode is not restarted, because only an operator can fix them. */
const FINAL: ReadonlySet<ErrorCode> = new Set([
  "BAD_USAGE",
  "NOT_ALLOWED",
  "ACCESS_DENIED",
  "DISK_REFUSED",
  "WRONG_CLUSTER",
  "WRONG_KEY",
]);

export interface Disk {
  readonly dataDir: string;
  /** 0: any free port. */
  readonly port: number;
  /** Further arguments for this disk's DataNode. */
  readonly args: readonly string[];
}

export interface DiskServersOptions {
  readonly disks: readonly Disk[];
  /** The addresses or token with which the DataNodes join the cluster. */
  readonly supernode?: string | undefined;
  /** Called whenever a DataNode serves, for the first time or again. */
  readonly onReady: (ready: Ready) => void;
  /** Shows a text. `server`: the child that wrote this line on stderr. */
  readonly say: (text: string, server?: string) => void;
}

/** A disk and the state of its DataNode. */
interface DiskServer {
  readonly disk: Disk;
  child: ChildServer | undefined;
  /** The DataNode's id, or undefined until it has started serving. */
  id: string | undefined;
  servesSinceMs: number;
  pauseMs: number;
  again: ReturnType<typeof setTimeout> | undefined;
  /** The error after which the DataNode is not restarted. */
  refused: QdfsError | undefined;
}

export class DiskServers {
  readonly #options: DiskServersOptions;
  readonly #servers: readonly DiskServer[];
  readonly #over = Promise.withResolvers<never>();
  #stopping = false;

  constructor(options: DiskServersOptions) {
    this.#options = options;
    this.#servers = options.disks.map((disk) => ({
      disk,
      child: undefined,
      id: undefined,
      servesSinceMs: 0,
      pauseMs: PAUSE_MS,
      again: undefined,
      refused: undefined,
    }));
  }

  /**
   * Starts all DataNodes and keeps them running. It never resolves.
   * @throws QdfsError the worst failure, if no DataNode could be started, or none may be started again
   */
  async serve(): Promise<never> {
    const tried = await Promise.allSettled(this.#servers.map((server) => this.#start(server)));
    const failures = tried.flatMap((result) => (result.status === "rejected" ? [asFailure(result.reason)] : []));
    // If none starts, the command line is wrong, or the same command is already running.
    if (failures.length === tried.length) throw worstOf(failures);
    for (const [index, result] of tried.entries()) {
      const server = this.#servers[index];
      if (result.status === "rejected" && server !== undefined) this.#failed(server, result.reason);
    }
    return await this.#over.promise;
  }

  /** Drains all DataNodes, and kills those that do not end in time. */
  async stop(): Promise<void> {
    this.#stopping = true;
    for (const { again } of this.#servers) clearTimeout(again);
    await Promise.race([Promise.all(this.#servers.map(({ child }) => child?.stop())), Bun.sleep(STOP_MS)]);
    this.kill();
  }

  kill(): void {
    this.#stopping = true;
    for (const { child } of this.#servers) void child?.kill();
  }

  async #start(server: DiskServer): Promise<void> {
    const { disk, id } = server;
    server.child = new ChildServer({
      role: "datanode",
      name: id ?? disk.dataDir,
      port: disk.port,
      samePorts: false,
      // A DataNode that has served has data. If its directory is empty now, the disk is not mounted.
      args: [`--data=${disk.dataDir}`, ...disk.args, ...(id === undefined ? [] : ["--existing"])],
      supernode: this.#options.supernode,
      parent: "kept",
      say: this.#options.say,
      onDeath: (_, how) => this.#startAgain(server, `ended (${how})`),
    });
    const ready = await server.child.start();
    server.id = ready.id;
    server.servesSinceMs = performance.now();
    this.#options.onReady(ready);
  }

  #failed(server: DiskServer, error: unknown): void {
    if (this.#stopping) return;
    const failure = asFailure(error);
    if (!FINAL.has(failure.code)) {
      this.#startAgain(server, `did not start (${failure.message})`);
      return;
    }
    server.refused = failure;
    this.#options.say(`${nameOf(server)} will not be restarted: ${failure.message}`);
    const refusals = this.#servers.flatMap(({ refused }) => refused ?? []);
    if (refusals.length === this.#servers.length) this.#over.reject(worstOf(refusals));
  }

  /** Starts the DataNode again after a pause. `what` says what happened to it. */
  #startAgain(server: DiskServer, what: string): void {
    if (this.#stopping) return;
    if (server.servesSinceMs > 0 && performance.now() - server.servesSinceMs >= STEADY_MS) server.pauseMs = PAUSE_MS;
    server.servesSinceMs = 0;
    const { pauseMs } = server;
    server.pauseMs = Math.min(PAUSE_MS_MAX, 2 * pauseMs);
    this.#options.say(`${nameOf(server)} ${what}; restarting it in ${formatDuration(pauseMs)}, the others keep running`);
    server.again = setTimeout(() => {
      this.#start(server).catch((error: unknown) => this.#failed(server, error));
    }, pauseMs);
  }
}

function nameOf({ id, disk }: DiskServer): string {
  return id === undefined ? `the DataNode in ${disk.dataDir}` : `${id} in ${disk.dataDir}`;
}

function worstOf(failures: readonly QdfsError[]): QdfsError {
  const [first = new QdfsError("BUG", "there is no disk"), ...rest] = failures;
  return rest.reduce(worseOf, first);
}
