import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { until } from "../../support/harness.ts";

test("a DataNode reports the size of its quarantine", async () => {
  const directory = mkdtempSync(join(tmpdir(), "qdfs-quarantine-"));
  using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) };
  const files = DiskChunkFiles.open(directory);
  for (const name of ["a", "a.1"]) writeFileSync(join(directory, "quarantine", name), new Uint8Array(5_000));
  expect(await until(() => files.fileSystem()?.quarantinedBytes, "the files are counted")).toBe(10_000);
});
