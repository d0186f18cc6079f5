/** The searches of the lookup account, over one connection. Each throws a DirectoryFailure unless its result is complete. */
import { folded, isWithin, normalDn } from "../policy/dn.ts";
import type { FoundPerson } from "../users/ldap-people.ts";
import type { LdapHolder, Person } from "../users/model.ts";
import type { LdapConfig } from "./config.ts";
import { DirectoryFailure, INVALID_DN, type LdapConnection, NO_SUCH_OBJECT, REFERRAL } from "./connection.ts";
import {
  createdAtMsOf,
  type Entry,
  entryIdOf,
  filterForId,
  ID_ATTRIBUTES,
  loginNamesOf,
  STATE_ATTRIBUTES,
  suspensionOf,
} from "./entries.ts";
import { anyOf, escapedValue, filled, forAnyName, type NameTerm, nameTermsIn } from "./filters.ts";

/** A person's entry, before its groups have been searched. */
export interface Account extends Omit<FoundPerson, "groups" | "groupIds"> {
  /** The DN as the directory spells it. */
  readonly sentDn: string;
  /** All login names. It is empty if the lookup account cannot read them. */
  readonly names: readonly string[];
}

export type GroupEntry = Pick<FoundPerson, "dn" | "entryId">;

export class Searches {
  readonly #config: LdapConfig;
  readonly #connection: LdapConnection;
  readonly #nowMs: () => number;
  readonly #terms: readonly NameTerm[];

  constructor(config: LdapConfig, connection: LdapConnection, nowMs: () => number) {
    this.#config = config;
    this.#connection = connection;
    this.#nowMs = nowMs;
    this.#terms = nameTermsIn(config.userFilter);
  }

  /** The entries that the user filter finds for any of these names. */
  accountsNamed(names: readonly string[]): Promise<readonly Account[]> {
    return this.#accounts(anyOf(names.map((name) => filled(this.#config.userFilter, name))));
  }

  /** The one entry with this name. It is suspended as ambiguous if any of its names also fits another entry. */
  async accountNamed(typed: string): Promise<Account | undefined> {
    const [account, other] = await this.accountsNamed([typed]);
    if (account === undefined) return undefined;
    if (other !== undefined) return { ...account, suspension: "ambiguous" };
    return account.names.length === 1 && folded(account.loginName) === folded(typed) ? account : await this.ifUnique(account);
  }

  /** The entries of stored people that the user filter still finds, whatever their names are now. */
  async accountsOf(people: readonly Person[]): Promise<readonly Account[]> {
    const ids = people.flatMap(({ entryId }) => (entryId === undefined ? [] : filterForId(entryId)));
    const found = ids.length === 0 ? [] : [...(await this.#accounts(`(&${anyOf(ids)}${forAnyName(this.#config.userFilter)})`))];
    for (const { entryId, dn } of people) {
      const account = entryId === undefined ? await this.accountAt(dn) : undefined;
      if (account !== undefined) found.push(account);
    }
    return found;
  }

  /** Undefined: the DN is not that of a person below the base DNs. */
  async accountAt(dn: string): Promise<Account | undefined> {
    const { userBases, userFilter } = this.#config;
    const entry = await this.#entryAt(dn, userBases, forAnyName(userFilter), this.#attributes());
    return entry && this.#accountIn(entry);
  }

  /** A group counts if it lists any of the person's names. */
  async groupsOf({ names, sentDn }: Account): Promise<readonly GroupEntry[]> {
    const { groupBases, groupFilter } = this.#config;
    if (groupFilter === undefined || names.length === 0) return [];
    const groups = await this.#below(groupBases, anyOf(names.map((name) => filled(groupFilter, name, sentDn))), ID_ATTRIBUTES);
    return groups.map((entry) => ({ dn: normalDn(entry.dn) ?? entry.dn, entryId: entryIdOf(entry) }));
  }

  /** Undefined: this directory has no such entry below the base DNs, or the entry has no ID. */
  async idAt({ kind, dn }: LdapHolder): Promise<string | undefined> {
    const entry = await this.#entryAt(dn, this.#basesOf(kind), "(objectClass=*)", ID_ATTRIBUTES).catch((error: unknown) => {
      // Without the directory's settings, a command attaches policies to any DN.
      if (error instanceof DirectoryFailure && (error.resultCode === INVALID_DN || error.resultCode === REFERRAL))
        return undefined;
      throw error;
    });
    return entry && entryIdOf(entry);
  }

