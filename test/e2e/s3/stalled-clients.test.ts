/** Forty clients that ask a DataNode for as much as they can and read nothing. */

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { connect } from "../../../src/client/connect.ts";
import { INLINE_BYTES_MAX } from "../../../src/core/limits.ts";
import { batchCodec } from "../../../src/core/wire/codec.ts";
import { readOf } from "../../adapters/conformance/session.ts";
import { bytesOf, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { rawSession } from "../../support/raw-session.ts";

const GREEDY = 40;
const FILES = 60;
const RESIDENT_BYTES_MAX = 300 * 2 ** 20;

test.if(LONG)(
  "forty clients that never read their answers cost a DataNode less than 300 MiB, and another client is served",
  async () => {
    // Every put needs all DataNodes, so the first one has each version, and must also serve the other client.
    await using cluster = await startCluster({ quorum: "n=3,w=3,r=1" });
    const client = await connect({ addresses: [cluster.address], cacheDir: null });
    const paths = Array.from({ length: FILES }, (_, index) => `/wide/${index}`);
    // Earlier versions are read from the disk each time, so every answer takes memory of its own.
    for (const version of [1, 2]) await Promise.all(paths.map((path) => client.put(path, bytesOf(INLINE_BYTES_MAX, version))));
    const { ready, pid } = cluster.node(0);
    const reads = (first: number): Buffer => {
      const requests = paths.map((path, index) => ({ ...readOf(path, 1), configuration: 1, id: first + index }));
      return batchCodec.encode({ counter: 1, requests });
    };

    const honest = await rawSession(ready.http, "");
    honest.send(reads(1));
    let readBytes = 0;
    honest.socket.on("data", (bytes) => {
      readBytes += bytes.length;
    });
    honest.socket.resume();
    await until(() => readBytes > FILES * INLINE_BYTES_MAX, "all answers");

    const sessions = await Promise.all(Array.from({ length: GREEDY }, () => rawSession(ready.http, "")));
    for (let batch = 0; batch < 20; batch += 1) for (const { send } of sessions) send(reads(1 + batch * FILES));
    let residentBytes = 0;
    for (let index = 0; index < 100; index += 1) {
      const path = `/other/${index}`;
      const content = bytesOf(1_000, index + 1);
      await client.put(path, content);
      expect(Buffer.from((await client.read(path)).bytes).equals(content)).toBe(true);
      residentBytes = Math.max(residentBytes, residentBytesOf(pid));
    }
    expect(residentBytes).toBeLessThan(RESIDENT_BYTES_MAX);

    for (const { socket } of [honest, ...sessions]) socket.destroy();
    await client.close();
  },
);

function residentBytesOf(pid: number | undefined): number {
  const line = readFileSync(`/proc/${pid}/status`, "utf8").match(/^VmRSS:\s+(\d+) kB$/m);
  return Number(line?.[1]) * 1024;
}
