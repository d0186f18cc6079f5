/** A short waiting period is often meant to be temporary, so the way back must be printed. */
import { expect, test } from "bun:test";
import { DROP_COPIES_AFTER_MS } from "../../../src/core/cluster/capacity/storage.ts";
import { formatDropTime } from "../../../src/core/views/storage.ts";
import type { StorageScheme } from "../../../src/core/wire/generated/messages.ts";

const shown = (dropCopiesAfterMs: number): string =>
  formatDropTime({ k: 4, m: 2, dropCopiesAfterMs } as StorageScheme).join("\n");

test("only a short waiting period comes with its risk, and the command that restores the default", () => {
  for (const ms of [0, 60_000])
    expect(shown(ms)).toMatch(/weakens snapshots.*\n.*qdfs storage set 4\+2 --drop-copies-after auto$/);
  expect(shown(DROP_COPIES_AFTER_MS)).toBe("copies are dropped 1 h after their shards are complete");
});
