/** A client process of `qdfs bench --procs K`. It generates its share of the load, and ends with its parent. */
import { createInterface } from "node:readline";
import { Exit } from "../../../core/base/errors.ts";
import type { Reporter } from "../../../core/base/reporter.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { FleetJob } from "../fleet.ts";
import { runLoad } from "../load.ts";
import { Operations } from "../operations.ts";
import type { Share } from "../share.ts";
import type { BenchTarget } from "../target.ts";
import { Values } from "../values.ts";
import { type ChildMessage, parseParentMessage, RECORD_DESCRIPTOR } from "./messages.ts";
import { Recorder } from "./records.ts";

interface Job {
  readonly job: FleetJob;
  readonly share: Share;
}

/** Receives the parent process's messages on standard input. */
export class Parent {
  readonly #job = Promise.withResolvers<Job>();
  readonly #startMs = Promise.withResolvers<number>();
  stopped = false;

  /** Starts to listen. This process exits when the parent ends. */
  constructor(say: (word: ChildMessage) => void, runtime: Runtime) {
    const lines = createInterface({ input: process.stdin });
    lines.on("line", (line) => {
      const said = parseParentMessage(line);
      if (said.word === "clock") say({ word: "clock", nowMs: runtime.clock.monotonicMs() });
      else if (said.word === "job") this.#job.resolve(said);
      else if (said.word === "start") this.#startMs.resolve(said.atMs);
      else this.stopped = true;
    });
    const orphaned = () => process.exit(Exit.INTERRUPTED);
    lines.on("close", orphaned);
    process.stdin.on("error", orphaned);
  }

  get job(): Promise<Job> {
    return this.#job.promise;
  }

  get startMs(): Promise<number> {
    return this.#startMs.promise;
  }
}

/** Generates one share of the load. */
export async function serveParent(parent: Parent, target: BenchTarget, runtime: Runtime, output: Reporter): Promise<Exit> {
  const say = (word: ChildMessage) => output.row(word);
  const { job, share } = await parent.job;
  const { plan, directory, nodes, block, record } = job;
  const recorder = record ? new Recorder(RECORD_DESCRIPTOR) : undefined;
  // The parent has a share of the contents, too, because it writes the files before the run.
  const values = new Values(plan.sizes, block, { index: share.index, of: share.of + 1 });
  const operations = new Operations({ target, plan, runtime, directory, nodes, values, share, originMs: 0, observer: recorder });
  say({ word: "ready" });
  const startMs = await parent.startMs;
  const endMs = await runLoad({
    plan,
    share,
    operations,
    nodes,
    runtime,
    startMs,
    emit: (index, counts, whole) => say({ word: "interval", index, counts: counts.wire(), whole }),
    stopped: () => parent.stopped,
  });
  recorder?.flush();
  say({ word: "done", endMs, found: [...operations.found] });
  return Exit.DONE;
}
