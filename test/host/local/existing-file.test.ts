import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attributesAt } from "../../../src/host/local/local-source.ts";
import { LocalSide } from "../../../src/host/sync/local-side.ts";
import { itemAt } from "../../../src/host/sync/walk.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporaryDir = temporaryDirs();

test.each([5, 100_000])("a file that appears in a tree during a download of %d bytes is kept", async (sizeBytes) => {
  const top = temporaryDir();
  const side = new LocalSide(top, { keepsExisting: true });
  const attributes = { ...(await attributesAt(import.meta.path, false)), sizeBytes };
  async function* content(): AsyncIterable<Uint8Array> {
    yield new Uint8Array(sizeBytes);
    writeFileSync(join(top, "taken"), "mine");
  }
  const download = (name: string) => side.write(itemAt(import.meta.path, name, false), { attributes, content: content() });
  await expect(download("taken")).rejects.toThrow("exists already");
  expect(readFileSync(join(top, "taken"), "utf8")).toBe("mine");
  await download("free");
  expect(readFileSync(join(top, "free"))).toHaveLength(sizeBytes);
});
