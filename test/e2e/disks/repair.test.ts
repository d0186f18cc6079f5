/** A scrub or a repair finds data that is damaged or missing on one disk, and restores it. No client has to read it first. */

import { expect, test } from "bun:test";
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { bytesOf, fails, putText, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

interface Scrubbed {
  readonly node: string;
  readonly running: boolean;
  readonly chunks: number;
  readonly contents: number;
  readonly found: number;
  readonly repaired: number;
  readonly unrepaired: number;
}

interface Repaired {
  readonly node: string;
  readonly state: string;
  readonly findings: readonly { readonly what: string; readonly repaired: boolean }[];
}

function chunkFiles(dataDir: string): readonly string[] {
  const entries = readdirSync(join(dataDir, "chunks"), { recursive: true, withFileTypes: true });
  return entries
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}

/** The bytes of every chunk file, by name, once all nodes have all chunks. */
async function everywhere(cluster: LocalCluster, count: number): Promise<ReadonlyMap<string, Buffer>> {
  const files = await until(() => {
    const held = [1, 2, 3].map((number) => chunkFiles(join(cluster.dir, `dn${number}`)));
    return held.every(({ length }) => length === count) && held.flat();
  }, "all chunks on all nodes");
  return new Map(files.map((path) => [path, readFileSync(path)]));
}

/** Flips a byte in every third file, cuts every third one short, and removes the rest. */
function damage(paths: readonly string[]): void {
  for (const [index, path] of paths.entries()) {
    const bytes = readFileSync(path);
    const middle = Math.floor(statSync(path).size / 2);
    if (index % 3 === 0) {
      bytes[middle] = (bytes[middle] ?? 0) ^ 0xff;
      writeFileSync(path, bytes);
    } else if (index % 3 === 1) writeFileSync(path, bytes.subarray(0, middle));
    else rmSync(path);
  }
}

function isWhole(files: ReadonlyMap<string, Buffer>, dataDir: string): boolean {
  return [...files].every(([path, bytes]) => !path.startsWith(dataDir) || bytesIn(path)?.equals(bytes) === true);
}

/** Undefined if there is no such file. A bad one may be moved to quarantine while we look. */
function bytesIn(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return undefined;
    throw error;
  }
}

// Concurrent tests mostly wait.
test.concurrent.if(LONG)(
  "`scrub --until-done` restores every damaged, cut or removed chunk file of a node without a reader",
  async () => {
    await using cluster = await startCluster();
    for (const index of [1, 2, 3]) await cluster.ok(["put", "-", `/big/${index}`], { stdin: bytesOf(9 * 2 ** 20, index) });
    await putText(cluster, "/small", "inline");
    const files = await everywhere(cluster, 9);
    const dataDir = join(cluster.dir, "dn2");
    damage(chunkFiles(dataDir));
    expect(isWhole(files, dataDir)).toBe(false);

    const rows = await cluster.rows<Scrubbed>(["scrub", "--node", "dn-2", "--until-done"]);
    expect(rows).toMatchObject([{ node: "dn-2", running: false, contents: 1, found: 9, repaired: 9, unrepaired: 0 }]);
    expect(isWhole(files, dataDir)).toBe(true);
    expect(readdirSync(join(dataDir, "quarantine")).length).toBe(9);
    await cluster.waitFor(({ alarms }) => alarms.length === 0); // alarms come with the next heartbeat

    const again = await cluster.rows<Scrubbed>(["scrub", "--until-done"]);
    expect(again.map(({ node, found, chunks }) => [node, found, chunks])).toEqual([
      ["dn-1", 0, 9],
      ["dn-2", 0, 9],
      ["dn-3", 0, 9],
    ]);
    const shown = await cluster.rows<Scrubbed>(["scrub", "--show"]);
    expect(shown.length).toBe(3);
    expect((await cluster.ok(["scrub", "--show"])).stdout.toString()).toContain("no bad copies");
  },
);

test.concurrent.if(LONG)("`repair PATH` repairs all copies of that file and reports it, or ends with exit code 9", async () => {
  await using cluster = await startCluster();
  await cluster.ok(["put", "-", "/big"], { stdin: bytesOf(9 * 2 ** 20, 5) });
  const files = await everywhere(cluster, 3);
  const dataDir = join(cluster.dir, "dn3");
  damage(chunkFiles(dataDir));
  const rows = await cluster.rows<Repaired>(["repair", "/big"]);
  expect(rows.map(({ node, state, findings }) => [node, state, findings.length])).toEqual([
    ["dn-1", "whole", 0],
    ["dn-2", "whole", 0],
    ["dn-3", "repaired", 3],
  ]);
  expect(isWhole(files, dataDir)).toBe(true);

  // One replica was away, and missed a file altogether.
  await cluster.node(0).stop("SIGKILL");
  await putText(cluster, "/missed", "x");
  await cluster.node(0).start();
  await cluster.ok(["repair", "/missed"]);
  const [stat] = await cluster.rows<{ replicas: readonly { state: string }[] }>(["stat", "/missed"]);
  expect(stat?.replicas.map(({ state }) => state)).toEqual(["current", "current", "current"]);

  const all = await cluster.rows<{ node: string; files: number; found: number }>(["repair"]);
  expect(all).toMatchObject(["dn-1", "dn-2", "dn-3"].map((node) => ({ node, files: 2, found: 0 })));

  for (const number of [1, 2, 3]) for (const path of chunkFiles(join(cluster.dir, `dn${number}`)).slice(0, 1)) rmSync(path);
  const { stderr } = await fails(cluster, Exit.CORRUPT, ["repair", "/big"]);
  expect(stderr).toContain("its file is missing");
  await fails(cluster, Exit.CORRUPT, ["scrub", "--until-done"]);
  expect((await cluster.waitFor((status) => status.alarms.length > 0)).alarms.join("\n")).toContain("not repaired yet");
  await fails(cluster, Exit.NOT_FOUND, ["repair", "/never"]);
  await fails(cluster, Exit.NOT_FOUND, ["scrub", "--node", "dn-9"]);
  await fails(cluster, Exit.USAGE, ["scrub", "--node", "here"]);
});

test.concurrent.if(LONG)("a scrub checks everything in every period by itself, even after restarts", async () => {
  await using cluster = await startCluster({ nodes: 2, quorum: "n=3,w=2,r=2", wait: false });
  const third = cluster.addNode("--scrub-period", "3s");
  await third.start();
  await cluster.waitFor(({ state }) => state === "ok");
  await cluster.ok(["put", "-", "/big"], { stdin: bytesOf(9 * 2 ** 20, 5) });
  const files = await everywhere(cluster, 3);
  const dataDir = join(cluster.dir, "dn3");
  for (let times = 0; times < 2; times++) {
    damage(chunkFiles(dataDir));
    if (times === 1) {
      await third.stop("SIGKILL");
      await third.start();
    }
    await until(() => isWhole(files, dataDir), "the scrub has restored all chunks");
  }
});
