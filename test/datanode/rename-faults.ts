/** Clusters for tests of moves, and movers that stop or fail at a chosen step. */
import { afterEach, type Mock, spyOn } from "bun:test";
import { MoveSteps } from "../../src/client/files/rename-steps.ts";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { codeOf, QdfsError } from "../../src/core/base/errors.ts";
import { MemoryCluster } from "./memory-cluster.ts";

export async function movingCluster(keepVersions = 0) {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, keepVersions });
  const [client, other] = [await cluster.client("one"), await cluster.client("other")];
  const until = <T>(promise: Promise<T>) => cluster.until(promise);
  await until(other.refreshMap());
  const put = (path: string, text: string, options = {}) => until(client.put(path, Buffer.from(text), options));
  /** The content of each file below a directory, and "" for each marker, by the rest of its name. */
  const tree = (directory: string) =>
    until(
      (async () => {
        const found: Record<string, string> = {};
        for (const { name } of (await client.names(`${directory}/`)).entries)
          found[name.slice(directory.length + 1) || "."] = Buffer.from((await client.read(name)).bytes).toString();
        return found;
      })(),
    );
  return { cluster, client, other, until, put, tree };
}

/** "done", or the code of the failure. */
export function ending(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => "done",
    (error) => codeOf(error) ?? Promise.reject(error),
  );
}

/** The author of a mover that `stopAfter` and `failAt` act on. */
export const WATCHED = { by: "watched" };

const change = MoveSteps.prototype.change;
let spy: Mock<typeof change> | undefined;

/** Call this once in a test file that uses `stopAfter` or `failAt`. */
export function restoreStepsAfterEach(): void {
  afterEach(() => spy?.mockRestore());
}

function intercept(step: (number: number, run: () => ReturnType<typeof change>) => ReturnType<typeof change>): void {
  let count = 0;
  spy = spyOn(MoveSteps.prototype, "change").mockImplementation(function (this: MoveSteps, ...given) {
    const run = () => change.apply(this, given);
    return this.by === WATCHED.by ? step(++count, run) : run();
  });
}

/** The watched mover makes this many changes, and no more until `resume` is called. `stopped`: these are done, and it waits. */
export function stopAfter(steps: number): { stopped: Promise<unknown>; resume: () => void } {
  const [waiting, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const allowed: Promise<unknown>[] = [];
  intercept(async (number, run) => {
    if (number > steps) {
      waiting.resolve();
      await resumed.promise;
    }
    const done = run();
    allowed.push(done.catch(() => undefined));
    return await done;
  });
  return { stopped: waiting.promise.then(() => Promise.all(allowed)), resume: resumed.resolve };
}

/** One change of the watched mover ends with OUTCOME_UNKNOWN. */
export function failAt(step: number, isApplied: boolean): void {
  intercept(async (number, run) => {
    if (number !== step) return await run();
    if (isApplied) await run();
    throw new QdfsError("OUTCOME_UNKNOWN", "no answer");
  });
}

/** The watched mover waits before each change. */
export function slowDown(wait: () => Promise<void>): void {
  intercept((_, run) => wait().then(run));
}
