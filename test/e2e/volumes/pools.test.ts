/** Movers and second servers on mergerfs. Two mounts of one folder share no locks, like two machines that mount with nolock. */
import { beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { visitDirectory } from "../../../src/host/supervisor/machines/directories.ts";
import { readMachineRecord } from "../../../src/host/supervisor/machines/machine-record.ts";
import { run, runCommand } from "../../../src/tools/run-command.ts";
import { guardedProcess, rowsIn } from "../../adapters/storage/guarded-process.ts";
import { installDebian } from "../../frontends/s3/sdks/installing.ts";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { CAN_MOUNT, mounted } from "./mounted.ts";

/** Mounts the folders `cache` and `array` of `root`. New files go to the cache. */
async function pool(root: string, options = "cache.files=partial") {
  const [cache, array] = [join(root, "cache"), join(root, "array")];
  for (const path of [cache, array]) mkdirSync(path, { recursive: true });
  return {
    ...(await mounted(["mergerfs", "-f", "-o", `use_ino,minfreespace=1M,category.create=ff,${options}`], `${cache}:${array}`)),
    copyToArray: () => run(["cp", "-a", join(cache, "data"), array]),
    emptyCache: () => rmSync(join(cache, "data"), { recursive: true }),
  };
}

function memoryDisk(path: string, size: string): Disposable {
  mkdirSync(path);
  run(["mount", "-t", "tmpfs", "-o", `size=${size}`, "disk", path]);
  return { [Symbol.dispose]: () => void run(["umount", "--lazy", path]) };
}

describe.if(LONG && CAN_MOUNT)("on a pool", () => {
  beforeAll(() => installDebian("fuse3", "mergerfs", "attr"));

  test.each(["cache.files=partial", "cache.files=off", "cache.files=auto-full,inodecalc=path-hash"])(
    "with %s, writes between a mover's copy and its deletion are kept",
    async (options) => {
      using root = scratch();
      await using volume = await pool(root.path, options);
      await using server = guardedProcess(volume.data);
      expect(await server.ask("put")).toBe("ok");
      volume.copyToArray();
      for (const command of ["put", "checkpoint", "put", "put", "put"]) expect(await server.ask(command)).toBe("ok");
      volume.emptyCache();
      expect(await server.ask("put")).toContain("nothing is lost");
      await server.ended;
      expect(await rowsIn(volume.data)).toBe(6);
    },
  );

  test.each(["partial", "off", "auto-full"])("with cache.files=%s, a log that moveonenospc moves is kept", async (caching) => {
    using root = scratch();
    using _cache = memoryDisk(join(root.path, "cache"), "2m");
    using _array = memoryDisk(join(root.path, "array"), "50m"); // mergerfs fails to move a file from tmpfs to a real disk
    await using volume = await pool(root.path, `cache.files=${caching},moveonenospc=true`);
    await using server = guardedProcess(volume.data);
    let [puts, answer] = [0, "ok"];
    for (; answer === "ok" && puts < 100; puts += 1) answer = await server.ask("put");
    expect(answer).toContain("nothing is lost");
    await server.ended;
    expect(await rowsIn(volume.data)).toBe(puts);
  });

  test("inode numbers that merely change stop nothing", async () => {
    using root = scratch();
    await using volume = await pool(root.path);
    await using server = guardedProcess(volume.data);
    const inodes = new Set<number>();
    for (const method of ["path-hash", "passthrough", "devino-hash32"]) {
      run(["setfattr", "-n", "user.mergerfs.inodecalc", "-v", method, join(volume.point, ".mergerfs")]);
      for (const command of ["put", "checkpoint", "put"]) expect(await server.ask(command)).toBe("ok");
      inodes.add(statSync(join(volume.data, "node.db-wal")).ino);
    }
    expect([inodes.size, await server.ask("close")]).toEqual([3, "ok"]);
  });

  test("a paused process loses its claim, and harms nothing when it wakes", async () => {
    using root = scratch();
    await using first = await pool(root.path);
    await using second = await pool(root.path);
    await using paused = guardedProcess(first.data);
    expect(await paused.ask("put")).toBe("ok");
    const logInode = () => statSync(join(root.path, "cache/data/node.db-wal")).ino;
    const formerLog = logInode();
    paused.signal("SIGSTOP");
    await using next = guardedProcess(second.data);
    expect(await next.ask("put")).toBe("ok");
    expect(logInode()).not.toBe(formerLog);
    paused.signal("SIGCONT");
    expect(await paused.ask("put")).toContain("has lost its claim");
    await paused.ended;
    expect([await next.ask("put"), await next.ask("close")]).toEqual(["ok", "ok"]);
    expect(await rowsIn(first.data)).toBe(3);
  });

  test("a machine stores no record while another one holds the claims of its servers", async () => {
    using root = scratch();
    await using own = await pool(root.path);
    await using other = await pool(root.path);
    const record = { clusterId: "c", name: "m", token: "t", machineKey: "k", slots: {}, copies: 1, isFounding: false };
    const store = (path: string, revision: number) => {
      visitDirectory({ path, keyFiles: undefined, record: { ...record, revision }, evenIfEmpty: true, isServing: true });
      return readMachineRecord(join(root.path, "cache/data"), undefined)?.revision;
    };
    await using server = guardedProcess(join(own.data, "dn1"));
    expect(await server.ask("put")).toBe("ok");
    expect([store(own.data, 1), store(other.data, 2)]).toEqual([1, 1]);
    expect([await server.ask("close"), store(other.data, 3)]).toEqual(["ok", 3]);
  });

  test("a second server and offline commands are refused, and the doctor names the folders after a move", async () => {
    using root = scratch();
    await using first = await pool(root.path);
    await using second = await pool(root.path);
    {
      await using server = await launch(first.data);
      await server.ready;
      await using newcomer = await launch(second.data);
      await expect(newcomer.ready).rejects.toThrow("another process uses the data directory");
      for (const command of ["compact", "salvage"])
        expect((await runCommand(builtBinary(), [command, second.data])).stderr).toMatch(/(server|process) uses/);
      first.copyToArray();
      first.emptyCache();
    }
    await using server = await launch(first.data);
    const { supernode } = await server.ready;
    const { stdout } = await runCommand(builtBinary(), ["doctor", "--json", "--supernode", supernode]);
    for (const folder of ["dn1", "super"])
      expect(String(stdout)).toMatch(new RegExp(`nothing is lost. Exclude ${first.data}\\S*/${folder} from`));
    expect(String(stdout)).not.toContain("may be lost");
  });
});
