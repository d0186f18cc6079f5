/** Connections to an LDAP server. This is the only file that speaks the protocol, and it loads `ldapts` at the first use. */
import { isIP } from "node:net";
import { type ConnectionOptions, getCACertificates } from "node:tls";
import type { Client, Entry as FoundEntry } from "ldapts";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { messageOf } from "../../../core/base/errors.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import type { LdapConfig } from "./config.ts";
import type { Entry } from "./entries.ts";

const CONNECT_MS = 5_000;
const ANSWER_MS = 10_000;
/** Below the usual size limits: 500 in OpenLDAP, and 1,000 in Active Directory. */
const PAGE_ENTRIES = 250;
const SIZE_LIMIT_EXCEEDED = 4;
/** With these results, a server says that it is busy or is shutting down. They say nothing about the request. */
const CANNOT_ANSWER: readonly (number | undefined)[] = [51, 52];
export const REFERRAL = 10;
export const NO_SUCH_OBJECT = 32;
export const INVALID_DN = 34;
const RESULTS: Readonly<Record<number, string>> = {
  3: "the search took longer than the directory allows",
  4: "there are more results than the directory's size limit allows",
  8: "the directory demands TLS",
  13: "the directory demands TLS",
  32: "the entry does not exist, or the account may not read it",
  34: "the DN is not valid",
  49: "the DN or the password is wrong",
  50: "the account lacks the right",
  51: "the directory is busy",
  52: "the directory is unavailable",
};

/** The directory cannot be reached, or has refused a request. The message may have DNs, so it is not for strangers. */
export class DirectoryFailure extends S3Error {
  /** The LDAP result code. Undefined: the directory has not answered, or cannot answer now. */
  readonly resultCode: number | undefined;

  constructor(message: string, resultCode?: number) {
    super("ServiceUnavailable", message);
    this.resultCode = CANNOT_ANSWER.includes(resultCode) ? undefined : resultCode;
  }
}

export interface Search {
  readonly base: string;
  readonly scope: "base" | "sub";
  readonly filter: string;
  readonly attributes: readonly string[];
}

export interface LdapConnection {
  /** Returns all results or none. Referrals to other servers are not followed. @throws DirectoryFailure */
  search(search: Search): Promise<readonly Entry[]>;
  close(): Promise<void>;
}

export interface LdapServer {
  /** Connects and binds. @throws DirectoryFailure */
  open(dn: string, password: string): Promise<LdapConnection>;
}

interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export class RemoteServer implements LdapServer {
  readonly #config: LdapConfig;
  /** The server that has last answered. It is tried first. */
  #last: Endpoint | undefined;

  constructor(config: LdapConfig) {
    this.#config = config;
  }

  async open(dn: string, password: string): Promise<LdapConnection> {
    let failure = new DirectoryFailure(`No SRV record of ${this.#config.host} names an LDAP server.`);
    for (const endpoint of await this.#endpoints()) {
      try {
        const connection = await this.#openAt(endpoint, dn, password);
        this.#last = endpoint;
        return connection;
      } catch (error) {
        // A refused password is not tried at further servers, because each attempt counts towards a lockout.
        if (!(error instanceof DirectoryFailure) || error.resultCode !== undefined) throw error;
        failure = error;
      }
    }
    throw failure;
  }

  async #endpoints(): Promise<readonly Endpoint[]> {
    const { host, port, srvRecord } = this.#config;
    if (srvRecord === undefined) return [{ host, port }];
    const name = srvRecord === "on" ? host : `_${srvRecord}._tcp.${host}`;
    const { resolveSrv } = await import("node:dns/promises");
    const records = await attempt(`The SRV records of ${name} cannot be read`, () => resolveSrv(name));
    const rank = (one: (typeof records)[number]): number =>
      one.name === this.#last?.host && one.port === this.#last.port ? -1 : one.priority;
    // The target "." says that the domain has no such service.
    return records
      .filter((one) => one.name !== "" && one.name !== ".")
      .sort((a, b) => rank(a) - rank(b) || b.weight - a.weight)
      .map((one) => ({ host: one.name, port: one.port }));
  }

  async #openAt({ host, port }: Endpoint, dn: string, password: string): Promise<LdapConnection> {
    const { Client } = await import("ldapts");
    const { tls, authorities, skipsVerify } = this.#config;
    const url = `${tls === "ldaps" ? "ldaps" : "ldap"}://${isIP(host) === 6 ? `[${host}]` : host}:${port}`;
    const tlsOptions: ConnectionOptions = {
      rejectUnauthorized: !skipsVerify,
      ...(isIP(host) === 0 && { servername: host }),
      ...(authorities.length > 0 && { ca: [...getCACertificates("default"), ...authorities] }),
    };
    const options = { url, connectTimeout: CONNECT_MS, timeout: ANSWER_MS, ...(tls === "ldaps" && { tlsOptions }) };
    const client = await attempt("The server's address is not valid", async () => new Client(options));
    const close = (): Promise<void> => client.unbind().catch(() => {}); // the socket is closed in any case
    try {
      if (tls === "starttls")
        await client.startTLS(tlsOptions).catch((error: unknown) => {
          throw new DirectoryFailure(`StartTLS with ${url} failed: ${messageOf(error)}.`);
        });
      await attempt(`The bind to ${url} as ${dn || "anonymous"} failed`, () => client.bind(dn, password));
    } catch (error) {
      await close();
      throw error;
    }
    const paging = new Semaphore(1);
    return {
      // OpenLDAP keeps the state of only one paged search for each connection, and few searches need pages.
      search: (search) =>
        searchWith(client, search, false).catch((error: unknown) => {
          if (!(error instanceof DirectoryFailure) || error.resultCode !== SIZE_LIMIT_EXCEEDED) throw error;
          return paging.run(() => searchWith(client, search, true));
        }),
      close,
    };
  }
}

async function searchWith(
  client: Client,
  { base, scope, filter, attributes }: Search,
  isPaged: boolean,
): Promise<readonly Entry[]> {
  const what = `The search in ${base} failed`;
  // The client would connect again without binding, and an anonymous search may succeed and find nothing.
  if (!client.isBound) throw new DirectoryFailure(`${what}: the connection was closed.`);
  // With a `sizeLimit` of its own, the client would return a truncated result as if it were complete.
  const { searchEntries } = await attempt(what, () =>
    client.search(base, {
      scope,
      filter,
      attributes: attributes.length === 0 ? ["1.1"] : [...attributes],
      explicitBufferAttributes: ["objectGUID"],
      paged: isPaged && { pageSize: PAGE_ENTRIES },
    }),
  );
  return searchEntries.map(entryOf);
}

function entryOf({ dn, ...found }: FoundEntry): Entry {
  const attributes = new Map<string, string[]>();
  for (const [spelled, value] of Object.entries(found)) {
    const [name, values] = [spelled.toLowerCase(), [value].flat()];
    if (values.length > 0)
      attributes.set(
        name,
        values.map((one) => (name === "objectguid" ? Buffer.from(one).toString("hex") : one.toString())),
      );
  }
  return { dn, attributes };
}

async function attempt<Result>(what: string, run: () => Promise<Result>): Promise<Result> {
  try {
    return await run();
  } catch (error) {
    const code = error instanceof Error && "code" in error && typeof error.code === "number" ? error.code : undefined;
    const why =
      RESULTS[code ?? 0] ??
      messageOf(error)
        .replace(/[\s\p{Cc}]+/gu, " ")
        .trim()
        .replace(/\.$/, "");
    throw new DirectoryFailure(`${what}: ${why}.`, code);
  }
}
