/** The addresses of this machine, for servers that must say where they are reached. */
import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { parseAddress } from "../../core/base/units.ts";
import type { OwnHosts, Route } from "../../core/ports.ts";

export const ownHosts: OwnHosts = {
  all: () => {
    const addresses = Object.values(networkInterfaces()).flatMap(
      (ofInterface) => ofInterface?.map(({ address }) => address) ?? [],
    );
    return [...new Set(addresses)].filter((address) => !/^(?:127\.|169\.254\.|::1$|fe80:)/i.test(address));
  },
  routeTo: async (address) => {
    try {
      return await routeTo(address);
    } catch (error) {
      throw new QdfsError("CLUSTER_UNREACHABLE", `there is no route to ${address}: ${messageOf(error)}`, { address });
    }
  },
};

/** Connecting a UDP socket sends nothing. It only makes the system choose the address to send from. */
async function routeTo(address: string): Promise<Route> {
  const { host, port } = parseAddress(address);
  const found = await lookup(host, { all: true });
  const to = (found.find(({ family }) => family === 4) ?? found[0])?.address ?? host;
  const socket = createSocket(to.includes(":") ? "udp6" : "udp4");
  try {
    await new Promise<void>((resolve, reject) => {
      socket.once("error", reject).connect(port, to, (error?: unknown) => (error ? reject(error) : resolve()));
    });
    return { from: socket.address().address, to };
  } finally {
    socket.close();
  }
}
