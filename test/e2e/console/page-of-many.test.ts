/** The page of a large cluster, with a real SuperNode and a real browser. Only the DataNodes are simulated. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { BROWSER, TestBrowser } from "../../frontends/console/browser.ts";
import { fillCatalogue, SimulatedFleet } from "../../frontends/console/fleet.ts";
import { builtBinary, PATIENCE_MS, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

const NODES = 50;
const FILES = 1_000_000;
const BYTES_MAX = 100_000;
const HEAP_BYTES_MAX = 25e6;
const PAGES_LOADED = 10;

/** Half of the files are in one directory. */
function* paths(): Generator<string> {
  for (let index = 0; index < FILES; index++)
    yield index % 2 === 0 ? `/camera/IMG_${index}.jpg` : `/shoots/${index % 1_000}/${index}.dng`;
}

/** All that the browser has received for this page, with headers. A slow browser polls more often, so each URL counts once. */
async function bytesOf(page: Page): Promise<number> {
  const sizes = await page.evaluate("performance.getEntries().map(({ name, transferSize = 0 }) => [name, transferSize])");
  const largestByUrl = new Map(sizes.sort(([, a], [, b]) => a - b));
  return largestByUrl.values().reduce((sum, bytes) => sum + bytes, 0);
}

async function heapBytesOf(page: Page): Promise<number> {
  const session = await page.context().newCDPSession(page);
  await session.send("HeapProfiler.collectGarbage");
  return (await session.send("Runtime.getHeapUsage")).usedSize;
}

describe.if(LONG && BROWSER !== undefined)(`the page of ${NODES} DataNodes and ${FILES} files`, () => {
  const dir = scratch();
  let cluster: LocalCluster;
  let fleet: SimulatedFleet;
  let browser: TestBrowser;
  beforeAll(async () => {
    const superDataDir = join(dir.path, "super");
    fillCatalogue(superDataDir, paths());
    const superFlags = ["--expect", String(NODES)];
    cluster = await LocalCluster.start({ binary: builtBinary(), nodes: 0, wait: false, superDataDir, superFlags });
    fleet = await SimulatedFleet.join(cluster.supernode.ready.grpc, NODES);
    await cluster.waitFor(({ state, files }) => state === "ok" && files === FILES, PATIENCE_MS);
    browser = await TestBrowser.start();
  });
  afterAll(async () => {
    await browser?.[Symbol.asyncDispose]();
    fleet?.[Symbol.dispose]();
    await cluster?.stop();
    dir[Symbol.dispose]();
  });

  test.each([
    ["", "1,000,000 files"],
    ["files/shoots/7", "1007.dng"],
    ["files/camera", "IMG_100.jpg"],
  ])("takes less than 100 KB for a first visit to /%s", async (place, text) => {
    const page = await browser.open(cluster.supernode.ready.http, place);
    await page.getByText(text).first().waitFor();
    expect(await bytesOf(page)).toBeLessThan(BYTES_MAX);
    await page.context().close();
  });

  test("shows a directory with 500,000 files in bounded memory, and finds each of them", async () => {
    const page = await browser.open(cluster.supernode.ready.http, "files/camera");
    for (let loaded = 0; loaded < PAGES_LOADED; loaded++) {
      await page.getByText(`More than ${(500 + 5_000 * loaded).toLocaleString("en")} items`).waitFor();
      await page.evaluate("scrollTo(0, document.body.scrollHeight)");
    }
    await page.getByRole("searchbox").fill("IMG_99999");
    await page.getByRole("link", { name: "IMG_999998.jpg" }).waitFor();
    expect(await heapBytesOf(page)).toBeLessThan(HEAP_BYTES_MAX);
    expect(browser.complaints).toEqual([]);
  });
});
