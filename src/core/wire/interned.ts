/**
 * Decodes and encodes each distinct configuration only once. A map has a thousand configurations, and the next map has
 * nearly the same ones. When a partition changes its replicas, every server reads, checks and writes a map at the same
 * time, in addition to its load. This takes 0.8 ms of CPU instead of 2.7 ms (1,024 partitions).
 *
 * Maps may share these objects, because decoding depends on the bytes alone, and messages are never changed (everything
 * in messages.ts is readonly).
 */

import { BoundedCache } from "../base/memory/bounded-cache.ts";
import { DirectWriter } from "./direct-writer.ts";
import type { StrictReader } from "./strict-reader.ts";

/** Distinct configurations that are cached in decoded form, about 400 bytes each: those of one map, and of some before it. */
export const INTERNED_MAX = 4_096;
/** Largest encoded configuration that is cached, bytes. One with two sets of REPLICAS_MAX replicas is smaller. */
const INTERNED_BYTES_MAX = 128;

/** Reads and writes the messages of one type. */
export interface MessageType<T> {
  /** Reads up to `reader.len`, then sets that to `outer`, the end of the enclosing message. */
  read(reader: StrictReader, outer: number): T;
  write(writer: DirectWriter, message: T): void;
}

/** Returns the same object for the same bytes. */
export function interned<T extends object>({ read, write }: MessageType<T>): MessageType<T> {
  const decoded = new BoundedCache<string, T>(INTERNED_MAX);
  const encoded = new WeakMap<T, Uint8Array>();
  return {
    read(reader, outer) {
      if (reader.len - reader.pos > INTERNED_BYTES_MAX) return read(reader, outer);
      const bytes = reader.buf.toString("latin1", reader.pos, reader.len); // one character per byte
      const known = decoded.get(bytes);
      if (known !== undefined) {
        reader.pos = reader.len;
        reader.len = outer;
        return known;
      }
      const message = read(reader, outer);
      decoded.set(bytes, message);
      return message;
    },
    write(writer, message) {
      let bytes = encoded.get(message);
      if (bytes === undefined) {
        const alone = new DirectWriter();
        write(alone, message);
        bytes = Uint8Array.from(alone.finish());
        encoded.set(message, bytes);
      }
      writer.encoded(bytes);
    },
  };
}
