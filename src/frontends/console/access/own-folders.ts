/** Leads a user to the folders that it may list, although it may not list the folders above them. */
import { markerOf } from "../../../core/base/register-name.ts";
import { type Statement, writtenConditions } from "../../iam/policy/parse.ts";
import { fixedBeginning, parsePattern } from "../../iam/policy/pattern.ts";
import type { UncheckedRequest } from "../requests/call.ts";
import { type Need, onFolder } from "../requests/needs.ts";

const CANDIDATES_MAX = 1_000;

/** The paths come from the caller's policies, and so tell nothing about what is stored. */
export async function ownFolders(
  { rights }: UncheckedRequest,
  path: string,
  toList: (folder: string) => Need = (folder) => onFolder("ListBucket", folder),
): Promise<readonly string[]> {
  const { bucket } = onFolder("ListBucket", path);
  if (bucket === "" || (await rights.allows(toList(path)))) return [];
  const statements = await rights.statementsFor(bucket);
  const prefixes = statements.flatMap((statement) => prefixesIn(statement, bucket, rights.user));
  const candidates = new Set(
    prefixes.map((prefix) => markerOf(`/${bucket}/${prefix}`)).filter((one) => one.startsWith(markerOf(path))),
  );
  const found: string[] = [];
  for (const folder of [...candidates].sort().slice(0, CANDIDATES_MAX))
    if (await rights.allows(toList(folder))) found.push(folder);
  return found;
}

function prefixesIn({ source, resources, dialect }: Statement, bucket: string, user: string | undefined): readonly string[] {
  const listed = writtenConditions(source)
    .flatMap(({ key, operator, values }) => (key.toLowerCase() === "s3:prefix" && operator.includes("String") ? values : []))
    .map((value) => fixedBeginning(parsePattern(value, { hasWildcards: true, hasVariables: dialect.hasVariables }), user));
  const objects = resources.map((pattern) => fixedBeginning(pattern, user)).filter((name) => name.startsWith(`${bucket}/`));
  return [...listed, ...objects.map((name) => name.slice(bucket.length + 1, name.lastIndexOf("/") + 1))];
}
