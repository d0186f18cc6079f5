/** The configuration of an LDAP directory. This is plain data, because further gateway processes get a copy. */
export interface LdapConfig {
  /** A host name or an IP address. With `srvRecord`, it is the domain in which to look the servers up. */
  readonly host: string;
  readonly port: number;
  /** The service of the SRV records that name the servers. With "on", `host` is the whole name of the records. */
  readonly srvRecord?: "on" | "ldap" | "ldaps" | undefined;
  readonly tls: "ldaps" | "starttls" | "off";
  /** Certificates in PEM that are trusted beside the usual authorities. */
  readonly authorities: readonly string[];
  readonly skipsVerify: boolean;
  /** The account that searches. Without a password, it binds anonymously. */
  readonly bindDn: string;
  readonly bindPassword: string;
  readonly userBases: readonly string[];
  /** `%s` stands for the login name. */
  readonly userFilter: string;
  readonly groupBases: readonly string[];
  /** `%s` stands for the login name, and `%d` for the person's DN. Undefined: nobody has groups. */
  readonly groupFilter?: string | undefined;
  readonly sessionMsMax: number;
  /** MinIO's variables define the directory, so its people follow the rules for users from MinIO. */
  readonly isFromMinio: boolean;
}

export const ADDRESS_RULE = "HOST or HOST:PORT, without ldap:// or ldaps://";
export const BASES_RULE = 'a list of DNs, such as ["ou=people,dc=example,dc=org"]';

/** Undefined: the text is not an address. */
export function parseServerAddress(text: string): { readonly host: string; readonly port: number | undefined } | undefined {
  const [, bracketed, plain, digits] = /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::(\d{1,5}))?$/i.exec(text) ?? [];
  const [host, port] = [bracketed ?? plain, digits === undefined ? undefined : Number(digits)];
  return host === undefined || port === 0 || (port ?? 0) > 65_535 ? undefined : { host, port };
}
