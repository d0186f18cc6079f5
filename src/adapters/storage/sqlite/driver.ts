/**
 * The only file that uses the SQLite drivers: the usual one, and one that encrypts, which is loaded only if it is needed. They
 * are two builds of SQLite. So within a process, a file must always be opened with the same driver. Otherwise each would drop the
 * other's locks.
 */

import type BetterSqlite3 from "better-sqlite3";
import { messageOf, QdfsError, systemCode } from "../../../core/base/errors.ts";
import { setNativeVariable } from "../../runtime/libc.ts";
import type { SealingKey } from "../files/sealing-key.ts";

export type Connection = BetterSqlite3.Database;
export type DriverStatement = BetterSqlite3.Statement;

interface Options {
  readonly timeout?: number;
  readonly readonly?: boolean;
  readonly fileMustExist?: boolean;
  /** The query of an SQLite URI, such as `immutable=1`. */
  readonly parameters?: string;
}

type Driver<Opened> = new (source: string | Buffer, options?: Options) => Opened;
type EncryptedConnection = Connection & { key(key: Buffer): number };

/** Only this form compiles into the executable: the bundler keeps one branch and embeds its native library. */
function usualDriver(): Driver<Connection> {
  if (process.platform === "linux" && process.arch === "x64") return require("better-sqlite3/linux-x64");
  if (process.platform === "linux" && process.arch === "arm64") return require("better-sqlite3/linux-arm64");
  if (process.platform === "darwin" && process.arch === "x64") return require("better-sqlite3/darwin-x64");
  if (process.platform === "darwin" && process.arch === "arm64") return require("better-sqlite3/darwin-arm64");
  if (process.platform === "win32" && process.arch === "x64") return require("better-sqlite3/win32-x64");
  throw new QdfsError("BAD_USAGE", `qdfs has no SQLite for ${process.platform}-${process.arch}`);
}

function encryptingDriver(): Driver<EncryptedConnection> {
  if (process.platform === "linux" && process.arch === "x64") return require("better-sqlite3-multiple-ciphers/linux-x64");
  if (process.platform === "linux" && process.arch === "arm64") return require("better-sqlite3-multiple-ciphers/linux-arm64");
  if (process.platform === "darwin" && process.arch === "x64") return require("better-sqlite3-multiple-ciphers/darwin-x64");
  if (process.platform === "darwin" && process.arch === "arm64") return require("better-sqlite3-multiple-ciphers/darwin-arm64");
  return require("better-sqlite3-multiple-ciphers/win32-x64");
}

const UsualDriver = usualDriver();
/** The prefix that tells the SQLite driver that a raw key follows, not a password. */
const RAW = Buffer.from("raw:");
const CIPHER = "aegis";
/** The cipher keeps its tag and nonce at the end of each page. */
export const CIPHER_RESERVED_BYTES = 64;

/**
 * `source`: the path of a database, or the content of one. With `key`, the database is encrypted, and so is its log.
 * @throws QdfsError LOCAL_FILE: this system cannot load SQLite; or what the driver throws
 */
export function openConnection(source: string | Buffer, options: Options, key: SealingKey | undefined): Connection {
  try {
    enableUris();
    return connect(typeof source === "string" ? nameOf(source, options) : source, options, key);
  } catch (error) {
    if (systemCode(error) !== "ERR_DLOPEN_FAILED") throw error;
    const needs =
      process.platform === "linux"
        ? "It needs glibc 2.34, and libstdc++ of GCC 11 or later (the package libstdc++6 or libstdc++). "
        : "";
    throw new QdfsError("LOCAL_FILE", `this system cannot load SQLite: ${messageOf(error)}. ${needs}The data is not affected`);
  }
}

let hasUris = process.env.SQLITE_USE_URI === "1";

/** Each driver reads this variable once, at its first connection. Servers usually start with it (own-program.ts). */
function enableUris(): void {
  hasUris ||= setNativeVariable("SQLITE_USE_URI", "1");
}

function nameOf(path: string, { parameters }: Options): string {
  if (parameters === undefined) return path.startsWith("file:") ? `./${path}` : path;
  if (!hasUris)
    throw new QdfsError("LOCAL_FILE", "this system needs the environment variable SQLITE_USE_URI=1 to read a database");
  return `file:${encodeURIComponent(path)}?${parameters}`;
}

function connect(source: string | Buffer, options: Options, key: SealingKey | undefined): Connection {
  if (key === undefined) return new UsualDriver(source, options);
  const EncryptingDriver = encryptingDriver();
  const connection = new EncryptingDriver(source, options);
  connection.pragma(`cipher = '${CIPHER}'`);
  connection.key(rawKeyOf(key));
  return connection;
}

function rawKeyOf(key: SealingKey): Buffer {
  return Buffer.concat([RAW, key.derived("database")]);
}

/**
 * Writes an encrypted copy of an unencrypted database into the empty file `target`. The database must be closed, and have no log.
 * The driver's `rekey` would need room for two more copies, of which one is unencrypted and in the temporary directory.
 * @throws what the driver throws
 */
export function copyEncrypted(path: string, target: string, key: SealingKey): void {
  enableUris();
  const EncryptingDriver = encryptingDriver();
  const connection = new EncryptingDriver(nameOf(path, { parameters: "immutable=1" }), { readonly: true, fileMustExist: true });
  try {
    connection.pragma(`cipher = '${CIPHER}'`);
    const parameters = `cipher=${CIPHER}&hexkey=${rawKeyOf(key).toString("hex")}&reserve=${CIPHER_RESERVED_BYTES}`;
    connection.prepare("VACUUM INTO ?").run(nameOf(target, { parameters }));
  } catch (error) {
    // SQLite quotes the name of a file that it cannot open.
    if (error instanceof Error) error.message = error.message.replace(/hexkey=\w+/g, "hexkey=…");
    throw error;
  } finally {
    connection.close();
  }
}
