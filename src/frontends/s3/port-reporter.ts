/** Reports the ports of a gateway, the validity of their certificate, its providers and its directory to a SuperNode. */

import type { Client } from "../../client/client.ts";
import { messageOf } from "../../core/base/errors.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import type { GatewayPort } from "../../core/wire/generated/messages.ts";
import type { DirectoryWatch } from "../iam/ldap/watch.ts";
import { providerReports } from "../iam/oidc/provider-reports.ts";
import type { SingleSignOn } from "../iam/oidc/single-sign-on.ts";
import type { Validity } from "./certificate-metrics.ts";

/** SuperNodes keep the reports only in memory, so they are repeated. */
const REPORT_MS = 60_000;

export class PortReporter {
  readonly #client: Client;
  readonly #runtime: Runtime;
  readonly #ports: readonly GatewayPort[];
  readonly #sso: SingleSignOn;
  readonly #directory: DirectoryWatch | undefined;
  #cancel: Cancel = () => {};

  constructor(client: Client, runtime: Runtime, ports: readonly GatewayPort[], sso: SingleSignOn, directory?: DirectoryWatch) {
    this.#directory = directory;
    this.#sso = sso;
    this.#client = client;
    this.#runtime = runtime;
    this.#ports = ports;
  }

  /** Reports the ports with the validity of their certificate now, and then regularly. */
  report(validity: Validity | undefined): void {
    const { timers, log } = this.#runtime;
    this.#cancel();
    this.#cancel = timers.after(REPORT_MS, () => this.report(validity));
    providerReports(this.#sso)
      .then((providers) => (this.#directory === undefined ? providers : [this.#directory.report(), ...providers]))
      .then((providers) =>
        this.#client.reportPorts(this.#ports.map((port) => ({ ...port, ...validity, ...(!port.console && { providers }) }))),
      )
      .catch((error: unknown) => log.debug("the gateway's ports were not reported", { why: messageOf(error) }));
  }

  stop(): void {
    this.#cancel();
  }
}
