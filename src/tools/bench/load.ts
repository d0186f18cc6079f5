/**
 * Applies the load generator of `qdfs bench` to a store. It runs in this process, so that objects are written once for all
 * rounds, and so that the servers' CPU time can be read right before and after a load.
 */
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { messageOf } from "../../core/base/errors.ts";
import { formatRoundSize } from "../../core/base/units.ts";
import { MIB } from "../../core/limits.ts";
import { runLoad } from "../../verify/bench/load.ts";
import { type KindResult, LoadCounts } from "../../verify/bench/load-counts.ts";
import { SINGLES } from "../../verify/bench/mix.ts";
import { Operations, pathOf } from "../../verify/bench/operations.ts";
import { planOf } from "../../verify/bench/plan.ts";
import { benchRuntime } from "../../verify/bench/processes/measure.ts";
import { ALL } from "../../verify/bench/share.ts";
import { contentBlock, Values } from "../../verify/bench/values.ts";
import { say } from "./section.ts";
import { type Client, eventually } from "./store.ts";

const RUNTIME = benchRuntime();
/** Gets read as many objects in turn as fit within both limits. */
const READ = { objects: 200, bytes: 64 * MIB };
const FILL_IN_FLIGHT = { small: 8, large: 2 };

export interface Load {
  readonly kind: "put" | "get";
  readonly sizeBytes: number;
  readonly inFlight: number;
}

export function putAndGet(sizeBytes: number, inFlight: number): readonly [Load, Load] {
  return [
    { kind: "put", sizeBytes, inFlight },
    { kind: "get", sizeBytes, inFlight },
  ];
}

/** Small objects are counted in requests, and large ones in MiB. */
export function unitsOf({ sizeBytes }: Load, requests: number): number {
  return requests * Math.max(1, sizeBytes / MIB);
}

export function titleOf({ kind, sizeBytes, inFlight }: Load, unit: string = sizeBytes < MIB ? "per second" : "MiB/s"): string {
  return `${kind} ${formatRoundSize(sizeBytes)}, ${inFlight} at a time, ${unit}`;
}

const valuesBySize = new Map<number, Values>();

/** All loads share the contents of one size, and with them their buffers. */
export function valuesOf(bytes: number): Values {
  const values = valuesBySize.get(bytes) ?? new Values({ kind: "fixed", bytes }, contentBlock(RUNTIME.random));
  valuesBySize.set(bytes, values);
  return values;
}

/** Numbered objects in a directory. */
export interface Objects {
  readonly directory: string;
  readonly files: number;
}

export function keyOf({ directory }: Objects, index: number): string {
  return pathOf(directory, index, SINGLES.get);
}

export function objectsToRead(sizeBytes: number): Objects {
  return { directory: `read-${sizeBytes}`, files: Math.min(READ.objects, Math.ceil(READ.bytes / sizeBytes)) };
}

export async function putObjects(client: Client, objects: Objects, sizeBytes: number): Promise<void> {
  await forEachConcurrently(Array(objects.files).keys(), FILL_IN_FLIGHT[sizeBytes > MIB ? "large" : "small"], async (index) => {
    // SeaweedFS refuses some puts while it makes its first volumes.
    const put = () => client.put(keyOf(objects, index), valuesOf(sizeBytes).next());
    await put().catch((error: unknown) => {
      say(`a put is repeated: ${messageOf(error)}`);
      return eventually(put);
    });
  });
}

/** Writes the objects that the gets of these loads will read, and resolves with their bytes. */
export async function prepare(client: Client, loads: readonly Load[]): Promise<number> {
  let totalBytes = 0;
  for (const sizeBytes of new Set(loads.map((load) => load.sizeBytes))) {
    const objects = objectsToRead(sizeBytes);
    await putObjects(client, objects, sizeBytes);
    totalBytes += objects.files * sizeBytes;
  }
  return totalBytes;
}

/**
 * Keeps requests in flight for the given time. Without `chosen`, each put makes a new object, and gets read the prepared objects
 * in turn. With it, each request draws one of the chosen objects at random. Rejects if a request has failed.
 */
export async function applyLoad(client: Client, load: Load, durationMs: number, chosen?: Objects): Promise<KindResult> {
  const { kind, sizeBytes, inFlight } = load;
  const fresh = { directory: RUNTIME.random.hex(8), files: Number.MAX_SAFE_INTEGER };
  const { directory, files } = chosen ?? (kind === "get" ? objectsToRead(sizeBytes) : fresh);
  const plan = { ...planOf({ only: kind, keys: chosen ? "uniform" : "sequential" }), clients: inFlight, files, durationMs };
  const unused = () => Promise.reject(new Error("these loads only put and get"));
  const target = { remove: unused, restore: unused, list: unused, describe: unused, ...client };
  const common = { plan, runtime: RUNTIME, nodes: [], share: ALL };
  const operations = new Operations({ ...common, target, directory, values: valuesOf(sizeBytes), originMs: 0 });
  const total = new LoadCounts([]);
  const startMs = RUNTIME.clock.monotonicMs();
  const endMs = await runLoad({ ...common, operations, startMs, emit: (_, counts) => total.add(counts), stopped: () => false });
  const result = total.operations((endMs - startMs) / 1000)[kind];
  if (result.errors > 0) throw new Error(`${titleOf(load)}: requests have failed with ${JSON.stringify(result.errorCodes)}`);
  if (result.bytes !== result.count * sizeBytes) throw new Error(`${titleOf(load)}: objects have arrived with a wrong size`);
  // The rounded rate is too coarse for a few large objects.
  return { ...result, perSec: (1000 * result.count) / (endMs - startMs) };
}