  /** The DNs of the entries below the groups' base DNs that have this DN, or else this common name. */
  async groupsCalled(text: string): Promise<readonly string[]> {
    const { groupBases } = this.#config;
    const found =
      normalDn(text) === undefined
        ? await this.#below(groupBases, `(cn=${escapedValue(text)})`, [])
        : [await this.#entryAt(text, groupBases, "(objectClass=*)", [])];
    return found.flatMap((entry) => (entry === undefined ? [] : (normalDn(entry.dn) ?? entry.dn)));
  }

  /** Fails unless every base DN of this kind can be read. */
  requireBases(kind: "user" | "group"): Promise<void> {
    return this.#requireReadable(this.#basesOf(kind));
  }

  #basesOf(kind: "user" | "group"): readonly string[] {
    return kind === "user" ? this.#config.userBases : this.#config.groupBases;
  }

  async #requireReadable(bases: readonly string[]): Promise<void> {
    for (const base of bases) {
      const found = await this.#connection.search({ base, scope: "base", filter: "(objectClass=*)", attributes: [] });
      if (found.length === 0) throw new DirectoryFailure(`The lookup account cannot read the base DN ${base}.`, NO_SUCH_OBJECT);
    }
  }

  /** Marks the account as ambiguous if any of its names also fits another entry. */
  async ifUnique(account: Account): Promise<Account> {
    if (account.names.length === 0) {
      const attributes = this.#terms.map(({ attribute }) => attribute).join(" or ");
      throw new DirectoryFailure(`The lookup account cannot read the attribute ${attributes} of ${account.dn}.`, NO_SUCH_OBJECT);
    }
    const namesakes = await this.accountsNamed(account.names);
    return namesakes.every(({ dn }) => dn === account.dn) ? account : { ...account, suspension: "ambiguous" };
  }

  #attributes(): readonly string[] {
    return [...new Set(this.#terms.map(({ attribute }) => attribute)), ...ID_ATTRIBUTES, ...STATE_ATTRIBUTES];
  }

  async #accounts(filter: string): Promise<readonly Account[]> {
    return (await this.#below(this.#config.userBases, filter, this.#attributes())).map((entry) => this.#accountIn(entry));
  }

  #accountIn(entry: Entry): Account {
    const names = loginNamesOf(entry, this.#terms);
    return {
      loginName: names[0] ?? "",
      names,
      dn: normalDn(entry.dn) ?? entry.dn,
      sentDn: entry.dn,
      entryId: entryIdOf(entry),
      entryCreatedAtMs: createdAtMsOf(entry),
      suspension: suspensionOf(entry, this.#nowMs()),
    };
  }

  /** Base DNs may overlap, so an entry can be found twice. */
  async #below(bases: readonly string[], filter: string, attributes: readonly string[]): Promise<readonly Entry[]> {
    const found = new Map<string, Entry>();
    for (const base of bases)
      for (const entry of await this.#connection.search({ base, scope: "sub", filter, attributes })) found.set(entry.dn, entry);
    return [...found.values()];
  }

  async #entryAt(
    dn: string,
    bases: readonly string[],
    filter: string,
    attributes: readonly string[],
  ): Promise<Entry | undefined> {
    const above = bases.filter((base) => isWithin(dn, base));
    if (above.length === 0) return undefined;
    try {
      return (await this.#connection.search({ base: normalDn(dn) ?? dn, scope: "base", filter, attributes }))[0];
    } catch (error) {
      if (!(error instanceof DirectoryFailure) || error.resultCode !== NO_SUCH_OBJECT) throw error;
      // The directory gives the same answer if the lookup account has lost its rights.
      await this.#requireReadable(above);
      return undefined;
    }
  }
}
