import { describe, expect, spyOn, test } from "bun:test";
import * as fs from "node:fs";
import {
  appendFileSync,
  chmodSync,
  closeSync,
  constants,
  existsSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { basename, join, resolve } from "node:path";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { messageOf, QdfsError } from "../../../src/core/base/errors.ts";
import { attributesAt, withLocalFile } from "../../../src/host/local/local-source.ts";
import { writeLocalFile, writeSmallFile } from "../../../src/host/local/local-target.ts";
import { LocalTree } from "../../../src/host/local/local-tree.ts";
import { replaceFileNow, writeDurably } from "../../../src/host/local/replace-file.ts";
import { pairs } from "../../../src/host/sync/compare.ts";
import { IrregularFiles } from "../../../src/host/sync/irregular.ts";
import { LocalSide } from "../../../src/host/sync/local-side.ts";
import { keyOf } from "../../../src/host/sync/side.ts";
import { itemAt, walk } from "../../../src/host/sync/walk.ts";
import { codeFrom } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const MIB = 2 ** 20;
const LARGE = { checksum: checksumOf(Buffer.from("first second")), sizeBytes: 12 };
const temporaryDir = temporaryDirs();

async function bytesOf(content: Uint8Array | AsyncIterable<Uint8Array>): Promise<Buffer> {
  if (content instanceof Uint8Array) return Buffer.from(content);
  const parts: Uint8Array[] = [];
  for await (const part of content) parts.push(part.slice());
  return Buffer.concat(parts);
}

async function* pieces(...texts: string[]): AsyncIterable<Uint8Array> {
  for (const text of texts) yield Buffer.from(text);
}

async function* toAsync<Item>(items: Iterable<Item>): AsyncIterable<Item> {
  yield* items;
}

describe("a local file is read", () => {
  const far = "/dev/shm/qdfs-far-future"; // a file system in memory can store any time
  test.skipIf(!existsSync("/dev/shm"))("a time in the far future is read as the last possible day", async () => {
    writeFileSync(far, "x");
    try {
      utimesSync(far, 9e15, 9e15);
      expect(await withLocalFile(far, async ({ modifiedAtMs }) => modifiedAtMs)).toBe(8.64e15);
    } finally {
      rmSync(far);
    }
  });

  test.each([0, 1, 64 * 1024, 64 * 1024 + 1, 9 * MIB])("whole, with its size, time and mode: %d bytes", async (sizeBytes) => {
    const file = join(temporaryDir(), "file");
    const bytes = crypto.getRandomValues(new Uint8Array(Math.min(sizeBytes, 65_536)));
    writeFileSync(file, Buffer.alloc(sizeBytes, bytes.length === 0 ? "x" : bytes));
    chmodSync(file, 0o640);
    utimesSync(file, 1_700_000_000.5, 1_700_000_000.5);
    await withLocalFile(file, async (local, content) => {
      expect(local).toEqual({ sizeBytes, modifiedAtMs: 1_700_000_000_500, modifiedNs: 0, mode: 0o640 });
      expect((await bytesOf(content)).equals(readFileSync(file))).toBe(true);
    });
  });

  const changes: [string, (file: string) => void][] = [
    ["grows", (file) => appendFileSync(file, "more")],
    ["shrinks", (file) => truncateSync(file, MIB)],
    ["is written to", (file) => writeFileSync(file, Buffer.alloc(9 * MIB, "y"))],
  ];
  test.each(changes)("but not when it %s meanwhile: the stream fails at its end", async (_, change) => {
    const file = join(temporaryDir(), "file");
    writeFileSync(file, Buffer.alloc(9 * MIB, "x"));
    utimesSync(file, 1_700_000_000, 1_700_000_000);
    const reading = withLocalFile(file, async (_local, content) => {
      if (content instanceof Uint8Array) throw new Error("expected a stream");
      let blocks = 0;
      for await (const block of content) {
        expect(block.length).toBeGreaterThan(0);
        if (blocks++ === 0) change(file);
      }
    });
    expect(await codeFrom(reading)).toBe("LOCAL_FILE");
  });
});

async function walked(root: string, follow = false): Promise<{ readonly found: string[]; readonly failed: string[] }> {
  const found: string[] = [];
  const failed: string[] = [];
  const options = {
    follow,
    ignored: () => false,
    irregular: new IrregularFiles(),
    failed: (place: string) => failed.push(place),
  };
  for await (const item of walk(root, options)) found.push(`${item.kind} ${keyOf(item)}`);
  return { found, failed };
}

describe("a walk", () => {
  test.skipIf(process.platform === "darwin")("says of a name that is not UTF-8 that this is why it is left out", async () => {
    const root = temporaryDir();
    writeFileSync(Buffer.concat([Buffer.from(join(root, "bad")), Buffer.of(0xff)]), "x");
    const reasons: string[] = [];
    const failed = (_: string, failure: unknown) => reasons.push(messageOf(failure));
    for await (const _ of walk(root, { follow: false, ignored: () => false, irregular: new IrregularFiles(), failed }));
    expect(reasons).toEqual([`${join(root, "bad\ufffd")}: left out, because its name is not UTF-8`]);
  });

  test("finds everything in byte order, with links as links", async () => {
    const root = temporaryDir();
    mkdirSync(join(root, "b/c"), { recursive: true });
    mkdirSync(join(root, "empty"));
    for (const name of ["b/c/2", "b/1", "b.txt", "日本語.txt", "-dash"]) writeFileSync(join(root, name), name);
    symlinkSync("a", join(root, "link"));
    symlinkSync("..", join(root, "b/loop"));
    const { found, failed } = await walked(root);
    expect(found).toEqual([
      "directory /",
      "file -dash",
      "file b.txt",
      "directory b/",
      "file b/1",
      "directory b/c/",
      "file b/c/2",
      "link b/loop",
      "directory empty/",
      "link link",
      "file 日本語.txt",
    ]);
    expect(failed).toEqual([]);
  });

  test("follows symbolic links if asked, but never in a circle", async () => {
    const root = temporaryDir();
    mkdirSync(join(root, "b"));
    writeFileSync(join(root, "b/1"), "1");
    symlinkSync("b", join(root, "also-b"));
    symlinkSync("..", join(root, "b/loop"));
    const { found, failed } = await walked(root, true);
    expect(found.filter((item) => item.startsWith("file"))).toEqual(["file also-b/1", "file b/1"]);
    expect(failed).toEqual([join(root, "also-b/loop"), join(root, "b/loop")]);
  });

  test.skipIf(process.platform === "darwin")("keeps names as they are, also in two Unicode forms", async () => {
    const root = temporaryDir();
    const names = ["a\tb", "cafe\u0301", "caf\u00e9"];
    for (const name of names) writeFileSync(join(root, name), name);
    expect((await walked(root)).found.filter((item) => item.startsWith("file"))).toEqual(names.map((name) => `file ${name}`));
  });

  test("of a missing directory fails", async () => {
    expect(await codeFrom(walked("/no/such/dir"))).toBe("LOCAL_FILE");
  });
});

test("a file does not count as deleted if its whole directory has been moved or unmounted since it was listed", async () => {
  const root = join(temporaryDir(), "mounted");
  mkdirSync(root);
  const side = new LocalSide(root, { ignored: () => false });
  for await (const _ of side.items(() => {}));
  const missing = { name: "a", kind: "file", location: "/t/a", sizeBytes: 0, modifiedAtMs: 0 } as const;
  expect(await side.find(missing)).toBeUndefined();
  renameSync(root, `${root}-away`);
  expect(await codeFrom(side.find(missing))).toBe("LOCAL_FILE");
  mkdirSync(root);
  expect(await codeFrom(side.find(missing))).toBe("LOCAL_FILE");
});

test("one name that cannot be looked up, here because it is too long, does not end the copy of all others", async () => {
  const side = new LocalSide(temporaryDir());
  const items = ["a", "b".repeat(300), "c"].map((name) => ({
    name,
    kind: "file" as const,
    location: name.slice(0, 1),
    sizeBytes: 0,
    modifiedAtMs: 0,
  }));
  expect(items.map((item) => side.obstacle(item))).toEqual([undefined, undefined, undefined]);
  const refused: string[] = [];
  const found = pairs(toAsync(items), side, (place, { code }) => refused.push(`${code} ${place}`));
  expect((await Array.fromAsync(found)).map(({ item }) => item.location)).toEqual(["a", "c"]);
  expect(refused).toEqual(["LOCAL_FILE b"]);
});

test.skipIf(process.platform === "darwin")("a symbolic link comes back, also if its target is not UTF-8", async () => {
  const dir = temporaryDir();
  const target = Buffer.of(0x61, 0xff);
  symlinkSync(target, join(dir, "link"));
  const side = new LocalSide(dir);
  const link = itemAt(join(dir, "link"), "link", false);
  await side.read(link, (read) => side.write({ ...link, name: "copy" }, read));
  expect(readlinkSync(join(dir, "copy"), "buffer")).toEqual(target);
  rmSync(link.location);
  expect(await codeFrom(side.read(link, async () => {}))).toBe("LOCAL_FILE");
  expect(await codeFrom(side.touch(link, { sizeBytes: 0, modifiedAtMs: 0, modifiedNs: 0, mode: 0o600 }))).toBe("LOCAL_FILE");
});

describe("a local file is written", () => {
  test("whole, with time and mode", async () => {
    const file = join(temporaryDir(), "file");
    await writeLocalFile(file, pieces("hello ", "world"), { modifiedAtMs: 1_700_000_000_000, modifiedNs: 0, mode: 0o600 });
    expect(readFileSync(file, "utf8")).toBe("hello world");
    expect(statSync(file).mtimeMs).toBe(1_700_000_000_000);
    expect(statSync(file).mode & 0o777).toBe(0o600);
  });

  test("for nobody else if it is private, also while it is unfinished, and if only the file that it replaces says so", async () => {
    const dir = temporaryDir();
    const file = join(dir, "file");
    const modes: number[] = [];
    const watched = async function* () {
      yield Buffer.from("x");
      for (const name of readdirSync(dir)) modes.push(statSync(join(dir, name)).mode & 0o777);
    };
    await writeLocalFile(file, watched(), { modifiedAtMs: 0, modifiedNs: 0, mode: 0o400 });
    expect(modes).toEqual([0o600]);
    for (const facts of [undefined, { modifiedAtMs: 0, modifiedNs: 0, mode: 0 }]) {
      await writeLocalFile(file, pieces("x"), facts);
      expect(statSync(file).mode & 0o777).toBe(0o400);
    }
    writeSmallFile({ file, inNewDirectory: false }, Buffer.from("x"), { modifiedAtMs: 0, modifiedNs: 0, mode: 0 });
    expect(statSync(file).mode & 0o777).toBe(0o400);
  });

  test("or not at all: if the bytes fail, the old file stays and nothing is left beside it", async () => {
    const dir = temporaryDir();
    const file = join(dir, "file");
    writeFileSync(file, "old");
    const failing = (async function* () {
      yield Buffer.from("new");
      throw new QdfsError("CORRUPT", "no valid copy");
    })();
    expect(await codeFrom(writeLocalFile(file, failing, undefined))).toBe("CORRUPT");
    expect(readFileSync(file, "utf8")).toBe("old");
    expect(readdirSync(dir)).toEqual(["file"]);
  });

  test("through a link to the file it names; into a pipe without replacing it", async () => {
    const dir = temporaryDir();
    writeFileSync(join(dir, "file"), "old");
    symlinkSync("file", join(dir, "link"));
    await writeLocalFile(join(dir, "link"), pieces("new"), undefined);
    expect(readFileSync(join(dir, "file"), "utf8")).toBe("new");
    expect(lstatSync(join(dir, "link")).isSymbolicLink()).toBe(true);
    const pipe = join(dir, "pipe");
    expect(Bun.spawnSync(["mkfifo", pipe]).exitCode).toBe(0);
    const reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      await writeLocalFile(pipe, pieces("new"), undefined);
      expect([statSync(pipe).isFIFO(), readFileSync(reader, "utf8")]).toStrictEqual([true, "new"]);
    } finally {
      closeSync(reader);
    }
  });

  test("but not to a directory or into a missing one, which fail with LOCAL_FILE", async () => {
    const dir = temporaryDir();
    expect(await codeFrom(writeLocalFile(dir, pieces("x"), undefined))).toBe("LOCAL_FILE");
    expect(await codeFrom(writeLocalFile(join(dir, "no/file"), pieces("x"), undefined))).toBe("LOCAL_FILE");
  });
});

