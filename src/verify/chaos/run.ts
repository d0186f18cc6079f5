/** A complete chaos run: load with faults, recovery, checks. */

import type { Client } from "../../client/client.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { Random, Runtime } from "../../core/ports.ts";
import { drive } from "../bench/drive.ts";
import { COMMANDS } from "../reports/commands.ts";
import { OUTAGES } from "../reports/outages.ts";
import { checkReports, type ReportChecks } from "../reports/run.ts";
import type { S3CheckResult } from "../s3/check.ts";
import { failureOfS3Check } from "../s3/check-report.ts";
import type { KindCounts } from "./chaos-counts.ts";
import type { ClusterUnderTest } from "./cluster.ts";
import { codedContents } from "./contents.ts";
import { planFaults, possible } from "./faults.ts";
import { badCopies, compareAll, whole } from "./final.ts";
import { type CheckResult, Judge } from "./judge.ts";
import { Nemesis } from "./nemesis.ts";
import type { ChaosPlan } from "./plan.ts";
import { type RecodingResult, RecodingSchedule } from "./recoding.ts";
import type { RecordedCall } from "./round.ts";
import { type S3LoadPorts, startS3Load } from "./s3-load.ts";
import { Workload } from "./workload.ts";

/** How long the cluster may take to recover after the last fault. */
const RECOVERY_MS = 60_000;

/** The JSON result of `qdfs chaos`. */
export interface ChaosResult {
  readonly seed: number;
  readonly durationSec: number;
  readonly supernodes: number;
  readonly nodes: number;
  readonly quorum: { readonly n: number; readonly w: number; readonly r: number; readonly name: string };
  /** Only with an erasure code. */
  readonly storage?: RecodingResult;
  /** By kind. `skipped` lists the kinds that were not possible here. */
  readonly faults: Readonly<Record<string, number>>;
  readonly faultsTotal: number;
  readonly skipped: readonly string[];
  readonly operations: Readonly<Record<string, KindCounts>>;
  /** From the end of the last fault until the cluster was healthy. */
  readonly recoverySec: number;
  /** Only with --outages: the outages and the commands whose reports were checked. */
  readonly reports?: ReportChecks;
  /** Only with --gateways: the check of the S3 load. The verdict of `check` includes it. */
  readonly s3?: S3CheckResult & { readonly gateways: number };
  readonly check: CheckResult;
}

export interface ChaosPorts {
  readonly cluster: ClusterUnderTest;
  readonly clients: readonly [Client, ...Client[]];
  /** Only if the cluster has gateways. */
  readonly s3?: S3LoadPorts | undefined;
  readonly runtime: Runtime;
  /** Returns a separate random sequence for each seed. */
  readonly seeded: (seed: number) => Random;
  /** Receives every finished operation. */
  readonly keep: (recorded: RecordedCall) => void;
  /** Receives the reason for each failed operation, in words. */
  readonly failed: (text: string) => void;
  /** Adds a line to the timeline. */
  readonly say: (text: string) => void;
  /** Once it returns true, the run ends early and checks what it has. */
  readonly stopped: () => boolean;
  /** Problems of the servers so far that no fault explains. */
  readonly incidents: () => readonly string[];
}

