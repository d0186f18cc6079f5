/**
 * What `qdfs doctor` learns about a simulated cluster: who answers, whose clock is wrong, which files have fewer than N copies.
 */

import { beforeAll, describe, expect, test } from "bun:test";
import { DOCTOR_LOOK_AGAIN_MS } from "../../src/client/admin/file-health.ts";
import type { Client } from "../../src/client/client.ts";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { diagnose, isHealthy } from "../../src/core/doctor/diagnose.ts";
import { answering } from "../../src/core/doctor/observations.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { LONG } from "../support/long.ts";
import { someBytes } from "./fakes.ts";

const CHUNKED_BYTES = 9_000; // three chunks
const FILES_MAX = 1_000;

// WebAssembly is compiled in the background, which takes time on a busy machine
beforeAll(async () => await warmUpChecksums(8));

async function began(files: number): Promise<{ cluster: MemoryCluster; client: Client }> {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, partitions: LONG ? 64 : 8 });
  const client = await cluster.client();
  for (let index = 0; index < files; index++) await cluster.until(client.put(`/f${index}`, someBytes(100, index)));
  cluster.runtime.advance(3_000);
  return { cluster, client };
}

/** Cuts the node off from its peers. */
function cutFromPeers(cluster: MemoryCluster, number: number, share: number): void {
  for (const other of [1, 2, 3].filter((one) => one !== number)) {
    cluster.network.link(`dn-${number}`, `dn-${other}`).dropShare = share;
    cluster.network.link(`dn-${other}`, `dn-${number}`).dropShare = share;
  }
}

