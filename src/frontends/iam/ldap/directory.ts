/** Asks an LDAP directory about its people and groups. It needs no cluster. Every method can throw a DirectoryFailure. */
import type { Clock } from "../../../core/ports.ts";
import { normalDn } from "../policy/dn.ts";
import type { FoundPerson } from "../users/ldap-people.ts";
import type { LdapHolder } from "../users/model.ts";
import { UsersError } from "../users/users-error.ts";
import type { LdapConfig } from "./config.ts";
import { DirectoryFailure, type LdapServer, RemoteServer } from "./connection.ts";
import { type Account, type GroupEntry, Searches } from "./searches.ts";

const NAME_LENGTH_MAX = 256;

export class Directory {
  readonly config: LdapConfig;
  readonly #clock: Pick<Clock, "wallMs">;
  readonly #server: LdapServer;

  constructor(config: LdapConfig, clock: Pick<Clock, "wallMs">, server: LdapServer = new RemoteServer(config)) {
    this.config = config;
    this.#clock = clock;
    this.#server = server;
  }

  /** Runs `use` with a new connection of the lookup account. No connection is kept, so none can go stale. */
  async searching<Result>(use: (searches: Searches) => Promise<Result>): Promise<Result> {
    const { bindDn, bindPassword } = this.config;
    const connection = await this.#server.open(bindDn, bindPassword);
    try {
      return await use(new Searches(this.config, connection, () => this.#clock.wallMs()));
    } finally {
      await connection.close();
    }
  }

  /** Connects, binds, and reads the base DNs. */
  probe(): Promise<void> {
    return this.searching(async (searches) => {
      await searches.requireBases("user");
      await searches.requireBases("group");
    });
  }

  /** The DNs of the groups of the person with this DN. There are none if the user filter does not find that entry. */
  groupsOf(dn: string): Promise<readonly string[]> {
    return this.searching(async (searches) => {
      const account = await searches.accountAt(dn);
      return account === undefined ? [] : foundPerson(account, await searches.groupsOf(account)).groups;
    });
  }

  /** Undefined: the user filter finds nobody with this login name. */
  async lookUp(name: string): Promise<FoundPerson | undefined> {
    if (!isPossibleName(name)) return undefined;
    return await this.searching(async (searches) => {
      const account = await searches.accountNamed(name);
      if (account === undefined) return undefined;
      await searches.requireBases("group");
      return foundPerson(account, await searches.groupsOf(account));
    });
  }

  /** Whether the directory accepts this password for the DN. */
  async accepts(dn: string, password: string): Promise<boolean> {
    // A bind without a password is an anonymous one, which many directories answer with success. Some end a password at a NUL.
    if (password === "" || password.includes("\0")) return false;
    try {
      await (await this.#server.open(dn, password)).close();
      return true;
    } catch (error) {
      if (error instanceof DirectoryFailure && error.resultCode !== undefined) return false;
      throw error;
    }
  }

  /**
   * Finds a person by login name, a group by common name, or either by any spelling of its DN.
   * @throws UsersError NoSuchUser, NoSuchGroup; InvalidArgument: the name fits several entries
   */
  async resolve(kind: LdapHolder["kind"], text: string): Promise<LdapHolder> {
    const isDn = normalDn(text) !== undefined;
    const [dn, other] =
      isDn || isPossibleName(text)
        ? await this.searching(async (searches) => {
            if (kind === "group") return await searches.groupsCalled(text);
            const atDn = isDn ? await searches.accountAt(text) : undefined;
            return (atDn === undefined ? await searches.accountsNamed([text]) : [atDn]).map((account) => account.dn);
          })
        : [];
    if (other !== undefined)
      throw new UsersError(
        "InvalidArgument",
        `${JSON.stringify(text)} fits several entries, such as ${dn} and ${other}. Use the DN`,
      );
    if (dn === undefined) throw this.noSuch(kind, text);
    return { kind, dn };
  }

  noSuch(kind: LdapHolder["kind"], text: string): UsersError {
    const { userBases, groupBases } = this.config;
    const [refusal, noun, bases] =
      kind === "user" ? (["NoSuchUser", "person", userBases] as const) : (["NoSuchGroup", "group", groupBases] as const);
    const where = bases.length === 0 ? ", because no base DN is set for groups" : ` below ${bases.join(" or ")}`;
    return new UsersError(refusal, `the directory has no ${noun} ${JSON.stringify(text)}${where}`);
  }
}

export function isPossibleName(name: string): boolean {
  return name.trim() !== "" && name.length <= NAME_LENGTH_MAX && !/[\p{Cc}\p{Cs}]/u.test(name);
}

export function foundPerson({ names, sentDn, ...account }: Account, groups: readonly GroupEntry[]): FoundPerson {
  const groupIds = groups.flatMap(({ entryId }) => entryId ?? []).sort();
  return { ...account, groups: groups.map(({ dn }) => dn).sort(), ...(groupIds.length > 0 && { groupIds }) };
}
