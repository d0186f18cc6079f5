/**
 * The control plane over gRPC: unary calls of the services Cluster, Member, Maintenance and SuperNode. The server side is for
 * programs in other languages. Our own programs use HTTP (http/control.ts). They use the client side here only for older servers.
 */
import {
  type Client,
  connectivityState,
  type Server,
  type ServerUnaryCall,
  type ServiceError,
  type sendUnaryData,
  status,
} from "@grpc/grpc-js";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { CONNECT_MS, CONTROL_CALL_MS, CONTROL_REPLY_BYTES_MAX } from "../../../core/limits.ts";
import type { Gate, Runtime } from "../../../core/ports.ts";
import { type ControlApi, servedMethods } from "../control-methods.ts";
import { authorizationIn, type CallerOf } from "./callers.ts";
import { clientOf, methodDefinition, passThrough } from "./options.ts";
import { errorFromStatus, reasonOf, statusOf } from "./status.ts";

/** Control calls in progress on one gRPC connection. Further ones wait. */
const CONTROL_CALLS_MAX = 2;

const CONTROL_CHANNEL_OPTIONS = { "grpc.max_receive_message_length": CONTROL_REPLY_BYTES_MAX };

/**
 * Adds the service Cluster, and others that `api` supports. A rejection other than a QdfsError is a bug and stops the process.
 */
export function addControlService(server: Server, api: ControlApi, callerOf: CallerOf, gate?: Gate): void {
  for (const { path, run } of servedMethods(api)) {
    server.addService(
      { call: methodDefinition(path, false) },
      {
        call: (call: ServerUnaryCall<Buffer, Buffer>, callback: sendUnaryData<Buffer>) => {
          const answer = async (): Promise<Buffer> => {
            await gate?.catchUpFor?.(authorizationIn(call) ?? null);
            return await run(call.request, callerOf(call));
          };
          answer().then(
            (bytes) => callback(null, bytes),
            (error) => {
              if (!(error instanceof QdfsError)) throw error;
              callback(statusOf(error));
            },
          );
        },
      },
    );
  }
}

export class GrpcConnection {
  readonly #runtime: Runtime;
  readonly #address: string;
  #client: Client | undefined;
  readonly #slots = new Semaphore(CONTROL_CALLS_MAX);

  constructor(runtime: Runtime, address: string) {
    this.#runtime = runtime;
    this.#address = address;
  }

  close(): void {
    this.#client?.close();
    this.#client = undefined;
  }

  /**
   * Runs at most CONTROL_CALLS_MAX calls at a time, in the order of arrival. With more large answers sharing the window of one
   * connection, single ones starve for as long as others keep coming.
   *
   * Fails at once if the connection is refused, after CONNECT_MS if it is not established, and after CONTROL_CALL_MS if the call
   * is not answered.
   */
  async call(path: string, request: Buffer): Promise<Buffer> {
    await this.#slots.wait();
    try {
      return await this.#exchange(path, request);
    } finally {
      this.#slots.give();
    }
  }

  #exchange(path: string, request: Buffer): Promise<Buffer> {
    this.#client ??= clientOf(this.#address, undefined, CONTROL_CHANNEL_OPTIONS);
    const client = this.#client;
    const { timers } = this.#runtime;
    return new Promise((resolve, reject) => {
      // grpc-js compares the deadline with the system clock, so it must not come from our clock port.
      const deadline = Date.now() + CONTROL_CALL_MS;
      const call = client.makeUnaryRequest(path, passThrough, passThrough, request, { deadline }, (error, answer) => {
        cancelTimer();
        if (error) reject(this.#failure(error, client));
        else resolve(answer ?? Buffer.alloc(0));
      });
      const cancelTimer = timers.after(CONNECT_MS, () => {
        if (client.getChannel().getConnectivityState(false) !== connectivityState.READY) call.cancel();
      });
    });
  }

  #failure(error: ServiceError, client: Client): QdfsError {
    const told = errorFromStatus(error);
    if (told !== undefined) return told;
    const address = this.#address;
    if (error.code === status.UNIMPLEMENTED)
      return new QdfsError("NOT_ALLOWED", `${address} does not support this request: it is another kind of server`, { address });
    // Let the next call open a new connection, instead of waiting for the backoff of the broken one.
    if (this.#client === client) this.close();
    const reason = error.code === status.CANCELLED ? `no connection within ${CONNECT_MS} ms` : reasonOf(error);
    return new QdfsError("CLUSTER_UNREACHABLE", `no server answers at ${address}: ${reason}`, { address });
  }
}
