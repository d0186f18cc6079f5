/** What a move finds in the directory of a MinIO that has used LDAP. test/e2e/ldap/move.test.ts runs the real programs. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { ldapMappings } from "../../../src/frontends/iam/users/ldap-mappings.ts";
import { openDrives } from "../../../src/host/minio/drives.ts";
import { formatContents, Move, totalsOf } from "../../../src/host/minio/migration.ts";
import { Pace } from "../../../src/host/minio/pace.ts";
import { MoveProgress } from "../../../src/host/minio/progress.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { MinioWriter, statement } from "./writer.ts";

const newDir = temporaryDirs();
const [ANNA, STAFF] = ["cn=Anna (R/D),dc=org", "cn=Staff,dc=org"];
const CONFIGURED = { groupFilter: "(member=%d)", isFromMinio: true };

function minioWith({ records = true, stored = undefined as Record<string, string> | undefined } = {}): MinioWriter {
  const minio = new MinioWriter(newDir());
  minio.user("local", "readwrite");
  minio.record("iam/policydb/sts-users/Zm9vYmFy.json", { policy: "readwrite", unknown: "field" });
  const settings = Object.entries(stored ?? {}).map(([key, value]) => ({ key, value }));
  minio.record("config.json", { identity_ldap: { _: stored ? settings : [{ key: "server_addr", value: "" }] } });
  if (!records) return minio;
  minio.policy("homes", statement("Allow", "DeleteObject", `home/\${ldap:username}/*`));
  minio.record(`iam/policydb/groups/${STAFF}.json`, { policy: "homes" });
  minio.record(`iam/policydb/sts-users/${ANNA}.json`, { policy: "readonly" });
  minio.serviceAccount("of-anna", ANNA, undefined, { groups: [STAFF] }, { ldapUser: ANNA, ldapUsername: "anna" });
  return minio;
}

async function surveyOf({ root }: MinioWriter, ldap?: object) {
  const [obstacles, warnings]: string[][] = [[], []];
  const survey = await new Move({
    root,
    ldap,
    drives: openDrives([root]),
    inventory: join(newDir(), "inventory"),
    runtime: realRuntime("quiet"),
    pace: new Pace(),
    progress: new MoveProgress(),
    output: { notice() {}, warning: (text: string) => warnings.push(text) },
    onObstacle: ({ name, why }) => obstacles.push(`${name}: ${why}`),
  }).survey();
  return { survey, obstacles, warnings: warnings.join("\n"), isLocalEnabled: survey.users.users.get("local").isEnabled };
}

test("the mappings and keys are read and counted, with a warning for each change", async () => {
  const { survey, obstacles, warnings } = await surveyOf(minioWith());
  expect(obstacles).toEqual([]);
  expect(ldapMappings(survey.users)).toMatchObject([
    { kind: "group", dn: STAFF, policies: ["homes"] },
    { kind: "user", dn: ANNA, policies: ["readonly"] },
  ]);
  expect(totalsOf(survey)).toMatchObject({ users: 1, serviceAccounts: 1, ldap: { users: 1, groups: 1, serviceAccounts: 1 } });
  expect(formatContents(survey)).toEndWith("(LDAP has 1 of these service accounts, and 1 user and 1 group with policies)");
  expect(warnings).toContain('they arrive disabled: "local"');
  expect(warnings).toContain("only on servers that have its MINIO_IDENTITY_LDAP_* variables");
  expect(warnings).toContain(`the LDAP group "${STAFF}" may do less than on MinIO, because it lacks s3:DeleteObjectVersion`);
  expect(warnings).toContain('\nthe user "ldap=anna" may do less than on MinIO');
});

test.each([
  ["only the records show it", {}, undefined, false],
  ["only its variables show it", { records: false }, CONFIGURED, false],
  ["only its stored settings show it", { records: false, stored: { server_addr: "ldap:636" } }, undefined, false],
  ["it has been turned off", { stored: { enable: "off", server_addr: "ldap:636" } }, undefined, true],
  ["only qdfs has a directory", { records: false }, { ...CONFIGURED, isFromMinio: false }, true],
  ["nothing shows it", { records: false }, undefined, true],
])("local users are disabled exactly if MinIO has used LDAP: %s", async (_, minio, ldap, isEnabled) => {
  expect((await surveyOf(minioWith(minio), ldap)).isLocalEnabled).toBe(isEnabled);
});

test("stored settings are named without the password, until the server has a directory with groups", async () => {
  const minio = minioWith({
    stored: {
      server_addr: "ldap.example.org:636",
      group_search_filter: "(member=%d)",
      tls_skip_verify: "off",
      lookup_bind_password: "hidden",
    },
  });
  const { obstacles } = await surveyOf(minio);
  expect(obstacles).toEqual([expect.stringContaining("identity_ldap: ")]);
  expect(obstacles[0]).toEndWith(
    "set MINIO_IDENTITY_LDAP_SERVER_ADDR=ldap.example.org:636 MINIO_IDENTITY_LDAP_GROUP_SEARCH_FILTER='(member=%d)', " +
      "and the account's password in MINIO_IDENTITY_LDAP_LOOKUP_BIND_PASSWORD",
  );
  expect((await surveyOf(minio, { isFromMinio: true })).obstacles).toEqual(obstacles);
  expect((await surveyOf(minio, CONFIGURED)).obstacles).toEqual([]);
});

test("no mapping is moved if a record that may have a Deny is unreadable", async () => {
  const minio = minioWith();
  minio.record("iam/policydb/sts-users/uid=bert,dc=org.json", { policy: "homes", unknown: "field" });
  const { survey, obstacles } = await surveyOf(minio, CONFIGURED);
  expect(obstacles).toEqual([expect.stringContaining("uid=bert")]);
  expect(ldapMappings(survey.users)).toEqual([]);
});
