import { expect, test } from "bun:test";
import { remoteLookalike } from "../../src/cli/locations/remote-lookalike.ts";

test.each([
  ["sync", "typo:dir", "the local path ./typo:dir"],
  ["sync", "nas2:", "the local path ./nas2:"],
  ["get", "ann@host:/dir", "no cluster called ann@host"],
  ["put", "typo:2026", "the path /typo:2026"],
])("%s to %s says where the files go", (command, target, text) => {
  expect(remoteLookalike(command, ["a", target])).toContain(text);
});

test.each(["./typo:dir", "/typo:dir", "backup-12:30", "qdfs:dir", "office:/dir", "exact:/a"])("%s gets no warning", (target) => {
  expect(remoteLookalike("sync", ["a", target])).toBeUndefined();
});
