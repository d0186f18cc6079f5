/**
 * Writes signed messages as they were received. A server may not know all their fields, because others are newer or older. If it
 * wrote them field by field, the signature would be wrong.
 *
 * The bytes belong to the object that was read from them. A changed copy is another object, which has none.
 */
import type { MessageType } from "./interned.ts";

/** Wraps the codec of a message type with a `signature` field, so that a decoded message is encoded to its original bytes. */
export function asReceived<T extends object>({ read, write }: MessageType<T>): MessageType<T> {
  const received = new WeakMap<T, Uint8Array>();
  return {
    read(reader, outer) {
      const { pos: start, len: end } = reader;
      const message = read(reader, outer);
      const isSigned = "signature" in message && message.signature !== null;
      if (isSigned) received.set(message, new Uint8Array(reader.buf.subarray(start, end)));
      return message;
    },
    write(writer, message) {
      const bytes = received.get(message);
      if (bytes === undefined) write(writer, message);
      else writer.encoded(bytes);
    },
  };
}
