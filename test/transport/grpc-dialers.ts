/** Our own gRPC clients, which qdfs only uses for servers that speak nothing else. */
import type { ControlDialer, LamportCounter, Runtime, SessionDialer } from "../../src/ports.ts";
import { calledApi } from "../../src/transport/control-methods.ts";
import { GrpcConnection } from "../../src/transport/grpc/control.ts";
import { dialGrpc } from "../../src/transport/grpc/session.ts";
import type { Link } from "../../src/transport/links.ts";
import { SessionPool } from "../../src/transport/session/pool.ts";
import type { Hello } from "../../src/wire/messages.ts";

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
