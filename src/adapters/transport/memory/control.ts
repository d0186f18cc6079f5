/** The control plane over a MemoryNetwork. Every call is still encoded and decoded. */
import { QdfsError } from "../../../core/base/errors.ts";
import type { ControlConnection, ControlDialer, Runtime } from "../../../core/ports.ts";
import { type ControlApi, calledApi, type ServedMethod, servedMethods } from "../control-methods.ts";
import { exchange } from "./exchange.ts";
import type { MemoryNetwork } from "./network.ts";

/** Caches the method table of each simulated server, which a real server also builds only once. */
const served = new WeakMap<ControlApi, ReadonlyMap<string, ServedMethod>>();

function methodsOf(api: ControlApi, level: number): ReadonlyMap<string, ServedMethod> {
  const methods = served.get(api) ?? new Map(servedMethods(api, level).map((method) => [method.path, method]));
  served.set(api, methods);
  return methods;
}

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
    return { ...calledApi((...call) => this.#call(address, ...call), this.#network.checkMap), close: () => {} };
  }

  isListening(address: string, timeoutMs: number): Promise<boolean> {
    if (this.#network.isReachable(this.#from, address)) return Promise.resolve(this.#network.listener(address) !== undefined);
    return new Promise((resolve) => this.#runtime.timers.after(timeoutMs, () => resolve(false)));
  }

  #call(address: string, path: string, request: Buffer, limitMs: number): Promise<Uint8Array> {
    return exchange(this.#network, this.#runtime, {
      from: this.#from,
      to: address,
      limitMs,
      service: (services) => services.control,
      run: async (api, { server, caller }) => {
        const method = methodsOf(api, server).get(path);
        if (method === undefined)
          throw new QdfsError("NOT_ALLOWED", `${address} does not support this request: it is another kind of server`, {
            address,
          });
        return await method.run(request, this.#network.callerAt(this.#from), caller);
      },
      failure: (why) => new QdfsError("CLUSTER_UNREACHABLE", `no server answers at ${address}: ${why}`, { address }),
    });
  }
}