test("a large file whose process was killed goes on where it was", async () => {
  const dir = temporaryDir();
  const file = join(dir, "file");
  const program = `
    import { writeLocalFile } from ${JSON.stringify(resolve(import.meta.dir, "../../../src/host/local/local-target.ts"))};
    async function* body() {
      yield Buffer.from("first ");
      console.log("written");
      await new Promise((resolve) => setTimeout(resolve, 1e9));
    }
    await writeLocalFile(${JSON.stringify(file)}, body(), undefined, false, ${JSON.stringify(LARGE)});`;
  const killed = Bun.spawn([process.execPath, "-e", program], { stdout: "pipe" });
  for await (const _ of killed.stdout) killed.kill("SIGKILL");
  await killed.exited;
  expect(readdirSync(dir)).toEqual([expect.stringMatching(/^\.qdfs-.*\.part$/)]);

  const starts: number[] = [];
  const from = async (start: number) => {
    starts.push(start);
    return pieces("second");
  };
  await writeLocalFile(file, pieces("not needed"), undefined, false, { ...LARGE, from });
  expect([readFileSync(file, "utf8"), starts]).toEqual(["first second", [6]]);
  expect(readdirSync(dir)).toEqual(["file"]);
});

test("a link that somebody has put in the place of an unfinished file is not followed", async () => {
  const dir = temporaryDir();
  writeFileSync(join(dir, "theirs"), "first ");
  symlinkSync("theirs", join(dir, `.qdfs-${LARGE.checksum.replace("xxh3:", "")}.part`));
  await writeLocalFile(join(dir, "file"), pieces("first ", "second"), undefined, false, {
    ...LARGE,
    from: async () => pieces("second"),
  });
  expect([readFileSync(join(dir, "file"), "utf8"), readFileSync(join(dir, "theirs"), "utf8")]).toEqual([
    "first second",
    "first ",
  ]);
});

