/**
 * Keeps an import of MinIO's directory from publishing objects. MINIO_DEFAULT_BUCKETS often still names a bucket as public
 * that its owner has closed in MinIO since, and a new server that has MinIO's variables then creates it as a public one.
 */
import { QdfsError } from "../../core/base/errors.ts";
import { markerOf } from "../../core/base/register-name.ts";
import { shellCommand } from "../../core/base/shell.ts";
import type { Buckets } from "../../frontends/buckets/buckets.ts";
import { allowsAnonymous, coversResource } from "../../frontends/iam/policy/decide.ts";
import { parsePolicy, type Statement } from "../../frontends/iam/policy/parse.ts";
import { describePublicTarget } from "../../frontends/s3/import/public-target.ts";
import type { WarningOutput } from "./findings.ts";
import type { Survey } from "./survey.ts";

/**
 * Returns the buckets that must be closed before the copy, and warns about the other public ones. Nothing is changed.
 * @throws QdfsError WRONG_STATE: such a bucket already serves objects, so only its owner can decide
 */
export async function findStalePublicBuckets(
  survey: Survey,
  existing: Buckets,
  output: WarningOutput,
): Promise<readonly string[]> {
  const stale: string[] = [];
  for (const { name, record } of survey.buckets) {
    const settings = await existing.readSettings(name);
    const warning = describePublicTarget(name, settings);
    if (settings === undefined || warning === undefined || isAllPublic(name, record.policy)) continue;
    if (!settings.isPublicByMinioVariable || !settings.publicRead) {
      output.warning(warning, { publicBucket: name });
      continue;
    }
    const marker = markerOf(`/${name}`);
    if (await existing.hasVersions(settings.versioned, marker, marker)) {
      const hint = shellCommand`choose its access, and run this command again: qdfs bucket set ${name} --public none. With --public read, anybody can read MinIO's objects, too`;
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

/** Whether MinIO's policy lets anybody read every object. Only a wildcard covers the key `*` and a key in a folder alike. */
function isAllPublic(bucket: string, policy: string | undefined): boolean {
  const reads = (policy === undefined ? [] : parsePolicy(policy, bucket).statements).filter(({ actions }) =>
    actions.has("GetObject"),
  );
  const opensAll = (statement: Statement): boolean =>
    allowsAnonymous(statement) &&
    statement.conditions.length === 0 &&
    !statement.isNotResource &&
    !statement.isNotPrincipal &&
    ["*", "\0/\0"].every((key) =>
      coversResource(statement, { caller: undefined, action: "GetObject", resource: `${bucket}/${key}` }),
    );
  return reads.some(opensAll) && reads.every(({ effect }) => effect === "Allow");
}
