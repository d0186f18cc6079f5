/** Checks that a cluster tells the truth: its reports during outages, and the commands that promise to wait. */
import { type Command, Commands } from "./commands.ts";
import { checkOutage, type Outage, requireRecovery } from "./outages.ts";
import type { ReportPorts } from "./ports.ts";
import { Probes } from "./probes.ts";

export interface ReportChecks {
  readonly outages: readonly Outage[];
  readonly commands: readonly Command[];
}

/** The cluster must be free of faults at the start. Resolves with the checks that were possible in it. */
export async function checkReports({ outages, commands }: ReportChecks, ports: ReportPorts): Promise<ReportChecks> {
  const probes = new Probes(ports.client, "/probes");
  await requireRecovery(probes, ports);
  for (const outage of outages) await checkOutage(outage, probes, ports);
  const operator = new Commands(probes, ports);
  const checked: Command[] = [];
  for (const command of commands) if (await operator.check(command)) checked.push(command);
  return { outages, commands: checked };
}
