/** Tells a record that no replica can read from one that is only unavailable, and for which a retry makes sense. */
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { fileOf, isInternalName } from "../../core/base/register-name.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import { isDamagedEverywhere } from "../../core/register/damaged-head.ts";
import { type Configuration, Want } from "../../core/wire/generated/messages.ts";
import type { Peers } from "../cluster/peers.ts";

/** Whether a read has failed because at least one replica is damaged. */
export function hasMetDamage(error: unknown): boolean {
  return (
    error instanceof QdfsError &&
    (error.code === "CORRUPT" || error.code === "DATA_DIR_UNUSABLE" || error.details.hasDamage === true)
  );
}

/** The register that the error reports as damaged on all replicas, if any. */
export function damagedRecordIn(error: unknown): Path | undefined {
  const record = error instanceof QdfsError ? error.details.damagedRecord : undefined;
  return typeof record === "string" ? record : undefined;
}

/** @throws QdfsError CORRUPT if all replicas answer, and none can read the newest head */
export async function requireRepairable(peers: Peers, path: Path, configuration: Configuration): Promise<void> {
  const read = { path, want: Want.HEAD, version: 0 };
  const answers = await Promise.all(
    replicasOf(configuration).map((node) => peers.call(node, configuration, { read }, QUORUM_TIMEOUT_MS).catch(ignoreFailure)),
  );
  const copies = answers.flatMap((answer) => answer?.held ?? []);
  if (!isDamagedEverywhere(copies, answers.length)) return;
  const advice = isInternalName(fileOf(path))
    ? `Keep clients away, and run \`${shellCommand`qdfs repair --give-up ${path}`}\`. Then restore a backup with --settings or --users`
    : "Restore it from a backup, or give it up with `qdfs repair --give-up`";
  throw new QdfsError("CORRUPT", `the record of ${JSON.stringify(path)} is damaged, and no DataNode has an intact copy`, {
    damagedRecord: path,
    hint: `${advice}; see docs/operations/runbooks.md#a-damaged-database`,
  });
}
