/** Checks names and passwords at the directory. Strangers get one answer for every refusal, and the log has the cause. */
import { createHash } from "node:crypto";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { LineLimit } from "../../../core/base/line-limit.ts";
import type { Runtime } from "../../../core/ports.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { folded } from "../policy/dn.ts";
import { SignInLimit } from "../sign-in-limit.ts";
import type { SessionSource } from "../signed-sessions.ts";
import type { UserDirectory } from "../user-directory.ts";
import type { FoundPerson } from "../users/ldap-people.ts";
import { SUSPENSION_REASONS } from "../users/model.ts";
import { DirectoryFailure } from "./connection.ts";
import { type Directory, foundPerson, isPossibleName } from "./directory.ts";
import type { Searches } from "./searches.ts";

/** An attempt counts as a failure while it runs, so this stays well below the failures that one address may have. */
const RUNNING_MAX = 16;
const PENDING_MAX = 256;

export interface Verified {
  /** The users from before the directory was asked. */
  readonly before: UserDirectory;
  readonly found: FoundPerson;
}

interface Refusal {
  readonly dn?: string;
  readonly why: string;
}

export class PasswordCheck {
  readonly #directory: Directory;
  readonly #source: Pick<SessionSource, "users">;
  readonly #runtime: Runtime;
  readonly #nameLimit: SignInLimit;
  /** A person may have several names. */
  readonly #entryLimit: SignInLimit;
  readonly #lines = new LineLimit(10, 1_000);
  readonly #running = new Semaphore(RUNNING_MAX);
  /** Equal attempts share one answer, so the workers of a program can all sign in at once without reaching the limit. */
  readonly #pending = new Map<string, Promise<Verified>>();

  constructor(directory: Directory, source: Pick<SessionSource, "users">, runtime: Runtime) {
    this.#directory = directory;
    this.#source = source;
    this.#runtime = runtime;
    this.#nameLimit = new SignInLimit(runtime.clock);
    this.#entryLimit = new SignInLimit(runtime.clock);
  }

  /** @throws S3Error InvalidParameterValue, ServiceUnavailable, SlowDown; QdfsError OVERLOADED */
  async verify(name: string, password: string, address: string): Promise<Verified> {
    const key = createHash("sha256")
      .update(JSON.stringify([name, password, address]))
      .digest("hex");
    let pending = this.#pending.get(key);
    if (pending === undefined) {
      if (this.#pending.size >= PENDING_MAX) throw new S3Error("SlowDown", "Too many sign-ins are waiting for the directory.");
      pending = this.#running.run(() => this.#attempt(name, password, address)).finally(() => this.#pending.delete(key));
      this.#pending.set(key, pending);
    }
    return await pending;
  }

  async #attempt(name: string, password: string, address: string): Promise<Verified> {
    const before = await this.#source.users();
    const takeBack = this.#nameLimit.attempt(address, folded(name));
    if (!isPossibleName(name) || password === "") throw wrongNameOrPassword();
    const outcome = await this.#directory
      .searching((searches) => this.#ask(searches, name, password, address))
      .catch((error: unknown) => {
        if (!(error instanceof DirectoryFailure)) throw error;
        takeBack();
        this.#log({ why: error.message }, address);
        throw new S3Error("ServiceUnavailable", "The LDAP directory cannot be asked now. The server's log says why.");
      });
    if ("why" in outcome) {
      this.#log(outcome, address);
      throw wrongNameOrPassword();
    }
    takeBack();
    return { before, found: outcome };
  }

  async #ask(searches: Searches, name: string, password: string, address: string): Promise<FoundPerson | Refusal> {
    const account = await searches.accountNamed(name);
    const takeBack = account && this.#attemptOn(account.dn, address);
    if (account === undefined || takeBack === undefined || account.suspension !== undefined) {
      // This bind makes the refusal take about as long as that of a wrong password.
      await this.#directory.accepts(`cn=${this.#runtime.random.hex(16)},${this.#directory.config.userBases[0]}`, "none");
      // An unknown name may be a password that was typed into the wrong field, so it is not logged.
      if (account === undefined) return { why: "the user filter finds no entry with that name" };
      return {
        dn: account.dn,
        why: account.suspension ? SUSPENSION_REASONS[account.suspension] : "too many sign-ins have failed",
      };
    }
    if (!(await this.#directory.accepts(account.sentDn, password)))
      return { dn: account.dn, why: "the directory refused the password" };
    takeBack();
    // Groups that the lookup account cannot read may have a Deny.
    await searches.requireBases("group");
    return foundPerson(account, await searches.groupsOf(account));
  }

  /** Undefined: the limit is reached. Saying so would show that two names belong to one entry. */
  #attemptOn(dn: string, address: string): (() => void) | undefined {
    try {
      return this.#entryLimit.attempt(address, dn);
    } catch (error) {
      if (error instanceof QdfsError) return undefined;
      throw error;
    }
  }

  #log(refusal: Refusal, client: string): void {
    const more = this.#lines.next(this.#runtime.clock.monotonicMs());
    if (more !== undefined) this.#runtime.log.warn("an LDAP sign-in failed", { ...refusal, client, ...more });
  }
}

export function wrongNameOrPassword(): S3Error {
  return new S3Error("InvalidParameterValue", "The name or the password is wrong.");
}