describe("a small local file is written", () => {
  const facts = { modifiedAtMs: 1_700_000_000_000, modifiedNs: 0, mode: 0o626 };
  const inOld = (file: string) => ({ file, inNewDirectory: false });

  test("whole, with time and mode, in the place of another", () => {
    const dir = temporaryDir();
    const file = join(dir, "file");
    writeFileSync(file, "old and longer");
    writeSmallFile(inOld(file), Buffer.from("new"), facts);
    expect(readFileSync(file, "utf8")).toBe("new");
    expect([statSync(file).mtimeMs, statSync(file).mode & 0o777]).toEqual([1_700_000_000_000, 0o626]);
    writeSmallFile(inOld(file), new Uint8Array(0), { modifiedAtMs: 9e15, modifiedNs: 0, mode: 0 });
    expect(statSync(file).size).toBe(0);
    expect(readdirSync(dir)).toEqual(["file"]);
  });

  test("also in a new directory", () => {
    const dir = temporaryDir();
    const file = join(dir, "file");
    writeSmallFile({ file, inNewDirectory: true }, Buffer.from("new"), facts);
    expect([readFileSync(file, "utf8"), statSync(file).mtimeMs, statSync(file).mode & 0o777]).toEqual([
      "new",
      1_700_000_000_000,
      0o626,
    ]);
    expect(readdirSync(dir)).toEqual(["file"]);
  });

  test("in the place of a link, never through it", () => {
    const dir = temporaryDir();
    writeFileSync(join(dir, "target"), "untouched");
    symlinkSync("target", join(dir, "link"));
    writeSmallFile(inOld(join(dir, "link")), Buffer.from("new"), facts);
    expect(readFileSync(join(dir, "target"), "utf8")).toBe("untouched");
    expect([lstatSync(join(dir, "link")).isFile(), readFileSync(join(dir, "link"), "utf8")]).toEqual([true, "new"]);
  });

  test("nowhere else: a directory, a missing directory and a pipe are LOCAL_FILE, and nothing is left behind", async () => {
    const dir = temporaryDir();
    const pipe = join(temporaryDir(), "pipe");
    expect(Bun.spawnSync(["mkfifo", pipe]).exitCode).toBe(0);
    for (const file of [dir, join(dir, "no/file"), pipe]) {
      expect(await codeFrom((async () => writeSmallFile(inOld(file), Buffer.from("x"), facts))())).toBe("LOCAL_FILE");
    }
    expect(readdirSync(dir)).toEqual([]);
    expect(statSync(pipe).isFIFO()).toBe(true);
  });
});

