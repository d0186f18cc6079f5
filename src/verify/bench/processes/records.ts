/**
 * The operations that client processes record, each in its own file, and how they are merged into one history afterwards. So the
 * parent has no work while they measure. The files are unlinked while they are open, so they never outlive the processes.
 */
import { closeSync, mkdtempSync, openSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LineFile, readLines } from "../../../host/local/line-file.ts";
import { asLocalFailure } from "../../../host/local/local-failure.ts";
import type { RecordedListing } from "../../check/history.ts";
import type { Observer, Operation } from "../observer.ts";
import type { ClockBounds } from "./clock-bounds.ts";

type Recorded = { readonly operation: Operation } | { readonly listing: RecordedListing };
type Line = Recorded | { readonly calling: Operation };

/** Opens a new unlinked file for reading and writing. @throws QdfsError LOCAL_FILE */
export function namelessFile(): number {
  const parent = tmpdir();
  try {
    const dir = mkdtempSync(join(parent, "qdfs-bench-"));
    try {
      return openSync(join(dir, "record"), "w+");
    } finally {
      rmSync(dir, { recursive: true, force: true });
    }
  } catch (error) {
    throw asLocalFailure(error, parent);
  }
}

/** Records a child process's operations, with timestamps from the child's own clock. */
export class Recorder implements Observer {
  readonly #file: LineFile;

  constructor(descriptor: number) {
    this.#file = new LineFile("the record of operations", descriptor);
  }

  /** Written before the change is sent, because others may read the new value even if this process dies. */
  calling(calling: Operation): void {
    this.#write({ calling });
    this.flush();
  }

  operation(operation: Operation): void {
    this.#write({ operation });
  }

  listing(listing: RecordedListing): void {
    this.#write({ listing });
  }

  /** When this returns, all records are in the file. @throws QdfsError LOCAL_FILE */
  flush(): void {
    this.#file.flush();
  }

  #write(line: Line): void {
    this.#file.write(JSON.stringify(line));
  }
}

export interface Source {
  readonly descriptor: number;
  readonly clock: ClockBounds;
}

/**
 * Passes all records to the observer, ordered by their end, with times since `originMs` on this process's clock. No call is shown
 * later, and no return earlier, than it was. If a process died, its unanswered changes come after its other records, with an
 * unknown outcome.
 */
export async function replay(sources: readonly Source[], observer: Observer, originMs: number): Promise<void> {
  const streams = sources.map((source) => recordsOf(source, originMs));
  const heads = await Promise.all(streams.map((stream) => stream.next()));
  for (;;) {
    let [first, firstEndNs] = [-1, Number.POSITIVE_INFINITY];
    for (const [index, head] of heads.entries()) {
      if (head.done === true) continue;
      const endNs = endOf(head.value);
      if (endNs < firstEndNs) [first, firstEndNs] = [index, endNs];
    }
    const [head, stream] = [heads[first], streams[first]];
    if (head === undefined || stream === undefined || head.done === true) return;
    if ("operation" in head.value) observer.operation(head.value.operation);
    else observer.listing?.(head.value.listing);
    heads[first] = await stream.next();
  }
}

async function* recordsOf({ descriptor, clock }: Source, originMs: number): AsyncGenerator<Recorded, undefined> {
  const timed = <Timed extends { readonly callNs: number; readonly returnNs: number }>(recorded: Timed): Timed => ({
    ...recorded,
    callNs: Math.floor((clock.earliestMs(recorded.callNs / 1e6) - originMs) * 1e6),
    returnNs: Math.ceil((clock.latestMs(recorded.returnNs / 1e6) - originMs) * 1e6),
  });
  const unanswered = new Map<string, Operation[]>();
  let endNs = Number.NEGATIVE_INFINITY;
  for await (const text of readLines("the record of operations", descriptor)) {
    const line = parsed(text);
    if (line === undefined) break;
    if ("calling" in line) {
      const key = callOf(line.calling);
      unanswered.set(key, [...(unanswered.get(key) ?? []), timed(line.calling)]);
      continue;
    }
    if ("operation" in line) {
      const key = callOf(line.operation);
      const [, ...others] = unanswered.get(key) ?? [];
      if (others.length === 0) unanswered.delete(key);
      else unanswered.set(key, others);
    }
    const record = "operation" in line ? { operation: timed(line.operation) } : { listing: timed(line.listing) };
    endNs = Math.max(endNs, endOf(record));
    yield record;
  }
  for (const operation of [...unanswered.values()].flat()) {
    endNs = Math.max(endNs, operation.returnNs);
    yield { operation: { ...operation, returnNs: endNs } };
  }
}

/** Undefined if the process was killed while it wrote this line. If the line announces a change, it was never sent. */
function parsed(text: string): Line | undefined {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Calls with the same key are interchangeable. */
function callOf({ client, kind, path, callNs, valueId }: Operation): string {
  return `${client} ${kind} ${callNs} ${valueId} ${path}`;
}

function endOf(record: Recorded): number {
  return "operation" in record ? record.operation.returnNs : record.listing.returnNs;
}

export function closeAll(descriptors: readonly number[]): void {
  for (const descriptor of descriptors) closeSync(descriptor);
}
