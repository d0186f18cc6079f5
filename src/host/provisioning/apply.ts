/** Applies a provisioning file under a lease, so that servers which start together apply it once, and records its digests. */

import { statSync } from "node:fs";
import { hostname } from "node:os";
import { again, backoff, deadline, retry } from "../../core/base/concurrency/retry.ts";
import { ignoreFailure, QdfsError, systemCode } from "../../core/base/errors.ts";
import { asQdfsError, isUnavailable } from "../../core/bucket-settings/bucket-error.ts";
import { Lease, type LeaseCodec } from "../../frontends/buckets/lease.ts";
import { emptyRecord, type ProvisionRecord, provisionRegister } from "../../frontends/buckets/provision-record.ts";
import { type AccessReport, NO_ACCESS_CHANGE } from "../../frontends/iam/gains/report.ts";
import type { Administrator } from "./administrator.ts";
import { among, type FieldName, namesOf, pathOf } from "./outline.ts";
import type { Declaration } from "./parsed-file.ts";
import { type Plan, planChanges } from "./plan.ts";
import { referenceWarnings } from "./references.ts";
import {
  afterBeginning,
  afterProgress,
  afterSuccess,
  isIdle,
  type Run,
  resetWarnings,
  skippedWarnings,
  unrelatedFile,
} from "./run.ts";
import { successionOf, withRestoredValues } from "./succession.ts";

/** How long a run waits for another run, or for a complete listing. */
const WAIT_MS = 60_000;
const BEGUN_MAX = 10_000;

const CODEC: LeaseCodec<ProvisionRecord> = {
  holderOf: ({ holder }) => holder,
  withHolder: (record, holder, renewedAtMs) => ({ ...record, holder, renewedAtMs }),
  renewedAtMs: ({ renewedAtMs }) => renewedAtMs,
};

class LeaseLost extends QdfsError {
  constructor() {
    super("CONFLICT", "the file may be only partly applied, because this run stalled and another one has taken over", {
      hint: "repeat the command with --dry-run to see how the store now differs from the file",
    });
  }
}

export interface ApplyOptions {
  /** The name of a server that starts. It applies only the declarations that have changed. Undefined: all are applied. */
  readonly server?: string | undefined;
  readonly dryRun?: boolean | undefined;
  /** Allows changes that permanently delete data, and withdrawals by a file that may be unrelated to the last one. */
  readonly yes?: boolean | undefined;
  /** Gets the plan's effect on access. That happens before the first change, because the run may not reach its end. */
  readonly reportAccess?: ((access: AccessReport) => void) | undefined;
}

export type Outcome = Pick<Plan, "differences" | "losses" | "warnings" | "access">;

/** A refusal comes before the first change, and names the line. A run that has failed can be repeated. @throws QdfsError */
export async function applyDeclaration(
  target: Administrator,
  declaration: Declaration,
  options: ApplyOptions = {},
): Promise<Outcome> {
  const { client, runtime } = target;
  const lease = new Lease(runtime, provisionRegister(client), CODEC, { by: target.by });
  const exhausted = (failure: unknown): QdfsError => {
    const why = isUnavailable(failure) ? "not all DataNodes respond" : "another run is still applying a file";
    return new QdfsError("CLUSTER_WAITING", `the provisioning file cannot be applied now, because ${why}`);
  };
  // A start can plan again, because it skips what a newer file has replaced. The command would undo the other run.
  const on = (error: unknown): boolean => isUnavailable(error) || (error instanceof LeaseLost && options.server !== undefined);
  const policy = { limit: deadline(runtime.clock, WAIT_MS), on, between: backoff(runtime, 50, 500), exhausted };
  const attempt = async () => (await tryApplying(target, lease, declaration, options)) ?? again();
  return await retry<Outcome>(policy, attempt).catch((error: unknown) => {
    throw asQdfsError(error);
  });
}

