/** One mount's lease for one file (P50). This class creates it, renews it, follows it through moves, and notices its loss. */

import type { Leases } from "../../../client/files/leases.ts";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { detailsOf, leaseRefusalOf } from "../../../core/base/error-details.ts";
import { codeOf, isDefinite, isOperatingFailure, QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { RACE_ATTEMPTS_MAX } from "../../../core/limits.ts";
import type { Cancel, Runtime } from "../../../core/ports.ts";
import { fileIdOf } from "../../../core/register/file-id.ts";
import { isLive } from "../../../core/register/head.ts";
import { type LeaseHold, rivalsIn } from "../../../core/register/leases.ts";
import type { Evicted, Head, Lease } from "../../../core/wire/generated/messages.ts";

export type Terms = LeaseHold & Pick<Lease, "waiting">;
export const NO_LOCKS: Terms = { sole: false, mapped: false, waiting: false, locks: [] };
export const SOLE: Terms = { ...NO_LOCKS, sole: true };
export const SOLE_MAPPED: Terms = { ...SOLE, mapped: true };

/** `blocked`: by another lease. `full`: the head has no room. `gone`: the lease was taken over. */
export type Answer = "done" | "blocked" | "full" | "gone";

const ABANDONED_MAX = 8;

export interface LeasePorts {
  readonly leases: Leases;
  readonly runtime: Runtime;
  readonly timeoutMs: number;
  /** How often a lease is renewed. */
  readonly renewMs: number;
}

export interface LeaseHolder {
  /** The file's path, if the mount knows that it has a name. */
  namedPath(): Path | undefined;
  onGone(): void;
}

export class OwnLease {
  readonly fileId: string;
  /** Undefined: the mount has no lease now. */
  id: string | undefined;
  /** The terms that the cluster is known to have granted. After a change with an unknown outcome, it may have granted more. */
  terms: Terms = NO_LOCKS;
  /** What the last read showed, and when that read began, by the monotonic clock. */
  seen: { readonly rivals: readonly Lease[]; readonly ownAtMs?: number | undefined; readonly atMs: number };
  readonly #ports: LeasePorts;
  readonly #holder: LeaseHolder;
  #path: Path;
  #lastNamedPath: Path | undefined;
  /** Mutex for renewals, reads and changes of the lease. Commits do not hold it, so a slow commit cannot delay a renewal. */
  readonly #mutex = new Semaphore(1);
  #serial = 0;
  /** Leases whose creation had an unknown outcome. The next change removes them. */
  #abandoned: readonly Evicted[] = [];
  #cancelRenewal: Cancel | undefined;

  constructor(ports: LeasePorts, path: Path, fileId: string, holder: LeaseHolder) {
    this.#ports = ports;
    this.#path = path;
    this.fileId = fileId;
    this.#holder = holder;
    this.seen = { rivals: [], atMs: Number.NEGATIVE_INFINITY };
  }

  /** The path whose head stores the lease. It follows local renames at once, and remote renames with the next read. */
  get path(): Path {
    const named = this.#holder.namedPath();
    if (named !== undefined && named !== this.#lastNamedPath) {
      this.#lastNamedPath = named;
      this.#path = named;
    }
    return this.#path;
  }

  /** Reads the head, and updates `seen`. */
  read(): Promise<Head | undefined> {
    return this.#mutex.run(() => this.#read());
  }

  /** Requests terms that include the current ones. `evicted`: expired leases of other mounts to take over. */
  extend(terms: Terms, evicted: readonly Evicted[] = []): Promise<Answer> {
    return this.#mutex.run(() => this.#change(terms, evicted));
  }

  /** Reduces the lease to fewer locks. If this throws, the next renewal sends the new terms. */
  reduce(terms: Terms): Promise<Answer> {
    return this.#mutex.run(async () => {
      if (this.id === undefined) return "gone";
      const before = this.terms;
      this.terms = terms;
      const answer = await this.#change(terms, []);
      if (answer === "full") this.terms = before;
      return answer;
    });
  }

  /** Releases the lease. If this throws, the lease expires by itself. */
  release(): Promise<void> {
    return this.#mutex.run(async () => {
      const id = this.id ?? this.#abandoned[0]?.id;
      this.#forget();
      for (let tries = 0; id !== undefined && tries < RACE_ATTEMPTS_MAX; tries += 1) {
        if ((await this.#send(id, NO_LOCKS, [], true).catch(unlessForgotten)) === "done") return;
        await this.#read();
      }
    });
  }

  async #read(): Promise<Head | undefined> {
    const { leases, runtime, timeoutMs } = this.#ports;
    const atMs = runtime.clock.monotonicMs();
    for (let moves = 0; ; moves += 1) {
      const { path } = this;
      const head = await leases.read(path, timeoutMs);
      const all = (head?.leases ?? []).filter(({ id, fileId }) => fileId === this.fileId && !this.#isAbandoned(id));
      const own = all.find(({ id }) => id === this.id);
      const isHere = isLive(head) && fileIdOf(head.current) === this.fileId;
      const movedTo = (own ?? (isHere ? undefined : all.find((lease) => lease.movedTo)))?.movedTo;
      if (movedTo && moves < RACE_ATTEMPTS_MAX) this.#path = movedTo;
      // This mount may also have renamed the file during the read.
      if (this.path !== path) continue;
      if (this.id !== undefined && (own === undefined || own.movedTo)) this.#lose();
      this.seen = { rivals: rivalsIn(all, { id: own?.id ?? "", fileId: this.fileId }), ownAtMs: own?.atMs, atMs };
      return head;
    }
  }

  #isAbandoned(id: string): boolean {
    return this.#abandoned.some((lease) => lease.id === id);
  }

  async #change(terms: Terms, evicted: readonly Evicted[]): Promise<Answer> {
    if (this.id === undefined) return await this.#create(terms, evicted);
    for (let tries = 0; this.id !== undefined; tries += 1) {
      if (tries === RACE_ATTEMPTS_MAX)
        throw new QdfsError("CONFLICT", `${this.path} changes too often for its locks to be updated`);
      const answer = await this.#send(this.id, terms, evicted).catch(unlessForgotten);
      if (answer === undefined) continue;
      if (answer === "done") this.#granted(terms);
      if (answer !== "gone") return answer;
      await this.#read(); // follows a rename, or detects that the lease is lost
    }
    return "gone";
  }

  async #create(terms: Terms, evicted: readonly Evicted[]): Promise<Answer> {
    const id = this.#ports.runtime.random.hex(16);
    this.#serial = 0;
    try {
      const answer = await this.#send(id, terms, evicted);
      if (answer !== "done") return answer;
    } catch (error) {
      const code = codeOf(error);
      if (code !== undefined && !isDefinite(code))
        this.#abandoned = [...this.#abandoned, { id, serial: 1 }].slice(-ABANDONED_MAX);
      return unlessForgotten(error) ?? "blocked";
    }
    this.id = id;
    this.#granted(terms);
    return "done";
  }

  async #send(id: string, terms: Terms, evicted: readonly Evicted[], release = false): Promise<Answer> {
    const { leases, timeoutMs } = this.#ports;
    this.#serial += 1;
    const lease = { ...terms, id, fileId: this.fileId, serial: this.#serial, atMs: 0 };
    try {
      await leases.set(this.path, { lease, release, evicted: [...evicted, ...this.#abandoned] }, timeoutMs);
      return "done";
    } catch (error) {
      const refusal = leaseRefusalOf(error);
      if (refusal !== undefined) return refusal;
      throw error;
    }
  }

  #granted(terms: Terms): void {
    this.terms = terms;
    this.#scheduleRenewal();
  }

  #scheduleRenewal(): void {
    this.#cancelRenewal?.();
    this.#cancelRenewal = this.#ports.runtime.timers.after(this.#ports.renewMs, () => void this.#mutex.run(() => this.#renew()));
  }

  async #renew(): Promise<void> {
    try {
      // A renewal is blocked only if a move has copied older terms, and somebody has locked the difference since.
      if (this.id !== undefined && (await this.#change(this.terms, [])) === "blocked") this.#lose();
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
    }
    if (this.id !== undefined) this.#scheduleRenewal();
  }

  #lose(): void {
    this.#forget();
    this.#holder.onGone();
  }

  #forget(): void {
    this.id = undefined;
    this.terms = NO_LOCKS;
    this.#cancelRenewal?.();
  }
}

/** Swallows the error of a change too old for the head to remember its outcome (P12). Resending the same terms is harmless. */
function unlessForgotten(error: unknown): undefined {
  if (detailsOf(error, "OUTCOME_UNKNOWN").forgotten) return undefined;
  throw error;
}
