/** The calls of gateways and traces. Each must reach a certain SuperNode, because SuperNodes do not share what they are told. */

import { assert } from "../../core/base/errors.ts";
import type { Runtime, SuperNodeApi } from "../../core/ports.ts";
import type { ReportPortsReply, ReportPortsRequest, TraceFilter } from "../../core/wire/generated/messages.ts";
import type { ControlServers } from "../cluster/control-servers.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import type { SuperNodes } from "../cluster/super-node.ts";
import { Trace } from "./trace.ts";

interface Ports {
  readonly runtime: Runtime;
  readonly holder: MapHolder;
  readonly superNodes: SuperNodes;
  readonly servers: ControlServers;
}

export class GatewayCalls {
  readonly #ports: Ports;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Reports to any SuperNode, and returns its address with its reply. @throws QdfsError CLUSTER_UNREACHABLE, ACCESS_DENIED */
  async reportToAny(request: ReportPortsRequest): Promise<ReportPortsReply & { readonly address: string }> {
    const { superNodes, holder, servers } = this.#ports;
    return await superNodes.call(async (server) => {
      const address = holder.superNodeAddresses().find((one) => servers.at(one) === server);
      assert(address !== undefined, "only known addresses are asked");
      return { ...(await server.reportPorts(request)), address };
    });
  }

  at(address: string): Pick<SuperNodeApi, "reportPorts" | "feedTrace"> {
    return this.#ports.servers.at(address);
  }

  /** Begins a trace of the requests of all gateways. Only for admins and gateways. @throws as Trace.open */
  async trace(filter: Omit<TraceFilter, "id">): Promise<Trace> {
    const { runtime, holder, superNodes, servers } = this.#ports;
    await holder.refresh();
    return await Trace.open(
      {
        runtime,
        addresses: () => holder.map.supernodes,
        refreshAddresses: () => holder.refresh(),
        // A sole SuperNode may be reachable only at the address that the user has given.
        read: (address, request) =>
          holder.map.supernodes.length > 1
            ? servers.at(address).readTrace(request)
            : superNodes.call((server) => server.readTrace(request)),
      },
      filter,
    );
  }
}
