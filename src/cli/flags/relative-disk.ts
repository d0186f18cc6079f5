/** A relative path of a disk means what it means to the shell, so it never names a disk of another machine. */
import { realpathSync } from "node:fs";
import { hostname } from "node:os";
import { resolve } from "node:path";
import { QdfsError } from "../../core/base/errors.ts";
import { isLoopback } from "../../core/base/units.ts";
import { machineOf } from "../../core/cluster/membership/machines.ts";
import { isRelativeDisk } from "../../core/cluster/membership/node-names.ts";
import { formatPlace, placeOf } from "../../core/cluster/membership/places.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";

/** Turns a relative path into `MACHINE:/PATH`. `hostId` and `hosts` are those of this machine. @throws QdfsError NOT_FOUND */
function absoluteName(map: ClusterMap, name: string, hostId: string, hosts: readonly string[]): string {
  const path = resolve(name);
  const own = map.nodes
    .filter((node) => (hostId !== "" && node.hostId === hostId) || isLoopback(machineOf(node)) || hosts.includes(machineOf(node)))
    .map((node) => placeOf(map, node));
  const [first] = own;
  if (first === undefined)
    throw new QdfsError("NOT_FOUND", `${name} is a path on this machine, which has no disk of the cluster`, {
      hint: "name the disk as `qdfs status` shows it, as in MACHINE:/mnt/disk2",
    });
  // The server may have been given the directory through a symbolic link, which the working directory does not show.
  const same = own.find(({ directory }) => directory && withoutLinks(directory) === withoutLinks(path));
  return formatPlace(same ?? { node: first.node, directory: path });
}

/** Extends a parser of DataNodes' names to relative paths. It still refuses a malformed name before there is a map. */
export async function parseLocally<Found>(
  name: string,
  parse: (name: string) => (map: ClusterMap) => Found,
): Promise<(map: ClusterMap) => Found> {
  if (!isRelativeDisk(name)) return parse(name);
  const { ownHostId } = await import("../../adapters/runtime/host-id.ts");
  const { ownHosts } = await import("../../adapters/transport/own-hosts.ts");
  return (map) => parse(absoluteName(map, name, ownHostId(), [hostname(), ...ownHosts.all()]))(map);
}

function withoutLinks(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path; // the disk may be lost
  }
}
