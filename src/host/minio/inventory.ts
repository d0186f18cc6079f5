/**
 * The list of the objects that have passed the check, as a file with one line of JSON for each. The copy reads exactly these,
 * and `--remove-minio` deletes no others.
 */
import { closeSync, createReadStream, openSync, statSync, writeFileSync } from "node:fs";
import * as v from "valibot";
import { flushFileNow } from "../../adapters/runtime/flush.ts";
import { systemCode } from "../../core/base/errors.ts";
import { parseJson } from "../../core/base/json.ts";
import { asLocalFailure, localFailure } from "../local/local-failure.ts";
import type { StoredObject } from "./stored-object.ts";
import type { VotedObject } from "./vote.ts";

const BUFFER_CHARACTERS = 256 * 1024;

/** An object's files on one drive. They are stale if they hold a version that the other drives have outvoted. */
const DriveCopy = v.object({ checksum: v.string(), partTimesMs: v.array(v.number()), isStale: v.boolean() });
export type DriveCopy = v.InferOutput<typeof DriveCopy>;
const Details = v.object({
  versionBytes: v.array(v.number()),
  /** What MinIO has stored of each version that it has compressed, and 0 for the others. Absent if it has compressed none. */
  compressedBytes: v.optional(v.array(v.number())),
  copies: v.array(DriveCopy),
  hasEveryVote: v.boolean(),
});

/**
 * The path in MinIO's directory, the checksum of `xl.meta`, and the modification time of each file of `partFilesOf`. An old
 * inventory has no details.
 */
export type Item = readonly [
  path: string,
  checksum: string,
  partTimesMs: readonly number[],
  details?: v.InferOutput<typeof Details> | undefined,
];
const Line = v.tuple([
  v.pipe(
    v.string(),
    v.check((path) => path.split("/").every((name) => !["", ".", ".."].includes(name))),
  ),
  v.string(),
  v.array(v.number()),
  v.optional(Details),
]);

/** Positions in the file. The end is exclusive. */
export interface Range {
  readonly startBytes: number;
  readonly endBytes: number;
}

export function partFilesOf({ directory, versions }: StoredObject): readonly string[] {
  return versions.flatMap(({ content }) => content?.parts ?? []).map(({ file }) => `${directory}/${file}`);
}

/** 0 for a missing file, and -1 if its drive fails. The other drives may still have enough shards. */
export function modifiedMs(file: string): number {
  try {
    return statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return -1;
  }
}

export function itemOf(path: string, object: VotedObject): Item {
  const timesOf = (files: StoredObject): number[] => partFilesOf(files).map(modifiedMs);
  const copies = object.copies.map((copy) => ({ checksum: copy.checksum, partTimesMs: timesOf(copy), isStale: copy.isStale }));
  const versionBytes = object.versions.map(({ content }) => content?.sizeBytes ?? 0);
  const compressedBytes = object.versions.map(({ content }) =>
    content?.transform?.isCompressed ? content.transform.encodedBytes : 0,
  );
  const sizes = { versionBytes, ...(compressedBytes.some(Boolean) && { compressedBytes }) };
  return [path, object.checksum, timesOf(object), { ...sizes, copies, hasEveryVote: object.hasEveryVote }];
}

export class InventoryWriter implements Disposable {
  readonly #file: string;
  readonly #descriptor: number;
  #buffer = "";
  #sizeBytes = 0;

  /** Replaces the file. All methods throw QdfsError LOCAL_FILE. */
  constructor(file: string) {
    this.#file = file;
    this.#descriptor = this.#trying(() => openSync(file, "w", 0o600));
  }

  add(item: Item): void {
    this.#buffer += `${JSON.stringify(item)}\n`;
    if (this.#buffer.length >= BUFFER_CHARACTERS) this.flush();
  }

  /** Writes all items so far, and returns the position after them. */
  flush(): number {
    const bytes = Buffer.from(this.#buffer);
    this.#trying(() => writeFileSync(this.#descriptor, bytes));
    this.#buffer = "";
    this.#sizeBytes += bytes.length;
    return this.#sizeBytes;
  }

  sync(): void {
    this.flush();
    this.#trying(() => flushFileNow(this.#descriptor));
  }

  [Symbol.dispose](): void {
    closeSync(this.#descriptor);
  }

  #trying<Result>(call: () => Result): Result {
    try {
      return call();
    } catch (error) {
      throw asLocalFailure(error, this.#file);
    }
  }
}

/** The items in a range, or all. @throws QdfsError LOCAL_FILE */
export async function* readInventory(file: string, range?: Range): AsyncGenerator<Item> {
  if (range !== undefined && range.startBytes === range.endBytes) return;
  const positions = range && { start: range.startBytes, end: range.endBytes - 1 };
  let rest = "";
  try {
    for await (const text of createReadStream(file, { encoding: "utf8", ...positions })) {
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) yield v.parse(Line, parseJson(line));
    }
  } catch (error) {
    throw v.isValiError(error) ? localFailure(file, "it is damaged") : asLocalFailure(error, file);
  }
  if (rest !== "") throw localFailure(file, "it ends too early");
}
