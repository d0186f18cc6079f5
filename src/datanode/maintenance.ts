/** The maintenance requests of operators to one DataNode (proto/qdfs/v1/maintenance.proto): scrub, and repair of single files. */

import { withTimeout } from "../core/base/concurrency/timeout.ts";
import { QdfsError } from "../core/base/errors.ts";
import type { Path } from "../core/base/ids.ts";
import { checkedName } from "../core/base/register-name.ts";
import { REPAIR_PATHS_MAX } from "../core/limits.ts";
import type { Handlers, Runtime } from "../core/ports.ts";
import type { Finding, RepairReply, RepairRequest, ScrubReport, ScrubRequest } from "../core/wire/generated/messages.ts";
import type { ChunkStore } from "./chunks/chunk-store.ts";
import type { CopyFaults } from "./health/copy-faults.ts";
import type { Repairs } from "./repair/repairs.ts";
import type { Stripes } from "./stripes/stripes.ts";

/** A repair call answers with its progress after this long, well within CONTROL_CALL_MS. */
export const REPAIR_ANSWER_MS = 2_500;

export interface MaintenanceParts {
  readonly runtime: Runtime;
  readonly repairs: Repairs;
  readonly chunks: ChunkStore;
  readonly stripes: Stripes;
  readonly copyFaults: CopyFaults;
  readonly onFatal: (error: unknown) => void;
}

export class Maintenance implements Handlers<"scrub" | "repair"> {
  readonly #parts: MaintenanceParts;
  /** Repairs under way, and the results of finished ones until they are reported. */
  readonly #repairs = new Map<Path, { repaired: boolean | undefined }>();

  constructor(parts: MaintenanceParts) {
    this.#parts = parts;
  }

  async scrub({ start }: ScrubRequest): Promise<ScrubReport> {
    const { copyFaults, repairs, stripes } = this.#parts;
    const { files, scrub } = repairs;
    if (start) {
      scrub.force();
      stripes.audit.force();
      stripes.retryNow();
      // A repair that has failed may not be needed any more, and its alarm should end with this scrub.
      files.retryNow();
      repairs.chunks.retryNow();
      repairs.antiEntropy.findings.diskIsChecked();
    }
    await stripes.nameFiles(copyFaults.since(scrub.since));
    const { state, databaseFindings } = scrub;
    // With a damaged database, the stripes may never be counted.
    const { untried, incomplete } =
      databaseFindings.length > 0 ? { untried: stripes.shards.untried, incomplete: undefined } : stripes;
    return {
      pass: state?.pass ?? 0,
      running: state !== undefined && state.finishedAtMs === 0,
      forced: state?.forced ?? false,
      aside: scrub.isPaused,
      startedAtMs: state?.startedAtMs ?? 0,
      finishedAtMs: state?.finishedAtMs ?? 0,
      periodMs: scrub.periodMs,
      bytes: state?.bytes ?? 0,
      bytesTotal: scrub.bytesTotal,
      files: state?.files ?? 0,
      contents: state?.contents ?? 0,
      chunks: state?.chunks ?? 0,
      found: scrub.found + databaseFindings.length,
      repaired: scrub.repaired,
      unrepaired: copyFaults.openCount + databaseFindings.length + (incomplete?.count ?? 0),
      untried: files.untried + repairs.chunks.untried + untried,
      findings: [...copyFaults.since(scrub.since).map(plain), ...databaseFindings, ...(incomplete?.findings ?? [])],
    };
  }

  /** Repairs for at most REPAIR_ANSWER_MS, then reports what is done so far. @throws QdfsError BAD_REQUEST, BAD_PATH */
  async repair(request: RepairRequest): Promise<RepairReply> {
    const { copyFaults, runtime } = this.#parts;
    if (request.paths.length > REPAIR_PATHS_MAX) {
      throw new QdfsError("BAD_REQUEST", `a repair request can name at most ${REPAIR_PATHS_MAX} files`);
    }
    const paths = new Set(request.paths.map(checkedName));
    const open = copyFaults.openOf(paths);
    const since = request.since > 0 ? request.since - 1 : Math.min(copyFaults.foundCount, ...open.map(({ serial }) => serial));
    const all = Promise.all([...paths].map((path) => this.#repair(path)));
    await withTimeout(runtime.timers, REPAIR_ANSWER_MS, all);
    const pending: Path[] = [];
    const unrepaired: Path[] = [];
    for (const path of paths) {
      const { repaired } = this.#repairs.get(path) ?? { repaired: undefined };
      if (repaired === undefined) pending.push(path);
      else this.#repairs.delete(path);
      if (repaired === false) unrepaired.push(path);
    }
    const findings = copyFaults.since(since).filter(({ path }) => paths.has(path));
    return { findings: findings.map(plain), pending, unrepaired, since: since + 1 };
  }

  /** Starts the repair of a file, unless one is under way or its result was not reported yet. */
  async #repair(path: Path): Promise<void> {
    const known = this.#repairs.get(path);
    if (known !== undefined) return;
    const repair: { repaired: boolean | undefined } = { repaired: undefined };
    this.#repairs.set(path, repair);
    try {
      repair.repaired = await this.#parts.repairs.files.repair(path);
    } catch (error) {
      this.#parts.onFatal(error);
    }
    // Limit the stored results, because a client may never ask for them.
    if (this.#repairs.size > 10 * REPAIR_PATHS_MAX) this.#repairs.delete(path);
  }
}

function plain({ what, path, name, why, repaired, isObsolete }: Finding): Finding {
  return { what, path, name, why, repaired, ...(isObsolete && { isObsolete }) };
}
