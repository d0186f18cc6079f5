/** What we need from grpc-js beyond its public interface. Check this file when you upgrade that package. */
import type { Http2Server, Http2Stream, ServerHttp2Stream } from "node:http2";
import type { Client, Metadata, Server, ServerInterceptingCallInterface, StatusObject } from "@grpc/grpc-js";
import type { InternalChannel } from "@grpc/grpc-js/build/src/internal-channel";
import type { StreamDecoder } from "@grpc/grpc-js/build/src/stream-decoder";
import { assert } from "../../../core/base/errors.ts";
import { freeBytes } from "../../../core/base/memory/free-bytes.ts";

/** Call this after the server's connection injector was created. */
export function http2ServerOf(server: Server): Http2Server {
  const listeners: ReadonlyMap<Http2Server, unknown> | undefined = Reflect.get(server, "http2Servers");
  const [listener] = listeners?.keys() ?? [];
  assert(listener !== undefined, "grpc-js has an HTTP/2 server");
  return listener;
}

/** A message begins with a flag for compression, and its length in four bytes. */
const PREFIX_BYTES = 5;

/** Sends `start` and `rest` as one message. grpc-js would copy it. `onSent` is not called if the call ends first. */
export function sendUncopied(call: ServerInterceptingCallInterface, start: Buffer, rest: Uint8Array, onSent: () => void): void {
  const stream: ServerHttp2Stream | undefined = Reflect.get(call, "stream");
  assert(stream !== undefined, "the first interceptor gets the call that has the HTTP/2 stream");
  if (!stream.headersSent || !stream.writable) {
    call.sendMessage(Buffer.concat([start, rest]), onSent);
    return;
  }
  const prefixed = Buffer.concat([Buffer.alloc(PREFIX_BYTES), start]);
  prefixed.writeUInt32BE(start.length + rest.length, 1);
  stream.write(prefixed);
  stream.write(rest, (error) => (error ? stream.destroy() : onSent()));
}

/** grpc-js copies a status on its way to the caller, but keeps its object of trailers. */
const unprocessed = new WeakSet<Metadata>();

/**
 * Makes this client's calls free their frames, and makes `wasUnprocessed` work for them. grpc-js knows how far a call got, but
 * tells its caller only a code and a text, which a server could also have sent after doing the work.
 */
export function interceptCalls(client: Client): void {
  const channel: InternalChannel = Reflect.get(client.getChannel(), "internalChannel");
  const create = channel.createLoadBalancingCall.bind(channel);
  channel.createLoadBalancingCall = (...parameters) => {
    const call = create(...parameters);
    const start = call.start.bind(call);
    call.start = (metadata, listener) =>
      start(metadata, {
        ...listener,
        onReceiveMetadata: (received) => {
          freeDecodedFrames(Reflect.get(call, "child").decoder);
          listener.onReceiveMetadata(received);
        },
        onReceiveStatus: (ended) => {
          const child: { readonly http2Stream: Http2Stream } | null = Reflect.get(call, "child");
          if (child === null || (ended.progress === "REFUSED" && !hasFailedWithSession(child.http2Stream)))
            unprocessed.add(ended.metadata);
          listener.onReceiveStatus(ended);
        },
      });
    return call;
  };
}

/** grpc-js joins frames into a new buffer for each message. Once it has done that, it needs only the latest frame. */
function freeDecodedFrames(decoder: StreamDecoder): void {
  const write = decoder.write.bind(decoder);
  const frames: Buffer[] = [];
  decoder.write = (frame) => {
    const messages = write(frame);
    if (messages.length > 0) for (const earlier of frames.splice(0)) freeBytes(earlier);
    frames.push(frame);
    return messages;
  };
}

/** Frees a message that a client has received. It must not be read afterwards. */
export function freeMessage({ buffer, length }: Buffer): void {
  if (buffer.byteLength === PREFIX_BYTES + length) freeBytes(new Uint8Array(buffer));
}

/** node:http2 gives the error code of a GOAWAY to all streams, also to those that may have been processed. */
function hasFailedWithSession({ errored }: Http2Stream): boolean {
  return errored !== null && Reflect.get(errored, "code") === "ERR_HTTP2_SESSION_ERROR";
}

/** True if the call was never sent, or if a GOAWAY or REFUSED_STREAM proves that nobody processed it (RFC 9113 section 8.7). */
export function wasUnprocessed(ended: StatusObject): boolean {
  return unprocessed.has(ended.metadata);
}
