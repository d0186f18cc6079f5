/**
 * The ports of the S3 gateways and web consoles, so that `qdfs doctor` can check their HTTPS, and `qdfs share` finds a gateway.
 * Gateways are not members of the cluster. They report their ports at least once a minute.
 */

import { withoutMapping } from "../../core/base/units.ts";
import { hostOf, isLocalOnly, isWildcard } from "../../core/cluster/map/hosts.ts";
import { bestEndpoint } from "../../core/cluster/map/s3-endpoint.ts";
import { runningGateways } from "../../core/doctor/https.ts";
import { PROVIDERS_MAX } from "../../core/limits.ts";
import type { Clock } from "../../core/ports.ts";
import type { AuditWebhookReport, GatewayPort, ProviderReport, S3Endpoint } from "../../core/wire/generated/messages.ts";

/** A port that was not reported for this long is assumed to belong to a gateway that has stopped. */
const REMEMBERED_MS = 65 * 60_000;
const PORTS_MAX = 200;
/** A gateway has the S3 port, and perhaps that of a web console. */
const PORTS_PER_GATEWAY_MAX = 2;
/** The providers and the LDAP directory. */
const REPORTS_MAX = PROVIDERS_MAX + 1;
const AUDIT_WEBHOOKS_MAX = 32;
const HOST_CHARS_MAX = 255;
const URL_CHARS_MAX = 300;
const NAME_CHARS_MAX = 32;
const PROBLEM_CHARS_MAX = 300;

export class GatewayPorts {
  readonly #clock: Clock;
  /** The reported ports, keyed by address, the least recently reported first. */
  readonly #ports = new Map<string, { readonly port: GatewayPort; readonly namedMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `from` is the address of the gateway. It replaces a host such as 0.0.0.0, which would not tell gateways apart. */
  note(ports: readonly GatewayPort[], from: string): void {
    for (const given of ports.slice(0, PORTS_PER_GATEWAY_MAX)) {
      const isRemote = isWildcard(given.host) && !isLocalOnly(hostOf(from));
      const port = { ...given, host: (isRemote ? withoutMapping(hostOf(from)) : given.host).slice(0, HOST_CHARS_MAX) };
      if (given.providers !== undefined) port.providers = given.providers.slice(0, REPORTS_MAX).map(bounded);
      if (given.auditWebhooks !== undefined) port.auditWebhooks = boundedWebhooks(given.auditWebhooks);
      if (given.publicUrl) port.publicUrl = given.publicUrl.slice(0, URL_CHARS_MAX);
      if (given.region) port.region = given.region.slice(0, URL_CHARS_MAX);
      const key = `${port.host} ${port.port} ${port.console}`;
      this.#ports.delete(key);
      this.#ports.set(key, { port, namedMs: this.#clock.monotonicMs() });
    }
    for (const key of this.#ports.keys()) if (this.#ports.size > PORTS_MAX) this.#ports.delete(key);
  }

  list(): readonly GatewayPort[] {
    const nowMs = this.#clock.monotonicMs();
    const aged = [...this.#ports.values()].map(({ port, namedMs }) => ({ ...port, ageMs: Math.round(nowMs - namedMs) }));
    return aged.filter(({ ageMs }) => ageMs < REMEMBERED_MS);
  }

  /** The gateway for links. One that reports no region is left out. */
  endpoint(): S3Endpoint | undefined {
    return bestEndpoint(
      runningGateways(this.list()).flatMap(({ host, port, tls, publicUrl = "", region, ageMs = 0 }) =>
        region ? { host, port, tls, publicUrl, region, ageMs } : [],
      ),
    );
  }
}

function bounded({ name, fingerprint, problem }: ProviderReport): ProviderReport {
  return {
    name: name.slice(0, NAME_CHARS_MAX),
    fingerprint: fingerprint.slice(0, NAME_CHARS_MAX),
    problem: problem.slice(0, PROBLEM_CHARS_MAX),
  };
}

function boundedWebhooks(reports: readonly AuditWebhookReport[]): readonly AuditWebhookReport[] {
  return reports
    .slice(0, AUDIT_WEBHOOKS_MAX)
    .map((one) => ({ ...one, name: one.name.slice(0, NAME_CHARS_MAX), problem: one.problem.slice(0, PROBLEM_CHARS_MAX) }));
}
