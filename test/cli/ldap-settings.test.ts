import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ldapOf } from "../../src/cli/serve/ldap-settings.ts";
import { minioSettingsOf } from "../../src/cli/serve/minio-settings.ts";
import { frontOf } from "../../src/cli/serve/up-front.ts";
import { inheritedEnv } from "../../src/host/supervisor/own-program.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const newDirectory = temporaryDirs();
const SETTINGS = { address: "ldap.example.org", "user-bases": ["ou=people,dc=example"], "user-filter": "(uid=%s)" };

function fileWith(more: object): string {
  const file = join(newDirectory(), "ldap.toml");
  const given = Object.entries({ ...SETTINGS, ...more }).filter(([, value]) => value !== undefined);
  writeFileSync(file, given.map(([name, value]) => `${name} = ${JSON.stringify(value)}\n`).join(""));
  writeFileSync(join(file, "../password"), "hidden\n");
  return file;
}

function ofMinio(more: object) {
  const given = {
    SERVER_ADDR: "dc.example.org",
    USER_DN_SEARCH_BASE_DN: "ou=a,dc=b",
    USER_DN_SEARCH_FILTER: "(uid=%s)",
    ...more,
  };
  return minioSettingsOf(
    Object.fromEntries(Object.entries(given).map(([name, value]) => [`MINIO_IDENTITY_LDAP_${name}`, value])),
  );
}

test("a file and MinIO's variables both mean verified LDAPS unless they say otherwise", () => {
  for (const config of [ldapOf(fileWith({})), ofMinio({}).ldap])
    expect(config).toMatchObject({ port: 636, tls: "ldaps", skipsVerify: false });
  const file = fileWith({ tls: "starttls", "bind-dn": "cn=lookup", "bind-password-file": "password", "max-session": "1h" });
  expect(ldapOf(file)).toMatchObject({ port: 389, tls: "starttls", bindPassword: "hidden", sessionMsMax: 3_600_000 });
  expect(ofMinio({ SERVER_INSECURE: "on", SERVER_STARTTLS: "on" }).ldap.tls).toBe("starttls");
  expect(ofMinio({ SERVER_INSECURE: "on", SERVER_ADDR: "[::1]:389" }).ldap).toMatchObject({ tls: "off", host: "::1", port: 389 });
});

test("MinIO's lists and the filters of Active Directory are understood, and ENABLE turns them off", () => {
  const variables = {
    USER_DN_SEARCH_BASE_DN: "ou=a,dc=b; ou=c\\;d,dc=b",
    USER_DN_SEARCH_FILTER: "(&(objectCategory=user)(sAMAccountName=%s)(!(userAccountControl:1.2.840.113556.1.4.803:=2)))",
    GROUP_SEARCH_BASE_DN: "dc=b",
    GROUP_SEARCH_FILTER: "member:1.2.840.113556.1.4.1941:=%d",
    LOOKUP_BIND_PASSWORD: ' "spaces" ',
    USER_DN_ATTRIBUTES: "mail",
  };
  expect(ofMinio(variables)).toMatchObject({
    notices: [],
    ldap: {
      userBases: ["ou=a,dc=b", "ou=c\\;d,dc=b"],
      groupFilter: `(${variables.GROUP_SEARCH_FILTER})`,
      bindPassword: ' "spaces" ',
    },
  });
  for (const off of [{ ENABLE: "off" }, { SERVER_ADDR: "" }]) expect(ofMinio(off).ldap).toBeUndefined();
});

test.each([
  ["SERVER_ADDR", "ldaps://hidden"],
  ["TLS_SKIP_VERIFY", "hidden"],
  ["SRV_RECORD_NAME", "hidden"],
  ["USER_DN_SEARCH_BASE_DN", "hidden"],
  ["USER_DN_SEARCH_FILTER", "(uid=hidden)"],
  ["USER_DN_SEARCH_FILTER", "(&(uid=%s)(hidden=x)"],
  ["USER_DN_SEARCH_FILTER", "(hidden=%s*)"],
  ["GROUP_SEARCH_FILTER", "(cn=hidden)"],
])("the variable %s is refused with the value %s, which is not shown", (name, value) => {
  expect(() => ofMinio({ [name]: value })).toThrow(new RegExp(`^MINIO_IDENTITY_LDAP_${name} must be(?!.*hidden)`));
});

test.each([
  [{ address: undefined }, "needs address"],
  [{ bind_password: "hidden" }, "Did you mean bind-password?"],
  [{ "bind-dn": "cn=lookup" }, "bind-dn needs bind-password"],
  [{ "group-filter": "(member=%d)" }, "must be used together"],
  [{ tls: "hidden" }, "tls takes"],
  [{ "ca-file": "password" }, "no certificate"],
])("a file with %j is refused without showing a value", (more, message) => {
  expect(() => ldapOf(fileWith(more))).toThrow(message);
  expect(() => ldapOf(fileWith(more))).not.toThrow("hidden");
});

test("a server has one directory", () => {
  expect(() => frontOf({ bucket: [], webhook: [], ldap: fileWith({}), minioLdap: ofMinio({}).ldap }, 0)).toThrow(
    "cannot be combined",
  );
});

test("child processes do not inherit the password of the lookup account", () => {
  process.env.MINIO_IDENTITY_LDAP_LOOKUP_BIND_PASSWORD = "hidden";
  const inherited = inheritedEnv();
  delete process.env.MINIO_IDENTITY_LDAP_LOOKUP_BIND_PASSWORD;
  expect(inherited).toEqual({ ...process.env });
});
