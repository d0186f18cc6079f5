/**
 * When a supervisor is killed, its servers drain before they exit. A restart may come sooner than that, so it waits for them.
 * It cannot tell them from the servers of a supervisor that still runs, so the wait is short.
 */
import { join } from "node:path";
import type { Reporter } from "../../core/base/reporter.ts";
import { superNodeDirectories } from "./up-supernodes.ts";

/** How long the servers of a previous start may still hold their directories and ports. */
export const LEFTOVER_MS = 10_000;
const POLL_MS = 50;

/** Waits until the directories of this start are unlocked. If one stays locked, its server reports that when it starts. */
export async function awaitLeftoverServers(output: Reporter, dataDir: string, nodes: number): Promise<void> {
  const { isLocked } = await import("../../adapters/storage/data-dir.ts");
  const names = [...superNodeDirectories(dataDir), ...Array.from({ length: nodes }, (_, index) => `dn${index + 1}`)];
  const findLocked = (): string | undefined => names.map((name) => join(dataDir, name)).find(isLocked);
  const locked = findLocked();
  if (locked === undefined) return;
  output.notice(`${locked} is locked; waiting up to ${LEFTOVER_MS / 1000} s in case its server is stopping`);
  const endMs = performance.now() + LEFTOVER_MS;
  while (performance.now() < endMs && findLocked() !== undefined) await Bun.sleep(POLL_MS);
}
