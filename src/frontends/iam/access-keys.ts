/**
 * The access keys that a gateway accepts. It reads them again every second, because keys are added and removed elsewhere. There
 * are two kinds of clusters:
 * * A secure cluster has keys for different people and services (`qdfs key create`). Their secrets stay at the SuperNode,
 *   except for keys that may sign with version 2.
 * * An open cluster has keys that allow everything (open-keys.ts).
 */

import type { Client } from "../../client/client.ts";
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { isUsersAccount } from "../../core/cluster/accounts.ts";
import { OPERATION_BUDGET_MS } from "../../core/limits.ts";
import type { Cancel, Clock, Runtime, Timers } from "../../core/ports.ts";
import type { SigningKey } from "../../core/wire/generated/messages.ts";
import type { Secret } from "../s3-protocol/secrets.ts";
import { type AccessKey, isSameKey } from "./keys/open-keys.ts";
import type { Caller } from "./policy/decide.ts";

export interface KnownKey extends Caller {
  /** This field tells a key from a KnownUser, and keeps the compiler from accepting a user in the place of a key. */
  readonly kind?: undefined;
  readonly secret: Secret;
  /** The name of the account that owns the key. Undefined in an open cluster. */
  readonly owner?: string;
  /** The key's permissions. Undefined in an open cluster. */
  readonly rights?: Pick<SigningKey, "role" | "prefixes" | "policies" | "untilMs"> | undefined;
  /** As in Account. Only gateways enforce it. */
  readonly objectsOnly?: boolean | undefined;
  /** In an open cluster: a gateway was started with this key, whereas the others come from `qdfs key create`. */
  readonly isOfGateway?: boolean;
}

/** DataNodes reject an expired key, but never see it in a request that a policy grants, so the gateway checks as well. */
export function hasExpired({ rights }: KnownKey, nowMs: number): boolean {
  return rights !== undefined && rights.untilMs !== 0 && nowMs > rights.untilMs;
}

type Keys = ReadonlyMap<string, KnownKey>;

const KNOWN_MS = 1_000;
/** A secure cluster hands out signing keys for only a few days, so even an idle gateway must refresh them at this interval. */
const UNUSED_MS = 3_600_000;
/** While the cluster is unreachable, requests wait for the keys only once in ten seconds. */
const UNREACHABLE_MS = 10_000;

export class AccessKeys {
  readonly #read: (timeoutMs: number) => Promise<Keys>;
  readonly #clock: Clock;
  #keys: Keys = new Map();
  #owners: ReadonlySet<string | undefined> = new Set();
  #usersAccount: KnownKey | undefined;
  #untilMs = 0;
  #lastRead: "done" | "denied" | "failed" = "done";
  #refreshing: Promise<void> | undefined;

  /** `read`: reads the current keys. `keys`: the initial keys. */
  constructor(read: (timeoutMs: number) => Promise<Keys>, keys: Keys, clock: Clock) {
    this.#read = read;
    this.#clock = clock;
    this.#adopt(keys);
  }

  /** The key with which the gateway acts for users. `get` does not find it, so that nobody can sign with it. */
  get usersAccount(): KnownKey | undefined {
    return this.#usersAccount;
  }

  get(accessKey: string): KnownKey | undefined {
    return this.#keys.get(accessKey);
  }

