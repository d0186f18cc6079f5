/**
 * Checks finished rounds. It reads every file and its kept versions once more, with strong reads. Then the checker decides
 * whether one order of the operations explains all answers. Two checks are added, because the checker cannot make them: an
 * acknowledged put must still be in the history unless retention dropped it, and a put that certainly failed must never be read.
 */

import { sleep } from "../../core/base/concurrency/sleep.ts";
import { isOperatingFailure } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { listsOnlyChosen } from "../../core/cluster/map/replica-sets.ts";
import type { Runtime } from "../../core/ports.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { operationLine } from "../check/format.ts";
import type { RecordedListing, RecordedOperation } from "../check/history.ts";
import { type Judgement, judge } from "../check/judge.ts";
import type { Violation } from "../check/verdict.ts";
import type { RecordedCall, Round } from "./round.ts";
import type { ChaosClient, Workload } from "./workload.ts";

/** The client number of these reads. No client of the workload has it. */
const JUDGE_CLIENT = 0;
const RETRY_MS = 300;
const VIOLATIONS_MAX = 20;

/** What is kept of a file once its round has been checked. */
export interface FileFate {
  /** As last read. Null means absent. */
  readonly version: number | null;
  readonly valueId: string | null;
  /** Changes with an unknown outcome that may still take effect: puts by their values, removals as null. */
  readonly open: readonly (string | null)[];
}

export interface CheckResult {
  /** `unknown`: the checker gave up on some file, and found nothing wrong in the others. */
  readonly verdict: "ok" | "violated" | "unknown";
  readonly rounds: number;
  readonly files: number;
  readonly operationsChecked: number;
  readonly operationsOpen: number;
  readonly listingsChecked: number;
  readonly filesGivenUp: number;
  /** The first violations, in words. */
  readonly violations: readonly string[];
  readonly violationsCount: number;
}

export class Judge {
  readonly #client: ChaosClient;
  readonly #workload: Workload;
  readonly #runtime: Runtime;
  readonly #fates = new Map<Path, FileFate>();
  readonly #violations: string[] = [];
  #violationsCount = 0;
  #rounds = 0;
  #operationsChecked = 0;
  #operationsOpen = 0;
  #listingsChecked = 0;
  #filesGivenUp = 0;

  constructor(client: ChaosClient, workload: Workload, runtime: Runtime) {
    this.#client = client;
    this.#workload = workload;
    this.#runtime = runtime;
  }

  get fates(): ReadonlyMap<Path, FileFate> {
    return this.#fates;
  }

  /** Records a violation. */
  blame(text: string): void {
    this.#violationsCount++;
    if (this.#violations.length < VIOLATIONS_MAX) this.#violations.push(text);
  }

  result(): CheckResult {
    const verdict = this.#violationsCount > 0 ? "violated" : this.#filesGivenUp > 0 ? "unknown" : "ok";
    return {
      verdict,
      rounds: this.#rounds,
      files: this.#fates.size,
      operationsChecked: this.#operationsChecked,
      operationsOpen: this.#operationsOpen,
      listingsChecked: this.#listingsChecked,
      filesGivenUp: this.#filesGivenUp,
      violations: this.#violations,
      violationsCount: this.#violationsCount,
    };
  }

  /** Checks finished rounds until none are left and `last()` says that no more will come. */
  async run(last: () => boolean, givenUp: () => boolean): Promise<void> {
    for (;;) {
      const round = this.#workload.over.shift();
      if (round === undefined && last()) return;
      if (round === undefined) await this.#sleep(RETRY_MS);
      else await this.#judge(round, givenUp);
    }
  }

  async #judge(round: Round, givenUp: () => boolean): Promise<void> {
    for (const path of round.paths) await this.#look(round, path, givenUp);
    for (const finding of [...round.findings, ...failedAndSeen(round.recorded)]) this.blame(finding);
    const { map } = this.#client;
    const options = { keptVersions: map.policy.keepVersions, listsOnlyChosen: listsOnlyChosen(map) };
    this.#take(judge(round.recorded.filter(isOperation), round.recorded.filter(isListing), options));
    this.#rounds++;
  }

