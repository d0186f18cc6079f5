/** Work that a command adds to the start of `qdfs up`. */
import type { Runtime } from "../../core/ports.ts";
import type { WantedFront } from "./up-front.ts";

export interface StartedCluster {
  /** The cluster's address, with its administrator's token if it is secure. */
  readonly address: string;
  readonly front: WantedFront | undefined;
  readonly runtime: Runtime;
  /** Fires when the command is told to stop. The hook must then return soon. */
  readonly signal: AbortSignal;
}

export interface StartupHooks {
  /** The command ends after `beforeServing`. */
  readonly servesNothing?: boolean;
  /** Runs when all servers are up, before S3 and the web console start. */
  beforeServing(cluster: StartedCluster): Promise<void>;
  /** Runs once S3 is served. */
  whileServing(cluster: StartedCluster): Promise<void>;
}
