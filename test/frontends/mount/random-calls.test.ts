/** Random calls on one mount, with files left open, against what a local file system would do. */
import { expect, test } from "bun:test";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { LONG } from "../../support/long.ts";
import { CHUNK, errnoOf, Stage } from "./mounted.ts";

const DIRECTORIES = ["d", "e", "d/e", "e/d"];
const FILES = ["", "d/", "e/", "d/e/"].flatMap((directory) => [`${directory}1`, `${directory}2`]);

/** A directory has no content. */
interface Entry {
  content?: string;
  mode: number;
}

class LocalFiles {
  readonly entries = new Map<string, Entry>([["", { mode: 0o755 }]]);

  hasParent(path: string): boolean {
    return this.entries.has(path.slice(0, Math.max(0, path.lastIndexOf("/"))));
  }

  below(path: string): string[] {
    return [...this.entries.keys()].filter((one) => one.startsWith(`${path}/`));
  }

  add(path: string, entry: Entry): string {
    if (!this.hasParent(path)) return "ENOENT";
    if (this.entries.has(path)) return "EEXIST";
    this.entries.set(path, entry);
    return "ok";
  }

  remove(path: string): string {
    if (this.below(path).length > 0) return "ENOTEMPTY";
    return this.entries.delete(path) ? "ok" : "ENOENT";
  }

  rename(from: string, to: string): string {
    if (!this.entries.has(from) || !this.hasParent(to)) return "ENOENT";
    if (from === to) return "ok";
    if (to.startsWith(`${from}/`)) return "EINVAL";
    if (this.below(to).length > 0) return "ENOTEMPTY";
    for (const path of [from, ...this.below(from)]) {
      this.entries.set(to + path.slice(from.length), this.entries.get(path));
      this.entries.delete(path);
    }
    return "ok";
  }
}

for (let seed = 1; seed <= (LONG ? 60 : 1); seed += 1)
  test.skipIf(!LONG)(
    `a mount does what a local file system does, and another mount sees the result (seed ${seed})`,
    new Stage({ seed, keepVersions: seed % 2 }).scene(async ({ b, mount, wait, log }) => {
      const random = seededRandom(seed);
      const below = (count) => Math.floor(random.unit() * count);
      const pick = (items) => items[below(items.length)];
      const size = () => below(pick([20, 1500, 3 * CHUNK]));
      const a = await mount({ spoolBytes: 3 * CHUNK });
      const local = new LocalFiles();
      const open = new Set();
      const done = [];
      const same = (actual, expected) => actual === expected || expect(actual, done.join("\n")).toBe(expected);

      const byName = {
        open: async (path) => {
          const how = pick(["r", "r+", "c", "w", "wx", "a"]);
          const made = how[0] === "r" ? undefined : local.add(path, { content: "", mode: 0o644 });
          const entry = local.entries.get(path);
          const opened = a.another().open(path, how);
          same(await errnoOf(opened), how === "wx" ? made : entry ? "ok" : "ENOENT");
          if (entry === undefined || (how === "wx" && made !== "ok")) return;
          if (how === "w") entry.content = "";
          open.add({ file: await opened, entry, how });
        },
        unlink: async (path) => same(await errnoOf(a.unlink(path)), local.remove(path)),
        rename: async (path, to = pick(FILES)) => same(await errnoOf(a.rename(path, to)), local.rename(path, to)),
        change: async (path, entry = local.entries.get(path)) => {
          const changes = pick([{ mode: below(0o1000) }, { sizeBytes: size() }]);
          same(await errnoOf(a.setAttributes(path, changes)), entry ? "ok" : "ENOENT");
          if (entry)
            Object.assign(entry, { mode: changes.mode ?? entry.mode, content: resized(entry.content, changes.sizeBytes) });
        },
      };
      const byDirectory = {
        mkdir: async (path) => same(await errnoOf(a.mkdir(path)), local.add(path, { mode: 0o755 })),
        rmdir: async (path) => same(await errnoOf(a.rmdir(path)), local.remove(path)),
        rename: (path) => byName.rename(path, pick(DIRECTORIES)),
        age: () => (below(4) === 0 ? wait(1000) : a.kernel.dropCaches()),
      };
      const byHandle = {
        write: async ({ file, entry, how }) => {
          if (how === "r") return;
          const [text, offset] = [random.hex(1 + size()), how === "a" ? entry.content.length : size()];
          await file.write(text, offset);
          entry.content = resized(entry.content, offset) + text + entry.content.slice(offset + text.length);
        },
        truncate: async ({ file, entry, how }) => {
          if (how === "r") return;
          entry.content = resized(entry.content, size());
          await file.truncate(entry.content.length);
        },
        read: async ({ file, entry }) => same(`${await file.readAll()}`, entry.content),
        sync: ({ file }) => file.sync(),
        close: (one) => open.delete(one) && one.file.close(),
      };
      const kinds = [
        [byName, () => pick(FILES), ["open", "open", "open", "unlink", "rename", "rename", "change"]],
        [byDirectory, () => pick(DIRECTORIES), ["mkdir", "mkdir", "rmdir", "rename", "rename", "age"]],
        [byHandle, () => pick([...open]), ["write", "write", "write", "truncate", "read", "read", "sync", "close"]],
      ];
      for (let step = 0; step < 300; step += 1) {
        const [calls, choose, names] = kinds[pick([0, 0, 1, 2, 2])];
        const [target, name] = [choose(), pick(names)];
        done.push(`${name} ${target?.how ?? target}`);
        if (target !== undefined) await calls[name](target);
      }

      for (const one of open) await byHandle.close(one);
      await a.kernel.idle();
      const found = new Map();
      const walk = async (path) => {
        const { type, mode } = await b.stat(path);
        found.set(path, type === "file" ? { content: await b.readText(path), mode } : { mode });
        if (type === "directory") for (const name of await b.readdir(path)) await walk(path ? `${path}/${name}` : name);
      };
      await walk("");
      expect(found).toEqual(local.entries);
      expect([a.spool.files, log().includes("another writer")]).toEqual([0, false]);
    }),
  );

function resized(content: string, sizeBytes = content.length): string {
  return content.slice(0, sizeBytes).padEnd(sizeBytes, "\0");
}
