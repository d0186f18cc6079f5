/** When accounts were last used, to about the nearest hour. This changes too often to be in the map. */
import type { Gatekeeper } from "../../core/access/gatekeeper.ts";
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import type { LastSeenFile } from "../../core/supernode-ports.ts";
import type { LastSeen } from "../../core/wire/generated/messages.ts";
import { maintenanceDayAt } from "../../core/workers/daily-maintenance.ts";

const SAVE_MS = 60_000;

export class LastSeenAccounts {
  readonly #runtime: Runtime;
  readonly #gate: Gatekeeper;
  readonly #file: LastSeenFile;
  #sinceMs: number;
  /** When each account was last used, by key id. */
  readonly #atMs: Map<string, number>;
  #revision = 0;
  /** Undefined if the last save has failed. */
  #savedRevision: number | undefined = 0;
  #cancelSave: Cancel | undefined;

  /** `gate`: this SuperNode's gatekeeper, which knows all accounts. */
  constructor(runtime: Runtime, gate: Gatekeeper, file: LastSeenFile) {
    this.#runtime = runtime;
    this.#gate = gate;
    this.#file = file;
    const { sinceMs, accounts } = file.read() ?? { sinceMs: runtime.clock.wallMs(), accounts: [] };
    this.#sinceMs = sinceMs;
    this.#atMs = new Map(accounts.map(({ keyId, atMs }) => [keyId, atMs]));
  }

  /** Records that the keys which a DataNode reports were just used, along with those of the SuperNode's own recent callers. */
  saw(keyIds: readonly string[]): void {
    const atMs = this.#runtime.clock.wallMs();
    this.#note([...keyIds, ...this.#gate.callers.report(true)].map((keyId) => ({ keyId, atMs })));
  }

  /** Adds what another SuperNode knows. */
  merge({ sinceMs, accounts }: LastSeen): void {
    this.#sinceMs = Math.min(this.#sinceMs, sinceMs);
    this.#note(accounts);
  }

  /** A counter that increases whenever the result of `list` changes. */
  get revision(): number {
    this.saw([]);
    return this.#revision;
  }

  #note(accounts: LastSeen["accounts"]): void {
    const later = accounts.filter(({ keyId, atMs }) => atMs > (this.#atMs.get(keyId) ?? 0) && this.#gate.knows(keyId));
    if (later.length === 0) return;
    // The servers use their own accounts all the time. Only the first use of a day is saved soon, so that an idle disk can sleep.
    const isFirstOfDay = later.some(({ keyId, atMs }) => maintenanceDayAt(atMs) > maintenanceDayAt(this.#atMs.get(keyId) ?? -1));
    for (const { keyId, atMs } of later) this.#atMs.set(keyId, atMs);
    this.#revision += 1;
    if (isFirstOfDay || this.#savedRevision === undefined)
      this.#cancelSave ??= this.#runtime.timers.after(SAVE_MS, () => this.save());
  }

  list(): LastSeen {
    this.saw([]);
    const known = [...this.#atMs].filter(([keyId]) => this.#gate.knows(keyId));
    return { sinceMs: this.#sinceMs, accounts: known.map(([keyId, atMs]) => ({ keyId, atMs })) };
  }

  /** Writes what has changed. If that fails, it is tried again after the next change. */
  save(): void {
    const seen = this.list();
    if (this.#savedRevision === this.#revision) return;
    this.#savedRevision = this.#revision;
    this.#cancelSave?.();
    this.#cancelSave = undefined;
    for (const keyId of this.#atMs.keys()) if (!this.#gate.knows(keyId)) this.#atMs.delete(keyId);
    try {
      this.#file.write(seen);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#savedRevision = undefined;
      this.#runtime.log.warn("could not store when tokens were last used", { why: messageOf(error) });
    }
  }
}
