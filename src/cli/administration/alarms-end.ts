/** Lets a command that ends alarms of DataNodes wait until the SuperNode knows that. */
import type { Client } from "../../client/client.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { type AlarmKind, alarmAbout } from "../../core/cluster/health/alarm.ts";
import { processTimers } from "../../host/supervisor/time-limit.ts";

const POLL_MS = 300;
/** A DataNode updates its alarms, and then sends them with a heartbeat. That usually takes a second. */
const ALARMS_MS = 6_000;

/**
 * Waits until the SuperNode has heard that these alarms have ended. Otherwise a `qdfs doctor` or a backup that follows at once
 * would still act on them. The result of the caller's command stands even if an alarm stays, or no SuperNode answers.
 */
export async function untilAlarmsEnd(
  client: Client,
  nodes: readonly NodeNumber[],
  ...kinds: readonly AlarmKind[]
): Promise<void> {
  const endMs = performance.now() + ALARMS_MS;
  while (performance.now() < endMs) {
    const status = await withTimeout(processTimers, endMs - performance.now(), client.status().catch(ignoreFailure));
    if (!nodes.some((node) => alarmAbout(status, node, ...kinds))) return;
    await Bun.sleep(POLL_MS);
  }
}
