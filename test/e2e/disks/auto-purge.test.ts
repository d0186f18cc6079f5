/** The setting of automatic purging through starts, upgrades and rollbacks, and its effect on real disks. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { diskSpace } from "../../../src/adapters/storage/files/disk-space.ts";
import { forEachConcurrently } from "../../../src/core/base/concurrency/parallel.ts";
import { FREE_BYTES_MIN, MIB } from "../../../src/core/limits.ts";
import { scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_3_0, releaseOf } from "../../support/old-release.ts";
import { foundWith } from "../../support/qdfs-server.ts";
import { onSmallDisk } from "../../support/small-disk.ts";
import { BUCKET as Bucket, startServer } from "../s3-server.ts";

const OFF = "--auto-purge off";

test.if(LONG)("a new server stores the setting, and an upgrade does not turn it on", async () => {
  using directory = scratch();
  let store = "new";
  const started = async (flags: string[] = []) => {
    await using server = await startServer(join(directory.path, store), flags);
    await server.s3.putObject({ Bucket, Key: "key", Body: "text" });
    const { autoPurge } = await server.json("status");
    return { autoPurge, saysSo: server.log().includes(OFF) };
  };
  const [on, off] = [true, false].map((autoPurge) => ({ autoPurge, saysSo: false }));
  expect(await started()).toEqual({ autoPurge: true, saysSo: true });
  expect(await started()).toEqual(on);
  store = "older";
  await foundWith(releaseOf(RELEASE_0_3_0.commit), join(directory.path, store));
  expect(await started()).toEqual(off);
  expect(await started(["--auto-purge", "on", "--yes"])).toEqual(on);
  expect(await started(OFF.split(" "))).toEqual(off);
});

test.if(LONG)("an older cluster fills up as before, and the flag that the doctor offers makes room", () =>
  onSmallDisk(200 * MIB, async (disk) => {
    const directory = join(disk.path, "data");
    const Body = randomBytes(4 * MIB);
    const findingOf = async (server, wanted: string) =>
      (await server.json("doctor")).findings.find(({ kind }) => kind === wanted);
    const rotate = async ({ s3 }, name: string): Promise<void> => {
      for (let night = 0; night < 40; night += 1) {
        await s3.putObject({ Bucket, Key: `${name}-${night}`, Body });
        await s3.deleteObject({ Bucket, Key: `${name}-${night}` });
        await Bun.sleep(100);
      }
    };
    await foundWith(releaseOf(RELEASE_0_3_0.commit), directory);
    {
      await using server = await startServer(directory);
      expect(await findingOf(server, "auto-purge-off")).toBeUndefined();
      await expect(rotate(server, "before")).rejects.toMatchObject({ name: "InsufficientStorage" });
      expect((await findingOf(server, "auto-purge-off")).fix[0]).toStartWith("qdfs server DIR --auto-purge on --yes");
    }
    {
      await using server = await startServer(directory, ["--auto-purge", "on", "--yes"]);
      await rotate(server, "after");
      expect(await findingOf(server, "auto-purge-off")).toBeUndefined();
      expect(await findingOf(server, "trash-shortened")).toMatchObject({ severity: "note" });
    }
    await using server = await startServer(directory);
    expect(await server.text("status")).toMatch(/reach back only .* instead of 7 d/);
  }),
);

test.if(LONG)("deleted small objects make room for small ones, and for a large one", () =>
  onSmallDisk(300 * MIB, async (disk) => {
    await using server = await startServer(join(disk.path, "data"));
    const Body = randomBytes(60_000);
    await forEachConcurrently(Array(6_000).keys(), 8, async (number) => {
      await server.s3.putObject({ Bucket, Key: `${number}`, Body });
      await server.s3.deleteObject({ Bucket, Key: `${number}` });
    });
    expect(await server.text("trash", `/${Bucket}`)).toContain("5999");
    await server.s3.putObject({ Bucket, Key: "large", Body: randomBytes(100 * MIB) });
  }),
);

test.if(LONG)("in a secure cluster, deleted objects give way once a webhook has accepted their changes", () =>
  onSmallDisk(200 * MIB, async (disk) => {
    let isUp = false;
    using receiver = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("", { status: isUp ? 200 : 503 }) });
    await using server = await startServer(join(disk.path, "data"), ["--secure", "--webhook", `hook=${receiver.url}`]);
    const QueueConfigurations = [{ QueueArn: "arn:minio:sqs::hook:webhook", Events: ["s3:ObjectCreated:*"] }];
    await server.s3.putBucketNotificationConfiguration({ Bucket, NotificationConfiguration: { QueueConfigurations } });
    const Body = randomBytes(MIB);
    const put = (Key: string): Promise<string> =>
      server.s3.putObject({ Bucket, Key, Body }).then(
        () => "stored",
        ({ name }) => name,
      );
    let count = 0;
    for (; count < 200 && (await put(`${count}`)) === "stored"; count += 1)
      await server.s3.deleteObject({ Bucket, Key: `${count}` });
    expect([count < 200, (await server.json("status")).garbage.trashReachMs]).toEqual([true, 0]);
    isUp = true;
    // The first purge may free too little, because the webhook has accepted only a few changes by then.
    await until(() => diskSpace(disk.path).freeBytes > FREE_BYTES_MIN + 16 * MIB, "deleted objects have made room");
    await until(async () => (await server.json("status")).garbage.trashReachMs > 0, "the status shows the shorter trash");
    expect(await put("next")).toBe("stored");
  }),
);
