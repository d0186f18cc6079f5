/** The control plane over a MemoryNetwork. Every call is still encoded and decoded. */
import { QdfsError } from "../../base/errors.ts";
import { CONTROL_CALL_MS } from "../../limits.ts";
import type { ControlConnection, ControlDialer, Runtime } from "../../ports.ts";
import { calledApi, servedMethods } from "../control-methods.ts";
import { exchange } from "./exchange.ts";
import type { MemoryNetwork } from "./network.ts";

export class MemoryControlDialer implements ControlDialer {
  readonly #network: MemoryNetwork;
  readonly #from: string;
  readonly #runtime: Runtime;

  /** `from` is this process's endpoint in the network. */
  constructor(network: MemoryNetwork, from: string, runtime: Runtime) {
    this.#network = network;
    this.#from = from;
    this.#runtime = runtime;
  }

  connect(address: string): ControlConnection {
    return { ...calledApi((path, request) => this.#call(address, path, request), this.#network.checkMap), close: () => {} };
  }

  #call(address: string, path: string, request: Buffer): Promise<Uint8Array> {
    return exchange(this.#network, this.#runtime, {
      from: this.#from,
      to: address,
      limitMs: CONTROL_CALL_MS,
      service: (services) => services.control,
      run: async (api) => {
        const method = servedMethods(api).find((served) => served.path === path);
        if (method === undefined)
          throw new QdfsError("NOT_ALLOWED", `${address} does not support this request: it is another kind of server`, {
            address,
          });
        return await method.run(request, this.#network.callerAt(this.#from));
      },
      failure: (why) => new QdfsError("CLUSTER_UNREACHABLE", `no server answers at ${address}: ${why}`, { address }),
    });
  }
}
