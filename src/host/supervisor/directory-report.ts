/**
 * Tells commands on this machine what is wrong with the one directory of `qdfs server DIR` or `qdfs up`. Its servers cannot,
 * because they all need that disk. The machine port is open only while there is a problem.
 */
import { ignoreFailure } from "../../core/base/errors.ts";
import { type DiskProblem, formatDiskProblem } from "../../core/cluster/health/disk-problem.ts";
import { type LocalAnswer, MACHINE_PORT_OFFSET } from "./machine-route.ts";

const HOST = "127.0.0.1";

export type DirectoryProblem = Omit<DiskProblem, "machine">;

export class DirectoryReport {
  readonly #port: number;
  #answer: LocalAnswer = { directories: [], problems: [] };
  #listening: Promise<(() => void) | undefined> | undefined;

  /** `port` is that of the first SuperNode. With 0, no command could find the report. */
  constructor(port: number) {
    this.#port = port;
  }

  /** Undefined ends the report. If the port is in use, only the log has the problem. */
  set(problem: DirectoryProblem | undefined): void {
    if (problem === undefined || this.#port === 0) {
      void this.#listening?.then((close) => close?.());
      this.#listening = undefined;
      return;
    }
    const onlyDisk = { ...problem, machine: HOST };
    this.#answer = { directories: [], problems: [formatDiskProblem(onlyDisk)], onlyDisk };
    this.#listening ??= this.#listen().catch(ignoreFailure);
  }

  async #listen(): Promise<() => void> {
    const { serveMachinePort } = await import("./machines/machine-port.ts");
    return serveMachinePort({ host: HOST, port: this.#port + MACHINE_PORT_OFFSET, local: async () => this.#answer });
  }
}
