import { describe, expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, truncateSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { MemorySpool } from "../../../src/adapters/storage/memory/memory-spool.ts";
import { openSpool } from "../../../src/adapters/storage/spool.ts";
import { KIB, MIB } from "../../../src/core/limits.ts";
import { LONG } from "../../support/long.ts";
import { onSmallDisk } from "../../support/small-disk.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const quiet = { debug() {}, info() {}, warn() {} };
const filled = (sizeBytes, value) => new Uint8Array(sizeBytes).fill(value);
const spilled = (directory) => [...new Bun.Glob("*/*.spool").scanSync({ cwd: directory, absolute: true })];
const code = (code) => expect.objectContaining({ code });

function contentOf(file, sizeBytes, offset = 0) {
  const bytes = filled(sizeBytes, 0xee);
  file.read(offset, bytes);
  return bytes;
}

function written(spool, sizeBytes, value) {
  const file = spool.create(sizeBytes);
  file.write(0, filled(sizeBytes, value));
  return file;
}

/** Returns the path of a new rescue file. */
function rescued(spool, name, bytes = filled(10, 1)) {
  const file = spool.createRescue(name);
  file.write(0, bytes);
  return file.finish(undefined);
}

describe.each([
  ["in memory", () => new MemorySpool(MIB)],
  ["with enough memory", () => openSpool(newDir(), MIB, quiet)],
  ["that spills", () => openSpool(newDir(), MIB, quiet, 128 * KIB)],
  ["without memory", () => openSpool(newDir(), MIB, quiet, 0)],
])("a spool %s", (_, open) => {
  test("reads what was written, and zeros elsewhere, through writes, cuts and reuse", () => {
    const spool = open();
    const capacity = 50_000;
    let state = 1;
    const below = (bound) => {
      state = (state * 48_271) % 2_147_483_647;
      return state % bound;
    };
    const fresh = () => ({ file: spool.create(capacity), model: new Uint8Array(capacity) });
    const files = Array.from({ length: 8 }, fresh);
    for (let step = 0; step < (LONG ? 1_500 : 500); step += 1) {
      const at = below(files.length);
      const { file, model } = files[at];
      const offset = below(below(2) ? capacity : 3_000);
      const length = below(Math.min(capacity - offset, 5_000));
      const kind = below(10);
      if (kind === 0) {
        file.remove();
        files[at] = fresh();
        continue;
      }
      if (kind === 1) file.truncate(offset);
      else file.write(offset, filled(length, 1 + (step % 200)));
      if (kind === 1) model.fill(0, offset);
      else model.fill(1 + (step % 200), offset, offset + length);
      const from = below(capacity);
      expect(Buffer.compare(contentOf(file, capacity - from, from), model.subarray(from))).toBe(0);
    }
    spool.close?.();
  });
});

describe("the spool of a mount", () => {
  test("does not touch the disk for a sequential write, even if idle files had filled the memory", () => {
    const directory = newDir();
    const spool = openSpool(directory, 100 * MIB, quiet, 4 * MIB);
    const idle = [1, 2, 3, 4].map((value) => written(spool, MIB, value));
    const uploading = [];
    const seen = new Set();
    for (let chunk = 0; chunk < 30; chunk += 1) {
      const file = spool.create(MIB);
      for (let offset = 0; offset < MIB; offset += 128 * KIB) file.write(offset, filled(128 * KIB, 9));
      for (const path of spilled(directory)) seen.add(readFileSync(path)[0]);
      if (uploading.push(file) > 2) uploading.shift().remove();
    }
    expect([...seen].sort()).toEqual([1, 2, 3, 4]);
    expect(idle.map((file) => contentOf(file, 1, MIB - 1)[0])).toEqual([1, 2, 3, 4]);
    spool.close();
  });

  test("gives small files little memory", () => {
    const directory = newDir();
    const spool = openSpool(directory, 100 * MIB, quiet);
    for (let file = 0; file < 2_000; file += 1) spool.create(4 * MIB).write(0, filled(100, 1));
    expect(spilled(directory)).toEqual([]);
    spool.close();
  });

  test("is private, and leaves nothing of its files", () => {
    const directory = newDir();
    const spool = openSpool(directory, MIB, quiet, 0);
    const [first] = [written(spool, 10, 1), written(spool, 10, 2)];
    for (const path of [...spilled(directory), rescued(spool, "a")])
      expect([statSync(path).mode & 0o777, statSync(dirname(path)).mode & 0o777]).toEqual([0o600, 0o700]);
    first.remove();
    expect(spilled(directory)).toHaveLength(1);
    spool.close();
    expect(spilled(directory)).toEqual([]);
  });

  test("removes what a killed mount has left, but not what lives, is kept or belongs to others", async () => {
    const directory = newDir();
    const living = openSpool(directory, MIB, quiet, 0);
    const own = written(living, 10, 1);
    const program = `
      const { openSpool } = await import(${JSON.stringify(join(import.meta.dir, "../../../src/adapters/storage/spool.ts"))});
      globalThis.spools = [1, 2].map(() => openSpool(${JSON.stringify(directory)}, 1000, { info() {}, warn() {} }, 0));
      const files = spools.map((spool) => spool.create(10));
      for (const file of files) file.write(0, Buffer.from("unsaved"));
      const rescue = spools[0].createRescue("/a/b.txt");
      rescue.write(0, Buffer.from("unsaved"));
      console.log(rescue.finish(undefined));
      setInterval(() => {}, 1000);`;
    const child = Bun.spawn([process.execPath, "-e", program], { stdout: "pipe" });
    let kept = "";
    try {
      const { value } = await child.stdout.getReader().read();
      kept = Buffer.from(value).toString().trim();
      openSpool(directory, MIB, quiet).close();
      expect(spilled(directory)).toHaveLength(3);
    } finally {
      child.kill("SIGKILL");
      await child.exited;
    }
    writeFileSync(join(directory, "qdfs-spool-2", "notes.txt"), "mine");
    const warnings = [];
    const next = openSpool(directory, MIB, { ...quiet, warn: (_, fields) => warnings.push(fields) });
    expect(spilled(directory)).toHaveLength(1);
    expect(contentOf(own, 10)).toEqual(filled(10, 1));
    expect(warnings).toEqual([{ directory: dirname(kept), files: 1 }]);
    expect(rescued(next, "/a/b.txt")).not.toBe(kept);
    expect(readFileSync(kept, "utf8")).toBe("unsaved");
    expect(readFileSync(join(directory, "qdfs-spool-2", "notes.txt"), "utf8")).toBe("mine");
    next.close();
    living.close();
  });

  test("passes over links, files and open directories with the names of its own", () => {
    const [directory, elsewhere] = [newDir(), newDir()];
    symlinkSync(elsewhere, join(directory, "qdfs-spool-1"));
    writeFileSync(join(directory, "qdfs-spool-2"), "");
    mkdirSync(join(directory, "qdfs-spool-3"), { mode: 0o755 });
    const spool = openSpool(directory, MIB, quiet, 0);
    expect(rescued(spool, "a")).toStartWith(join(directory, "qdfs-spool-4"));
    expect(readdirSync(elsewhere)).toEqual([]);
    spool.close();
    expect(() => openSpool(join(directory, "qdfs-spool-2"), MIB, quiet)).toThrow(code("LOCAL_FILE"));
  });

  test("gives each rescue file a name of its own in one directory, whatever its path is", () => {
    const directory = newDir();
    const spool = openSpool(directory, MIB, quiet);
    const names = ["../../x", "", "..", "a\nb\0", `/${"語".repeat(400)}.txt`, `/${"𠀀".repeat(400)}.txt`, "/a/b", "/a_b"];
    const paths = names.map((name) => rescued(spool, name));
    expect(readdirSync(join(directory, "qdfs-spool-1", "kept")).sort()).toEqual(paths.map((path) => basename(path)).sort());
    expect(paths[4]).toEndWith("語.txt");
    spool.close();
  });

  test("keeps no more than its size, until somebody takes files away", () => {
    const spool = openSpool(newDir(), 100 * KIB, quiet);
    const bytes = crypto.getRandomValues(new Uint8Array(60 * KIB));
    const first = rescued(spool, "first", bytes);
    expect(() => rescued(spool, "second", bytes)).toThrow(code("STORAGE_FULL"));
    rmSync(first);
    expect(statSync(rescued(spool, "second", bytes)).size).toBe(60 * KIB);
    spool.close();
  });

  test("fails if another program has cut or removed a file, instead of reading zeros", () => {
    const directory = newDir();
    const spool = openSpool(directory, MIB, quiet, 0);
    const file = written(spool, 100, 1);
    file.truncate(60);
    const [path] = spilled(directory);
    truncateSync(path, 50);
    expect(() => contentOf(file, 100)).toThrow(code("LOCAL_FILE"));
    expect(() => file.write(90, filled(1, 1))).toThrow(code("LOCAL_FILE"));
    rmSync(path);
    expect(() => file.write(0, filled(1, 1))).toThrow(code("LOCAL_FILE"));
    spool.close();
  });

  test("goes on in a new directory if its own was removed, and leaves the old name to whoever has taken it", () => {
    const directory = newDir();
    const spool = openSpool(directory, MIB, quiet, 0);
    rmSync(directory, { recursive: true });
    const other = openSpool(directory, MIB, quiet, 0);
    const file = written(spool, 10, 1);
    other.close();
    expect(contentOf(file, 10)).toEqual(filled(10, 1));
    spool.close();
  });

  test("loses nothing on a full disk, and goes on when there is room", async () => {
    await onSmallDisk(2 * MIB, async ({ path }) => {
      const spool = openSpool(path, 100 * MIB, quiet, 2 * MIB);
      const files = [1, 2, 3].map((value) => written(spool, 900 * KIB, value));
      files.push(written(spool, 900 * KIB, 4));
      expect(() => written(spool, 900 * KIB, 5)).toThrow(code("STORAGE_FULL"));
      for (const [at, file] of files.entries())
        expect(Buffer.compare(contentOf(file, 900 * KIB), filled(900 * KIB, at + 1))).toBe(0);
      files[0].remove();
      expect(contentOf(written(spool, 900 * KIB, 5), 1)[0]).toBe(5);
      spool.close();
    });
  });
});
