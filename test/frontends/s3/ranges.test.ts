/** Ranged GETs over real sockets and disks. test/datanode/ranges.test.ts has the faults. */
import { expect, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { ChunkStores } from "../../../src/client/chunks/chunk-stores.ts";
import { MIB } from "../../../src/core/limits.ts";
import { LONG } from "../../support/long.ts";
import { ServedS3 } from "./served.ts";

test.each(LONG ? [true, false] : [true])("ranges are served without fetching a chunk (encrypted: %p)", async (isEncrypted) => {
  await using s3 = await ServedS3.start({}, (admin) => serveUpS3(realRuntime("quiet"), admin, 0, {}), { isEncrypted });
  const text = randomBytes(2.25 * MIB + 1).toString("hex");
  await s3.send("PUT", "/lake");
  await s3.send("PUT", "/lake/a", text);
  using wholeChunks = spyOn(ChunkStores.prototype, "get");
  const ranges = [
    [0, 0],
    [16_383, 16_384],
    [12_345, 12_345 + 1.5 * MIB],
    [4 * MIB - 5, 4 * MIB + 5],
    [text.length - 8, text.length - 1],
  ];
  for (const [start, end] of ranges) {
    const answer = await s3.send("GET", "/lake/a", "", { range: `bytes=${start}-${end}` });
    expect([answer.status, answer.text === text.slice(start, end + 1)]).toEqual([206, true]);
  }
  expect(wholeChunks).toHaveBeenCalledTimes(0);
  expect((await s3.send("GET", "/lake/a")).text === text).toBe(true);
  expect(wholeChunks).toHaveBeenCalledTimes(2);
});
