/** The settings that `qdfs up` and `qdfs server` share, whether they supervise a whole cluster or one machine of it. */
import type { ChildFlags } from "../flags/child-flags.ts";
import type { EncryptionFlags } from "../flags/encryption-flags.ts";
import type { StorageFlags } from "../flags/storage-flags.ts";
import type { BackupFlags } from "./up-backup.ts";
import type { FrontFlags } from "./up-front.ts";
import type { MirrorFlags } from "./up-mirror.ts";

export interface SupervisorFlags extends BackupFlags, ChildFlags, EncryptionFlags, FrontFlags, MirrorFlags, StorageFlags {
  readonly nodes: string | undefined;
  readonly supernodes: string | undefined;
  readonly port: string;
  readonly advertise: string | undefined;
  readonly temp: boolean;
  readonly quorum: string | undefined;
  readonly storage: string | undefined;
  readonly secretsFile: string | undefined;
  readonly restored: boolean;
  readonly restartNodes: boolean | undefined;
}

/** Turns the fields of `flags` that the command of this role knows into arguments for a child process. */
export type ChildArguments = (role: "supernode" | "datanode", flags: object) => readonly string[];
