/** The files to import: the JSON of `qdfs user export`, and the ZIP of `mc admin cluster iam export`. Pure. */
import * as v from "valibot";
import { QdfsError } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
import { isZip, unzip } from "../../../core/base/zip/zip.ts";
import { USERS_TEXT_BYTES_MAX } from "../../../core/limits.ts";
import { ENTRIES } from "./encoding.ts";
import { LDAP_ENTRIES } from "./ldap-encoding.ts";
import { ldapMappings } from "./ldap-mappings.ts";
import { keyOwners } from "./ldap-people.ts";
import { type ConvertedUsers, fromMinio, ldapRecordsIn, MINIO_RECORDS, type MinioRecords } from "./minio-records.ts";
import { mappingKey, type Users } from "./model.ts";
import { decodePolicies } from "./stored-policies.ts";

const FORMAT = "qdfs-users-1";
const NO_EXPIRY =
  "this release of MinIO does not export the expiry of service accounts, so they never expire here. " +
  "`mc admin user svcacct info` shows each expiry on MinIO";
const Secret = { secretKey: v.string() };
const ExportFile = v.object({
  format: v.literal(FORMAT),
  // An unknown field could be a restriction from a newer release, so it is refused.
  users: v.array(v.strictObject({ ...ENTRIES.user, ...Secret })),
  groups: v.array(v.strictObject(ENTRIES.group)),
  policies: v.array(v.strictObject(ENTRIES.policy)),
  serviceAccounts: v.array(v.strictObject({ ...ENTRIES.serviceAccount, ...Secret })),
  keyLocks: v.optional(v.array(v.strictObject(ENTRIES.keyLock))),
  reviewedPolicies: v.optional(v.array(v.strictObject(ENTRIES.reviewedPolicy))),
  ldap: v.optional(
    v.strictObject({
      mappings: v.array(v.strictObject(LDAP_ENTRIES.mapping)),
      people: v.array(
        v.strictObject({ ...LDAP_ENTRIES.person, groups: v.array(v.string()), groupIds: v.optional(v.array(v.string())) }),
      ),
    }),
  ),
});

export function exportFile(all: Users): Uint8Array {
  const { users, groups, policies, serviceAccounts, keyLocks } = all;
  const withoutUnknownSecret = <Entry extends { readonly needsSecret?: boolean | undefined }>(entry: Entry): Entry =>
    entry.needsSecret ? { ...entry, secretKey: "" } : entry;
  // The salt of the sessions is left out, and so are the people who have nothing but a session.
  const [mappings, people] = [ldapMappings(all), keyOwners(all).map((person) => ({ ...person, keptUntilMs: 0 }))];
  const file = {
    format: FORMAT,
    users: [...users.values()].map(withoutUnknownSecret),
    groups: [...groups.values()],
    policies: [...policies.values()],
    serviceAccounts: [...serviceAccounts.values()].map(withoutUnknownSecret),
    keyLocks,
    ...(mappings.length + people.length > 0 && { ldap: { mappings, people } }),
  };
  return Buffer.from(`${JSON.stringify(file, undefined, 1)}\n`);
}

/** @throws QdfsError BAD_USAGE */
export function parseExportFile(bytes: Uint8Array, rootUser: string | undefined, nowMs: number): ConvertedUsers {
  if (isZip(bytes)) {
    const records = recordsIn(unzip(bytes, USERS_TEXT_BYTES_MAX));
    const lacksExpiry = [...records.serviceAccounts.values()].some(({ expiration }) => expiration === undefined);
    const { warnings = [], ...converted } = fromMinio(records, nowMs, { rootUser });
    return { ...converted, warnings: lacksExpiry ? [...warnings, NO_EXPIRY] : warnings };
  }
  if (rootUser !== undefined) throw new QdfsError("BAD_USAGE", "--root-user applies only to an export from MinIO");
  const file = checked(ExportFile, parseJson(new TextDecoder().decode(bytes)), "the file");
  const byName = <Entry>(entries: readonly Entry[], nameOf: (entry: Entry) => string): ReadonlyMap<string, Entry> => {
    const map = new Map(entries.map((entry) => [nameOf(entry), entry]));
    if (map.size < entries.length) throw notAnExport("the file has two entries with the same name");
    return map;
  };
  const users = {
    serial: 0,
    users: byName(file.users, ({ name }) => name),
    groups: byName(file.groups, ({ name }) => name),
    policies: byName(decodePolicies(file), ({ name }) => name),
    serviceAccounts: byName(file.serviceAccounts, ({ accessKey }) => accessKey),
    keyLocks: file.keyLocks,
    ...(file.ldap && {
      ldap: { salt: "", mappings: byName(file.ldap.mappings, mappingKey), people: byName(file.ldap.people, ({ name }) => name) },
    }),
  };
  return { users, leftOut: [] };
}

/** Every file must be there: without the groups or the mappings, a user could escape a Deny. */
function recordsIn(files: ReadonlyMap<string, Buffer>): MinioRecords {
  const read = <Value>(name: string, schema: v.GenericSchema<unknown, Value>): ReadonlyMap<string, Value> => {
    const path = `iam-assets/${name}.json`;
    const json = parseJson(files.get(path)?.toString() ?? "");
    if (typeof json !== "object" || Array.isArray(json)) throw notAnExport(`${path} is missing, or is not a JSON object`);
    return new Map(Object.entries(json ?? {}).map(([key, record]) => [key, checked(schema, record, `${key} in ${path}`)]));
  };
  const records = {
    policies: read("policies", MINIO_RECORDS.policies),
    users: read("users", MINIO_RECORDS.users),
    groups: read("groups", MINIO_RECORDS.groups),
    serviceAccounts: read("svcaccts", MINIO_RECORDS.serviceAccounts),
    userPolicies: read("user_mappings", MINIO_RECORDS.userPolicies),
    groupPolicies: read("group_mappings", MINIO_RECORDS.groupPolicies),
    personPolicies: new Map(),
  };
  const { holders, keys } = ldapRecordsIn(records, undefined);
  // Without LDAP, nothing in the last file lasts.
  if (holders.length + keys.length === 0 && !files.has("iam-assets/stsuser_mappings.json")) return records;
  return { ...records, personPolicies: read("stsuser_mappings", MINIO_RECORDS.personPolicies) };
}

/** The error names only the field, because its value may be a secret. */
function checked<Value>(schema: v.GenericSchema<unknown, Value>, input: unknown, what: string): Value {
  const result = v.safeParse(schema, input, { abortEarly: true });
  if (result.success) return result.output;
  const field = v.getDotPath(result.issues[0]);
  throw notAnExport(field === null ? `${what} is not a JSON object` : `${what} has a missing, unknown or invalid field ${field}`);
}

function notAnExport(why: string): QdfsError {
  return new QdfsError("BAD_USAGE", `this is not an export of users: ${why}`, {
    hint: "`qdfs user export` and `mc admin cluster iam export` write such files",
  });
}
