/** Writes entries as TOML, for `qdfs provision --export`, and describes changes in the same words. No secret is ever shown. */
import type { Client } from "../../client/client.ts";
import { canonicalJson } from "../../core/base/json.ts";
import { andList, escapeControls, oneLine } from "../../core/base/text.ts";
import { formatExactDuration } from "../../core/base/units.ts";
import type { Runtime } from "../../core/ports.ts";
import { isBucketName } from "../../frontends/buckets/bucket-name.ts";
import { undeclarableSettings } from "../../frontends/buckets/setting-traits.ts";
import { isViewName } from "../../frontends/buckets/view-name.ts";
import { readUsers } from "../../frontends/iam/users/administration.ts";
import { ROOT_USER } from "../../frontends/iam/users/changes.ts";
import { expiredAmong } from "../../frontends/iam/users/model.ts";
import { CORS, corsXmlOf } from "../../frontends/s3/gateway/cors.ts";
import { LIFECYCLE, xmlOf } from "../../frontends/s3/gateway/lifecycle.ts";
import { NOTIFICATION, notificationXmlOf } from "../../frontends/s3/gateway/notification-rules.ts";
import { OBJECT_LOCK, objectLockXmlOf } from "../../frontends/s3/gateway/object-lock.ts";
import { parseXml } from "../../frontends/s3-protocol/parse-xml.ts";
import type { XmlShape } from "../../frontends/s3-protocol/xml-shape.ts";
import {
  type Difference,
  type Entry,
  fieldsOf,
  isDefault,
  isHolder,
  isLdapKind,
  type Kind,
  NOUNS,
} from "../../host/provisioning/entries.ts";
import { formatKey } from "../../host/provisioning/outline.ts";
import { readBuckets, userEntries } from "../../host/provisioning/stored-entries.ts";
import { isTable } from "../config/toml-file.ts";
import { jsonOf } from "./documents.ts";

const SIZE_UNITS = ["", "KiB", "MiB", "GiB", "TiB", "PiB"];

export interface ProvisioningExport {
  readonly text: string;
  /** The same file as JSON. */
  readonly tables: Readonly<Record<string, Readonly<Record<string, object>>>>;
  /** Sentences about what the store has and the file lacks. */
  readonly warnings: readonly string[];
}

/** @throws BucketError ServiceUnavailable; QdfsError ACCESS_DENIED */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it prints many optional fields
export async function exportStore(client: Client, runtime: Runtime): Promise<ProvisioningExport> {
  const [buckets, users] = await Promise.all([readBuckets(client, runtime), readUsers(client, runtime)]);
  const warnings: string[] = [];
  const entries: Entry[] = [];
  for (const [name, { settings, policy, entry }] of buckets) {
    const subject = `the bucket ${JSON.stringify(name)}`;
    const lacking = undeclarableSettings(settings);
    if (settings.copyOf !== undefined) warnings.push(`${subject} is left out, because a mirror fills it`);
    else if (!isBucketName(name) || isViewName(name)) warnings.push(`${subject} is left out, because S3 does not allow its name`);
    else {
      entries.push(entry);
      if (lacking.length > 0) warnings.push(`${subject} also has settings that a file cannot state: ${andList(lacking)}`);
      if (settings.publicGrants?.isListed || settings.publicGrants?.byObjects)
        warnings.push(`${subject} or its objects may have public ACLs, which a file cannot state`);
      const named = policy?.statements.flatMap(({ principals }) => [...principals]) ?? [];
      for (const user of new Set(named.filter((one) => (users.users.get(one)?.createdAtMs ?? 0) > (policy?.newestUserMs ?? 0))))
        warnings.push(
          `the policy of ${subject} names an earlier user called ${user}. This file gives its rights to the present one`,
        );
    }
  }
  const expired = new Set(expiredAmong(users.serviceAccounts.values(), client.timeMs()).map(({ accessKey }) => accessKey));
  for (const accessKey of expired) warnings.push(`the service account ${accessKey} is left out, because it has expired`);
  const ofPeople = new Set(
    [...users.serviceAccounts.values()].flatMap(({ accessKey, user }) => (users.ldap?.people.has(user) ? accessKey : [])),
  );
  if (ofPeople.size > 0)
    warnings.push(`the keys of the directory's people (${ofPeople.size}) are left out, because a file cannot create them`);
  for (const entry of userEntries(users)) {
    const isInForce = (grant: string): boolean => {
      const exists = buckets.has(grant.replace(/\/.*/s, ""));
      if (!exists) warnings.push(`the grant ${JSON.stringify(grant)} of ${entry.name} is left out, because its bucket is gone`);
      return exists;
    };
    if (isHolder(entry)) {
      const { read, write } = entry.values;
      entries.push({
        ...entry,
        values: { ...entry.values, read: read?.filter(isInForce), write: write?.filter(isInForce) },
      } as Entry);
    } else if (entry.kind !== "service-accounts" || !(expired.has(entry.name) || ofPeople.has(entry.name))) entries.push(entry);
  }
  for (const { name } of [...users.policies.values()].filter(({ needsReview }) => needsReview))
    warnings.push(`the policy ${name} uses claims and needs a review, because this file can make it grant more in another store`);

  const variables = new Set<string>();
  const tableOf = (entry: Entry): [string, unknown][] =>
    [...shownFields(entry)].flatMap(([field, shown]): [string, unknown][] => {
      const value = fieldsOf(entry).get(field);
      if (field === "secret-key") return entry.name === ROOT_USER ? [] : [["secret-key-env", newVariable(entry.name, variables)]];
      const isImplied = field === "absent" || (value === "custom" && field === "public") || isDefault(field, value);
      return isImplied ? [] : [[field, shown]];
    });
  const kinds = Object.keys(NOUNS).map((kind) => {
    const own = entries.filter((entry) => entry.kind === kind).sort((a, b) => (a.name < b.name ? -1 : 1));
    return [kind, own.map((entry) => [entry.name, tableOf(entry)] as const)] as const;
  });
  const blocks = kinds.flatMap(([kind, all]) =>
    all.map(([name, fields]) => [`[${kind}.${formatKey(name)}]`, ...fields.map(([key, value]) => `${key} = ${tomlOf(value)}`)]),
  );
  const comments = ["# Apply this file with: qdfs provision FILE", ...warnings.map((warning) => `# Note: ${oneLine(warning)}.`)];
  return {
    text: escapeControls([comments, ...blocks].map((lines) => `${lines.join("\n")}\n`).join("\n")),
    tables: Object.fromEntries(
      kinds
        .filter(([kind, all]) => all.length > 0 || !isLdapKind(kind))
        .map(([kind, all]) => [kind, Object.fromEntries(all.map(([name, fields]) => [name, Object.fromEntries(fields)]))]),
    ),
    warnings,
  };
}

