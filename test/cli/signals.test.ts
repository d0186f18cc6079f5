import { expect, test } from "bun:test";
import { join } from "node:path";
import { Exit } from "../../src/core/base/errors.ts";

const SIGNALS = JSON.stringify(join(import.meta.dir, "../../src/cli/process/signals.ts"));

test("a signal that is repeated at once lets a server drain, and a later one kills it", () => {
  const program = `
    const { stopSignal } = await import(${SIGNALS});
    const stopped = stopSignal(() => console.log("killed"));
    process.emit("SIGINT");
    process.emit("SIGINT");
    await stopped;
    console.log("draining");
    await Bun.sleep(600);
    process.emit("SIGINT");`;
  const { exitCode, stdout } = Bun.spawnSync([process.execPath, "-e", program]);
  expect([exitCode, stdout.toString()]).toEqual([Exit.INTERRUPTED, "draining\nkilled\n"]);
});
