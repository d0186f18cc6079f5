/** Fetches the Prometheus metrics of every server. */

import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { nodeName } from "../../core/base/ids.ts";
import { NO_ADDRESS } from "../../core/cluster/map/map.ts";
import { standingOf } from "../../core/cluster/map/standing.ts";
import { superNodeName, superNodesOf } from "../../core/cluster/map/supernodes.ts";
import { Standing } from "../../core/wire/generated/messages.ts";
import type { ReadPorts } from "../files/read.ts";

const SERVERS_AT_A_TIME = 128;

/** The metrics text of each server, keyed by name (sn-1, dn-2). Undefined for a server that does not answer. */
export async function serverMetrics({ holder }: ReadPorts): Promise<ReadonlyMap<string, string | undefined>> {
  const { map } = holder;
  const servers = [
    ...superNodesOf(map).map(({ number, address }) => [superNodeName(number), address] as const),
    ...map.nodes
      .filter((node) => standingOf(node) !== Standing.DEAD)
      .map(({ number, grpc }) => [nodeName(number), grpc] as const),
  ];
  const texts = new Map<string, string | undefined>(servers.map(([name]) => [name, undefined]));
  await forEachConcurrently(servers, SERVERS_AT_A_TIME, async ([name, address]) => {
    if (address !== NO_ADDRESS) texts.set(name, await holder.server(address).metrics?.());
  });
  return texts;
}
