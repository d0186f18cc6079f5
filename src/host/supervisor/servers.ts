/** The SuperNodes and DataNodes of this machine, as the supervisor sees them (cli/serve/supervisor.ts). */
import type { ReadyLine } from "./child-protocol.ts";

export interface Servers {
  /** The cluster's address, or its administrator's current token. It is known once `opened` has resolved. */
  readonly address: string;
  /** The ready lines of the servers that serve. */
  readonly serving: readonly ReadyLine[];
  /** Resolves when S3 may start. */
  readonly opened: Promise<void>;
  /** Starts the servers, and keeps them running. It may never resolve. @throws QdfsError why the machine cannot go on */
  run(): Promise<void>;
  stop(): Promise<void>;
  kill(): void;
}