test.each([0o000, 0o640, 0o1755, 0o2770, 0o4755])("the mode %o comes back, though a mode of 0 means unknown", async (mode) => {
  const root = temporaryDir();
  const [file, copy] = [join(root, "file"), join(root, "copy")];
  writeFileSync(file, "x");
  chmodSync(file, mode);
  await writeLocalFile(copy, pieces("x"), await attributesAt(file, false));
  expect(statSync(copy).mode & 0o7777).toBe(mode & 0o1777); // nobody gets a program that runs with their rights for others
});

test("a time before 1970 comes back", async () => {
  const root = temporaryDir();
  const [file, copy] = [join(root, "file"), join(root, "copy")];
  writeFileSync(file, "x");
  utimesSync(file, new Date(-4_750), new Date(-4_750));
  await writeLocalFile(copy, pieces("x"), await attributesAt(file, false));
  expect(statSync(copy).mtimeMs).toBe(-4_750);
});

test("a time comes back to the microsecond, so that a sync takes it for the same", async () => {
  const file = join(temporaryDir(), "file");
  const wrong: string[] = [];
  for (const beganMs of [1_000, 1_000_000_000_000, 1_798_044_475_000, 4_000_000_000_000])
    for (let ms = 0; ms < 1_000; ms += 37) {
      const facts = { modifiedAtMs: beganMs + ms, modifiedNs: (ms % 3) * 499_500, mode: 0o600 };
      writeSmallFile({ file, inNewDirectory: false }, Buffer.from("x"), facts);
      const [before, after] = [facts, await attributesAt(file, false)].map(
        ({ modifiedAtMs, modifiedNs }) => `${modifiedAtMs} ms, ${Math.floor(modifiedNs / 1_000)} µs`,
      );
      if (after !== before) wrong.push(`${before} became ${after}`);
    }
  expect(wrong).toEqual([]);
});

