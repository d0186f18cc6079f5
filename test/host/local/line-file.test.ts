import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readLines } from "../../../src/host/local/line-file.ts";

const directory = mkdtempSync(join(tmpdir(), "qdfs-lines-"));
afterAll(() => rmSync(directory, { recursive: true }));

test("lines are the same with any line ends, a byte order mark, and in UTF-16", async () => {
  const lines = ["x".repeat(256 * 1024 - 1), "", "é", "last"]; // the first line end is cut between two reads
  const inUtf16 = () => Buffer.from(`\ufeff${lines.join("\r\n")}\r\n`, "utf16le");
  for (const saved of [lines.join("\r\n"), lines.join("\r"), `\ufeff${lines.join("\n")}\n`, inUtf16(), inUtf16().swap16()]) {
    writeFileSync(join(directory, "lines"), saved);
    expect(await Array.fromAsync(readLines(join(directory, "lines")))).toEqual(lines);
  }
});

test("a line without an end is refused at the limit", async () => {
  await expect(Array.fromAsync(readLines("/dev/zero"))).rejects.toThrow("line 1 has more than 64,000,000 characters");
});
