/** Reads PostgreSQL's connection strings as MinIO does, and connects with them. No setting comes from the environment. */

import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { unescape as percentDecoded } from "node:querystring";
import { getCACertificates } from "node:tls";
import type { SenderContext, SettingReader } from "./sender.ts";

export interface PostgresConnection {
  /** A name, an IP address, or the directory of a Unix socket. */
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  readonly database: string;
  readonly sslMode: (typeof SSL_MODES)[number];
  readonly channelBinding: (typeof CHANNEL_BINDINGS)[number];
  readonly files: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  /** The session's settings, such as `search_path`. */
  readonly session: Readonly<Record<string, string>>;
}

type Parameters = Record<string, string>;

const SETTING = "CONNECTION_STRING";
const SSL_MODES = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"] as const;
const CHANNEL_BINDINGS = ["disable", "prefer", "require"] as const;
/** Our own URLs pass these parameters as settings. */
const TLS_PARAMETERS: readonly string[] = ["sslmode", "sslrootcert", "sslcert", "sslkey"];
const TUNING = /^(connect_timeout|keepalives\w*|sslsni|binary_parameters|disable_prepared_binary_result|fallback_\w+)$/;
/** The other parameters of clients. Any further one is a setting of the session, which the server checks. */
const UNSUPPORTED = /^(ssl\w+|krb\w+|gss\w+|require\w+|hostaddr|passfile|service|target_session_attrs|load_balance_hosts)$/;
const PAIR = /\s*(\w+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|((?!')(?:[^\s\\]|\\.)*))\s*/gsy;

export function connectionOf(reader: SettingReader): PostgresConnection {
  const refuse = (why: string): void => reader.refuse(SETTING, why);
  const parsed = parametersIn(reader.required(SETTING).trim());
  if (parsed === undefined) refuse("must be a postgres:// URL, or pairs such as host=HOST user=USER");
  const overrides = TLS_PARAMETERS.map((name) => [name, reader.text(name.toUpperCase())]);
  const given: Parameters = Object.fromEntries([...Object.entries(parsed ?? {}), ...overrides].filter(([, text]) => text !== ""));
  const { host = "localhost", port = "5432", user = "", password = "", dbname = user, ...afterLogin } = given;
  const { sslmode = "require", sslrootcert, sslcert, sslkey, channel_binding: binding = "disable", ...rest } = afterLogin;
  const choice = <Choice extends string>(name: string, text: string, choices: readonly [Choice, ...Choice[]]): Choice => {
    const found = choices.find((one) => one === text);
    if (found === undefined) refuse(`needs a parameter ${name} that is one of ${choices.join(", ")}`);
    return found ?? choices[0];
  };
  const file = (name: string, path: string | undefined): string | undefined => {
    if (path === undefined) return undefined;
    try {
      readFileSync(path);
    } catch {
      refuse(`has a parameter ${name} whose file cannot be read`);
    }
    return resolve(path);
  };
  if (!/^(\/.*|[\w.:-]+)$/.test(host)) refuse("must name one host");
  if (!/^\d+$/.test(port) || Number(port) < 1 || Number(port) > 65_535) refuse("has a port that is not between 1 and 65535");
  if (user === "") refuse("must name a user");
  if ((sslcert === undefined) !== (sslkey === undefined)) refuse("needs both sslcert and sslkey, or neither");
  const session = Object.entries(rest).filter(([name]) => !TUNING.test(name));
  const unsupported = session.map(([name]) => name).filter((name) => UNSUPPORTED.test(name));
  if (unsupported.length > 0) refuse(`cannot be honoured: qdfs does not support ${unsupported.join(", ")}`);
  return {
    host,
    port: Number(port),
    user,
    password,
    database: dbname,
    // As in libpq, an authority makes `require` verify the certificate.
    sslMode: sslmode === "require" && sslrootcert !== undefined ? "verify-ca" : choice("sslmode", sslmode, SSL_MODES),
    channelBinding: choice("channel_binding", binding, CHANNEL_BINDINGS),
    files: { ca: file("sslrootcert", sslrootcert), cert: file("sslcert", sslcert), key: file("sslkey", sslkey) },
    session: Object.fromEntries(session),
  };
}

/** Returns undefined if the text has neither of the two forms. */
function parametersIn(text: string): Parameters | undefined {
  if (/^postgres(ql)?:\/\//.test(text)) {
    const url = URL.parse(text);
    if (url === null) return undefined;
    const { hostname, port, username: user, password, pathname, searchParams } = url;
    const parts = Object.entries({ host: hostname.replace(/^\[|\]$/g, ""), port, user, password, dbname: pathname.slice(1) });
    return Object.fromEntries([...parts.map(([name, part]) => [name, percentDecoded(part)]), ...searchParams]);
  }
  const pairs = [...text.matchAll(PAIR)];
  if (pairs.map(([whole]) => whole).join("") !== text) return undefined;
  return Object.fromEntries(pairs.map(([, name, quoted, plain]) => [name, (quoted ?? plain ?? "").replace(/\\(.)/gs, "$1")]));
}

/** Bun takes each missing or empty option from variables such as DATABASE_URL and PGPASSWORD, so this gives all of them. */
export function clientFor(connection: PostgresConnection, { timeoutMs, lost }: SenderContext): Bun.SQL {
  const { host, port, user, password, database, sslMode, channelBinding, session } = connection;
  return new Bun.SQL(`postgres://localhost?sslmode=${sslMode}`, {
    adapter: "postgres",
    hostname: host,
    port,
    username: user,
    password: () => password,
    database,
    tls: tlsOf(connection),
    channelBinding,
    connection: { application_name: "qdfs", options: "", ...session },
    connectionTimeout: Math.ceil(timeoutMs / 1_000),
    max: 1,
    // Older versions of PgBouncer cannot pass named statements on.
    prepare: false,
    onclose: lost,
  });
}

function tlsOf({ sslMode, files }: PostgresConnection): Bun.SQL.PostgresOrMySQLOptions["tls"] {
  const read = (path: string | undefined): string | undefined => path && readFileSync(path, "utf8");
  const own = files.cert !== undefined && { cert: read(files.cert), key: read(files.key) };
  if (sslMode.startsWith("verify"))
    return { ...own, ca: read(files.ca) ?? getCACertificates("default"), rejectUnauthorized: true };
  return own && sslMode !== "disable" ? own : sslMode;
}
