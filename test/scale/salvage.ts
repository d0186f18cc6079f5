/** Measures `qdfs salvage` on fabricated stores of two sizes (docs/internals/salvage.md). It needs Linux. */
import { closeSync, mkdtempSync, openSync, rmSync, statSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import { openDataDir } from "../../src/adapters/storage/data-dir.ts";
import { sumsOf } from "../../src/adapters/storage/datanode/row-sums.ts";
import { Workbench } from "../../src/adapters/storage/salvage/workbench.ts";
import { openConnection } from "../../src/adapters/storage/sqlite/driver.ts";
import { LARGE_PAGE_BYTES } from "../../src/adapters/storage/sqlite/sqlite.ts";
import { CATALOGUE_MIGRATIONS } from "../../src/adapters/storage/supernode/catalogue-schema.ts";
import { SqliteMapStore } from "../../src/adapters/storage/supernode/map-store.ts";
import { assert, Exit } from "../../src/core/base/errors.ts";
import { MIB } from "../../src/core/limits.ts";
import { mapCodec } from "../../src/core/wire/codec.ts";
import { ONLY_DISK, openDisk, putOf } from "../adapters/storage/salvage/stores.ts";

const BINARY = process.env.QDFS_BIN ?? join(import.meta.dir, "../../dist/qdfs");

function fabricate(root: string, records: number): void {
  const random = seededRandom(2);
  const [disk, superNode] = [openDisk(root), openDataDir(join(root, "super"), "supernode", random)];
  using bench = new Workbench(disk.path, undefined);
  for (let sequence = 1; sequence <= records; sequence++) {
    const { path, operationId, head, content } = putOf(`/photos/${random.hex(16)}.jpg`, sequence, 100);
    const row = [sequence, path, 1, sequence, 1, operationId, head, content] as const;
    bench.run("INSERT INTO accepted VALUES (?, ?, ?, ?, ?, ?, ?, ?)", ...row);
    bench.run("INSERT INTO sums VALUES (?, ?, ?, ?, ?)", sequence, ...sumsOf(row));
  }
  bench.run("INSERT INTO paths SELECT path, sequence, random FROM accepted ORDER BY path");
  bench.run("INSERT OR REPLACE INTO meta VALUES ('map', ?), ('indexed', ?)", mapCodec.encode(ONLY_DISK), records);
  const leaf = bench.number("SELECT pageno FROM dbstat WHERE name = 'accepted' AND pagetype = 'leaf' LIMIT 1 OFFSET 100");
  bench.finish(0);
  const catalogue = openConnection(superNode.file("catalogue.db"), {}, undefined).exec(CATALOGUE_MIGRATIONS.join(""));
  catalogue.prepare("ATTACH ? AS node").run(bench.path);
  catalogue.prepare("INSERT INTO main.cursors VALUES (?, ?)").run(disk.identity.diskId, records);
  catalogue.exec(`DROP INDEX files_by_sequence; DROP INDEX files_by_directory;
    INSERT INTO files SELECT 0, path, 1, 1, sequence, 1, 0, 1, 100, 100, 0, 0, '', random, 0, 0, random, sequence, '', 0, 0 FROM paths`);
  catalogue.close();
  new SqliteMapStore(superNode.file("map.db")).close();
  for (const directory of [disk, superNode]) {
    directory.joinCluster(ONLY_DISK.clusterId, Number(directory === disk));
    directory.close();
  }
  const file = openSync(bench.path, "r+");
  writeSync(file, Buffer.alloc(4096), 0, 4096, (leaf - 1) * LARGE_PAGE_BYTES);
  closeSync(file);
}

async function measure(records: number) {
  const root = mkdtempSync(join(tmpdir(), "qdfs-salvage-"));
  try {
    // A child's peak memory includes that of its parent, so this process must stay small.
    Bun.spawnSync([process.execPath, import.meta.path, root, String(records)], { stderr: "inherit" });
    const databaseMiB = Math.round(statSync(join(root, "dn1", "node.db")).size / MIB);
    const startMs = performance.now();
    const child = Bun.spawn([BINARY, "salvage", root, "--json"]);
    const [text] = await Promise.all([child.stdout.text(), child.exited]);
    const wallMs = Math.round(performance.now() - startMs);
    const summary = JSON.parse(text.trim().split("\n").at(-1));
    assert(summary.changed && summary.losses > 0 && summary.records + summary.losses === records, "each record is kept or named");
    const { cpuTime, maxRSS } = child.resourceUsage();
    const figures = {
      records,
      databaseMiB,
      losses: summary.losses,
      wallMs,
      cpuMs: Math.round(Number(cpuTime.total) / 1000),
      peakMiB: maxRSS / MIB,
    };
    console.log(JSON.stringify(figures));
    return figures;
  } finally {
    rmSync(root, { recursive: true });
  }
}

const [root, records] = process.argv.slice(2);
if (root !== undefined) fabricate(root, Number(records));
else {
  const [small, large] = [await measure(100_000), await measure(1_000_000)];
  const ratios = { wall: large.wallMs / small.wallMs, cpu: large.cpuMs / small.cpuMs };
  console.log(JSON.stringify({ ratios }));
  if (large.peakMiB > 512 || Math.max(ratios.wall, ratios.cpu) > 15) process.exitCode = Exit.VIOLATION;
}
