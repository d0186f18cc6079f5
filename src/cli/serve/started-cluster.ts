/** What the work between the start of the servers and that of S3 needs, such as the copy of MinIO's data. */
import type { Runtime } from "../../core/ports.ts";
import type { WantedFront } from "./up-front.ts";

export interface StartedCluster {
  /** The cluster's address, with its administrator's token if it is secure. */
  readonly address: string;
  readonly front: WantedFront | undefined;
  readonly runtime: Runtime;
  /** Fires when the command is told to stop. The work must then return soon. */
  readonly signal: AbortSignal;
}
