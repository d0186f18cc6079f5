/**
 * Translates between grants, such as "read /photos/2024/", and policy statements. A statement counts as part of a grant only if
 * it is exactly what this file would write, including its Sid. All other statements are left as they are. Pure.
 */

import { createHash } from "node:crypto";
import { QdfsError } from "../../../core/base/errors.ts";
import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import type { FolderGrant } from "../../../core/views/reach.ts";
import { listOf, parseDocument, type StatementSource } from "../policy/parse.ts";
import { publicReadStatement } from "../policy/policies.ts";
import { isSamePolicy } from "../users/named-policies.ts";

const ARN = "arn:aws:s3:::";
const VERSION = "2012-10-17";
const READS = ["s3:GetObject", "s3:GetObjectTagging", "s3:GetObjectAttributes"];
const WRITES = [
  "PutObject",
  "PutObjectTagging",
  "DeleteObject",
  "DeleteObjectTagging",
  "AbortMultipartUpload",
  "ListMultipartUploadParts",
].map((action) => `s3:${action}`);

/** A policy cannot be empty, and a service account without one has all rights of its user. This one stands for "nothing". */
export const NO_ACCESS: string = JSON.stringify({
  Version: VERSION,
  Statement: [{ Sid: "QdfsNoAccess", Effect: "Deny", Action: ["s3:*"], Resource: [`${ARN}*`] }],
});

function escaped(name: string): string {
  return name.replace(/[*?$]/g, (sign) => `\${${sign}}`);
}

function statementsOf({ path, level }: FolderGrant): readonly StatementSource[] {
  const [, bucket = "", prefix = ""] = /^\/([^/]+)\/(.*)$/s.exec(path) ?? [];
  const pattern = `${escaped(prefix)}*`;
  const digest = createHash("sha256").update(JSON.stringify(path)).digest("hex").slice(0, 16);
  const allow = (part: string, Action: string[], resource: string): StatementSource => {
    return { Sid: `Qdfs${part}${digest}`, Effect: "Allow", Action, Resource: [ARN + resource] };
  };
  if (level === "public" && prefix === "") return publicReadStatement(bucket).map(({ source }) => source);
  if (level === "public") return [{ ...allow("Public", ["s3:GetObject"], `${bucket}/${pattern}`), Principal: { AWS: ["*"] } }];
  const listings = ["s3:ListBucket", ...(level === "write" ? ["s3:ListBucketMultipartUploads"] : [])];
  return [
    allow("Objects", level === "write" ? [...READS, ...WRITES] : READS, `${bucket}/${pattern}`),
    { ...allow("List", listings, bucket), ...(prefix !== "" && { Condition: { StringLike: { "s3:prefix": [pattern] } } }) },
    allow("Location", ["s3:GetBucketLocation"], bucket),
  ];
}

function includes(statements: readonly StatementSource[], wanted: StatementSource): boolean {
  return statements.some((one) => one.Sid === wanted.Sid && isSamePolicy(JSON.stringify(one), JSON.stringify(wanted)));
}

/** The grants whose statements are all in this document. A document that cannot be parsed has none. */
export function grantsIn(text: string): readonly FolderGrant[] {
  try {
    const sources = text.includes('"Qdfs') ? parseDocument(text).sources : [];
    const arns = new Set(
      sources
        .flatMap(({ Resource = [] }) => listOf(Resource))
        .filter((arn) => /^arn:aws:s3:::[\w.-]+\//.test(arn) && arn.endsWith("/*")),
    );
    return [...arns]
      .map((arn) => `/${arn.slice(ARN.length, -1).replace(/\$\{([*?$])\}/g, "$1")}`)
      .flatMap((path) => (["read", "write", "public"] as const).map((level) => ({ path, level })))
      .filter((grant) => statementsOf(grant).every((one) => includes(sources, one)));
  } catch (error) {
    if (error instanceof BucketError) return [];
    throw error;
  }
}

/** Whether an Allow of this document names one of the folders, or something in it. A whole bucket does not count as a folder. */
export function allowsByName(text: string, markers: readonly string[]): boolean {
  const names = markers.map((marker) => ARN + escaped(marker.slice(1, -1)));
  const isNamed = (arn: string): boolean =>
    /^[^/]*\/[^*]/.test(arn) && names.some((name) => arn.startsWith(`${name}/`) || arn === `${name}*`);
  try {
    const sources = text === "" ? [] : parseDocument(text).sources;
    return sources.some(({ Effect, Resource = [] }) => Effect === "Allow" && listOf(Resource).some(isNamed));
  } catch (error) {
    if (error instanceof BucketError) return false;
    throw error;
  }
}

/**
 * Replaces the grant for `path` in a document, or removes it if `level` is undefined. "" stands for an empty document.
 * @throws BucketError MalformedPolicy; QdfsError BAD_USAGE
 */
export function withGrant(text: string, path: string, level: FolderGrant["level"] | undefined): string {
  const isEmpty = text === "" || isSamePolicy(text, NO_ACCESS);
  const { version, id, sources } = isEmpty ? { version: VERSION, id: undefined, sources: [] } : parseDocument(text);
  if (level !== undefined && version !== VERSION && /[*?$]/.test(path))
    throw new QdfsError("BAD_USAGE", `Only a policy of the version ${VERSION} can name a folder with *, ? or $ in its name.`, {
      field: "path",
    });
  const old = grantsIn(text).flatMap((grant) => (grant.path === path ? statementsOf(grant) : []));
  const Statement = [...sources.filter((one) => !includes(old, one)), ...(level ? statementsOf({ path, level }) : [])];
  return Statement.length === 0 ? "" : JSON.stringify({ Version: version, Id: id, Statement });
}
