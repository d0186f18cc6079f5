/** Checks whether an S3 service is linearizable: it probes each feature, runs the load, and judges the histories. */
import { formatMany } from "../../core/base/units.ts";
import { FEATURES, type Feature, type Finding, MIXED } from "./features.ts";
import { countErrors, type ErrorCount, type S3Operation } from "./history.ts";
import { judgeFeature } from "./judge.ts";
import { evidenceOf, Load, type LoadOptions, type Round } from "./load.ts";
import { probeS3, type S3Support } from "./probe.ts";
import type { S3Service } from "./service.ts";

/** The features that show lost writes. They are judged before those with conditions. */
const PLAIN_WRITES: readonly string[] = ["put-get", "delete", "complete"];
const ERRORS_SHOWN_MAX = 10;

export interface S3CheckOptions extends LoadOptions {
  /** The result of an earlier probe of the service. Without it, the check begins with a probe. */
  readonly support?: S3Support | undefined;
  /** Gets each operation of the load, key by key, before they are judged. */
  readonly record?: ((operation: S3Operation) => void) | undefined;
}

export interface FeatureResult extends Omit<Finding, "operations"> {
  readonly feature: string;
  readonly title: string;
  readonly requests: number;
  /** The occasions on which a defect could have shown: races of a condition, or writes that were read back. */
  readonly evidence: number;
  /** With less evidence than this, the verdict cannot be "ok". */
  readonly evidenceWanted: number;
}

export interface S3Violation {
  readonly feature: string;
  readonly title: string;
  readonly verdict: Finding["verdict"];
  readonly operations: readonly S3Operation[];
}

export interface S3CheckResult {
  /** A feature that is not supported is no violation. One that is ignored is. */
  readonly verdict: "ok" | "violated" | "unknown";
  /** A multipart upload counts as one request. */
  readonly requests: number;
  readonly unknownOutcomes: number;
  /** Requests that had no effect, including conflicts (409). */
  readonly failed: number;
  /** The most frequent responses to the requests that failed or have an unknown outcome. */
  readonly errors: readonly ErrorCount[];
  readonly features: readonly FeatureResult[];
  readonly violations: readonly S3Violation[];
}

/** Writes only below the service's prefix, which must be new. The caller cleans up. @throws QdfsError like `probeS3` */
export async function runS3Check(service: S3Service, options: S3CheckOptions): Promise<S3CheckResult> {
  const support = options.support ?? (await probeS3(service, options.runtime, options.stopped));
  const all = Object.keys(support).length === 0 ? [...FEATURES, MIXED] : FEATURES;
  const working = all.filter(({ name }) => support[name] === undefined);
  const load = new Load(service, working, options);
  if (working.length > 0) await load.run();
  const history = load.rounds.flatMap(({ keys }) => keys.flatMap(({ operations }) => operations));
  for (const operation of history) options.record?.(operation);
  options.progress?.(`checking ${formatMany(load.counts.requests, "request")}`);
  const violations: S3Violation[] = [];
  const features = all.map((feature): FeatureResult => {
    const rounds = load.roundsOf(feature);
    const [evidence, evidenceWanted] = [evidenceOf(rounds), load.evidenceWanted(feature)];
    const { operations, ...finding } = support[feature.name] ?? judgeRounds(feature, rounds, evidence >= evidenceWanted);
    const named = { feature: feature.name, title: feature.title, ...finding };
    // Two writes also win on one condition if the first is lost, so the condition is blamed only if plain writes work.
    if (named.verdict === "racy" && violations.some((one) => PLAIN_WRITES.includes(one.feature) && !("reason" in one)))
      named.verdict = "violated";
    if (operations !== undefined) violations.push({ ...named, operations });
    return { ...named, requests: rounds.reduce((sum, { requests }) => sum + requests, 0), evidence, evidenceWanted };
  });
  const isDecided = features.every(({ verdict }) => verdict !== "unknown");
  const verdict = violations.length > 0 ? "violated" : isDecided ? "ok" : "unknown";
  return { verdict, ...load.counts, errors: countErrors(history).slice(0, ERRORS_SHOWN_MAX), features, violations };
}

function judgeRounds(feature: Feature, rounds: readonly Round[], hasEvidence: boolean): Finding {
  const histories = rounds.flatMap(({ keys }) => keys.map(({ operations }) => operations));
  const finding = judgeFeature(feature, histories);
  const unread = rounds.reduce((sum, { keysReadBack }) => sum - keysReadBack, histories.length);
  if (finding.operations !== undefined) return finding;
  if (unread > 0) return { verdict: "unknown", reason: `${formatMany(unread, "key")} could not be read at the end` };
  return finding.verdict === "ok" && !hasEvidence ? { verdict: "unknown", reason: "too little evidence" } : finding;
}
