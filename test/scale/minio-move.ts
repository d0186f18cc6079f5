/**
 * Measures `qdfs server` on a directory of MinIO beside `qdfs put -r` of the same files into the same kind of cluster. It needs
 * Linux. Example: bun test/scale/minio-move.ts --objects 50000,500000 --size 1KiB
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { formatCount, formatSize, parseCount, parseSize } from "../../src/core/base/units.ts";
import { markdownTable } from "../../src/tools/markdown.ts";
import { MinioWriter } from "../host/minio/writer.ts";
import { builtBinary, bytesOf } from "../support/harness.ts";
import { launch } from "../support/qdfs-server.ts";

const { values } = parseArgs({
  options: {
    objects: { type: "string", default: "50000" },
    size: { type: "string", default: "1KiB" },
    "per-directory": { type: "string", default: "1000" },
    "no-put": { type: "boolean", default: false },
  },
});
const sizeBytes = parseSize(values.size);
const perDirectory = parseCount(values["per-directory"], "--per-directory", 1);
/** Like S3 clients, the benchmark stores larger objects in parts. Their ETags have no MD5 that could be verified. */
const PART_BYTES = 16 * 1024 * 1024;
const inParts = (body: Buffer) =>
  Array.from({ length: Math.ceil(body.length / PART_BYTES) }, (_, at) => body.subarray(at * PART_BYTES, (at + 1) * PART_BYTES));
const TICKS_PER_SEC = 100;

function* objects(count: number) {
  const body = bytesOf(sizeBytes);
  for (let number = 0; number < count; number += 1) {
    body.write(String(number));
    yield { path: `bench/${Math.floor(number / perDirectory)}/object-${number}`, body };
  }
}

function cpuSecOf(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ");
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SEC;
}

const peakOf = (pid: number) => formatSize(1024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))[1]));

/** From the moment at which the cluster is up to the end of the copy, so all checks count. */
async function measureMove(root: string, count: number) {
  const minio = new MinioWriter(root);
  for (const { path, body } of objects(count)) minio.object(path, { body: body.length > PART_BYTES ? inParts(body) : body });
  Bun.spawnSync(["sync"]);
  await using server = await launch(root);
  const saidAtMs = async (words: string) => {
    while (!server.log().includes(words)) await Promise.race([Bun.sleep(5), server.ready.then(() => Bun.sleep(5))]);
    return performance.now();
  };
  const [beganMs, surveyedMs, endedMs] = [
    await saidAtMs("answers 503"),
    await saidAtMs("directory"),
    await saidAtMs("copied 1 "),
  ];
  const [cpuSec, peak] = [cpuSecOf(server.pid), peakOf(server.pid)];
  const servers = (await server.ready).processes.map(({ pid }) => `${cpuSecOf(pid).toFixed(1)} s, ${peakOf(pid)}`).join("; ");
  return { sec: (endedMs - beganMs) / 1_000, surveySec: (surveyedMs - beganMs) / 1_000, cpuSec, peak, servers };
}

async function measurePut(root: string, count: number) {
  for (const { path, body } of objects(count)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), body);
  }
  Bun.spawnSync(["sync"]);
  await using server = await launch(join(root, "cluster"));
  const { supernode } = await server.ready;
  const beganMs = performance.now();
  const put = Bun.spawn([builtBinary(), "put", "-q", "-r", join(root, "bench"), "/bench", "--supernode", supernode], {
    env: { HOME: root },
  });
  if ((await put.exited) !== 0) throw new Error("qdfs put -r failed");
  return { sec: (performance.now() - beganMs) / 1_000, cpuSec: Number(put.resourceUsage().cpuTime.total) / 1e6 };
}

async function inScratch(work, count: number) {
  const root = mkdtempSync(join(tmpdir(), "qdfs-minio-move-"));
  try {
    return await work(root, count);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

const rows = [];
for (const count of values.objects.split(",").map((text) => parseCount(text, "--objects", 1))) {
  const move = await inScratch(measureMove, count);
  const put = values["no-put"] ? undefined : await inScratch(measurePut, count);
  rows.push([
    `${formatCount(count)} of ${formatSize(sizeBytes)}`,
    `${move.sec.toFixed(1)} s (metadata ${move.surveySec.toFixed(1)} s)`,
    `${move.cpuSec.toFixed(1)} s, ${move.peak}`,
    move.servers,
    put ? `${put.sec.toFixed(1)} s (CPU ${put.cpuSec.toFixed(1)} s)` : "",
    put ? (put.sec / move.sec).toFixed(2) : "",
  ]);
}
const titles = ["objects", "move", "its CPU time and peak memory", "SuperNode; DataNode", "put -r", "rate against put -r"];
console.log(markdownTable(titles, rows).join("\n"));
process.exit(0);
