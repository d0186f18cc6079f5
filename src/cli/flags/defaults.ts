/** The defaults of the server commands. Both their help and their code read them from here. */
import { SUPERNODE_PORT } from "../../core/base/units.ts";
import { DATA_DEFAULT } from "../../host/supervisor/up-directory.ts";
import { DATANODE_PORT } from "./options.ts";

export const HOST_DEFAULT = "127.0.0.1";
/** With the default --port, S3 clients find `qdfs up` at port 9000. */
export const S3_PORT_OFFSET = 2_000;
/** Stands for the wildcard address, which depends on whether the machine has IPv6. */
export const ALL_ADDRESSES = "all addresses";
export const BACKUP_AT_DEFAULT = "03:00";
export const BACKUP_KEEP_DEFAULT = "30d";

/** The defaults in which `qdfs up` and `qdfs server` differ. */
export interface ClusterDefaults {
  /** Undefined: the cluster serves only this machine, and does not restart its servers. */
  readonly host: string | undefined;
  /** Undefined: the port is S3_PORT_OFFSET above --port. */
  readonly s3Port: string | undefined;
  /** Undefined: the user must name a directory. */
  readonly data: string | undefined;
  readonly nodes: number;
}

export const DEFAULTS = {
  up: { host: undefined, s3Port: undefined, data: DATA_DEFAULT, nodes: 3 },
  server: { host: ALL_ADDRESSES, s3Port: "9000", data: undefined, nodes: 1 },
  supernode: { port: SUPERNODE_PORT, weights: "equal" },
  datanode: { port: DATANODE_PORT, weight: "1", stripesSpeed: "1" },
} as const;
