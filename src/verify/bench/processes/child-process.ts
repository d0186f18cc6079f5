/** The parent's view of one client process of `qdfs bench --procs K`. */

import { QdfsError } from "../../../core/base/errors.ts";
import { parseFailureLine } from "../../../core/base/failure.ts";
import type { Clock } from "../../../core/ports.ts";
import { Child } from "../../../host/supervisor/child.ts";
import { engineEnv, programArguments } from "../../../host/supervisor/own-program.ts";
import type { FleetJob, LoadEnd, LoadProcess } from "../fleet.ts";
import { LoadCounts } from "../load-counts.ts";
import type { Emit } from "../meter.ts";
import type { Share } from "../share.ts";
import { ClockBounds } from "./clock-bounds.ts";
import { BENCH_CHILD_ENV, type ChildMessage, type ParentMessage, parseChildMessage } from "./messages.ts";
import type { Source } from "./records.ts";

/** How many times each client process's clock is sampled. The fastest replies bound the error of its timestamps. */
const BENCH_CLOCK_QUESTIONS = 30;
/** How often the parent checks whether the run is to end early. */
const STOP_POLL_MS = 50;

export interface BenchChildOptions {
  readonly job: FleetJob;
  readonly share: Share;
  /** Flags for the process, such as the addresses of the cluster. */
  readonly args: readonly string[];
  /** Descriptor of the file to which the process writes its operations; undefined: none. */
  readonly record: number | undefined;
  readonly clock: Clock;
  readonly say: (text: string) => void;
}

export class BenchChild implements LoadProcess {
  readonly clock = new ClockBounds();
  readonly #options: BenchChildOptions;
  readonly #process: Child;
  readonly #ready = Promise.withResolvers<void>();
  readonly #done = Promise.withResolvers<LoadEnd>();
  #failure: QdfsError | undefined;
  #answered: (nowMs: number) => void = () => {};
  #take: Emit = () => {};

  /** Starts the process. */
  constructor(options: BenchChildOptions) {
    this.#options = options;
    this.#process = new Child([process.execPath, ...programArguments(), "bench", ...options.args, "--json"], {
      endsWithInput: true,
      env: { ...process.env, ...engineEnv(), [BENCH_CHILD_ENV]: "1" },
      descriptor: options.record,
      stdout: (line) => this.#heard(parseChildMessage(line)),
      stderr: (line) => {
        const failure = parseFailureLine(line);
        if (failure === undefined) options.say(`${this.name}: ${line}`);
        else this.#failure = failure;
      },
    });
    // Both are rejected when the child ends. The one that nobody awaits must not count as an unhandled rejection.
    for (const promise of [this.#ready.promise, this.#done.promise]) promise.catch(() => {});
    void this.#process.exited.then((how) => this.#lost(how));
    const { job, share } = options;
    this.#say({ word: "job", job, share });
  }

  get name(): string {
    const { index, of } = this.#options.share;
    return `client process ${index + 1} of ${of}`;
  }

  /** The file in which the process records its operations, or undefined if it records none. */
  get source(): Source | undefined {
    const { record } = this.#options;
    return record === undefined ? undefined : { descriptor: record, clock: this.clock };
  }

  /** Resolves when the process is connected to the cluster. @throws QdfsError why the process ended */
  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** Asks for the process's clock many times, to narrow the bounds. Call it while the process is idle. */
  async compareClocks(): Promise<void> {
    const { clock } = this.#options;
    for (let question = 0; question < BENCH_CLOCK_QUESTIONS; question++) {
      const askedMs = clock.monotonicMs();
      const answer = new Promise<number>((resolve) => {
        this.#answered = resolve;
      });
      this.#say({ word: "clock" });
      const lost = this.#done.promise.then(() => 0);
      const otherMs = await Promise.race([answer, lost]);
      this.clock.narrow(askedMs, otherMs, clock.monotonicMs());
    }
  }

  async run(startMs: number, emit: Emit, stopped: () => boolean): Promise<LoadEnd> {
    this.#take = emit;
    this.#say({ word: "start", atMs: this.clock.toOther(startMs) });
    let told = false;
    const polling = setInterval(() => {
      if (told || !stopped()) return;
      told = true;
      this.#say({ word: "stop" });
    }, STOP_POLL_MS);
    try {
      return await this.#done.promise;
    } finally {
      clearInterval(polling);
    }
  }

  /** Kills the process. Resolves when it has ended. */
  async end(): Promise<void> {
    await this.#process.stop("SIGKILL");
  }

  #heard(said: ChildMessage): void {
    if (said.word === "ready") this.#ready.resolve();
    else if (said.word === "clock") this.#answered(said.nowMs);
    else if (said.word === "interval") this.#take(said.index, LoadCounts.of(this.#options.job.nodes, said.counts), said.whole);
    else this.#done.resolve({ endMs: this.clock.fromOther(said.endMs), found: new Map(said.found) });
  }

  /** Rejects the pending promises; has no effect on resolved ones. */
  #lost(how: string): void {
    const failure =
      this.#failure === undefined
        ? new QdfsError("INTERRUPTED", `${this.name} ended (${how})`)
        : new QdfsError(this.#failure.code, `${this.name}: ${this.#failure.message}`);
    this.#ready.reject(failure);
    this.#done.reject(failure);
  }

  #say(word: ParentMessage): void {
    this.#process.tell(JSON.stringify(word));
  }
}
