/**
 * Reports the ports of a gateway, the validity of their certificate, its providers, directory and audit webhooks to a SuperNode.
 */

import { messageOf } from "../../core/base/errors.ts";
import { REPORT_WAIT_MS } from "../../core/limits.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import type { GatewayPort, ProviderReport } from "../../core/wire/generated/messages.ts";
import { missingDirectoryReport } from "../iam/ldap/missing-report.ts";
import type { DirectoryWatch } from "../iam/ldap/watch.ts";
import { providerReports } from "../iam/oidc/provider-reports.ts";
import type { SingleSignOn } from "../iam/oidc/single-sign-on.ts";
import type { Validity } from "./certificate-metrics.ts";
import type { AuditWebhooks } from "./log/audit-webhook/audit-webhooks.ts";
import type { SuperNodeLink } from "./supernode-link.ts";

/** SuperNodes keep the reports only in memory, so they are repeated. Each one replaces the last before that is answered. */
const REPORT_MS = REPORT_WAIT_MS - 2_000;

export class PortReporter {
  readonly #link: SuperNodeLink;
  readonly #runtime: Runtime;
  readonly #ports: readonly GatewayPort[];
  readonly #sso: SingleSignOn;
  readonly #directory: DirectoryWatch | undefined;
  readonly #audit: Pick<AuditWebhooks, "reports"> | undefined;
  #cancel: Cancel = () => {};
  #missingDirectory: ProviderReport | undefined;
  #isStopped = false;

  constructor(
    link: SuperNodeLink,
    runtime: Runtime,
    ports: readonly GatewayPort[],
    sso: SingleSignOn,
    directory?: DirectoryWatch,
    audit?: Pick<AuditWebhooks, "reports">,
  ) {
    this.#audit = audit;
    this.#directory = directory;
    this.#sso = sso;
    this.#link = link;
    this.#runtime = runtime;
    this.#ports = ports;
  }

  /** Reports the ports with the validity of their certificate now, and then regularly. */
  report(validity: Validity | undefined): void {
    const { timers, log } = this.#runtime;
    this.#cancel();
    this.#cancel = timers.after(REPORT_MS, () => this.report(validity));
    const audit = this.#audit && { auditWebhooks: this.#audit.reports() };
    providerReports(this.#sso)
      .then((providers) => [this.#directory?.report() ?? this.#missingDirectory ?? [], providers].flat())
      .then((providers) =>
        this.#link.report(this.#ports.map((port) => ({ ...port, ...validity, ...(!port.console && { providers, ...audit }) }))),
      )
      .then(() => this.#noteMissingDirectory(validity))
      .catch((error: unknown) => log.debug("the gateway's ports were not reported", { why: messageOf(error) }));
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  /** This follows a report, so that the ports never wait for the users to be read. */
  async #noteMissingDirectory(validity: Validity | undefined): Promise<void> {
    if (this.#directory !== undefined || this.#isStopped) return;
    const { clock, log } = this.#runtime;
    const missing = missingDirectoryReport((await this.#sso.source.users()).users, clock.wallMs());
    if (missing?.problem === this.#missingDirectory?.problem || this.#isStopped) return;
    if (this.#missingDirectory === undefined)
      log.warn("the keys of the LDAP directory's people are refused, because --ldap is not given");
    this.#missingDirectory = missing;
    this.report(validity);
  }
}
