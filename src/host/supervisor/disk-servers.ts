/**
 * The DataNodes of one server, one for each disk. They are child processes, so a disk that fails ends only its own DataNode.
 * That DataNode is restarted after increasing pauses, because the disk may come back.
 */

import { QdfsError } from "../../core/base/errors.ts";
import { asFailure, worseOf } from "../../core/base/failure.ts";
import type { ReadyLine } from "./child-protocol.ts";
import type { KeptServer } from "./kept-server.ts";
import type { RestartPolicy } from "./restart-loop.ts";
import { isFinalFailure, ServerGroup } from "./server-group.ts";

const RESTARTS: RestartPolicy = { pauseMs: 1_000, pauseMsMax: 300_000, steadyMs: 600_000 };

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

export class DiskServers {
  readonly #options: DiskServersOptions;
  readonly #group: ServerGroup;
  readonly #over = Promise.withResolvers<never>();

  constructor(options: DiskServersOptions) {
    this.#options = options;
    this.#group = new ServerGroup({
      policy: RESTARTS,
      // A DataNode whose keys were revoked may get new ones at its next start.
      isFinal: (failure, _, hadStarted) => !hadStarted && isFinalFailure(failure),
      onReady: options.onReady,
      onEnd: () => {
        const refusals = this.#group.all().flatMap(({ staysDown, failure }) => (staysDown && failure) || []);
        if (refusals.length === options.disks.length) this.#over.reject(worstOf(refusals));
      },
      say: options.say,
    });
  }

  /**
   * Starts all DataNodes and keeps them running. It never resolves.
   * @throws QdfsError the worst failure, if no DataNode could be started, or none may be started again
   */
  async serve(): Promise<never> {
    const starts = this.#options.disks.map((disk) => this.#start(disk));
    // If none starts, the command line is wrong, or the same command is already running. A start on a hung disk never ends.
    await Promise.any(starts.map(({ started }) => started)).catch(({ errors }: AggregateError) => {
      throw worstOf(errors.map(asFailure));
    });
    for (const { server, started } of starts) started.catch(() => server.retry());
    return await this.#over.promise;
  }

  /** Drains all DataNodes, and kills those that do not end in time. */
  stop(): Promise<void> {
    return this.#group.stop();
  }

  kill(): void {
    this.#group.kill();
  }

  #start({ dataDir, port, args }: Disk): { readonly server: KeptServer; readonly started: Promise<ReadyLine> } {
    const server = this.#group.at(dataDir);
    const started = server.keep((last) => ({
      role: "datanode",
      name: last?.id ?? dataDir,
      port,
      // A DataNode that has served has data. If its directory is empty now, the disk is not mounted.
      args: [`--data=${dataDir}`, ...args, ...(last === undefined ? [] : ["--existing"])],
      supernode: this.#options.supernode,
    }));
    return { server, started };
  }
}

function worstOf(failures: readonly QdfsError[]): QdfsError {
  const [first = new QdfsError("BUG", "there is no disk"), ...rest] = failures;
  return rest.reduce(worseOf, first);
}
