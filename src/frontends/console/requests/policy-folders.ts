/** Finds the folders that the policies of a user mention. The authorizer decides what the user may do in each. */
import { markerOf } from "../../../core/base/register-name.ts";
import type { Statement } from "../../iam/policy/parse.ts";
import { fixedBeginning } from "../../iam/policy/pattern.ts";
import type { Rights } from "./call.ts";

type Policies = Pick<Rights, "statementsFor" | "user">;

/** The markers of the folders, in sorted order. */
export async function foldersInPolicies(rights: Policies, bucket: string): Promise<readonly string[]> {
  const prefixes = (await rights.statementsFor(bucket)).flatMap((statement) => prefixesIn(statement, bucket, rights.user));
  return [...new Set(prefixes.map((prefix) => markerOf(`/${bucket}/${prefix}`)))].sort();
}

/** The buckets whose objects the user's own policies name. They need not exist. */
export async function bucketsInPolicies(rights: Policies): Promise<readonly string[]> {
  const patterns = (await rights.statementsFor("")).flatMap(({ resources }) => resources);
  return [...new Set(patterns.flatMap((pattern) => /^([^/]+)\//.exec(fixedBeginning(pattern, rights.user))?.[1] ?? []))].sort();
}

function prefixesIn({ conditions, resources }: Statement, bucket: string, user: string | undefined): readonly string[] {
  const listed = conditions
    .flatMap(({ key, patterns = [] }) => (key === "s3:prefix" ? patterns : []))
    .map((pattern) => fixedBeginning(pattern, user));
  const objects = resources.map((pattern) => fixedBeginning(pattern, user)).filter((name) => name.startsWith(`${bucket}/`));
  return [...listed, ...objects.map((name) => name.slice(bucket.length + 1, name.lastIndexOf("/") + 1))];
}
