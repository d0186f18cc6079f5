/** Disabled guards of the sign-in through an LDAP directory, and of the check that ends access. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const guardsIn: typeof disabledGuards = (file, test, guards) =>
  disabledGuards(`src/frontends/${file}.ts`, `test/frontends/iam/ldap/${test}.test.ts`, guards);

export const LDAP_BUGS: readonly UnitTestBug[] = [
  ...guardsIn("iam/ldap/directory", "sign-on", [["an empty password signs in", 'password === "" || ', "", "strangers get one"]]),
  ...guardsIn("iam/ldap/filters", "sign-on", [
    [
      "a name is part of the filter",
      'escapedValue(placeholder === "%s" ? name : dn)',
      '(placeholder === "%s" ? name : escapedValue(dn))',
      "only text",
    ],
  ]),
  ...guardsIn("iam/ldap/searches", "sign-on", [
    [
      "a second name of a person escapes a Deny",
      "anyOf(names.map((name) => filled(groupFilter",
      "anyOf(names.slice(0, 1).map((name) => filled(groupFilter",
      "no spelling",
    ],
    ["the first of two namesakes signs in", "if (other !== undefined)", "if (false)", "strangers get one"],
  ]),
  ...guardsIn("iam/ldap/password-check", "sign-on", [
    [
      "each name of a person has its own limit",
      "attempt(address, dn)",
      "attempt(address, dn + Math.random())",
      "failures are limited",
    ],
  ]),
  ...guardsIn("iam/ldap/sign-on", "watch", [
    [
      "a session returns with its suspended person",
      "person?.sessionEpoch === signIn.epoch",
      "person !== undefined",
      "employeeType",
    ],
  ]),
  ...guardsIn("iam/user-directory", "sign-on", [
    ["a person gets the folder of a local user", "hasFolder(this.users.users.get(loginName)) || ", "", "a local user and"],
  ]),
  ...guardsIn("iam/user-directory", "watch", [
    ["the keys of a leaver work", "if (person.suspension !== undefined) return undefined;", "", "employeeType"],
    ["a new DN ends a Deny", ".concat(this.#lastingDenies(person))", "", "with another DN"],
  ]),
  ...guardsIn("iam/users/ldap-mappings", "watch", [
    ["a later person inherits the policies of the DN", "!earlier.includes(policy)", "true", "a later person with the same DN"],
  ]),
  ...guardsIn("iam/policy/decide", "sign-on", [
    [
      "a person escapes a bucket's Deny by the case of their name",
      "caller?.foldedName !== undefined",
      "false",
      "a bucket policy names",
    ],
  ]),
  ...guardsIn("iam/sessions", "sign-on", [
    ["a limited session makes unlimited keys", " || session.policy !== undefined)", ")", "only an unlimited"],
  ]),
  ...guardsIn("iam/callers", "sign-on", [
    [
      "a gateway without the directory accepts its keys",
      "this.ldap === undefined && identity",
      "Boolean(0) && identity",
      "a gateway without",
    ],
  ]),
  ...guardsIn("iam/users/ldap-people", "watch", [
    [
      "a later person inherits the keys of the name",
      "if (person.entryId !== undefined) return person.entryId === entry.entryId;",
      "if (person.entryId === entry.entryId) return true;",
      "keys follow the entryUUID",
    ],
  ]),
  ...guardsIn("iam/ldap/people-check", "watch", [
    ["a refused search counts as an empty one", "renamed === undefined ? people.filter", "false ? people.filter", "a base DN"],
    ["a slow check brings a leaver back", "current?.updatedAtMs === person.updatedAtMs", "current !== undefined", "a slow check"],
  ]),
  ...guardsIn("s3/admin/ldap", "admin", [
    ["a person makes keys for another", "if (named !== undefined && !call.isManager)", "if (false)", "only their own"],
    ["a person lists the keys of another", "    if (!call.isManager) throw notManager();", "", "only their own"],
  ]),
  ...disabledGuards("src/host/backup/settings/user-history.ts", "test/host/backup/restore/ldap.test.ts", [
    [
      "a mapping of an older generation outlives its detachment",
      "this.#wasRestored(entry) || this.#savedFileHad(entry)",
      "this.#savedFileHad(entry)",
      "a newer generation",
    ],
    ["an old file brings a detached mapping back", " || this.#savedFileHad(entry)", "", "a declared mapping"],
  ]),
];
