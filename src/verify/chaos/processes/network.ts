/** The network between the servers and clients of a chaos run. It gives each server its host, and makes links fail. */
import type { Undo } from "../cluster.ts";
import type { CLIENT, FaultKind, ServerName } from "../faults.ts";

/** An end of a link. */
export type Party = ServerName | typeof CLIENT;

/** Selects the links that a fault affects. */
export type LinkFilter = (from: Party, to: Party) => boolean;

/** Where a server runs. It keeps its host across restarts. */
export interface Host {
  /** Prefix of the server's command line that starts it on its host; may be empty. */
  readonly command: readonly string[];
  /** The gRPC port to use; 0: any free port. */
  readonly port: number;
  /** The server's flags for the addresses where it listens and is reached. */
  readonly args: readonly string[];
  /** The HOST:PORT at which other processes reach this server's gRPC port. */
  readonly address: string;
}

export interface Network {
  /** A short description for the timeline. */
  readonly description: string;
  /** Link faults that this network cannot produce. */
  readonly impossible: ReadonlySet<FaultKind>;
  /** `listening` returns HOST:PORT where the server listens at the moment; undefined: it does not. */
  host(server: ServerName, listening: (port: "grpc" | "http") => string | undefined): Promise<Host>;
  /** Blocks all bytes on the selected links, in existing and new connections. TCP delivers them after the cut is undone. */
  cut(meets: LinkFilter): Undo;
  /** Delays all bytes by `delayMs`. */
  delay(meets: LinkFilter, delayMs: number): Undo;
  /** Resets existing connections. */
  reset(meets: LinkFilter): void;
  close(): void;
}
