/** The connection of a client of Files. It limits the calls in progress, and connects again for the first call after a loss. */
import { type ChannelOptions, connectivityState } from "@grpc/grpc-js";
import { type FilesChannel, openChannel } from "../../../adapters/transport/grpc/channel.ts";
import type { FilesMethod } from "../../../adapters/transport/grpc/files.ts";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { codeOf, QdfsError } from "../../../core/base/errors.ts";
import { HeapCollector } from "../../../core/base/memory/heap-collector.ts";
import { INLINE_BYTES_MAX, MIB, OPERATION_BUDGET_MS } from "../../../core/limits.ts";
import type { Runtime } from "../../../core/ports.ts";
import { Call, type CallOptions } from "./call.ts";

const CHANNEL_OPTIONS: ChannelOptions = {
  // A download moves this much per round trip.
  "grpc-node.flow_control_window": MIB,
  // The answer to a ping queues behind a full window of content, which takes long on a slow line.
  "grpc.keepalive_timeout_ms": 50_000,
  "grpc.enable_channelz": 0,
};
/** Together with the streams, this stays below the 100 calls that a server allows on one connection. */
const SMALL_CALLS_MAX = 64;
/** A server with little memory runs two streams in each direction, and refuses a third that has waited for too long. */
const LONG_STREAMS_MAX = 2;
const STREAMS_MAX = 8;
const LONG_STREAM_BYTES = 4 * MIB;

interface Server {
  readonly channel: FilesChannel;
  readonly isOld: boolean;
}

export class Connection {
  readonly runtime: Runtime;
  readonly #addresses: readonly string[];
  readonly #collector: HeapCollector;
  readonly #calls = new Set<Call>();
  readonly #smallSlots = new Semaphore(SMALL_CALLS_MAX);
  readonly #streamSlots = { PutStream: new Semaphore(STREAMS_MAX), GetStream: new Semaphore(STREAMS_MAX) };
  #server: Server;
  #reconnecting: Promise<void> | undefined;
  #isClosed = false;

  static async open(runtime: Runtime, addresses: readonly string[]): Promise<Connection> {
    return new Connection(runtime, addresses, await reachServer(runtime, addresses));
  }

  private constructor(runtime: Runtime, addresses: readonly string[], server: Server) {
    this.runtime = runtime;
    this.#addresses = addresses;
    this.#server = server;
    this.#collector = new HeapCollector(runtime.clock, () => Bun.gc(true));
  }

  /** True if the server ignores the optional fields of files.proto. */
  get isOld(): boolean {
    return this.#server.isOld;
  }

  /** Makes a call that has one request and one reply. */
  async unary(method: FilesMethod, request: Buffer, options: CallOptions): Promise<Buffer> {
    using call = await this.start(method, options);
    call.finish(request);
    return await call.reply();
  }

  /** Starts a call when it is its turn. `sizeBytes` is the size of a stream, if it is known. */
  async start(method: FilesMethod, options: CallOptions, sizeBytes = Number.POSITIVE_INFINITY): Promise<Call> {
    const isStream = method === "GetStream" || (method === "PutStream" && sizeBytes > INLINE_BYTES_MAX);
    const slots = isStream ? this.#streamSlots[method] : this.#smallSlots;
    const count = isStream && sizeBytes > LONG_STREAM_BYTES ? STREAMS_MAX / LONG_STREAMS_MAX : 1;
    await slots.wait(count);
    try {
      await this.#requireConnected();
      if (this.#isClosed || options.signal?.aborted) throw new QdfsError("INTERRUPTED", "interrupted");
      const call: Call = new Call(this.#server.channel, this.runtime.timers, method, options, () => {
        this.#calls.delete(call);
        slots.give(count);
      });
      this.#calls.add(call);
      return call;
    } catch (error) {
      slots.give(count);
      throw error;
    }
  }

  /** Streams report their content here, which keeps the memory of the process small. */
  moved(sizeBytes: number): void {
    this.#collector.moved(sizeBytes);
  }

  /** Calls in progress fail. */
  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls) call[Symbol.dispose]();
    this.#server.channel.client.close();
  }

  /** If grpc-js connected again by itself, a change that was never sent would look like one whose outcome is unknown. */
  async #requireConnected(): Promise<void> {
    if (this.#isClosed || this.#server.channel.client.getChannel().getConnectivityState(false) === connectivityState.READY)
      return;
    this.#reconnecting ??= this.#reconnect().finally(() => {
      this.#reconnecting = undefined;
    });
    await this.#reconnecting;
  }

  async #reconnect(): Promise<void> {
    this.#server.channel.client.close();
    const server = await reachServer(this.runtime, this.#addresses);
    // The command has already decided that it can rely on modes and on the other optional fields.
    if (server.isOld && !this.isOld) {
      const { client, address } = server.channel;
      client.close();
      const message = `the connection was lost, and the server at ${address} has an older version. Run the command again`;
      throw new QdfsError("CLUSTER_UNREACHABLE", message, { address });
    }
    this.#server = server;
    if (this.#isClosed) this.close();
  }
}

/** A call without a request reveals the server's revision. The server checks the credential, but touches no file. */
async function reachServer(runtime: Runtime, addresses: readonly string[]): Promise<Server> {
  const channel = await openChannel(runtime, addresses, CHANNEL_OPTIONS);
  using call = new Call(channel, runtime.timers, "Stat", { path: channel.address, timeoutMs: OPERATION_BUDGET_MS });
  call.finish();
  await call.reply().catch((error: unknown) => {
    if (codeOf(error) === "BAD_REQUEST") return;
    channel.client.close();
    throw error;
  });
  return { channel, isOld: !call.hasRevision };
}
