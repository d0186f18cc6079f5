/** Servers as they are: the gRPC port, whose address people know, and the HTTP port behind it. */

import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { GrpcServer } from "../../../src/adapters/transport/grpc/server.ts";
import { type HttpServerOptions, portOf, startHttpServer } from "../../../src/adapters/transport/http/server.ts";
import type { Gate } from "../../../src/core/ports.ts";
import { freePort } from "../../../src/tools/free-port.ts";

const HOST = "127.0.0.1";

/** What the conformance suites need of a world with real sockets and real time. `gate`: for a secure cluster. */
export function realServers(gate?: Gate) {
  const runtime = realRuntime("quiet");
  const running: (() => void)[] = [];
  return {
    runtime,
    /** `address`: that of an earlier server, whose place this one takes. */
    start: async (services: Pick<HttpServerOptions, "sessions" | "control">, address?: string) => {
      const http = startHttpServer(runtime, { host: HOST, port: 0, ...services, gate, metrics: () => "" });
      const port = address === undefined ? await freePort() : Number(address.split(":")[1]);
      const grpc = new GrpcServer(runtime, { host: HOST, port, ...services, gate, http: portOf(http.address) });
      const kill = (): void => {
        http.stop();
        grpc.stop();
      };
      running.push(kill);
      return { address: await grpc.start(), kill };
    },
    deadAddress: async () => `${HOST}:${await freePort()}`,
    until: async <T>(promise: Promise<T>) => await promise,
    close: () => {
      for (const kill of running) kill();
    },
  };
}
