/** One server in a small container: its memory under many slow transfers, and how long another client waits meanwhile. */
import { randomBytes } from "node:crypto";
import { assert } from "../../../core/base/errors.ts";
import { MIB } from "../../../core/limits.ts";
import { Figures, percentile } from "../figures.ts";
import { valuesOf } from "../load.ts";
import { flushFileSystem, memoryMib } from "../machine.ts";
import { type S3Client, signedUrl } from "../s3-client.ts";
import { type Section, say } from "../section.ts";
import { SlowClients } from "../slow-clients.ts";
import type { Cluster } from "../store.ts";
import { MINIO } from "../stores/minio.ts";
import { startBoth } from "../stores/single-servers.ts";

const BUDGET = "512MiB";
const PART_SIZES = [5, 8, 16, 64, 128, 1024].map((mib) => mib * MIB);
/** The objects that are downloaded. As one part, this size gets the largest chunks. */
const OBJECT_BYTES = 128 * MIB;
const OBJECTS = ["in-one-part", "in-one-put"] as const;
/** As the AWS SDKs download. The pause leaves CPU time for the others, as the client's network would. */
const RANGES = { sizeBytes: 8 * MIB, inFlight: 10, everyMs: 1_000 };
const PROBE_PAUSE_MS = 40;
const ARRIVAL_MS = 10;
const REQUEST_MS = 30_000;
const SAMPLE_MS = 50;

export interface MemorySettings {
  readonly downloads: number;
  readonly uploads: number;
  /** The time for which the probing client is measured, without and with the load. */
  readonly durationMs: number;
}

interface Latencies {
  readonly putMs: number;
  readonly getMs: number;
}

export interface MemoryFigures {
  readonly idleMib: number;
  readonly peakMib: number;
  readonly idle: Latencies;
  readonly loaded: Latencies;
  readonly rangesMibPerSec: number;
  /** Requests of any kind that failed, were refused, or got no answer. */
  readonly failed: number;
}

export async function measureMemory({ client, pids }: Cluster<S3Client>, settings: MemorySettings): Promise<MemoryFigures> {
  const { downloads, uploads, durationMs } = settings;
  const servers = pids();
  const idleMib = memoryMib(servers);
  let [peakMib, failed] = [idleMib, 0];
  const onFailure = (): void => {
    failed += 1;
  };
  using _sampler = setInterval(() => {
    peakMib = Math.max(peakMib, memoryMib(servers));
  }, SAMPLE_MS);
  // The idle latencies come before the large objects, whose writing keeps the disk busy for a while.
  await probe(client, durationMs / 2, onFailure); // to warm up
  const idle = await probe(client, durationMs, onFailure);
  const content = await storeObjects(client);

  using slow = new SlowClients(client.address);
  const upload = await beginUpload(client, "slow");
  for (let index = 0; index < Math.max(downloads, uploads); index++) {
    if (index < downloads) slow.download(inTurn(OBJECTS, index));
    const partBytes = inTurn(PART_SIZES, index);
    // The smallest parts get a head start, so that some of them end during the measurement.
    const startBytes = partBytes === PART_SIZES[0] ? (partBytes * index) / uploads : 0;
    if (index < uploads) slow.upload(`${upload}&partNumber=${index + 1}`, partBytes, startBytes);
    await Bun.sleep(ARRIVAL_MS);
  }
  await Bun.sleep(durationMs / 2); // until the socket buffers are full
  const [loaded, rangesMibPerSec] = await Promise.all([
    probe(client, durationMs, onFailure),
    readRanges(client, content, durationMs, onFailure),
  ]);
  return { idleMib, peakMib, idle, loaded, rangesMibPerSec, failed: failed + slow.failed + slow.unanswered };
}

function inTurn<Item>(items: readonly Item[], index: number): Item {
  const item = items[index % items.length];
  assert(item !== undefined, "there are items to choose from");
  return item;
}

async function request({ address }: S3Client, method: string, target: string, init: RequestInit = {}): Promise<Response> {
  const answer = await fetch(signedUrl(address, method, target), { ...init, method, signal: AbortSignal.timeout(REQUEST_MS) });
  if (!answer.ok) throw new Error(`${method} ${target} has failed: ${answer.status} ${await answer.text()}`);
  return answer;
}

/** Returns `KEY?uploadId=ID`. */
async function beginUpload(client: S3Client, key: string): Promise<string> {
  const text = await (await request(client, "POST", `${key}?uploads`)).text();
  return `${key}?uploadId=${/<UploadId>(.*?)</.exec(text)?.[1]}`;
}

