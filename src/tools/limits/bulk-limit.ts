/** The limit for bulk transfers: the same bytes over the same loopback, between processes (./bulk) without a protocol. */
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { BLOCK_BYTES } from "./bulk/blocks.ts";
import { runScript, type Served, serveScript } from "./scripts.ts";

const RECEIVERS = 3;
/** Ways for a receiver to store a body through the page cache. The fastest one is the limit. */
const PUT_WAYS = ["streamed", "segment", "pooled"] as const;
/** `direct` bypasses the page cache. */
type PutWay = (typeof PUT_WAYS)[number] | "direct";
/** One response with all bytes, or one block at a time with a few read ahead. */
const GET_WAYS = ["whole", "block"] as const;
type GetWay = (typeof GET_WAYS)[number];

interface Rate {
  readonly mibPerSec: number;
}

export class BulkLimit {
  readonly #file: string;
  readonly #sizeBytes: number;
  readonly #directories: readonly string[];
  readonly #receivers: Served<{ readonly port: number }>[] = [];

  /** `file` has the bytes. `directory` returns where each of the three receivers stores them. */
  constructor(file: string, sizeBytes: number, directory: (name: string) => string) {
    this.#file = file;
    this.#sizeBytes = sizeBytes;
    this.#directories = Array.from({ length: RECEIVERS }, (_, index) => directory(`receiver-${index + 1}`));
  }

  async start(): Promise<void> {
    for (const dir of this.#directories) this.#receivers.push(await serveScript("bulk/receiver.ts", [dir, this.#file]));
  }

  async stop(): Promise<void> {
    await Promise.all(this.#receivers.map((receiver) => receiver.stop()));
  }

  /** The fastest way to store, measured with one run each. */
  async bestPutWay(): Promise<PutWay> {
    return await best(PUT_WAYS, (way) => this.put(way));
  }

  async bestGetWay(target: string | undefined): Promise<GetWay> {
    return await best(GET_WAYS, (way) => this.get(way, target));
  }

  /** MiB per second. First removes what the previous run stored, except for the file that the receivers keep open. */
  async put(way: PutWay): Promise<number> {
    for (const dir of this.#directories) {
      for (const name of readdirSync(dir)) if (name !== "segment") rmSync(join(dir, name));
    }
    const ports = this.#receivers.map(({ ready }) => ready.port).join(",");
    return (await runScript<Rate>("bulk/sender.ts", ["put", way, ports, this.#file])).mibPerSec;
  }

  /** MiB per second, written to the file or discarded. `block` needs blocks that were stored in separate files. */
  async get(way: GetWay, target: string | undefined): Promise<number> {
    const blocks = Math.ceil(this.#sizeBytes / BLOCK_BYTES);
    const port = this.#receivers[0]?.ready.port ?? 0;
    if (target !== undefined) rmSync(target, { force: true });
    const args = ["get", way, port, blocks, ...(target === undefined ? [] : [target])];
    return (await runScript<Rate>("bulk/sender.ts", args)).mibPerSec;
  }
}

async function best<Way>(ways: readonly Way[], measure: (way: Way) => Promise<number>): Promise<Way> {
  const rates: { readonly way: Way; readonly rate: number }[] = [];
  for (const way of ways) rates.push({ way, rate: await measure(way) });
  const [first] = rates.sort((a, b) => b.rate - a.rate);
  if (first === undefined) throw new Error("no way to measure");
  return first.way;
}
