/** What the settings of a bucket mean for a mount. The directory of each scene is a bucket. */
import { describe, expect } from "bun:test";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { policyName } from "../../../../src/core/base/register-name.ts";
import { DAY_MS } from "../../../../src/core/base/units.ts";
import { LOCK } from "../../../../src/core/cluster/retention/locks.ts";
import { SETTINGS_KNOWN_MS } from "../../../../src/core/limits.ts";
import { Buckets } from "../../../../src/frontends/buckets/buckets.ts";
import { TEMPORARY_MS } from "../../../../src/frontends/mount/temporary-names.ts";
import { before, errnoOf, it, textOf } from "../mounted.ts";

const VERSIONED = { versioned: [{ fromMs: 0 }] };
const LOCKED = { ...VERSIONED, objectLock: { mode: "COMPLIANCE", days: 1 } };

async function set({ client, cluster, root, wait }, settings) {
  await new Buckets(client, cluster.runtime).change(root.slice(1), () => settings, "test");
  await wait(SETTINGS_KNOWN_MS);
}

/** The versions of a name, newest first. */
async function versionsOf({ client, root }, name) {
  const kept = await client.versions(`${root}/${name}`).catch(() => []);
  return kept.map(({ tombstone, sizeBytes, headers }) =>
    tombstone ? "deleted" : `${sizeBytes}${headers[LOCK.MODE] ? " locked" : ""}`,
  );
}

describe("the quota of a bucket", () => {
  it("fails the write that does not fit, and counts this mount's latest and open files", async (scene) => {
    const { a, text } = scene;
    await set(scene, { quotaBytes: 1000 });
    await a.writeFile("closed", textOf(400));
    const open = await a.open("open", "w");
    await open.write(textOf(400));
    expect(await errnoOf(a.writeFile("third", textOf(201)))).toBe("EDQUOT");
    expect(await errnoOf(a.setAttributes("closed", { sizeBytes: 601 }))).toBe("EDQUOT");
    await open.write(textOf(200));
    expect(await errnoOf(open.write("x"))).toBe("EDQUOT");
    await open.close();
    expect((await text("open")).length).toBe(600);
  });

  it("lets a full bucket be changed in place, and has room as soon as a file is removed elsewhere", async (scene) => {
    const { a, b } = scene;
    await a.writeFile("f", textOf(1000));
    await set(scene, { quotaBytes: 1000 });
    await a.writeFile("f", "changed", "r+");
    await a.writeFile("f", textOf(1000, 2));
    expect(await errnoOf(a.writeFile("g", "x"))).toBe("EDQUOT");
    await b.unlink("f");
    await a.writeFile("g", textOf(1000));
  });

  it("counts every version in a bucket with versioning", async (scene) => {
    await set(scene, { ...VERSIONED, quotaBytes: 1000 });
    for (const seed of [1, 2]) await scene.a.writeFile("f", textOf(400, seed));
    expect(await errnoOf(scene.a.writeFile("f", "x", "r+"))).toBe("EDQUOT");
  });

  it("counts the versions of removed files in a bucket with versioning", async (scene) => {
    await set(scene, { ...VERSIONED, quotaBytes: 1000 });
    await scene.a.writeFile("f", textOf(600));
    await scene.a.unlink("f");
    expect(await errnoOf(scene.a.writeFile("g", textOf(600)))).toBe("EDQUOT");
  });

  it("counts a rename in a bucket with versioning, because the old name keeps its version", async (scene) => {
    const { a, client, root, text } = scene;
    await set(scene, { ...VERSIONED, quotaBytes: 1000 });
    await client.put(`${root}/f`, Buffer.from(textOf(400)));
    await a.mkdir("d");
    await a.rename("f", "g");
    await set(scene, { ...VERSIONED, quotaBytes: 700 });
    expect([await errnoOf(a.rename("g", "h")), await errnoOf(a.rename("d", "e"))]).toEqual(["EDQUOT", "EXDEV"]);
    expect(await text("g")).toBe(textOf(400));
  });

  it("is what df shows, and cannot be avoided with a rename", async (scene) => {
    const { a, mount, root } = scene;
    await a.writeFile("f", textOf(300));
    await set(scene, { quotaBytes: 1000 });
    expect(await a.files.space()).toMatchObject({ totalBytes: 1000, freeBytes: 700 });
    const all = await mount({ root: "/" });
    expect((await all.withNode(root, (files, node) => files.space(node))).totalBytes).toBe(1000);
    expect((await all.files.space()).totalBytes).toBeGreaterThan(1000);
    await all.mkdir(`${root}-other`);
    await all.writeFile(`${root}-other/large`, textOf(1000));
    expect(await errnoOf(all.rename(`${root}-other/large`, `${root}/large`))).toBe("EXDEV");
    expect(await errnoOf(all.rename(`${root}-other`, `${root}/other`))).toBe("EXDEV");
    await a.rename("f", "g");
  });
});

