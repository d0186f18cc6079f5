/** Keeps a command without an address on the usual store (host/supervisor/usual-store.ts), and tells its user of the others. */
import { existsSync, realpathSync } from "node:fs";
import { pinOwnCluster } from "../../client/cluster/own-cluster.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { ignoreFailure, QdfsError, withDetails } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { oneLine } from "../../core/base/text.ts";
import { SUPERNODE_PORT } from "../../core/base/units.ts";
import { askForDirectory } from "../../host/supervisor/local-machine.ts";
import { listReservedPorts, listTemporaryPorts } from "../../host/supervisor/port-ranges.ts";
import { askPort, clusterInDirectory, localAddress, PROBE_MS, userAt } from "../../host/supervisor/store-probe.ts";
import { processTimers } from "../../host/supervisor/time-limit.ts";
import { acceptAsUsual, findStoppedUsual, findUsualPort, usualIsDown } from "../../host/supervisor/usual-store.ts";
import { usualStoreFile } from "../../host/supervisor/usual-store-file.ts";
import { PORT_MAX } from "../flags/options.ts";
import type { Output } from "../output/output.ts";
import { askMap } from "./ask-map.ts";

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
  /** The store at the port of the usual one. */
  readonly usual: LocalStore;
  readonly others: readonly LocalStore[];
}

/**
 * On Linux, this makes no connection unless a server has reserved other ports, or the usual store is not at the default port. It
 * takes at most half of `timeoutMs`, and at most twice PROBE_MS.
 */
export async function findLocalStores(usualPort: number, timeoutMs = Number.POSITIVE_INFINITY): Promise<LocalStores> {
  const unknown: LocalStore = { address: localAddress(usualPort) };
  const ports = listStorePorts().filter((port) => port !== usualPort);
  if (ports.length === 0) return { usual: unknown, others: [] };
  const probeMs = Math.min(PROBE_MS, Math.ceil(timeoutMs / 4));
  const [usual = unknown, ...found] = await Promise.all([usualPort, ...ports].map((port) => probe(port, probeMs)));
  const byCluster = new Map(found.flatMap((store) => (store ? [[store.clusterId ?? store.address, store] as const] : [])));
  byCluster.delete(usual.clusterId ?? "");
  return { usual, others: [...byCluster.values()] };
}

/** A SuperNode that was started by hand reserves nothing. */
function listStorePorts(): readonly number[] {
  return [...new Set([SUPERNODE_PORT, ...listReservedPorts()])];
}

/** Returns a test for whether this time has passed without a store at this port. A store reserves its ports first. */
export function nothingStartsWithin(ms: number, port: number): () => boolean {
  const endMs = performance.now() + ms;
  return () => performance.now() >= endMs && !listReservedPorts().includes(port);
}

async function probe(port: number, timeoutMs: number): Promise<LocalStore | undefined> {
  const address = localAddress(port);
  const { clusterId, needsToken, isSilent } = await askPort(port, timeoutMs);
  // Only on Linux does a reservation show that a silent port belongs to qdfs.
  if (clusterId === undefined && !(isSilent && process.platform === "linux")) return undefined;
  const known = { address, user: await userAt(port), isTemporary: listTemporaryPorts().includes(port) };
  if (clusterId === undefined) return known;
  if (needsToken) return { ...known, clusterId, needsToken };
  const { realRuntime } = await import("../../adapters/runtime/runtime.ts");
  const reply = await withTimeout(processTimers, timeoutMs, askMap(realRuntime("quiet"), address).catch(ignoreFailure));
  const isTemporary = known.isTemporary || reply?.launch?.storeCommand === "temp";
  return { ...known, clusterId, directory: reply?.launch?.storeData, isTemporary };
}

/**
 * For a command that can cost data in the wrong store.
 * @throws QdfsError BAD_USAGE: the caller and the usual store's user together run several
 */
