/** Checks the stored people against the directory again and again, and says how that goes. One gateway of each port runs it. */
import { createHash } from "node:crypto";
import { isExpected, messageOf } from "../../../core/base/errors.ts";
import { signingTimeMs } from "../../../core/cluster/time/running-time.ts";
import { LDAP_REPORT_NAME } from "../../../core/doctor/providers.ts";
import { LDAP_CHECK_MS } from "../../../core/limits.ts";
import type { Cancel, Runtime } from "../../../core/ports.ts";
import type { ProviderReport } from "../../../core/wire/generated/messages.ts";
import { unusedAmong } from "../users/ldap-people.ts";
import { PeopleCheck } from "./people-check.ts";
import type { LdapSignOn } from "./sign-on.ts";

/** A check that has failed is repeated sooner, so that a short fault does not let a leaver stay. */
const RETRY_MS = 10_000;
/** If checks take longer than this, they follow each other too slowly to end access within 90 s. */
const SLOW_MS = 80_000;
const PAUSE_MS_MIN = 1_000;

export class DirectoryWatch {
  /** Why the latest check was not complete. */
  problem: string | undefined;
  /** When the latest complete check began, Unix epoch. */
  checkedAtMs: number | undefined;
  readonly #ldap: LdapSignOn;
  readonly #runtime: Runtime;
  readonly #onChange: () => void;
  #cancel: Cancel = () => {};
  #isStopped = false;

  /** `onChange` is called when a problem begins, changes or ends. */
  constructor(ldap: LdapSignOn, onChange: () => void = () => {}) {
    this.#ldap = ldap;
    this.#runtime = ldap.runtime;
    this.#onChange = onChange;
  }

  start(): void {
    const { tls, skipsVerify } = this.#ldap.config;
    if (tls === "off") this.#runtime.log.warn("passwords travel to the LDAP directory without TLS");
    else if (skipsVerify) this.#runtime.log.warn("the certificate of the LDAP directory is not verified");
    void this.#checkRegularly();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  /** For `qdfs doctor`. The fingerprint covers the settings that decide who exists and who is in which group. */
  report(): ProviderReport {
    const { userBases, userFilter, groupBases, groupFilter } = this.#ldap.config;
    const settings = JSON.stringify([userBases, userFilter, groupBases, groupFilter]);
    const last =
      this.checkedAtMs === undefined ? "none since the start" : new Date(this.checkedAtMs).toISOString().replace(/\.\d+/, "");
    return {
      name: LDAP_REPORT_NAME,
      fingerprint: createHash("sha256").update(settings).digest("hex").slice(0, 8),
      problem: this.problem === undefined ? "" : `Last complete check: ${last}. ${this.problem}`,
    };
  }

  /** Runs one check, and notes its outcome. */
  async check(): Promise<void> {
    const { clock, log } = this.#runtime;
    const [atMs, beganMs] = [clock.wallMs(), clock.monotonicMs()];
    let problem = await this.#compare().catch((error: unknown) => {
      if (!isExpected(error)) throw error;
      return messageOf(error);
    });
    if (this.#isStopped) return;
    if (problem === undefined) this.checkedAtMs = atMs;
    if (clock.monotonicMs() - beganMs > SLOW_MS)
      problem ??= `A check takes more than ${SLOW_MS / 1_000} s. Index the attributes that the filters compare.`;
    if (problem === this.problem) return;
    if (problem === undefined) log.info("the LDAP directory works again");
    else log.warn("the people of the LDAP directory cannot be checked", { why: problem });
    this.problem = problem;
    this.#onChange();
  }

  async #checkRegularly(): Promise<void> {
    const { clock, timers } = this.#runtime;
    const [beganMs, checkedBefore] = [clock.monotonicMs(), this.problem === undefined];
    await this.check();
    if (this.#isStopped) return;
    // Only the first repetition comes sooner, because a lasting refusal must not multiply the load on the directory.
    const periodMs = checkedBefore && this.problem !== undefined ? RETRY_MS : LDAP_CHECK_MS;
    const pauseMs = Math.max(PAUSE_MS_MIN, beganMs + periodMs - clock.monotonicMs());
    this.#cancel = timers.after(pauseMs, () => void this.#checkRegularly());
  }

  /** Returns the problem if the directory has refused some searches. */
  async #compare(): Promise<string | undefined> {
    const { source, directory, writer } = this.#ldap;
    const { users } = await source.users();
    const check = new PeopleCheck(writer, this.#runtime, () => this.#isStopped);
    try {
      await directory.searching(async (searches) => {
        await check.run(searches, [...(users.ldap?.people.values() ?? [])]);
        await check.bind(searches, [...(users.ldap?.mappings.values() ?? [])]);
      });
    } finally {
      await check.stored();
    }
    const hasUnused = unusedAmong(users, signingTimeMs(this.#runtime.clock)).length > 0;
    if (hasUnused && !this.#isStopped) await writer.write((editor) => editor.forgetUnused());
    return check.refusals.map(({ message }) => message).sort()[0];
  }
}
