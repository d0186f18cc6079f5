/**
 * Decides which store of this machine a command means if it names none. That is the user's *usual* store: the last one that a
 * command has reached without naming it, or one that the user has started while that was down. A port does not identify a store,
 * because any user's next store can take it. Without a usual store, the one at the default port becomes it.
 */
import { type Stats, statSync } from "node:fs";
import { resolve } from "node:path";
import { QdfsError, systemCode } from "../../core/base/errors.ts";
import { oneLine } from "../../core/base/text.ts";
import { SUPERNODE_PORT } from "../../core/base/units.ts";
import { PARENT_ENV } from "./child-protocol.ts";
import { listReservedPorts, listTemporaryPorts } from "./port-ranges.ts";
import { askPort, clusterInDirectory, localAddress, userAt } from "./store-probe.ts";
import {
  type KnownStore,
  type KnownStores,
  nearestExisting,
  readKnownStores,
  usualStoreFile,
  writeKnownStores,
} from "./usual-store-file.ts";

/** The port at which a command looks for the usual store. This makes no connection if all known stores have the default port. */
export async function findUsualPort(): Promise<number> {
  const { trial, reached, started } = readKnownStores();
  // `reached` comes before `started`, so that the order in which two stores start after a reboot does not matter.
  const known = [trial, reached, started].filter((store) => store !== undefined);
  if (known.every(({ port }) => port === SUPERNODE_PORT)) return SUPERNODE_PORT;
  for (const store of known) if (await isRunning(store)) return store.port;
  for (const store of awaited({ reached, started }))
    if (!(await isDeleted(store)) || (await isRunning({ port: store.port, user: store.user }))) return store.port;
  return SUPERNODE_PORT;
}

/** The stores that commands wait for while they are down. A trial that has ended and a start that has failed do not count. */
function awaited({ reached, started }: KnownStores): readonly KnownStore[] {
  return [started, reached].filter((store): store is KnownStore => store?.clusterId !== undefined);
}

/** The usual store, if it does not run. */
export async function findStoppedUsual(): Promise<KnownStore | undefined> {
  const { trial, reached, started } = readKnownStores();
  for (const store of [trial, reached, started]) if (store !== undefined && (await isRunning(store))) return undefined;
  for (const store of awaited({ reached, started })) if (!(await isDeleted(store))) return store;
  return undefined;
}

/**
 * Call this when a command that names no store has found one, and before it uses it. That store is the usual one from now on.
 * @throws QdfsError CLUSTER_UNREACHABLE: it is another store than the usual one
 */
export async function acceptAsUsual(
  port: number,
  clusterId: string,
  findDirectory: () => Promise<string | undefined>,
): Promise<void> {
  const known = readKnownStores();
  const { trial, reached, started } = known;
  const found = { port, clusterId, user: await userAt(port) };
  const same = [trial, reached, started].find((store) => store !== undefined && isSame(store, found));
  if (same === undefined) for (const store of awaited(known)) if (!(await isReplacedBy(store, found))) throw usualIsDown(store);
  const isCurrent = same?.clusterId === clusterId && (found.user ?? same.user) === same.user;
  if (isCurrent && (same === trial || (same === reached && (trial ?? started) === undefined))) return;
  const store = isCurrent ? same : await withDevice({ ...found, directory: (await findDirectory()) || same?.directory });
  writeKnownStores(listTemporaryPorts().includes(port) ? { ...known, trial: store } : { reached: store });
}

export function usualIsDown(store: KnownStore): QdfsError {
  const where = `${localAddress(store.port)}${store.directory ? ` (${oneLine(store.directory)})` : ""}`;
  const message = `your usual store, at ${where}, is down, and a command does not use another one in its place`;
  return new QdfsError("CLUSTER_UNREACHABLE", message, { usualStore: localAddress(store.port), hint: "start it again" });
}

export interface StartingStore {
  readonly port: number;
  readonly directories: readonly string[];
  readonly isTemporary?: boolean;
}

/**
 * Makes a store the usual one if that is down. Call this before the store listens, because a script may run its first command at
 * once. The result takes the cluster's ID when that is known.
 */
