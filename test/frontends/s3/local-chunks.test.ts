/** A gateway that uses the chunk files of its only DataNode. The transfers have their tests in transport/http. */
import { expect, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readdirSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { chunkPath, stagingDirectory } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { HttpBulkClient } from "../../../src/adapters/transport/http/bulk-client.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { chunksOf } from "../../../src/core/wire/extents.ts";
import { LONG } from "../../support/long.ts";
import { ServedS3 } from "./served.ts";

const TEXT = randomBytes(200_000).toString("hex");

test.if(LONG)("in a secure cluster, a gateway stages chunks, and does not serve a file that is damaged", async () => {
  let admin = "";
  await using s3 = await ServedS3.start({}, (token) => {
    admin = token;
    return serveUpS3(realRuntime("quiet"), token, 0);
  });
  const nodeDirectory = join(s3.root, "dn1");
  await s3.gateway.drain();
  s3.gateway = await serveUpS3(realRuntime("quiet"), admin, 0, { nodeDirectory });
  const staging = stagingDirectory(nodeDirectory, s3.client.map.nodes[0].diskId);
  utimesSync(staging, 1, 1);
  await s3.send("PUT", "/photos");
  for (const key of ["a", "b"]) expect((await s3.send("PUT", `/photos/${key}`, TEXT)).status).toBe(200);
  expect(statSync(staging).mtimeMs).toBeGreaterThan(1000);
  expect(readdirSync(staging)).toEqual([]);
  expect((await s3.send("GET", "/photos/b")).text === TEXT).toBe(true);
  const { bytes, version } = await s3.client.read("/photos/b");
  expect(Buffer.from(TEXT).equals(bytes)).toBe(true);

  using getChunk = spyOn(HttpBulkClient.prototype, "getChunk");
  const range = (start: number, end: number) => s3.send("GET", "/photos/b", "", { range: `bytes=${start}-${end}` });
  for (const [start, end] of [
    [0, 0],
    [20_000, 170_000],
    [399_990, 399_999],
  ])
    expect((await range(start, end)).text === TEXT.slice(start, end + 1)).toBe(true);
  expect(getChunk).not.toHaveBeenCalled();

  const [{ chunk }] = chunksOf(version);
  writeFileSync(chunkPath(nodeDirectory, chunk), `x${TEXT.slice(1)}`);
  expect((await range(0, 9)).status).toBe(500);
  expect((await s3.send("GET", "/photos/b")).status).toBe(500);
});
