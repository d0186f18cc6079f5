/** Advice for a local store on another port than the default must name that port, or it would change the store at the default. */
import { isAddress, isLoopback, parseAddress, SUPERNODE_PORT } from "../base/units.ts";
import { isOpen } from "../cluster/accounts.ts";
import type { ClusterMap } from "../wire/generated/messages.ts";

/** The port of the first SuperNode, if all of them listen on loopback, and none on the default port. */
export function otherPortOf({ supernodes }: Pick<ClusterMap, "supernodes">): number | undefined {
  const addresses = supernodes.filter((address) => isAddress(address)).map((address) => parseAddress(address));
  return addresses.every(({ host, port }) => isLoopback(host) && port !== SUPERNODE_PORT) ? addresses[0]?.port : undefined;
}

/** The flags with which a command that a server suggests reaches that server's store. */
export function ownStoreFlags(map: Pick<ClusterMap, "supernodes" | "security">): readonly string[] {
  if (otherPortOf(map) === undefined) return [];
  return isOpen(map) ? ["--supernode", map.supernodes.join(",")] : ["--supernode-file", "TOKEN_FILE"];
}
