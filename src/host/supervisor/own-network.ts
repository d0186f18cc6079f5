/** Chooses the address of the servers in one directory. They leave loopback only in a secure cluster, and with --host. */
import { formatAddress, isLoopback, parseAddress } from "../../core/base/units.ts";
import { candidatesFor, hostOf, isWildcard } from "../../core/cluster/map/hosts.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";

const LOOPBACK = "127.0.0.1";
/** How long a server that has served other machines waits for a network address, which may come late at a boot. */
const ADDRESS_MS = 30_000;
const POLL_MS = 500;

/** The values of --host and --advertise. */
export interface WantedNetwork {
  readonly host: string;
  readonly advertise: string | undefined;
}

export interface OwnNetwork {
  /** The host in the addresses of the servers. */
  readonly name: string;
  readonly nodeFlags: readonly string[];
  readonly superFlags: readonly string[];
  /** The DataNodes that have shared the SuperNode's former host. */
  readonly moved: ClusterMap["nodes"];
}

/** On a wildcard, the servers keep their last address while the machine has it, and otherwise take its first one. */
export async function chooseNetwork(wanted: WantedNetwork | undefined, stored: ClusterMap | undefined): Promise<OwnNetwork> {
  const last = hostOf(stored?.supernodes[0] ?? LOOPBACK);
  const { host = LOOPBACK, advertise = await defaultName(host, last) } = wanted ?? {};
  const beside = stored?.nodes.filter(({ grpc }) => hostOf(grpc) === last) ?? [];
  // Without --advertise, a SuperNode refuses to return to loopback, which is right if it has DataNodes on other machines.
  const isPlain = wanted === undefined && (isLoopback(last) || beside.length < (stored?.nodes.length ?? 0));
  if (isPlain) return { name: LOOPBACK, nodeFlags: [], superFlags: [], moved: [] };
  const flags = ["--host", host, "--advertise", advertise];
  if (advertise === last || stored === undefined) return { name: advertise, nodeFlags: flags, superFlags: flags, moved: [] };
  const moves = stored.supernodes.map((from) => `--moved=${from},${formatAddress(advertise, parseAddress(from).port)}`);
  return { name: advertise, nodeFlags: flags, superFlags: [...flags, ...(moves.length > 1 ? moves : [])], moved: beside };
}

async function defaultName(host: string, last: string): Promise<string> {
  if (!isWildcard(host)) return host;
  const { ownHosts } = await import("../../adapters/transport/own-hosts.ts");
  const candidates = (): readonly string[] => candidatesFor(host, ownHosts.all());
  const endMs = performance.now() + (isLoopback(last) ? 0 : ADDRESS_MS);
  while (candidates().length === 0 && performance.now() < endMs) await Bun.sleep(POLL_MS);
  return candidates().includes(last) ? last : (candidates()[0] ?? LOOPBACK);
}
