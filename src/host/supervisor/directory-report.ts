/**
 * The machine port of `qdfs server DIR` or `qdfs up`. It tells commands on this machine where the token of a secure store is, and
 * what is wrong with the directory. The servers cannot report that, because they all need that disk. The port is open only while
 * there is something to tell.
 */
import { messageOf } from "../../core/base/errors.ts";
import { type DiskProblem, formatDiskProblem } from "../../core/cluster/health/disk-problem.ts";
import { type LocalAnswer, MACHINE_PORT_OFFSET } from "./machine-route.ts";

const HOST = "127.0.0.1";

export type DirectoryProblem = Omit<DiskProblem, "machine">;

export class DirectoryReport {
  readonly #port: number;
  #problem: DirectoryProblem | undefined;
  #tokenIn: string | undefined;
  #listening: Promise<() => void> | undefined;

  /** `port` is that of the first SuperNode. With 0, no command could find the report. */
  constructor(port: number) {
    this.#port = port;
  }

  /** Undefined: the directory has no problem. If the port is in use, only the log has the problem. */
  set(problem: DirectoryProblem | undefined): void {
    this.#problem = problem;
    if (problem !== undefined) void this.#listen().catch(() => {});
    else if (this.#tokenIn === undefined) this.close();
  }

  async offerToken(directory: string, say: (text: string) => void): Promise<void> {
    this.#tokenIn = directory;
    await this.#listen().catch((error: unknown) =>
      say(`commands on this machine need QDFS_SERVER_DIR=${directory}, because ${messageOf(error)}`),
    );
  }

  close(): void {
    void this.#listening?.then((close) => close()).catch(() => {});
    this.#listening = undefined;
  }

  async #listen(): Promise<void> {
    if (this.#port === 0) return;
    this.#listening ??= import("./machines/machine-port.ts").then(({ serveMachinePort }) =>
      serveMachinePort({ host: HOST, port: this.#port + MACHINE_PORT_OFFSET, local: async () => this.#answer() }),
    );
    await this.#listening;
  }

  #answer(): LocalAnswer {
    const onlyDisk = this.#problem && { ...this.#problem, machine: HOST };
    return { directories: [], problems: onlyDisk ? [formatDiskProblem(onlyDisk)] : [], onlyDisk, tokenIn: this.#tokenIn };
  }
}