  /** The access key of an account. While a new root key is pending, it is that one. */
  accessKeyOf(account: string): string | undefined {
    return [...this.#keys.values()].findLast(({ owner }) => owner === account)?.accessKey;
  }

  /** The accounts that have a key. */
  owners(): ReadonlySet<string | undefined> {
    return this.#owners;
  }

  /** Whether `name` is a known access key, or the name of an account that has one. */
  hasKeyNamed(name: string): boolean {
    return this.get(name) !== undefined || this.#owners.has(name);
  }

  /** Reads the keys again if they are older than a second. */
  async refresh(): Promise<void> {
    if (this.#clock.monotonicMs() < this.#untilMs) return;
    await this.#readShared();
  }

  async #readShared(): Promise<void> {
    this.#refreshing ??= this.#readAgain().finally(() => {
      this.#refreshing = undefined;
    });
    await this.#refreshing;
  }

  /**
   * Reads the keys now, and waits longer than `refreshNow`. Call it before you tell somebody that a key does not exist.
   * @throws QdfsError if they cannot be read
   */
  async requireCurrent(): Promise<void> {
    await this.#refreshing; // it may have been answered before a key was created
    const before = this.#keys;
    const keys = await this.#read(OPERATION_BUDGET_MS);
    // A read that has ended meanwhile may be the newer one.
    if (this.#keys === before) this.#adopt(keys);
  }

  /** Reads the keys now, however recently they were read. Returns false if the cluster does not answer. */
  async refreshNow(): Promise<boolean> {
    await this.#refreshing; // it may have been answered before a key was created
    await this.#readShared();
    return this.#lastRead !== "failed";
  }

  /** Whether the cluster refuses the gateway's own token. It asks now, unless the last attempt has recently failed. */
  async isGatewayRefused(): Promise<boolean> {
    await this.#refreshing; // it may have been answered before the token was revoked
    if (this.#lastRead === "done") this.#untilMs = 0;
    await this.refresh();
    return this.#lastRead === "denied";
  }

  /** Reads the keys every hour, even if there are no requests. */
  keepFresh(timers: Timers): Cancel {
    let cancel: Cancel = () => {};
    const later = (): void => {
      cancel = timers.after(UNUSED_MS, () => {
        later();
        void this.refresh();
      });
    };
    later();
    return () => cancel();
  }

  #adopt(keys: Keys): void {
    const all = [...keys.values()];
    this.#usersAccount = all.find(({ name, accessKey }) => isUsersAccount(name, accessKey));
    this.#keys = new Map([...keys].filter(([, key]) => key !== this.#usersAccount));
    this.#owners = new Set(all.map(({ owner }) => owner));
  }

  async #readAgain(): Promise<void> {
    let knownMs = UNREACHABLE_MS;
    try {
      this.#adopt(await this.#read(KNOWN_MS));
      knownMs = KNOWN_MS;
      this.#lastRead = "done";
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#lastRead = codeOf(error) === "ACCESS_DENIED" ? "denied" : "failed";
    }
    this.#untilMs = this.#clock.monotonicMs() + knownMs;
  }
}

/** A change of the root key that the cluster has not stored yet. */
export interface PendingKey {
  readonly previous: AccessKey;
  readonly next: AccessKey;
}

/**
 * As long as the cluster has the previous key, the next one signs for its account. If the access key changes, the previous one
 * stays as the author of its bucket policies, with a secret that nobody knows.
 */
function withPendingKey(keys: readonly SigningKey[], { previous, next }: PendingKey, unknown: string): readonly SigningKey[] {
  return keys.flatMap((key) =>
    isSameKey(key, previous)
      ? [
          { ...key, secretKey: unknown },
          { ...key, ...next },
        ]
      : key,
  );
}

/**
 * Loads the access keys of a secure cluster.
 * @throws QdfsError CLUSTER_UNREACHABLE; ACCESS_DENIED: the client is not a gateway
 */
export async function keysOfAccounts(client: Client, { clock, random }: Runtime, pending?: PendingKey): Promise<AccessKeys> {
  const read = async (timeoutMs?: number): Promise<Keys> => {
    const stored = await client.signingKeys(timeoutMs);
    const keys = pending === undefined ? stored : withPendingKey(stored, pending, random.hex(64));
    return new Map(
      keys.map(({ accessKey, owner, days, secretKey, objectsOnly, ...rights }) => {
        const secret = secretKey || new Map(days.map(({ day, key }) => [day, key]));
        return [
          accessKey,
          { accessKey, name: owner, owner, secret, objectsOnly, rights: rights.role === "" ? undefined : rights },
        ];
      }),
    );
  };
  try {
    return new AccessKeys(read, await read(), clock);
  } catch (error) {
    const code = codeOf(error);
    if (code === "ACCESS_DENIED")
      throw new QdfsError(code, "an S3 gateway needs a token of its own: qdfs token create --role gateway");
    if (code !== "CLUSTER_UNREACHABLE") throw error;
    throw new QdfsError(
      code,
      `an S3 gateway gets its signing keys from the SuperNode, so it cannot start now: ${messageOf(error)}`,
    );
  }
}
