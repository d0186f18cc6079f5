/** The web console in a real browser: how quickly a large folder opens and scrolls, and the memory that large transfers take. */
import { closeSync, ftruncateSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { chromium, type Page } from "playwright-core";
import { connect } from "../../client/connect.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { medianOf } from "../../core/base/metrics/median.ts";
import { formatCount, formatRoundSize } from "../../core/base/units.ts";
import { FILES_IN_FLIGHT, KIB, MIB } from "../../core/limits.ts";
import { LocalCluster } from "../local-cluster.ts";
import { type Block, markdownTable, wrap } from "../markdown.ts";
import { memoryMib } from "./machine.ts";
import type { Setup } from "./store.ts";

const ROUNDS = 5;
const SAMPLE_MS = 50;
const TIMEOUT_MS = 20 * 60_000;
const QUIET = ["--disable-gpu", "--disable-background-networking", "--disable-component-update"];

export interface ConsoleSettings {
  readonly objects: number;
  readonly uploadBytes: number;
}

export interface ConsoleFigures extends ConsoleSettings {
  readonly openMs: number;
  readonly sortMs: number;
  readonly jumpMs: number;
  readonly uploadMib: number;
  readonly uploadNodeMib: number;
  readonly zipMib: number;
}

export async function measureConsole(
  setup: Setup,
  settings: ConsoleSettings,
  say: (text: string) => void,
): Promise<ConsoleFigures> {
  const { executable: binary, dataDir, cleanup } = setup;
  const executablePath = Bun.which("chromium") ?? Bun.which("chromium-browser") ?? Bun.which("google-chrome");
  if (executablePath === null) throw new Error("the web console needs Chromium: apt-get install chromium");
  const dirs = { superDataDir: join(dataDir, "super"), dataDirs: [join(dataDir, "dn1")] };
  const servers = cleanup.use(await LocalCluster.start({ binary, nodes: 1, quorum: "n=1,w=1,r=1", ...dirs }));
  const client = await connect({ addresses: [servers.address], cacheDir: null, timeoutMs: 60_000 });
  cleanup.defer(() => client.close());
  say(`storing ${settings.objects} objects`);
  const indexes = Array.from({ length: settings.objects }, (_, index) => index);
  await forEachConcurrently(indexes, FILES_IN_FLIGHT, async (index) => {
    await client.put(`/bench/many/IMG_${String(index).padStart(6, "0")}.jpg`, new Uint8Array(index % 100));
  });
  await servers.waitFor(({ files }) => files === settings.objects);

  const browser = await chromium.launch({ executablePath, args: QUIET });
  cleanup.defer(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1_366, height: 768 } });
  page.setDefaultTimeout(TIMEOUT_MS);
  const { pid = 0, ready } = servers.supernode;
  say("the web console");
  const times = await measureFolder(page, `http://${ready.http}/#/files/bench/many`, settings.objects);

  const source = sparseFile(join(dataDir, "large"), settings.uploadBytes);
  await page.goto(`http://${ready.http}/#/files/bench/upload`);
  await page.getByText("No files yet").waitFor();
  say("the upload");
  const [uploadMib = 0, uploadNodeMib = 0] = await peaksMib([pid, servers.node(0).pid ?? 0], async () => {
    await page.getByLabel("Upload", { exact: true }).setInputFiles(source);
    await page.getByText(/of 1 file uploaded/).waitFor();
  });
  if ((await client.head("/bench/upload/large"))?.sizeBytes !== settings.uploadBytes) throw new Error("the upload has failed");
  say("the zip archive");
  const [zipMib = 0] = await peaksMib([pid], async () => {
    let sizeBytes = 0;
    for await (const piece of (await fetch(`http://${ready.http}/api/zip?path=/bench/upload`)).body ?? [])
      sizeBytes += piece.length;
    if (sizeBytes < settings.uploadBytes) throw new Error(`the zip archive has only ${sizeBytes} bytes`);
  });
  return { ...settings, ...times, uploadMib, uploadNodeMib, zipMib };
}

