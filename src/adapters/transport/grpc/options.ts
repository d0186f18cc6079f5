/** The options of all our gRPC channels, servers and methods. */
import {
  type ChannelOptions,
  Client,
  credentials,
  logVerbosity,
  Metadata,
  type MethodDefinition,
  type ServerOptions,
  setLogVerbosity,
} from "@grpc/grpc-js";
import { MESSAGE_BYTES_MAX } from "../../../core/limits.ts";
import type { Link } from "../links.ts";
import { findToken, tokenHeaders } from "../owner/tokens.ts";

/** The time between pings on a gRPC connection. */
const KEEPALIVE_MS = 10_000;
/** How long our own channels wait for a server to answer a ping. */
const SERVER_PING_TIMEOUT_MS = 5_000;
/**
 * How long a server waits for a client to answer a ping. The ping queues behind the replies in the socket's buffers, which can be
 * megabytes on a slow line. This timeout only frees dead connections: servers watch each other over their HTTP ports, and a
 * stalled call of Files ends earlier (pulled-call.ts).
 */
export const CLIENT_PING_TIMEOUT_MS = 600_000;

// We report errors ourselves. grpc-js would also print them to stderr.
setLogVerbosity(logVerbosity.NONE);

/** We limit the buffers of a session ourselves. The limit in node:http2 would interfere. */
const SESSION_MEMORY_MAX = 2 ** 32 - 1;

/** Sessions and calls in progress on one connection. A call can take MESSAGE_BYTES_MAX before it is complete. */
const STREAMS_MAX = 100;

const CHANNEL_OPTIONS: ChannelOptions = {
  "grpc-node.max_session_memory": SESSION_MEMORY_MAX,
  "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
  "grpc.keepalive_time_ms": KEEPALIVE_MS,
  "grpc.keepalive_timeout_ms": SERVER_PING_TIMEOUT_MS,
  // Each channel has its own connection, so that it never inherits a backoff or a half-dead connection.
  "grpc.use_local_subchannel_pool": 1,
  // Only the register protocol decides whether a request is sent again.
  "grpc.enable_retries": 0,
  // Addresses are HOST:PORT. Proxies from the environment and TXT records must not change them.
  "grpc.enable_http_proxy": 0,
  "grpc.service_config_disable_resolution": 1,
};

export const SERVER_OPTIONS: ServerOptions = {
  // Further calls wait at the client.
  "grpc.max_concurrent_streams": STREAMS_MAX,
  "grpc-node.max_session_memory": SESSION_MEMORY_MAX,
  "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
  "grpc.keepalive_time_ms": KEEPALIVE_MS,
  "grpc.keepalive_timeout_ms": CLIENT_PING_TIMEOUT_MS,
};

/** Creates a client for the gRPC port at `address`. It uses TLS only if `link` has TLS options. */
export function clientOf(address: string, link: Pick<Link, "tls"> | undefined, options: ChannelOptions = {}): Client {
  const tls = link?.tls;
  const all = { ...CHANNEL_OPTIONS, ...options };
  if (tls === undefined) return new Client(findToken(address)?.address ?? address, credentials.createInsecure(), all);
  const trusting = credentials.createSsl(Buffer.from(tls.ca), null, null, { rejectUnauthorized: true });
  return new Client(address, trusting, { ...all, "grpc.ssl_target_name_override": tls.serverName });
}

/** The gRPC metadata that authenticates this process at the gRPC port `address`. An owner's token is for one port only. */
export function metadataOf(address: string, link?: Link): Metadata {
  const metadata = new Metadata();
  const headers = link?.tls ? link.headers : tokenHeaders(findToken(address)?.address ?? address);
  for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
  return metadata;
}

/** We encode and decode messages ourselves, to report errors properly. grpc-js only carries bytes. */
export const passThrough = (bytes: Buffer): Buffer => bytes;

export function methodDefinition(path: string, streaming: boolean): MethodDefinition<Buffer, Buffer> {
  return {
    path,
    requestStream: streaming,
    responseStream: streaming,
    requestSerialize: passThrough,
    requestDeserialize: passThrough,
    responseSerialize: passThrough,
    responseDeserialize: passThrough,
  };
}
