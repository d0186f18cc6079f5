/**
 * An open store belongs to the user who runs it. Its loopback ports serve only that user and root: the kernel says who has made
 * a connection (socket-users.ts). Where it cannot, the owner shows a token (tokens.ts).
 */
import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import type { DetailsOf } from "../../../core/base/error-details.ts";
import { isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { isSameSecret } from "../../../core/base/same-secret.ts";
import { formatAddress, isLoopback, withoutMapping } from "../../../core/base/units.ts";
import { hostOf } from "../../../core/cluster/map/hosts.ts";
import type { Gate, Runtime } from "../../../core/ports.ts";
import { canNameUsers, type Endpoint, isInUserNamespace, userOfClient, userOfListener } from "./socket-users.ts";
import { expectTokens, findToken, OWNER_TOKEN_HEADER, TOKEN_BYTES, writeToken } from "./tokens.ts";

/** The child processes of a store inherit this variable. */
const OWNER_ONLY_ENV = "QDFS_OWNER_ONLY";
const OPEN_TO_ALL = "start it with --allow-other, which lets in all users of this machine";

/** It names root only where root cannot have been refused. */
function wayIn(): string {
  if (!canNameUsers()) return `Use it as that user, or ${OPEN_TO_ALL}`;
  if (!isInUserNamespace()) return `Use it as that user or as root, or ${OPEN_TO_ALL}`;
  return `It runs in a user namespace, where it cannot recognize root. Use it as the user who has started it, or ${OPEN_TO_ALL}`;
}

function isOwner(uid: number | undefined): boolean {
  return uid === 0 || (uid !== undefined && uid === process.geteuid?.());
}

/** Whether this process's user, or root, has connected from `client`. It is false where the system cannot name users. */
export function isOwnClient(client: Endpoint, server: Endpoint): boolean {
  return isOwner(userOfClient(client, server));
}

/** Like `isOwnClient`, for an accepted socket. */
export function isOwnSocket({ remoteAddress = "", remotePort = 0, localAddress = "", localPort = 0 }: Socket): boolean {
  return isOwnClient({ address: remoteAddress, port: remotePort }, { address: localAddress, port: localPort });
}

/** The refusal for another user. `address` is HOST:PORT of the server. */
export function otherUser(address: string, advice = wayIn()): QdfsError {
  const details = { address, isOtherUser: true } satisfies DetailsOf<"ACCESS_DENIED">;
  return new QdfsError("ACCESS_DENIED", `the server at ${address} belongs to another user. ${advice}`, details);
}

/** Decides whom the two ports of a server let in without the keys of a secure cluster. */
export class Owner {
  readonly #gate: Gate | undefined;
  readonly #token = randomBytes(TOKEN_BYTES).toString("hex");
  /** The addresses whose token is not stored yet. */
  readonly #unpublished: string[] = [];

  constructor(gate?: Gate) {
    this.#gate = gate;
  }

  /** Whether the cluster takes callers without a proof, as an open or a mixed one does. */
  get decides(): boolean {
    return this.#gate === undefined || this.#gate.isMixed === true;
  }

  get wantsToken(): boolean {
    return this.decides && !canNameUsers();
  }

  /** Call this as soon as a port listens. @throws QdfsError LOCAL_FILE */
  listensAt({ address, port }: Endpoint): void {
    this.#unpublished.push(formatAddress(withoutMapping(address), port));
    this.#publish();
  }

  /** Call this after each change of access. A secure cluster needs no token until it becomes mixed. */
  update(log: Runtime["log"]): void {
    try {
      this.#publish();
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      log.warn(messageOf(error));
    }
  }

  #publish(): void {
    if (this.#unpublished.length === 0 || !this.wantsToken) return;
    expectTokens();
    for (const address of this.#unpublished.splice(0)) writeToken(address, this.#token);
  }

  isToken(text: string | null | undefined): boolean {
    return typeof text === "string" && isSameSecret(text, this.#token);
  }

  /**
   * Refuses a caller without a proof who is not the owner. The gate judges callers with a proof.
   * @throws QdfsError ACCESS_DENIED
   */
  admit(hasProof: boolean, server: Endpoint, isOwn: () => boolean, token: () => string | null | undefined): void {
    if (!this.decides || (hasProof && this.#gate !== undefined)) return;
    if (canNameUsers() ? isOwn() : this.isToken(token())) return;
    const address = formatAddress(server.address, server.port);
    if (canNameUsers()) throw otherUser(address);
    const ways = `Its owner opens the link that its start has printed, or sends the token from ~/.local/state/qdfs/tokens in the header ${OWNER_TOKEN_HEADER}, as qdfs commands do`;
    throw otherUser(address, `${wayIn()}. ${ways}`);
  }
}

/** The owner check of a server that listens on `host`. Beyond loopback, an open server lets everybody in (--insecure). */
export function ownerOf(
  { host, allowsOthers }: { host: string; allowsOthers?: boolean | undefined },
  gate?: Gate,
): Owner | undefined {
  return allowsOthers || !isLoopback(host) ? undefined : new Owner(gate);
}

/**
 * From now on, this process and its new children send nothing without TLS to a loopback port of another user, who may have taken
 * the port of a stopped server. Commands do not call this, because they may use the stores of others.
 */
export function talkOnlyToOwner(): void {
  process.env[OWNER_ONLY_ENV] = "1";
}

/**
 * Call this after connecting to HOST:PORT without TLS, and before sending anything of value.
 * @throws QdfsError ACCESS_DENIED; or like a refused connection, if the server has stopped listening
 */
export function requireOwnListener(address: string): void {
  const host = hostOf(address);
  if (process.env[OWNER_ONLY_ENV] === undefined || !isLoopback(host) || !canNameUsers()) return;
  const port = Number(address.slice(address.lastIndexOf(":") + 1));
  const hosts = host === "localhost" ? ["127.0.0.1", "::1"] : [host];
  const users = hosts.flatMap((one) => userOfListener({ address: one, port }) ?? []);
  if (users.length === 0) throw Object.assign(new Error("connection refused"), { code: "ECONNREFUSED" });
  if (!users.every(isOwner)) throw otherUser(address, "Servers of different users work together only if all have --allow-other");
}

/** What people open to see the web console on this HTTP port. Only a terminal gets a link that has a token. */
export function consoleLink(http: string, isTerminal: boolean): string {
  if (canNameUsers()) return `http://${http}`;
  expectTokens();
  const found = findToken(http);
  if (found === undefined) return `http://${http}`;
  return `http://${found.address}/?key=${isTerminal ? found.token : `TOKEN, where TOKEN is in ${found.path}`}`;
}
