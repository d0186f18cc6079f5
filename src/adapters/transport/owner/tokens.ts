/**
 * The tokens that close an open store where the system cannot name the user of a connection. At each start, a server draws a
 * token, and writes it to private files that are named after its addresses. A client sends only the token of the address that it
 * dials. So a program that takes the port of a stopped server gets a token that opens nothing.
 */
import {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { messageOf, QdfsError } from "../../../core/base/errors.ts";
import { homeDirectory } from "../../../core/base/home.ts";

/** A request has the token in this header. An answer has the header if its server wants a token (`describeWanted`). */
export const OWNER_TOKEN_HEADER = "x-qdfs-owner-token";
export const TOKEN_BYTES = 16;
const TOKEN = /^[0-9a-f]{32}$/;
const LOOPBACK_ADDRESS = /^(?:127\.[\d.]+|\[::1\]):\d+$/;
const IN_HOME = ".local/state/qdfs/tokens";
/** How many homes of servers a client remembers. */
const HOMES_MAX = 16;
const TEMPORARY_PREFIX = "qdfs-tokens-";

interface Place {
  readonly directory: string;
  readonly uid: number;
}

export interface FoundToken {
  readonly token: string;
  readonly path: string;
  /** The address to which it may be sent, with an IP address in place of `localhost`. */
  readonly address: string;
  readonly writtenMs: number;
}

/** A container may have no writable home directory, and macOS deletes old temporary files. So a token is kept in both places. */
function ownPlaces(): readonly Place[] {
  const uid = process.geteuid?.() ?? 0;
  const directories = [join(homeDirectory(), IN_HOME), join(tmpdir(), `${TEMPORARY_PREFIX}${uid}`)];
  return directories.map((directory) => ({ directory, uid }));
}

/** Root may use the stores of all users. */
function placesOfOthers(): readonly Place[] {
  try {
    const names = process.geteuid?.() === 0 ? readdirSync(tmpdir()).filter((name) => name.startsWith(TEMPORARY_PREFIX)) : [];
    return names.map((name) => ({ directory: join(tmpdir(), name), uid: Number(name.slice(TEMPORARY_PREFIX.length)) }));
  } catch {
    return [];
  }
}

/** The homes that servers have named. A service may have a temporary directory of its own, which root does not find. */
const namedHomes = new Set<string>();

function namedPlaces(): readonly Place[] {
  return [...namedHomes].flatMap((home) => {
    try {
      const directory = join(home, IN_HOME);
      return [{ directory, uid: lstatSync(directory).uid }];
    } catch {
      return [];
    }
  });
}

/** The value of OWNER_TOKEN_HEADER in an answer. It tells root in which home the token is. */
export function describeWanted(): string {
  return `wanted ${Buffer.from(resolve(homeDirectory())).toString("base64url")}`;
}

/** Another user may have created the temporary directory first. @throws Error */
function requirePrivate({ directory, uid }: Place): void {
  const stats = lstatSync(directory);
  if (!stats.isDirectory() || stats.uid !== uid || (stats.mode & 0o077) !== 0) throw new Error(`${directory} is not private`);
}

/** Stores the token of the server that listens at this IP address and port. @throws QdfsError LOCAL_FILE */
export function writeToken(address: string, token: string): void {
  const places = ownPlaces();
  const failures = places.flatMap((place) => {
    try {
      mkdirSync(place.directory, { recursive: true, mode: 0o700 });
      requirePrivate(place);
      const path = join(place.directory, address);
      writeFileSync(`${path}.new`, token, { mode: 0o600 });
      renameSync(`${path}.new`, path);
      return [];
    } catch (error) {
      return [messageOf(error)];
    }
  });
  if (failures.length < places.length) return;
  const why = `this system does not tell which user has made a connection, and the token that replaces this check cannot be stored`;
  const hint = "set HOME or TMPDIR to a directory that this user can write, or let all local users in with --allow-other";
  throw new QdfsError("LOCAL_FILE", `${why}: ${failures.join("; ")}`, { hint });
}

function readToken(place: Place, address: string): readonly FoundToken[] {
  const path = join(place.directory, address);
  let descriptor: number | undefined;
  try {
    requirePrivate(place);
    // Root must not follow another user's link to a secret of its own, and send that to this user's port.
    descriptor = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const stats = fstatSync(descriptor);
    const isOwn = stats.isFile() && stats.uid === place.uid && stats.size === 2 * TOKEN_BYTES;
    const token = isOwn ? readFileSync(descriptor, "latin1") : "";
    return TOKEN.test(token) ? [{ token, path, address, writtenMs: stats.mtimeMs }] : [];
  } catch {
    return [];
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

let isExpected = false;

/**
 * Notes that a server wants a token. Until then, `findToken` reads no file, so tokens cost nothing where they are not used.
 * `wanted` is what the server has answered. It may name any home, because it gets only a token for its own address from there.
 */
export function expectTokens(wanted = ""): void {
  isExpected = true;
  const [, home] = wanted.split(" ");
  if (home && process.geteuid?.() === 0 && namedHomes.size < HOMES_MAX) namedHomes.add(Buffer.from(home, "base64url").toString());
}

/** The token of the server at HOST:PORT, if this user has one. It is read each time, because the server may have restarted. */
export function findToken(address: string): FoundToken | undefined {
  if (!isExpected) return undefined;
  const addresses = ["127.0.0.1:", "[::1]:"].map((host) => address.replace(/^localhost:/, host));
  const newestIn = (places: readonly Place[]): FoundToken | undefined =>
    [...new Set(addresses)]
      .filter((one) => LOOPBACK_ADDRESS.test(one))
      .flatMap((one) => places.flatMap((place) => readToken(place, one)))
      .sort((a, b) => b.writtenMs - a.writtenMs)[0];
  return newestIn([...ownPlaces(), ...namedPlaces()]) ?? newestIn(placesOfOthers());
}

/** The headers with which the owner's requests to this address get in. */
export function tokenHeaders(address: string): Readonly<Record<string, string>> {
  const found = findToken(address);
  return found?.address === address ? { [OWNER_TOKEN_HEADER]: found.token } : {};
}
