/** Whether a server may listen beyond loopback while its cluster takes callers without a token. Pure. */
import { QdfsError } from "../../base/errors.ts";
import { isLoopback } from "../../base/units.ts";
import { type ClusterMap, SecurityMode } from "../../wire/generated/messages.ts";
import { hostOf } from "./hosts.ts";
import { NO_ADDRESS } from "./map.ts";

/** Who may use a server while its cluster is open or mixed. */
export interface Audience {
  /** The host on which the server listens. */
  readonly host: string;
  /** --insecure: everybody who can reach it on the network. */
  readonly isInsecure?: boolean | undefined;
  /** --allow-other: all users of the machine, and not only the one who runs it. */
  readonly allowsOthers?: boolean | undefined;
  /** Only the programs of qdfs, and no browser. */
  readonly isForPrograms?: boolean | undefined;
}

/** What a starting server knows about its cluster. */
export interface KnownCluster {
  readonly isSecure: boolean;
  /** HOST:PORT of its servers. */
  readonly addresses: readonly string[];
}

export function clusterIn({ security, supernodes, nodes }: ClusterMap): KnownCluster {
  return { isSecure: security?.mode === SecurityMode.SECURE, addresses: [...supernodes, ...nodes.map(({ grpc }) => grpc)] };
}

/** An open cluster that has an address on the network has chosen that, with --insecure or before that was needed. */
export function mayListen({ host, isInsecure }: Audience, { isSecure, addresses }: KnownCluster): boolean {
  if (isLoopback(host) || isInsecure || isSecure) return true;
  return addresses.some((address) => address !== NO_ADDRESS && !isLoopback(hostOf(address)));
}

/** @throws QdfsError BAD_USAGE */
export function requireMayListen(audience: Audience, cluster: KnownCluster): void {
  if (mayListen(audience, cluster)) return;
  const why = `this cluster takes requests without a token, so on ${audience.host} everybody could read and delete all its files`;
  const hint =
    "make it secure first, while it listens on 127.0.0.1 (`qdfs help security`). To open it to the network on purpose, add --insecure";
  throw new QdfsError("BAD_USAGE", why, { hint });
}
