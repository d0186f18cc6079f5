/** Files that are loaded into the page cache through a mapping. */
import { describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { release } from "node:os";
import { CachedReader } from "../../../src/adapters/storage/files/cached-read.ts";
import { loadInHugePages } from "../../../src/adapters/storage/files/huge-pages.ts";
import { MIB } from "../../../src/core/limits.ts";
import { evictFromCache } from "../../../src/tools/bench/machine.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { cachedChunk, HAS_ZERO_COPY } from "../../support/zero-copy.ts";

const temporary = temporaryDirs();
const BYTES = randomBytes(6 * MIB);
/** Earlier kernels load only a few pages around each page fault. */
const READS_HUGE_PAGES =
  existsSync("/sys/kernel/mm/transparent_hugepage") && release().localeCompare("5.18", "en", { numeric: true }) >= 0;

function evicted() {
  const directory = temporary();
  const [{ path }] = cachedChunk(directory, BYTES).files;
  evictFromCache(directory);
  return path;
}

describe.if(HAS_ZERO_COPY)("on Linux", () => {
  test("a file that counts as loaded is in the page cache, and leaves no mapping and no descriptor", async () => {
    const [path, target] = [evicted(), new Uint8Array(BYTES.length)];
    const descriptors = readdirSync("/proc/self/fd").length;
    const { fsRead } = process.resourceUsage();
    const isLoaded = await loadInHugePages(path, BYTES.length);
    if (READS_HUGE_PAGES) expect((process.resourceUsage().fsRead - fsRead) * 512).toBeGreaterThanOrEqual(BYTES.length);
    if (isLoaded) expect([new CachedReader().read(path, 0, target), BYTES.equals(target)]).toEqual([true, true]);
    expect(readFileSync("/proc/self/maps", "utf8")).not.toContain(path);
    expect(readdirSync("/proc/self/fd").length).toBeLessThanOrEqual(descriptors);
  });

  test.if(READS_HUGE_PAGES)("whole huge pages in the middle of a file are loaded, too", async () => {
    expect(await loadInHugePages(evicted(), 2 * MIB, 2 * MIB)).toBe(true);
  });

  test("nothing is loaded for a part of a huge page, or for a file that is short or missing", async () => {
    const path = evicted();
    const { fsRead } = process.resourceUsage();
    const loads = [loadInHugePages(path, MIB), loadInHugePages(path, BYTES.length + 1), loadInHugePages(`${path}-gone`, MIB)];
    expect([await Promise.all(loads), process.resourceUsage().fsRead]).toEqual([[false, false, false], fsRead]);
  });
});