function newVariable(name: string, taken: Set<string>): string {
  const base = `SECRET_KEY_${name.toUpperCase().replace(/[^A-Z\d]/g, "_")}`;
  // VARIABLE_FILE names a file with the secret of VARIABLE.
  let variable = base.endsWith("_FILE") ? `${base}_1` : base;
  for (let count = 2; taken.has(variable); count++) variable = `${base}_${count}`;
  taken.add(variable);
  return variable;
}

/** A document becomes a string with JSON, in which an apostrophe cannot end the string. */
function tomlOf(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(tomlOf).join(", ")}]`;
  if (!isTable(value)) return JSON.stringify(value);
  return `'''\n${JSON.stringify(value, undefined, 2).replaceAll("'''", "\\u0027''").replaceAll("'''", "\\u0027''")}\n'''`;
}

/** The stated fields as a file would state them. */
function shownFields(entry: Entry): ReadonlyMap<string, unknown> {
  const shown = new Map(fieldsOf(entry));
  const show = <Value>(field: string, value: Value | null | undefined, format: (value: Value) => unknown): void => {
    if (value === undefined) return;
    shown.set(
      field,
      value === null || (field !== "quota" && field !== "expires" && isDefault(field, value)) ? "off" : format(value),
    );
  };
  const document = (text: string, shape: XmlShape): unknown => jsonOf(parseXml(text), shape);
  if (shown.has("secret-key")) shown.set("secret-key", "(secret)");
  if (shown.get("policy") === null) shown.set("policy", "off");
  if (entry.kind === "service-accounts")
    show("expires", entry.values.expires, (ms) => (ms ? new Date(ms).toISOString() : "never"));
  if (entry.kind !== "buckets") return shown;
  const { values } = entry;
  for (const field of ["versions", "trash", "strict"] as const)
    if (shown.has(field)) shown.set(field, values[field] ? "on" : "off");
  show("quota", values.quota, formatExactSize);
  show("keep", values.keep, formatExactDuration);
  show("object-lock", values["object-lock"], (lock) => document(objectLockXmlOf(lock), OBJECT_LOCK));
  show("lifecycle", values.lifecycle, (rules) => document(xmlOf(rules), LIFECYCLE));
  show("cors", values.cors, (rules) => document(corsXmlOf(rules), CORS));
  show("notifications", values.notifications, (rules) => document(notificationXmlOf(rules), NOTIFICATION));
  return shown;
}

function formatExactSize(sizeBytes: number): string {
  const power = SIZE_UNITS.findLastIndex((_, index) => index === 0 || (sizeBytes > 0 && sizeBytes % 1024 ** index === 0));
  return `${sizeBytes / 1024 ** power}${SIZE_UNITS[power]}`;
}

export interface ShownChange {
  readonly action: "create" | "change" | "remove";
  readonly kind: Kind;
  readonly name: string;
  readonly fields: readonly { readonly field: string; readonly from?: unknown; readonly to: unknown }[];
}

export function shownChange({ entry, before }: Difference): ShownChange {
  const old = before && shownFields(before);
  const fields = [...shownFields(entry)].flatMap(([field, to]) =>
    field === "absent" ? [] : { field, from: old?.get(field), to },
  );
  return { action: entry.values.absent ? "remove" : before ? "change" : "create", kind: entry.kind, name: entry.name, fields };
}

export function formatChange({ action, kind, name, fields }: ShownChange): string {
  const word = (value: unknown): string => (typeof value === "string" && value !== "" ? value : canonicalJson(value));
  const lines = fields.map(({ field, from, to }) => `  ${field}: ${from === undefined ? "" : `${word(from)} -> `}${word(to)}`);
  return [`${action} ${NOUNS[kind]} ${name}`, ...lines].map(oneLine).join("\n");
}