test("the first moment of 1970 is a time like any other: reproducible builds use it", async () => {
  const file = join(temporaryDir(), "epoch");
  await writeLocalFile(file, pieces("x"), { modifiedAtMs: 0, modifiedNs: 0, mode: 0o600 });
  expect(statSync(file).mtimeMs).toBe(0);
});

test("a time that no date can represent is not restored, but the file is written", async () => {
  const file = join(temporaryDir(), "far");
  await writeLocalFile(file, pieces("x"), { modifiedAtMs: 9e15, modifiedNs: 0, mode: 0o600 });
  expect(readFileSync(file, "utf8")).toBe("x");
});

describe("a tree", () => {
  test("never leaves its directory through a symbolic link", async () => {
    const outside = temporaryDir();
    const root = temporaryDir();
    symlinkSync(outside, join(root, "link"));
    writeFileSync(join(outside, "target"), "untouched");
    symlinkSync(join(outside, "target"), join(root, "file"));
    const tree = new LocalTree(root);
    expect(await codeFrom(tree.prepare("link/file"))).toBe("LOCAL_FILE");
    await writeLocalFile((await tree.prepare("file")).file, pieces("new"), undefined, true);
    expect(readFileSync(join(outside, "target"), "utf8")).toBe("untouched");
    expect(readFileSync(join(root, "file"), "utf8")).toBe("new");
  });

  test.each(["..", "../a", "a/../../b", "/etc/passwd", "a//b", "a/", "./a", "a\0b"])("has no place for %p", async (name) => {
    const root = join(temporaryDir(), "root");
    expect(await codeFrom(new LocalTree(root).prepare(name))).toBe("BAD_PATH");
    expect(existsSync(root)).toBe(false);
  });

  test("keeps others out of a private directory before it is finished", async () => {
    const root = join(temporaryDir(), "root");
    const tree = new LocalTree(root);
    const facts = { modifiedAtMs: 0, modifiedNs: 0, mode: 0o500 };
    await tree.prepare("private/file");
    for (const name of ["", "private"]) await tree.addDirectory(name, facts);
    const modes = () => [root, join(root, "private")].map((directory) => statSync(directory).mode & 0o777);
    expect(modes()).toEqual([0o700, 0o700]);
    await tree.finish(() => {});
    expect(modes()).toEqual([0o500, 0o500]);
  });

  test("gives the other directories their times if one cannot have its own", async () => {
    const root = temporaryDir();
    const tree = new LocalTree(root);
    const facts = { modifiedAtMs: 1_000, modifiedNs: 0, mode: 0o700 };
    for (const name of ["a", "b"]) await tree.addDirectory(name, facts);
    rmSync(join(root, "a"), { recursive: true });
    const failed: string[] = [];
    await tree.finish((directory, { code }) => failed.push(`${code} ${directory}`));
    expect([failed, statSync(join(root, "b")).mtimeMs]).toEqual([[`LOCAL_FILE ${join(root, "a")}`], 1_000]);
  });

  test("makes read-only directories writable for a while, but none behind a link", async () => {
    const [root, outside] = [temporaryDir(), temporaryDir()];
    const directories = [join(root, "a"), join(outside, "b")];
    for (const directory of directories) mkdirSync(directory, { mode: 0o555 });
    symlinkSync(outside, join(root, "link"));
    const modes = () => directories.map((directory) => statSync(directory).mode & 0o777);
    const tree = new LocalTree(root);
    for (const name of ["a/file", "link/b/file", "new/file"]) tree.unlockAbove(name);
    expect(modes()).toEqual([0o755, 0o555]);
    await tree.finish(() => expect.unreachable());
    expect(modes()).toEqual([0o555, 0o555]);
  });

  test("creates its directories, including its own, and reports which of them are new", async () => {
    const root = join(temporaryDir(), "new/root");
    const tree = new LocalTree(root);
    expect(await Promise.all([tree.prepare("a/b/1"), tree.prepare("a/2"), tree.prepare("3")])).toEqual([
      { file: join(root, "a/b/1"), inNewDirectory: true },
      { file: join(root, "a/2"), inNewDirectory: true },
      { file: join(root, "3"), inNewDirectory: true },
    ]);
    expect(existsSync(join(root, "a/b"))).toBe(true);
    const again = new LocalTree(root);
    expect(await again.prepare("a/2")).toEqual({ file: join(root, "a/2"), inNewDirectory: false });
    expect(await again.prepare("3")).toEqual({ file: join(root, "3"), inNewDirectory: false });
    expect(await again.prepare("c/4")).toEqual({ file: join(root, "c/4"), inNewDirectory: true });
  });
});

