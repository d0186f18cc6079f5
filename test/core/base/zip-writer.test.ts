import { expect, test } from "bun:test";
import { closeSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { unzip } from "../../../src/core/base/zip/zip.ts";
import { type ZipEntry, zipStream } from "../../../src/core/base/zip/zip-writer.ts";
import { scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

function entry(name: string, text: string, sizeBytes = Buffer.byteLength(text)): ZipEntry {
  return { name, sizeBytes, modifiedAtMs: Date.UTC(2024, 1, 29, 13, 14, 16), content: [Buffer.from(text)] };
}

async function zipped(entries: readonly ZipEntry[], directoryBytesMax = 2 ** 20) {
  return Buffer.concat(await Array.fromAsync(zipStream(entries, directoryBytesMax)));
}

test("an archive holds its files and folders", async () => {
  const files = unzip(await zipped([entry("é/a.txt", "one"), entry("empty", ""), entry("folder/", "")]), 100);
  expect([...files].map(([name, content]) => `${name}=${content}`)).toEqual(["é/a.txt=one", "empty=", "folder/="]);
});

test("an archive is not finished if a content is short, or if its directory outgrows the limit", async () => {
  await expect(zipped([entry("a", "one", 4)])).rejects.toThrow("a has 3 of 4 bytes");
  await expect(zipped([entry("a", ""), entry("b", "")], 100)).rejects.toThrow("too many files");
});

test("an archive that contains another one has a single end record, so it does not open when it is cut", async () => {
  const inner = await zipped([entry("a", "x".repeat(300_000))]);
  const outer = await zipped([{ ...entry("inner.zip", "", inner.length), content: [inner] }, entry("b", "two")]);
  expect(outer.indexOf("PK\x05\x06")).toBe(outer.length - 22);
  expect(unzip(outer, 2 ** 20).get("inner.zip")).toEqual(inner);
});

test.if(LONG)("Python reads an archive whose sizes, offsets and number of entries need ZIP64", async () => {
  using dir = scratch();
  const zeros = Buffer.alloc(2 ** 26);
  const large = { ...entry("large", ""), sizeBytes: 65 * zeros.length, content: Array.from({ length: 65 }, () => zeros) };
  const small = Array.from({ length: 66_000 }, (_, index) => entry(`small/${index}`, `${index}`));
  const path = join(dir.path, "test.zip");
  const file = openSync(path, "w");
  let at = 0;
  for await (const piece of zipStream([large, ...small], 2 ** 25)) {
    // The zeros stay holes in the file.
    for (let from = 0; from < piece.length; from += 2_048) {
      const part = piece.subarray(from, from + 2_048);
      if (!zeros.subarray(0, part.length).equals(part)) writeSync(file, part, 0, part.length, at + from);
    }
    at += piece.length;
  }
  closeSync(file);
  const script = `import sys, zipfile
z = zipfile.ZipFile(sys.argv[1])
print(z.testzip(), len(z.namelist()), z.getinfo("large").file_size, z.read("small/65999"), z.getinfo("small/0").date_time)`;
  const { stdout, stderr } = Bun.spawnSync(["python3", "-c", script, path]);
  expect(`${stdout}${stderr}`).toBe(`None 66001 ${large.sizeBytes} b'65999' (2024, 2, 29, 13, 14, 16)\n`);
});
