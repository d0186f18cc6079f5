/** Tries each feature with one request at a time. What fails here is not supported or ignored, and cannot be a race. */
import { type ErrorCode, QdfsError } from "../../core/base/errors.ts";
import type { Runtime } from "../../core/ports.ts";
import { FEATURES, type Feature, type Finding, PUT_AND_GET } from "./features.ts";
import { isAnswered, isRead } from "./history.ts";
import { Recorder, TrackedKey } from "./recorder.ts";
import { counterexample, searchKey } from "./search.ts";
import type { S3Service } from "./service.ts";

/** The features that have failed their probe, by name. */
export type S3Support = Readonly<Record<string, Finding>>;

const NOT_SUPPORTED: readonly unknown[] = [400, 405, 501];
/** These errors have the status 400, but say nothing about the feature. */
const UNRELATED_ERROR = /RequestTimeout|IncompleteBody|ExpiredToken|TokenRefreshRequired|QuotaExceeded/;
const ERROR_CODES: Readonly<Record<number, ErrorCode>> = { 403: "NOT_ALLOWED", 404: "NOT_FOUND", 507: "STORAGE_FULL" };
/** A probe that meets an error, or finds a condition ignored, starts over, on a new key. */
const PROBES_MAX = 3;

/**
 * Probes every endpoint.
 * @throws QdfsError NOT_ALLOWED, NOT_FOUND, STORAGE_FULL or NODE_UNREACHABLE if a plain put or get fails
 */
export async function probeS3(
  service: S3Service,
  runtime: Pick<Runtime, "clock" | "random">,
  stopped?: () => boolean,
): Promise<S3Support> {
  const recorder = new Recorder(service, runtime.clock);
  const support: Record<string, Finding> = {};
  const probeOnNewKeys = async (feature: Feature, endpoint: number): Promise<Finding> => {
    let ignored: Finding | undefined;
    for (let count = 1; !stopped?.(); count++) {
      const key = new TrackedKey(`${service.prefix}probe-${runtime.random.hex(12)}/0`);
      const finding = await probe(recorder, feature, endpoint, key);
      // A lost write can look like an ignored condition, but not every time.
      if (ignored !== undefined && finding.verdict === "ok") return { ...ignored, verdict: "violated" };
      if (finding.verdict === "ignored") ignored = finding;
      if (["unknown", "ignored"].includes(finding.verdict) && count < PROBES_MAX) continue;
      if (ignored !== undefined && finding.operations === undefined) return ignored;
      if (feature !== PUT_AND_GET || finding.reason === undefined) return finding;
      const code = ERROR_CODES[key.operations.at(-1)?.status ?? 0] ?? "NODE_UNREACHABLE";
      throw new QdfsError(
        code,
        `cannot put and get in the bucket ${service.bucket} at ${service.endpoints[endpoint]}: ${finding.reason}`,
      );
    }
    return ignored ?? { verdict: "unknown", reason: "interrupted" };
  };
  for (const feature of FEATURES) {
    for (const endpoint of service.endpoints.keys()) {
      const finding = support[feature.name] ?? (await probeOnNewKeys(feature, endpoint));
      if (finding.verdict !== "ok") support[feature.name] = finding;
    }
  }
  return support;
}

async function probe(recorder: Recorder, feature: Feature, endpoint: number, key: TrackedKey): Promise<Finding> {
  for (const step of feature.probe) {
    const operation = await recorder.perform({ client: 0, endpoint }, step, key);
    const { status, response, outcome, expected } = operation;
    if (!isAnswered(operation)) {
      const isRejected = NOT_SUPPORTED.includes(status) && !UNRELATED_ERROR.test(response);
      return { verdict: isRejected ? "not supported" : "unknown", reason: response };
    }
    if (step.condition !== undefined && expected === undefined)
      return { verdict: "not supported", reason: "a put returns no ETag" };
    if (searchKey(key.operations) !== "no order") continue;
    return {
      verdict: outcome === "ok" && !isRead(operation) ? "ignored" : "violated",
      operations: counterexample(key.operations),
    };
  }
  return { verdict: "ok" };
}
