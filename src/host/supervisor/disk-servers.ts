/**
 * The DataNodes of one server, one for each disk. They are child processes, so a disk that fails ends only its own DataNode.
 * That DataNode is restarted after increasing pauses, because the disk may come back.
 */

import { QdfsError } from "../../core/base/errors.ts";
import { asFailure, worseOf } from "../../core/base/failure.ts";
import { formatDuration } from "../../core/base/units.ts";
import type { ReadyLine } from "./child-protocol.ts";
import { ChildServer } from "./child-server.ts";
import { isFinalFailure, RestartLoop, type RestartPolicy } from "./restart-loop.ts";

const RESTARTS: RestartPolicy = {
  pauseMs: 1_000,
  pauseMsMax: 300_000,
  steadyMs: 600_000,
  isFinal: isFinalFailure,
};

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
  readonly onReady: (ready: ReadyLine) => void;
  /** Shows a text. `server`: the child that wrote this line on stderr. */
  readonly say: (text: string, server?: string) => void;
}

/** A disk and the state of its DataNode. */
interface DiskServer {
  readonly disk: Disk;
  child: ChildServer | undefined;
  /** The DataNode's id, or undefined until it has started serving. */
  id: string | undefined;
  readonly restarts: RestartLoop;
  /** The error after which the DataNode is not restarted. */
  refused: QdfsError | undefined;
}

export class DiskServers {
  readonly #options: DiskServersOptions;
  readonly #servers: readonly DiskServer[];
  readonly #over = Promise.withResolvers<never>();

  constructor(options: DiskServersOptions) {
    this.#options = options;
    this.#servers = options.disks.map((disk) => this.#serverOf(disk));
  }

  /**
   * Starts all DataNodes and keeps them running. It never resolves.
   * @throws QdfsError the worst failure, if no DataNode could be started, or none may be started again
   */
  async serve(): Promise<never> {
    const starts = this.#servers.map(({ restarts }) => ({ restarts, started: restarts.start() }));
    // If none starts, the command line is wrong, or the same command is already running. A start on a hung disk never ends.
    await Promise.any(starts.map(({ started }) => started)).catch(({ errors }: AggregateError) => {
      throw worstOf(errors.map(asFailure));
    });
    for (const { restarts, started } of starts) started.catch((error: unknown) => restarts.failed(error));
    return await this.#over.promise;
  }

  /** Drains all DataNodes, and kills those that do not end in time. */
  async stop(): Promise<void> {
    for (const { restarts } of this.#servers) restarts.stop();
    await Promise.all(this.#servers.map(({ child }) => child?.stop()));
    this.kill();
  }

  kill(): void {
    for (const { restarts } of this.#servers) restarts.stop();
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
      onDeath: (_, how) => server.restarts.exited(how),
    });
    const ready = await server.child.start();
    server.id = ready.id;
    this.#options.onReady(ready);
  }

  #serverOf(disk: Disk): DiskServer {
    const restarts = new RestartLoop({
      policy: RESTARTS,
      start: () => this.#start(server),
      onRestart: ({ hadStarted, reason, pauseMs }) => {
        const what = `${nameOf(server)} ${hadStarted ? "ended" : "did not start"} (${reason})`;
        this.#options.say(`${what}; restarting it in ${formatDuration(pauseMs)}, the others keep running`);
      },
      onGiveUp: (failure) => this.#refused(server, failure),
    });
    const server: DiskServer = { disk, child: undefined, id: undefined, restarts, refused: undefined };
    return server;
  }

  #refused(server: DiskServer, failure: QdfsError): void {
    server.refused = failure;
    this.#options.say(`${nameOf(server)} will not be restarted: ${failure.message}`);
    const refusals = this.#servers.flatMap(({ refused }) => refused ?? []);
    if (refusals.length === this.#servers.length) this.#over.reject(worstOf(refusals));
  }
}

function nameOf({ id, disk }: DiskServer): string {
  return id === undefined ? `the DataNode in ${disk.dataDir}` : `${id} in ${disk.dataDir}`;
}

function worstOf(failures: readonly QdfsError[]): QdfsError {
  const [first = new QdfsError("BUG", "there is no disk"), ...rest] = failures;
  return rest.reduce(worseOf, first);
}
