/** Figures of space count the stored bytes of compressed files, whereas sizes and quotas count their content. */
import { expect, test } from "bun:test";
import { formatCompression } from "../../../src/core/cluster/capacity/compression.ts";
import { MIB } from "../../../src/core/limits.ts";
import { archiving } from "../../../src/core/register/history.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { storedSizeOf } from "../../../src/core/wire/extents.ts";
import { summarizeHead } from "../../../src/core/wire/head-summary.ts";
import { usageOf, versionedUsage } from "../../../src/frontends/buckets/usage.ts";
import { storeSpace } from "../../../src/frontends/console/buckets/space.ts";
import { useLightClusters } from "../../support/light-clusters.ts";
import { ServedS3 } from "../s3/served.ts";

useLightClusters();

test("usage and the status tell the content from the space that it takes", async () => {
  await using s3 = await ServedS3.start();
  const { client } = s3;
  const put = async (path: string, mib: number): Promise<number> => {
    await client.put(path, Buffer.alloc(mib * MIB, `a line of ${path} with ${mib} MiB\n`));
    return storedSizeOf((await client.versions(path))[0]);
  };
  expect(formatCompression(await client.status())).toBeUndefined();
  await client.setCompression({ compress: true });
  await client.refreshMap();
  const [old, current, deleted, moved] = [
    await put("/b/a", 1),
    await put("/b/a", 2),
    await put("/b/gone", 3),
    await put("/b/from", 4),
  ];
  expect(old + current + deleted + moved).toBeLessThan(MIB);
  await client.remove("/b/gone");
  await client.move("/b/from", "/b/to");

  const { reply, sizes } = await usageOf(client, "/b");
  expect(sizes).toEqual({ currentBytes: 6 * MIB, oldVersionBytes: MIB, trashBytes: 3 * MIB, movedBytes: 4 * MIB });
  expect(await versionedUsage(client, "/b", [])).toEqual({ currentBytes: 6 * MIB, noncurrentBytes: MIB });
  expect(reply.storedBytes).toBe(old + current + moved);
  expect(reply.reclaimable.map(({ why, sizeBytes }) => [why, sizeBytes])).toEqual([
    ["old-versions", old],
    ["trash", deleted],
    ["moved", moved],
  ]);
  expect(await storeSpace({ client } as never)).toMatchObject({
    sizes: { trashBytes: 3 * MIB },
    reclaimable: { trashBytes: deleted, oldVersionBytes: old },
  });
  await client.setCompression({ compress: false });
  const status = await client.status();
  expect(status.savedBytes).toBe(6 * MIB - current - moved);
  expect(formatCompression(status)).toStartWith("compression is off for new files, and still saves 6");

  // A version keeps its savings when it leaves the head for the archive.
  const [newest, ...history] = await client.versions("/b/a");
  const archived = archiving({ current: newest, history, window: [], forgotten: 0 }, history);
  expect(summarizeHead(headCodec.encode(archived)).allSavedBytes).toBe(3 * MIB - old - current);
});
