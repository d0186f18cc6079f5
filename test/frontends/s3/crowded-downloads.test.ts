/** Downloads of inline content while other requests hold nearly all of the memory. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { KIB } from "../../../src/core/limits.ts";
import { isInline } from "../../../src/core/register/head.ts";
import { requestMemory } from "../../../src/frontends/s3/request-memory.ts";
import { ServedS3 } from "./served.ts";

test("80 KiB of memory are enough to download or copy a tiny object, or a large inline one", async () => {
  await using s3 = await ServedS3.start();
  const photo = randomBytes(125 * KIB).toString("hex");
  await s3.send("PUT", "/photos");
  await s3.send("PUT", "/photos/tiny", "tiny");
  await s3.client.refreshMap();
  await s3.client.put("/photos/large", Buffer.from(photo));
  expect(isInline(await s3.client.head("/photos/large"))).toBe(true);
  const get = async (key: string, headers = {}): Promise<string> => (await s3.send("GET", `/photos/${key}`, "", headers)).text;
  const expectServed = async (): Promise<void> => {
    expect(await get("tiny")).toBe("tiny");
    expect((await get("large")) === photo).toBe(true);
    expect((await get("large", { range: "bytes=70000-210000" })) === photo.slice(70_000, 210_001)).toBe(true);
    expect(await get("large", { range: "bytes=-5" })).toBe(photo.slice(-5));
    expect((await s3.send("PUT", "/photos/copy", "", { "x-amz-copy-source": "/photos/large" })).status).toBe(200);
  };
  await expectServed();
  const memory = requestMemory();
  const others = [1, 2].map(() => memory.reserve(realRuntime("quiet").timers));
  try {
    for (const { add } of others) await add(Math.floor(memory.bytesMax / 2) - 41 * KIB);
    await expectServed();
  } finally {
    for (const { release } of others) release();
  }
});
