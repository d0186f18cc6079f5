/** Applies the provisioning file of a server that starts. A failure ends the start of a new store, and no other. */

import { CacheGroup } from "../../client/cluster/cache-group.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { formatMany } from "../../core/base/units.ts";
import { ownStoreFlags } from "../../core/doctor/other-port.ts";
import type { Runtime } from "../../core/ports.ts";
import type { Environment } from "../../host/local/small-file.ts";
import { warnOfAccess } from "../../host/provisioning/access-watch.ts";
import type { Entry } from "../../host/provisioning/entries.ts";
import { tolerateFailure } from "../../host/provisioning/failed-start.ts";
import type { Declaration } from "../../host/provisioning/parsed-file.ts";
import { applyUnattended } from "../../host/provisioning/unattended.ts";
import type { WantedBucket } from "../../host/provisioning/wanted-buckets.ts";
import { administratorOf } from "../administration/administrator.ts";
import type { Output } from "../output/output.ts";
import { parseDeclaration } from "./declaration.ts";
import { readSource } from "./source.ts";

export interface Start {
  /** The value of --provision. Undefined: the text is in QDFS_PROVISION_TEXT. */
  readonly file: string | undefined;
  readonly env: Environment;
  /** The name of this machine in the list, or "" for a single server. */
  readonly server: string;
  readonly targets: readonly string[];
  /** The buckets that flags have created. */
  readonly buckets: readonly WantedBucket[];
  readonly hasMirror: boolean;
  readonly output: Pick<Output, "notice" | "warning">;
}

/** @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function declarationOf({ file, env, targets, buckets, hasMirror }: Omit<Start, "server" | "output">): Declaration {
  if (file !== undefined && env.QDFS_PROVISION_TEXT?.trim())
    throw new QdfsError("BAD_USAGE", "--provision or QDFS_PROVISION cannot be combined with QDFS_PROVISION_TEXT");
  return parseDeclaration(readSource(file, env), { env, targets: new Set(targets), buckets, hasMirror });
}

/** `address` is the cluster's address, or its administrator's token. @throws QdfsError if the store is new */
export async function provisionAtStart(runtime: Runtime, address: string, start: Start): Promise<void> {
  const { server, output } = start;
  const { connect } = await import("../../client/connect.ts");
  // With a cache group, a single server need not wait for the caches of gateways that do not run yet.
  const cacheGroup = new CacheGroup(runtime.random.hex(32), runtime.timers);
  const client = await connect({ addresses: [address], runtime, cacheDir: null, cacheGroup });
  const target = administratorOf(client, [address], runtime);
  let entries: readonly Entry[] = [];
  try {
    const declaration = declarationOf(start);
    entries = declaration.entries;
    const { differences, warnings, waiting } = await applyUnattended(target, declaration, {
      server,
      reportAccess: (access) => warnOfAccess(output, access),
    });
    for (const warning of warnings) output.warning(warning, { provisionWarning: warning });
    if (differences.length > 0)
      output.notice(`applied ${formatMany(differences.length, "change")} from ${declaration.source.name}`);
    if (waiting !== undefined) throw waiting;
  } catch (error) {
    const problem = await tolerateFailure(target, { server, declared: entries, buckets: start.buckets }, error);
    const command = shellCommand`qdfs provision ${start.file ?? "FILE"} ${ownStoreFlags(client.map)}`;
    const advice = `Once that is resolved, restart it or run \`${command}\``;
    const sentence = problem.endsWith(".") ? problem : `${problem}.`;
    output.warning(`the server starts without applying all of its provisioning file: ${sentence} ${advice}`, {
      provisionFailed: problem,
    });
  } finally {
    await client.close();
  }
}
