/** The ports of a secure cluster, for tests that send anything to them. */
import { afterAll, beforeEach, expect } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { parseAddress } from "../../src/core/base/units.ts";
import type { Endpoints } from "./ports-child.ts";

/** Requests at a time. */
export const AT_ONCE = 40;
/** All servers together take about 120 MiB when they have started. */
const RESIDENT_BYTES_MAX = 600 * 2 ** 20;

/**
 * The servers run in a process of their own, as long as the tests of the file that calls this. `mode`: whether the cluster is
 * secure, or only becoming so.
 */
export function startFuzzCluster(mode: "secure" | "mixed" = "secure") {
  const root = mkdtempSync(join(tmpdir(), "qdfs-fuzz-ports-"));
  let child: Bun.Subprocess | undefined;
  let now: Endpoints;
  let starts = 0;

  /** If a case has ended the servers, the next one gets new ones. */
  async function ensureRunning(): Promise<void> {
    if (child !== undefined && child.exitCode === null) return;
    starts += 1;
    now = await new Promise<Endpoints>((resolve, reject) => {
      child = Bun.spawn([process.execPath, join(import.meta.dir, "ports-child.ts"), join(root, String(starts)), mode], {
        stdio: ["ignore", "inherit", "inherit"],
        ipc: resolve,
        onExit: (_, exit) => reject(new Error(`the servers ended with exit code ${exit}`)),
      });
    });
  }

  beforeEach(ensureRunning);
  afterAll(() => {
    child?.kill();
    rmSync(root, { recursive: true });
  });
  return {
    get now(): Endpoints {
      return now;
    },
    /** The servers have not ended, and do not take more memory than they may. */
    async expectWell(): Promise<void> {
      const metrics = await fetch(`http://${now.s3}/.metrics`)
        .then((answer) => answer.text())
        .catch((error: unknown) => String(error));
      const [, residentBytes] = /\nprocess_resident_memory_bytes (\d+)/.exec(metrics) ?? [];
      if (residentBytes === undefined) await ensureRunning();
      expect(metrics).toContain("process_resident_memory_bytes");
      expect(Number(residentBytes)).toBeLessThan(RESIDENT_BYTES_MAX);
    },
  };
}

export function plain(address: string): Socket {
  const { host, port } = parseAddress(address);
  return connect(port, host);
}

export function secure(address: string): Socket {
  return connectTls({ ...parseAddress(address), rejectUnauthorized: false, ALPNProtocols: ["h2", "http/1.1"] });
}

/** The status and the text of an answer. Status 0: there was none, or it is not HTTP. */
export function parsed(answer: string): { readonly status: number; readonly text: string } {
  const final = answer.replace(/^HTTP\/1\.1 100.*?\r\n\r\n/s, "");
  return { status: Number(/^HTTP\/1\.1 (\d{3})/.exec(final)?.[1] ?? 0), text: final.slice(final.indexOf("\r\n\r\n") + 4) };
}

export function expectNoBug(answer: string): void {
  expect(answer).not.toMatch(/"code":"BUG"|bug in qdfs/);
}
