/** The thread of hash-thread.ts. src/tools/build.ts names this file, or the executable would lack it. */
import { BodyHasher } from "./body-hasher.ts";

/** Messages about one body arrive in order. They have only numbers and strings, which are much cheaper to pass than buffers. */
interface Block {
  readonly body: number;
  /** The names of the hash algorithms, separated by commas. */
  readonly algorithms: string;
  /** The offset of the next bytes in the shared memory. A `sizeBytes` of 0 marks the end of the body. */
  readonly start: number;
  readonly sizeBytes: number;
  /** The sizes of the chunks that were announced since the last block, separated by commas. */
  readonly chunkSizes: string;
}

/** The first message is the shared memory, and all later ones are blocks. */
export type Message = SharedArrayBuffer | Block;

/** The start of a block that can be used again, with the comma-separated digests of its chunks; or the result. */
export type Reply =
  | { readonly body: number; readonly start: number; readonly chunkDigests: string }
  | { readonly body: number; readonly digests: readonly Uint8Array[] };

declare const self: Worker;

const bodies = new Map<number, BodyHasher>();
let memory = new Uint8Array(new SharedArrayBuffer(0));

self.onmessage = ({ data: message }: MessageEvent<Message>) => {
  if (message instanceof SharedArrayBuffer) memory = new Uint8Array(message);
  else self.postMessage(hashed(message));
};

function hashed({ body, algorithms, start, sizeBytes, chunkSizes }: Block): Reply {
  const hasher = bodies.get(body) ?? new BodyHasher(itemsOf(algorithms));
  if (sizeBytes === 0) {
    bodies.delete(body);
    return { body, digests: hasher.digests() };
  }
  bodies.set(body, hasher);
  for (const size of itemsOf(chunkSizes)) hasher.announceChunk(Number(size));
  return { body, start, chunkDigests: hasher.update(memory.subarray(start, start + sizeBytes)).join() };
}

function itemsOf(list: string): readonly string[] {
  return list === "" ? [] : list.split(",");
}
