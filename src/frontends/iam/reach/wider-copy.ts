/**
 * The check that everything makes before it copies a bucket: whether requests without a key could read or list more at the target
 * than at the source. When in doubt, the source counts as private and the target as public.
 */

import { isDeepStrictEqual } from "node:util";
import type { Client } from "../../../client/client.ts";
import { codeOf, QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { markerOf } from "../../../core/base/register-name.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { andList } from "../../../core/base/text.ts";
import { aclsInForce, type BucketSettings, decodeSettings } from "../../../core/bucket-settings/settings.ts";
import type { Runtime } from "../../../core/ports.ts";
import { Buckets } from "../../buckets/buckets.ts";
import { isBucketMarker } from "../../buckets/emptied.ts";
import { allowsAnonymous, bindsCaller, isPublic } from "../policy/decide.ts";
import { parsePolicy, type Statement } from "../policy/parse.ts";
import { matches, matchesAllBelow, mayMatchBelow } from "../policy/pattern.ts";
import { Policies, publicReadStatement, statementsInForce } from "../policy/policies.ts";

const ABILITIES = { read: ["GetObject", "GetObjectVersion"], list: ["ListBucket", "ListBucketVersions"] } as const;
const ARN = "arn:aws:s3:::";

type Ability = keyof typeof ABILITIES;
type Time = Pick<Runtime, "clock" | "timers" | "random">;

/** What decides about requests without a key for the objects whose keys begin with `prefix`. */
export interface Exposure {
  readonly bucket: string;
  readonly prefix: string;
  readonly statements: readonly Statement[];
}

/** `policy`: the statements that are in force, apart from the public access block. */
export function exposureOf(
  bucket: string,
  prefix: string,
  settings: Partial<BucketSettings>,
  policy: readonly Statement[],
): Exposure {
  const isRestricted = settings.publicAccessBlock?.restrictPublicBuckets === true;
  const isClosed = isRestricted && policy.some(isPublic);
  const Statement = { Effect: "Allow", Principal: "*", Action: "s3:ListBucket", Resource: ARN + bucket };
  const statements = [
    ...policy.filter((one) => (one.effect === "Deny" ? bindsCaller(one, undefined) : allowsAnonymous(one) && !isClosed)),
    ...(settings.publicRead && !isRestricted ? publicReadStatement(bucket) : []),
    ...(aclsInForce(settings)?.isListed ? parsePolicy(JSON.stringify({ Statement }), bucket).statements : []),
  ];
  return { bucket, prefix, statements };
}

/** The exposure of the paths in this cluster that begin with `beginning`. A token for a folder learns only of `--public read`. */
export async function storedExposure(client: Client, runtime: Time, beginning: Path): Promise<Exposure> {
  const [, bucket = "", prefix = ""] = /^\/([^/]+)\/(.*)$/s.exec(beginning) ?? [];
  const buckets = new Buckets(client, runtime);
  try {
    const settings = bucket === "" ? undefined : await buckets.readSettings(bucket);
    const policy = settings && (await new Policies(client, runtime, buckets).of(bucket));
    return exposureOf(bucket, prefix, settings ?? {}, policy ? statementsInForce(policy, settings, true) : []);
  } catch (error) {
    if (codeOf(error) !== "ACCESS_DENIED") throw error;
  }
  const shown = await client.bucketRules(`/${bucket}`).catch((error: unknown) => {
    if (codeOf(error) !== "ACCESS_DENIED") throw error;
  });
  return exposureOf(bucket, prefix, shown ? decodeSettings(shown) : {}, []);
}

/** What anybody could do with copied objects at the target, but not at the source. Pure. */
export function openedByCopy(source: Exposure, target: Exposure): readonly Ability[] {
  return (["read", "list"] as const).filter((ability) => {
    const allows = statementsOn(target, ability, "Allow");
    if (allows.length === 0 || isAllOpen(source, ability)) return false;
    const isIn = (side: Exposure, from: Exposure) => (wanted: Statement) =>
      side.statements.some((one) => isDeepStrictEqual(meaningOf(one, side.bucket), meaningOf(wanted, from.bucket)));
    const keepsDenies = statementsOn(source, ability, "Deny").every(isIn(target, source));
    return !(source.prefix === target.prefix && keepsDenies && allows.every(isIn(source, target)));
  });
}

/** The source is examined only if the target is public. @throws QdfsError with `code` */
export async function refuseWiderCopy(
  target: Exposure,
  source: () => Promise<Exposure>,
  code: "WRONG_STATE" | "NOT_ALLOWED" = "WRONG_STATE",
): Promise<void> {
  if (openedByCopy({ ...target, statements: [] }, target).length === 0) return;
  const opened = openedByCopy(await source(), target);
  if (opened.length === 0) return;
  const { bucket } = target;
  const close = shellCommand`qdfs bucket set ${bucket} --public none`;
  const why = `it lets anybody ${andList(opened)} objects that are not known to be public at the source`;
  // Mounts and the library, which get NOT_ALLOWED, cannot accept wider access.
  const orAccept = code === "WRONG_STATE" ? ", or give the command --accept-wider-access" : "";
  throw new QdfsError(code, `nothing was copied into the bucket ${bucket}, because ${why}`, {
    bucket,
    hint: `choose another target, or make the bucket private with \`${close}\`${orAccept}`,
  });
}

/** For a mount and the library, which take no flag. Only a whole bucket is checked. @throws QdfsError NOT_ALLOWED */
export async function refuseWiderMove(client: Client, runtime: Time, from: Path, to: Path): Promise<void> {
  if (!isBucketMarker(markerOf(from))) return;
  const target = await storedExposure(client, runtime, markerOf(to));
  await refuseWiderCopy(target, () => storedExposure(client, runtime, markerOf(from)), "NOT_ALLOWED");
}

/** The statements about this ability that may apply to one of the objects. */
function statementsOn({ bucket, prefix, statements }: Exposure, ability: Ability, wanted: Statement["effect"]): Statement[] {
  return statements.filter(
    ({ effect, actions, resources, isNotResource }) =>
      effect === wanted &&
      ABILITIES[ability].some((action) => actions.has(action)) &&
      (isNotResource ||
        resources.some((one) =>
          ability === "list" ? matches(one, bucket, undefined) : mayMatchBelow(one, `${bucket}/${prefix}`),
        )),
  );
}

function isAllOpen(exposure: Exposure, ability: Ability): boolean {
  const { bucket, prefix } = exposure;
  const opensAll = ({ actions, conditions, resources, isNotResource, isNotPrincipal }: Statement): boolean =>
    actions.has(ABILITIES[ability][0]) &&
    conditions.length === 0 &&
    !isNotResource &&
    !isNotPrincipal &&
    (ability === "list" || resources.some((one) => matchesAllBelow(one, `${bucket}/${prefix}`)));
  return statementsOn(exposure, ability, "Allow").some(opensAll) && statementsOn(exposure, ability, "Deny").length === 0;
}

/** What a statement says to a request without a key, whatever its bucket is called. */
function meaningOf({ source: { Sid, Principal, ...rest } }: Statement, bucket: string): unknown {
  const unnamed = (value: unknown): unknown => (typeof value === "string" ? value.replace(ARN + bucket, ARN) : value);
  return new Map(Object.entries(rest).map(([name, value]) => [name, new Set([value].flat().map(unnamed))]));
}