describe.each([
  ["a backup", async (file: string) => writeDurably(file, Buffer.from("new"))],
  ["a download", (file: string) => writeLocalFile(file, pieces("new"), undefined)],
])("%s replaces only regular files", (_, write) => {
  test("it follows a link, also to a file that does not exist yet", async () => {
    const dir = temporaryDir();
    writeFileSync(join(dir, "old"), "old");
    for (const target of ["old", "missing"]) {
      symlinkSync(target, join(dir, `to ${target}`));
      await write(join(dir, `to ${target}`));
      expect([readlinkSync(join(dir, `to ${target}`)), readFileSync(join(dir, target), "utf8")]).toEqual([target, "new"]);
    }
    symlinkSync("circle", join(dir, "circle"));
    for (const file of [join(dir, "circle"), dir]) expect(await codeFrom(write(file))).toBe("LOCAL_FILE");
  });

  test("it writes into a pipe", async () => {
    const pipe = join(temporaryDir(), "pipe");
    expect(Bun.spawnSync(["mkfifo", pipe]).exitCode).toBe(0);
    const reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK);
    await write(pipe);
    expect([lstatSync(pipe).isFIFO(), readFileSync(reader, "utf8")]).toEqual([true, "new"]);
    closeSync(reader);
  });
});

test("a file that has changed since it was listed is not deleted", async () => {
  const root = temporaryDir();
  writeFileSync(join(root, "a"), "old");
  const listed = itemAt(join(root, "a"), "a", false);
  appendFileSync(join(root, "a"), " and new");
  expect([await codeFrom(new LocalSide(root).remove(listed)), readdirSync(root)]).toEqual(["LOCAL_FILE", ["a"]]);
});

