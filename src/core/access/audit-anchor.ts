/**
 * Sends the last hash of the SuperNode's audit log to a place that its operators cannot change. The log has the hashes of all
 * other servers (audit-log.ts), so from then on nobody can rewrite any log undetected.
 */
import { messageOf } from "../base/errors.ts";
import { isoTime } from "../base/units.ts";
import type { Cancel, Runtime } from "../ports.ts";
import { anchorLine } from "./audit-chain.ts";
import type { AuditLog } from "./audit-log.ts";

const EVERY_MS = 60_000;

export class AuditAnchor {
  readonly #runtime: Runtime;
  readonly #server: string;
  readonly #log: AuditLog;
  readonly #send: (line: string) => Promise<void>;
  #cancel: Cancel = () => {};
  #sentBatch = 0;
  #trouble = "";

  /** `server`: whose log it is. `send` rejects if the line has not arrived. */
  constructor(runtime: Runtime, server: string, log: AuditLog, send: (line: string) => Promise<void>) {
    this.#runtime = runtime;
    this.#server = server;
    this.#log = log;
    this.#send = send;
    this.#sendLater();
  }

  /** Why the last hash could not be delivered. Empty if it was delivered. */
  get trouble(): string {
    return this.#trouble;
  }

  /** Sends the last hash now, and then stops sending. */
  async stop(): Promise<void> {
    this.#cancel();
    await this.#sendNow();
  }

  /** Stops without sending. */
  cancel(): void {
    this.#cancel();
  }

  #sendLater(): void {
    this.#cancel = this.#runtime.timers.after(EVERY_MS, () => {
      this.#sendLater();
      void this.#sendNow();
    });
  }

  async #sendNow(): Promise<void> {
    const { sealed } = this.#log;
    if (sealed.batch === this.#sentBatch) return;
    try {
      await this.#send(anchorLine(isoTime(this.#runtime.clock.wallMs()) ?? "", this.#server, sealed));
      this.#sentBatch = sealed.batch;
      this.#trouble = "";
    } catch (error) {
      this.#trouble = `the hash of the audit log could not be sent (--audit-anchor): ${messageOf(error)}`;
    }
  }
}
