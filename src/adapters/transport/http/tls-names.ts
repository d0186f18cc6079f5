/** Finds out what a plain gRPC client needs to verify the servers of a secure cluster. */
import { credentialsOf } from "../../../core/access/credentials.ts";
import { keyFromSeed } from "../../../core/access/keys.ts";
import type { Token } from "../../../core/access/token.ts";
import { CONNECT_MS } from "../../../core/limits.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import { HttpRequests } from "../http-requests.ts";
import { findLink } from "../links.ts";
import { askCertificate } from "./introduction.ts";

export interface TlsNames {
  /** In PEM. */
  readonly ca: string;
  /** The SuperNodes come first. A server has no name if it does not answer, or if its certificate is revoked. */
  readonly servers: readonly { readonly address: string; readonly tlsName: string | null }[];
}

/** @throws QdfsError CLUSTER_UNREACHABLE, ACCESS_DENIED */
export async function askTlsNames(runtime: Runtime, token: Token, map: ClusterMap): Promise<TlsNames> {
  const addresses = [...map.supernodes, ...map.nodes.map(({ grpc }) => grpc)];
  const ca = await askCertificate(runtime, { ...token, addresses: [...new Set([...token.addresses, ...addresses])] });
  const credentials = credentialsOf(ca, keyFromSeed(token.seed));
  credentials.know(map);
  const requests = new HttpRequests(runtime);
  const servers = await Promise.all(
    addresses.map(async (address) => {
      const link = await requests.run(CONNECT_MS, (signal) => findLink(address, signal, credentials)).catch(() => undefined);
      return { address, tlsName: link?.tls?.serverName ?? null };
    }),
  );
  requests.close();
  return { ca, servers };
}