test("a temporary file can be deleted only if its process has ended", async () => {
  const root = temporaryDir();
  let own = "";
  replaceFileNow(join(root, "a"), (temporary) => {
    own = basename(temporary);
    writeFileSync(temporary, "");
  });
  const abandoned = own.replace(`-${process.pid}-`, `-${Bun.spawnSync(["true"]).pid}-`);
  const elsewhere = abandoned.replace(/-\w+-/, "-00000000-");
  for (const name of [own, abandoned, elsewhere]) writeFileSync(join(root, name), "");
  const items = await Array.fromAsync(new LocalSide(root, { withAbandoned: true }).items(() => expect.unreachable()));
  expect(items.map(({ name }) => name)).toEqual(["", abandoned, "a"]);
});

test("each level of a deep tree costs the same number of questions to the disk", async () => {
  const asked = spyOn(fs, "lstatSync");
  const countFor = async (levels: number) => {
    const side = new LocalSide(temporaryDir());
    const facts = { modifiedAtMs: 0, modifiedNs: 0, mode: 0o700, sizeBytes: 0 };
    asked.mockClear();
    for (let name = "d"; name.length < 2 * levels; name += "/d") {
      const item = { name, kind: "directory", location: "", ...facts } as const;
      await side.claim(name, { written: async () => {}, dryRun: false });
      expect([await side.find(item), side.obstacle(item)]).toEqual([undefined, undefined]);
      await side.write(item, { attributes: facts, content: new Uint8Array() });
    }
    return asked.mock.calls.length;
  };
  const [shallow, deep] = [await countFor(20), await countFor(200)];
  asked.mockRestore();
  expect(deep / shallow).toBeWithin(9, 12);
});
