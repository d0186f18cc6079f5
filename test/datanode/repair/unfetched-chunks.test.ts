/** What a DataNode concludes when no peer can provide a chunk. */
import { expect, spyOn, test } from "bun:test";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { headAlone, NO_VERSION } from "../../../src/core/register/head.ts";
import * as settler from "../../../src/datanode/coordinator/settler.ts";
import { UnfetchedChunks } from "../../../src/datanode/reconciler/unfetched-chunks.ts";

const UPLOAD = "00112233aabbccdd";
const ROW = { chunk: `${UPLOAD}-0`, owner: "/f" };
const EXTENT = { upload: UPLOAD, first: 0, chunkSizeBytes: 4096, checksums: new Uint8Array(8) };
const NAMING = headAlone({ ...NO_VERSION, version: 1, tombstone: false, sizeBytes: 4096, extents: [EXTENT] });
const DELETED = headAlone(NO_VERSION);
const USUAL = { read: NAMING, settled: NAMING, isLost: true, isRetry: true, isDamaged: false, needed: ROW };

test.each([
  ["its file needs it, and nobody has it", {}, ["alarm"]],
  ["a replica that may have it is away", { isLost: false }, ["missed"]],
  ["the own copy is damaged", { isLost: false, isDamaged: true }, ["alarm"]],
  ["its head cannot be read", { read: undefined, settled: undefined }, ["missed"]],
  ["only an outdated head names it", { settled: DELETED }, ["missed"]],
  ["no head names it yet", { read: DELETED, settled: DELETED, isRetry: false }, ["missed"]],
  ["no head names it at a later attempt", { read: DELETED }, ["given up"]],
  ["it has arrived meanwhile", { needed: undefined }, []],
])("the outcome of a failed fetch when %s", async (_, differences, expected) => {
  const { read, settled, isLost, isRetry, isDamaged, needed } = { ...USUAL, ...differences };
  using _read = spyOn(settler, "anyHead").mockResolvedValue(read);
  const outcomes: string[] = [];
  const parts = {
    chunks: { bad: { giveUp: () => outcomes.push("given up"), isDamaged: () => isDamaged, neededRow: () => needed } },
    coordinator: { settledHead: async () => settled ?? Promise.reject(new QdfsError("DEADLINE", "no answer")) },
    copyFaults: { damaged: () => outcomes.push("alarm"), missed: () => outcomes.push("missed") },
  };
  const unfetched = new UnfetchedChunks(parts, { yieldIfDue() {}, slice: { run: (work) => work() } });
  const isTriedAgain = await unfetched.report({ row: ROW, isLost, isRetry });
  expect({ outcomes, isTriedAgain }).toEqual({ outcomes: expected, isTriedAgain: !expected.includes("given up") });
});
