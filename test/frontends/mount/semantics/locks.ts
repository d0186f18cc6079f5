/** `flock` and `fcntl` locks across mounts. */
import { describe, expect, test } from "bun:test";
import { Leases } from "../../../../src/client/files/leases.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { errnoOf, Stage } from "../mounted.ts";

const stage = new Stage();
const FOR_EVER = { waitUntil: new AbortController().signal };
const text = async (file) => (await file.readAll()).toString();

/** `x` and `y` are mounts that share their locks. `here` and `there` are descriptors of the file "f" on them. */
function it(name: string, play, on = stage): void {
  test(
    name,
    on.scene(async (scene) => {
      const [x, y] = [await scene.mount({ sharesLocks: true }), await scene.mount({ sharesLocks: true })];
      await scene.client.put(`${scene.root}/f`, Buffer.from("0123456789"));
      const leases = async (file = "f") => (await scene.client.leases.read(`${scene.root}/${file}`, 1_000))?.leases ?? [];
      await play({ ...scene, x, y, leases, here: await x.open("f", "r+"), there: await y.open("f", "r+") });
      for (const { files } of [x, y]) await files.stop();
    }),
  );
}

/** While `work` runs, calls of this method of Leases go through `instead`. */
async function replacing(method: "read" | "set", instead, work): Promise<void> {
  const real = Leases.prototype[method];
  Leases.prototype[method] = function (...inputs) {
    return instead(() => real.apply(this, inputs), ...inputs);
  };
  await work().finally(() => {
    Leases.prototype[method] = real;
  });
}

