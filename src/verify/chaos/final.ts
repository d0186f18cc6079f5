/**
 * Checks at the end of a run, after all faults: the cluster is healthy, reads and the listing agree, and files that were already
 * checked have not changed.
 */

import { poll } from "../../client/admin/replace.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { isLeaderless } from "../../core/cluster/map/supernodes.ts";
import type { Runtime } from "../../core/ports.ts";
import { NodeState } from "../../core/wire/generated/messages.ts";
import { valueIdOf } from "./contents.ts";
import type { FileFate } from "./judge.ts";
import type { ChaosClient } from "./workload.ts";

const POLL_MS = 200;
const READS_IN_FLIGHT = 16;
/** For a moment, a listing may report that something may be missing. */
const LISTING_TIMEOUT_MS = 15_000;

/** Resolves with undefined once the cluster is healthy, or with what is wrong after `timeoutMs`. */
export async function whole(client: ChaosClient, runtime: Runtime, timeoutMs: number): Promise<string | undefined> {
  const untilMs = runtime.clock.monotonicMs() + timeoutMs;
  for (;;) {
    const wrong = await whatIsWrong(client);
    if (wrong === undefined || runtime.clock.monotonicMs() > untilMs) return wrong;
    await sleep(runtime.timers, POLL_MS);
  }
}

async function whatIsWrong(client: ChaosClient): Promise<string | undefined> {
  try {
    const status = await client.status();
    const { state, nodes, alarms, supernodes = [] } = status;
    if (isLeaderless(status) || supernodes.some(({ up }) => !up)) return `the SuperNodes are not whole: ${alarms.join("; ")}`;
    const away = nodes.filter(({ node }) => node.state !== NodeState.UP).length;
    if (state === "ok" && away === 0 && nodes.every(({ catchingUp }) => catchingUp === 0)) return undefined;
    return `the cluster is ${state}: ${alarms.join("; ")}`;
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return messageOf(error);
  }
}

/** Has every DataNode scrub its data twice. The first pass repairs, so the second must find nothing. Returns what is wrong. */
export async function badCopies(client: ChaosClient, runtime: Runtime, timeoutMs: number): Promise<readonly string[]> {
  const nodes = client.map.nodes.map(({ number }) => number);
  await Promise.all(nodes.map((node) => scrubbed(client, runtime, node, timeoutMs)));
  const again = await Promise.all(nodes.map((node) => scrubbed(client, runtime, node, timeoutMs)));
  return again.filter((wrong) => wrong !== undefined);
}

/** Runs one scrub pass on one node. Returns what it found, in words. */
async function scrubbed(client: ChaosClient, runtime: Runtime, node: number, timeoutMs: number): Promise<string | undefined> {
  const untilMs = runtime.clock.monotonicMs() + timeoutMs;
  // Like `qdfs scrub`, this asks a busy DataNode again. One that stays silent fails the check at the same deadline.
  const ask = (start: boolean) => poll({ runtime }, untilMs - runtime.clock.monotonicMs(), () => client.scrub(node, { start }));
  const { pass } = await ask(true);
  for (;;) {
    const { node: name, running, pass: now, untried, found, unrepaired, findings } = await ask(false);
    const example = findings.find(({ repaired }) => !repaired) ?? findings[0];
    const words = `${name} has ${unrepaired} bad or missing copies, and found ${found}: ${example?.what} ${example?.name} of ${example?.path}: ${example?.why}`;
    if (now >= pass && !running && untried === 0 && unrepaired === 0) return found === 0 ? undefined : words;
    if (runtime.clock.monotonicMs() > untilMs) return `${timeoutMs / 1000} s after the scrub began ${words}`;
    await sleep(runtime.timers, POLL_MS);
  }
}

/** Reads every file again. Compares it with its state when it was checked, and with a listing. Returns what is wrong. */
export async function compareAll(
  client: ChaosClient,
  runtime: Runtime,
  directory: Path,
  fates: ReadonlyMap<Path, FileFate>,
): Promise<readonly string[]> {
  const wrong: string[] = [];
  const live = new Map<Path, number>();
  const entries = fates.entries();
  const worker = async () => {
    for (const [path, fate] of entries) {
      const now = await readNow(client, path);
      if (typeof now === "string") wrong.push(now);
      else {
        if (now !== null) live.set(path, now.version);
        if (!explained(fate, now)) wrong.push(formatChange(path, fate, now));
      }
    }
  };
  await Promise.all(Array.from({ length: READS_IN_FLIGHT }, worker));
  return [...wrong, ...(await compareListing(client, runtime, directory, live))];
}

type Now = { readonly version: number; readonly valueId: string | null } | null;

async function readNow(client: ChaosClient, path: Path): Promise<Now | string> {
  try {
    const { version, bytes } = await client.read(path);
    return { version: version.version, valueId: valueIdOf(bytes) };
  } catch (error) {
    if (codeOf(error) === "NOT_FOUND") return null;
    if (!isOperatingFailure(error)) throw error;
    return `${path} cannot be read although all faults are over: ${messageOf(error)}`;
  }
}

/**
 * True if only changes with an unknown outcome can have happened since the file was checked. These may take effect at any time.
 */
export function explained({ version, valueId, open }: FileFate, now: Now): boolean {
  if (now === null) return version === null || open.includes(null);
  if (now.version === version) return now.valueId === valueId;
  return now.version > (version ?? 0) && open.includes(now.valueId);
}

function formatChange(path: Path, { version, valueId }: FileFate, now: Now): string {
  const was = version === null ? "absent" : `version ${version} (${valueId})`;
  const is = now === null ? "absent" : `version ${now.version} (${now.valueId})`;
  return `${path}: was ${was} when it was checked and is ${is} at the end, but no operation explains that`;
}

async function compareListing(
  client: ChaosClient,
  runtime: Runtime,
  directory: Path,
  live: ReadonlyMap<Path, number>,
): Promise<readonly string[]> {
  const untilMs = runtime.clock.monotonicMs() + LISTING_TIMEOUT_MS;
  for (;;) {
    const listing = client.list(directory, { recursive: true, allowIncomplete: true });
    const listed = new Map<Path, number>();
    let incomplete: string;
    try {
      for await (const { path, version, directory: isDirectory } of listing) if (!isDirectory) listed.set(path, version);
      ({ incomplete } = listing);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      incomplete = messageOf(error);
    }
    if (incomplete === "") return differences(listed, live);
    if (runtime.clock.monotonicMs() > untilMs)
      return [`the listing stays incomplete although all faults are over: ${incomplete}`];
    await sleep(runtime.timers, POLL_MS);
  }
}

export function differences(listed: ReadonlyMap<Path, number>, live: ReadonlyMap<Path, number>): readonly string[] {
  const words = (version: number | undefined) => (version === undefined ? "absent" : `version ${version}`);
  return [...new Set([...listed.keys(), ...live.keys()])]
    .filter((path) => listed.get(path) !== live.get(path))
    .map(
      (path) => `${path}: ${words(listed.get(path))} in the final listing, ${words(live.get(path))} in the strong read before it`,
    );
}