describe("facts", () => {
  test("of a healthy cluster: every node answers, all files are checked, nothing is wrong", async () => {
    const { cluster, client } = await began(20);
    const observations = await cluster.until(client.examine(FILES_MAX));
    expect([...answering(observations)]).toEqual([1, 2, 3]);
    expect(observations.files).toEqual({ checked: 20, isAll: true, thin: [], sameNames: [] });
    expect(observations.status?.partitionFiles.reduce((sum, files) => sum + files, 0)).toBe(20);
    expect(isHealthy(diagnose(observations))).toBe(true);
    expect((await cluster.until(client.examine(7))).files).toMatchObject({ checked: 7, isAll: false, thin: [] });
    expect((await cluster.until(client.examine(0))).files).toBeUndefined();
  });

  test("files and chunks that a replica missed are found, and no others", async () => {
    const { cluster, client } = await began(10);
    cluster.crash(3);
    await cluster.until(client.put("/f4", someBytes(50, 99)));
    await cluster.until(client.put("/new", someBytes(60, 98)));
    await cluster.until(client.put("/chunked", someBytes(CHUNKED_BYTES, 97)));
    cutFromPeers(cluster, 3, 1);
    cluster.restart(3);
    cluster.runtime.advance(1_000);
    const { files } = await cluster.until(client.examine(FILES_MAX));
    expect(files?.thin).toEqual([
      { path: "/chunked", copies: 2, n: 3, lacking: [{ node: 3, what: "version 1 (it holds none)" }] },
      { path: "/f4", copies: 2, n: 3, lacking: [{ node: 3, what: "version 2 (it holds 1)" }] },
      { path: "/new", copies: 2, n: 3, lacking: [{ node: 3, what: "version 1 (it holds none)" }] },
    ]);
    cutFromPeers(cluster, 3, 0);
    cluster.runtime.advance(70_000);
    expect((await cluster.until(client.examine(FILES_MAX))).files?.thin).toEqual([]);
    const { store } = cluster.member(3);
    const [lost] = store.chunksAfter("", 10);
    const droppedChunks = lost === undefined ? [] : [lost];
    await cluster.until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks }));
    expect((await cluster.until(client.examine(FILES_MAX))).files?.thin).toEqual([
      { path: "/chunked", copies: 2, n: 3, lacking: [{ node: 3, what: "1 of its 3 chunks" }] },
    ]);
  });

  test("a file is not overlooked because its partition changes during the check", async () => {
    const { cluster, client } = await began(0);
    await cluster.until(client.put("/chunked", someBytes(CHUNKED_BYTES, 97)));
    cluster.runtime.advance(3_000);
    for (const { store } of cluster.members) {
      await cluster.until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: store.chunksAfter("", 10) }));
    }
    const other = await cluster.client("other");
    const examined = client.examine(FILES_MAX);
    cluster.runtime.advance(DOCTOR_LOOK_AGAIN_MS / 10); // it waits for its second look
    await cluster.until(other.setQuorum({ n: 3, w: 3, r: 1, name: "", dryRun: false }));
    expect((await cluster.until(examined)).files?.thin).toMatchObject([{ path: "/chunked", copies: 0, lostVersion: 1 }]);
  });

  test("the copies of chunks are counted with the newest map", async () => {
    const { cluster, client } = await began(0);
    await cluster.until(client.put("/chunked", someBytes(CHUNKED_BYTES, 97)));
    const stat = await cluster.until(client.stat("/chunked"));
    const other = await cluster.client("other");
    await cluster.until(other.setQuorum({ n: 3, w: 3, r: 1, name: "", dryRun: false }));
    cluster.runtime.advance(3_000);
    expect(await cluster.until(client.chunkHealth(stat))).toEqual({ chunkCopies: 3, coded: [] });
  });

  test("a chunk that occurs twice in a file does not count as more copies", async () => {
    const { cluster, client } = await began(0);
    await cluster.until(client.put("/chunked", someBytes(CHUNKED_BYTES, 97)));
    cluster.runtime.advance(100);
    const stat = await cluster.until(client.stat("/chunked"));
    const version = { ...stat.version, extents: [...stat.version.extents, ...stat.version.extents] };
    expect((await cluster.until(client.chunkHealth({ ...stat, version }))).chunkCopies).toBe(3);
  });

  test("the scrub of a DataNode that is down gives advice about that DataNode", async () => {
    const { cluster, client } = await began(0);
    cluster.crash(2);
    const error = await cluster.until(client.scrub(2).catch((thrown) => thrown));
    expect(error).toMatchObject({ code: "CLUSTER_UNREACHABLE", details: { hint: expect.stringContaining("dn-2") } });
  });

  test("files that have the name of a directory are found", async () => {
    const { cluster, client } = await began(0);
    for (const path of ["/a", "/a-b", "/a/b", "/c", "/c/", "/d/e", "/d/e/f/g"]) {
      const made = path.endsWith("/") ? client.makeDirectory(path) : client.put(path, someBytes(10, 1));
      await cluster.until(made);
    }
    cluster.runtime.advance(3_000);
    const observations = await cluster.until(client.examine(FILES_MAX));
    expect(observations.files?.sameNames).toEqual(["/a", "/c", "/d/e"]);
    expect(diagnose(observations).map(({ kind }) => kind)).toContain("same-name");
  });

  test("a write that is still arriving is not a missing copy", async () => {
    const { cluster, client } = await began(3);
    for (const other of [1, 2]) cluster.network.link(`dn-${other}`, "dn-3").delayMs = () => 700;
    const put = cluster.until(client.put("/f1", someBytes(10, 5)));
    await put;
    const { files } = await cluster.until(client.examine(FILES_MAX));
    expect(files?.thin).toEqual([]);
  });

  test("clocks are measured by the midpoint, however far apart they are", async () => {
    const { cluster, client } = await began(1);
    cluster.skewClock(2, 3_600_000);
    const observations = await cluster.until(client.examine(FILES_MAX));
    const ahead = [...observations.nodes.values()].map(({ answer }) =>
      typeof answer === "string" ? Number.NaN : answer.clockAheadMs,
    );
    expect(Math.abs(ahead[0] ?? Number.NaN)).toBeLessThan(1);
    expect(Math.abs((ahead[1] ?? Number.NaN) - 3_600_000)).toBeLessThan(1);
    expect(diagnose(observations).map(({ kind }) => kind)).toContain("clock-skew");
  });
});
