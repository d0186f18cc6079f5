/** The line that shows how far a command is. */
import { expect, test } from "bun:test";
import { formatProgress } from "../../src/cli/output/progress.ts";

const MIB = 2 ** 20;

test("the speed is shown after a second, and with a total also the share and the time left", () => {
  const at = (done: number, elapsedMs: number, total?: number) => formatProgress("bytes", { done, total, elapsedMs });
  expect(at(0, 0)).toBe("0 B");
  expect(at(30 * MIB, 500, 120 * MIB)).toBe("[=====               ] 25%  30.0 MiB of 120 MiB");
  expect(at(30 * MIB, 2_000, 120 * MIB)).toBe("[=====               ] 25%  30.0 MiB of 120 MiB  15.0 MiB/s  6 s left");
  expect(at(30 * MIB, 2_000)).toBe("30.0 MiB  15.0 MiB/s");
  expect(at(1 * MIB, 2_000, 120 * MIB)).toEndWith("  3 min 58 s left");
  expect(at(120 * MIB, 2_000, 120 * MIB)).toEndWith("100%  120 MiB of 120 MiB  60.0 MiB/s");
  expect(formatProgress("files", { done: 1_500, total: 3_000, elapsedMs: 3_000 })).toEndWith(
    "1,500 of 3,000 files  500/s  3 s left",
  );
});
