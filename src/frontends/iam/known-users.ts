/**
 * Keeps a gateway's copy of the users current. It is read only for requests whose access key is not that of an S3 key, so other
 * requests pay nothing for it.
 *
 * A request is judged by a read that began less than USERS_KNOWN_MS before it, and a change of the users is answered only after
 * that time, or after all copies were dropped (P64). So no gateway that reaches the cluster accepts a user whose removal has been
 * answered.
 */

import type { CacheGroup } from "../../client/cluster/cache-group.ts";
import { codeOf, messageOf } from "../../core/base/errors.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { USERS_KNOWN_MS } from "../../core/limits.ts";
import type { Clock } from "../../core/ports.ts";
import { S3Error } from "../s3-protocol/s3-error.ts";
import { UserDirectory } from "./user-directory.ts";
import { NO_USERS, type Users } from "./users/model.ts";
import type { UserRegister, UsersSnapshot } from "./users/register.ts";

/** How long a gateway that cannot read the users goes on with its copy. */
const USERS_OUTDATED_MS = 60_000;
const READ_TIMEOUT_MS = 3_000;
const REMOVED_KEYS_MAX = 10_000;

/** An open stream checks its user at this interval, against a copy of at most this age. Both fit into USERS_KNOWN_MS. */
export const USER_RECHECK_MS: number = USERS_KNOWN_MS / 4;

export const NOBODY: UserDirectory = new UserDirectory(NO_USERS);

interface Copy {
  readonly snapshot: UsersSnapshot;
  readonly directory: UserDirectory;
  /** When the read began that last confirmed this copy, on the monotonic clock. */
  readonly readAtMs: number;
  /** The generation of the cache group at that time. */
  readonly generation: number;
}

export class KnownUsers {
  readonly #register: Pick<UserRegister, "read">;
  readonly #clock: Clock;
  readonly #group: Pick<CacheGroup, "generation">;
  /** A bounded set of the access keys that earlier copies had. */
  readonly #removed = new BoundedCache<string, number>(REMOVED_KEYS_MAX);
  #copy: Copy | undefined;
  /** A copy with a lower serial number would bring back users that have been removed. */
  #serial = 0;
  /** Resolves to the reason why the read failed, if it did. */
  #reading: Promise<string | undefined> | undefined;

  constructor(register: Pick<UserRegister, "read">, clock: Clock, group: Pick<CacheGroup, "generation"> = { generation: 0 }) {
    this.#group = group;
    this.#register = register;
    this.#clock = clock;
  }

  /** Undefined: the users must be read first. */
  get ifCurrent(): UserDirectory | undefined {
    return this.#readSince(this.#clock.monotonicMs() - USERS_KNOWN_MS, this.#group.generation);
  }

  /** The users as they were at most `ageMs` ago. @throws S3Error ServiceUnavailable: they have been unreadable for a minute */
  async current(ageMs: number = USERS_KNOWN_MS): Promise<UserDirectory> {
    const sinceMs = this.#clock.monotonicMs() - ageMs;
    const { generation } = this.#group;
    // A read in progress may have begun too early. The one after it has not, so this loop reads at most twice.
    let failure: string | undefined;
    while (failure === undefined && this.#readSince(sinceMs, generation) === undefined) {
      this.#reading ??= this.#read().finally(() => {
        this.#reading = undefined;
      });
      failure = await this.#reading;
    }
    const directory = this.#readSince(failure === undefined ? sinceMs : this.#clock.monotonicMs() - USERS_OUTDATED_MS);
    if (directory !== undefined) return directory;
    throw new S3Error("ServiceUnavailable", `This gateway cannot read the users of the cluster: ${failure}.`);
  }

  /** Whether a user or service account has this access key, even if it is disabled, or had it in an earlier copy. */
  hasSeen(accessKey: string): boolean {
    return hasKey(this.#copy?.snapshot.users ?? NO_USERS, accessKey) || this.#removed.get(accessKey) !== undefined;
  }

  #rememberRemoved(before: Users, after: Users): void {
    if (before === after) return;
    for (const accessKey of [...before.users.keys(), ...before.serviceAccounts.keys()])
      if (!hasKey(after, accessKey)) this.#removed.set(accessKey, 1);
  }

  #readSince(sinceMs: number, generation = 0): UserDirectory | undefined {
    const copy = this.#copy;
    return copy !== undefined && copy.readAtMs > sinceMs && copy.generation >= generation ? copy.directory : undefined;
  }

  async #read(): Promise<string | undefined> {
    const [known, readAtMs, generation] = [this.#copy, this.#clock.monotonicMs(), this.#group.generation];
    try {
      const snapshot = await this.#register.read(known?.snapshot, READ_TIMEOUT_MS);
      const { users } = snapshot;
      // What is stored is not sealed with this gateway's key, so it would not learn of a removal.
      if (users === NO_USERS && snapshot.version !== undefined && this.#serial > 0) {
        this.#copy = undefined;
        return "they were stored with other keys. If the cluster is becoming secure, restart the gateway with a token";
      }
      if (users.serial < this.#serial)
        return `they are older than those that it has seen. If a snapshot was restored, restart the gateway`;
      this.#serial = users.serial;
      this.#rememberRemoved(known?.snapshot.users ?? NO_USERS, users);
      this.#copy = {
        snapshot,
        readAtMs,
        generation,
        directory: users === known?.snapshot.users ? known.directory : new UserDirectory(users),
      };
      return undefined;
    } catch (error) {
      const code = codeOf(error);
      if (code === undefined) throw error;
      // The cluster has answered, so the copy is known to be outdated.
      if (code === "CORRUPT" || code === "ACCESS_DENIED") this.#copy = undefined;
      return messageOf(error);
    }
  }
}

function hasKey({ users, serviceAccounts }: Users, accessKey: string): boolean {
  return users.has(accessKey) || serviceAccounts.has(accessKey);
}
