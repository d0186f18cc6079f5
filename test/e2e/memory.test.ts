/** The benchmark's load of slow clients, at a tenth of its size, against a real server with a small memory budget. */
import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { measureMemory } from "../../src/tools/bench/sections/memory.ts";
import { eventually } from "../../src/tools/bench/store.ts";
import { startOneServer } from "../../src/tools/bench/stores/qdfs.ts";
import { BINARY } from "../../src/tools/repository.ts";
import { LONG } from "../support/long.ts";

test.if(LONG && process.platform === "linux")(
  "slow clients keep a server within its budget, and leave nothing reserved",
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const dir = cleanup.adopt(mkdtempSync(join(tmpdir(), "qdfs-memory-")), (made) =>
      rmSync(made, { recursive: true, force: true, maxRetries: 10 }),
    );
    const server = await startOneServer({ executable: BINARY, dataDir: dir, logDir: dir, cleanup }, ["--memory", "256MiB"]);
    const { peakMib, failed } = await measureMemory(server, { downloads: 100, uploads: 20, durationMs: 4_000 });
    expect(failed).toBe(0);
    expect(peakMib).toBeLessThan(256);
    await eventually(async () => {
      const metrics = await fetch(`http://${server.client.address}/.metrics`);
      expect(await metrics.text()).toContain("\nqdfs_s3_request_memory_bytes 0\n");
    });
  },
);
