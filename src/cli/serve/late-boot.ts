/** Lets a server with one data directory wait for its disk and its address, which may come late at a boot. */
import { existsSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { systemCode } from "../../core/base/errors.ts";
import { isLoopback } from "../../core/base/units.ts";
import { isWildcard } from "../../core/cluster/map/hosts.ts";
import { missingMount, noteMount } from "../../host/local/expected-mounts.ts";
import type { DirectoryReport } from "../../host/supervisor/directory-report.ts";
import { clusterRootOf, SUPER } from "../../host/supervisor/up-directory.ts";
import type { Output } from "../output/output.ts";

const POLL_MS = 500;

/** Whether a server, or the cluster of `qdfs up`, has run in this directory. */
export function hasRunIn(directory: string): boolean {
  return ["identity.json", SUPER, "dn1"].some((name) => existsSync(join(clusterRootOf(directory), name)));
}

/** Waits while the directory has no data and a disk is expected there. It writes nothing into the directory. */
export async function awaitMount(output: Output, directory: string, report?: DirectoryReport): Promise<void> {
  await waitWhile(output, async () => {
    const missing = hasRunIn(directory) ? undefined : missingMount(directory);
    report?.set(missing === undefined ? undefined : { directory, fault: "unmounted", error: missing, addresses: [] });
    return missing && `waiting for the disk of ${directory}: ${missing}`;
  });
  noteMount(directory);
}

/** Waits until this machine has the hosts to listen on. At a first start it does not, because a typing error is more likely. */
export async function awaitHosts(
  output: Output,
  hosts: readonly (string | undefined)[],
  hasRun: () => boolean | Promise<boolean>,
): Promise<void> {
  for (const host of new Set(hosts)) {
    if (host === undefined || isLoopback(host) || isWildcard(host) || !(await isAbsent(host)) || !(await hasRun())) continue;
    await waitWhile(output, async () =>
      (await isAbsent(host)) ? `waiting until ${host} is an address of this machine` : undefined,
    );
  }
}

function isAbsent(host: string): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createServer().once("error", (error) =>
      resolve(/^(EADDRNOTAVAIL|ENOTFOUND|EAI_|ESERVFAIL)/.test(systemCode(error))),
    );
    probe.listen({ host, port: 0 }, () => probe.close(() => resolve(false)));
  });
}

async function waitWhile(output: Output, reason: () => Promise<string | undefined>): Promise<void> {
  let why = await reason();
  if (why === undefined) return;
  const { WaitingLog } = await import("../../host/supervisor/waiting-log.ts");
  const log = new WaitingLog((text) => output.notice(text));
  for (; why !== undefined; why = await reason()) {
    log.note("start", why);
    await Bun.sleep(POLL_MS);
  }
}