/** @throws QdfsError BAD_USAGE if none of the faults is possible; why the cluster cannot use the erasure code */
export async function runChaos(plan: ChaosPlan, ports: ChaosPorts): Promise<ChaosResult> {
  const { cluster, clients, runtime, say, stopped } = ports;
  const [client] = clients;
  const { n, w, r, name } = client.map.policy;
  // Each part has its own sequence, so that the faults do not depend on the number of operations.
  const random = (part: number) => ports.seeded(plan.seed * 16 + part);
  const options = {
    kinds: plan.faults,
    supernodes: cluster.supernodes,
    nodes: cluster.nodes,
    gateways: cluster.gateways,
    rotting: drawn(cluster.nodes, Math.min(rottingMax(n, w), plan.storage?.m ?? n), random(1)),
    fillable: cluster.fillable,
    impossible: cluster.impossible,
  };
  const skipped = plan.faults.filter((kind) => !possible(kind, options));
  if (skipped.length === plan.faults.length)
    throw new QdfsError("BAD_USAGE", `none of these faults is possible here: ${skipped.join(", ")}`);

  const recoding =
    plan.storage && new RecodingSchedule(plan.storage, { client, runtime: { ...runtime, random: random(5) }, say });
  await recoding?.begin();
  const directory = `/chaos/${runtime.random.hex(8)}`;
  const workload = new Workload({
    clients,
    runtime: { ...runtime, random: random(2) },
    directory,
    medium: plan.storage && codedContents(plan.storage),
    keep: ports.keep,
    failed: ports.failed,
  });
  const judge = new Judge(client, workload, runtime);
  const blame = (text: string) => {
    say(`*** ${text}`);
    judge.blame(text);
  };
  const nemesis = new Nemesis({ cluster, runtime, random: random(3), say, blame });
  const s3Load = ports.s3 && (await startS3Load(plan, ports.s3, { ...runtime, random: random(7) }, nemesis.pausesLoad));
  let [loadOver, healed] = [false, false];
  const startedMs = runtime.clock.monotonicMs();
  const faulting = nemesis.run(planFaults(random(4), options));
  const judging = judge.run(
    () => loadOver,
    () => healed,
  );

  // Operations that were due during an outage are not made up for.
  const over = () => stopped() || nemesis.broken || runtime.clock.monotonicMs() - startedMs >= plan.durationMs;
  const load = drive(
    { ...plan, inFlight: 1 },
    { ...runtime, stopped: over },
    async (number) => nemesis.pausesLoad() || (await workload.operation(number)),
  );
  await Promise.all([load, recoding?.run(over, nemesis.pausesLoad)]);
  workload.finish();
  say("the load has ended; all faults are being reverted");
  await nemesis.heal();
  await faulting;
  const healedMs = runtime.clock.monotonicMs();
  const wrong = await whole(client, runtime, RECOVERY_MS);
  const recoverySec = Math.round(runtime.clock.monotonicMs() - healedMs) / 1000;
  if (wrong === undefined) say(`the cluster is healthy again after ${recoverySec.toFixed(1)} s`);
  else blame(`${RECOVERY_MS / 1000} s after the last fault ${wrong}`);
  [loadOver, healed] = [true, true];
  const [s3] = await Promise.all([s3Load?.finish(), judging]);
  const s3Failure = s3 && failureOfS3Check(s3);
  if (s3Failure?.code === "VIOLATION") blame(`through S3: ${s3Failure.message}`);
  const unsettled = wrong === undefined ? await recoding?.settle(RECOVERY_MS) : undefined;
  if (unsettled !== undefined) blame(`${RECOVERY_MS / 1000} s after the cluster was healthy ${unsettled}`);
  say(`reading all ${judge.fates.size} files once more`);
  for (const difference of await compareAll(client, runtime, directory, judge.fates)) blame(difference);
  if (wrong === undefined) {
    say("reading and verifying all stored bytes, twice");
    for (const bad of await badCopies(client, runtime, RECOVERY_MS)) blame(bad);
  }
  const checks = { outages: outagesOf(plan), commands: COMMANDS };
  const checksReports = plan.outages > 0 && wrong === undefined && !stopped();
  const reports = checksReports && (await checkReports(checks, { cluster, client, runtime, random: random(6), say, blame }));
  for (const incident of [...ports.incidents(), ...workload.bugs]) blame(incident);

  const check = judge.result();
  const faults = nemesis.counts();
  return {
    seed: plan.seed,
    durationSec: Math.round(healedMs - startedMs) / 1000,
    supernodes: cluster.supernodes.length,
    nodes: cluster.nodes.length,
    quorum: { n, w, r, name },
    ...(recoding && { storage: recoding.result() }),
    faults,
    faultsTotal: Object.values(faults).reduce((sum, count) => sum + count, 0),
    skipped,
    operations: workload.counts.result(),
    recoverySec,
    ...(reports && { reports }),
    ...(s3 && { s3: { gateways: plan.gateways, ...s3 } }),
    check: s3Failure !== undefined && check.verdict === "ok" ? { ...check, verdict: "unknown" } : check,
  };
}

/** The kinds take turns, beginning with one that the seed chooses. */
function outagesOf({ seed, outages }: ChaosPlan): ReportChecks["outages"] {
  return Array.from({ length: outages }, (_, index) => OUTAGES[(seed + index) % OUTAGES.length] ?? OUTAGES[0]);
}

/**
 * The number of nodes whose data may be damaged. Of the W copies that a write waited for, at least one stays good. And no more
 * than the other N - W copies go bad.
 */
export function rottingMax(n: number, w: number): number {
  return Math.min(n - w, w - 1);
}

function drawn<Node>(nodes: readonly Node[], count: number, random: Random): readonly Node[] {
  return nodes
    .map((node) => ({ node, key: random.unit() }))
    .sort((a, b) => a.key - b.key)
    .slice(0, count)
    .map(({ node }) => node);
}
