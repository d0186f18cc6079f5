/** A wall clock that a test can shift, for the processes that have its variables. Needs Linux and a C compiler. */
import { mkdtempSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../src/tools/run-command.ts";

export class WrongClock {
  readonly env: Readonly<Record<"LD_PRELOAD" | "CLOCK_SHIFT_FILE", string>>;

  /** The clock is right at first. Its files go below `parent`. */
  constructor(parent: string) {
    const dir = mkdtempSync(join(parent, "clock-"));
    this.env = { LD_PRELOAD: join(dir, "wrong-clock.so"), CLOCK_SHIFT_FILE: join(dir, "shift") };
    run(["cc", "-shared", "-fPIC", "-O1", "-o", this.env.LD_PRELOAD, join(import.meta.dir, "wrong-clock.c")]);
    this.setForNewProcesses(0);
  }

  /** Sets how far the clock is ahead, also for running processes. */
  set(seconds: number): void {
    writeFileSync(this.env.CLOCK_SHIFT_FILE, String(Math.round(seconds)).padEnd(16), { flag: "r+" });
  }

  /** As `set`, but running processes keep the shift that they have. */
  setForNewProcesses(seconds: number): void {
    const path = this.env.CLOCK_SHIFT_FILE;
    writeFileSync(`${path}.new`, String(Math.round(seconds)));
    renameSync(`${path}.new`, path);
  }
}
