/** Findings about the ports of gateways: plain HTTP, and certificates that clients refuse or soon will. */
import { formatAddress, formatDuration, formatTime, isLoopback } from "../base/units.ts";
import type { ObservedMap } from "../cluster/health/health.ts";
import type { GatewayPort } from "../wire/generated/messages.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import { helmUpgrade, wayOf } from "./launch.ts";
import type { Observations } from "./observations.ts";

/** A certificate is reported this long before it expires, but only in the last fifth of its life, when its renewal is overdue. */
const CERTIFICATE_ENDS_MS = 14 * 24 * 3_600_000;
/** A gateway reports its certificate every minute. After this long without a report, it has probably stopped. */
const REPORTED_MS = 3 * 60_000;
const RENEW = "# renew the files of --tls-cert and --tls-key; the gateway loads them within seconds, or logs why it cannot";
const RENEW_SECRET = "# renew the certificate in the Secret that gateway.tlsSecret names; the gateways need no restart";

export function httpsFindings({ gatewayPorts = [], wallMs, map }: Observations): readonly DoctorFinding[] {
  const renewal = [wayOf(map) === "chart" ? RENEW_SECRET : RENEW];
  // A web console has the certificate of its gateway.
  const certificates = runningGateways(gatewayPorts).flatMap((port) => certificateFinding(port, wallMs, renewal) ?? []);
  return [...certificates, ...plainHttp(map, latestReports(gatewayPorts))];
}

/** The S3 ports that were reported recently. */
export function runningGateways(ports: readonly GatewayPort[]): readonly GatewayPort[] {
  return latestReports(ports).filter(({ console: isConsole, ageMs = 0 }) => !isConsole && ageMs < REPORTED_MS);
}

/** If SuperNodes differ about a port, the latest report counts. */
function latestReports(ports: readonly GatewayPort[]): readonly GatewayPort[] {
  const oldestFirst = ports.toSorted((a, b) => (b.ageMs ?? 0) - (a.ageMs ?? 0));
  return [...new Map(oldestFirst.map((port) => [formatPort(port), port])).values()];
}

function certificateFinding(port: GatewayPort, nowMs: number, fix: readonly string[]): DoctorFinding | undefined {
  const { validFromMs = 0, validUntilMs = 0 } = port;
  if (validUntilMs === 0) return undefined;
  const subject = `the HTTPS certificate of ${formatPort(port)}`;
  const leftMs = validUntilMs - nowMs;
  if (leftMs < 0 || nowMs < validFromMs) {
    const why = leftMs < 0 ? `expired at ${formatTime(validUntilMs)}` : `is not valid before ${formatTime(validFromMs)}`;
    return finding("certificate-invalid", "critical", `${subject} ${why}, so clients refuse it`, { fix });
  }
  if (leftMs >= Math.min(CERTIFICATE_ENDS_MS, (validUntilMs - validFromMs) / 5)) return undefined;
  return finding("certificate-ends", "warning", `${subject} expires in ${formatDuration(leftMs)}`, { fix });
}

/** This is only a note, because a reverse proxy may provide TLS. */
function plainHttp(map: ObservedMap, ports: readonly GatewayPort[]): readonly DoctorFinding[] {
  const examples = ports.filter(({ tls, host }) => !tls && !isLoopback(host)).map(formatPort);
  if (examples.length === 0) return [];
  const what =
    "objects and sign-ins cross the network unencrypted: these ports use plain HTTP, and other machines can reach them";
  const step =
    wayOf(map) === "chart"
      ? `${helmUpgrade(map, "gateway.tlsSecret=SECRET")}   # a Secret of type kubernetes.io/tls`
      : "qdfs s3 --tls-cert FILE --tls-key FILE   # or add these flags to `qdfs up` or `qdfs server`";
  const fix = [`${step}; not needed behind a TLS proxy`];
  return [finding("plain-http", "note", what, { examples, fix })];
}

export function formatPort({ host, port, console: isConsole }: GatewayPort): string {
  return `${isConsole ? "the web console" : "S3"} at ${port === 0 ? host : formatAddress(host, port)}`;
}
