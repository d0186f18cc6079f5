/** The thread of hash-thread.ts. src/tools/executable.ts names this file, or the executable would lack it. */
import { realClock, realTimers } from "../../adapters/runtime/runtime.ts";
import { BodyHasher } from "./body-hasher.ts";
import { canLoadKernel } from "./md5/kernel.ts";
import { Md5, Md5Lanes } from "./md5/lanes.ts";
import { Md5Queue } from "./md5/queue.ts";

/** The first message. */
interface Setup {
  /** The memory of the blocks. */
  readonly memory: WebAssembly.Memory;
  /** So many blocks may wait for those of other bodies. */
  readonly waitingBlocksMax: number;
}

/** Messages about one body arrive in order. They have only numbers and strings, which are much cheaper to pass than buffers. */
interface Block {
  readonly body: number;
  /** The number of bodies that are being hashed, including this one. */
  readonly openBodies: number;
  /** The names of the hash algorithms, separated by commas. */
  readonly algorithms: string;
  /** The offset of the next bytes in the shared memory. A `sizeBytes` of 0 marks the end of the body. */
  readonly start: number;
  readonly sizeBytes: number;
  /** The sizes of the chunks that were announced since the last block, separated by commas. */
  readonly chunkSizes: string;
}

/** "drain" says that a body waits for a free block. */
export type Message = Setup | Block | "drain";

/** The start of a block that can be used again, with the comma-separated digests of its chunks; or the result. */
export type Reply =
  | { readonly body: number; readonly start: number; readonly chunkDigests: string }
  | { readonly body: number; readonly digests: readonly Uint8Array[] };

declare const self: Worker;

interface Body {
  readonly md5: Md5 | undefined;
  /** Computes all other hashes. */
  readonly hasher: BodyHasher;
}

class BlockHasher {
  readonly #bodies = new Map<number, Body>();
  readonly #bytes: Uint8Array;
  /** Undefined if the processor cannot run the kernel. The runtime then computes MD5 like any other hash. */
  readonly #together: { readonly lanes: Md5Lanes; readonly queue: Md5Queue } | undefined;

  constructor({ memory, waitingBlocksMax }: Setup) {
    this.#bytes = new Uint8Array(memory.buffer);
    if (!canLoadKernel()) return;
    const lanes = new Md5Lanes(memory);
    this.#together = { lanes, queue: new Md5Queue(lanes, { clock: realClock, timers: realTimers }, waitingBlocksMax) };
  }

  drain(): void {
    this.#together?.queue.drain();
  }

  hash({ body, openBodies, algorithms, start, sizeBytes, chunkSizes }: Block, reply: (reply: Reply) => void): void {
    const names = itemsOf(algorithms);
    const { md5, hasher } = this.#bodies.get(body) ?? this.#newBody(names);
    if (sizeBytes === 0) this.#bodies.delete(body);
    else this.#bodies.set(body, { md5, hasher });
    for (const size of itemsOf(chunkSizes)) hasher.announceChunk(Number(size));
    const chunkDigests = hasher.update(this.#bytes.subarray(start, start + sizeBytes)).join();
    const digests = (): readonly Uint8Array[] => {
      const others: readonly Uint8Array[] = hasher.digests();
      const digest = md5 && this.#together?.lanes.digest(md5);
      return digest === undefined ? others : others.toSpliced(names.indexOf("md5"), 0, digest);
    };
    const answer = (): void => reply(sizeBytes === 0 ? { body, digests: digests() } : { body, start, chunkDigests });
    if (md5 === undefined) answer();
    else this.#together?.queue.add({ message: md5, start, end: start + sizeBytes }, openBodies, answer);
  }

  #newBody(algorithms: readonly string[]): Body {
    if (this.#together === undefined || !algorithms.includes("md5"))
      return { md5: undefined, hasher: new BodyHasher(algorithms) };
    return { md5: new Md5(), hasher: new BodyHasher(algorithms.filter((name) => name !== "md5")) };
  }
}

function itemsOf(list: string): readonly string[] {
  return list === "" ? [] : list.split(",");
}

let blocks: BlockHasher | undefined;

self.onmessage = ({ data: message }: MessageEvent<Message>) => {
  if (message === "drain") blocks?.drain();
  else if ("memory" in message) blocks = new BlockHasher(message);
  else blocks?.hash(message, (reply) => self.postMessage(reply));
};
