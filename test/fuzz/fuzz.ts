/**
 * Property-based tests of all code that reads what others wrote. By default the seeds are fixed, so every run is the same.
 * `npm run test:search -- fuzz` tries new cases for 10 seconds each, and QDFS_FUZZ_SECONDS sets another time. A failure prints
 * its seed and the command that replays it.
 */
import { expect, test } from "bun:test";
import { relative, resolve } from "node:path";
import * as fc from "fast-check";
import { codeOf, type ErrorCode } from "../../src/core/base/errors.ts";
import { LONG } from "../support/long.ts";
import { SEARCH, SEED } from "../support/seed.ts";

const SECONDS = numberIn(process.env.QDFS_FUZZ_SECONDS) ?? (SEARCH ? 10 : undefined);
/** Processor time of a single case. An input that takes more could be used for an attack. */
const CASE_CPU_MS_MAX = 5_000;
/** A single case that takes longer hangs. This allows for a slow machine. */
const CASE_MS_MAX = 120_000;

export interface FuzzOptions {
  /** Cases in the long tests. `npm test` tries the first tenth of them. */
  readonly runs?: number;
  /** Processor time of a single case, if it must be less than usual. */
  readonly cpuMsMax?: number;
}

function numberIn(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Number(text);
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Registers the properties of one test file. `check` throws if the property does not hold for the value. */
export function fuzzing(file: string) {
  return <T>(
    name: string,
    values: fc.Arbitrary<T>,
    check: (value: T) => unknown,
    { runs = 100, cpuMsMax = CASE_CPU_MS_MAX }: FuzzOptions = {},
  ): void => {
    test(
      name,
      async () => {
        const seed = numberIn(process.env.QDFS_FUZZ_SEED) ?? Bun.hash.xxHash32(name, SEED - 1) | 0;
        const path = process.env.QDFS_FUZZ_PATH;
        const property = fc.property(values, async (value) => {
          const [startedMs, startedCpuMs] = [performance.now(), cpuMs()];
          await check(value);
          const tookMs = performance.now() - startedMs;
          const tookCpuMs = cpuMs() - startedCpuMs;
          if (tookCpuMs > cpuMsMax) throw new Error(`one case took ${Math.round(tookCpuMs)} ms of processor time`);
          if (tookMs > CASE_MS_MAX) throw new Error(`one case took ${Math.round(tookMs)} ms`);
        });
        const report: fc.Plugin<[T]> = () => ({
          onAllRunsComplete({ failed, numRuns, counterexamplePath }) {
            if (SECONDS) console.info(`${numRuns} cases: ${name}`);
            if (failed) console.error(`replay: ${replay(file, name, seed, counterexamplePath)}`);
          },
        });
        const numRuns = SECONDS ? Number.MAX_SAFE_INTEGER : LONG ? runs : Math.ceil(runs / 10);
        const plugins = SECONDS ? [report, fc.interruptAfterTimeLimit(1_000 * SECONDS)] : [report];
        await fc.assert(property, { seed, numRuns, path, plugins });
      },
      24 * 3_600_000,
    );
  };
}

function replay(file: string, name: string, seed: number, counterexample: string | null): string {
  const long = `${LONG ? "QDFS_LONG=1 " : ""}${SECONDS ? `QDFS_FUZZ_SECONDS=${SECONDS} ` : ""}`;
  const path = counterexample === null ? "" : `QDFS_FUZZ_PATH=${counterexample} `;
  const where = relative(resolve(import.meta.dir, "../.."), file);
  return `${long}QDFS_FUZZ_SEED=${seed} ${path}bun test --timeout 600000 ${where} -t ${JSON.stringify(name.replace(/[()[\]{}.*+?^$|\\]/g, "."))}`;
}

export type Outcome<T> = { readonly value: T } | { readonly code: ErrorCode };

/** The value, or the code of the failure. Any other error is a bug, and is thrown again. */
export function outcomeOf<T>(run: () => T): Outcome<T> {
  try {
    return { value: run() };
  } catch (error) {
    const code = codeOf(error);
    if (code === undefined) throw error;
    return { code };
  }
}

/** Like outcomeOf, for a promise. */
export async function outcomeOfPromise<T>(promise: Promise<T>): Promise<Outcome<T>> {
  try {
    return { value: await promise };
  } catch (error) {
    const code = codeOf(error);
    if (code === undefined) throw error;
    return { code };
  }
}

/** The value, if there is one. Otherwise the code must be one of `codes`. */
export function valueOr<T>(outcome: Outcome<T>, ...codes: readonly ErrorCode[]): T | undefined {
  if ("value" in outcome) return outcome.value;
  expect(codes).toContain(outcome.code);
  return undefined;
}
