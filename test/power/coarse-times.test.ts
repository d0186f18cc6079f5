/** The check for replaced databases, on a FUSE volume whose times are whole seconds. */
import { expect, spyOn, test } from "bun:test";
import { closeSync, copyFileSync, openSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { HeldFile } from "../../src/adapters/storage/sqlite/held-file.ts";
import { canLosePower, PowerDisks } from "./power-disks.ts";

test.if(canLosePower)("a file that is in place is recognized without a wait for the next second, and a copy is not", async () => {
  await using disks = new PowerDisks();
  const path = join(disks.add("disk"), "node.db");
  writeFileSync(path, "content");
  using stack = new DisposableStack();
  const held = new HeldFile(path, stack.adopt(openSync(path, "r+"), closeSync), "fuse");
  using sleep = spyOn(Bun, "sleepSync");
  expect([1, 2, 3].map(() => held.isReplaced(true))).toEqual([false, false, false]);
  expect(sleep.mock.calls.filter(([ms]) => ms > 15)).toEqual([]);
  copyFileSync(path, `${path}.new`);
  renameSync(`${path}.new`, path);
  expect(held.isReplaced(true)).toBe(true);
  expect(readFileSync(path, "utf8")).toBe("content");
});
