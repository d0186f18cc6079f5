/**
 * Programs that coordinate with `flock` and `fcntl` (P50 to P54). In a third of the runs, they take the place of most steps.
 *
 * The tally is locked as a whole. Each writer adds a line that says how many lines it has read. So a stale read, two holders at
 * once, and a write after a takeover all leave a line with a wrong number. The slots are counters that are locked one by one.
 */
import { sleep } from "../../../core/base/concurrency/sleep.ts";
import type { Errno } from "../../../frontends/mount/errors.ts";
import type { Descriptor, LockOptions } from "../kernel/descriptor.ts";
import { type ModelKernel, rethrowBug } from "../kernel/kernel.ts";
import { Program } from "../kernel/program.ts";
import { stream } from "../plan.ts";
import type { Violations } from "../violation.ts";
import { describe } from "./judge.ts";
import type { Machine } from "./machine.ts";
import type { Step } from "./steps.ts";

const [TALLY, SLOTS] = ["tally", "slots"];
const [SLOT_COUNT, SLOT_BYTES] = [3, 4];
/** Some writers hold their lock this long, so that faults hit holders. */
const LONG_HOLD_MS = 120;
/** A mount fails the calls of a holder whose lease was taken over, and a lock that is not waited for may be busy. */
const EXPECTED: readonly Errno[] = ["EIO", "EAGAIN"];

export class LockSteps {
  /** The files that must exist before the first step, with their content. */
  readonly files: ReadonlyMap<string, string>;
  readonly #violations: Violations;
  readonly #usesFlock: boolean;
  /** Planned faults seldom hit a holder with unsaved changes. So some runs freeze the first one that appends. */
  #freezesHolder: boolean;
  /** The lines of the tally whose unlock has returned. */
  readonly #confirmed: string[] = [];
  readonly #slots = Array.from({ length: SLOT_COUNT }, () => ({ begun: 0, confirmed: 0 }));

  constructor(seed: number, violations: Violations) {
    const random = stream(seed, "locks");
    this.files = new Map(
      random.unit() < 1 / 3
        ? [
            [TALLY, ""],
            [SLOTS, "0".repeat(SLOT_COUNT * SLOT_BYTES)],
          ]
        : [],
    );
    this.#usesFlock = random.unit() < 0.5;
    this.#freezesHolder = random.unit() < 0.3;
    this.#violations = violations;
  }

  replaces({ index }: Step): boolean {
    return this.files.size > 0 && index >= 0 && index % 5 !== 0;
  }

  /** Resolves with a few words for the trace. */
  async perform(step: Step, machine: Machine, kernel: ModelKernel): Promise<string> {
    try {
      return await this.#withFile(step, machine, kernel);
    } catch (error) {
      const { errno, message } = rethrowBug(error);
      await machine.alive();
      const isExpected = EXPECTED.includes(errno);
      this.#violations.check(isExpected, "lock", () => `instead of ${describe(step)}, a locker got ${errno} ${message}`);
      return errno;
    }
  }

  async #withFile(step: Step, machine: Machine, kernel: ModelKernel): Promise<string> {
    const { index, client, choice } = step;
    const isSlot = index % 3 === 1;
    const appends = !isSlot && choice < 0.5;
    const file = await new Program(kernel, { pid: client }).open(isSlot ? SLOTS : TALLY, appends ? "a" : "r+");
    const hold = (): Promise<void> => {
      if (this.#freezesHolder && appends && !machine.proc.over) {
        this.#freezesHolder = false;
        machine.outlastLeases();
      }
      return sleep(machine.proc.timers, index % 4 === 0 ? LONG_HOLD_MS : Math.min(step.holdMs, 20));
    };
    const waiting = index % 11 === 3 ? {} : { waitUntil: new AbortController().signal };
    try {
      // The kernel now has pages that the lock must replace.
      await file.readAll().catch(rethrowBug);
      return await (isSlot ? this.#count(step, file, waiting, hold) : this.#addLine(step, file, waiting, hold));
    } finally {
      await file.close().catch(rethrowBug);
    }
  }

  async #addLine(step: Step, file: Descriptor, waiting: LockOptions, hold: () => Promise<void>): Promise<string> {
    const lock: LockOptions = this.#usesFlock ? {} : { range: [0, Number.MAX_SAFE_INTEGER] };
    const isReader = step.index % 7 === 2;
    await file.lock(isReader ? "shared" : "exclusive", { ...lock, ...waiting });
    const confirmed = [...this.#confirmed];
    const text = (await file.readAll()).toString("latin1");
    const line = `${linesOf(text).length} by ${step.index}\n`;
    if (!isReader) await file.write(line, text.length);
    await hold();
    await file.unlock(lock);
    // Only a write that is stored proves that the lock was still held. A frozen reader may have lost it.
    if (isReader) return `${text.length} bytes`;
    const missed = confirmed.find((one) => !linesOf(text).includes(one));
    this.#violations.check(missed === undefined, "lock", () => `${describe(step)} had the lock, and did not see ${missed}`);
    this.#confirmed.push(line);
    return line.trim();
  }

  async #count({ choice }: Step, file: Descriptor, waiting: LockOptions, hold: () => Promise<void>): Promise<string> {
    const index = Math.floor(choice * SLOT_COUNT);
    const slot = this.#slots[index] ?? { begun: 0, confirmed: 0 };
    const range = [index * SLOT_BYTES, (index + 1) * SLOT_BYTES - 1] as const;
    await file.lock("exclusive", { range, ...waiting });
    const count = Number((await file.read(range[0], SLOT_BYTES)).toString()) + 1;
    slot.begun += 1;
    await file.write(String(count).padStart(SLOT_BYTES, "0"), range[0]);
    await hold();
    await file.unlock({ range });
    slot.confirmed += 1;
    return `slot ${index} at ${count}`;
  }

  /** `files`: the content of every file when all is over. */
  check(files: ReadonlyMap<string, string>): void {
    if (this.files.size === 0) return;
    const found = (what: string): void => this.#violations.found("lock", what);
    const lines = linesOf(files.get(TALLY) ?? "");
    const wrong = lines.findIndex((line, at) => !line.startsWith(`${at} by `));
    if (wrong >= 0) found(`line ${wrong} of the tally is ${JSON.stringify(lines[wrong])}, so its writer did not have the lock`);
    const lost = this.#confirmed.find((line) => !lines.includes(line));
    if (lost !== undefined) found(`the tally has lost the line ${JSON.stringify(lost)}`);
    for (const [index, { begun, confirmed }] of this.#slots.entries()) {
      const count = Number(files.get(SLOTS)?.slice(index * SLOT_BYTES, (index + 1) * SLOT_BYTES));
      if (!(count >= confirmed && count <= begun)) found(`slot ${index} is at ${count} after ${confirmed} to ${begun} steps`);
    }
  }
}

function linesOf(text: string): readonly string[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? [];
}
