/** The default options of mergerfs refuse some renames, and refuse new files before the pool is full. */
import { beforeAll, describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { chunkPath, DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { once } from "../../../src/core/base/bytes.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { REFUSED_FILES } from "../../../src/core/cluster/health/refused-files.ts";
import { run, runCommand } from "../../../src/tools/run-command.ts";
import { installDebian } from "../../frontends/s3/sdks/installing.ts";
import { builtBinary, bytesOf, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { CAN_MOUNT, mounted } from "./mounted.ts";

const MERGERFS = ["mergerfs", "-f", "-o", "use_ino,minfreespace=1M,category.create=epff"];
const BYTES = bytesOf(300_000, 1);

describe.if(LONG && CAN_MOUNT)("on a pool that preserves paths", () => {
  beforeAll(() => installDebian("fuse3", "mergerfs", "attr"));

  test("a chunk is stored, quarantined and reinstated although its directories are on different disks", async () => {
    using root = scratch();
    const [first, second] = [join(root.path, "first"), join(root.path, "second")];
    for (const path of ["first/data/chunks/incoming", "first/data/quarantine", "second/data/chunks/ab"])
      mkdirSync(join(root.path, path), { recursive: true });
    await using volume = await mounted(MERGERFS, `${first}:${second}`);
    const files = DiskChunkFiles.open(volume.data);
    const chunk = "ab00000000000000-0";
    const isOnSecond = () => existsSync(chunkPath(join(second, "data"), chunk));
    await files.write(chunk, once(BYTES), checksumOf(BYTES), BYTES.length, false);
    expect(isOnSecond()).toBe(true);
    await files.quarantine(chunk);
    expect([isOnSecond(), files.quarantined()]).toEqual([false, [chunk]]);
    expect(await files.reinstate(chunk, checksumOf(BYTES))).toBe(true);
    expect(await files.read(chunk)).toEqual(BYTES);
    expect(["chunks/incoming", "chunks/ab", "quarantine"].flatMap((one) => readdirSync(join(volume.data, one)))).toEqual([chunk]);
  });

  test("below minfreespace, the doctor and a refused start name that option, and lowering it helps", async () => {
    await using volume = await mounted(MERGERFS);
    const keepFree = (size: string) =>
      run(["setfattr", "-n", "user.mergerfs.minfreespace", "-v", size, join(volume.point, ".mergerfs")]);
    {
      await using server = await launch(volume.data);
      const { supernode } = await server.ready;
      const doctor = async () => String((await runCommand(builtBinary(), ["doctor", "--supernode", supernode])).stdout);
      const s3 = new S3Caller(server);
      const put = async (body: Buffer) => (await s3.send("PUT", "/photos/a", { body })).status;
      await s3.send("PUT", "/photos");
      keepFree("1000T");
      expect(await put(BYTES)).toBe(507);
      await until(async () => (await doctor()).includes(REFUSED_FILES), "the doctor reports the refusal");
      expect(await doctor()).not.toContain("All files can be read and written");
      expect(await put(bytesOf(100, 2))).toBe(200);
      keepFree("1M");
      await until(async () => (await put(BYTES)) === 200, "large files are stored again");
    }
    keepFree("1000T");
    await using refused = await launch(volume.data);
    await expect(refused.ready).rejects.toThrow("lower minfreespace");
  });
});