/** Returns the content of both objects. */
async function storeObjects(client: S3Client): Promise<Buffer> {
  const body = randomBytes(OBJECT_BYTES);
  const upload = await beginUpload(client, OBJECTS[0]);
  const { headers } = await request(client, "PUT", `${upload}&partNumber=1`, { body });
  const part = `<Part><PartNumber>1</PartNumber><ETag>${headers.get("etag")}</ETag></Part>`;
  await (await request(client, "POST", upload, { body: `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>` })).text();
  await request(client, "PUT", OBJECTS[1], { body });
  return body;
}

/** Puts and gets 1 MiB in turn, without retries. Returns the 99th percentiles. */
async function probe(client: S3Client, durationMs: number, onFailure: () => void): Promise<Latencies> {
  const timed = async (send: () => Promise<unknown>): Promise<number> => {
    const beganMs = performance.now();
    await send().catch(onFailure);
    return performance.now() - beganMs;
  };
  const [puts, gets]: [number[], number[]] = [[], []];
  for (const endMs = performance.now() + durationMs; performance.now() < endMs; await Bun.sleep(PROBE_PAUSE_MS)) {
    const key = `probe/${crypto.randomUUID()}`;
    const content = valuesOf(MIB).next();
    puts.push(await timed(() => client.put(key, content)));
    gets.push(await timed(() => client.download(key)));
  }
  return { putMs: percentile(puts, 0.99), getMs: percentile(gets, 0.99) };
}

/** Downloads the objects in ranges, and compares the bytes. Returns MiB/s. */
async function readRanges(client: S3Client, content: Buffer, durationMs: number, onFailure: () => void): Promise<number> {
  const { sizeBytes, inFlight, everyMs } = RANGES;
  const beganMs = performance.now();
  let [begunBytes, readBytes] = [0, 0];
  const read = async (): Promise<void> => {
    const [key, start] = [inTurn(OBJECTS, Math.floor(begunBytes / OBJECT_BYTES)), begunBytes % OBJECT_BYTES];
    begunBytes += sizeBytes;
    const { body } = await request(client, "GET", key, { headers: { range: `bytes=${start}-${start + sizeBytes - 1}` } });
    let at = start;
    for await (const piece of body ?? []) {
      if (!content.subarray(at, at + piece.length).equals(piece)) break;
      at += piece.length;
    }
    if (at !== start + sizeBytes) throw new Error(`${key} has wrong bytes at ${at}`);
    readBytes += sizeBytes;
  };
  const loop = async (_: unknown, index: number): Promise<void> => {
    await Bun.sleep((index * everyMs) / inFlight);
    while (performance.now() - beganMs < durationMs) await Promise.all([read().catch(onFailure), Bun.sleep(everyMs)]);
  };
  await Promise.all(Array.from({ length: inFlight }, loop));
  return (readBytes / MIB / (performance.now() - beganMs)) * 1000;
}

export const memory: Section<"seconds"> = {
  summary: "memory under slow clients beside MinIO",
  defaults: { seconds: 20 },
  programs: [MINIO],
  async measure(scratch, { seconds, quick }) {
    const clients = quick ? { downloads: 50, uploads: 12 } : { downloads: 1_000, uploads: 200 };
    // A slow client acts once per second, so in a shorter time it would count as unanswered.
    const durationMs = 1000 * Math.max(2, seconds);
    const figures = new Figures();
    for (const server of await startBoth(scratch, ["--memory", BUDGET])) {
      say(`slow clients of ${server.name}`);
      await flushFileSystem(scratch.data);
      const { idleMib, peakMib, idle, loaded, rangesMibPerSec, failed } = await measureMemory(server, { ...clients, durationMs });
      const rows = {
        "memory after the start, MiB": idleMib,
        "memory at its peak, MiB": peakMib,
        "p99 of a 1 MiB put without the load, ms": idle.putMs,
        "p99 of a 1 MiB put under the load, ms": loaded.putMs,
        "p99 of a 1 MiB get without the load, ms": idle.getMs,
        "p99 of a 1 MiB get under the load, ms": loaded.getMs,
        "downloads in ranges, MiB/s": rangesMibPerSec,
        "requests that failed or got no answer": failed,
      };
      for (const [row, value] of Object.entries(rows)) figures.note(row, server.name, value);
    }
    return [figures.table()];
  },
};