describe("a bucket without a trash", () => {
  it("keeps the closed version of an emptied log until the next close", async (scene) => {
    await set(scene, { hasNoTrash: true });
    const a = await scene.mount({ writeBackMs: 100 });
    await a.writeFile("log", "closed");
    const file = await a.open("log", "a");
    await file.truncate(0);
    await file.write("new");
    await scene.wait(300);
    expect(await scene.text("log")).toBe("closed");
    await file.close();
    expect(await scene.text("log")).toBe("new");
  });

  it("keeps the files of two writers", async (scene) => {
    await set(scene, { hasNoTrash: true });
    const file = await scene.a.open("f", "w");
    await file.write("slower");
    await scene.b.writeFile("f", "faster");
    expect(await errnoOf(file.close())).toBe("ESTALE");
    expect(await Promise.all((await scene.names()).map((name) => scene.text(name)))).toEqual(["faster", "slower"]);
  });
});

describe("the default retention of a bucket", () => {
  it("begins at the last close, for every version of the open file", async (scene) => {
    const { a, client, root, cluster, wait } = scene;
    await set(scene, LOCKED);
    const file = await a.open("f", "w");
    await file.write("1");
    await file.sync();
    await wait(300);
    await file.write("2");
    expect(await versionsOf(scene, "f")).toEqual(["1"]);
    const closedAtMs = cluster.runtime.clock.wallMs();
    await file.close();
    await a.kernel.idle();
    expect(await versionsOf(scene, "f")).toEqual(["2 locked", "1 locked"]);
    const { headers } = await client.head(`${root}/f`);
    expect(Math.abs(Date.parse(headers[LOCK.UNTIL]) - DAY_MS - closedAtMs)).toBeLessThan(100);
  });

  it("applies to links, truncations and the targets of renames", async (scene) => {
    const { a } = scene;
    await a.writeFile("old", "123");
    await a.mkdir("d");
    await set(scene, LOCKED);
    await a.symlink("old", "link");
    await a.rename("old", "new");
    await a.setAttributes("new", { sizeBytes: 1 });
    expect([await versionsOf(scene, "link"), await versionsOf(scene, "new")]).toEqual([["3 locked"], ["1 locked", "3 locked"]]);
    expect(await errnoOf(a.rename("d", "e"))).toBe("EXDEV");
  });

  it("reaches a file that might be temporary a second later, or when the mount stops", async (scene) => {
    const { a, wait } = scene;
    await set(scene, LOCKED);
    await a.writeFile("1", "x", "wx");
    await wait(TEMPORARY_MS + 100);
    expect((await versionsOf(scene, "1"))[0]).toBe("1 locked");
    await a.writeFile("2", "x", "wx");
    await a.kernel.idle();
    expect([await a.files.stop(), (await versionsOf(scene, "2"))[0]]).toEqual([0, "1 locked"]);
  });

  it("is logged and tried again if it fails", async (scene) => {
    const { a, wait, log } = scene;
    await set(scene, LOCKED);
    before(a.client, "amend", () => Promise.reject(new QdfsError("QUORUM_UNAVAILABLE", "too few replicas")));
    await a.writeFile("f", "x");
    await a.kernel.idle();
    expect([await versionsOf(scene, "f"), log()]).toEqual([["1"], expect.stringContaining("could not be applied yet")]);
    await wait(1_100);
    expect(await versionsOf(scene, "f")).toEqual(["1 locked"]);
  });
});

describe("a bucket with versioning", () => {
  for (const [what, settings, stored] of [
    ["", VERSIONED, "6"],
    [" and default retention", LOCKED, "6 locked"],
  ])
    it(`keeps nothing of a temporary name${what}, but all of other names`, async (scene) => {
      const { a } = scene;
      await set(scene, settings);
      await a.writeFile("reused", "before");
      await a.unlink("reused");
      for (const name of ["temporary", "reused"]) {
        await a.writeFile(name, "secret", "wx");
        await a.rename(name, "report");
      }
      await a.rename("report", "report~");
      const kept = await Promise.all(["temporary", "reused", "report"].map((name) => versionsOf(scene, name)));
      expect(kept).toEqual([[], ["deleted", stored], ["deleted", stored, stored]]);
    });
});

describe("the directory of a bucket", () => {
  it("cannot be renamed while versioning or a policy protects it", async (scene) => {
    const { client, mount, root } = scene;
    const all = await mount({ root: "/" });
    await client.put(policyName(root), Buffer.from("{}"), { by: "client" });
    expect(await errnoOf(all.rename(root, `${root}-new`))).toBe("EPERM");
    await client.remove(policyName(root));
    await set(scene, VERSIONED);
    expect(await errnoOf(all.rename(root, `${root}-new`))).toBe("EPERM");
  });

  it("is renamed with a warning if it has other settings", async (scene) => {
    const { mount, root, log } = scene;
    await set(scene, { quotaBytes: 1000 });
    await (await mount({ root: "/" })).rename(root, `${root}-new`);
    expect(log()).toContain(`these settings of the bucket stay with the name ${root}: quota`);
  });
});
