/** The settings of `qdfs server` with a list, as the parts of the machine's supervisor share them. */

import type { KeyFiles } from "../../../adapters/storage/files/key-file.ts";
import type { Client } from "../../../client/client.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { Disks } from "./disks.ts";
import type { ListedMachine, MachineList } from "./machine-list.ts";
import type { SuperNodeWish } from "./supernode-count.ts";

export interface MachineOptions {
  readonly list: MachineList;
  /** This machine's entry in the list. */
  readonly own: ListedMachine;
  /** Its directories, which have been inspected once. */
  readonly disks: Disks;
  /** The address on which the servers listen. It may be a wildcard. */
  readonly listenHost: string;
  /** The SuperNode's port, from which all other ports follow. It is the same on all machines. */
  readonly port: number;
  /** Reads the cluster secret. Undefined: none is given, or its file has been removed. */
  readonly secret: () => string | undefined;
  readonly keyFiles: KeyFiles | undefined;
  /** The quorum of a new cluster, as --quorum takes it. */
  readonly firstQuorum: string;
  /** The quorum of a cluster that gets more copies because the list has grown. */
  readonly quorum: string;
  /** Whether that is the value of --quorum. */
  readonly isQuorumChosen: boolean;
  /** On how many disks the machine runs a SuperNode. */
  readonly superNodes: SuperNodeWish & {
    /** For how many this start has set memory aside. */
    readonly withMemory: number;
    /** A further SuperNode is not started with one of these ports, because it would clash with S3 or the web console. */
    readonly takenPorts: readonly number[];
  };
  /** All disks were restored from a snapshot. */
  readonly restored: boolean;
  /** Passed on to every DataNode. */
  readonly nodeFlags: readonly string[];
  /** Passed on to every SuperNode. */
  readonly superFlags: readonly string[];
  /** Copies the S3 keys and users of an open cluster. The cluster is mixed and on loopback, so `anonymous` can read the keys. */
  readonly carryOver: (admin: Client, anonymous: Client, wasOpen: boolean) => Promise<void>;
  /**
   * Sets the storage. The first machine runs it once per start, when all listed disks have joined, and again after a failure.
   */
  readonly onComplete: ((admin: Client) => Promise<void>) | undefined;
  /** The same for a new cluster only. The founding does not end, and no machine serves S3, until it has succeeded. */
  readonly onFounding: (admin: Client) => Promise<void>;
  /** Lines about the usable space, and how to get more. They are shown when added disks have joined. */
  readonly describeLayout: () => Promise<readonly string[]>;
  readonly runtime: Runtime;
  /** Shows a text. `server`: the child that wrote this line on stderr. */
  readonly say: (text: string, server?: string) => void;
}