export async function noteStart(starting: StartingStore): Promise<(clusterId: string | undefined) => Promise<void>> {
  if (!(await becomesUsual(starting))) return async () => {};
  const { port, directories, isTemporary } = starting;
  const slot = isTemporary ? "trial" : "started";
  const store = { port, user: process.geteuid?.(), directory: directories[0] && resolve(directories[0]) };
  const known = readKnownStores();
  writeKnownStores({ ...known, trial: known.trial?.port === port ? undefined : known.trial, [slot]: store });
  return async (clusterId) => {
    const ready = await withDevice({ ...store, clusterId });
    const current = readKnownStores();
    const isReached = clusterId !== undefined && current.reached !== undefined && isSame(current.reached, ready);
    // The store that was reached may have moved to another directory.
    if (isReached) writeKnownStores({ ...current, reached: ready, [slot]: undefined });
    else if (current[slot]?.port === port) writeKnownStores({ ...current, [slot]: ready });
  };
}

async function becomesUsual({ port, directories, isTemporary }: StartingStore): Promise<boolean> {
  // Such a store was started by another program, which tells its own commands the address.
  if (port === 0 || process.env[PARENT_ENV] !== undefined) return false;
  // The directory of a new store must stay empty.
  if (directories.some((directory) => usualStoreFile().startsWith(`${resolve(directory)}/`))) return false;
  // This start is going to fail.
  if (!(await (await import("./former-port.ts")).isPortFree(port))) return false;
  const { trial, reached, started } = readKnownStores();
  if (reached === undefined && port === SUPERNODE_PORT && !isTemporary) return true;
  const rivals = [reached, started, isTemporary ? trial : undefined].filter((store) => store !== undefined);
  // Until there is a usual store, the one at the default port counts, if this user can use it.
  if ((reached ?? started) === undefined && (isTemporary || !listTemporaryPorts().includes(SUPERNODE_PORT)))
    rivals.push({ port: SUPERNODE_PORT, user: process.geteuid?.() || undefined });
  for (const store of rivals) if (store.port !== port && (await isRunning(store))) return false;
  return true;
}

/** A store that starts or hangs counts as running, and so does a machine of a list that has no SuperNode on loopback. */
async function isRunning(store: KnownStore): Promise<boolean> {
  const { port } = store;
  const { clusterId, isSilent } = await askPort(port);
  const isThere = clusterId !== undefined || isSilent || (process.platform === "linux" && listReservedPorts().includes(port));
  return isThere === true && isSame(store, { port, clusterId, user: await userAt(port) });
}

/** What is unknown on either side does not count as a difference. */
function isSame(store: KnownStore, found: KnownStore): boolean {
  const agrees = (field: "clusterId" | "user") => store[field] === undefined || (found[field] ?? store[field]) === store[field];
  if (store.port !== found.port || !agrees("clusterId")) return false;
  // Any program can claim a cluster's ID. So another user counts only if the store's directory was handed over, as to a service.
  const isHandedOver = () => store.directory !== undefined && found.user === statOf(store.directory)?.uid;
  return (
    agrees("user") || (store.clusterId !== undefined && found.clusterId !== undefined && (found.user === 0 || isHandedOver()))
  );
}

/** If this user cannot see the directory, as with a container, a new store of the same user at the same port replaces the old. */
async function isReplacedBy(store: KnownStore, found: KnownStore): Promise<boolean> {
  return store.device === undefined ? store.port === found.port && store.user === found.user : await isDeleted(store);
}

async function isDeleted({ directory, device, clusterId }: KnownStore): Promise<boolean> {
  if (directory === undefined || device === undefined) return false;
  const held = await clusterInDirectory(directory);
  if (held === undefined || held === clusterId) return false;
  return held !== "" || statOf(nearestExisting(directory))?.dev === device;
}

async function withDevice(store: KnownStore): Promise<KnownStore> {
  const { directory, clusterId } = store;
  if (directory === undefined || clusterId === undefined) return store;
  return (await clusterInDirectory(directory)) === clusterId ? { ...store, device: statOf(directory)?.dev } : store;
}

function statOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return undefined;
  }
}
