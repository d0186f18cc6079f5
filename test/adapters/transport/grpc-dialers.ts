/** Our own gRPC clients, which qdfs only uses for servers that speak nothing else. */

import { calledApi } from "../../../src/adapters/transport/control-methods.ts";
import { GrpcConnection } from "../../../src/adapters/transport/grpc/control.ts";
import { dialGrpc } from "../../../src/adapters/transport/grpc/session.ts";
import type { Link } from "../../../src/adapters/transport/links.ts";
import { SessionPool } from "../../../src/adapters/transport/session/pool.ts";
import type { ControlDialer, LamportCounter, Runtime, SessionDialer } from "../../../src/core/ports.ts";
import type { Hello } from "../../../src/core/wire/generated/messages.ts";

/** `link`: names the server of a secure cluster. */
export function grpcSessions(runtime: Runtime, counter: LamportCounter, hello: () => Hello, link?: Link): SessionDialer {
  return new SessionPool({ runtime, counter, hello, dial: (address, events) => dialGrpc(address, events, link) });
}

export function grpcControl(runtime: Runtime): ControlDialer {
  return {
    connect: (address) => {
      const connection = new GrpcConnection(runtime, address);
      return { ...calledApi((path, request) => connection.call(path, request)), close: () => connection.close() };
    },
  };
}