describe("locks", () => {
  it("shared locks coexist, and an exclusive one excludes all others", async ({ here, there }) => {
    await here.lock("shared");
    await there.lock("shared");
    expect(await errnoOf(here.lock("exclusive"))).toBe("EAGAIN");
    await there.lock("exclusive");
    expect(await errnoOf(here.lock("shared"))).toBe("EAGAIN");
    await there.close();
    await here.lock("exclusive");
  });

  it("taking a lock shows the newest content, and releasing it stores first", async ({ here, there, ...scene }) => {
    expect(await text(there)).toBe("0123456789");
    await here.lock("exclusive");
    await here.write("here", 8);
    await here.unlock();
    expect(await scene.text("f")).toBe("01234567here");
    await there.lock("shared");
    expect(await text(there)).toBe("01234567here");
    await there.unlock();
    await scene.client.patch(`${scene.root}/f`, [{ offset: 0, bytes: Buffer.from("no lock") }]);
    await there.lock("shared");
    expect(await text(there)).toBe("no lock7here");
  });

  it("two mounts write ranges that they have locked, and both writes stay", async ({ here, there, ...scene }) => {
    await here.lock("exclusive", { range: [0, 4] });
    await there.lock("exclusive", { range: [5, 19] });
    expect(await there.blockerOf("shared", { range: [3, 7] })).toEqual({ exclusive: true, first: 0n, last: 4n, pid: 0 });
    await here.write("here", 0);
    await there.write("there!", 6);
    await here.close();
    await there.close();
    expect([await scene.text("f"), await scene.names()]).toEqual(["here45there!", ["f"]]);
  });

  it("a mount that has the file to itself again still shows what the other has written", async ({ here, there, wait }) => {
    await here.lock("exclusive", { range: [0, 4] });
    await there.lock("exclusive", { range: [5, 9] });
    await there.write("there", 5);
    await there.close();
    await wait(3_000);
    await here.lock("shared", { range: [5, 9] });
    expect(await text(here)).toBe("01234there");
  });

  it("a write outside the locked range is not mixed with another mount's", async ({ here, there }) => {
    await here.lock("exclusive", { range: [0, 4] });
    await here.write("too long", 0);
    await there.write("x", 9);
    await there.close();
    expect(await errnoOf(here.close())).toBe("ESTALE");
  });

  it("a mount keeps its lease while nobody asks, and gives it up when it is idle", async ({ here, leases, wait, text }) => {
    for (let round = 0; round < 20; round += 1) {
      await here.lock("exclusive");
      await here.unlock();
    }
    expect(await leases()).toMatchObject([{ sole: true, serial: 1 }]);
    await here.write("not closed yet", 0);
    await wait(1_500);
    expect([await leases(), await text("f")]).toEqual([[], "0123456789"]);
  });

  it("a wait ends with the lock, with a signal, or with a deadlock on one mount", async ({ x, here, there, wait }) => {
    const other = await x.another().open("f", "r+");
    await here.lock("exclusive", { range: [0, 0] });
    await other.lock("exclusive", { range: [1, 1] });
    const signal = new AbortController();
    const interrupted = errnoOf(there.lock("shared", { range: [0, 0], waitUntil: signal.signal }));
    const waiting = errnoOf(other.lock("shared", { range: [0, 0], ...FOR_EVER }));
    await wait(300);
    signal.abort();
    expect([await interrupted, await errnoOf(here.lock("shared", { range: [1, 1], ...FOR_EVER }))]).toEqual(["EINTR", "EDEADLK"]);
    await here.close();
    expect(await waiting).toBe("ok");
  });

  it("a mapped file is locked by one mount at a time", async ({ here, there }) => {
    await here.lock("shared", { range: [0, 0], isMapped: true });
    expect(await errnoOf(there.lock("shared", { range: [5, 5] }))).toBe("EAGAIN");
    await here.unlock({ range: [0, 0] });
    await there.lock("shared", { range: [5, 5] });
    expect(await errnoOf(here.lock("shared", { range: [0, 0], isMapped: true }))).toBe("EAGAIN");
  });

  it("the lock on SQLite's -shm file also stores and shows its -wal file", async ({ x, y }) => {
    const [wal, otherWal] = [await x.open("db-wal", "w"), await y.open("db-wal", "w")];
    const [index, otherIndex] = [await x.open("db-shm", "w"), await y.open("db-shm", "w")];
    await index.lock("shared", { range: [128, 128] });
    await wal.write("a commit", 0);
    expect(await errnoOf(otherIndex.lock("shared", { range: [128, 128] }))).toBe("EAGAIN");
    await index.close();
    await otherIndex.lock("shared", { range: [128, 128] });
    expect(await text(otherWal)).toBe("a commit");
  });

  it("a lock follows a rename on another mount, and does not block a new file of the old name", async ({ y, here, wait }) => {
    await here.lock("exclusive");
    await y.rename("f", "g");
    const renamed = await y.open("g", "r");
    expect(await errnoOf(renamed.lock("shared"))).toBe("EAGAIN");
    await (await y.open("f", "w")).lock("exclusive");
    await wait(100);
    await here.unlock();
    await renamed.lock("shared");
  });

  for (const how of ["put", "rename"])
    it(`a holder's writes do not reach the file that a ${how} has put in the place of the locked one`, async (scene) => {
      const { x, y, client, root } = scene;
      const old = await x.open("f", "a");
      await old.lock("exclusive");
      if (how === "put") await client.put(`${root}/f`, Buffer.from("new"));
      else await y.writeFile("t", "new").then(() => y.rename("t", "f"));
      await (await y.open("f", "r+")).lock("exclusive");
      await old.write("+late");
      expect([await errnoOf(old.sync()), await scene.text("f")]).toEqual(["ESTALE", "new"]);
      const conflict = (await scene.names()).find((name) => name.startsWith("f.conflict-"));
      expect(await scene.text(conflict)).toBe("0123456789+late");
    });

  it("a holder that has lost its lock cannot append to a file that is halfway through a rename back", async (scene) => {
    const { x, y, client, root, leases, wait } = scene;
    const log = await x.open("f", "a");
    await log.lock("exclusive");
    await y.rename("f", "g");
    await wait(2_500);
    // The rename's first change of the source is its claim, and the second is the removal, which is held back.
    const [copied, resumed] = [Promise.withResolvers(), Promise.withResolvers()];
    let changes = 0;
    const slow = client.fenced((path) => {
      if (path !== `${root}/g` || ++changes !== 2) return undefined;
      copied.resolve();
      return resumed.promise;
    });
    const moving = slow.move(`${root}/g`, `${root}/f`);
    await copied.promise;
    const [lease] = await leases("f");
    await client.leases.set(`${root}/f`, { lease, release: true, evicted: [] }, 1_000);
    await log.write("late");
    const errno = await errnoOf(log.sync());
    resumed.resolve([]);
    await moving;
    expect([errno, await scene.text("f")]).toEqual(["EIO", "0123456789"]);
  });

  it("a descriptor from before the rename of a locked file waits for that lock", async ({ x, here, there }) => {
    await here.lock("exclusive");
    await x.rename("f", "g");
    expect(await errnoOf(there.lock("exclusive"))).toBe("EAGAIN");
    await here.unlock();
    await there.lock("exclusive");
    expect(await errnoOf(here.lock("shared"))).toBe("EAGAIN");
  });

  it("the end of a shared lock stores its holder's changes, but not another program's", async ({ x, here, text }) => {
    await here.lock("shared");
    await here.write("own", 0);
    await here.unlock();
    await here.lock("shared");
    await x.another().open("f", "w");
    await here.unlock();
    expect(await text("f")).toBe("own3456789");
  });

  it("locking a new file does not hide a directory that has got its name", async ({ x, y, names }) => {
    const file = await x.open("new", "w");
    await file.write("data");
    await y.mkdir("new");
    await file.lock("exclusive");
    expect(await errnoOf(file.close())).toBe("ESTALE");
    expect(await names()).toEqual(["f", expect.stringMatching(/^new\.conflict-/), "new/"]);
  });

  it("a mount that cannot renew loses its lock, and its append is refused", async ({ x, there, leases, ...scene }) => {
    const log = await x.open("f", "a");
    await log.lock("exclusive");
    await there.blockerOf("shared", { range: [0, 0] });
    const { id } = (await leases()).find(({ locks }) => locks.length > 0);
    const thawed = Promise.withResolvers<void>();
    const freeze = async (call, _path, { lease }) => {
      if (lease.id === id) await thawed.promise;
      return await call();
    };
    await replacing("set", freeze, async () => {
      const { clock } = scene.cluster.runtime;
      const beganMs = clock.monotonicMs();
      await there.lock("exclusive", FOR_EVER);
      expect(clock.monotonicMs() - beganMs).toBeWithin(15_000, 30_000);
      await there.write("there", 0);
      await there.close();
      await log.write("too late");
      expect(await errnoOf(log.sync())).toBe("EIO");
      thawed.resolve();
    });
    expect(await scene.text("f")).toBe("there56789");
    expect([await errnoOf(log.unlock()), await errnoOf(log.close())]).toEqual(["EIO", "EIO"]);
    await (await x.open("f", "r")).lock("exclusive", FOR_EVER);
  });

  it("a token that may not write gets local locks, and the log says so", async ({ x, here, there, log }) => {
    await there.lock("exclusive");
    const deny = (call, _path, { lease }) =>
      lease.serial === 1 ? Promise.reject(new QdfsError("ACCESS_DENIED", "anna is a reader")) : call();
    await replacing("set", deny, () => here.lock("shared"));
    expect(await errnoOf((await x.open("f", "r")).lock("exclusive"))).toBe("EAGAIN");
    expect(log()).toMatch(/hold only within this mount.*anna is a reader/);
  });
});
