/** Server reflection (v1 and v1alpha), so that tools such as grpcurl can call a server without its .proto files. */
import type { Server, ServerDuplexStream } from "@grpc/grpc-js";
import { ReflectionV1Implementation } from "@grpc/reflection/build/src/implementations/reflection-v1.js";
import type { Gate } from "../../../core/ports.ts";
import { admitting, type CallerOf } from "./callers.ts";
import { describedPackages, reflectionService } from "./definitions.ts";

type Request = Parameters<ReflectionV1Implementation["handleServerReflectionRequest"]>[0];
type Response = ReturnType<ReflectionV1Implementation["handleServerReflectionRequest"]>;

/** `services` are the full names of this server's services. Only these are listed. */
export function addReflection(server: Server, services: readonly string[], callerOf: CallerOf, gate: Gate | undefined): void {
  // Built at the first request, so that it does not slow down the start.
  let implementation: ReflectionV1Implementation | undefined;
  const ServerReflectionInfo = admitting(gate, callerOf, (stream: ServerDuplexStream<Request, Response>): void => {
    implementation ??= new ReflectionV1Implementation(describedPackages(), { services: [...services] });
    const described = implementation;
    stream.on("end", () => stream.end());
    stream.on("data", (request: Request) => {
      // Stop reading requests while the client does not read the answers.
      // biome-ignore lint/complexity/useLiteralKeys: private in the types, and the only method that we need
      if (stream.write(described["handleServerReflectionRequest"](request))) return;
      stream.pause();
      stream.once("drain", () => stream.resume());
    });
  });
  server.addService(reflectionService("v1"), { ServerReflectionInfo });
  server.addService(reflectionService("v1alpha"), { ServerReflectionInfo });
}
