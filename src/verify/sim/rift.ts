/**
 * One DataNode hears little or nothing of the others. Some clients reach only this DataNode, some only the others, and some reach
 * all.
 * So a file has a coordinator on each side while the quorum changes, and neither knows what the other does.
 */
import type { SimCluster } from "./cluster.ts";
import { type PlannedFault, pick } from "./plan.ts";

const DROP_SHARE = 0.5;
/** With these choices `anyQuorum` keeps N, and makes W a majority. */
export const MAJORITY: PlannedFault["choices"] = [0, 0.5, 0, 0];

/**
 * Half of the messages between the DataNode and the others are lost. The SuperNode hears everybody. Returns a function that
 * closes the rift and then calls `whenClosed`.
 */
export function openRift(cluster: SimCluster, fault: PlannedFault, whenClosed: () => void): () => void {
  const { network } = cluster;
  const { lone, others, close } = takeSides(cluster, fault);
  const links = others.flatMap((other) => [network.link(lone, other), network.link(other, lone)]);
  for (const link of links) link.dropShare = DROP_SHARE;
  return () => {
    for (const link of links) link.dropShare = 0;
    close();
    whenClosed();
  };
}

/** Cuts the DataNode off from all servers, but not from clients. Calls `whenGone`, and returns a function that brings it back. */
export function exile(cluster: SimCluster, fault: PlannedFault, whenGone: () => void): () => void {
  const { lone, others, cut, close } = takeSides(cluster, fault);
  for (const server of [...others, ...cluster.superHosts.map(({ name }) => name)]) cut(lone, server);
  whenGone();
  return close;
}

function takeSides({ dataHosts, clientHosts, cuts }: SimCluster, { index, choices: [whom, who] }: PlannedFault) {
  const { name: lone } = pick(dataHosts, whom);
  const others = dataHosts.map(({ name }) => name).filter((name) => name !== lone);
  const reason = `fault ${index}`;
  const cut = (a: string, b: string): void => cuts.cutBoth(a, b, reason);
  for (const { name } of clientHosts) {
    const side = Bun.hash.xxHash32(`${name} ${who}`) % 3;
    for (const unheard of side === 0 ? [lone] : side === 1 ? others : []) cut(name, unheard);
  }
  return { lone, others, cut, close: () => cuts.healAll(reason) };
}
