/** The cluster of a chaos run: real processes in the executable (the folder `processes`), a fake in tests. */
import type { Random } from "../../core/ports.ts";
import type { CLIENT, FaultKind, ServerName } from "./faults.ts";

/** Ends a fault. Called once. */
export type Undo = () => void;

export interface ClusterUnderTest {
  readonly supernodes: readonly ServerName[];
  /** The names of the DataNodes. */
  readonly nodes: readonly ServerName[];
  /** The names of the S3 gateways. They can be killed, started and suspended. */
  readonly gateways: readonly ServerName[];
  /** The DataNodes whose disks can be filled. */
  readonly fillable: readonly ServerName[];
  /** Network faults that are not possible here. */
  readonly impossible: ReadonlySet<FaultKind>;
  /** Sends SIGKILL. Resolves when the process has ended. */
  kill(server: ServerName): Promise<void>;
  /** Starts the server again. Resolves when it serves. @throws QdfsError with the server's last message */
  start(server: ServerName): Promise<void>;
  /** Suspends the server. Resolves when it runs again. It resumes even if this process ends meanwhile. */
  freeze(server: ServerName, lastsMs: number): Promise<void>;
  /** Blocks all bytes in one direction, on old and new connections. Once undone, they arrive late or are sent again. */
  cut(from: ServerName, to: ServerName): Undo;
  /** Blocks all traffic to and from the server. */
  isolate(server: ServerName): Undo;
  delay(server: ServerName, delayMs: number): Undo;
  /** Breaks all connections to and from the server. */
  reset(server: ServerName): void;
  fillDisk(server: ServerName): Undo;
  /** The text of a SuperNode's /metrics. Undefined if it does not answer. */
  metrics(supernode: ServerName): Promise<string | undefined>;
  /** Damages one chunk file. Returns a description, or undefined if there is no chunk. */
  damageChunk(server: ServerName, random: Random): string | undefined;
  /** Damages a record of a stopped server, if it has one that other replicas can repair. Returns what was done. */
  damageRecord(server: ServerName, random: Random): string;
  /** Damages the database of a stopped server. `undo` restores it. */
  damageDatabase(server: ServerName, random: Random): { readonly description: string; readonly undo: Undo };
  /** From now on, the wall clock of the server, or of all clients, is wrong by this much. */
  shiftClock(server: ServerName | typeof CLIENT, shiftMs: number): void;
}
