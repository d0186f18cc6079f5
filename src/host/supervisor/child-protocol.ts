/** What a server that runs as a child process and its parent tell each other. */

/** The line that a server prints when it is ready. */
export interface ReadyLine {
  readonly event: "ready";
  readonly role: "supernode" | "datanode";
  readonly id: string;
  readonly grpc: string;
  readonly http: string;
  readonly pid: number;
  readonly dataDir: string;
  readonly clusterId?: string;
  /** Whether the data directory belonged to no cluster before this start. */
  readonly isNew?: boolean;
  /** The new secrets, which are only set if this start has created a secure cluster. */
  readonly admin?: string | undefined;
  readonly join?: string | undefined;
  readonly recoveryKey?: string | undefined;
}

/**
 * Set by a parent command for its children, whose standard input is a pipe from the parent. The pipe closes when the parent ends.
 * `temporary`: the child then deletes its data. `chaos`: the parent can shift the wall clock through the pipe
 * (cli/serve/server-runtime.ts). `gateway`: the child shares its parent's S3 port (cli/serve/gateway-link.ts).
 */
export const PARENT_ENV = "QDFS_PARENT";

export type ParentKind = "kept" | "temporary" | "chaos" | "gateway";

/** The cluster secret, which `qdfs server` passes to a SuperNode that founds a cluster or joins one. */
export const SECRET_ENV = "QDFS_PARENT_SECRET";

/** The value of --audit-anchor for the SuperNodes. Its URL can be a credential, and all users can read a process's arguments. */
export const ANCHOR_ENV = "QDFS_PARENT_ANCHOR";
