/**
 * Keeps an import of MinIO's directory from publishing objects. MINIO_DEFAULT_BUCKETS often still names a bucket as public
 * that its owner has closed in MinIO since, and a new server that has MinIO's variables then creates it as a public one.
 */

import type { Client } from "../../client/client.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { markerOf } from "../../core/base/register-name.ts";
import { shellCommand } from "../../core/base/shell.ts";
import type { Runtime } from "../../core/ports.ts";
import { Buckets } from "../../frontends/buckets/buckets.ts";
import { openedByCopy, refuseWiderCopy, storedExposure } from "../../frontends/iam/reach/wider-copy.ts";
import { exposureByPolicy } from "../../frontends/s3/import/public-target.ts";
import type { WarningOutput } from "./findings.ts";
import type { Survey } from "./survey.ts";

/**
 * Returns the buckets that must be closed before the copy. Nothing is changed.
 * @throws QdfsError WRONG_STATE: such a bucket already serves objects, or its owner has published it
 */
export async function findStalePublicBuckets(survey: Survey, client: Client, runtime: Runtime): Promise<readonly string[]> {
  const existing = new Buckets(client, runtime);
  const stale: string[] = [];
  for (const { name, record } of survey.buckets) {
    const marker = markerOf(`/${name}`);
    const [source, target] = [exposureByPolicy(name, "", record.policy), await storedExposure(client, runtime, marker)];
    if (openedByCopy(source, target).length === 0) continue;
    const { isPublicByMinioVariable, publicRead, versioned = [] } = (await existing.readSettings(name)) ?? {};
    if (!isPublicByMinioVariable || !publicRead) await refuseWiderCopy(target, async () => source);
    if (await existing.hasVersions(versioned, marker, marker)) {
      const hint = shellCommand`make it private, and run this command again: qdfs bucket set ${name} --public none. With --accept-wider-access, anybody can read MinIO's objects, too`;
      throw new QdfsError("WRONG_STATE", `${causeOf(name)}. It has objects already, so nothing was copied`, { hint });
    }
    stale.push(name);
  }
  return stale;
}

/** When this resolves, no gateway serves the buckets without a key. */
export async function closeBuckets(
  names: readonly string[],
  existing: Buckets,
  by: string,
  output: WarningOutput,
): Promise<void> {
  for (const name of names) {
    await existing.changeEverywhere(name, () => ({ publicRead: false }), by);
    const publish = shellCommand`qdfs bucket set ${name} --public read`;
    output.warning(`${causeOf(name)}. It now gets the access that it had in MinIO. To publish all of it, run: ${publish}`, {
      closedBucket: name,
    });
  }
}

function causeOf(name: string): string {
  return `MINIO_DEFAULT_BUCKETS has made the bucket ${name} public, but MinIO did not let everybody read all its objects`;
}