  /** Reads the file and its kept versions. Retries while faults prevent it. */
  async #look(round: Round, path: Path, givenUp: () => boolean): Promise<void> {
    for (;;) {
      try {
        const first = await this.#workload.read(JUDGE_CLIENT, round, path);
        const kept = round.latest(path) === 0 ? [] : await this.#client.versions(path);
        for (const { version, tombstone } of kept)
          if (!tombstone && version !== first?.version) await this.#workload.read(JUDGE_CLIENT, round, path, version);
        for (const missing of lostPuts(round.recorded, path, kept, this.#client.map.policy.keepVersions)) this.blame(missing);
        // Any of these reads may have completed a change with an unknown outcome, which is then no longer open.
        const { version = null, valueId = null } = (await this.#workload.read(JUDGE_CLIENT, round, path)) ?? {};
        this.#fates.set(path, { version, valueId, open: openChanges(round.recorded, path) });
        return;
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        if (givenUp()) {
          this.blame(`${path} cannot be read although all faults are over: ${error instanceof Error ? error.message : error}`);
          return;
        }
        await this.#sleep(RETRY_MS);
      }
    }
  }

  #take(judgement: Judgement): void {
    this.#operationsChecked += judgement.operationsChecked;
    this.#operationsOpen += judgement.operationsOpen;
    this.#listingsChecked += judgement.listingsChecked;
    this.#filesGivenUp += judgement.filesGivenUp;
    for (const violation of judgement.violations) this.blame(formatViolation(violation));
  }

  #sleep(delayMs: number): Promise<void> {
    return sleep(this.#runtime.timers, delayMs);
  }
}

function formatViolation({ path, contradiction, operations }: Violation): string {
  return [`${path}: ${contradiction}`, ...operations.map((operation) => `    ${operationLine(operation)}`)].join("\n");
}

function isOperation(recorded: RecordedCall): recorded is RecordedOperation {
  return recorded.kind !== "ls";
}

function isListing(recorded: RecordedCall): recorded is RecordedListing {
  return recorded.kind === "ls";
}

function isChange(recorded: RecordedCall): recorded is RecordedOperation {
  return recorded.kind === "put" || recorded.kind === "rm";
}

/** Values that were read although their puts were refused or certainly failed. */
export function failedAndSeen(recorded: readonly RecordedCall[]): readonly string[] {
  const failed = new Set<string>();
  for (const operation of recorded)
    if (operation.kind === "put" && operation.outcome === "fail" && operation.valueId !== null) failed.add(operation.valueId);
  return recorded.flatMap((operation) =>
    operation.kind === "get" && operation.outcome === "ok" && operation.valueId !== null && failed.has(operation.valueId)
      ? [`${operation.path}@${operation.version}: shows ${operation.valueId}, whose put had certainly failed`]
      : [],
  );
}

/** Acknowledged changes of a file that are missing from its kept versions, although retention keeps that many. */
export function lostPuts(
  recorded: readonly RecordedCall[],
  path: Path,
  kept: readonly Pick<Version, "version">[],
  keepVersions: number,
): readonly string[] {
  const versions = new Set(kept.map(({ version }) => version));
  const current = Math.max(0, ...versions);
  return recorded.flatMap((operation) => {
    if (!isChange(operation) || operation.path !== path || operation.outcome !== "ok" || operation.version === null) return [];
    const { kind, version, valueId } = operation;
    const dropped = version < current - keepVersions;
    if (dropped || versions.has(version)) return [];
    return [
      `${path}@${version}: a ${kind} (${valueId ?? "removal"}) was acknowledged but is not in the history (current version: ${current})`,
    ];
  });
}

/** Changes with an unknown outcome whose effect was not seen. */
function openChanges(recorded: readonly RecordedCall[], path: Path): readonly (string | null)[] {
  const seen = new Set<string | null>();
  for (const operation of recorded) if (operation.kind === "get" && operation.path === path) seen.add(operation.valueId);
  return recorded.flatMap((operation) =>
    isChange(operation) &&
    operation.path === path &&
    operation.outcome === "unknown" &&
    (operation.valueId === null || !seen.has(operation.valueId))
      ? [operation.valueId]
      : [],
  );
}
