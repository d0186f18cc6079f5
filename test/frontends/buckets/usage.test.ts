/** Current data, old versions and the trash, and which of them a quota counts. */
import { expect, test } from "bun:test";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { ObjectWrite, WRITE_RULES } from "../../../src/frontends/buckets/object-writes.ts";
import { usageOf } from "../../../src/frontends/buckets/usage.ts";
import { Stage } from "../mount/mounted.ts";

test(
  "versions behind delete markers are in the trash, and a quota counts them",
  new Stage().scene(async ({ client, cluster: { runtime }, root, wait }) => {
    const [buckets, name] = [new Buckets(client, runtime), root.slice(1)];
    const put = (path: string, sizeBytes: number) => client.put(path, Buffer.alloc(sizeBytes));
    const putAndRemove = (path: string, sizeBytes: number) => put(path, sizeBytes).then(() => client.remove(path));
    await putAndRemove("/plain/deleted", 1);
    await putAndRemove(`${root}/before-versioning`, 2);
    await wait(1_000);
    await buckets.setVersioning(name, true, "");
    await buckets.change(name, () => ({ quotaBytes: 30 }), "");
    for (const sizeBytes of [4, 8]) await put(`${root}/replaced`, sizeBytes);
    await putAndRemove(`${root}/in/marked`, 16);

    const sizesOf = async (path: string) => (await usageOf(client, path)).sizes;
    expect(await sizesOf("/")).toEqual({ currentBytes: 8, oldVersionBytes: 4, trashBytes: 19, movedBytes: 0 });
    expect(await sizesOf(root)).toEqual({ currentBytes: 8, oldVersionBytes: 4, trashBytes: 18, movedBytes: 0 });
    expect(await sizesOf(`${root}/in`)).toEqual({ currentBytes: 0, oldVersionBytes: 0, trashBytes: 16, movedBytes: 0 });

    expect(await buckets.usedBytes(name)).toBe(28);
    const write = await ObjectWrite.begin({ client, buckets }, WRITE_RULES.s3, `/${name}/new`);
    await write.requireRoom(2);
    expect(await write.requireRoom(3).catch(({ code }) => code)).toBe("QuotaExceeded");
  }),
);
