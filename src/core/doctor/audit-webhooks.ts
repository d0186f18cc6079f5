/** Findings about the audit webhooks of the gateways. */
import { oneLine } from "../base/text.ts";
import { DAY_MS } from "../base/units.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import { formatPort, runningGateways } from "./https.ts";
import type { Observations } from "./observations.ts";

const MANUAL = "docs/operations/monitoring.md#the-audit-webhook";

export function auditWebhookFindings({ gatewayPorts = [] }: Observations): readonly DoctorFinding[] {
  const reports = runningGateways(gatewayPorts).flatMap((port) =>
    (port.auditWebhooks ?? []).map((report) => ({ ...report, where: `${formatPort(port)}, webhook ${report.name}` })),
  );
  const findings: DoctorFinding[] = [];
  const failing = reports.filter(({ problem }) => problem !== "");
  if (failing.length > 0) {
    const examples = failing.map(({ where, problem }) => oneLine(`${where}: ${problem}`));
    const fix = [`# correct the collector or the settings (${MANUAL}); gateways keep trying`];
    const what = "an audit webhook fails, so its entries wait, and are dropped when the queue is full";
    findings.push(finding("audit-webhook-fails", "warning", what, { examples, fix }));
  }
  const lossy = reports.filter(({ dropped }) => dropped > 0);
  if (lossy.length > 0) {
    const examples = lossy.map(({ where, dropped }) => oneLine(`${where}: ${dropped} dropped since the gateway's start`));
    const fix = [`# the gateway's log says why; a faster collector, larger batches or a queue on disk can help (${MANUAL})`];
    // Nothing brings the entries back, so an old loss must not keep a cluster from counting as healthy.
    const severity = lossy.some(({ droppedAgoMs }) => droppedAgoMs < DAY_MS) ? "warning" : "note";
    findings.push(finding("audit-webhook-dropped", severity, "entries for an audit webhook were dropped", { examples, fix }));
  }
  return findings;
}
