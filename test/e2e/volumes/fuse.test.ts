/** A store on FUSE file systems that lack something which local disks have. */
import { beforeAll, describe, expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { runCommand } from "../../../src/tools/run-command.ts";
import { installDebian } from "../../frontends/s3/sdks/installing.ts";
import { builtBinary } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { Ledger } from "./ledger.ts";
import { CAN_MOUNT, mounted } from "./mounted.ts";

describe.if(LONG && CAN_MOUNT)("on a FUSE volume", () => {
  beforeAll(() => installDebian("fuse3", "mergerfs", "bindfs", "rclone"));

  test.each([
    ["shared memory maps", ["mergerfs", "-f", "-o", "use_ino,minfreespace=1M,cache.files=off"]],
    ["chown and chmod", ["bindfs", "-f", "--chown-deny", "--chgrp-deny", "--chmod-deny"]],
  ])("without %s, a store starts after a crash and after `compact`, which respects its lock", async (_lacking, program) => {
    await using volume = await mounted(program);
    const compact = () => runCommand(builtBinary(), ["compact", volume.data]);
    const ledger = new Ledger();
    await using first = await launch(volume.data);
    await first.ready;
    await ledger.createBucket(new S3Caller(first));
    await ledger.putSome(new S3Caller(first));
    await first.kill();
    {
      await using second = await launch(volume.data);
      await second.ready;
      expect((await compact()).stderr).toContain("a server uses");
      await ledger.putSome(new S3Caller(second));
    }
    expect(await compact()).toMatchObject({ exit: 0 });
    await using third = await launch(volume.data);
    await third.ready;
    expect(await ledger.verify(new S3Caller(third))).toBe(20);
  });

  test("that cannot change a part of a file, a new store is refused with the volume's type", async () => {
    await using volume = await mounted(["rclone", "mount", "--quiet"]);
    await using server = await launch(volume.data);
    await expect(server.ready).rejects.toThrow(/the fuse\.rclone volume at .* cannot .*use a local disk/s);
    expect(readdirSync(volume.data, { recursive: true }).join()).not.toMatch(/identity|volume-check/);
  });
});
