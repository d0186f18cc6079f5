/** Tells the user of a command without an address which of the stores on this machine it has reached. */
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { codeOf, ignoreFailure, QdfsError, withDetails } from "../../core/base/errors.ts";
import { oneLine } from "../../core/base/text.ts";
import { SUPERNODE_PORT } from "../../core/base/units.ts";
import { listReservedPorts, listTemporaryPorts } from "../../host/supervisor/port-ranges.ts";
import { processTimers } from "../../host/supervisor/time-limit.ts";
import type { Output } from "../output/output.ts";
import { askMap } from "./ask-map.ts";

/** A store that hangs delays the commands for another store by at most twice this time. */
const PROBE_MS = 1_000;

export interface LocalStore {
  readonly address: string;
  /** It is undefined if the store has not answered in time. */
  readonly clusterId?: string;
  readonly directory?: string | undefined;
  readonly needsToken?: boolean;
  readonly isTemporary?: boolean;
  /** The user who runs it, if the system can tell. */
  readonly user?: number | undefined;
}

export interface LocalStores {
  /** The store at the default address. */
  readonly usual: LocalStore;
  readonly others: readonly LocalStore[];
}

/** On Linux, this makes no connection unless a server has reserved other ports. It takes at most half of `timeoutMs`. */
export async function findLocalStores(timeoutMs = Number.POSITIVE_INFINITY): Promise<LocalStores> {
  const unknown: LocalStore = { address: `127.0.0.1:${SUPERNODE_PORT}` };
  const ports = listReservedPorts().filter((port) => port !== SUPERNODE_PORT);
  if (ports.length === 0) return { usual: unknown, others: [] };
  const probeMs = Math.min(PROBE_MS, Math.ceil(timeoutMs / 4));
  const [usual = unknown, ...found] = await Promise.all([SUPERNODE_PORT, ...ports].map((port) => probe(port, probeMs)));
  const byCluster = new Map(found.flatMap((store) => (store ? [[store.clusterId ?? store.address, store] as const] : [])));
  byCluster.delete(usual.clusterId ?? "");
  return { usual, others: [...byCluster.values()] };
}

/** Returns a test for whether this time has passed without a store at the default address, which reserves its ports first. */
export function nothingStartsWithin(ms: number): () => boolean {
  const endMs = performance.now() + ms;
  return () => performance.now() >= endMs && !listReservedPorts().includes(SUPERNODE_PORT);
}

async function probe(port: number, timeoutMs: number): Promise<LocalStore | undefined> {
  const address = `127.0.0.1:${port}`;
  const [{ findHttpPort }, { userOfListener }, { realRuntime }] = await Promise.all([
    import("../../adapters/transport/server-hints.ts"),
    import("../../adapters/transport/owner/socket-users.ts"),
    import("../../adapters/runtime/runtime.ts"),
  ]);
  const known = {
    address,
    user: userOfListener({ address: "127.0.0.1", port }),
    isTemporary: listTemporaryPorts().includes(port),
  };
  const signal = AbortSignal.timeout(timeoutMs);
  const { clusterId, isPlain } = (await findHttpPort(address, signal).catch(() => undefined)) ?? {};
  // Only on Linux does a reservation show that a silent port belongs to qdfs.
  if (clusterId === undefined) return signal.aborted && process.platform === "linux" ? known : undefined;
  if (!isPlain) return { ...known, clusterId, needsToken: true };
  const reply = await withTimeout(processTimers, timeoutMs, askMap(realRuntime("quiet"), address).catch(ignoreFailure));
  const isTemporary = known.isTemporary || reply?.launch?.storeCommand === "temp";
  return { ...known, clusterId, directory: reply?.launch?.storeData, isTemporary };
}

/** For a command that can cost data in the wrong store. @throws QdfsError BAD_USAGE: the usual store's user runs several */
export function refuseToChoose({ usual, others }: LocalStores): void {
  const stores = [usual, ...others].filter(({ user, isTemporary }) => user === usual.user && !isTemporary);
  if (stores.length < 2) return;
  throw new QdfsError(
    "BAD_USAGE",
    `${stores.length} stores run on this machine, and the command names none, so it has done nothing`,
    {
      stores: stores.map(({ address }) => address),
      hint: stores.map(howToName).join(". "),
    },
  );
}

/** Says that the command works on the usual store, if there are others. */
export function sayReached(output: Output, { usual, others }: LocalStores): void {
  if (others.length === 0 || output.options.quiet) return;
  output.warning(`this command uses ${describe(usual)}. ${howToReach(others)}`, {
    reached: usual.address,
    otherStores: others.map(({ address }) => address),
  });
}

/**
 * Handles a failed connection to the usual store. If the command `mayTurn`, no server of that store answers, and exactly one
 * other store runs, this warns and returns its address. Otherwise it throws `error`, with a hint that names the other stores.
 */
export function turnToOther(output: Output, error: unknown, { usual, others }: LocalStores, mayTurn: boolean): string {
  const [other, second] = others;
  const isStopped = codeOf(error) === "CLUSTER_UNREACHABLE";
  if (other === undefined || !(isStopped || codeOf(error) === "ACCESS_DENIED")) throw error;
  if (!mayTurn || !isStopped || usual.clusterId !== undefined || second !== undefined || other.needsToken)
    throw withDetails(error, { hint: [detailsOf(error).hint, howToReach(others)].filter(Boolean).join(".\n  ") });
  output.warning(
    `warning: no store answers at ${usual.address}, so this command shows ${describe(other)}. ` +
      `Other commands need --supernode ${other.address}`,
    { reached: other.address, unreachable: usual.address },
  );
  return other.address;
}

function describe({ address, directory }: LocalStore): string {
  return `the store at ${address}${directory ? ` (${oneLine(directory)})` : ""}`;
}

function howToName(store: LocalStore): string {
  const secure = "set QDFS_SERVER_DIR to its data directory, or QDFS_SUPERNODE to its token";
  return `For ${describe(store)}, ${store.needsToken ? secure : `add --supernode ${store.address}`}`;
}

function howToReach(others: readonly LocalStore[]): string {
  const subject = others.length === 1 ? "Another store runs" : "Other stores run";
  return [`${subject} on this machine`, ...others.map(howToName)].join(". ");
}
