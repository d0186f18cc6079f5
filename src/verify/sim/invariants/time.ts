/** P59, as a client sees it: new versions get the true time, and no version can be discarded before its lock has truly ended. */

import type { Client } from "../../../client/client.ts";
import { sleep } from "../../../core/base/concurrency/sleep.ts";
import { ignoreFailure, messageOf } from "../../../core/base/errors.ts";
import { formatDuration } from "../../../core/base/units.ts";
import { LOCK } from "../../../core/cluster/retention/locks.ts";
import { VOTING_MACHINES_MIN } from "../../../core/cluster/time/agreement.ts";
import { CLOCK_AGREEMENT_MS } from "../../../core/limits.ts";
import type { SimCluster } from "../cluster.ts";
import type { Violations } from "../violation.ts";

/** Longer than any run without a pause of the machines. */
const LOCKED_MS = 3_600_000;
const PAUSE_MS = 150;
/** By then, the SuperNode has noticed a DataNode's absence. It is well below the minute for which a new disk may wait. */
const FIRST_WRITE_MS = 15_000;

/** Starts a cluster whose first DataNode has joined, but stays away until the others have stored a file. */
export function startWithoutFirst(cluster: SimCluster, violations: Violations): void {
  const { runtime, dataHosts } = cluster;
  let isWritten = false;
  cluster.startAll(dataHosts.slice(1));
  const write = async (client: Client | undefined): Promise<void> => {
    isWritten = (await client?.put("/first", new Uint8Array(1)).catch(ignoreFailure)) !== undefined;
  };
  cluster.startClient("client-first", (client) => void write(client), FIRST_WRITE_MS);
  runtime.advanceUntil(() => isWritten, FIRST_WRITE_MS);
  violations.check(isWritten, "P59", () => "a DataNode that has never held data holds up the first write");
  cluster.startDataNodes(dataHosts.slice(0, 1));
}

/** Starts a client that keeps writing locked files, and tries to discard each, until `isOver`. */
export function checkTimeDuring(cluster: SimCluster, violations: Violations, isOver: () => boolean): void {
  const { clock, timers } = cluster.runtime;
  // Without a majority to ask, a clock that is ahead may be right. P59 then takes the later time, which expires nothing early.
  const mayBeLater = new Set(cluster.dataHosts.map(({ wall }) => wall)).size < VOTING_MACHINES_MIN;

  const check = async (client: Client, path: string): Promise<void> => {
    const beganMs = clock.wallMs();
    const lock = { [LOCK.MODE]: "COMPLIANCE", [LOCK.UNTIL]: new Date(beganMs + LOCKED_MS).toISOString() };
    await client.put(path, new Uint8Array(1), { headers: () => lock });
    const [stored] = await client.versions(path);
    if (stored === undefined) return violations.found("P59", `the locked version of ${path} is gone`);
    const earlyMs = beganMs - stored.writtenAtMs;
    const wrongMs = mayBeLater ? earlyMs : Math.max(earlyMs, stored.writtenAtMs - clock.wallMs());
    violations.check(wrongMs <= CLOCK_AGREEMENT_MS, "P59", () => `the time of ${path} is wrong by ${formatDuration(wrongMs)}`);
    await client.removeVersion(path, { version: stored.version, random: stored.operation.random });
    violations.check(clock.wallMs() >= beganMs + LOCKED_MS, "P59", () => `${path} was discarded before the end of its lock`);
  };
  const keepChecking = async (client: Client): Promise<void> => {
    for (let count = 0; !isOver(); count += 1) {
      await check(client, `/locked-${count}`).catch(ignoreFailure);
      await sleep(timers, PAUSE_MS);
    }
  };
  cluster.startClient("client-time", (client) => {
    if (client === undefined) return;
    keepChecking(client).catch((error: unknown) => violations.found("bug", `a check of the time ended with ${messageOf(error)}`));
  });
}
