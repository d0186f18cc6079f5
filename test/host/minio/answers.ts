/** Collects what MinIO or qdfs answers about its buckets and objects, in a form that can be compared. */
import { expect } from "bun:test";
import { parseXml } from "../../../src/frontends/s3-protocol/parse-xml.ts";
import { type Access, send } from "./requests.ts";

const COMPARED = /^(etag|last-modified|expires|cache-control|content-(?!length)|x-amz-(meta-|storage-class|object-lock|tagging))/;

export async function ok(access: Access, method: string, name: string, options = {}) {
  const answer = await send(access, method, name, options);
  if (answer.status >= 300) throw new Error(`${method} ${name}: ${answer.status} ${answer.text()}`);
  return answer;
}

const fieldsOf = (node, names) => Object.fromEntries(names.map((name) => [name, node.textOf(name)]));

async function listed(access: Access, bucket: string, query: string, names: string[]) {
  const page = parseXml((await ok(access, "GET", bucket, { query })).text());
  expect(page.textOf("IsTruncated")).toBe("false");
  const entries = page.children.filter(({ name }) => ["Contents", "Version", "DeleteMarker"].includes(name));
  return entries.map((node) => ({
    kind: node.name,
    ...fieldsOf(node, node.name === "DeleteMarker" ? names : [...names, "ETag", "Size"]),
  }));
}

export const versionsIn = (access, bucket) =>
  listed(access, bucket, "versions", ["Key", "VersionId", "IsLatest", "LastModified"]);

/** The texts of all elements that have one, with their paths. */
function leavesOf(node, path = "") {
  if (node.children.length === 0) return node.text === "" ? [] : [`${path}/${node.name}=${node.text}`];
  return node.children.flatMap((child) => leavesOf(child, `${path}/${node.name}`)).sort();
}

async function documentAt(access: Access, name: string, query: string) {
  const { status, text } = await send(access, "GET", name, { query });
  return status === 200 ? leavesOf(parseXml(text())).filter((leaf) => !leaf.includes("ExpiryUpdatedAt")) : [];
}

async function objectAt(access: Access, name: string, query: string) {
  const { status, headers, bytes } = await send(access, "GET", name, { query });
  if (status >= 300) return { status };
  const shown = Object.fromEntries([...headers].filter(([header]) => COMPARED.test(header)));
  const head = await send(access, "HEAD", name, { query, headers: { "x-amz-checksum-mode": "ENABLED" } });
  const checksums = [...head.headers].filter(([header]) => /^x-amz-checksum-(crc|sha)/.test(header));
  const part = shown.etag.endsWith('-2"') ? await send(access, "GET", name, { query: `partNumber=2&${query}` }) : undefined;
  const tags = await documentAt(access, name, `tagging&${query}`);
  return { ...shown, content: Bun.hash(bytes), checksums, secondPart: part && Bun.hash(part.bytes), tags };
}

/** `ids`: MinIO's versions. Listings of qdfs have new IDs, but the old ones must still find each version. */
export async function answersOf(access: Access, ids: Record<string, { Key: string; VersionId: string; kind: string }[]>) {
  const answers = {};
  const all = parseXml((await ok(access, "GET", "")).text()).first("Buckets").children;
  answers.buckets = all.map((node) => fieldsOf(node, ["Name", "CreationDate"]));
  for (const bucket of Object.keys(ids)) {
    answers[`objects of ${bucket}`] = await listed(access, bucket, "list-type=2", ["Key", "LastModified"]);
    const versions = (await versionsIn(access, bucket)).map(({ VersionId: _, ...rest }) => rest);
    // MinIO lists the delete markers of a page apart from its other versions.
    answers[`versions of ${bucket}`] = Object.groupBy(versions, ({ kind }) => kind);
    for (const setting of ["versioning", "object-lock", "tagging", "lifecycle"])
      answers[`${setting} of ${bucket}`] = await documentAt(access, bucket, setting);
    const quota = JSON.parse(
      (await send(access, "GET", "minio/admin/v3/get-bucket-quota", { query: `bucket=${bucket}` })).text(),
    );
    answers[`quota of ${bucket}`] = quota.size || quota.quota || 0;
    for (const { Key, VersionId, kind } of ids[bucket]) {
      answers[`${bucket}/${Key}`] ??= await objectAt(access, `${bucket}/${Key}`, "");
      if (kind === "Version")
        answers[`${bucket}/${Key} ${VersionId}`] = await objectAt(access, `${bucket}/${Key}`, `versionId=${VersionId}`);
    }
  }
  return answers;
}
