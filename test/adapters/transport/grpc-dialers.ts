/** Clients of the gRPC services, as a program in another language would write them. */

import { calledApi } from "../../../src/adapters/transport/control-methods.ts";
import { clientOf, passThrough } from "../../../src/adapters/transport/grpc/options.ts";
import { dialGrpc } from "../../../src/adapters/transport/grpc/session.ts";
import { errorFromStatus } from "../../../src/adapters/transport/grpc/status.ts";
import type { Link } from "../../../src/adapters/transport/links.ts";
import { SessionPool } from "../../../src/adapters/transport/session/pool.ts";
import { CONTROL_REPLY_BYTES_MAX } from "../../../src/core/limits.ts";
import type { ControlDialer, LamportCounter, Runtime, SessionDialer } from "../../../src/core/ports.ts";
import type { Hello } from "../../../src/core/wire/generated/messages.ts";

/** `link`: names the server of a secure cluster. */
export function grpcSessions(runtime: Runtime, counter: LamportCounter, hello: () => Hello, link?: Link): SessionDialer {
  return new SessionPool({ runtime, counter, hello, dial: (address, events) => dialGrpc(address, events, link) });
}

export function grpcControl(): ControlDialer {
  return {
    connect: (address) => {
      const client = clientOf(address, undefined, { "grpc.max_receive_message_length": CONTROL_REPLY_BYTES_MAX });
      const call = (path, request) =>
        new Promise<Buffer>((resolve, reject) =>
          client.makeUnaryRequest(path, passThrough, passThrough, request, (error, answer) =>
            error ? reject(errorFromStatus(error) ?? error) : resolve(answer),
          ),
        );
      return { ...calledApi(call), close: () => client.close() };
    },
  };
}