export function refuseToChoose({ usual, others }: LocalStores, caller = process.geteuid?.()): void {
  const stores = [usual, ...others].filter(({ user, isTemporary }) => (user === usual.user || user === caller) && !isTemporary);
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
 * Call this before using what answers at the usual store's port. From then on, this process and its children accept only that
 * cluster at these addresses. Without the ID that was `found` there, the port is asked.
 * @throws QdfsError CLUSTER_UNREACHABLE: another store answers there
 */
export async function holdToUsual(port: number, addresses: readonly string[], found?: string): Promise<void> {
  const clusterId = found ?? (await askPort(port)).clusterId;
  const findDirectory = async () => (await probe(port, PROBE_MS))?.directory || (await askForDirectory(port));
  if (clusterId !== undefined)
    await acceptAsUsual(port, clusterId, findDirectory).catch((error: unknown) => failBesideOthers(error, port));
  const meant = clusterId ?? (await findStoppedUsual())?.clusterId;
  if (meant !== undefined) pinOwnCluster(meant, addresses);
}

/** The address for a server that is given none, and that connects by itself. @throws as holdToUsual */
export async function usualAddresses(): Promise<readonly string[]> {
  const port = await findUsualPort();
  const addresses = [localAddress(port)];
  await holdToUsual(port, addresses);
  return addresses;
}

/** For a command that cannot tell which store answers it. @throws QdfsError CLUSTER_UNREACHABLE: only other stores run */
export async function refuseOtherStores(): Promise<void> {
  const port = await findUsualPort();
  await holdToUsual(port, []);
  const stopped = await findStoppedUsual();
  if (stopped !== undefined && (await findLocalStores(port)).others.length > 0)
    await failBesideOthers(usualIsDown(stopped), port);
}

/** Throws the failure of a connection to the usual store. If other stores run, the error says how to choose one of them. */
export async function failBesideOthers(error: unknown, port: number, timeoutMs?: number): Promise<never> {
  if (!(error instanceof QdfsError) || !["CLUSTER_UNREACHABLE", "ACCESS_DENIED"].includes(error.code)) throw error;
  const { usual, others } = await findLocalStores(port, timeoutMs);
  const atPort = usual.clusterId === undefined ? await probe(port, Math.min(PROBE_MS, timeoutMs ?? PROBE_MS)) : usual;
  const stopped = atPort !== undefined || others.length > 0 ? await findStoppedUsual() : undefined;
  const running = stopped !== undefined && atPort !== undefined ? [atPort, ...others] : others;
  if (running.length === 0) throw error;
  const failure = stopped === undefined ? error : usualIsDown(stopped);
  const hints = [detailsOf(failure).hint, howToReach(running), stopped && howToSwitch(running)];
  throw withDetails(failure, { hint: hints.filter(Boolean).join(".\n  ") });
}

/**
 * The address of the open store in this directory, which has no token that would name it. Undefined if there is no such store.
 * @throws QdfsError CLUSTER_UNREACHABLE: another store has its port
 */
export async function findOpenStoreIn(directory: string): Promise<string | undefined> {
  const clusterId = await clusterInDirectory(directory);
  if (!clusterId) return undefined;
  const { clusterRootOf, readChosenPort } = await import("../../host/supervisor/up-directory.ts");
  const own = readChosenPort(clusterRootOf(directory), PORT_MAX) ?? SUPERNODE_PORT;
  const ports = [...new Set([own, ...listStorePorts()])];
  const found = await Promise.all(ports.map((port) => probe(port, PROBE_MS)));
  // A copy of the directory has the same cluster ID.
  const copies = found.filter((store) => store?.clusterId === clusterId);
  const store = copies.find((one) => isSameDirectory(one?.directory, clusterRootOf(directory)) ?? true);
  if (store?.needsToken) return undefined;
  if (store === undefined && found[0] !== undefined)
    throw new QdfsError("CLUSTER_UNREACHABLE", `the store in ${oneLine(directory)} is down`, { hint: "start it again" });
  const address = store?.address ?? localAddress(own);
  pinOwnCluster(clusterId, [address]);
  return address;
}

/** Undefined if this user cannot tell. */
function isSameDirectory(a: string | undefined, b: string): boolean | undefined {
  return a !== undefined && existsSync(a) ? realpathSync(a) === realpathSync(b) : undefined;
}

function howToSwitch(running: readonly LocalStore[]): string {
  const usual = localAddress(SUPERNODE_PORT);
  return running.some(({ address }) => address === usual)
    ? `To make the store at ${usual} your usual one, run: ${shellCommand`rm ${usualStoreFile()}`}`
    : "To make another store your usual one, restart it now, or save its address or token with `qdfs cluster add`";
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
