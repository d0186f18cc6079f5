/** The SuperNodes and DataNodes that one command runs. Its owner only decides which of them start, and with which arguments. */
import type { ErrorCode, QdfsError } from "../../core/base/errors.ts";
import type { ReadyLine } from "./child-protocol.ts";
import { type Keeping, KeptServer, type Launch } from "./kept-server.ts";

const FINAL: readonly ErrorCode[] = ["NOT_ALLOWED", "ACCESS_DENIED", "DISK_REFUSED", "WRONG_CLUSTER", "WRONG_KEY", "SUPERSEDED"];

/** Whether a server would fail in the same way for as long as it has the same disk and keys. */
export function isFinalFailure({ code }: QdfsError): boolean {
  return FINAL.includes(code);
}

export class ServerGroup {
  readonly #keeping: Keeping;
  readonly #servers = new Map<string, KeptServer>();
  #isStopped = false;

  constructor(keeping: Keeping) {
    this.#keeping = keeping;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** The ready lines of the servers that serve now. */
  get serving(): readonly ReadyLine[] {
    return this.all().flatMap(({ serving }) => serving ?? []);
  }

  /** With a role, only the servers that were started in it. */
  all(role?: Launch["role"]): readonly KeptServer[] {
    return [...this.#servers.values()].filter((server) => role === undefined || server.role === role);
  }

  /** The server of a data directory. `place` identifies it, if its path can change. */
  at(path: string, place = path): KeptServer {
    const server = this.#servers.get(place) ?? new KeptServer(path, this.#keeping);
    this.#servers.set(place, server);
    if (this.#isStopped) server.stopRestarts();
    return server;
  }

  /** Stops the DataNodes first, because they report their last changes to the SuperNode. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const server of this.all()) server.stopRestarts();
    for (const role of ["datanode", "supernode"] as const) await Promise.all(this.all(role).map((server) => server.stop()));
  }

  kill(): void {
    this.#isStopped = true;
    for (const server of this.all()) server.kill();
  }
}