/** Undefined: another run is in the way. */
async function tryApplying(
  target: Administrator,
  lease: Lease<ProvisionRecord>,
  declaration: Declaration,
  { server, dryRun, yes, reportAccess }: ApplyOptions,
): Promise<Outcome | undefined> {
  const found = await lease.read();
  const record = withRestoredValues(found?.value ?? emptyRecord(target.runtime.random.hex(32)), declaration, server);
  const run: Run = { ...successionOf(record, declaration, server, { name: hostname(), lacks }), record, declaration, server };
  const aboutFile = [...skippedWarnings(run), ...(await referenceWarnings(target, run))];
  if (isIdle(run) && (dryRun || afterSuccess(record, run, () => true, []) === record))
    return { differences: [], losses: [], warnings: aboutFile, access: NO_ACCESS_CHANGE };
  // What another run has half done is no basis for a plan.
  if (record.holder !== "" && !dryRun && !lease.isHeldIn(record)) {
    if ((await lease.tryAcquire(found, record)) !== undefined) await lease.release({});
    return undefined;
  }
  const unrelated = unrelatedFile(run);
  if (unrelated !== undefined && !yes && !dryRun) throw unrelated;
  const plan = await planChanges(target, run);
  const outcome = {
    ...plan,
    losses: [unrelated ?? [], plan.losses].flat(),
    warnings: [...aboutFile, ...plan.warnings, ...resetWarnings(run, plan.differences)],
  };
  if (dryRun || (plan.differences.length === 0 && afterPlan(record, run, plan) === record)) {
    reportAccess?.(plan.access);
    return outcome;
  }
  if (plan.losses[0] !== undefined && !yes) throw plan.losses[0];
  const created = plan.differences.flatMap(({ entry, before }) => (entry.kind === "buckets" && !before ? entry.name : []));
  const begun = [...new Set([...record.begun, ...created])].slice(-BEGUN_MAX);
  // This fails if another run has begun since the record was read.
  if ((await lease.tryAcquire(found, { ...afterBeginning(run), begun })) === undefined) return undefined;
  reportAccess?.(plan.access);
  await lease.whileHeld(() => carryOut(lease, run, plan));
  return outcome;
}

function lacks(path: string): boolean {
  try {
    statSync(path);
    return false;
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return systemCode(error) === "ENOENT";
  }
}

function afterPlan(current: ProvisionRecord, run: Run, { leftOut, remaining }: Plan): ProvisionRecord {
  const isLeftOut = among(leftOut.flatMap(namesOf));
  return afterSuccess(current, run, (field) => !isLeftOut(field), remaining);
}

/** What a run has stored counts as applied even if the rest fails. Otherwise the next start would undo later changes to it. */
async function carryOut(lease: Lease<ProvisionRecord>, run: Run, plan: Plan): Promise<void> {
  const pending = new Set([...plan.leftOut, ...plan.differences.map(({ entry }) => entry)].flatMap(namesOf).map(pathOf));
  const isStored = (field: FieldName): boolean => !pending.has(pathOf(field));
  let { disabled } = run.record;
  const requireLease = (): void => {
    if (lease.lost.aborted) throw new LeaseLost();
  };
  // Other servers may have changed their own parts of the record meanwhile.
  const store = async (change: (current: ProvisionRecord) => ProvisionRecord): Promise<void> => {
    await lease.update((current) => ({ ...change(current), disabled }));
    requireLease();
  };
  // The buckets that finish a step during one write share the next one.
  let writing: Promise<void> = Promise.resolve();
  let next: Promise<void> | undefined;
  const save = (): Promise<void> => {
    next ??= writing.catch(ignoreFailure).then(() => {
      next = undefined;
      writing = store((current) => afterProgress(current, run, isStored));
      return writing;
    });
    return next;
  };
  try {
    await plan.apply({
      stored: (entry) => {
        for (const field of namesOf(entry)) pending.delete(pathOf(field));
      },
      marked: (marks) => {
        disabled = marks;
      },
      save,
      requireLease,
    });
    await store((current) => ({ ...afterPlan(current, run, plan), begun: isIdle(run) ? current.begun : [] }));
  } catch (error) {
    await save().catch(ignoreFailure);
    throw error;
  }
}
