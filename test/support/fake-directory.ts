/** An LDAP directory in memory, with the layout of slapd.ts. Like Active Directory, it accepts a bind with an empty password. */
import {
  AndFilter,
  EqualityFilter,
  type Filter,
  FilterParser,
  NotFilter,
  OrFilter,
  PresenceFilter,
  SubstringFilter,
} from "ldapts";
import { DAY_MS } from "../../src/core/base/units.ts";
import type { LdapConfig } from "../../src/frontends/iam/ldap/config.ts";
import { DirectoryFailure, type LdapConnection, type LdapServer, type Search } from "../../src/frontends/iam/ldap/connection.ts";
import type { Entry } from "../../src/frontends/iam/ldap/entries.ts";
import { dnKey, folded, isWithin } from "../../src/frontends/iam/policy/dn.ts";
import { GROUPS, LOOKUP, PEOPLE, passwordOf } from "./slapd.ts";

type Attributes = Readonly<Record<string, string | readonly string[] | undefined>>;

export class FakeDirectory implements LdapServer {
  isDown = false;
  /** May refuse a search by throwing, or delay its answer. It runs after the results have been collected. */
  onSearch: (search: Search) => unknown = () => {};
  /** The DNs of all binds, and the filters of all searches. */
  readonly requests: string[] = [];
  readonly #entries = new Map<string, { readonly dn: string; readonly attributes: Map<string, readonly string[]> }>();

  constructor() {
    for (const dn of [PEOPLE, GROUPS]) this.set(dn, {});
    this.set(LOOKUP.dn, { userPassword: LOOKUP.password });
  }

  config(more: Partial<LdapConfig> = {}): LdapConfig {
    return {
      host: "directory.invalid",
      port: 636,
      tls: "ldaps",
      authorities: [],
      skipsVerify: false,
      bindDn: LOOKUP.dn,
      bindPassword: LOOKUP.password,
      userBases: [PEOPLE],
      userFilter: "(&(|(uid=%s)(mail=%s))(!(employeeType=former)))",
      groupBases: [GROUPS],
      groupFilter: "(|(member=%d)(memberUid=%s))",
      sessionMsMax: 7 * DAY_MS,
      isFromMinio: false,
      ...more,
    };
  }

  /** Creates the entry if necessary, and replaces these attributes. Undefined removes one. Returns the DN. */
  set(dn: string, attributes: Attributes): string {
    const entry = this.#entries.get(dnKey(dn)) ?? { dn, attributes: new Map([["objectclass", ["top"]]]) };
    for (const [name, values] of Object.entries(attributes))
      if (values === undefined) entry.attributes.delete(name.toLowerCase());
      else entry.attributes.set(name.toLowerCase(), [values].flat());
    this.#entries.set(dnKey(dn), entry);
    return dn;
  }

  addPerson(name: string, more: Attributes = {}, dn = `uid=${name},${PEOPLE}`): string {
    return this.set(dn, { uid: name, userPassword: passwordOf(name), entryUUID: crypto.randomUUID(), ...more });
  }

  addGroup(name: string, member: readonly string[], more: Attributes = {}): string {
    return this.set(`cn=${name},${GROUPS}`, { cn: name, member, ...more });
  }

  /** Returns the attributes, with which `set` can bring the entry back. */
  remove(dn: string): Attributes {
    const attributes = Object.fromEntries(this.#entries.get(dnKey(dn))?.attributes ?? []);
    this.#entries.delete(dnKey(dn));
    return attributes;
  }

  async open(dn: string, password: string): Promise<LdapConnection> {
    this.#request(dn);
    if (password !== "" && !this.#entries.get(dnKey(dn))?.attributes.get("userpassword")?.includes(password))
      throw new DirectoryFailure(`The bind as ${dn} failed.`, 49);
    return { search: (search) => this.#search(search), close: async () => {} };
  }

  #request(what: string): void {
    this.requests.push(what);
    if (this.isDown) throw new DirectoryFailure("The connection was refused.");
  }

  async #search(search: Search): Promise<readonly Entry[]> {
    const { base, scope, filter, attributes } = search;
    this.#request(filter);
    const top = this.#entries.get(dnKey(base));
    if (top === undefined) throw new DirectoryFailure(`There is no entry ${base}.`, 32);
    const [parsed, asked] = [FilterParser.parseString(filter), attributes.map((name) => name.toLowerCase())];
    const found = (scope === "base" ? [top] : [...this.#entries.values()])
      .filter((entry) => fits(parsed, entry) && isWithin(entry.dn, base))
      .map(({ dn, attributes }) => ({ dn, attributes: new Map([...attributes].filter(([name]) => asked.includes(name))) }));
    await this.onSearch(search);
    return found;
  }
}

/** As in OpenLDAP, `memberUid` is compared with its case, and other texts without. */
function fits(filter: Filter, entry: Entry): boolean {
  if (filter instanceof AndFilter) return filter.filters.every((one) => fits(one, entry));
  if (filter instanceof OrFilter) return filter.filters.some((one) => fits(one, entry));
  if (filter instanceof NotFilter) return !fits(filter.filter, entry);
  if (filter instanceof PresenceFilter) return entry.attributes.has(filter.attribute.toLowerCase());
  if (filter instanceof SubstringFilter)
    return (entry.attributes.get(filter.attribute.toLowerCase()) ?? []).some(
      (one) => one.startsWith(filter.initial) && one.endsWith(filter.final),
    );
  if (!(filter instanceof EqualityFilter)) throw new Error(`the fake directory cannot evaluate ${filter}`);
  const name = filter.attribute.toLowerCase();
  const wanted = name === "objectguid" ? Buffer.from(filter.value).toString("hex") : String(filter.value);
  const key = name === "member" ? dnKey : name === "memberuid" ? String : folded;
  return (entry.attributes.get(name) ?? []).some((value) => key(value) === key(wanted));
}
