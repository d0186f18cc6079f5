/** A secure cluster whose gateway has a directory, and the bucket `files`. */
import type { LdapConfig } from "../../../../src/frontends/iam/ldap/config.ts";
import type { LdapServer } from "../../../../src/frontends/iam/ldap/connection.ts";
import { DirectoryWatch } from "../../../../src/frontends/iam/ldap/watch.ts";
import { addServiceAccount, putPolicy } from "../../../../src/frontends/iam/users/changes.ts";
import { attachLdapPolicies } from "../../../../src/frontends/iam/users/ldap-mappings.ts";
import { passwordOf } from "../../../support/slapd.ts";
import { World } from "../../s3/authorization/world.ts";
import { sessionIn } from "../oidc/web-identity.ts";

export const variable = (name: string): string => `\${${name}}`;

export function statement(Effect: string, folder: string, Condition?: object) {
  return { Effect, Action: "s3:*", Resource: `arn:aws:s3:::files/${folder}/*`, Condition };
}

export const documentOf = (...Statement: object[]): string => JSON.stringify({ Version: "2012-10-17", Statement });

export class Company {
  world: World;
  watch: DirectoryWatch;
  #count = 0;

  static async start(ldap: LdapConfig, ldapServer?: LdapServer): Promise<Company> {
    const company = new Company();
    company.world = await World.start({ ldap, ldapServer });
    await company.world.makeBucket("files");
    company.watch = new DirectoryWatch(company.ldap);
    return company;
  }

  get ldap() {
    return this.world.callers.ldap;
  }

  async users() {
    return (await this.world.callers.users()).users;
  }

  /** Attaches a new policy with these statements, and returns its name. */
  async attach(kind: "user" | "group", dn: string, ...statements: object[]): Promise<string> {
    const name = `policy-${++this.#count}`;
    await this.world.changeUsers(putPolicy(name, documentOf(...statements)), attachLdapPolicies({ kind, dn }, [name]));
    return name;
  }

  /** Each call comes from another address, unless `peer` has one. */
  async signIn(name: string, password = passwordOf(name), more = {}, peer = {}) {
    const query = { Action: "AssumeRoleWithLDAPIdentity", LDAPUsername: name, LDAPPassword: password, ...more };
    const address = `10.0.${++this.#count >> 8}.${this.#count % 256}`;
    return sessionIn((await this.world.send(undefined, { method: "POST", path: "/", query, peer: { address, ...peer } })).text);
  }

  async keyOf(name: string, policy?: string) {
    const key = { accessKey: `key-${++this.#count}`, secretKey: "long-enough" };
    await this.world.changeUsers(addServiceAccount((await this.ldap.enrol(name)).name, key.accessKey, { ...key, policy }));
    return key;
  }

  /** Those of the folders to which the key can write. */
  async writable(key: object, ...folders: string[]): Promise<string[]> {
    const found: string[] = [];
    for (const folder of folders) {
      const path = `/files/${folder.split("/").map(encodeURIComponent).join("/")}/a`;
      if ((await this.world.send(key, { method: "PUT", path, body: "x" })).status === 200) found.push(folder);
    }
    return found;
  }
}
