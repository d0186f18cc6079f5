/** The interfaces that the check of reports needs. The simulator and `qdfs chaos` each implement them. */
import type { Client } from "../../client/client.ts";
import type { Random, Runtime } from "../../core/ports.ts";

/** Ends a fault. */
export type Undo = () => void;

/** A cluster in which faults can be caused. Servers are given by name, as in dn-1. */
export interface FaultyCluster {
  readonly supernodes: readonly string[];
  readonly nodes: readonly string[];
  /** The servers whose disks can be filled. */
  readonly fillable: readonly string[];
  kill(server: string): Promise<void>;
  /** Starts a server that was killed. */
  start(server: string): Promise<void>;
  /** Blocks all traffic in one direction. */
  cut(from: string, to: string): Undo;
  /** Blocks all traffic to and from the server. */
  isolate(server: string): Undo;
  fillDisk(server: string): Undo;
  /** The text of a SuperNode's /metrics. Undefined if it does not answer. */
  metrics(supernode: string): Promise<string | undefined>;
}

export interface ReportPorts {
  readonly cluster: FaultyCluster;
  readonly client: Client;
  readonly runtime: Pick<Runtime, "clock" | "timers">;
  readonly random: Random;
  /** Adds a line to the timeline. */
  readonly say: (text: string) => void;
  /** Reports a violation. */
  readonly blame: (text: string) => void;
}
