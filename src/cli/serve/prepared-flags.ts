/** `--prepare` founds the cluster, so the flags that protect a new cluster have less effect if only a later start has them. */
import { join } from "node:path";
import { QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { parseCount } from "../../core/base/units.ts";
import { parseQuorumSpec, REPLICAS_DEFAULT } from "../../core/cluster/quorum/quorum-spec.ts";
import { CLUSTER_DIRECTORY, type Protection, readMoveRecord } from "../../host/minio/migration-record.ts";
import { NODES_MAX, readNodeCount } from "../../host/supervisor/up-directory.ts";
import { quorumFor } from "../flags/quorum-flag.ts";

export interface ProtectionFlags {
  readonly secure?: boolean | undefined;
  readonly encrypt?: boolean | undefined;
  readonly nodes?: string | undefined;
  readonly quorum?: string | undefined;
  /** The name of MinIO's variable with a key, if one is set. */
  readonly kmsVariable?: string | undefined;
}

/** Checks the flags of a server with one directory, before anything is changed. @throws QdfsError WRONG_STATE, BAD_USAGE */
export function requirePreparedFlags(directory: string | undefined, flags: ProtectionFlags): void {
  if (directory === undefined) return;
  const clusterDir = join(directory, CLUSTER_DIRECTORY);
  const record = readMoveRecord(clusterDir);
  if (record?.state !== "copying" || record.isList || record.preparedProtection === undefined) return;
  const gap = findGap(record.preparedProtection, flags, clusterDir);
  if (gap === undefined) return;
  // The move drops `preparedProtection` before it copies the first object, so this cluster has no object to lose.
  const undo = shellCommand`let MinIO serve, and prepare again with these settings after: rm -r ${clusterDir}`;
  const keep = `To keep the prepared content instead, make the move with the flags of the preparation, and then ${gap.later}`;
  const hint = gap.later === undefined ? undo : `${undo}\n  ${keep}`;
  throw new QdfsError("WRONG_STATE", `--prepare has run ${gap.what}. Nothing was changed`, { hint });
}

function findGap(has: Protection, flags: ProtectionFlags, clusterDir: string): { what: string; later?: string } | undefined {
  const encryption = flags.encrypt ? "--encrypt" : flags.kmsVariable;
  if (encryption !== undefined && !has.isEncrypted) return { what: `without ${encryption}, so the copy would not be encrypted` };
  // Securing the cluster after the move is not suggested, because that invalidates the S3 keys that it had while it was open.
  if (flags.secure && !has.isSecure) return { what: "without --secure, so the cluster would stay open" };
  if (flags.nodes === undefined && flags.quorum === undefined) return undefined;
  const preparedNodes = readNodeCount(clusterDir) ?? 1;
  const nodes = flags.nodes === undefined ? preparedNodes : parseCount(flags.nodes, "--nodes", 1, NODES_MAX);
  const quorum = quorumFor(flags.quorum, nodes);
  const n = quorum === undefined ? REPLICAS_DEFAULT : parseQuorumSpec(quorum).n;
  if (n <= has.replicas || (flags.quorum === undefined && nodes === preparedNodes)) return undefined;
  const later = "restart with these flags and use `qdfs quorum set`";
  return { what: `with n=${has.replicas}, so the cluster would not keep ${n} copies of each object`, later };
}