async function measureFolder(
  page: Page,
  url: string,
  objects: number,
): Promise<Pick<ConsoleFigures, "openMs" | "sortMs" | "jumpMs">> {
  // The console's Content Security Policy forbids the `eval` of `waitForFunction`, and locators check too seldom.
  const until = (selector: string): Promise<unknown> =>
    page.evaluate(`(async () => {
      for (const end = Date.now() + ${TIMEOUT_MS}; !document.querySelector('${selector}'); await new Promise(requestAnimationFrame))
        if (Date.now() > end) throw new Error('the console does not show ${selector}');
    })()`);
  /** The time until a row is rendered, to the next frame. */
  const untilRow = async (row: number, action: () => Promise<unknown>): Promise<number> => {
    const beganMs = performance.now();
    await action();
    await until(`[data-row="${row}"]`);
    return performance.now() - beganMs;
  };
  const [opensMs, jumpsMs]: [number[], number[]] = [[], []];
  for (let round = 0; round < ROUNDS; round++) {
    await page.goto("about:blank");
    opensMs.push(await untilRow(0, () => page.goto(url, { waitUntil: "commit" })));
  }
  const sortMs = await untilRow(0, async () => {
    await page.getByRole("button", { name: "Size" }).click();
    await until(`[aria-rowcount="${objects + 1}"]`);
  });
  for (let round = 1; round <= ROUNDS; round++) {
    const top = `(document.querySelector("tbody").offsetHeight * ${round}) / ${ROUNDS}`;
    jumpsMs.push(await untilRow(Math.floor((objects * round) / ROUNDS) - 1, () => page.evaluate(`scrollTo(0, ${top})`)));
  }
  return { openMs: medianOf(opensMs), sortMs, jumpMs: medianOf(jumpsMs) };
}

/** A file that takes little disk space, although no two of its chunks are equal. */
function sparseFile(path: string, sizeBytes: number): string {
  const file = openSync(path, "w");
  ftruncateSync(file, sizeBytes);
  for (let at = 0; at < sizeBytes; at += MIB) writeSync(file, crypto.getRandomValues(new Uint8Array(KIB)), 0, KIB, at);
  closeSync(file);
  return path;
}

/** The most memory that each of the processes takes during the work. */
async function peaksMib(pids: readonly number[], work: () => Promise<void>): Promise<readonly number[]> {
  let peaks = pids.map((pid) => memoryMib([pid]));
  const timer = setInterval(() => {
    peaks = pids.map((pid, index) => Math.max(peaks[index] ?? 0, memoryMib([pid])));
  }, SAMPLE_MS);
  await work().finally(() => clearInterval(timer));
  return peaks;
}

/** The part of docs/reference/performance.md about the web console. No sentence here may assume a result. */
export function consoleBlocks({
  objects,
  uploadBytes,
  openMs,
  sortMs,
  jumpMs,
  uploadMib,
  uploadNodeMib,
  zipMib,
}: ConsoleFigures): readonly Block[] {
  const size = formatRoundSize(uploadBytes);
  const rows: readonly (readonly [string, number, string])[] = [
    [`load the console with a folder of ${formatCount(objects)} objects, until its first rows appear`, openMs, "ms"],
    ["load that whole folder, and sort it by size", sortMs, "ms"],
    ["scroll to another place in it", jumpMs, "ms"],
    [`peak memory of the console's server during an upload of ${size}`, uploadMib, "MiB"],
    ["peak memory of the DataNode during that upload", uploadNodeMib, "MiB"],
    [`peak memory of the console's server during a zip download of ${size}`, zipMib, "MiB"],
  ];
  return [
    ["## The web console"],
    wrap(`Chromium uses the console that the SuperNode of a cluster with one DataNode serves. The times to load
      the console and to scroll are medians of ${ROUNDS} rounds, and end in the frame that has the rows. Memory is the anonymous
      resident memory of a process, sampled every ${SAMPLE_MS} ms. \`npm run bench -- --only console\` measures only this table.`),
    markdownTable(
      ["measurement", "result"],
      rows.map(([what, figure, unit]) => [what, `${formatCount(Math.round(figure))} ${unit}`]),
    ),
  ];
}
